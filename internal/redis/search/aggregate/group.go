package aggregate

import (
	"bytes"
	"slices"
	"strings"
)

// groupStep is GROUPBY with its reducers.
type groupStep struct {
	keys     []string
	reducers []reducer
}

func (p *Plan) addGroup(w *words) error {
	args, err := w.counted("GROUPBY")
	if err != nil {
		return err
	}
	if len(args) > maxGroupKeys {
		return errorf("Cannot group by more than %d properties", maxGroupKeys)
	}
	s := &groupStep{}
	for _, word := range args {
		name, isProperty := bytes.CutPrefix(word, []byte("@"))
		if !isProperty {
			return errorf("Bad arguments for GROUPBY: Unknown property `%.64s`. Did you mean `@%.64s`?", word, word)
		}
		s.keys = append(s.keys, string(name))
	}
	for w.accept("REDUCE") {
		if len(s.reducers) == maxGroupReducers {
			return errorf("GROUPBY cannot have more than %d reducers", maxGroupReducers)
		}
		r, err := takeReducer(w)
		if err != nil {
			return err
		}
		s.reducers = append(s.reducers, r)
	}
	p.steps, p.arrange, p.grouped = append(p.steps, s), nil, true
	return nil
}

func (s *groupStep) reads() []string {
	properties := slices.Clone(s.keys)
	for _, r := range s.reducers {
		properties = append(properties, r.properties...)
	}
	return properties
}

func (s *groupStep) start(r *run, next output) (stage, error) {
	slots, err := r.slots(s.reads(), "No such property `%.64s`")
	if err != nil {
		return nil, err
	}
	g := &grouper{
		budget: &r.budget, total: &r.table.Total, next: next,
		keySlots: slots[:len(s.keys)], indexes: map[string]int{}, seen: map[member]struct{}{},
	}
	slots = slots[len(s.keys):]
	for i := range s.reducers {
		n := len(s.reducers[i].properties)
		g.reducers, slots = append(g.reducers, placedReducer{&s.reducers[i], slots[:n]}), slots[n:]
	}
	r.columns = names{}
	for _, name := range s.keys {
		if err := r.addColumn(name); err != nil {
			return nil, err
		}
	}
	for _, reducer := range s.reducers {
		if err := r.addColumn(reducer.name); err != nil {
			return nil, err
		}
	}
	return g, nil
}

// grouper is the stage of GROUPBY.
type grouper struct {
	*budget
	keySlots []int
	reducers []placedReducer
	total    *int
	next     output

	groups  []group
	indexes map[string]int      // the place of each key in groups
	seen    map[member]struct{} // for COUNT_DISTINCT and TOLIST
	held    int                 // the bytes of all these
	key     []byte              // the key that spread is building
}

type group struct {
	key     string // the values of the properties, in the form of appendElement
	tallies []tally
}

// The memory of a group besides its key and its tallies, and of a member besides its string. Both allow for the spare room of slices and
// maps.
const groupSize, memberSize = 144, 112

// keep counts memory until the end of flush.
func (g *grouper) keep(bytes int) bool {
	g.held += bytes
	return g.hold(bytes)
}

func (g *grouper) push(row []Value) {
	g.key = g.key[:0]
	g.spread(row, g.keySlots)
}

// spread completes the key with the values in the slots, and adds the row to that group. As in Redis, a list puts the row into one group for
// each of its elements, and several lists into one for each combination. A missing value and an empty list count as null.
func (g *grouper) spread(row []Value, slots []int) {
	if len(slots) == 0 {
		g.add(row)
		return
	}
	start, v := len(g.key), row[slots[0]]
	if v.kind() == missing || v.kind() == list && v.text == "" {
		v = Null()
	}
	for element := range v.elements() {
		size := start + maxElementHeader + len(element.text)
		if !g.read(len(element.text)) || size > cap(g.key) && !g.growKey(size) {
			return
		}
		g.key = appendElement(g.key[:start], element)
		g.spread(row, slots[1:])
	}
}

// growKey makes room for a key of this size.
func (g *grouper) growKey(size int) bool {
	size += size / 4
	if !g.keep(size - cap(g.key)) {
		return false
	}
	g.key = append(make([]byte, 0, size), g.key...)
	return true
}

// add adds a row to the group of the current key.
func (g *grouper) add(row []Value) {
	if !g.spend(lookupWork + len(g.key)/bytesPerWork + len(g.reducers)) {
		return
	}
	index, known := g.indexes[string(g.key)]
	if !known {
		if !g.keep(groupSize + len(g.key) + len(g.reducers)*tallySize) {
			return
		}
		key := string(g.key)
		index = len(g.groups)
		g.indexes[key] = index
		g.groups = append(g.groups, group{key: key, tallies: make([]tally, len(g.reducers))})
	}
	for i, r := range g.reducers {
		g.reduce(r, &g.groups[index].tallies[i], row)
	}
}

// member is a value that a tally has seen.
type member struct {
	tally *tally
	value Value
}

// isNew reports whether the tally sees a value for the first time, and remembers it. It returns false if the run has failed.
func (g *grouper) isNew(t *tally, v Value) bool {
	if !g.spend(lookupWork + len(v.text)/bytesPerWork) {
		return false
	}
	m := member{tally: t, value: v.normal()}
	if _, seen := g.seen[m]; seen || !g.keep(memberSize+len(v.text)) {
		return false
	}
	m.value.text = strings.Clone(v.text)
	g.seen[m] = struct{}{}
	return true
}

func (g *grouper) flush() {
	*g.total = len(g.groups)
	row := make([]Value, len(g.keySlots)+len(g.reducers))
	for _, group := range g.groups {
		key := group.key
		for i := range g.keySlots {
			row[i], key = cutElement(key)
		}
		for i, r := range g.reducers {
			row[len(g.keySlots)+i] = group.tallies[i].result(g.budget, r.reducer)
		}
		if !g.next.emit(row, len(row)) {
			return
		}
	}
	g.release(g.held)
}
