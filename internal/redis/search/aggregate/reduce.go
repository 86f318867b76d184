package aggregate

import (
	"bytes"
	"maps"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"strings"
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
	deviationReducer
	quantileReducer
	firstReducer
)

// reducerKinds has the reducers by their names. Redis only estimates COUNT_DISTINCTISH and QUANTILE; here they are exact.
var reducerKinds = map[string]reducerKind{
	"COUNT": countReducer, "COUNT_DISTINCT": distinctReducer, "COUNT_DISTINCTISH": distinctReducer, "TOLIST": listReducer,
	"SUM": sumReducer, "AVG": averageReducer, "MIN": minReducer, "MAX": maxReducer,
	"STDDEV": deviationReducer, "QUANTILE": quantileReducer, "FIRST_VALUE": firstReducer,
}

var reducerNames = slices.Sorted(maps.Keys(reducerKinds))

// reducer is one REDUCE of a GROUPBY.
type reducer struct {
	kind reducerKind
	// properties has none for COUNT, and a second one for FIRST_VALUE with BY.
	properties []string
	descending bool    // of BY
	quantile   float64 // from 0 to 1
	name       string  // of its column
}

// takeReducer parses the words after REDUCE.
func takeReducer(w *words) (reducer, error) {
	word, err := w.take("REDUCE")
	if err != nil {
		return reducer{}, err
	}
	index := slices.IndexFunc(reducerNames, func(name string) bool { return is(word, name) })
	if index < 0 {
		return reducer{}, errorf("No such reducer: %.64s. Supported are %s", word, strings.Join(reducerNames, ", "))
	}
	keyword := reducerNames[index]
	r := reducer{kind: reducerKinds[keyword]}
	args, err := w.counted(keyword)
	if err == nil {
		err = r.parse(keyword, args)
	}
	if err != nil {
		return reducer{}, err
	}
	r.name, err = w.alias(generatedAlias(keyword, args))
	return r, err
}

// parse reads the arguments of a reducer.
func (r *reducer) parse(keyword string, args words) (err error) {
	switch {
	case r.kind == countReducer && len(args) > 0:
		return errorf("Count accepts 0 values only")
	case r.kind == countReducer:
		return nil
	}
	err = r.takeProperty(keyword, &args)
	switch {
	case err != nil:
	case r.kind == quantileReducer:
		err = r.takeQuantile(keyword, &args)
	case r.kind == firstReducer && args.accept("BY"):
		err = r.takeProperty(keyword, &args)
		r.descending = !args.accept("ASC") && args.accept("DESC")
	case r.kind != firstReducer && len(args) > 0:
		return errorf("Bad arguments for %s: it takes one property", keyword)
	}
	if err == nil && len(args) > 0 {
		return errorf("Bad arguments for %s: Unknown argument `%.64s`", keyword, args[0])
	}
	return err
}

func (r *reducer) takeProperty(keyword string, args *words) error {
	word, err := args.take(keyword)
	if err != nil {
		return errorf("Missing arguments for %s", keyword)
	}
	r.properties = append(r.properties, string(bytes.TrimPrefix(word, []byte("@"))))
	return nil
}

// takeQuantile reads the quantile, and skips the resolution of Redis's estimate.
func (r *reducer) takeQuantile(keyword string, args *words) error {
	const longest = 64
	word, err := args.take(keyword)
	if err != nil {
		return err
	}
	r.quantile, err = strconv.ParseFloat(string(word[:min(len(word), longest)]), 64)
	if err != nil || len(word) > longest || !(r.quantile >= 0 && r.quantile <= 1) {
		return errorf("Percentage must be between 0.0 and 1.0")
	}
	if len(*args) > 0 {
		_, err = args.count(keyword)
	}
	return err
}

// generatedAlias returns the name that Redis gives to a reducer without AS. It has no capital ASCII letters.
func generatedAlias(keyword string, args words) string {
	name := []byte("__generated_alias" + keyword)
	for i, arg := range args {
		if i > 0 {
			name = append(name, ',')
		}
		name = append(name, bytes.TrimPrefix(arg, []byte("@"))...)
	}
	for i, c := range name {
		if 'A' <= c && c <= 'Z' {
			name[i] += 'a' - 'A'
		}
	}
	return string(name)
}

// placedReducer is a reducer with the places of its properties in the rows of a run.
type placedReducer struct {
	*reducer
	slots []int
}

// tally is the state of one reducer for one group.
type tally struct {
	count   int     // of the rows, the distinct values or the numbers
	number  float64 // their sum, minimum or maximum; for STDDEV their mean
	squares float64 // for STDDEV: the sum of the squared differences from the mean
	kept    *kept   // nil until a value is kept
}

// kept holds the values that a reducer needs until its end.
type kept struct {
	elements  []byte    // of TOLIST, in the form of appendElement
	numbers   []float64 // of QUANTILE
	first, by Value     // of FIRST_VALUE
}

