package eval

import (
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/resp"
)

// ElementScan is one call of HSCAN, SSCAN or ZSCAN. Its cursor consists of the first bits of an element's position, which
// never changes. So an element that exists during a whole scan is returned at least once. Elements with the same cursor
// are returned in one reply. All elements of a small collection are.
type ElementScan struct {
	options ScanOptions
	From    uint64 // the first position

	out           []byte
	seen          int64
	work          int
	last, next    uint64 // cursors of the last element, and of the first one that is not returned
	returned      int
	WithoutValues bool
}

// positionBits is the number of bits of a position that a cursor omits. See Cursor.
const positionBits = 64 - CursorBits

// BeginScan parses the arguments of a scan: name, key, cursor and options. isKind and length describe the value of the key.
// Like Redis, it ignores wrong options if there is no key. problem is the error text, or empty.
func BeginScan(v View, args [][]byte, isKind bool, length int) (s ElementScan, problem string) {
	if _, ok := ParseUint(args[2]); !ok {
		return s, ErrCursor
	}
	if !isKind {
		return s, ErrWrongType
	}
	if length == 0 {
		return s, ""
	}
	words := args[2:]
	if v.Format().Has(format.Commands2) {
		words, s.WithoutValues, problem = cutNamesOnly(args)
	}
	if problem != "" {
		return s, problem
	}
	s.options, problem = parseScan(words, false)
	s.From = s.options.Cursor << positionBits
	return s, problem
}

// cutNamesOnly returns the cursor and the options of a scan without NOVALUES and NOSCORES, and whether one of them was there.
// problem is the error text if it is the option of another command.
func cutNamesOnly(args [][]byte) (words [][]byte, found bool, problem string) {
	words = append(words, args[2])
	for rest := args[3:]; len(rest) > 0; {
		values, scores := EqualFold(rest[0], "novalues"), EqualFold(rest[0], "noscores")
		switch {
		case values && !EqualFold(args[0], "hscan"):
			return nil, true, "ERR NOVALUES option can only be used in HSCAN"
		case scores && !EqualFold(args[0], "zscan"):
			return nil, true, "ERR NOSCORES option can only be used in ZSCAN"
		case values || scores:
			found, rest = true, rest[1:]
		default: // every other option has a value
			n := min(2, len(rest))
			words, rest = append(words, rest[:n]...), rest[n:]
		}
	}
	return words, found, ""
}

// ScansNamesOnly reports whether a scan has the option NOVALUES or NOSCORES.
func ScansNamesOnly(args [][]byte) bool {
	_, found, _ := cutNamesOnly(args)
	return found
}

// Visit is called for each element from the position s.from on, in their order. It returns false at the end of the reply.
func (s *ElementScan) Visit(position uint64, element, value []byte) bool {
	here := position >> positionBits
	if s.seen > 0 && here != s.last && (s.seen >= min(s.options.Count, ScanBound) || len(s.out) >= ScanBytes || s.work >= ScanWork) {
		s.next = here
		return false
	}
	s.last = here
	s.seen++
	s.work += (len(element) + len(value)) / 4
	if s.options.Match != nil {
		matches, compared := MatchWithWork(s.options.Match, element, false)
		s.work += compared
		if !matches {
			return true
		}
	}
	s.out = resp.AppendBulk(s.out, element)
	s.returned++
	if !s.WithoutValues {
		s.out = resp.AppendBulk(s.out, value)
		s.returned++
	}
	return true
}

// Reply appends an array with the next cursor and the elements.
func (s *ElementScan) Reply(out []byte) []byte {
	out = resp.AppendArray(slices.Grow(out, len(s.out)+64), 2)
	out = resp.AppendBulk(out, strconv.AppendUint(nil, s.next, 10))
	return append(resp.AppendArray(out, s.returned), s.out...)
}
