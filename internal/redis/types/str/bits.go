package str

import (
	"encoding/binary"
	"math/bits"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// The bits of a string are numbered from the highest bit of its first byte on. Bits behind its end are 0.

const (
	errBitOffset = "ERR bit offset is not an integer or out of range"
	errBit       = "ERR bit is not an integer or out of range"
	errBitSought = "ERR The bit argument must be 1 or 0."
	errBitOpNot  = "ERR BITOP NOT must be called with a single source key."
)

// bitOffset parses the offset of a bit in a value of at most limit bytes.
func bitOffset(arg []byte, limit int) (int64, bool) {
	n, ok := resp.ParseInt(arg)
	return n, ok && n >= 0 && n>>3 < int64(limit)
}

// badBitOffset returns the error text for an offset that bitOffset has refused.
func badBitOffset(v eval.View, arg []byte) string {
	if _, ok := bitOffset(arg, eval.RedisMaxValue); ok {
		return eval.WithMaxValue(v, errBitOffset)
	}
	return errBitOffset
}

// bitAt returns the bit at an offset.
func bitAt(b []byte, offset int64) byte {
	if offset>>3 >= int64(len(b)) {
		return 0
	}
	return b[offset>>3] >> (7 - offset&7) & 1
}

func evalGetBit(v eval.View, args [][]byte, out []byte) []byte {
	offset, ok := bitOffset(args[2], maxBitmap(v))
	if !ok {
		return resp.AppendError(out, badBitOffset(v, args[2]))
	}
	s, _, ok := longstring.Open(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	at := int(offset >> 3)
	return resp.AppendInt(out, int64(bitAt(s.Bytes(at, at+1), offset&7)))
}

func evalSetBit(v eval.View, args [][]byte, out []byte) []byte {
	offset, ok := bitOffset(args[2], maxBitmap(v))
	if !ok {
		return resp.AppendError(out, badBitOffset(v, args[2]))
	}
	if len(args[3]) != 1 || args[3][0]&^1 != '0' {
		return resp.AppendError(out, errBit)
	}
	s, _, ok := longstring.Open(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	at, b := int(offset>>3), [1]byte{}
	copy(b[:], s.Bytes(at, at+1))
	old, bit := bitAt(b[:], offset&7), args[3][0]&1
	if old != bit || at >= s.Len() {
		b[0] ^= (old ^ bit) << (7 - offset&7)
		s.Write(at, b[:])
		s.Save()
		v.Notify(eval.StringEvent, "setbit", args[1])
	}
	return resp.AppendInt(out, int64(old))
}

// reachOfSetBit is the Reach of SETBIT.
func reachOfSetBit(args [][]byte, f format.Number) int {
	offset, ok := bitOffset(args[2], maxReach)
	if !ok || f.Has(format.StringPieces) {
		return 0
	}
	return int(offset>>3) + 1
}

// bitRange is a range of bits in a string.
type bitRange struct{ start, end int64 } // end is exclusive

// newBitRange returns the range from start to end in units of the given number of bits. Both may count from the end of the
// string of size bytes. The range is empty if it ends before it starts.
func newBitRange(start, end, unit int64, size int) bitRange {
	total := int64(size) * 8 / unit
	start, end = fromEnd(start, total), min(fromEnd(end, total), total-1)
	if start > end {
		return bitRange{}
	}
	return bitRange{start * unit, (end + 1) * unit}
}

// parseUnit returns the number of bits in the unit that args[i] names, BYTE or BIT. Without that argument it is a byte.
func parseUnit(args [][]byte, i int) (bits int64, ok bool) {
	switch {
	case i >= len(args) || eval.EqualFold(args[i], "byte"):
		return 8, true
	case eval.EqualFold(args[i], "bit"):
		return 1, true
	}
	return 0, false
}

// read returns the bytes of a string that the range touches, and the range within these.
func (r bitRange) read(s *longstring.String) (bitRange, []byte) {
	first := r.start &^ 7
	return bitRange{r.start - first, r.end - first}, s.Bytes(int(r.start>>3), int((r.end+7)>>3))
}

// whole splits the range of a string into the bytes that lie in it completely and the bits before and behind them, as
// whole bytes in which the bits outside of the range are outside.
func (r bitRange) whole(b []byte, outside byte) (before byte, bytes []byte, behind byte) {
	before, behind = outside, outside
	if r.start >= r.end {
		return before, nil, behind
	}
	first, last := r.start>>3, r.end>>3
	head, tail := byte(0xff)>>(r.start&7), ^(byte(0xff) >> (r.end & 7)) // the bits in the range
	if first == last {
		mask := head & tail
		return b[first]&mask | outside&^mask, nil, behind
	}
	if head != 0xff {
		before = b[first]&head | outside&^head
		first++
	}
	if tail != 0 {
		behind = b[last]&tail | outside&^tail
	}
	return before, b[first:last], behind
}

func evalBitCount(v eval.View, args [][]byte, out []byte) []byte {
	r, found := v.Get(args[1])
	switch {
	case found && r.Kind != record.String:
		return resp.AppendError(out, eval.ErrWrongType)
	case !found:
		return resp.AppendInt(out, 0)
	case len(args) == 3 || len(args) > 5:
		return resp.AppendError(out, eval.ErrSyntax)
	}
	start, end := int64(0), int64(-1)
	if len(args) > 3 {
		var ok1, ok2 bool
		start, ok1 = resp.ParseInt(args[2])
		end, ok2 = resp.ParseInt(args[3])
		switch {
		case !ok1 || !ok2:
			return resp.AppendError(out, eval.ErrNotInteger)
		case start < 0 && end < 0 && start > end:
			return resp.AppendInt(out, 0)
		}
	}
	unit, ok := parseUnit(args, 4)
	if !ok {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	s := longstring.Of(v, args[1], r)
	part := newBitRange(start, end, unit, s.Len())
	if readsStored(v, &s) {
		return resp.AppendInt(out, part.countStored(&s))
	}
	var b []byte
	if s.HasPieces() && (part.end-part.start)/8 > int64(s.Len()/2) { // a copy of all costs little more
		b = shared(v, args[1], r)
	}
	if b == nil {
		part, b = part.read(&s)
	}
	return resp.AppendInt(out, part.count(b))
}

// ones returns the number of bits that are set.
func ones(b []byte) (n int) {
	for e := binary.NativeEndian; len(b) >= 32; b = b[32:] {
		n += bits.OnesCount64(e.Uint64(b)) + bits.OnesCount64(e.Uint64(b[8:])) +
			bits.OnesCount64(e.Uint64(b[16:])) + bits.OnesCount64(e.Uint64(b[24:]))
	}
	for ; len(b) >= 8; b = b[8:] {
		n += bits.OnesCount64(binary.NativeEndian.Uint64(b))
	}
	for _, c := range b {
		n += bits.OnesCount8(c)
	}
	return n
}

func evalBitPos(v eval.View, args [][]byte, out []byte) []byte {
	bit, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	if bit&^1 != 0 {
		return resp.AppendError(out, errBitSought)
	}
	r, found := v.Get(args[1])
	switch {
	case found && r.Kind != record.String:
		return resp.AppendError(out, eval.ErrWrongType)
	case !found:
		return resp.AppendInt(out, -bit) // an endless row of zeros
	case len(args) > 6:
		return resp.AppendError(out, eval.ErrSyntax)
	}
	start, end := int64(0), int64(-1)
	if len(args) > 3 {
		if start, ok = resp.ParseInt(args[3]); !ok {
			return resp.AppendError(out, eval.ErrNotInteger)
		}
	}
	unit, ok := parseUnit(args, 5)
	if !ok {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	if len(args) > 4 {
		if end, ok = resp.ParseInt(args[4]); !ok {
			return resp.AppendError(out, eval.ErrNotInteger)
		}
	}
	s := longstring.Of(v, args[1], r)
	part := newBitRange(start, end, unit, s.Len())
	if part.start == part.end {
		return resp.AppendInt(out, -1)
	}
	var at int64
	if readsStored(v, &s) {
		at = part.findStored(&s, byte(bit))
	} else {
		at = part.search(&s, byte(bit), func() []byte { return shared(v, args[1], r) })
	}
	if at == part.end && (bit == 1 || len(args) > 4) {
		at = -1 // without an end, the zeros behind the string count
	}
	return resp.AppendInt(out, at)
}

// search is like find. It reads the string in growing parts, and so at most twice as far as the bit. When the next part would be a
// quarter of the string, it goes on in a shared copy of all, unless whole returns nil.
func (r bitRange) search(s *longstring.String, bit byte, whole func() []byte) int64 {
	for step := int64(8 * longstring.PieceSize); r.start < r.end; step *= 2 {
		if s.HasPieces() && min(step, r.end-r.start)/8 >= int64(s.Len()/4) {
			if b := whole(); b != nil {
				return r.find(b, bit)
			}
		}
		end := min(r.end, (r.start/step+1)*step)
		part, b := bitRange{r.start, end}.read(s)
		if at := part.find(b, bit); at < part.end {
			return r.start&^7 + at
		}
		r.start = end
	}
	return r.end
}

// find returns the position of the first bit with the given value, or r.end if there is none.
func (r bitRange) find(b []byte, bit byte) int64 {
	same := -(1 - bit) // a byte without the bit
	before, bytes, behind := r.whole(b, same)
	if before != same {
		return r.start&^7 + int64(bits.LeadingZeros8(before^same))
	}
	at := (r.start + 7) &^ 7
	same8 := uint64(same) * 0x0101010101010101
	for ; len(bytes) >= 8; bytes, at = bytes[8:], at+64 {
		if w := binary.BigEndian.Uint64(bytes); w != same8 {
			return at + int64(bits.LeadingZeros64(w^same8))
		}
	}
	for _, c := range bytes {
		if c != same {
			return at + int64(bits.LeadingZeros8(c^same))
		}
		at += 8
	}
	if behind != same {
		return at + int64(bits.LeadingZeros8(behind^same))
	}
	return r.end
}
