package tablet

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A snapshot of a tablet is sent as a head and a stream of chunks. The format of a chunk is
//
//	flags (1 byte; bit 0: last chunk)  number of pairs (uvarint)
//	for each: key, value (each with its length as uvarint)
//	CRC32C of all preceding bytes (4 bytes)
//
// The pairs are those of the store. They come range by range of the machine and in ascending order within each range,
// followed by the large results of writes. The sender keeps its view of the store while the connection is broken, and
// resumes where the receiver stopped.

// OutgoingSnapshot is a snapshot that a leader sends. It holds a view of the store, so it must be closed. Any one goroutine at a
// time may read it.
type OutgoingSnapshot struct {
	Head     []byte
	Position kv.Position

	view   kv.Snapshot
	ranges [][2][]byte
	size   int64  // about that of all pairs
	buffer []byte // of the latest chunk
}

// Chunk is a part of a snapshot.
type Chunk struct {
	Data []byte
	End  Cursor // the position after the chunk
	Last bool
}

// maxPairs bounds the number of pairs in a chunk, because many short ones take long to store.
const maxPairs = 1024

// Snapshot opens a snapshot of the tablet between two turns. The log after its position is kept until ReleaseLog.
func (g *Group) Snapshot() (*OutgoingSnapshot, error) {
	view, err := g.cfg.Store.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("tablet %d: open a snapshot: %w", g.cfg.Tablet, err)
	}
	if g.retention.transferIndex == 0 {
		g.retention.transferIndex, g.retention.transferBytes = g.head.applied.Index, g.retention.bytes
	}
	return &OutgoingSnapshot{
		Head: g.head.append(nil), Position: g.head.applied, view: view,
		ranges: statemachine.Ranges(g.cfg.Tablet, g.cfg.Machine), size: SnapshotBytes(g),
	}, nil
}

// SnapshotBytes returns about the size of a snapshot of g.
func SnapshotBytes(g *Group) int64 { return g.head.snapshotBytes() }

func (h *head) snapshotBytes() int64 { return h.state.Sizes.Bytes.Total() + h.state.History().Size() }

// ReleaseLog ends the log retention for snapshots. No snapshot of this replica is being sent any more.
func (g *Group) ReleaseLog() { g.retention.transferIndex = 0 }

// KeptForTransfer returns the number of bytes of applied entries that the log keeps for snapshots that are being sent.
func (g *Group) KeptForTransfer() uint64 {
	if g.retention.transferIndex == 0 {
		return 0
	}
	return g.retention.bytes - g.retention.transferBytes
}

// Close releases the view of the store.
func (s *OutgoingSnapshot) Close() error { return s.view.Close() }

// Read returns the chunk that begins at from. It has about size bytes, or maxPairs pairs. Its Data is valid until the next call.
func (s *OutgoingSnapshot) Read(from Cursor, size int) (Chunk, error) {
	const room = 1 + binary.MaxVarintLen16 // for the flags and the number of pairs
	s.buffer = slices.Grow(s.buffer, room+min(size, int(max(s.size, 0)))*9/8)
	data := s.buffer[:room] // a long value gets memory of its own
	n := 0
	end, last, err := from.read(s.view.Scan, s.ranges, size, func(k, v []byte) bool {
		data = codec.AppendBlob(codec.AppendBlob(data, k), v)
		n++
		return n < maxPairs
	})
	if err != nil {
		return Chunk{}, fmt.Errorf("read a snapshot: %w", err)
	}
	start := binary.AppendUvarint([]byte{b2u(last)}, uint64(n))
	data = data[room-len(start):]
	copy(data, start)
	return Chunk{Data: binary.BigEndian.AppendUint32(data, codec.Checksum(data)), End: end, Last: last}, nil
}

var errChunk = errors.New("tablet: damaged chunk of a snapshot")

// decodeChunk returns the pairs of a chunk as Set operations. They alias b.
func decodeChunk(b []byte) (ops []kv.Op, last bool, err error) {
	last, err = readChunk(b, func(key, value []byte) error {
		ops = append(ops, kv.Op{Kind: kv.Set, Key: key, Value: value})
		return nil
	})
	if err != nil {
		return nil, false, err
	}
	return ops, last, nil
}

// readChunk calls fn for each pair of a chunk, until it returns an error.
func readChunk(b []byte, fn func(key, value []byte) error) (last bool, err error) {
	body, ok := codec.CutChecksum(nil, b)
	if !ok {
		return false, errChunk
	}
	r := codec.NewReader(body)
	last = r.Byte() == 1
	for range r.Count(1) {
		key, value := r.Blob(), r.Blob()
		if r.Failed() || len(key) == 0 {
			return false, errChunk
		}
		if err := fn(key, value); err != nil {
			return false, err
		}
	}
	if !r.Done() {
		return false, errChunk
	}
	return last, nil
}

