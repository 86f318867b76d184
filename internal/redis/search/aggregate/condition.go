package aggregate

import "errors"

// The bounds of one test of a Condition.
const conditionRoom, conditionWork = 16 << 20, 1 << 23

const errCostlyCondition = replyError("the expression takes too much work or memory")

// Condition is the FILTER of FT.CREATE. It never changes, so goroutines may share it.
//
// Replicas parse it when they evaluate the log. So the grammar of expressions, its errors and the names of the functions are part of the
// format. The results are not.
type Condition struct {
	// Source is the expression as the client has written it.
	Source     string
	expression *expression
	slots      []int
}

// ParseCondition parses an expression without parameters.
func ParseCondition(source string) (*Condition, error) {
	e, err := parseExpression([]byte(source), maxOperands)
	if err != nil {
		return nil, err
	}
	if len(e.parameters.list) > 0 {
		return nil, errorf("No such parameter `%.64s`", e.parameters.list[0])
	}
	c := &Condition{Source: source, expression: e}
	for i := range e.properties.list {
		c.slots = append(c.slots, i)
	}
	return c, nil
}

// Properties returns the names that the condition reads. They must not be modified.
func (c *Condition) Properties() []string { return c.expression.properties.list }

// Holds reports whether the condition is true for the values of its Properties. A comparison with a missing value is false. The whole
// condition is false if a function or an operator gets a value that it cannot use. An error means that a bound is exceeded.
func (c *Condition) Holds(values []Value) (bool, error) {
	e := evaluator{budget: &budget{room: conditionRoom, work: conditionWork}, expression: c.expression, slots: c.slots, allowsMissing: true}
	holds := e.evaluate(values).isTrue()
	if errors.Is(e.err, ErrNoRoom) || errors.Is(e.err, ErrTooMuchWork) {
		return false, errCostlyCondition
	}
	return holds && e.err == nil, nil
}
