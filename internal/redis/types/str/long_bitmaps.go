package str

import (
	"fmt"
	"math/bits"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/parts"
)

// From format.LongBitmaps on, a bitmap may be far longer than a value. The commands on its bits read only the stored pieces, and those
// on the whole string have bounds.

// maxBitmap returns the length in bytes up to which the commands on bits extend a string.
func maxBitmap(v eval.View) int {
	if v.Format().Has(format.LongBitmaps) {
		return parts.MaxBitmap
	}
	return v.MaxValue()
}

// isLongBitmap reports whether a string of some length is longer than any value.
func isLongBitmap(v eval.View, length int) bool {
	return length > longstring.MaxPlain && length > v.MaxValue() && v.Format().Has(format.LongBitmaps)
}

// CheckReply returns the error text if some bytes of a bitmap are too many for a reply, or "".
func CheckReply(v eval.View, length int) (problem string) {
	if !isLongBitmap(v, length) || length <= v.Memory().Reply {
		return ""
	}
	m := v.Memory()
	return m.Named(fmt.Sprintf("ERR the value takes more than %d bytes", m.Reply)) + "; read it in parts with GETRANGE"
}

// maxWeight leaves room in a record of the history (recorder.MaxBytes) for the other writes of its log entry.
const maxWeight = 112 << 20

// MostWeight returns the highest longstring.Weight of a bitmap that one command creates. The history records such a bitmap at once.
func MostWeight(v eval.View) int { return min(maxWeight, v.Memory().Reply) }

// CheckCopy returns the error text if one command must not create a bitmap with a length and a longstring.Weight, or "".
func CheckCopy(v eval.View, length int, weight func() int) (problem string) {
	if !isLongBitmap(v, length) || weight() <= MostWeight(v) {
		return ""
	}
	problem = fmt.Sprintf("ERR the new bitmap would store more than %d bytes", MostWeight(v))
	if MostWeight(v) < maxWeight {
		problem = v.Memory().Named(problem)
	}
	return problem + "; write it in parts with SETBIT and SETRANGE"
}

// readsStored reports whether BITCOUNT and BITPOS go through the stored pieces of a string. A shorter one is faster to read from a shared copy.
func readsStored(v eval.View, s *longstring.String) bool {
	return s.HasPieces() && s.Len() > longstring.Usual && v.Format().Has(format.LongBitmaps)
}

// within returns the part of the range that lies in some bytes at an offset. It counts from their first bit.
func (r bitRange) within(offset int, b []byte) bitRange {
	first := 8 * int64(offset)
	return bitRange{max(r.start-first, 0), min(r.end-first, 8*int64(len(b)))}
}

// count returns the number of bits that are set in the range.
func (r bitRange) count(b []byte) int64 {
	before, b, behind := r.whole(b, 0)
	return int64(bits.OnesCount8(before) + ones(b) + bits.OnesCount8(behind))
}

// countStored is like count for a string with pieces.
func (r bitRange) countStored(s *longstring.String) (n int64) {
	for offset, b := range s.Stored(int(r.start>>3), int((r.end+7)>>3)) {
		n += r.within(offset, b).count(b)
	}
	return n
}

// findStored is like find for a string with pieces.
func (r bitRange) findStored(s *longstring.String, bit byte) int64 {
	next := r.start // the first bit that was not examined
	for offset, b := range s.Stored(int(r.start>>3), int((r.end+7)>>3)) {
		first, part := 8*int64(offset), r.within(offset, b)
		if bit == 0 && next < first {
			break
		}
		if at := part.find(b, bit); at < part.end {
			return first + at
		}
		next = first + part.end
	}
	if bit == 0 {
		return next
	}
	return r.end
}
