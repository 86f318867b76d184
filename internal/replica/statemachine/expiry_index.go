package statemachine

import (
	"bytes"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/due"
)

// A key that expires, or whose fields do, has exactly one entry in the expiry index. From format.PostponedExpiries on, the entry may be
// early: a write that postpones the expiry leaves it where it is, and names it in the record (record.Record.Indexed). When an early entry
// falls due, the leader lists its key like an expired one, and the log entry moves it. So a key that is renewed all the time costs one move
// in each period of its TTL.

// maxEarlyBytes is the size of the largest record whose entry may be early, because the move of the entry writes the record again.
const maxEarlyBytes = 4 << 10

// updateIndex gives a key whose record r replaces old its entry in the index, and sets r.Indexed. The stored key is in v.key.
func (v *writeView) updateIndex(key []byte, old, r *record.Record) {
	before, due := old.IndexedAt(), r.DueAt()
	r.Indexed = 0
	switch {
	case due == before:
	case before > v.m.Time && due > before && r.Size() <= maxEarlyBytes && v.Format().Has(format.PostponedExpiries):
		r.Indexed = before
		if due != old.DueAt() { // the sweeps must keep up with the moves, too
			v.m.Expiries.countExpiry()
		}
	default:
		v.moveInIndex(key, before, due)
		if due != 0 {
			v.m.Expiries.countExpiry()
		}
	}
}

// moveInIndex moves the entry of a key from one time to another; 0 stands for no entry. The stored key is in v.key.
func (v *writeView) moveInIndex(key []byte, from, to int64) {
	if from != 0 {
		e := due.Entry{At: from, Database: v.db, Slot: record.SlotOf(v.key), Key: key}
		v.m.Tx.Delete(indexKey(e))
		v.m.Expiries.noteRemoved(e, v.m.Time)
	}
	if to != 0 {
		e := due.Entry{At: to, Database: v.db, Slot: record.SlotOf(v.key), Key: key}
		v.m.Tx.setNew(indexKey(e), nil, true)
		v.m.Expiries.noteNew(e, v.m.Time)
	}
}

// indexKey returns the stored key of an entry.
func indexKey(e due.Entry) []byte {
	const fixed = 1 + 2 + 8
	return record.AppendExpiry(make([]byte, 0, fixed+len(e.Key)), e.Database, e.Slot, e.At, e.Key)
}

// settleIndex moves the entry of a key to its true time, if it is early. r is the record that was looked up last. This is no change of the
// key: the record keeps its version and its size, and nobody is told.
func (v *writeView) settleIndex(key []byte, r record.Record) {
	if r.Indexed == 0 {
		return
	}
	v.moveInIndex(key, r.Indexed, r.DueAt())
	r.Indexed, v.latest.valid = 0, false
	stored := bytes.Clone(v.key)
	value := r.AppendStored(make([]byte, 0, r.Size()), stored)
	v.m.Tx.Set(stored, value)
	v.work, v.written = v.work+len(value), v.written+len(stored)+len(value)
}
