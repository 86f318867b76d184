package aggregate

import (
	"bytes"
	"math"
	"slices"
)

type reducerKind uint8

const (
	countReducer reducerKind = iota
	distinctReducer
	listReducer
	sumReducer
	averageReducer
	minReducer
	maxReducer
)

var reducerNames = []string{
	countReducer: "COUNT", distinctReducer: "COUNT_DISTINCT", listReducer: "TOLIST",
	sumReducer: "SUM", averageReducer: "AVG", minReducer: "MIN", maxReducer: "MAX",
}

// reducer is one REDUCE of a GROUPBY.
type reducer struct {
	kind     reducerKind
	property string // COUNT has none
	name     string // of its column
}

// takeReducer parses the words after REDUCE.
func takeReducer(w *words) (reducer, error) {
	word, err := w.take("REDUCE")
	if err != nil {
		return reducer{}, err
	}
	index := slices.IndexFunc(reducerNames, func(name string) bool { return is(word, name) })
	if index < 0 {
		return reducer{}, errorf("No such reducer: %.64s. Supported are AVG, COUNT, COUNT_DISTINCT, MAX, MIN, SUM and TOLIST", word)
	}
	r, keyword := reducer{kind: reducerKind(index)}, reducerNames[index]
	args, err := w.counted(keyword)
	switch {
	case err != nil:
		return reducer{}, err
	case r.kind == countReducer:
		if len(args) > 0 {
			return reducer{}, errorf("Count accepts 0 values only")
		}
	case len(args) == 0:
		return reducer{}, errorf("Missing arguments for %s", keyword)
	case len(args) > 1:
		return reducer{}, errorf("Bad arguments for %s: it takes one property", keyword)
	default:
		r.property = string(bytes.TrimPrefix(args[0], []byte("@")))
	}
	r.name, err = w.alias(generatedAlias(keyword, r.property))
	return r, err
}

// generatedAlias returns the name that Redis gives to a reducer without AS. It has no capital ASCII letters.
func generatedAlias(keyword, property string) string {
	name := []byte("__generated_alias" + keyword + property)
	for i, c := range name {
		if 'A' <= c && c <= 'Z' {
			name[i] += 'a' - 'A'
		}
	}
	return string(name)
}

// placedReducer is a reducer with the place of its property in the rows of a run.
type placedReducer struct {
	kind reducerKind
	slot int
}

// tally is the state of one reducer for one group.
type tally struct {
	count    int     // of the rows, the distinct values or the numbers
	number   float64 // their sum, minimum or maximum
	elements []byte  // of TOLIST, in the form of appendElement
}

const tallySize = 40

// reduce adds a row to a tally. The reducers of numbers skip a value that is neither a number nor a string that is one.
func (g *grouper) reduce(r placedReducer, t *tally, row []Value) {
	switch r.kind {
	case countReducer:
		t.count++
	case distinctReducer:
		if v := row[r.slot]; v.kind() != missing && v.kind() != null && g.isNew(t, v) {
			t.count++
		}
	case listReducer:
		for element := range row[r.slot].elements() {
			if g.isNew(t, element) && g.keep(2*(maxElementHeader+len(element.text))) { // append may double the slice
				t.elements = appendElement(t.elements, element)
			}
			if g.err != nil {
				return
			}
		}
	default:
		if n, ok := toNumber(g.budget, row[r.slot]); ok {
			t.addNumber(r.kind, n)
		}
	}
}

func (t *tally) addNumber(kind reducerKind, n float64) {
	switch {
	case kind == sumReducer || kind == averageReducer:
		t.number += n
	case math.IsNaN(n): // neither the least nor the greatest
		return
	case t.count == 0, kind == minReducer && n < t.number, kind == maxReducer && n > t.number:
		t.number = n
	}
	t.count++
}

// result returns the value of a reducer. As in Redis 8, a group without numbers has the minimum inf, the maximum -inf, and NaN as its sum
// and average.
func (t *tally) result(b *budget, kind reducerKind) Value {
	switch {
	case kind == countReducer || kind == distinctReducer:
		return Number(float64(t.count))
	case kind == listReducer:
		if !b.borrow(len(t.elements)) {
			return Value{}
		}
		return listOf(t.elements)
	case t.count == 0 && kind == minReducer:
		return Number(math.Inf(1))
	case t.count == 0 && kind == maxReducer:
		return Number(math.Inf(-1))
	case t.count == 0:
		return Number(math.NaN())
	case kind == averageReducer:
		return Number(t.number / float64(t.count))
	}
	return Number(t.number)
}
