package lua

import "strings"

// tableLibrary returns the table table.
func tableLibrary() *Table {
	return Library("table", map[string]Native{
		"concat": tableConcat, "foreach": tableForeach, "foreachi": tableForeachi, "getn": tableGetn, "insert": tableInsert,
		"maxn": tableMaxn, "remove": tableRemove, "setn": tableSetn, "sort": tableSort,
	})
}

// put stores an element of an array without metamethods.
func (c Call) put(t *Table, i int, v Value) {
	if t.frozen {
		c.th.state.fail("Attempt to modify a readonly table")
	}
	t.set(Num(float64(i)), v)
}

func tableConcat(c Call) int {
	separator, t, s := "", c.Table(1), c.th.state
	if !c.Arg(2).IsNil() {
		separator = c.String(2)
	}
	first, last := 1, 0
	if !c.Arg(3).IsNil() {
		first = c.Int32(3)
	}
	if c.Arg(4).IsNil() {
		last = t.length()
	} else {
		last = c.Int32(4)
	}
	var out strings.Builder
	for i := first; i <= last; i++ {
		v := t.getInt(int64(i))
		text, ok := s.toText(v)
		if !ok {
			c.Fail("invalid value (%s) at index %d in table for 'concat'", v.Kind(), i)
		}
		s.Spend(2)
		s.allocate(len(text) + len(separator))
		out.WriteString(text)
		if i < last {
			out.WriteString(separator)
		}
	}
	return c.Return(s.adopt(out.String()))
}

func tableForeachi(c Call) int {
	t, f := c.Table(1), c.functionAt(2)
	for i, n := 1, t.length(); i <= n; i++ {
		if v := c.Call(f, Num(float64(i)), t.getInt(int64(i))); !v.IsNil() {
			return c.Return(v)
		}
	}
	return c.Return()
}

func tableForeach(c Call) int {
	t, f := c.Table(1), c.functionAt(2)
	for k, v := t.Next(Value{}); !k.IsNil(); k, v = t.Next(k) {
		if v := c.Call(f, k, v); !v.IsNil() {
			return c.Return(v)
		}
	}
	return c.Return()
}

// functionAt returns an argument that must be a function.
func (c Call) functionAt(i int) Value {
	if !c.Arg(i).isFunction() {
		c.failType(i, "function")
	}
	return c.Arg(i)
}

func tableGetn(c Call) int { return c.Return(Num(float64(c.Table(1).length()))) }

func tableSetn(c Call) int {
	c.Table(1)
	c.Fail("'setn' is obsolete")
	return 0
}

func tableMaxn(c Call) int {
	t, most := c.Table(1), 0.0
	for k, _ := t.Next(Value{}); !k.IsNil(); k, _ = t.Next(k) {
		t.spend(1)
		if k.isNumber() && k.num > most {
			most = k.num
		}
	}
	return c.Return(Num(most))
}

func tableInsert(c Call) int {
	t := c.Table(1)
	end := t.length() + 1
	switch c.n {
	case 2:
		c.put(t, end, c.Arg(2))
	case 3:
		at := c.Int32(2)
		end = max(end, at)
		for i := end; i > at; i-- {
			t.spend(1)
			c.put(t, i, t.getInt(int64(i-1)))
		}
		c.put(t, at, c.Arg(3))
	default:
		c.Fail("wrong number of arguments to 'insert'")
	}
	return c.Return()
}

func tableRemove(c Call) int {
	t := c.Table(1)
	end := t.length()
	at := end
	if !c.Arg(2).IsNil() {
		at = c.Int32(2)
	}
	if at < 1 || at > end {
		return c.Return()
	}
	v := t.getInt(int64(at))
	for ; at < end; at++ {
		t.spend(1)
		c.put(t, at, t.getInt(int64(at+1)))
	}
	c.put(t, end, Value{})
	return c.Return(v)
}

func tableSort(c Call) int {
	s := sorter{c: c, t: c.Table(1)}
	n := s.t.length()
	if !c.Arg(2).IsNil() {
		s.less = c.functionAt(2)
	}
	s.sort(1, n)
	return c.Return()
}

// sorter sorts an array with the quicksort of Lua 5.1. The order of equal elements, and the result with a comparison
// that is no order, depend on the algorithm.
type sorter struct {
	c    Call
	t    *Table
	less Value // nil: the operator <
}

func (s *sorter) get(i int) Value { return s.t.getInt(int64(i)) }

func (s *sorter) before(a, b Value) bool {
	s.c.th.state.Spend(4)
	if s.less.IsNil() {
		return s.c.th.less(a, b)
	}
	return s.c.Call(s.less, a, b).Truth()
}

// order exchanges the elements i < j if they are in the wrong order.
func (s *sorter) order(i, j int) {
	if a, b := s.get(i), s.get(j); s.before(b, a) {
		s.c.put(s.t, i, b)
		s.c.put(s.t, j, a)
	}
}

func (s *sorter) sort(low, high int) {
	for low < high {
		s.order(low, high)
		if high-low == 1 {
			return
		}
		// The median of three elements is the pivot.
		middle := (low + high) / 2
		if a, b := s.get(middle), s.get(low); s.before(a, b) {
			s.c.put(s.t, middle, b)
			s.c.put(s.t, low, a)
		} else {
			s.order(middle, high)
		}
		if high-low == 2 {
			return
		}
		pivot := s.get(middle)
		s.c.put(s.t, middle, s.get(high-1))
		s.c.put(s.t, high-1, pivot)
		i, j := low, high-1
		for {
			for i++; s.before(s.get(i), pivot); i++ {
				if i > high {
					s.c.Fail("invalid order function for sorting")
				}
			}
			for j--; s.before(pivot, s.get(j)); j-- {
				if j < low {
					s.c.Fail("invalid order function for sorting")
				}
			}
			if j < i {
				break
			}
			a, b := s.get(i), s.get(j)
			s.c.put(s.t, i, b)
			s.c.put(s.t, j, a)
		}
		a, b := s.get(high-1), s.get(i)
		s.c.put(s.t, high-1, b)
		s.c.put(s.t, i, a)
		// Recursion sorts the smaller part, the loop the larger one.
		if i-low < high-i {
			s.sort(low, i-1)
			low = i + 1
		} else {
			s.sort(i+1, high)
			high = i - 1
		}
	}
}