// IncomingSnapshot receives a snapshot. It stages the chunks under separate keys, so that the current state stays
// usable until the whole snapshot has arrived. Then it moves the staged data into place; after a crash, this move
// starts again. A snapshot with a single chunk is installed directly, in one Write. InBulk is faster for a large one.
type IncomingSnapshot struct {
	tablet   uint32
	machine  statemachine.Machine // with the slots of the snapshot
	created  statemachine.Machine // with the slots with which the tablet was created
	store    kv.Store
	head     []byte
	position kv.Position
	size     int64
	// Bytes is the number of bytes received.
	Bytes     int64
	complete  bool
	inLog     bool   // set when complete: the log contains the position of the snapshot
	lastMoved []byte // the last staged key that was moved; nil before the first
	moving    bool
	moveSize  int // staged bytes that one Write moves, with kv.OpCost for each record
}

const moveBytes = 256 << 10 // see moveSize

// NewIncomingSnapshot returns the receiving side of the snapshot with this head. It returns an error if the descriptor
// does not contain node. m is the machine as in Config.
func NewIncomingSnapshot(tablet uint32, node ident.NodeID, m statemachine.Machine, store kv.Store, head []byte) (*IncomingSnapshot, error) {
	h, err := decodeHead(head)
	if err != nil {
		return nil, fmt.Errorf("tablet %d: snapshot: %w", tablet, err)
	}
	if _, ok := h.descriptor.Find(node); !ok {
		return nil, fmt.Errorf("tablet %d: a snapshot came whose descriptor (%s) does not name this node", tablet, &h.descriptor)
	}
	return &IncomingSnapshot{
		tablet: tablet, machine: h.state.MachineFor(m), created: m, store: store, head: bytes.Clone(head),
		position: h.applied, size: h.snapshotBytes(), moveSize: moveBytes,
	}, nil
}

// Position returns the log position of the snapshot.
func (s *IncomingSnapshot) Position() kv.Position { return s.position }

// Slots returns the slots of the snapshot. Before each call of Receive, the caller must check that no replica of another
// tablet on this node has one of them. It must refuse the snapshot otherwise: it is from before a split that this node has
// applied.
func (s *IncomingSnapshot) Slots() slot.Range { return statemachine.SlotsOf(s.machine) }

// Complete reports whether the last chunk has arrived.
func (s *IncomingSnapshot) Complete() bool { return s.complete }

// SnapshotReceiver is a replica that receives a snapshot: a Group, or a damaged replica (CorruptReplica).
type SnapshotReceiver interface {
	// Log returns the extent and the hard state of the replica's log.
	Log() kv.Group
	// HasEntry reports whether the replica has the entry at p, in its log or applied, and thus all entries before it. It
	// returns an error if it cannot tell because of damage, and the answer matters.
	HasEntry(p kv.Position) (bool, error)
}

// Receive processes the next chunk for replica r and returns a Write. If whole is true, the Write installs the complete
// snapshot, otherwise it stages the chunk. The Write needs an fsync if the snapshot is now complete; from then on r
// must not change.
func (s *IncomingSnapshot) Receive(chunk []byte, r SnapshotReceiver) (w *kv.Write, whole bool, err error) {
	ops, last, err := decodeChunk(chunk)
	if err != nil {
		return nil, false, err
	}
	first := s.Bytes == 0
	s.Bytes += int64(len(chunk))
	if last {
		s.inLog, err = r.HasEntry(s.position)
		if err != nil {
			return nil, false, err
		}
		s.complete = true
	}
	if first && last {
		w = s.install(r.Log())
		w.State = append(w.State, ops...)
		return w, true, nil
	}
	w = &kv.Write{}
	if first {
		lower, upper := stageRange(s.tablet)
		w.State = append(w.State, kv.Op{Kind: kv.DeleteRange, Key: lower, Value: upper})
	}
	for _, op := range ops {
		w.State = append(w.State, kv.Op{Kind: kv.Set, Key: stageKey(s.tablet, op.Key), Value: op.Value})
	}
	if last {
		w.State = append(w.State, kv.Op{Kind: kv.Set, Key: stageKey(s.tablet, nil), Value: append([]byte{b2u(s.inLog)}, s.head...)})
		// The head on disk, which is about to be replaced, may be the only record that entries after the snapshot are
		// committed.
		if hard := r.Log().Hard; s.inLog && hard.Commit > s.position.Index {
			w.Log = append(w.Log, kv.LogOp{Group: s.tablet, Hard: &hard})
		}
	}
	return w, false, nil
}

