package aggregate

import (
	"math"
	"strings"
	"time"
)

// constants are the words that stand for a value in an expression.
var constants = map[string]Value{"inf": Number(math.Inf(1)), "NULL": Null()}

// function is a function of expressions.
type function struct {
	name        string
	least, most int // arguments
	texts       int // so many of the first arguments must be strings
	call        func(*budget, arguments) Value
	// callList takes the place of call if there may be more than three arguments.
	callList func(*budget, []Value) Value
}

// arguments are those of a call. Optional ones that it lacks are missing.
type arguments [3]Value

// These two have no call, because the evaluator must not evaluate their arguments in the usual way.
var (
	existsFunction = &function{name: "exists", least: 1, most: 1}
	caseFunction   = &function{name: "case", least: 3, most: 3}
)

// functions is part of the format: see Condition.
var functions = byName(
	existsFunction,
	caseFunction,
	numeric("abs", math.Abs),
	numeric("ceil", math.Ceil),
	ofPowers("exp", func(p *Powers, x float64) float64 { return p.Exp(x) }),
	numeric("floor", math.Floor),
	ofPowers("log", func(p *Powers, x float64) float64 { return p.Log(x) }),
	ofPowers("log2", func(p *Powers, x float64) float64 { return p.Log2(x) }),
	numeric("sqrt", math.Sqrt),
	changeCase("lower", 'A'),
	changeCase("upper", 'a'),
	&function{name: "contains", least: 2, most: 2, texts: 2, call: contains},
	&function{name: "split", least: 1, most: 3, texts: 3, call: split},
	&function{name: "startswith", least: 2, most: 2, texts: 2, call: startsWith},
	&function{name: "strlen", least: 1, most: 1, texts: 1, call: stringLength},
	&function{name: "substr", least: 3, most: 3, texts: 1, call: substring},
	&function{name: "to_number", least: 1, most: 1, call: convertToNumber},
	&function{name: "to_str", least: 1, most: 1, call: convertToText},
	&function{name: "format", least: 1, most: maxOperands, texts: 1, callList: formatText},
	&function{name: "geodistance", least: 2, most: 4, callList: geoDistance},
	&function{name: "timefmt", least: 1, most: 2, call: formatTime},
	&function{name: "parsetime", least: 2, most: 2, texts: 2, call: parseTime},
	ofDate("minute", startOf(60)),
	ofDate("hour", startOf(60*60)),
	ofDate("day", startOf(24*60*60)),
	ofDate("month", startOfMonth),
	ofDate("year", time.Time.Year),
	ofDate("dayofweek", time.Time.Weekday),
	ofDate("dayofmonth", time.Time.Day),
	ofDate("dayofyear", func(t time.Time) int { return t.YearDay() - 1 }),
	ofDate("monthofyear", func(t time.Time) time.Month { return t.Month() - 1 }),
)

func byName(all ...*function) map[string]*function {
	table := map[string]*function{}
	for _, f := range all {
		table[f.name] = f
	}
	return table
}

// numeric returns a function of one number. As in Redis, it gives NaN for any other value.
func numeric(name string, f func(float64) float64) *function {
	return &function{name: name, least: 1, most: 1, call: func(b *budget, args arguments) Value {
		return Number(f(numberOrNaN(b, args[0])))
	}}
}

func numberOrNaN(b *budget, v Value) float64 {
	if n, ok := toNumber(b, v); ok {
		return n
	}
	return math.NaN()
}

// changeCase returns a function that changes the case of the 26 letters from first on. As in Redis, it leaves other letters alone, and
// gives null for a value that is not a string.
func changeCase(name string, first byte) *function {
	return &function{name: name, least: 1, most: 1, call: func(b *budget, args arguments) Value {
		s := args[0].text
		if args[0].kind() != text || !b.spend(len(s)/4) || !b.borrow(len(s)) {
			return Null()
		}
		var out strings.Builder
		out.Grow(len(s))
		for _, c := range []byte(s) {
			if c-first < 26 {
				c ^= 'a' - 'A'
			}
			out.WriteByte(c)
		}
		return Text(out.String())
	}}
}

// contains counts the places where the second string begins in the first. They may overlap.
func contains(b *budget, args arguments) Value {
	s, part := args[0].text, args[1].text
	places := max(len(s)-len(part)+1, 0)
	if part == "" {
		return Number(float64(places))
	}
	// At worst, the search compares most of the part at every place. Processors compare about 64 bytes at once.
	if !b.spend(int(min(int64(places)*int64(1+len(part)/64)/bytesPerWork, maxWork+1))) {
		return Value{}
	}
	count := 0
	for at := strings.Index(s, part); at >= 0 && b.spend(1); at = strings.Index(s, part) {
		count++
		s = s[at+1:]
	}
	return Number(float64(count))
}