const tallySize, keptSize = 32, 96

// keepIn counts the memory of a value that a tally keeps, and reports whether the run goes on. If so, the tally has its kept.
func (g *grouper) keepIn(t *tally, bytes int) bool {
	if t.kept == nil && g.keep(keptSize) {
		t.kept = &kept{}
	}
	return g.keep(bytes)
}

// reduce adds a row to a tally. The reducers of numbers skip a value that is neither a number nor a string that is one. As in Redis, only
// STDDEV and QUANTILE take the elements of a list.
func (g *grouper) reduce(r placedReducer, t *tally, row []Value) {
	if r.kind == countReducer {
		t.count++
		return
	}
	switch v := row[r.slots[0]]; r.kind {
	case distinctReducer:
		if v.kind() != missing && v.kind() != null && g.isNew(t, v) {
			t.count++
		}
	case firstReducer:
		g.reduceFirst(r, t, row)
	case listReducer, deviationReducer, quantileReducer:
		for element := range v.elements() {
			if g.reduceElement(r.kind, t, element); g.err != nil {
				return
			}
		}
	default:
		if n, ok := toNumber(g.budget, v); ok {
			t.addNumber(r.kind, n)
		}
	}
}

// reduceElement adds one value to a tally. It counts twice the memory of an appended value, because append may double a slice.
func (g *grouper) reduceElement(kind reducerKind, t *tally, v Value) {
	if kind == listReducer {
		if g.isNew(t, v) && g.keepIn(t, 2*(maxElementHeader+len(v.text))) {
			t.kept.elements = appendElement(t.kept.elements, v)
		}
		return
	}
	g.spend(1)
	switch n, ok := toNumber(g.budget, v); {
	case !ok:
	case kind == deviationReducer:
		t.addNumber(kind, n)
	case !math.IsNaN(n) && g.keepIn(t, 2*8):
		t.kept.numbers = append(t.kept.numbers, n)
	}
}

// reduceFirst keeps the value of the first row, or with BY that of the first row in that order. Rows without a value for BY come last.
func (g *grouper) reduceFirst(r placedReducer, t *tally, row []Value) {
	first, by := row[r.slots[0]], Value{}
	if len(r.slots) > 1 && row[r.slots[1]].kind() != null {
		by = row[r.slots[1]]
	}
	size := len(first.text) + len(by.text)
	if old := t.kept; old != nil {
		if !g.spend(compareWork(by, old.by)) || Compare(by, old.by, r.descending) >= 0 {
			return
		}
		freed := len(old.first.text) + len(old.by.text)
		g.held -= freed
		g.release(freed)
	}
	if g.keepIn(t, size) {
		first.text, by.text = strings.Clone(first.text), strings.Clone(by.text)
		t.kept.first, t.kept.by = first, by
	}
}

func (t *tally) addNumber(kind reducerKind, n float64) {
	switch {
	case kind == sumReducer || kind == averageReducer:
		t.number += n
	case kind == deviationReducer: // Welford's method
		before := n - t.number
		t.number += before / float64(t.count+1)
		t.squares += float64(before * (n - t.number)) // the conversion keeps processors from fusing the two operations
	case math.IsNaN(n): // neither the least nor the greatest
		return
	case t.count == 0, kind == minReducer && n < t.number, kind == maxReducer && n > t.number:
		t.number = n
	}
	t.count++
}

// result returns the value of a reducer. As in Redis 8, a group without numbers has the minimum inf, the maximum -inf, and NaN as its sum,
// average and quantile. STDDEV is that of a sample.
func (t *tally) result(b *budget, r *reducer) Value {
	switch kind := r.kind; {
	case kind == countReducer || kind == distinctReducer:
		return Number(float64(t.count))
	case kind == listReducer && t.kept == nil:
		return List()
	case kind == listReducer:
		if !b.borrow(len(t.kept.elements)) {
			return Value{}
		}
		return listOf(t.kept.elements)
	case kind == firstReducer && (t.kept == nil || t.kept.first.kind() == missing):
		return Null()
	case kind == firstReducer:
		return t.kept.first
	case kind == quantileReducer && t.kept != nil:
		return quantileOf(b, t.kept.numbers, r.quantile)
	case kind == deviationReducer:
		return Number(math.Sqrt(t.squares / float64(max(t.count-1, 1))))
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

// quantileOf returns the least of some numbers that at least the share q of them do not exceed. It sorts them.
func quantileOf(b *budget, numbers []float64, q float64) Value {
	if !b.spend(len(numbers) * bits.Len(uint(len(numbers)))) {
		return Value{}
	}
	slices.Sort(numbers)
	return Number(numbers[max(int(math.Ceil(q*float64(len(numbers)))), 1)-1])
}
