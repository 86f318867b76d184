package eval

import (
	"math"

	"github.com/quorddb/quord/internal/base/format"
)

// EqualFold reports whether b equals word, ignoring case. word must be lower-case ASCII.
func EqualFold(b []byte, word string) bool {
	if len(b) != len(word) {
		return false
	}
	for i, c := range b {
		if lower(c) != word[i] {
			return false
		}
	}
	return true
}

func lower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		c += 'a' - 'A'
	}
	return c
}

// ParseUint parses an unsigned decimal integer.
func ParseUint(b []byte) (uint64, bool) {
	if len(b) == 0 || len(b) > 20 {
		return 0, false
	}
	var n uint64
	for _, c := range b {
		if c < '0' || c > '9' {
			return 0, false
		}
		d := uint64(c - '0')
		if n > (math.MaxUint64-d)/10 {
			return 0, false
		}
		n = n*10 + d
	}
	return n, true
}

// MaxCount is larger than any collection.
const MaxCount = 1 << 40

// ClampRange converts a range of indexes, both of which may count from the end, to the first index and the number of
// elements.
func ClampRange(v View, from, to int64, length int) (first, n int) {
	if from < 0 {
		from = max(from+int64(length), 0)
	}
	if to < 0 {
		to += int64(length)
	}
	if v.Format().Has(format.ExtremeRanges) {
		to = max(to, -1)
	}
	to = min(to, int64(length)-1)
	return int(min(from, int64(length))), int(max(to-from+1, 0))
}

func AppendUpper(out []byte, s string) []byte {
	for _, c := range []byte(s) {
		if 'a' <= c && c <= 'z' {
			c -= 'a' - 'A'
		}
		out = append(out, c)
	}
	return out
}

// AddInt returns a+b, and false if the sum overflows.
func AddInt(a, b int64) (sum int64, ok bool) {
	if b < 0 && a < math.MinInt64-b || b > 0 && a > math.MaxInt64-b {
		return a, false
	}
	return a + b, true
}

func appendLower(out []byte, s string) []byte {
	for _, c := range []byte(s) {
		out = append(out, lower(c))
	}
	return out
}