// split cuts a string at each byte of the second argument, by default a comma. It strips the bytes of the third argument, by default a
// space, from both ends of the pieces, and returns the non-empty pieces.
func split(b *budget, args arguments) Value {
	s, separators, stripped := args[0].text, byteSet(args[1], ','), byteSet(args[2], ' ')
	// A piece has a separator of one byte, and as an element a header of about two. The list is built, and then copied.
	size := len(s) + len(s)/2 + maxElementHeader
	if !b.spend((len(s)+len(args[1].text)+len(args[2].text))/4) || !b.borrow(2*size) {
		return Value{}
	}
	elements := make([]byte, 0, size)
	for start := 0; start < len(s); {
		end := skip(s, start, func(c byte) bool { return !separators[c] })
		piece := s[skip(s[:end], start, func(c byte) bool { return stripped[c] }):end]
		for piece != "" && stripped[piece[len(piece)-1]] {
			piece = piece[:len(piece)-1]
		}
		if piece != "" {
			elements = appendElement(elements, Text(piece))
		}
		start = end + 1
	}
	return listOf(elements)
}

// byteSet returns the bytes of an optional argument.
func byteSet(v Value, byDefault byte) (set [256]bool) {
	set[byDefault] = v.kind() == missing
	for _, c := range []byte(v.text) {
		set[c] = true
	}
	return set
}

func startsWith(b *budget, args arguments) Value {
	return boolean(b.read(len(args[1].text)) && strings.HasPrefix(args[0].text, args[1].text))
}

func stringLength(_ *budget, args arguments) Value { return Number(float64(len(args[0].text))) }

// substring returns a part of a string, given by an offset and a count in bytes. A negative offset counts from the end. A negative count
// leaves out so many bytes at the end.
func substring(b *budget, args arguments) Value {
	s := args[0].text
	var numbers [2]int
	for i := range numbers {
		n, ok := toNumber(b, args[1+i])
		if !ok || math.IsNaN(n) {
			return b.fail(errorf("Invalid type for argument %d in function 'substr': expected a number", 1+i))
		}
		numbers[i] = int(max(-float64(len(s)), min(n, float64(len(s)))))
	}
	offset, count := numbers[0], numbers[1]
	if offset < 0 {
		offset += len(s)
	}
	s = s[offset:]
	if count < 0 {
		count = max(len(s)+count, 0)
	}
	return Text(s[:min(count, len(s))])
}

func convertToNumber(b *budget, args arguments) Value {
	n, ok := toNumber(b, args[0])
	if !ok {
		return b.fail(errorf("to_number: cannot convert string '%.64s'", textOrEmpty(args[0])))
	}
	return Number(n)
}

// convertToText gives a number as a reply would show it, and the empty string for null or a list.
func convertToText(b *budget, args arguments) Value {
	if args[0].kind() != number {
		return Text(textOrEmpty(args[0]))
	}
	const formatWork = 8
	b.spend(formatWork)
	b.borrow(maxNumberBytes)
	var digits [maxNumberBytes]byte
	return Text(string(appendNumber(digits[:0], args[0].float())))
}

// formatText replaces each %s in its first argument by the next one, and each %% by %.
func formatText(b *budget, args []Value) Value {
	var out strings.Builder
	for rest, values := args[0].text, args[1:]; rest != ""; {
		plain, directive, found := strings.Cut(rest, "%")
		var inserted string
		switch {
		case !found:
		case directive == "":
			return b.fail(errorf("Bad format string! It ends with %%"))
		case directive[0] == '%':
			inserted = "%"
		case len(values) == 0:
			return b.fail(errorf("Not enough arguments for format"))
		case directive[0] != 's':
			return b.fail(errorf("Unknown format specifier passed: use %%s or %%%%"))
		case values[0].kind() == null:
			inserted, values = "(null)", values[1:]
		default:
			inserted, values = convertToText(b, arguments{values[0]}).text, values[1:]
		}
		if !b.borrow(2 * (len(plain) + len(inserted))) { // a Builder doubles its memory
			return Value{}
		}
		out.WriteString(plain)
		out.WriteString(inserted)
		rest = directive[min(1, len(directive)):]
	}
	return Text(out.String())
}
