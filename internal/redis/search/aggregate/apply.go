package aggregate

// applyStep is APPLY. It sets a property, which may be new.
type applyStep struct {
	expression *expression
	name       string
}

// filterStep is FILTER.
type filterStep struct {
	expression *expression
}

func (p *Plan) addApply(w *words) error {
	e, source, err := p.takeExpression(w)
	if err != nil {
		return err
	}
	name, err := w.alias(string(source))
	if err != nil {
		return err
	}
	p.steps = append(p.steps, &applyStep{expression: e, name: name})
	return nil
}

func (p *Plan) addFilter(w *words) error {
	e, _, err := p.takeExpression(w)
	if err != nil {
		return err
	}
	p.steps = append(p.steps, &filterStep{expression: e})
	return nil
}

func (p *Plan) takeExpression(w *words) (e *expression, source []byte, err error) {
	if source, err = w.take("APPLY/FILTER"); err != nil {
		return nil, nil, err
	}
	if e, err = parseExpression(source, maxOperands-p.operands); err != nil {
		return nil, nil, err
	}
	p.operands += e.operands
	return e, source, nil
}

func (s *applyStep) reads() []string  { return s.expression.properties.list }
func (s *filterStep) reads() []string { return s.expression.properties.list }

func (s *applyStep) start(r *run, next output) (stage, error) {
	e, err := newEvaluator(r, s.expression)
	if err != nil {
		return nil, err
	}
	return &applier{evaluator: e, slot: r.columns.add(s.name), next: next}, nil
}

func (s *filterStep) start(r *run, next output) (stage, error) {
	e, err := newEvaluator(r, s.expression)
	if err != nil {
		return nil, err
	}
	return &filter{evaluator: e, total: &r.table.Total, next: next}, nil
}

// applier is the stage of APPLY.
type applier struct {
	*evaluator
	slot int
	next output
}

func (a *applier) push(row []Value) {
	v := a.evaluate(row)
	if a.slot == len(row) {
		row = append(row, v)
	} else {
		row[a.slot] = v
	}
	a.next.push(row)
}

func (*applier) flush() {}

// filter is the stage of FILTER.
type filter struct {
	*evaluator
	total *int
	next  output
}

func (f *filter) push(row []Value) {
	if f.evaluate(row).isTrue() {
		f.next.push(row)
	} else {
		*f.total--
	}
}

func (*filter) flush() {}
