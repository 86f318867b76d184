package collection

import (
	"bytes"

	"github.com/quorddb/quord/internal/base/format"
)

// A large collection of format 1 becomes paged when it is written, if that takes little work. Otherwise it keeps its form until it has
// shrunk enough. All replicas must convert the same collections, so the bounds are part of the format.
const (
	maxConverted      = 4096    // elements
	maxConvertedBytes = 1 << 20 // of these
	// maxWorkBefore is the work of a log entry beyond which it converts nothing. So the conversions of many collections cannot take a
	// script or a transaction past its limits.
	maxWorkBefore = 4 << 20
	// convertEvery is the number of new entries after which a stream is tried again. Its head does not tell the size of its groups.
	convertEvery = 256
)

// spender is implemented by a Store that counts work, as command.View does.
type spender interface{ Spend(n int) (sum int) }

// converts reports whether Save converts a collection of a length.
func (h *head) converts(length int) bool {
	if !h.changed || h.large == nil || h.paged != nil || !h.store.Format().Has(format.PagedCollections) {
		return false
	}
	s, ok := h.store.(spender)
	return ok && length > 0 && length <= maxConverted && h.bytes <= maxConvertedBytes && s.Spend(0) <= maxWorkBefore
}

// convert moves the elements to a tree with the same keys, unless there are more than limit. Storing the record deletes the old ones.
func (h *head) convert(limit int) {
	var all []element
	h.large.Scan(nil, nil, func(key, value []byte) bool {
		all = append(all, element{bytes.Clone(key), bytes.Clone(value)})
		return len(all) <= limit
	})
	if len(all) > limit {
		return
	}
	h.grow()
	for _, e := range all {
		h.large.Put(e.key, e.value)
	}
}

func (z *SortedSet) convert() {
	var members []Scored
	z.Ascend(First, Last, func(member []byte, score float64) bool {
		members = append(members, Scored{bytes.Clone(member), score})
		return true
	})
	z.forget()
	*z = SortedSet{head: z.head}
	z.Fill(members)
}

func (l *List) convert() {
	var values [][]byte
	l.Each(0, func(value []byte) bool {
		values = append(values, bytes.Clone(value))
		return true
	})
	l.forget()
	*l = List{head: l.head}
	l.Fill(values)
}
