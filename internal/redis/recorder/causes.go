package recorder

import (
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
)

// maxValues bounds the values of expired strings in one record. It is part of the log format. They have a bound of their own, so that they
// never make a gap of a change that would have been recorded without them. An entry takes no further write or expiry from half of it on, so
// only a single command or batch can reach it. Its further expiries then lack their values.
const maxValues = 2 * fullBytes

// FullOfValues reports whether further expiries belong into another log entry, so that they keep their values. r may be nil.
func (r *Recorder) FullOfValues() bool { return r != nil && r.values > fullBytes }

// keysMoved is the form of _move, which changes no key for clients. But it drops a key that its batch has written, and that has expired since.
// So it leaves only the DELs with a cause.
var keysMoved = form{before: func(c *call) { c.moving = true }, after: func(*call) {}}

// removed appends the DEL of a record that has gone for a cause, which may be history.NoCause.
func (r *Recorder) removed(database uint8, key []byte, old *record.Record, cause history.Cause) {
	if cause == history.NoCause && r.evaluating && r.call.moving {
		return
	}
	start := len(r.commands)
	r.emit(database, "DEL", key)
	if r.lost {
		return
	}
	var value []byte
	if cause == history.Expired && isShortString(old) && r.values+len(old.Value) <= maxValues {
		if value = old.Value; value == nil {
			value = []byte{}
		}
	}
	size := len(r.commands)
	r.commands = history.AddCause(r.commands, start, cause, value)
	r.countValues(len(r.commands) - size)
}

func isShortString(r *record.Record) bool {
	return r.Kind == record.String && !longstring.HasPieces(r) && len(r.Value) <= history.MaxValue
}

// countValues notes that the values have grown by n bytes, which may be negative. The other commands keep their room.
func (r *Recorder) countValues(n int) { r.values, r.start, r.most = r.values+n, r.start+n, r.most+n }