// Move returns the next Write that moves a complete staged snapshot into place. The last one completes the replica
// and needs an fsync.
func (s *IncomingSnapshot) Move(log kv.Group) (w *kv.Write, last bool, err error) {
	w = &kv.Write{}
	if !s.moving {
		s.moving = true
		// Until the last Write the replica is invalid, even if the staged data should be lost. An unreadable head
		// marks this.
		w.State = append(w.State, kv.Op{Kind: kv.Set, Key: headKey(s.tablet), Value: []byte{0}})
		w.State = s.deleteState(w.State)
	}
	lower, upper := stageRange(s.tablet)
	prefix := len(lower)
	from := append(bytes.Clone(lower), 0) // after the staged head
	if s.lastMoved != nil {
		from = append(bytes.Clone(s.lastMoved), 0)
	}
	size, full := 0, false
	err = s.store.Scan(from, upper, func(k, v []byte) bool {
		w.State = append(w.State, kv.Op{Kind: kv.Set, Key: bytes.Clone(k[prefix:]), Value: bytes.Clone(v)})
		s.lastMoved = bytes.Clone(k)
		size += len(k) + len(v) + kv.OpCost
		full = size >= s.moveSize
		return !full
	})
	if err != nil {
		return nil, false, fmt.Errorf("tablet %d: move a snapshot into its place: %w", s.tablet, err)
	}
	if full {
		return w, false, nil
	}
	end := s.install(log)
	// The ranges were emptied at the beginning of the move; the moved data must stay.
	w.Log = end.Log
	w.State = append(w.State,
		kv.Op{Kind: kv.Set, Key: headKey(s.tablet), Value: s.head},
		kv.Op{Kind: kv.DeleteRange, Key: lower, Value: upper})
	return w, true, nil
}

// install returns the Write that empties the replica's state and sets its head and log to those of the snapshot. If
// the log contains the position of the snapshot, the entries after it stay, because the replica has acknowledged
// them.
func (s *IncomingSnapshot) install(log kv.Group) *kv.Write {
	hard := log.Hard
	if hard.Term < s.position.Term {
		hard.Term, hard.Vote = s.position.Term, 0
	}
	op := kv.LogOp{Group: s.tablet, Hard: &hard}
	if s.inLog {
		hard.Commit = max(hard.Commit, s.position.Index)
		op.Truncate = &s.position
	} else {
		hard.Commit = s.position.Index
		op.Reset = &s.position
	}
	w := &kv.Write{Log: []kv.LogOp{op}}
	w.State = append(s.deleteState(w.State), kv.Op{Kind: kv.Set, Key: headKey(s.tablet), Value: s.head})
	return w
}

// deleteState appends the deletion of the state that the snapshot replaces. If the stored replica is from before a split,
// it has more slots than the snapshot.
func (s *IncomingSnapshot) deleteState(ops []kv.Op) []kv.Op {
	ranges := statemachine.Ranges(s.tablet, s.machine)
	// No replica is stored, or its head is damaged, if this returns an error.
	if m, err := StoredMachine(s.store, s.tablet, s.created); err == nil && statemachine.SlotsOf(m) != s.Slots() {
		ranges = append(ranges, m.Ranges()...)
	}
	for _, r := range ranges {
		ops = append(ops, kv.Op{Kind: kv.DeleteRange, Key: r[0], Value: r[1]})
	}
	return ops
}

// LogAfter returns the log that results when w installs a snapshot over the log before.
func LogAfter(w *kv.Write, before kv.Group) (kv.Group, error) {
	e, err := w.Log[0].Effect(before, true)
	return e.After, err
}

// HasEntry implements SnapshotReceiver. The committed entries after p that Open reads first must be intact, or the replica would be
// out of service after the installation. Damage in later ones only costs another repair (readAhead).
func (g *Group) HasEntry(p kv.Position) (bool, error) {
	if commit := max(g.log.hard.Commit, g.head.applied.Index); p.Index <= commit { // the position of a snapshot is committed too
		if _, err := g.log.readPage(p.Index+1, commit+1); err != nil {
			return false, fmt.Errorf("tablet %d: read the log after the place of a snapshot: %w", g.cfg.Tablet, err)
		}
		return true, nil
	}
	if p.Index > g.log.last {
		return false, nil
	}
	term, err := g.log.Term(p.Index)
	if err != nil {
		return false, fmt.Errorf("tablet %d: look for the place of a snapshot in the log: %w", g.cfg.Tablet, err)
	}
	return term == p.Term, nil
}

