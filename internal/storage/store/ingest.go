package store

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
	"github.com/quorddb/quord/internal/storage/store/overlay"
)

// An ingestion gives Pebble the tables of Bulks, and small ones with the other changes, in one record of its manifest. The journal has
// no part in it. So a checkpoint comes first: afterwards no record that Open replays, and no memtable, has one of the keys or logs.
//
// Pebble takes a damaged record for the end of its manifest. The old data would then return, under the Writes that were meant for the new
// one. So another checkpoint follows, and then a record in the journal that Open must not replay without it.

// Ingest implements kv.Store.
func (s *Store) Ingest(w *kv.Write, all []kv.Bulk) error {
	if !s.reads.enter() {
		return kv.ErrClosed
	}
	defer s.reads.leave()
	in := ingestion{store: s, write: w}
	var err error
	for _, one := range all {
		b := one.(*bulk)
		defer b.discard()
		if b.err != errFinished {
			err = errUnfinished
		}
		in.filters, in.ranges, in.filled = append(in.filters, b.filter), append(in.ranges, b.order.Ranges...), append(in.filled, b.filled...)
		for _, t := range b.tables {
			in.paths = append(in.paths, t.path)
		}
	}
	if err = errors.Join(err, check(w), w.CheckIngest(in.ranges)); err != nil {
		return err
	}
	if err := s.Err(); err != nil { // the running checkpoint may never end
		return err
	}
	return s.unlessWedged(func() error { return s.ingest(&in) })
}

// unlessWedged calls fn on another goroutine. It does not wait for that once Pebble is wedged, or slowAfter after the store has failed:
// Pebble may then hold its locks for ever, and the node has to exit.
func (s *Store) unlessWedged(fn func() error) error {
	done := make(chan error, 1)
	go func() { done <- fn() }()
	select {
	case err := <-done:
		return err
	case <-s.failed:
	}
	select {
	case err := <-done:
		return err
	case <-s.wedged:
	case <-time.After(slowAfter):
		s.wedge()
	}
	return s.Err()
}

// ingest carries out an ingestion between two checkpoints.
func (s *Store) ingest(in *ingestion) error {
	defer s.checkpointer.signalEnd()
	s.checkpointer.running.Lock()
	defer s.checkpointer.running.Unlock()
	if err := s.Err(); err != nil {
		return err
	}
	s.appendOwn(&kv.Write{}) // makes the versions stale at which the old data may be read
	if err := s.checkpoint(); err != nil {
		return s.fail("checkpoint", err)
	}
	switch err := in.run(); {
	case err == nil:
		return s.proveIngestion()
	case s.Err() == nil && (errors.Is(err, kv.ErrInvalid) || errors.Is(err, kv.ErrCorrupt)):
		return err
	case s.Err() == nil && pebble.IsCorruptionError(err): // Pebble reads the tables that the new ones overlap, before it changes anything
		return readError("ingest", err)
	default:
		return s.fail("ingest", err)
	}
}

// appendOwn appends a Write that changes nothing, and returns its number.
func (s *Store) appendOwn(w *kv.Write) uint64 {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	number := s.append(w)
	s.absorb(&kv.Write{}, number)
	return number
}

// ingestedMark and the number of a Write (8 bytes) are both bounds of a DeleteRange, which earlier releases replay without an effect.
const ingestedMark = "ingested"

// proveIngestion returns when no damage can take the ingestion back unnoticed. The caller holds checkpointer.running.
func (s *Store) proveIngestion() error {
	bound := binary.BigEndian.AppendUint64([]byte(ingestedMark), s.appendOwn(&kv.Write{}))
	err := s.checkpoint()
	if err == nil {
		err = s.journal.Sync(s.appendOwn(&kv.Write{State: []kv.Op{{Kind: kv.DeleteRange, Key: bound, Value: bound}}}))
	}
	if err != nil {
		return s.fail("ingest", err)
	}
	return s.Err()
}

// ingestedUpTo returns the checkpoint that a Write of proveIngestion needs, or 0 for any other.
func ingestedUpTo(w *kv.Write) uint64 {
	if len(w.State) != 1 || w.State[0].Kind != kv.DeleteRange || !bytes.Equal(w.State[0].Key, w.State[0].Value) {
		return 0
	}
	if number, ok := bytes.CutPrefix(w.State[0].Key, []byte(ingestedMark)); ok && len(number) == 8 {
		return binary.BigEndian.Uint64(number)
	}
	return 0
}

// ingestion is one call of Ingest. It may outlive the call, and so the Bulks.
type ingestion struct {
	store *Store
	write *kv.Write
	// paths and filters are those of the tables and the keys of the Bulks.
	paths   []string
	filters []*keyFilter
	// ranges are those of the Bulks. filled are the ones for which they have tables.
	ranges, filled [][2][]byte
	groups         []kv.Group // afterwards
	changes        []kv.Op    // the rest, with the keys of Pebble
	tables         []*looseTable
}

// run ingests everything. The caller holds checkpointer.running, and has taken a checkpoint.
func (in *ingestion) run() error {
	s := in.store
	defer func() { s.removeTables(in.tables) }()
	if err := in.changeLogs(); err != nil {
		return err
	}
	deleted, set := in.changeState()
	if err := errors.Join(in.writeChanges(), s.Err()); err != nil {
		return err
	}
	if err := s.verifyTables(in.tables); err != nil {
		return err
	}
	var paths []string
	for _, t := range in.tables {
		paths = append(paths, t.path)
	}
	paths = append(paths, in.paths...)
	for _, filter := range in.filters {
		if filter != s.keys.filter.Load() { // it was renewed, and lacks the keys
			s.keys.filter.Store(nil)
		}
	}
	s.keys.next = nil // so would the one that is being built
	for _, r := range slices.Concat(deleted, set) {
		s.residents.Clear(memkey.Bytes(r.Lower), memkey.Bytes(r.Upper), s.residents.Floor())
	}
	s.valueCache.HideRanges(deleted, set)
	defer s.valueCache.End()
	if err := guard(func() error { return s.db.Ingest(context.Background(), paths) }); err != nil {
		return err
	}
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	s.groupMu.Lock()
	defer s.groupMu.Unlock()
	for _, g := range in.groups {
		s.groups[g.ID] = &group{now: g, exists: true, fork: noFork, stored: kv.Span{Lo: g.Start.Index + 1, Hi: g.Last + 1}}
	}
	return nil
}

