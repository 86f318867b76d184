package aggregate

import (
	"iter"
	"strings"
)

// run is the state of one call of Run.
type run struct {
	budget
	parameters map[string]string
	// columns are those before the step that is being started, and finally those of the result.
	columns names
	stages  []stage
	table   Table
	// row is the row that is passing through the stages.
	row []Value
}

// stage is a step with its state in one run. It reports errors to the run's budget.
type stage interface {
	// push takes a row. The stage may change the row and append to it, but must copy any value that it keeps.
	push(row []Value)
	// flush follows the last row. The stage passes on the rows that it has kept.
	flush()
}

// output connects a stage to the next one.
type output struct {
	run   *run
	stage int
}

// push passes on the current row.
func (o output) push(row []Value) {
	if o.run.spend(1) {
		o.run.stages[o.stage].push(row)
	}
}

// emit passes on a copy of the values as a new row with so many columns. It reports whether the run goes on.
func (o output) emit(values []Value, columns int) bool {
	r := o.run
	if !r.read(columns * valueSize / 4) {
		return false
	}
	if cap(r.row) < columns+maxSteps { // each APPLY may append a value
		r.row = make([]Value, columns+maxSteps)
	}
	row := r.row[:columns]
	clear(row[copy(row, values):])
	o.push(row)
	r.endRow()
	return r.err == nil
}

// Run passes rows through the steps, and returns the result.
//
// The columns name the values of each row, and must differ from each other. A row that is too short lacks the last ones. Run neither
// changes nor keeps a row or its strings, so the iterator may use one slice for all.
//
// room bounds the bytes of the result, together with all that the steps keep; beyond it Run returns ErrNoRoom. Run may calculate
// for seconds without a pause; beyond its bound of work it returns ErrTooMuchWork.
func (p *Plan) Run(columns []string, rows iter.Seq[[]Value], room int) (*Table, error) {
	return p.runWithin(columns, rows, budget{room: room, work: maxWork, fast: p.Powers})
}

func (p *Plan) runWithin(columns []string, rows iter.Seq[[]Value], b budget) (*Table, error) {
	r, err := p.start(columns, b)
	if err != nil {
		return nil, err
	}
	first := output{run: r}
	for row := range rows {
		r.table.Total++
		if !first.emit(row, len(columns)) {
			break
		}
	}
	for i, s := range r.stages {
		if r.err == nil {
			s.flush()
		}
		r.stages[i] = nil // the stage has released its memory
	}
	if r.err != nil {
		return nil, r.err
	}
	table := r.table
	return &table, nil
}

// start finds the places of all properties, and returns a run with a stage for each step and one for the result.
func (p *Plan) start(columns []string, b budget) (*run, error) {
	r := &run{budget: b, parameters: p.parameters}
	for _, name := range columns {
		if err := r.addColumn(name); err != nil {
			return nil, err
		}
	}
	for i, step := range p.steps {
		s, err := step.start(r, output{run: r, stage: i + 1})
		if err != nil {
			return nil, err
		}
		r.stages = append(r.stages, s)
	}
	r.table.Columns = r.columns.list
	r.stages = append(r.stages, collector{budget: &r.budget, table: &r.table})
	return r, nil
}

// addColumn appends a column, whose name must be new.
func (r *run) addColumn(name string) error {
	if _, known := r.columns.indexes[name]; known {
		return errorf("Property `%.64s` specified more than once", name)
	}
	r.columns.add(name)
	return nil
}

// slots returns the places of properties among the columns. unknown is the format of the error, which Redis words for each kind of step.
func (r *run) slots(properties []string, unknown string) ([]int, error) {
	slots := make([]int, len(properties))
	for i, name := range properties {
		slot, known := r.columns.indexes[name]
		if !known {
			return nil, errorf(unknown, name)
		}
		slots[i] = slot
	}
	return slots, nil
}

// rowOverhead is the memory of a kept row besides its values: its entry in a growing slice, and the rounding of its allocations.
const rowOverhead = 80

// rowSize returns the memory of a copy of the row.
func rowSize(row []Value) int { return rowOverhead + len(row)*valueSize + textSize(row) }

func textSize(row []Value) (size int) {
	for _, v := range row {
		size += len(v.text)
	}
	return size
}

// cloneRow copies a row and its strings. These may be parts of much larger ones, which a kept row must not keep alive.
func cloneRow(row []Value) []Value {
	var texts strings.Builder
	texts.Grow(textSize(row))
	clone := make([]Value, len(row))
	for i, v := range row {
		start := texts.Len()
		texts.WriteString(v.text)
		clone[i] = Value{text: texts.String()[start:], bits: v.bits}
	}
	return clone
}