// StagedSnapshot returns the complete snapshot that was staged before a crash, or nil.
func StagedSnapshot(tablet uint32, node ident.NodeID, m statemachine.Machine, store kv.Store) (*IncomingSnapshot, error) {
	head, err := store.Get(stageKey(tablet, nil))
	if errors.Is(err, kv.ErrNotFound) {
		return nil, nil //nolint:nilnil // nothing staged is an ordinary answer
	}
	if err != nil {
		return nil, fmt.Errorf("tablet %d: look for a staged snapshot: %w", tablet, err)
	}
	if len(head) == 0 || head[0] > 1 {
		return nil, fmt.Errorf("tablet %d: a staged snapshot: %w", tablet, errHead)
	}
	s, err := NewIncomingSnapshot(tablet, node, m, store, head[1:])
	if err != nil {
		return nil, err
	}
	s.complete, s.inLog = true, head[0] == 1
	return s, nil
}

// InstallStaged installs the result of StagedSnapshot and waits for the fsync, outside of a turn. It returns the replica's new log.
func (s *IncomingSnapshot) InstallStaged(stored kv.Group) (kv.Group, error) {
	for {
		w, last, err := s.Move(stored)
		if err != nil {
			return stored, err
		}
		pending, err := s.store.Apply(w, last) // one fsync for all steps; after a crash, the lost steps are repeated
		if err == nil {
			err = pending.Wait()
		}
		if err != nil {
			return stored, err
		}
		if last {
			return LogAfter(w, stored)
		}
	}
}

func stageKey(tablet uint32, key []byte) []byte {
	b := binary.BigEndian.AppendUint32([]byte{prefixStaging}, tablet)
	return append(b, key...)
}

// StageRange returns the key range in which an incoming snapshot of a tablet is staged.
func StageRange(tablet uint32) (lower, upper []byte) { return stageRange(tablet) }

// AllStagesRange returns the key range of all staged snapshots.
func AllStagesRange() (lower, upper []byte) { return kv.PrefixRange([]byte{prefixStaging}) }

func stageRange(tablet uint32) (lower, upper []byte) { return kv.PrefixRange(stageKey(tablet, nil)) }

// NeedsSnapshot reports whether a snapshot at p helps this replica. It does not if the log contains the position:
// installing it could lose later entries that this replica has acknowledged. A damaged replica wants any snapshot from
// which its log continues.
func (g *Group) NeedsSnapshot(p kv.Position) bool {
	if g.corruption.err != nil {
		return p.Index >= g.log.start.Index
	}
	return !g.leading && !g.Contains(p)
}

// Contains reports whether this replica has everything that a snapshot at p contains: the position is applied or known
// to be committed, or the log has the same entry there, and thus the same entries before it (log matching).
func (g *Group) Contains(p kv.Position) bool {
	if g.corruption.err != nil {
		return false
	}
	if p.Index <= max(g.log.hard.Commit, g.head.applied.Index) {
		return true
	}
	term, err := g.log.Term(p.Index)
	return err == nil && term == p.Term
}

// Destroy returns the Write that deletes the replica from this node and records that its id must not be used again.
func (g *Group) Destroy() *kv.Write {
	if !g.Initialized() { // it has no state, and its slots may belong to another tablet on this node
		return erase(g.cfg.Tablet, nil, g.replica)
	}
	return erase(g.cfg.Tablet, statemachine.Ranges(g.cfg.Tablet, g.cfg.Machine), g.replica)
}

// Retired returns the highest id of a replica of the tablet that was removed from this node. Messages for replicas up
// to this id are obsolete.
func Retired(store kv.Reader, tablet uint32) (uint64, error) {
	b, err := store.Get(retiredKey(tablet))
	if errors.Is(err, kv.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("tablet %d: %w", tablet, err)
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("tablet %d: retired replica: %w", tablet, kv.ErrCorrupt)
	}
	return binary.BigEndian.Uint64(b), nil
}

// RetiredAll calls fn for each tablet with a replica that was removed from this node, with the highest id of such a
// replica.
func RetiredAll(store kv.Reader, fn func(tablet uint32, replica uint64)) error {
	lower, upper := kv.PrefixRange([]byte{prefixRetired})
	err := store.Scan(lower, upper, func(k, v []byte) bool {
		if len(k) == 5 && len(v) == 8 {
			fn(binary.BigEndian.Uint32(k[1:]), binary.BigEndian.Uint64(v))
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("read which replicas were removed: %w", err)
	}
	return nil
}
