package statemachine

import (
	"errors"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/deletions"
	"github.com/quorddb/quord/internal/storage/kv"
)

// An entry collects its deletions in ApplyContext.deleted, and adds them to the tablet's ring at its end. watch.go reads them.

// A flush or a swap lists the keys of a database one by one if the tablet has at most maxListedKeys of them with maxListedSize bytes, and
// the entry has at most maxListedBefore deletions so far. These values are part of the log format.
const (
	maxListedKeys   = 1024
	maxListedSize   = 1 << 20
	maxListedBefore = 1 << 16
)

// maxSpareDeletions is the largest capacity of ApplyContext.deleted that a replica keeps for its next entry.
const maxSpareDeletions = 256

// remembers reports whether deletions are collected. A Draft leaves that to the tablets which replay its changes.
func (m *ApplyContext) remembers() bool {
	return m.Format.Has(format.RememberedDeletions) && m.Index != draftVersion
}

// idOf returns the ID of a key in a database of clients. stored is the stored key of its head.
func idOf(database uint8, stored []byte) deletions.ID {
	at, hash, _, _ := record.ParseKey(stored)
	return deletions.Of(database, at, hash)
}

// rememberDeletion notes that the record with the stored key v.key is deleted, or is replaced after it has expired.
func (v *writeView) rememberDeletion() {
	if v.m.remembers() {
		v.m.deleted = append(v.m.deleted, idOf(v.selected, v.key))
	}
}

// rememberUnlisted notes that any keys of a database may have been deleted.
func (m *ApplyContext) rememberUnlisted(database uint8) {
	if m.remembers() {
		m.deleted = append(m.deleted, deletions.Unlisted(database))
	}
}

// rememberDatabase notes that all keys leave a database.
func (v *writeView) rememberDatabase(database uint8) {
	m, db := v.m, v.m.Databases.Stored(database)
	if !m.remembers() || m.Keys[db] == 0 {
		return
	}
	if m.Keys[db] > maxListedKeys || m.Bytes[db] > maxListedSize || len(m.deleted) > maxListedBefore {
		m.rememberUnlisted(database)
		return
	}
	lower, upper := record.Range(record.Head, db, v.data.first, v.data.last)
	err := m.Tx.Scan(lower, upper, func(stored, value []byte) bool {
		v.work += eval.RecordWork + len(value)
		m.deleted = append(m.deleted, idOf(database, stored))
		return true
	})
	switch {
	case m.OnlyReplica && errors.Is(err, kv.ErrCorrupt): // a flush still removes damaged data
		m.rememberUnlisted(database)
	case err != nil:
		m.Tx.fail(err)
	}
}

// keepDeletions adds the deletions of the entry to the ring.
func (a *Applier) keepDeletions() {
	m, prefix, moves := &a.context, hintPrefix(a.state.slots.First, storedDeletions), a.state.layout.MovesBegun()
	if a.tx.err != nil {
		return // the entry has no effect
	}
	ring, err := deletions.Open(&a.tx, prefix)
	if err != nil {
		a.tx.fail(err)
	}
	if a.tx.err != nil {
		if !a.lostForGood() {
			return
		}
		a.tx.err, ring = nil, deletions.Restarted(prefix, m.Index, moves)
		m.CorruptCount++
	}
	ring.Append(&a.tx, moves, m.deleted)
	if cap(m.deleted) > maxSpareDeletions {
		m.deleted = nil
	}
}

// restartDeletions gives the tablet with a first slot a ring that has forgotten all deletions so far. A split copies no damaged value, and a
// ring without its tail would claim that no key was ever deleted.
func (a *Applier) restartDeletions(first uint16) {
	if m, moves := &a.context, a.state.layout.MovesBegun(); m.remembers() {
		ring := deletions.Restarted(hintPrefix(first, storedDeletions), m.Index, moves)
		ring.Append(&a.tx, moves, nil)
	}
}

// ForgetDeletions returns the change that gives a recovered tablet a ring without its earlier deletions. index is where its new log begins.
// The old log may have lost deletions that a WATCH has counted, and EXEC would overlook the next ones with these numbers.
func (s *State) ForgetDeletions(index uint64) []kv.Op {
	var ops setList
	if moves := s.layout.MovesBegun(); s.Partitioned() && s.Format().Has(format.RememberedDeletions) {
		ring := deletions.Restarted(hintPrefix(s.slots.First, storedDeletions), index, moves)
		ring.Append(&ops, moves, nil)
	}
	return ops
}

// setList is a deletions.Writer that collects its changes.
type setList []kv.Op

func (l *setList) Set(key, value []byte) {
	*l = append(*l, kv.Op{Kind: kv.Set, Key: key, Value: value})
}
