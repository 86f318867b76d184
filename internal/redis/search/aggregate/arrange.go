package aggregate

import "bytes"

// defaultSortedRows is the number of rows after a SORTBY without MAX or LIMIT.
const defaultSortedRows = 10

// SortKey is one property of a SORTBY.
type SortKey struct {
	Property   string
	Descending bool
}

// arrangeStep is SORTBY, LIMIT or both. Of MAX and LIMIT, the later one sets the count.
type arrangeStep struct {
	keys          []SortKey
	offset, count int
}

// arranging returns the step that a SORTBY or LIMIT belongs to. It adds the step if necessary.
func (p *Plan) arranging() *arrangeStep {
	if p.arrange == nil {
		p.arrange = &arrangeStep{count: defaultSortedRows}
		p.steps = append(p.steps, p.arrange)
	}
	return p.arrange
}

// LimitByDefault keeps only ten rows, unless a SORTBY or a LIMIT applies to the result.
func (p *Plan) LimitByDefault() { p.arranging() }

func (p *Plan) addLimit(w *words) error {
	if len(*w) < 2 {
		return errorf("LIMIT requires two arguments")
	}
	offset, offsetErr := w.count("LIMIT")
	count, countErr := w.count("LIMIT")
	if offsetErr != nil || countErr != nil {
		return errorf("LIMIT needs two numeric arguments")
	}
	if count == 0 && offset != 0 {
		return errorf("The `offset` of the LIMIT must be 0 when `num` is 0")
	}
	s := p.arranging()
	s.offset, s.count = offset, count
	return nil
}

func (p *Plan) addSort(w *words) error {
	if p.arrange != nil && len(p.arrange.keys) > 0 {
		return errorf("Multiple SORTBY steps are not allowed. Sort multiple fields in a single step")
	}
	keys, err := takeSortKeys(w)
	if err != nil {
		return err
	}
	if len(keys) > 0 {
		p.arranging().keys = keys
	}
	if !w.accept("MAX") {
		return nil
	}
	most, err := w.count("MAX")
	if most > 0 { // MAX 0 is no bound of its own
		p.arranging().count = most
	}
	return err
}

func takeSortKeys(w *words) ([]SortKey, error) {
	args, err := w.counted("SORTBY")
	if err != nil {
		return nil, err
	}
	var keys []SortKey
	for _, word := range args {
		name, isProperty := bytes.CutPrefix(word, []byte("@"))
		switch {
		case isProperty && len(keys) == maxSortKeys:
			return nil, errorf("Cannot sort by more than %d fields", maxSortKeys)
		case isProperty:
			keys = append(keys, SortKey{Property: string(name)})
		case !is(word, "ASC") && !is(word, "DESC"):
			return nil, errorf("MISSING ASC or DESC after sort field (%.64s)", word)
		case len(keys) == 0:
			return nil, errorf("Bad arguments for SORTBY: %s must follow a property", word)
		default:
			keys[len(keys)-1].Descending = is(word, "DESC")
		}
	}
	return keys, nil
}

func (s *arrangeStep) reads() []string {
	properties := make([]string, len(s.keys))
	for i, key := range s.keys {
		properties[i] = key.Property
	}
	return properties
}

func (s *arrangeStep) start(r *run, next output) (stage, error) {
	slots, err := r.slots(s.reads(), "Property `%.64s` not loaded nor in schema")
	if err != nil {
		return nil, err
	}
	if len(s.keys) == 0 || s.count == 0 {
		return &pager{skip: s.offset, left: s.count, next: next}, nil
	}
	return &sorter{budget: &r.budget, step: s, slots: slots, next: next}, nil
}

// pager is the stage of LIMIT without SORTBY. The run goes on after the last row of the page, since the total counts all rows.
type pager struct {
	skip, left int
	next       output
}

func (p *pager) push(row []Value) {
	switch {
	case p.skip > 0:
		p.skip--
	case p.left > 0:
		p.left--
		p.next.push(row)
	}
}

func (*pager) flush() {}
