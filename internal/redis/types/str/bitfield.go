package str

import (
	"math"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errFieldType = "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."
	errOverflows = "ERR Invalid OVERFLOW type specified"
	errFieldRO   = "ERR BITFIELD_RO only supports the GET subcommand"
)

// field is an integer within a string.
type field struct {
	offset int64 // of its highest bit
	bits   uint  // 1 to 64; at most 63 if it is unsigned
	signed bool
}

// parseField parses a type such as u8 or i64, and an offset in bits, or with a '#' in fields of this type.
func parseField(kind, offset []byte, limit int) (f field, problem string) {
	if len(kind) == 0 || kind[0] != 'i' && kind[0] != 'u' {
		return f, errFieldType
	}
	f.signed = kind[0] == 'i'
	n, ok := resp.ParseInt(kind[1:])
	if !ok || n < 1 || n > 64 || n == 64 && !f.signed {
		return f, errFieldType
	}
	f.bits = uint(n)
	unit := int64(1)
	if len(offset) > 0 && offset[0] == '#' {
		offset, unit = offset[1:], n
	}
	at, ok := resp.ParseInt(offset)
	if !ok || at < 0 || at > math.MaxInt64/unit || at*unit>>3 >= int64(limit) {
		return f, errBitOffset
	}
	f.offset = at * unit
	return f, ""
}

// size returns the length of the shortest string that contains the field.
func (f field) size() int { return int((f.offset + int64(f.bits) + 7) >> 3) }

// get returns the field's value in b. A signed value is extended to 64 bits.
func (f field) get(b []byte) int64 {
	var n uint64
	for i := range int64(f.bits) {
		n = n<<1 | uint64(bitAt(b, f.offset+i))
	}
	return f.wrap(n)
}

// wrap returns the value of the lowest bits of n as a field of this type.
func (f field) wrap(n uint64) int64 {
	rest := 64 - f.bits
	if f.signed {
		return int64(n<<rest) >> rest
	}
	return int64(n << rest >> rest)
}

// set stores the lowest bits of n in b, which contains the field.
func (f field) set(b []byte, n int64) {
	for i := range int64(f.bits) {
		at := f.offset + i
		mask := byte(0x80) >> (at & 7)
		b[at>>3] &^= mask
		if n>>(int64(f.bits)-1-i)&1 != 0 {
			b[at>>3] |= mask
		}
	}
}

// limits returns the smallest and the largest value.
func (f field) limits() (least, most int64) {
	if f.signed {
		return math.MinInt64 >> (64 - f.bits), math.MaxInt64 >> (64 - f.bits)
	}
	return 0, int64(uint64(math.MaxUint64) >> (64 - f.bits))
}

// overflowRule says how a field takes a value that does not fit.
type overflowRule uint8

const (
	wrap overflowRule = iota
	saturate
	fail
)

// add returns old+n as a value of the field. ok is false if the sum does not fit and o is fail.
func (f field) add(old, n int64, o overflowRule) (sum int64, ok bool) {
	least, most := f.limits()
	switch {
	case n > 0 && uint64(most-old) < uint64(n):
		return f.beyond(most, old+n, o)
	case n < 0 && uint64(old-least) < uint64(-n):
		return f.beyond(least, old+n, o)
	}
	return old + n, true
}

// fit returns n as a value of the field. ok is false if it does not fit and o is fail.
func (f field) fit(n int64, o overflowRule) (value int64, ok bool) {
	least, most := f.limits()
	switch {
	case n > most || n < 0 && !f.signed: // as an unsigned number, a negative one is too large
		return f.beyond(most, n, o)
	case n < least:
		return f.beyond(least, n, o)
	}
	return n, true
}

// beyond returns the value of the field for a number n that lies beyond a limit.
func (f field) beyond(limit, n int64, o overflowRule) (value int64, ok bool) {
	if o == wrap {
		return f.wrap(uint64(n)), true
	}
	return limit, o == saturate
}

