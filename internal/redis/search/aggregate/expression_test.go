package aggregate

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/quorddb/quord/internal/redis/lua/elementary"
)

var (
	sampleColumns = []string{"n", "s", "digits", "tags", "empty", "gone", "null", "a.b", "größe"}
	sampleRow     = []Value{Number(6), Text("Hello"), Text("12"), texts("x", "y"), List(), {}, Null(), Number(1), Number(2)}
)

// evaluate returns the value of an expression on the sample row.
func evaluate(source string) (Value, error) {
	p, err := parse([][]byte{[]byte("APPLY"), []byte(source), []byte("AS"), []byte("the result")})
	if err != nil {
		return Value{}, err
	}
	table, err := p.runWithin(sampleColumns, slices.Values([][]Value{sampleRow}), budget{room: plenty, work: 1 << 20})
	if err != nil {
		return Value{}, err
	}
	return table.Rows[0][len(sampleColumns)], nil
}

// A wrong value changes scores, and the rows that a FILTER lets through, without any error.
func TestValuesOfExpressions(t *testing.T) {
	for _, c := range [][2]string{
		// Operands.
		{"1.5e3", "1500"},
		{"1E-2", "0.01"},
		{"1e999", "inf"},
		{"-inf", "-inf"},
		{"+inf", "inf"},
		{"NULL", "nil"},
		{`"it's"`, "it's"},
		{`'it\'s'`, "it's"},
		{`'a\\'`, `a\`},
		{`'a\nb'`, `a\nb`},
		{`''`, ""},
		{`'+'`, "+"},
		{`@a\.b + @größe`, "3"},
		{"@tags", "[x,y]"},
		{"@null", "nil"},
		{"$name", "Ann"},
		{" \t@n\n", "6"},
		// Arithmetic.
		{"1 + 2 * 3", "7"},
		{"(1 + 2) * 3", "9"},
		{"8 - 2 - 1", "5"},
		{"8 / 2 / 2", "2"},
		{"2 * 3 ^ 2", "18"},
		{"2 ^ 3 ^ 2", "512"},
		{"-2 ^ 2", "4"},
		{"2 ^ -1", "0.5"},
		{"@n-1", "5"},
		{"1 - -@n", "7"},
		{"7.5 % 2", "1.5"},
		{"-7 % 3", "-1"},
		{"1 / 0", "inf"},
		{"-1 / 0", "-inf"},
		{"0 / 0", "nan"},
		{"1 % 0", "nan"},
		{"@digits + $two", "14"},
		// Comparisons.
		{"@n == 6", "1"},
		{"@n != 6", "0"},
		{"@n < 6", "0"},
		{"@n <= 6", "1"},
		{"@n > 5", "1"},
		{"@n >= 7", "0"},
		{"@digits > 9", "1"},
		{"9 < @digits", "1"},
		{"@digits > '9'", "0"},
		{"'12.0' == 12", "1"},
		{"'B' < 'a'", "1"},
		{"@n > $two", "1"},
		{"@s == 0", "0"},
		{"@s != 0", "1"},
		{"'' == 0", "0"},
		{"0 / 0 == 5", "1"},
		{"0 / 0 < 5", "0"},
		{"@null == NULL", "1"},
		{"NULL == 0", "0"},
		{"NULL == ''", "0"},
		{"NULL < -inf", "1"},
		{"'' > NULL", "1"},
		{"@tags == split('x,y')", "1"},
		{"@tags < split('x,z')", "1"},
		{"@tags == ''", "1"},
		{"@tags == 0", "0"},
		// Logic.
		{"1 || 1 && 0", "1"},
		{"0 && 1 || 5", "1"},
		{"!@n == 5", "1"},
		{"!0 && 0", "0"},
		{"(1 < 2) < 3", "1"},
		{"!''", "1"},
		{"!'0'", "0"},
		{"!NULL", "1"},
		{"!@empty", "1"},
		{"!@tags", "0"},
		{"exists(@gone) && @gone > 1", "0"},
		{"!exists(@gone) || @gone > 1", "1"},
		// Functions.
		{"exists(@n)", "1"},
		{"exists(@null)", "0"},
		{"exists(0)", "1"},
		{"exists(upper(1))", "0"},
		{"case(exists(@gone), @gone, 'none')", "none"},
		{"case(@n, 1, @gone)", "1"},
		{"abs(-2)", "2"},
		{"floor(-1.5)", "-2"},
		{"ceil('1.2')", "2"},
		{"SQRT(16)", "4"},
		{"sqrt(-1)", "nan"},
		{"abs(@s)", "nan"},
		{"log(exp(2))", "2"},
		{"log(0)", "-inf"},
		{"log2(1024)", "10"},
		{"upper('az{é')", "AZ{é"},
		{"lower('@AZ[É')", "@az[É"},
		{"lower(1)", "nil"},
		{"strlen('é')", "2"},
		{"substr(@s, 1, 3)", "ell"},
		{"substr(@s, -3, 2)", "ll"},
		{"substr(@s, 1, -1)", "ell"},
		{"substr(@s, 9, 1)", ""},
		{"substr(@s, -inf, inf)", "Hello"},
		{"substr(@s, 3, -4)", ""},
		{"substr(@s, 0, $two)", "He"},
		{"startswith(@s, 'He')", "1"},
		{"startswith(@s, 'he')", "0"},
		{"startswith('', '')", "1"},
		{"contains('aaaa', 'aa')", "3"},
		{"contains(@s, 'Hello!')", "0"},
		{"contains(@s, '')", "6"},
		{"split(' a, b c ,, ,d')", "[a,b c,d]"},
		{"split('a;b|-c-', ';|', '-')", "[a,b,c]"},
		{"split('a,b', '')", "[a,b]"},
		{"split('')", "[]"},
		{"to_number('1e2')", "100"},
		{"strlen(to_str(1 / 4))", "4"},
		{"to_str(@tags)", ""},
	} {
		if v, err := evaluate(c[0]); err != nil || showValue(v) != c[1] {
			t.Errorf("%s: got %q, %v, want %q", c[0], showValue(v), err, c[1])
		}
	}
}

// Without the place and the cause, a user has to guess what is wrong with an expression.
func TestErrorsOfExpressions(t *testing.T) {
	const gone = "Could not find the value for a parameter name, consider using EXISTS if applicable for gone"
	for _, c := range [][2]string{
		{"", "Syntax error at offset 0 near '': the expression ends too early"},
		{"1 +", "Syntax error at offset 3 near '': the expression ends too early"},
		{"@n = 1", "Syntax error at offset 3 near '=': expected an operator"},
		{"1 2", "Syntax error at offset 2 near '2': expected an operator"},
		{"1.", "Syntax error at offset 1 near '.': expected an operator"},
		{"1e+", "Syntax error at offset 1 near 'e': expected an operator"},
		{"(1", "Syntax error at offset 2 near '': expected an operator or ')'"},
		{"@ + 1", "Syntax error at offset 0 near '@': expected a value"},
		{"!= 1", "Syntax error at offset 0 near '!=': expected a value"},
		{`1 + "a\"`, `Syntax error at offset 4 near '"a\"': the string has no closing quote`},
		{"1 < 2 < 3", "Syntax error at offset 6 near '<': join comparisons with && or ||"},
		{"1 + n", "Syntax error at offset 4 near 'n': Unknown symbol 'n'"},
		{"week(1)", "Syntax error at offset 0 near 'week': Unknown function name 'week', or the function is not supported"},
		{"abs(1 2)", "Syntax error at offset 6 near '2': expected an operator, ',' or ')'"},
		{"abs(1,)", "Syntax error at offset 6 near ')': expected a value"},
		{"abs()", "Syntax error at offset 0 near 'abs': Function 'abs' expects 1 arguments, but got 0"},
		{"split(1,2,3,4)", "Syntax error at offset 0 near 'split': Function 'split' expects between 1 and 3 arguments, but got 4"},
		{"$other", "No such parameter `other`"},
		{"@other", "Property `other` not loaded nor in pipeline"},
		{"@gone", gone},
		{"@gone == 1", gone},
		{"strlen(@gone)", gone},
		{"exists(@gone + 1)", gone},
		{"@s + 1", "Could not convert value to a number"},
		{"@null * 1", "Could not convert value to a number"},
		{"-@tags", "Could not convert value to a number"},
		{"'1e999' + 1", "Could not convert value to a number"},
		{"@s < 1", "Error converting string 'Hello' to number"},
		{"to_number(@s)", "to_number: cannot convert string 'Hello'"},
		{"strlen(@n)", "Invalid type for argument 0 in function 'strlen': expected a string"},
		{"substr(@s, 0, 0 / 0)", "Invalid type for argument 2 in function 'substr': expected a number"},
	} {
		if _, err := evaluate(c[0]); err == nil || err.Error() != c[1] {
			t.Errorf("%s: got %v, want %s", c[0], err, c[1])
		}
	}
}

// Without the bounds, one expression could exhaust the stack or the memory. With bounds that are too tight, a router with many routes fails.
func TestBoundsOfExpressions(t *testing.T) {
	nested := func(n int) string { return strings.Repeat("(", n) + "1" + strings.Repeat(")", n) }
	for _, c := range []struct{ source, problem string }{
		{nested(maxDepth - 1), ""},
		{nested(maxDepth), "nested more than"},
		{strings.Repeat("!", 1000) + "1", "nested more than"},
		{strings.Repeat("-", 1000) + "1", "nested more than"},
		{strings.Repeat("1^", 1000) + "1", "nested more than"},
		{strings.Repeat("abs(", 1000), "nested more than"},
		{strings.Repeat("(@s == 'a long name of a route' && @n < 0.5) || ", 3000) + "1", ""},
		{strings.Repeat("1+", maxOperands-1) + "1", ""},
		{strings.Repeat("1+", maxOperands) + "1", "more than 20000 operands"},
		{strings.Repeat(" ", maxExpressionBytes) + "1", "more than 262144 bytes"},
	} {
		if _, err := evaluate(c.source); (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%.40s: got %v, want %q", c.source, err, c.problem)
		}
	}
}

// term is an expression with its value, and the level of its weakest operator outside of parentheses.
type term struct {
	source string
	value  float64
	level  int
}

func drawTerm(t *rapid.T, depth int) term {
	if depth == 0 || rapid.IntRange(0, 4).Draw(t, "leaf") == 0 {
		n := rapid.IntRange(-3, 5).Draw(t, "n")
		return term{fmt.Sprint(n), float64(n), 9}
	}
	truth := map[bool]float64{true: 1}
	a, b := drawTerm(t, depth-1), drawTerm(t, depth-1)
	x, y := a.value, b.value
	op := rapid.SampledFrom([]term{
		{"||", truth[x != 0 || y != 0], 1},
		{"&&", truth[x != 0 && y != 0], 2},
		{"<", truth[x < y], 3},
		{">", truth[x > y], 3},
		{"!=", truth[x < y || x > y], 3},
		{"+", x + y, 4},
		{"-", x - y, 4},
		{"*", x * y, 5},
		{"/", x / y, 5},
		{"%", math.Mod(x, y), 5},
		{"^", elementary.Pow(x, y), 6},
	}).Draw(t, "operator")
	if a.level < op.level || a.level == op.level && (op.level == 3 || op.level == 6) {
		a.source = "(" + a.source + ")"
	}
	if b.level < op.level || b.level == op.level && op.level != 6 {
		b.source = "(" + b.source + ")"
	}
	return term{a.source + op.source + b.source, op.value, op.level}
}

// An expression with only the necessary parentheses must have the value of its tree, or formulas silently mean something else.
func TestPrecedenceAgainstTrees(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for range 10 {
			want := drawTerm(t, 4)
			if got, err := evaluate(want.source); err != nil || got != Number(want.value) {
				t.Fatalf("%s: got %s, %v, want %v", want.source, showValue(got), err, want.value)
			}
		}
	})
}

// No expression may crash a node, and parentheses around one must not change its value.
func FuzzExpression(f *testing.F) {
	f.Fuzz(func(t *testing.T, source string) {
		v, err := evaluate(source)
		if err != nil {
			var offset int
			_, noOffset := fmt.Sscanf(err.Error(), "Syntax error at offset %d", &offset)
			if len(err.Error()) > 1000 || noOffset == nil && offset > len(source) {
				t.Fatalf("bad error: %v", err)
			}
			return
		}
		if v.kind() == missing {
			t.Fatal("neither a value nor an error")
		}
		if len(source) >= maxDepth-1 {
			return
		}
		if enclosed, err := evaluate("(" + source + ")"); err != nil || enclosed != v {
			t.Fatalf("got %s, but in parentheses %s, %v", showValue(v), showValue(enclosed), err)
		}
	})
}
