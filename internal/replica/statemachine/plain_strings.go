package statemachine

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
)

// To replace a plain string, a write needs only the length of its record. A store may know that without reading the disk (kv.LengthReader).
// Replicas differ in what their stores know, so nothing may depend on it: not the changes, not the reply, and not the work.

// maxPlainBytes bounds the record of a plain string.
const maxPlainBytes = longstring.Long

// IsPlainString reports whether a stored pair is the record of a string without an expiry and without pieces. Tables keep the
// result, so every later release must be able to replace such a record unread.
func IsPlainString(key, value []byte) bool {
	area, _, ok := record.AreaOf(key)
	return ok && area == record.Head && len(value) <= maxPlainBytes && record.IsPlainString(value)
}

// blank stands in for the values that are not read.
var blank [maxPlainBytes]byte

// replaced is like stored for a record that is about to be replaced. For a plain string, it may return a record that has only the right
// kind and size.
func (v *writeView) replaced(key []byte) (record.Record, bool) { return v.storedAs(key, !v.unwatched) }

// standIn makes l the lookup of a plain string whose record has a length.
func (l *lookup) standIn(length int) {
	l.record = record.Record{Kind: record.String}
	l.record.Value = blank[:length-l.record.Size()]
	l.found, l.blank, l.work = true, true, eval.RecordWork+length
}
