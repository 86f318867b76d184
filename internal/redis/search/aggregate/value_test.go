package aggregate

import (
	"cmp"
	"math"
	"reflect"
	"strings"
	"testing"
)

// Clients parse these texts, and applications compare them with those of Redis.
func TestRepliesOfValues(t *testing.T) {
	long := strings.Repeat("x", 300)
	for _, c := range []struct {
		value Value
		want  string
	}{
		{Number(3), "3"},
		{Number(math.Copysign(0, -1)), "0"},
		{Number(-2.5), "-2.5"},
		{Number(1.0 / 3), "0.333333333333"},
		{Number(0.00001), "1e-05"},
		{Number(1700000000123456), "1700000000123456"},
		{Number(1234567890123.5), "1.23456789012e+12"},
		{Number(-(1 << 63)), "-9223372036854775808"},
		{Number(1 << 63), "9.22337203685e+18"},
		{Number(math.Inf(1)), "inf"},
		{Number(math.Inf(-1)), "-inf"},
		{Number(math.Float64frombits(math.MaxUint64)), "nan"},
		{Text(""), ""},
		{Text("a\r\n\x00"), "a\r\n\x00"},
		{Null(), "nil"},
		{Value{}, "nil"},
		{List(), "[]"},
		{List(Number(1), Null(), Value{}, texts("", long)), "[1,nil,," + long + "]"},
	} {
		if got := showValue(c.value); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
	if got := string(Number(3).AppendReply(nil)); got != "$1\r\n3\r\n" {
		t.Errorf("a number is sent as %q, want a bulk string", got)
	}
}

// With an order that is not total, the result of SORTBY would depend on how the rows are spread over tablets.
func TestOrderOfValues(t *testing.T) {
	ascending := []Value{
		Null(), Number(math.Inf(-1)), Number(9), Number(10), Number(math.Inf(1)), Number(math.NaN()),
		Text(""), Text("10"), Text("9"), Text("B"), Text("a"),
		List(), List(Number(2)), List(Number(256)), texts("aa"), texts("aa", "a"), texts("b"),
	}
	for i, a := range ascending {
		for j, b := range ascending {
			if Compare(a, b, false) != cmp.Compare(i, j) || Compare(a, b, true) != cmp.Compare(j, i) {
				t.Errorf("%s and %s are in the wrong order", showValue(a), showValue(b))
			}
		}
		for _, descending := range []bool{false, true} {
			if Compare(a, Value{}, descending) >= 0 || Compare(Value{}, a, descending) <= 0 {
				t.Errorf("a missing value is not after %s, descending: %v", showValue(a), descending)
			}
		}
	}
}

// If a type outgrows its constant, a query can use more memory than it is allowed.
func TestCountedSizesCoverTheTypes(t *testing.T) {
	for typ, counted := range map[reflect.Type]uintptr{
		reflect.TypeFor[Value]():       valueSize,
		reflect.TypeFor[tally]():       tallySize,
		reflect.TypeFor[kept]():        keptSize,
		reflect.TypeFor[group]():       groupSize / 2,
		reflect.TypeFor[member]():      memberSize / 2,
		reflect.TypeFor[numberedRow](): rowOverhead / 2,
	} {
		if typ.Size() > counted {
			t.Errorf("%v has %d bytes, want at most %d", typ, typ.Size(), counted)
		}
	}
}
