package jsonpath

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/redis/jsondoc"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

// test is a condition of a filter. current is the value that @ stands for. The result has no meaning once the Meter is exhausted.
type test interface {
	holds(w *walker, current jsondoc.Value) bool
}

type (
	anyOf    []test
	allOf    []test
	negation struct{ test test }
	// existence holds if an operand has a value.
	existence struct{ operand operand }
	// comparison holds if any pair of values of its operands is in a relation.
	comparison struct {
		left, right operand
		relation    relation
	}
)

func (t anyOf) holds(w *walker, current jsondoc.Value) bool {
	return slices.ContainsFunc(t, func(t test) bool { return t.holds(w, current) })
}

func (t allOf) holds(w *walker, current jsondoc.Value) bool {
	return !slices.ContainsFunc(t, func(t test) bool { return !t.holds(w, current) })
}

func (t negation) holds(w *walker, current jsondoc.Value) bool { return !t.test.holds(w, current) }

func (t existence) holds(w *walker, current jsondoc.Value) bool {
	return !t.operand.values(w, current, func(jsondoc.Value) bool { return false })
}

func (t comparison) holds(w *walker, current jsondoc.Value) bool {
	return !t.left.values(w, current, func(a jsondoc.Value) bool {
		return t.right.values(w, current, func(b jsondoc.Value) bool { return !t.relation(w, a, b) })
	})
}

// relation compares two values.
type relation func(w *walker, a, b jsondoc.Value) bool

func equal(w *walker, a, b jsondoc.Value) bool { return w.doc.Equal(a, b, false) }

// ordered returns the relation that holds if the order of two values, -1, 0 or 1, is between two bounds.
func ordered(lowest, highest int) relation {
	return func(w *walker, a, b jsondoc.Value) bool {
		order, ok := w.compare(a, b)
		return ok && lowest <= order && order <= highest
	}
}

// compare returns the order of two scalars. ok is false if they have none.
func (w *walker) compare(a, b jsondoc.Value) (order int, ok bool) {
	switch kind := a.Kind(); {
	case kind.IsNumber() && b.Kind().IsNumber():
		w.doc.Meter.Spend(jsontext.NumberWork(a) + jsontext.NumberWork(b))
		return jsontext.ReadNumber(a).Compare(jsontext.ReadNumber(b)), true
	case kind != b.Kind() || kind.IsContainer():
		return 0, false
	case kind == jsontext.String:
		return bytes.Compare(w.content(a), w.content(b)), true
	}
	return cmp.Compare(a[0], b[0]), true // false, true; null
}

// content returns the bytes of a string.
func (w *walker) content(s jsondoc.Value) []byte {
	w.doc.Meter.Spend(s.Size())
	return jsontext.Unquote(w.doc.Text(s))
}

// operand is a source of values in a test.
type operand interface {
	// values calls yield for each value. It returns false as soon as yield does, or the Meter is exhausted.
	values(w *walker, current jsondoc.Value, yield func(jsondoc.Value) bool) bool
}

type (
	literal jsondoc.Value
	// query is a path within a test.
	query struct {
		fromRoot bool
		segments []segment
	}
	// lengthOf gives the number of characters or children of each value that has some.
	lengthOf struct{ operand operand }
	// countOf gives the number of values.
	countOf struct{ operand operand }
	// valueOf gives the value of an operand that has exactly one.
	valueOf struct{ operand operand }
)

func (l literal) values(w *walker, _ jsondoc.Value, yield func(jsondoc.Value) bool) bool {
	return w.step() && yield(jsondoc.Value(l))
}

func (q query) values(w *walker, current jsondoc.Value, yield func(jsondoc.Value) bool) bool {
	if q.fromRoot {
		current = w.doc.Root
	}
	return w.walk(current, q.segments, yield)
}

func (l lengthOf) values(w *walker, current jsondoc.Value, yield func(jsondoc.Value) bool) bool {
	return l.operand.values(w, current, func(v jsondoc.Value) bool {
		if v.Kind() == jsontext.String {
			return yield(integer(utf8.RuneCount(w.content(v))))
		}
		return !v.Kind().IsContainer() || yield(integer(w.doc.Len(v)))
	})
}

func (c countOf) values(w *walker, current jsondoc.Value, yield func(jsondoc.Value) bool) bool {
	n := 0
	return c.operand.values(w, current, func(jsondoc.Value) bool { n++; return true }) && yield(integer(n))
}

func (o valueOf) values(w *walker, current jsondoc.Value, yield func(jsondoc.Value) bool) bool {
	var last jsondoc.Value
	n := 0
	o.operand.values(w, current, func(v jsondoc.Value) bool {
		last, n = v, n+1
		return n < 2
	})
	return w.step() && (n != 1 || yield(last))
}

func integer(n int) jsondoc.Value { return strconv.AppendInt(nil, int64(n), 10) }