// changeLogs adds the changes of the logs, all of whose entries are in Pebble.
func (in *ingestion) changeLogs() error {
	s := in.store
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	s.groupMu.RLock()
	defer s.groupMu.RUnlock()
	for _, op := range in.write.Log {
		g := s.groups[op.Group]
		if g == nil {
			g = new(group)
		}
		if g.changed {
			return fmt.Errorf("store: %w: the log of group %d changes during an ingestion", kv.ErrInvalid, op.Group)
		}
		e, err := op.Effect(g.now, g.exists)
		if err != nil {
			return fmt.Errorf("store: %w", err)
		}
		if !e.Exists {
			continue
		}
		for _, span := range []kv.Span{e.Drop, e.Head} {
			if span.Len() > 0 {
				in.changes = append(in.changes, kv.Op{Kind: kv.DeleteRange, Key: logKey(op.Group, span.Lo), Value: logKey(op.Group, span.Hi)})
			}
		}
		hard := kv.Op{Kind: kv.Set, Key: make([]byte, hardKeyLen), Value: make([]byte, hardLen)}
		putHardKey(hard.Key, op.Group)
		putHard(hard.Value, hard.Key, &e.After)
		in.changes, in.groups = append(in.changes, hard), append(in.groups, e.After)
	}
	return nil
}

// changeState adds the changes of the state that the tables of the Bulks lack. It returns all deleted ranges, and the keys that the Write
// sets, in order.
func (in *ingestion) changeState() (deleted, set []memkey.Range) {
	s := in.store
	var all []memkey.Range
	for _, r := range in.ranges {
		all = append(all, memkey.Range{Lower: string(r[0]), Upper: string(r[1])})
	}
	for i := range in.write.State {
		if op := &in.write.State[i]; op.Kind == kv.Set {
			s.firstBytes.add(op.Key)
			s.keys.add(memkey.Hash(op.Key))
			set = append(set, memkey.Range{Lower: string(op.Key), Upper: string(op.Key) + "\x00"})
			in.changes = append(in.changes, kv.Op{Kind: kv.Set, Key: stateKey(op.Key), Value: op.Made()})
		} else {
			all = append(all, memkey.Range{Lower: string(op.Key), Upper: string(op.Value)})
		}
	}
	slices.SortFunc(set, func(a, b memkey.Range) int { return strings.Compare(a.Lower, b.Lower) })
	slices.SortFunc(in.filled, func(a, b [2][]byte) int { return bytes.Compare(a[0], b[0]) })
	deleted = overlay.Disjoint(all)
	filled := in.filled
	for _, r := range deleted {
		lower := []byte(r.Lower)
		for ; len(filled) > 0 && string(filled[0][0]) < r.Upper; filled = filled[1:] {
			in.deleteStored(lower, filled[0][0])
			lower = filled[0][1]
		}
		in.deleteStored(lower, []byte(r.Upper))
	}
	return deleted, set
}

// deleteStored adds the deletion of a range, unless it is known to be empty. Most are.
func (in *ingestion) deleteStored(lower, upper []byte) {
	if bytes.Compare(lower, upper) >= 0 || !in.store.firstBytes.mayContain(lower, upper) {
		return
	}
	if it, err := newIter(in.store.db, lower, upper); err == nil {
		if found := it.First(); it.Close() == nil && !found {
			return
		}
	}
	in.changes = append(in.changes, kv.Op{Kind: kv.DeleteRange, Key: stateKey(lower), Value: stateKey(upper)})
}

// writeChanges writes the changes to as few tables as possible. These must not overlap those of the Bulks. Each has one kind of keys,
// because a compaction rewrites all data between the keys of a table.
func (in *ingestion) writeChanges() error {
	slices.SortFunc(in.changes, func(a, b kv.Op) int { return bytes.Compare(a.Key, b.Key) })
	var t *looseTable
	var end []byte // of the keys in t
	filled := in.filled
	for i, op := range in.changes {
		passed := len(filled)
		for len(filled) > 0 && bytes.Compare(stateKey(filled[0][0]), op.Key) < 0 {
			filled = filled[1:]
		}
		if i == 0 || bytes.Compare(op.Key, end) >= 0 && (passed > len(filled) || !sameKind(in.changes[i-1].Key, op.Key)) {
			var err error
			if t != nil {
				err = t.close()
			}
			if err == nil {
				t, err = in.store.newLooseTable()
			}
			if err != nil {
				return err
			}
			in.tables = append(in.tables, t)
		}
		write := t.writer.Set
		if op.Kind == kv.DeleteRange {
			write, end = t.writer.DeleteRange, op.Value
		}
		if err := write(op.Key, op.Value); err != nil {
			return err
		}
	}
	if t == nil {
		return nil
	}
	return t.close()
}

// sameKind reports whether two keys of Pebble are both the store's own, or have the same first byte in the state.
func sameKind(a, b []byte) bool {
	if a[0] != statePrefix || b[0] != statePrefix {
		return a[0] != statePrefix && b[0] != statePrefix
	}
	return memkey.FirstByte(a[1:]) == memkey.FirstByte(b[1:])
}
