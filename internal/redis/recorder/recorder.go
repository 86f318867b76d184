package recorder

import (
	"encoding/binary"
	"slices"
	"strconv"
	"sync"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/record"
)

// MaxBytes bounds the commands of one log entry or batch, and the data that is read for them. It is part of the log format.
const MaxBytes = 128 << 20

// Recorder collects the commands of one log entry, or of one batch across tablets.
type Recorder struct {
	commands []byte
	lost     bool
	// most bounds the size of commands, and start is their size before the current command of the entry.
	most, start int
	// values is the part of commands that the values of expired strings take.
	values int
	// evaluating is set while a write is evaluated, and changes then holds what it has done so far.
	evaluating bool
	changes    []change
	call       call
}

// change is a record that a write has stored, or deleted.
type change struct {
	database uint8
	key      []byte
	deleted  bool
	record   record.Record
}

// recorders is a pool, because a node has thousands of tablets, and few of them apply entries at a time.
var recorders = sync.Pool{New: func() any { return &Recorder{most: MaxBytes} }}

// A Recorder with more memory for commands or changes is not used again.
const maxSpareBytes, maxSpareChanges = 1 << 20, 1 << 10

// New returns an empty Recorder.
func New() *Recorder { return recorders.Get().(*Recorder) }

// Release ends the use of the Recorder and of its commands.
func (r *Recorder) Release() {
	if cap(r.commands) <= maxSpareBytes && cap(r.changes) <= maxSpareChanges {
		clear(r.changes[:cap(r.changes)])
		*r = Recorder{most: MaxBytes, commands: r.commands[:0], changes: r.changes[:0]}
		recorders.Put(r)
	}
}

// Commands returns the stored commands (history.ReadCommand). They are incomplete if lost is set.
func (r *Recorder) Commands() (commands []byte, lost bool) { return r.commands, r.lost }

// BeginCommand bounds what the next command, transaction or script may record by its memory (eval.MemoryLimit). A quarter more is for the
// names and lengths. r may be nil.
func (r *Recorder) BeginCommand(memory int) {
	if r != nil {
		r.start, r.most = len(r.commands), min(len(r.commands)+memory+memory/4, MaxBytes+r.values)
	}
}

// Size returns the size of the commands. r may be nil.
func (r *Recorder) Size() int {
	if r == nil {
		return 0
	}
	return len(r.commands)
}

// fullBytes is the size of the commands from which a log entry takes no further write. It is part of the log format.
const fullBytes = 8 << 20

// Full reports whether further writes belong into another log entry, so that they do not exceed MaxBytes together. r may be nil.
func (r *Recorder) Full() bool { return r.Size() > fullBytes }

// Mark is a state of a Recorder.
type Mark struct {
	commands, changes, values int
	lost, evaluating          bool
}

// Mark returns the present state.
func (r *Recorder) Mark() Mark {
	return Mark{len(r.commands), len(r.changes), r.values, r.lost, r.evaluating}
}

// Rollback forgets everything since a Mark.
func (r *Recorder) Rollback(m Mark) {
	r.commands, r.changes, r.lost, r.evaluating = r.commands[:m.commands], r.changes[:m.changes], m.lost, m.evaluating
	r.countValues(m.values - r.values)
}

// Stored notes that a record replaces old, which is zero if there is none, at a time. cause is that for the DEL of old, if it has expired.
func (r *Recorder) Stored(database uint8, key []byte, old, stored record.Record, now int64, cause history.Cause) {
	if old.Unfinished == 0 && old.Expired(now) {
		r.removed(database, key, &old, cause)
	}
	if r.evaluating {
		r.changes = append(r.changes, change{database: database, key: key, record: stored})
	}
}

// Deleted notes that a record is deleted at a time: by a write, by expiry or by eviction.
func (r *Recorder) Deleted(database uint8, key []byte, old record.Record, now int64, cause history.Cause) {
	switch {
	case old.Unfinished != 0: // a key of this name may live in its other place
	case old.Expired(now) || !r.evaluating:
		r.removed(database, key, &old, cause)
	default:
		r.changes = append(r.changes, change{database: database, key: key, deleted: true})
	}
}

// FieldsExpired notes that expired fields of a hash are deleted.
func (r *Recorder) FieldsExpired(database uint8, key []byte, fields [][]byte) {
	if len(fields) > 0 {
		r.emitList(database, "HDEL", [][]byte{key}, fields)
	}
}

// emit appends a command.
func (r *Recorder) emit(database uint8, name string, args ...[]byte) {
	r.emitList(database, name, args, nil)
}

// emitList appends a command with two lists of arguments.
func (r *Recorder) emitList(database uint8, name string, first, rest [][]byte) {
	if r.lost {
		return
	}
	b, size := history.BeginCommand(r.commands, database, name, len(first)+len(rest)), 0
	for _, words := range [...][][]byte{first, rest} {
		for _, w := range words {
			size += binary.MaxVarintLen32 + len(w)
		}
	}
	b = slices.Grow(b, max(min(size, r.most-len(b)), 0)) // so a long word is not copied again for the next one
	for _, words := range [...][][]byte{first, rest} {
		for _, w := range words {
			if len(b)+len(w) > r.most {
				r.lost = true
				return
			}
			b = codec.AppendBlob(b, w)
		}
	}
	r.commands = b
}

// View is the view of a write that is recorded.
type View interface {
	eval.View
	// Aside makes the reads until back count for nothing, and back restores the selected database.
	Aside() (back func())
}

// Record implements command.Recorder. v must be a View.
func (r *Recorder) Record(v eval.View, s *eval.Spec, args [][]byte, out []byte) []byte {
	f := forms[s]
	if f == nil {
		f = &newValues
	}
	if f.holdsOthers {
		return s.Evaluation()(v, args, out)
	}
	c, start, before := &r.call, len(out), r.Mark()
	*c = call{Recorder: r, view: v, spec: s, args: args, database: v.Selected()}
	if f.before != nil {
		f.before(c)
	}
	r.evaluating = true
	if f.evaluate != nil {
		out = f.evaluate(c, out)
	} else {
		out = s.Evaluation()(v, args, out)
	}
	c.reply = out[start:]
	switch failed := len(c.reply) == 0 || c.reply[0] == '-'; {
	case f.after == nil:
		r.Rollback(before)
	case failed:
		c.newValues()
	case len(r.changes) > 0 || f.withoutRecords:
		f.after(c)
	}
	r.evaluating, r.changes = false, r.changes[:0]
	return out
}

// call is the write that is being recorded.
type call struct {
	*Recorder
	view     eval.View
	spec     *eval.Spec
	args     [][]byte
	database uint8
	reply    []byte
	// A form notes here what it has found before the evaluation.
	count   int64
	groups  []groupBefore
	wide    bool // see json.Calculate
	indexes []byte
	visible bool
	moving  bool // see keysMoved
}

// add appends a command on the database of the write.
func (c *call) add(name string, args ...[]byte) { c.emit(c.database, name, args...) }

// inspect lets fn read the stored data of a database, in which no field has expired.
func (c *call) inspect(database uint8, fn func(v eval.View)) {
	defer c.view.(View).Aside()() //nolint:forcetypeassert // the condition of Record
	c.view.Select(database)
	fn(timeless{c.view})
}

// timeless is a view whose collections show their expired parts.
type timeless struct{ eval.View }

// Now implements eval.View.
func (timeless) Now() int64 { return 0 }

// FieldTime implements eval.View.
func (timeless) FieldTime([]byte) int64 { return 0 }

func number(n int64) []byte { return strconv.AppendInt(nil, n, 10) }

func word(s string) []byte { return []byte(s) }