// fieldOp is an operation of BITFIELD.
type fieldOp struct {
	field
	kind     fieldOpKind
	overflow overflowRule
	value    int64 // of set and incrby
}

type fieldOpKind uint8

const (
	fieldGet fieldOpKind = iota
	fieldSet
	fieldIncrBy
)

// parseFieldOps parses the arguments after the key. size is the length of the shortest string that contains all
// fields to write.
func parseFieldOps(words [][]byte, limit int) (ops []fieldOp, size int, problem string) {
	behavior := wrap
	for len(words) > 0 {
		op := fieldOp{overflow: behavior}
		n := 4
		switch {
		case eval.EqualFold(words[0], "get") && len(words) >= 3:
			n = 3
		case eval.EqualFold(words[0], "set") && len(words) >= 4:
			op.kind = fieldSet
		case eval.EqualFold(words[0], "incrby") && len(words) >= 4:
			op.kind = fieldIncrBy
		case eval.EqualFold(words[0], "overflow") && len(words) >= 2:
			switch {
			case eval.EqualFold(words[1], "wrap"):
				behavior = wrap
			case eval.EqualFold(words[1], "sat"):
				behavior = saturate
			case eval.EqualFold(words[1], "fail"):
				behavior = fail
			default:
				return nil, 0, errOverflows
			}
			words = words[2:]
			continue
		default:
			return nil, 0, eval.ErrSyntax
		}
		if op.field, problem = parseField(words[1], words[2], limit); problem != "" {
			return nil, 0, problem
		}
		if op.kind != fieldGet {
			var ok bool
			if op.value, ok = resp.ParseInt(words[3]); !ok {
				return nil, 0, eval.ErrNotInteger
			}
			size = max(size, op.size())
		}
		ops = append(ops, op)
		words = words[n:]
	}
	return ops, size, ""
}

// reachOfBitField is the Reach of BITFIELD.
func reachOfBitField(args [][]byte, f format.Number) int {
	if f.Has(format.StringPieces) {
		return 0
	}
	_, size, _ := parseFieldOps(args[2:], maxReach)
	return size
}

func bitField(v eval.View, args [][]byte, readOnly bool, out []byte) []byte {
	ops, size, problem := parseFieldOps(args[2:], maxBitmap(v))
	if problem == errBitOffset {
		if _, _, inRedis := parseFieldOps(args[2:], eval.RedisMaxValue); inRedis != errBitOffset {
			problem = eval.WithMaxValue(v, problem)
		}
	}
	switch {
	case problem != "":
		return resp.AppendError(out, problem)
	case readOnly && size > 0:
		return resp.AppendError(out, errFieldRO)
	case size > eval.RedisMaxValue: // Redis lets the last field stick out, but no command could copy such a string
		return resp.AppendError(out, errBitOffset)
	}
	s, _, ok := longstring.Open(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	grown, set := size > s.Len(), false
	if grown {
		s.Extend(size)
	}
	out = resp.AppendArray(out, len(ops))
	for i := range ops {
		op := &ops[i]
		var window [9]byte // the bytes that the field touches
		from, to := int(op.offset>>3), op.size()
		copy(window[:], s.Bytes(from, to))
		op.offset &= 7
		old := op.get(window[:])
		reply, next, ok := old, old, true
		switch op.kind {
		case fieldSet:
			next, ok = op.fit(op.value, op.overflow)
		case fieldIncrBy:
			next, ok = op.add(old, op.value, op.overflow)
			reply = next
		}
		if !ok {
			out = resp.AppendNull(out)
			continue
		}
		if next != old {
			op.set(window[:], next)
			s.Write(from, window[:to-from])
		}
		set = set || next != old || grown && op.kind != fieldGet
		out = resp.AppendInt(out, reply)
	}
	if grown || set {
		s.Save()
	}
	if set {
		v.Notify(eval.StringEvent, "setbit", args[1])
	}
	return out
}
