package aggregate

// evaluator evaluates an expression on the rows of one run. After an error in its budget, its results mean nothing.
type evaluator struct {
	*budget
	expression *expression
	slots      []int   // the place in a row of each of the expression's properties
	parameters []Value // the value of each of its parameters
	// allowsMissing is set if reading a missing value is no error.
	allowsMissing bool
}

func newEvaluator(r *run, e *expression) (*evaluator, error) {
	slots, err := r.slots(e.properties.list, "Property `%.64s` not loaded nor in pipeline")
	if err != nil {
		return nil, err
	}
	parameters := make([]Value, len(e.parameters.list))
	for i, name := range e.parameters.list {
		value, given := r.parameters[name]
		if !given {
			return nil, errorf("No such parameter `%.64s`", name)
		}
		parameters[i] = Text(value)
	}
	return &evaluator{budget: &r.budget, expression: e, slots: slots, parameters: parameters}, nil
}

func (e *evaluator) evaluate(row []Value) Value { return e.value(&e.expression.root, row) }

func (e *evaluator) value(n *node, row []Value) Value {
	if !e.spend(1) {
		return Value{}
	}
	switch n.kind {
	case propertyNode:
		v := row[e.slots[n.index]]
		if v.kind() == missing && !e.allowsMissing {
			const format = "Could not find the value for a parameter name, consider using EXISTS if applicable for %.64s"
			e.fail(errorf(format, e.expression.properties.list[n.index]))
		}
		return v
	case parameterNode:
		return e.parameters[n.index]
	case notNode:
		return boolean(!e.value(&n.operands[0], row).isTrue())
	case callNode:
		return e.call(n.function, n.operands, row)
	case chainNode:
		return e.chain(n.operands, row)
	}
	return n.value
}

// chain combines operands from left to right. It skips the right operand of && and || if the left one decides.
func (e *evaluator) chain(operands []node, row []Value) Value {
	result := e.value(&operands[0], row)
	for i := 1; i < len(operands) && e.spend(1); i++ {
		switch right := &operands[i]; right.operator.level() {
		case orLevel:
			result = boolean(result.isTrue() || e.value(right, row).isTrue())
		case andLevel:
			result = boolean(result.isTrue() && e.value(right, row).isTrue())
		case comparisonLevel:
			result = boolean(compare(e.budget, right.operator, result, e.value(right, row)))
		default:
			result = calculate(e.budget, right.operator, result, e.value(right, row))
		}
	}
	return result
}

func (e *evaluator) call(f *function, operands []node, row []Value) Value {
	switch f {
	case existsFunction:
		if operands[0].kind == propertyNode {
			v := row[e.slots[operands[0].index]]
			return boolean(v.kind() != missing && v.kind() != null)
		}
		return boolean(e.value(&operands[0], row).kind() > null)
	case caseFunction:
		if e.value(&operands[0], row).isTrue() {
			return e.value(&operands[1], row)
		}
		return e.value(&operands[2], row)
	}
	if f.callList != nil {
		args := make([]Value, len(operands))
		if !e.setArguments(args, f, operands, row) {
			return Value{}
		}
		return f.callList(e.budget, args)
	}
	var args arguments
	if !e.setArguments(args[:], f, operands, row) {
		return Value{}
	}
	return f.call(e.budget, args)
}

// setArguments evaluates the operands of a call, and reports whether they have the right types.
func (e *evaluator) setArguments(args []Value, f *function, operands []node, row []Value) bool {
	for i := range operands {
		args[i] = e.value(&operands[i], row)
		if i < f.texts && args[i].kind() != text {
			e.fail(errorf("Invalid type for argument %d in function '%s': expected a string", i, f.name))
			return false
		}
	}
	return true
}
