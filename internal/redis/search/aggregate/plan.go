package aggregate

import "slices"

// Plan holds the steps of one FT.AGGREGATE. The zero Plan has none, and returns its rows as they are.
type Plan struct {
	// Powers, if not nil, replaces the slow functions that have the same results on all processors.
	Powers *Powers

	steps      []step
	operands   int // of all expressions
	parameters map[string]string
	// arrange is the step that a SORTBY or LIMIT would join: the one since the last GROUPBY, or nil.
	arrange *arrangeStep
	grouped bool
}

// step is one step of a plan.
type step interface {
	// reads returns the properties that the step needs.
	reads() []string
	// start returns the stage that performs the step in a run, and changes the run's columns to those after the step.
	start(r *run, next output) (stage, error)
}

// Add takes the step that the arguments begin with, and returns the number of its words. It returns 0 if they begin with no step. It
// keeps no reference to the arguments. After an error the plan must not be used.
//
// As in Redis, all SORTBY and LIMIT between two GROUPBY form one step, which stands at the place of the first. It sorts, and then limits.
func (p *Plan) Add(args [][]byte) (used int, err error) {
	w := words(args)
	switch {
	case w.accept("APPLY"):
		err = p.addApply(&w)
	case w.accept("FILTER"):
		err = p.addFilter(&w)
	case w.accept("GROUPBY"):
		err = p.addGroup(&w)
	case w.accept("SORTBY"):
		err = p.addSort(&w)
	case w.accept("LIMIT"):
		err = p.addLimit(&w)
	}
	if err != nil {
		return 0, err
	}
	if len(p.steps) > maxSteps {
		return 0, errorf("FT.AGGREGATE cannot have more than %d steps", maxSteps)
	}
	return len(args) - len(w), nil
}

// Bind sets the values of the $parameters, after all steps are added. It fails if an expression has another parameter, or if a step
// reads a property that a GROUPBY before it has dropped. The plan keeps the map.
func (p *Plan) Bind(parameters map[string]string) error {
	p.parameters = parameters
	return p.Check(p.Inputs())
}

// Check returns the error that Run would give for these columns before it reads a row. It names a property that they lack.
func (p *Plan) Check(columns []string) error {
	_, err := p.start(columns, budget{})
	return err
}

// Inputs returns the properties that the steps read from the rows given to Run, in the order of their first use. These are the ones
// that no earlier APPLY has made, up to the first GROUPBY and its reducers.
func (p *Plan) Inputs() []string {
	var inputs names
	made := map[string]bool{}
	for _, s := range p.steps {
		for _, name := range s.reads() {
			if !made[name] {
				inputs.add(name)
			}
		}
		switch s := s.(type) {
		case *applyStep:
			made[s.name] = true
		case *groupStep:
			return inputs.list
		}
	}
	return inputs.list
}

// Grouped reports whether the plan has a GROUPBY so far. Then all columns of its result come from the steps, and Redis refuses a further
// LOAD.
func (p *Plan) Grouped() bool { return p.grouped }

// Head describes the only rows that a plan needs.
type Head struct {
	// Rows is the number of rows, including the rows that LIMIT skips. It may be 0, or far more than there are.
	Rows int
	// Offset is the number of the rows that LIMIT skips. No other step sees them.
	Offset int
	// SortBy selects them: they are the first by these keys and Compare. Without keys, and among equal rows, the earlier row is first.
	SortBy []SortKey
}

// Head reports whether the plan begins with SORTBY or LIMIT, and so needs only some rows. The caller may then leave out any of the others,
// so that each leader sends only its best rows. That changes nothing but Table.Total of a plan that is not Grouped: the caller adds the
// number of rows that it has left out.
func (p *Plan) Head() (Head, bool) {
	if len(p.steps) == 0 {
		return Head{}, false
	}
	first, ok := p.steps[0].(*arrangeStep)
	if !ok {
		return Head{}, false
	}
	return Head{Rows: first.offset + first.count, Offset: first.offset, SortBy: slices.Clone(first.keys)}, true
}
