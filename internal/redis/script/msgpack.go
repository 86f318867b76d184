package script

import (
	"encoding/binary"
	"math"

	"github.com/quorddb/quord/internal/redis/lua"
)

// packLibrary returns the table cmsgpack: values in the format of MessagePack.
func packLibrary() *lua.Table {
	t := lua.Library("cmsgpack", map[string]lua.Native{
		"pack": packValues, "unpack": func(c lua.Call) int { return unpackValues(c, math.MaxInt64, 0, false) },
		"unpack_one":   func(c lua.Call) int { return unpackValues(c, 1, c.OptInt(2, 0), true) },
		"unpack_limit": func(c lua.Call) int { return unpackValues(c, c.Int(2), c.OptInt(3, 0), true) },
	})
	t.Set("_NAME", lua.Constant("cmsgpack"))
	t.Set("_VERSION", lua.Constant("lua-cmsgpack 0.4.0"))
	t.Set("_COPYRIGHT", lua.Constant("Copyright (C) 2012, Salvatore Sanfilippo"))
	t.Set("_DESCRIPTION", lua.Constant("MessagePack C implementation for Lua"))
	return t
}

// maxPacked is the nesting from which tables are packed as nil.
const maxPacked = 16

type packer struct {
	out buffer
}

func packValues(c lua.Call) int {
	if c.Len() == 0 {
		c.FailArg(0, "MessagePack pack needs input.")
	}
	p := packer{buffer{s: c.State()}}
	for _, v := range c.Args() {
		p.value(v, 0)
	}
	return c.Return(p.out.value())
}

func (p *packer) value(v lua.Value, depth int) {
	p.out.pay()
	p.out.s.Spend(3)
	switch v.Kind() {
	case lua.String:
		p.size(len(v.Str()), 0xa0, 32, 0xd9, 0xda, 0xdb)
		p.out.b = append(p.out.b, v.Str()...)
	case lua.Boolean:
		b := byte(0xc2)
		if v.Truth() {
			b = 0xc3
		}
		p.out.b = append(p.out.b, b)
	case lua.Number:
		p.number(v.Number())
	case lua.TableKind:
		if depth < maxPacked {
			p.table(v.Table(), depth)
			return
		}
		fallthrough
	default:
		p.out.b = append(p.out.b, 0xc0)
	}
}

// size appends the header of a string, an array or a map. Less than short is part of the first byte. The other first bytes
// stand for a size of 1, 2 and 4 bytes; 0 if there is no such one.
func (p *packer) size(n int, first byte, short int, one, two, four byte) {
	switch {
	case n < short:
		p.out.b = append(p.out.b, first|byte(n))
	case n <= math.MaxUint8 && one != 0:
		p.out.b = append(p.out.b, one, byte(n))
	case n <= math.MaxUint16:
		p.out.b = binary.BigEndian.AppendUint16(append(p.out.b, two), uint16(n))
	default:
		p.out.b = binary.BigEndian.AppendUint32(append(p.out.b, four), uint32(n))
	}
}

func (p *packer) number(f float64) {
	n, out := lua.ToInt(f), p.out.b
	switch {
	case float64(n) != f:
		if float64(float32(f)) == f {
			out = binary.BigEndian.AppendUint32(append(out, 0xca), math.Float32bits(float32(f)))
		} else {
			out = binary.BigEndian.AppendUint64(append(out, 0xcb), bitsOf(f))
		}
	case -32 <= n && n <= math.MaxInt8:
		out = append(out, byte(n))
	case 0 <= n && n <= math.MaxUint8:
		out = append(out, 0xcc, byte(n))
	case 0 <= n && n <= math.MaxUint16:
		out = binary.BigEndian.AppendUint16(append(out, 0xcd), uint16(n))
	case 0 <= n && n <= math.MaxUint32:
		out = binary.BigEndian.AppendUint32(append(out, 0xce), uint32(n))
	case 0 <= n:
		out = binary.BigEndian.AppendUint64(append(out, 0xcf), uint64(n))
	case math.MinInt8 <= n:
		out = append(out, 0xd0, byte(n))
	case math.MinInt16 <= n:
		out = binary.BigEndian.AppendUint16(append(out, 0xd1), uint16(n))
	case math.MinInt32 <= n:
		out = binary.BigEndian.AppendUint32(append(out, 0xd2), uint32(n))
	default:
		out = binary.BigEndian.AppendUint64(append(out, 0xd3), uint64(n))
	}
	p.out.b = out
}

// bitsOf returns the bits of a number. All NaN have the same ones, because their sign depends on the processor.
func bitsOf(f float64) uint64 {
	if f != f {
		return 0xfff8000000000000
	}
	return math.Float64bits(f)
}

