package aggregate

import (
	"errors"
	"math"
	"strconv"
	"strings"
)

// operator is an operator with two operands, or 0 for none.
type operator uint8

const (
	or operator = iota + 1
	and
	equal
	unequal
	less
	atMost
	greater
	atLeast
	plus
	minus
	times
	divide
	remainder
	power
)

var operators = map[string]operator{
	"||": or, "&&": and, "==": equal, "!=": unequal, "<": less, "<=": atMost, ">": greater, ">=": atLeast,
	"+": plus, "-": minus, "*": times, "/": divide, "%": remainder, "^": power,
}

// level is the strength with which an operator binds its operands.
type level uint8

const (
	orLevel level = iota + 1
	andLevel
	comparisonLevel
	sumLevel
	productLevel
	powerLevel
	signLevel
)

func (op operator) level() level {
	switch op {
	case or:
		return orLevel
	case and:
		return andLevel
	case equal, unequal, less, atMost, greater, atLeast:
		return comparisonLevel
	case plus, minus:
		return sumLevel
	case times, divide, remainder:
		return productLevel
	case power:
		return powerLevel
	}
	return 0
}

const errNotNumber = replyError("Could not convert value to a number")

// calculate applies an arithmetic operator.
func calculate(b *budget, op operator, left, right Value) Value {
	x, xOK := toNumber(b, left)
	y, yOK := toNumber(b, right)
	if !xOK || !yOK {
		return b.fail(errNotNumber)
	}
	switch op {
	case plus:
		return Number(x + y)
	case minus:
		return Number(x - y)
	case times:
		return Number(x * y)
	case divide:
		return Number(x / y)
	case remainder:
		_, xExponent := math.Frexp(x)
		_, yExponent := math.Frexp(y)
		b.spend(max(xExponent-yExponent, 0)) // Mod finds the quotient bit by bit
		return Number(math.Mod(x, y))
	}
	const powerWork = 8
	b.spend(powerWork)
	return Number(b.powers().Pow(x, y))
}

// compare applies a comparison with the rules of Redis:
//   - Null equals only null, and is less than any other value.
//   - Beside a number, the other value is converted to a number. If that fails, the two are unequal, and asking for their order is an error.
//   - NaN equals every number.
//   - Beside a string, a list is the empty string.
//   - Every comparison with a missing value is false.
func compare(b *budget, op operator, left, right Value) bool {
	if !b.spend(compareWork(left, right)) || left.kind() == missing || right.kind() == missing {
		return false
	}
	var order int
	switch l, r := left.kind(), right.kind(); {
	case l == null || r == null || l == r && l != number:
		order = Compare(left, right, false)
	case l == number || r == number:
		x, xOK := toNumber(b, left)
		y, yOK := toNumber(b, right)
		switch {
		case !xOK || !yOK:
			if op != equal && op != unequal {
				b.fail(errorf("Error converting string '%.64s' to number", textOrEmpty(left)+textOrEmpty(right)))
			}
			return op == unequal
		case x < y:
			order = -1
		case x > y:
			order = 1
		}
	default:
		order = strings.Compare(textOrEmpty(left), textOrEmpty(right))
	}
	switch op {
	case equal:
		return order == 0
	case unequal:
		return order != 0
	case less:
		return order < 0
	case atMost:
		return order <= 0
	case greater:
		return order > 0
	}
	return order >= 0
}

func textOrEmpty(v Value) string {
	if v.kind() != text {
		return ""
	}
	return v.text
}

// toNumber returns the value of a number, or of a string that is one.
func toNumber(b *budget, v Value) (float64, bool) {
	if v.kind() == number {
		return v.float(), true
	}
	const parseWork = 4
	if v.kind() != text || !b.spend(parseWork+len(v.text)/parseWork) {
		return 0, false
	}
	n, err := strconv.ParseFloat(v.text, 64)
	if errors.Is(err, strconv.ErrSyntax) {
		return 0, false
	}
	// ParseFloat takes microseconds for very many digits, and at the ends of the range of a float64.
	const usualBytes, slowWork = 24, 2000
	if size := math.Abs(n); len(v.text) > usualBytes || (size < 1e-300 || size > 1e300) && strings.ContainsAny(v.text, "eE") {
		b.spend(slowWork)
	}
	return n, err == nil
}
