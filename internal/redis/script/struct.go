package script

import (
	"math"
	"strings"

	"github.com/quorddb/quord/internal/redis/lua"
)

// structLibrary returns the table struct: values in the binary format of C structures.
func structLibrary() *lua.Table {
	return lua.Library("struct", map[string]lua.Native{"pack": structPack, "unpack": structUnpack, "size": structSize})
}

// layout goes through the format of a structure. Each letter is an element; > < ! and spaces are settings.
type layout struct {
	c      lua.Call
	format string
	big    bool // the first byte of a number is the highest one
	align  int
	// The current element: its letter, its size in bytes, and its position after the padding.
	kind byte
	size int
	pos  int
}

// maxInteger is the largest size of an integer in bytes.
const maxInteger = 32

func newLayout(c lua.Call, pos int) *layout {
	format, _, _ := strings.Cut(c.String(1), "\x00")
	return &layout{c: c, format: format, align: 1, pos: pos}
}

// next goes on to the next element. It returns false at the end of the format.
func (l *layout) next() bool {
	for l.format != "" {
		l.c.State().Spend(3)
		l.kind, l.size = l.format[0], 0
		l.format = l.format[1:]
		switch l.kind {
		case 'b', 'B', 'x':
			l.size = 1
		case 'h', 'H':
			l.size = 2
		case 'l', 'L', 'T', 'd':
			l.size = 8
		case 'f':
			l.size = 4
		case 'c':
			l.size = l.number(1)
		case 'i', 'I':
			l.size = l.number(4)
			if l.size > maxInteger {
				l.c.Fail("integral size %d is larger than limit of %d", l.size, maxInteger)
			}
		case 's':
		default:
			l.set()
			continue
		}
		if l.size > 0 && l.kind != 'c' {
			to := min(l.size, l.align)
			l.pos += (to - l.pos&(to-1)) & (to - 1)
		}
		return true
	}
	return false
}

// number reads the number behind a letter.
func (l *layout) number(other int) int {
	if l.format == "" || l.format[0] < '0' || l.format[0] > '9' {
		return other
	}
	n := 0
	for l.format != "" && '0' <= l.format[0] && l.format[0] <= '9' {
		n = n*10 + int(l.format[0]-'0')
		if n > math.MaxInt32 {
			l.c.Fail("integral size overflow")
		}
		l.format = l.format[1:]
	}
	return n
}

// set changes a setting.
func (l *layout) set() {
	switch l.kind {
	case ' ':
	case '>':
		l.big = true
	case '<':
		l.big = false
	case '!':
		n := l.number(8)
		if n <= 0 || n&(n-1) != 0 {
			l.c.Fail("alignment %d is not a power of 2", n)
		}
		l.align = n
	default:
		l.c.FailArg(1, "invalid format option '%s'", string([]byte{l.kind}))
	}
}

func structPack(c lua.Call) int {
	l, out, arg := newLayout(c, 0), buffer{s: c.State()}, 2
	for l.next() {
		out.b = append(out.b, make([]byte, l.pos-len(out.b))...)
		switch l.kind {
		case 'x':
			out.b = append(out.b, 0)
		case 'f':
			out.b = l.append(out.b, uint64(bitsOf32(c.Number(arg))))
		case 'd':
			out.b = l.append(out.b, bitsOf(c.Number(arg)))
		case 'c', 's':
			s := c.String(arg)
			if l.size == 0 {
				l.size = len(s)
			}
			if len(s) < l.size {
				c.FailArg(arg+1, "string too short")
			}
			c.State().Allocate(l.size)
			out.b = append(out.b, s[:l.size]...)
			if l.kind == 's' {
				out.b = append(out.b, 0)
			}
		default:
			n := c.Number(arg)
			if n < 0 {
				out.b = l.append(out.b, uint64(lua.ToInt(n)))
			} else {
				out.b = l.append(out.b, lua.ToUnsigned(n))
			}
		}
		if l.kind != 'x' {
			arg++
		}
		l.pos = len(out.b)
		out.pay()
	}
	return c.Return(out.value())
}

// bitsOf32 returns the bits of a number with single precision.
func bitsOf32(f float64) uint32 {
	if f != f {
		return 0xffc00000
	}
	return math.Float32bits(float32(f))
}

// append appends the lower bytes of n.
func (l *layout) append(out []byte, n uint64) []byte {
	at := len(out)
	out = append(out, make([]byte, l.size)...)
	for i := range l.size {
		out[at+l.place(i)] = byte(n)
		n >>= 8
	}
	return out
}

// place returns the position of a byte of a number: 0 is its lowest one.
func (l *layout) place(i int) int {
	if l.big {
		return l.size - 1 - i
	}
	return i
}

func structUnpack(c lua.Call) int {
	data := c.String(2)
	first := c.OptInt(3, 1)
	if first <= 0 {
		c.FailArg(3, "offset must be 1 or greater")
	}
	l := newLayout(c, int(min(first-1, math.MaxInt32)))
	var values []lua.Value
	for l.next() {
		l.check(data)
		if len(values) == lua.MaxResults {
			c.Fail("stack overflow (too many results)")
		}
		c.State().Spend(resultSteps)
		switch l.kind {
		case 'x':
		case 'f':
			values = append(values, lua.Num(float64(math.Float32frombits(uint32(l.unsigned(data))))))
		case 'd':
			values = append(values, lua.Num(math.Float64frombits(l.unsigned(data))))
		case 'c':
			if l.size == 0 { // the last value is the length
				if len(values) == 0 || !values[len(values)-1].IsText() {
					c.Fail("format 'c0' needs a previous size")
				}
				n, _ := c.State().ToNumber(values[len(values)-1])
				l.size = int(lua.ToInt(n))
				values = values[:len(values)-1]
				l.check(data)
			}
			values = append(values, c.State().String(data[l.pos:l.pos+l.size]))
		case 's':
			n := strings.IndexByte(data[l.pos:], 0)
			if n < 0 {
				c.Fail("unfinished string in data")
			}
			values = append(values, c.State().String(data[l.pos:l.pos+n]))
			l.size = n + 1
		default:
			values = append(values, l.integer(data))
		}
		l.pos += l.size
	}
	return c.ReturnList(append(values, lua.Num(float64(l.pos+1))))
}

// check fails if the data ends within the current element.
func (l *layout) check(data string) {
	if l.size < 0 || l.size > len(data) || l.pos > len(data)-l.size {
		l.c.FailArg(2, "data string too short")
	}
}

// unsigned returns the number that is the current element. Of more than 8 bytes, it uses the lower ones.
func (l *layout) unsigned(data string) (n uint64) {
	for i := l.size - 1; i >= 0; i-- {
		n = n<<8 | uint64(data[l.pos+l.place(i)])
	}
	return n
}

func (l *layout) integer(data string) lua.Value {
	n := l.unsigned(data)
	if l.kind < 'a' {
		return lua.Num(float64(n))
	}
	if bits := 8 * l.size; 0 < bits && bits < 64 && n>>(bits-1) != 0 {
		n |= math.MaxUint64 << bits
	}
	return lua.Num(float64(int64(n)))
}

func structSize(c lua.Call) int {
	l := newLayout(c, 0)
	for l.next() {
		switch {
		case l.kind == 's':
			c.FailArg(1, "option 's' has no fixed size")
		case l.kind == 'c' && l.size == 0:
			c.FailArg(1, "option 'c0' has no fixed size")
		}
		l.pos += l.size
	}
	return c.Return(lua.Num(float64(l.pos)))
}
