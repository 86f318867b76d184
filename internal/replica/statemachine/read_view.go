package statemachine

import (
	"errors"
	"sync"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// readViews is a pool, because reads are frequent, short and on many goroutines.
var readViews = sync.Pool{New: func() any { return new(readView) }}

// readView is the view of a read command on the leader.
type readView struct {
	view
	r       *ReadContext
	expired KeyList
	err     error
	lent    []byte // a value in the store's memory that is the reply
	lends   bool   // the command of the client, and not one within it, has eval.Spec.Lends
	copies  bool   // the command would copy the values that it reads

	expiredVersion uint64 // of the latest expired record that Get has found
}

// maxReadBytes is the maximum size of the records and elements that one read may read: about 14 million short ones, which takes some
// seconds. With repeated keys, a short command could go on for days.
const maxReadBytes = 2 << 30

// errLong means that a command would copy a long value. See ReadContext.Long.
var errLong = errors.New("statemachine: a long value")

// evaluate appends the reply of a command to out. If it sets err, there is no reply.
func (v *readView) evaluate(c *request.Command, out []byte) (reply []byte) {
	v.err, v.read, v.maxRead = nil, 0, v.mostRead()
	v.held, v.maxHeld = 0, v.mostHeld()
	if limit := v.r.Class.maxWork(); limit > 0 {
		v.maxWork = v.work + limit
	}
	v.touches.last, v.scoped.spec = 0, c.Spec
	defer func() {
		if v.maxWork > 0 && v.work > v.maxWork && v.err == nil {
			v.err = errSlow
		}
		if v.read > v.maxRead || v.holdsTooMuch() {
			v.err = errTooMuch
		}
		if v.err != nil {
			_ = recover() // of the panic in fail, CountRead or checkWork
			reply = out
		}
	}()
	return command.Execute(v, c, out)
}

// fail ends the evaluation of the command. With missing data, it might not only be wrong, but go on for ever.
func (v *readView) fail(err error) {
	v.err = err
	panic(err)
}

// Lend implements eval.Lender. A transaction or a script would have to copy the value, which a session leaves to the worker.
func (v *readView) Lend(value []byte) bool {
	if !v.r.Lend {
		return false
	}
	if !v.lends {
		v.r.Long = true
		v.fail(errLong)
	}
	v.lent = value
	return true
}

// Select implements eval.View.
func (v *readView) Select(database uint8) {
	v.selected, v.db = database, v.r.Databases.Stored(database)
}

// ClientDatabase implements command.Swapper.
func (v *readView) ClientDatabase(stored uint8) uint8 {
	return v.r.Databases.client(record.Database(stored))
}

// Get implements eval.View.
func (v *readView) Get(key []byte) (record.Record, bool) {
	v.Spend(eval.RecordWork)
	v.key = record.AppendKey(v.key[:0], v.db, v.slotOf(key), key)
	v.slots.note(record.SlotOf(v.key))
	v.useKey(key)
	v.countLookup(key)
	if l := v.data.layout.LedgerOf(key); l != nil {
		r, found := latestVersion(v.openLedger(l), key)
		v.missed += uint64(one(!found))
		return r, found
	}
	b, err := v.r.State.Get(v.key)
	if err != nil {
		v.missed++
		if !errors.Is(err, kv.ErrNotFound) {
			v.fail(err)
		}
		return record.Record{}, false
	}
	v.CountRead(len(b))
	r, err := record.Decode(v.key, b)
	if err != nil {
		v.fail(err)
	}
	if r.Expired(v.now) {
		v.missed++
		v.expired.add(v.db, key)
		v.expiredVersion = r.Version
		return record.Record{}, false
	}
	if v.copies && len(r.Value) >= eval.LongValue {
		v.r.Long = true
		v.fail(errLong)
	}
	v.touch(key, false)
	return r, true
}

// Scan implements eval.View.
func (v *readView) Scan(s uint16, hash uint64, fn func(slot uint16, hash uint64, key []byte, r record.Record) bool) {
	if l, each := v.data.layout, fn; l.IsMoving() { // Get finds the key of the record in the same place
		defer func(before bool) { v.newPlace = before }(v.newPlace)
		fn = func(at uint16, hash uint64, key []byte, r record.Record) bool {
			v.newPlace = at != l.Slot(v.selected, key)
			return each(at, hash, key, r)
		}
	}
	if err := v.scan(v.r.State, s, hash, fn); err != nil {
		v.fail(err)
	}
}

// Notify implements eval.View. Reads change nothing.
func (v *readView) Notify(eval.EventClasses, string, []byte) {}

// Savepoint implements eval.View. Reads change nothing.
func (v *readView) Savepoint() func() { return func() {} }

// MaxValue implements eval.View.
func (v *readView) MaxValue() int { return v.r.MaxValue }

// Format implements eval.View.
func (v *readView) Format() format.Number { return format.Newest }

// Full implements eval.View.
func (v *readView) Full() bool { return false }

var errNoSizes = errors.New("the sizes are unknown")

// Len implements eval.View.
func (v *readView) Len() int64 {
	v.useAll()
	v.slots.all = true
	if v.r.Sizes == nil {
		v.fail(errNoSizes)
	}
	return v.r.Sizes.Keys[v.db]
}

// Expiring implements eval.View.
func (v *readView) Expiring() int64 {
	if v.r.Sizes == nil {
		v.fail(errNoSizes)
	}
	return v.r.Sizes.Expiring[v.db]
}

// Put implements eval.View. It panics: a read command that writes is an error in the command table.
func (v *readView) Put([]byte, record.Record) { panic("statemachine: a read command writes") }

// Delete implements eval.View. Like Put, it panics.
func (v *readView) Delete([]byte) { panic("statemachine: a read command deletes") }

// NoteExpired implements eval.View.
func (v *readView) NoteExpired(key []byte, at int64) {
	if at > v.r.Recorded {
		v.expired.add(v.db, key)
	}
}

// Take implements eval.View. Like Put, it panics.
func (v *readView) Take([]byte) (record.Record, bool) {
	panic("statemachine: a read command takes a record")
}

// NewElements implements eval.View. Like Put, it panics.
func (v *readView) NewElements([]byte) record.Elements {
	panic("statemachine: a read command creates elements")
}

// Clear implements eval.View. Like Put, it panics.
func (v *readView) Clear() { panic("statemachine: a read command clears") }

// Swap implements eval.View. Like Put, it panics.
func (v *readView) Swap(uint8, uint8) { panic("statemachine: a read command exchanges databases") }
