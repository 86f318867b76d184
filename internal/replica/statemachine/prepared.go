package statemachine

import (
	"encoding/binary"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A tablet takes part in a transaction over several tablets with two entries (package coordinator). Prepare validates what a batch has read,
// locks these keys, and stores the changes. Finish applies or drops them, and unlocks the keys. A tablet holds at most one prepared batch.
//
// The steps do not use the deduplication table. A repeated one finds its effect, and has no other.

// prefixBatch begins the stored keys of transactions: 'x' first slot of the tablet (2 bytes), kind (1), number (4). The values are sealed.
const prefixBatch = 'x'

// The kinds of these keys.
const (
	// storedChanges: a part of the encoded txn.Changes of the prepared batch, by its number.
	storedChanges = 'c'
	// storedDecision, in tablet 0: the txn.ID of the latest committed batch of a tablet, and its txn.Finish.Tail, by its number.
	storedDecision = 'd'
)

func batchPrefix(first uint16) []byte {
	return binary.BigEndian.AppendUint16([]byte{prefixBatch}, first)
}

func batchKey(first uint16, kind byte, number uint32) []byte {
	return binary.BigEndian.AppendUint32(append(batchPrefix(first), kind), number)
}

// batchState is the part of State that concerns transactions. It is in the head, so snapshots and repairs carry it.
type batchState struct {
	finished uint64     // the highest serial number in a Finish
	locks    *txn.Locks // of the prepared batch, or nil
	parts    uint32     // number of stored parts of its changes
	prepared int64      // see backlog.Record.Prepared; 0 if history was off
}

// withPrepared is added to the encoded number of parts if the time follows.
const withPrepared = 1 << 32

// append appends the encoded state: finished, parts, prepared unless it is 0 (uvarints), locks.
func (b *batchState) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, b.finished)
	if b.prepared == 0 {
		return b.locks.Append(binary.AppendUvarint(dst, uint64(b.parts)))
	}
	return b.locks.Append(binary.AppendUvarint(binary.AppendUvarint(dst, uint64(b.parts)+withPrepared), uint64(b.prepared)))
}

func decodeBatchState(r *codec.Reader) batchState {
	b := batchState{finished: r.Uvarint()}
	parts := r.Uvarint()
	if parts >= withPrepared {
		b.prepared = int64(r.Uvarint())
		if b.prepared == 0 || parts >= 2*withPrepared {
			r.Fail()
		}
	}
	b.parts, b.locks = uint32(parts), txn.DecodeLocks(r)
	return b
}

// Locks returns the keys that the prepared batch has locked, or nil if there is none.
func (s *State) Locks() *txn.Locks { return s.batch.locks }

// Finished returns the highest serial number of a batch that the tablet has finished.
func (s *State) Finished() uint64 { return s.batch.finished }

func (s *State) basis() txn.Basis {
	return txn.Basis{End: s.slots.End, Layout: s.layout.Number(), Removed: max(s.Removed, s.Swaps.latest()), TimeSets: s.TimeSets}
}

// IsStep reports whether commands are a step of a transaction over several tablets.
func IsStep(commands []request.Command) bool {
	return len(commands) == 1 && commands[0].Spec != nil && commands[0].Spec.Route == eval.ToStep && len(commands[0].Args) == 2
}

// IsFinish returns the message of commands that finish a batch.
func IsFinish(commands []request.Command) (f txn.Finish, ok bool) {
	if !IsStep(commands) || commands[0].Spec != txn.FinishCommand {
		return f, false
	}
	f, err := txn.DecodeFinish(commands[0].Args[1])
	return f, err == nil
}

// step applies a step. logTime is the tablet time before the entry.
func (a *Applier) step(e *Entry, logTime int64) (Result, error) {
	d, ok := a.machine.(*Data)
	if !ok {
		return Result{Outcome: request.Invalid}, nil
	}
	var n uint64
	var expired int
	var err error
	switch message := e.Commands[0].Args[1]; e.Commands[0].Spec {
	case txn.PrepareCommand:
		before := a.context.Keys.Total()
		n, err = a.prepare(d, message, logTime)
		expired = int(before - a.context.Keys.Total())
	case txn.CommitCommand:
		n, err = a.commit(d, message)
	case txn.FinishCommand:
		n, err = a.finish(d, message)
	default:
		if !a.state.dedup.knows(e.ID) {
			return Result{Outcome: request.Forgotten}, nil
		}
		return a.write(e)
	}
	if err != nil {
		return Result{Outcome: request.Invalid}, nil //nolint:nilerr // all replicas refuse the same damaged message
	}
	return Result{Outcome: request.Done, Replies: [][]byte{resp.AppendInt(nil, int64(n))}, Expired: expired}, nil
}

// prepare applies a txn.Prepare. It returns the log index of the locks, or 0 if it refuses the batch.
func (a *Applier) prepare(d *Data, message []byte, logTime int64) (uint64, error) {
	p, err := txn.DecodePrepare(message)
	if err != nil || p.Micros != 0 && !a.context.Format.Has(format.RisingTimes) {
		return 0, txn.ErrDamaged
	}
	b := &a.state.batch
	switch {
	case b.locks != nil && (b.locks.Batch != p.Batch || p.Part > b.parts):
		return 0, nil
	case b.locks != nil && p.Part < b.parts:
		return b.locks.Index, nil
	case b.locks == nil:
		if p.Part > 0 || p.Batch.Serial <= b.finished {
			return 0, nil
		}
		dead, valid := a.valid(d, &p, logTime)
		if !valid {
			return 0, nil
		}
		if a.context.Format.Has(format.SettledExpiries) {
			a.bury(d, dead, p.Time)
		}
		b.locks = txn.NewLocks(&p, a.context.Index)
		a.state.Time = max(a.state.Time, p.Time) // keys that the batch found expired stay so
		if p.Micros > a.context.micros && microsFrom(a.state.Time, p.Micros) == p.Micros {
			a.context.micros = p.Micros
		}
		if a.state.history.ID != 0 && a.context.Format.Has(format.BatchMoments) {
			b.prepared = a.state.Time
		}
	}
	if len(p.Changes) > 0 {
		k := batchKey(d.first, storedChanges, b.parts)
		a.tx.Set(k, kv.Seal(k, p.Changes))
		b.parts++
	}
	return b.locks.Index, nil
}