// table packs a table with the keys 1 to n as an array, and any other as a map.
func (p *packer) table(t *lua.Table, depth int) {
	n, longest, array := 0, 0.0, true
	for k, _ := t.Next(lua.Value{}); !k.IsNil(); k, _ = t.Next(k) {
		i := k.Number()
		array = array && k.Kind() == lua.Number && i > 0 && i == float64(int32(lua.ToInt(i)))
		longest = max(longest, i)
		n++
	}
	p.out.s.Spend(n)
	if array && longest == float64(n) {
		p.size(n, 0x90, 16, 0, 0xdc, 0xdd)
		for i := range n {
			p.value(t.Index(i+1), depth+1)
		}
		return
	}
	p.size(n, 0x80, 16, 0, 0xde, 0xdf)
	for k, v := t.Next(lua.Value{}); !k.IsNil(); k, v = t.Next(k) {
		p.value(k, depth+1)
		p.value(v, depth+1)
	}
}

// unpacker reads values from the rest of a string.
type unpacker struct {
	c     lua.Call
	s     *lua.State
	rest  string
	depth int
}

// unpackValues returns at most limit values from an offset on. If next is set, the offset of the rest comes first, or -1 at
// the end.
func unpackValues(c lua.Call, limit, offset int64, next bool) int {
	text := c.String(1)
	if offset < 0 || limit < 0 {
		c.Fail("Invalid request to unpack with offset of %d and limit of %d.", int32(offset), int32(len(text)))
	}
	if offset > int64(len(text)) {
		c.Fail("Start offset %d greater than input length %d.", int32(offset), int32(len(text)))
	}
	if limit == 0 && offset == 0 { // Redis takes this for "all"
		limit, next = math.MaxInt64, false
	}
	u := unpacker{c: c, s: c.State(), rest: text[offset:]}
	var values []lua.Value
	for ; u.rest != "" && limit > 0; limit-- {
		if len(values) == lua.MaxResults {
			c.Fail("stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)")
		}
		u.s.Spend(resultSteps)
		values = append(values, u.value())
	}
	if !next {
		return c.ReturnList(values)
	}
	at := float64(len(text) - len(u.rest))
	if u.rest == "" {
		at = -1
	}
	return c.ReturnList(values, lua.Num(at))
}

// resultSteps is the cost of one result of a function that may have thousands.
const resultSteps = 5

// take returns the next n bytes.
func (u *unpacker) take(n int) string {
	if len(u.rest) < n {
		u.c.Fail("Missing bytes in input.")
	}
	b := u.rest[:n]
	u.rest = u.rest[n:]
	return b
}

// uint reads an unsigned number of n bytes.
func (u *unpacker) uint(n int) (v uint64) {
	for _, b := range []byte(u.take(n)) {
		v = v<<8 | uint64(b)
	}
	return v
}

// int reads a signed number of n bytes.
func (u *unpacker) int(n int) lua.Value {
	shift := 64 - 8*n
	return lua.Num(float64(int64(u.uint(n)<<shift) >> shift))
}

func (u *unpacker) value() lua.Value {
	u.s.Spend(3)
	switch b := u.take(1)[0]; {
	case b < 0x80:
		return lua.Num(float64(b))
	case b < 0x90:
		return u.table(uint64(b&15), true)
	case b < 0xa0:
		return u.table(uint64(b&15), false)
	case b < 0xc0:
		return u.s.String(u.take(int(b & 31)))
	case b >= 0xe0:
		return lua.Num(float64(int8(b)))
	case b >= 0xcc && b <= 0xcf: // 64 bits are signed here too
		n := 1 << (b - 0xcc)
		return lua.Num(float64(int64(u.uint(n))))
	case b >= 0xd0 && b <= 0xd3:
		return u.int(1 << (b - 0xd0))
	case b >= 0xd9 && b <= 0xdb:
		return u.s.String(u.take(int(u.uint(1 << (b - 0xd9)))))
	case b == 0xdc || b == 0xdd:
		return u.table(u.uint(2<<(b-0xdc)), false)
	case b == 0xde || b == 0xdf:
		return u.table(u.uint(2<<(b-0xde)), true)
	case b == 0xc0:
		return lua.Value{}
	case b == 0xc2 || b == 0xc3:
		return lua.Bool(b == 0xc3)
	case b == 0xca:
		return lua.Num(float64(math.Float32frombits(uint32(u.uint(4)))))
	case b == 0xcb:
		return lua.Num(math.Float64frombits(u.uint(8)))
	}
	u.c.Fail("Bad data format in input.")
	return lua.Value{}
}

// table reads n elements of an array, or n keys with their values.
func (u *unpacker) table(n uint64, hash bool) lua.Value {
	if u.depth++; u.depth > maxNesting/2 {
		u.c.Fail("stack overflow (too many nested tables)")
	}
	t := u.s.NewTable(0, 0)
	for i := range n {
		if hash {
			k := u.value()
			t.SetKey(k, u.value())
		} else {
			t.SetIndex(int(i)+1, u.value())
		}
	}
	u.depth--
	return t.Value()
}