// valid reports whether the tablet still has what a batch has read. dead lists the absent keys among that with a record which
// nobody will use again.
func (a *Applier) valid(d *Data, p *txn.Prepare, logTime int64) (dead []txn.Key, ok bool) {
	m := &a.context
	if p.Basis != a.state.basis() || p.Applied != 0 && p.Applied+1 != m.Index {
		return nil, false
	}
	v := d.newWriteView(m)
	defer v.release()
	v.now = p.Time
	v.SetTouching(false) // Fetch has noted the accesses
	before := m.savepoint()
	for i, c := range p.Checks {
		prefetchOfBatch(&v.view, m, p.Checks, i, func(c *txn.Check) *txn.Key { return &c.Key })
		v.Select(c.Key.Database)
		v.selectPlaceOf(c.Key)
		key := []byte(c.Key.Name)
		r, present := v.Get(key)
		changed := present != c.Present || c.Versioned && v.version(key, false) != c.Version
		// Others may have seen what has expired by the time of the log.
		expired := logTime > p.Time && r.DueAt() != 0 && r.DueAt() <= logTime
		if a.tx.err != nil && a.lostForGood() {
			m.rollback(before)
			m.CorruptCount++
			return nil, false
		}
		if changed || expired {
			return nil, false
		}
		if !present && a.tx.err == nil {
			if r, stored := v.stored(key); stored && (!r.Building(p.Time) || c.Key.Stranded != 0) {
				dead = append(dead, c.Key)
			}
		}
	}
	return dead, true
}

// bury deletes the records of keys that a batch has found expired at a time. So `expired` is published before the events of the batch,
// which may create such a key again, also in another tablet.
func (a *Applier) bury(d *Data, dead []txn.Key, now int64) {
	m := &a.context
	v := d.newWriteView(m)
	defer v.release()
	v.now = now
	for _, k := range dead {
		before, events := m.savepoint(), len(m.Events)
		v.Select(k.Database)
		v.selectPlaceOf(k)
		v.Delete([]byte(k.Name))
		if a.tx.err != nil && a.lostForGood() {
			m.rollback(before)
			m.CorruptCount++
		}
		if k.Stranded != 0 { // the key of that name may be live
			m.Events = m.Events[:events]
		}
	}
}

// finish applies a txn.Finish. It returns the log index if it applies changes, and otherwise 0.
func (a *Applier) finish(d *Data, message []byte) (version uint64, err error) {
	f, err := txn.DecodeFinish(message)
	if err != nil || !a.knowsTail(f.Tail) {
		return 0, txn.ErrDamaged
	}
	b, m := &a.state.batch, &a.context
	b.finished = max(b.finished, f.Batch.Serial)
	if b.locks == nil || b.locks.Batch != f.Batch {
		return 0, nil
	}
	parts := b.parts
	b.locks, b.parts, m.Locks = nil, 0, nil
	if f.Committed && parts > 0 {
		before := m.savepoint()
		changes, err := a.storedChanges(d, parts, f.Tail)
		switch {
		case err == nil:
			recording := m.history
			m.history = nil // the coordinator has recorded the commands
			d.replay(m, &changes)
			m.history = recording
			version = m.Index
		case a.lostForGood():
			m.rollback(before)
			m.CorruptCount++
		default:
			a.tx.fail(err)
		}
		if h := &a.state.history; h.ID != 0 {
			h.Add(a.historyEntry(), h.RecordOf(f.Batch, changes.History))
		}
	}
	b.prepared = 0
	for i := range parts {
		a.tx.Delete(batchKey(d.first, storedChanges, i))
	}
	return version, nil
}

// storedChanges reads the changes of the prepared batch. tail is that of its Finish.
func (a *Applier) storedChanges(d *Data, parts uint32, tail []byte) (txn.Changes, error) {
	var encoded []byte
	for i := range parts {
		k := batchKey(d.first, storedChanges, i)
		part, err := kv.Unseal(k, a.tx.Get(k))
		if err != nil {
			return txn.Changes{}, fmt.Errorf("the changes of a transaction: %w", err)
		}
		a.allowance.Need(len(encoded) + len(part))
		if i == 0 {
			encoded = part[:len(part):len(part)]
		} else {
			encoded = append(encoded, part...)
		}
	}
	c, err := txn.DecodeChanges(append(encoded, tail...))
	if err != nil {
		return txn.Changes{}, fmt.Errorf("%w: the changes of a transaction: %w", kv.ErrCorrupt, err)
	}
	return c, nil
}

// Changes implements command.Historian. It waits for no locks.
func (v *readView) Changes(query, out []byte) []byte {
	start, until := len(out), v.now
	if v.locks != nil { // the batch may be acknowledged, but not before its time, with which its changes begin
		k := batchKey(v.data.first, storedChanges, 0)
		if changes := (readState{v.r.State, v}).value(k); changes != nil {
			r := codec.NewReader(changes)
			until = min(until, int64(r.Uvarint()))
		}
	}
	out, err := backlog.Answer(v.r.State, v.data.first, until, query, out)
	if err != nil {
		v.fail(err)
	}
	v.work += (len(out) - start) / pageBytesPerWork
	return out
}
