package tablet

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A tablet is split by an entry in its log. Each replica that applies the entry keeps the lower half of the slots, and
// creates a replica of a new tablet with the upper half, in the same Write. The new tablet's number is its first slot.
//
// The leader proposes two entries. CountSplit makes the replicas count how the number of keys in the upper half changes.
// The leader then counts these keys in a snapshot, and Split contains the result.
//
// The new group begins with the same replicas, at the position and in the term of the Split. No other tablet ever has the
// same positions for the same key, so record versions stay unique.
//
// Linearizability. The new group may elect a leader as soon as one replica has applied the split. The leader of the old
// group may not know yet that the split is committed, and must not answer reads of the upper half from its own store. It
// therefore does not use its lease from the proposal of the Split until it has applied it (Lease). A majority confirms
// reads instead, and their index includes a split that any replica can have applied. A new leader serves no reads before
// it has applied all earlier entries.
//
// The leader that applies the split campaigns in the new group at once, and the voters ignore the lease for it, as after
// a transfer of leadership. This is safe because every such campaign is for the first term after the Split: no leader of
// the new group can have an earlier term, and only one can have this one.

// split is the part of a Group that concerns splits.
type split struct {
	applied int    // number of splits since this replica was opened
	held    []held // messages for the upper half
	problem statemachine.SplitProblem
	moving  kv.Position // approximate position of the last MoveElements that this replica has proposed
}

type held struct {
	from    ident.NodeID
	encoded []byte
}

// maxHeld is the maximum number of messages that wait for a split.
const maxHeld = maxReplicas

// Slots returns the slots of the tablet as of the last applied entry. They are empty if this replica has no state.
func (g *Group) Slots() slot.Range {
	if !g.Initialized() {
		return slot.Range{}
	}
	return statemachine.SlotsOf(g.cfg.Machine)
}

// Knows reports whether a write was applied before, or is too old for the tablet to tell. It must then be proposed again to
// get its outcome, even if the tablet was split since.
func (g *Group) Knows(id statemachine.RequestID) bool { return g.applier.Knows(id) }

// Splitting reports whether the log has a Split that is not applied. It may miss one while AppliesFromDisk holds.
func (g *Group) Splitting() bool { return g.log.split > g.head.applied.Index }

// SplitProblem returns the reason why the last Split had no effect.
func (g *Group) SplitProblem() statemachine.SplitProblem { return g.split.problem }

// MoveElements proposes to move elements of renamed collections, which must end before the tablet can be split. It has no effect
// while the previous entry is not applied. It returns false if there are no such collections.
func (g *Group) MoveElements(now time.Duration) (bool, error) {
	if !g.Serving() || g.split.moving.Term == g.term && g.split.moving.Index > g.head.applied.Index {
		return true, nil
	}
	found, err := statemachine.HasStrays(g.cfg.Store, g.Slots())
	if !found || err != nil {
		return false, err
	}
	if g.mustCheckWrites() {
		return true, nil // until the learners can repair this replica
	}
	at := g.lastIndex() + 1
	g.touch(now)
	if g.propose(&statemachine.Entry{Kind: statemachine.MoveElements, Time: g.clock.Now(now)}) == request.Accepted {
		g.split.moving = kv.Position{Index: at, Term: g.term}
	}
	return true, nil
}

// CountSplit proposes to count the changes of the keys in the upper half of the slots, the first step of a split.
func (g *Group) CountSplit(now time.Duration) request.Outcome {
	_, upper := g.Slots().Halves()
	if !g.Serving() {
		return request.NotLeader
	}
	if upper.Empty() {
		return request.Invalid
	}
	g.touch(now)
	return g.propose(&statemachine.Entry{Kind: statemachine.CountSplit, Time: g.clock.Now(now), Commands: statemachine.CountSplitCommands(upper.First)})
}

// UpperBytes returns the present size of the upper half, given its finished count.
func (g *Group) UpperBytes(count *statemachine.HalfCount) int64 {
	order := count.Order()
	sizes := g.head.state.UpperSizes(&order)
	return sizes.Bytes.Total()
}

// CountUpperHalf returns the count of the keys in the upper half, the second step of a split, which takes time. It
// returns nil until the CountSplit is applied. It must be called between two turns.
func (g *Group) CountUpperHalf() (*statemachine.HalfCount, error) {
	view, err := g.cfg.Store.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("tablet %d: count the keys for a split: %w", g.cfg.Tablet, err)
	}
	if c := g.head.state.CountUpperHalf(g.cfg.Machine, view); c != nil {
		return c, nil
	}
	return nil, view.Close()
}

// Split proposes the split, after c has counted all keys. The split has no effect if the membership or the count changes
// first. Leases that goroutines of clients use must be withdrawn before the call.
func (g *Group) Split(now time.Duration, c *statemachine.HalfCount) request.Outcome {
	if !g.Serving() {
		return request.NotLeader
	}
	if g.head.descriptor.Changing() {
		return request.MembersChanging
	}
	if g.Splitting() {
		return request.Splitting
	}
	order, at := c.Order(), g.lastIndex()+1
	order.Epoch = g.head.descriptor.Epoch
	g.touch(now)
	o := g.propose(&statemachine.Entry{Kind: statemachine.Split, Time: g.clock.Now(now), Commands: order.Commands()})
	if o == request.Accepted {
		g.log.split = at
	}
	return o
}

// HoldForSplit keeps a message for the tablet that the upper half of this replica's slots becomes with the next split. The
// new leader's request for a vote and its first entry may arrive before this replica has applied the split, and would not be
// repeated before the next heartbeat. Other messages are dropped.
func (g *Group) HoldForSplit(tablet uint32, from ident.NodeID, encoded []byte) {
	_, upper := g.Slots().Halves()
	if g.Initialized() && tablet == uint32(upper.First) && isVoteOrAppend(encoded) && len(g.split.held) < maxHeld {
		g.split.held = append(g.split.held, held{from, bytes.Clone(encoded)})
	}
}

// Split is a new tablet: the upper half of the slots of another one.
type Split struct {
	Tablet uint32
	// Slots are the slots of the new tablet.
	Slots slot.Range
	// Parent is the replica of the tablet that was split.
	Parent *Group
	head   *head
	log    kv.Group
	held   []held
}

// replicasChanged is the problem of a Split that meets a change of the membership.
const replicasChanged statemachine.SplitProblem = "its replicas have changed at the same time"

// applySplit applies a Split to the state in memory. It has no effect if the membership is changing or has changed since
// the proposal, so the new group never has to end a change that it did not begin.
func (g *Group) applySplit(l *lane, e *statemachine.Entry) error {
	order, err := e.SplitOrder()
	if err != nil {
		return fmt.Errorf("tablet %d: split at entry %d: %w", g.cfg.Tablet, g.head.applied.Index, err)
	}
	messages := g.split.held
	g.split.held = nil
	if d := &g.head.descriptor; order.Epoch != d.Epoch || d.Changing() {
		g.split.problem = replicasChanged
		return nil
	}
	state, problem := g.applier.Split(&order)
	g.split.problem = problem
	if state == nil {
		return nil
	}
	l.splits = append(l.splits, &Split{
		Tablet: uint32(order.Upper), Slots: statemachine.SlotsOf(state.MachineFor(g.cfg.Machine)), Parent: g, held: messages,
		head: &head{applied: g.head.applied, descriptor: g.head.descriptor.Clone(), state: *state},
	})
	return nil
}

// finishSplit adds the replica of the new tablet to the lane's state, and continues with the lower half.
func (g *Group) finishSplit(l *lane, s *Split) error {
	g.split.applied++
	upper := s.head.state.MachineFor(g.cfg.Machine)
	g.cfg.Machine = g.head.state.MachineFor(g.cfg.Machine)
	g.ForgetExpiries()
	g.applier = g.cfg.newApplier(&g.head.state)
	retired, err := Retired(g.cfg.Store, s.Tablet)
	if err != nil {
		return err
	}
	if retired >= g.replica {
		// This replica was repaired with a snapshot from before the split, and applies the split again. In the meantime, the
		// new tablet has removed its replica from this node. That replica has voted, and must not begin anew.
		s.head = nil
		for _, r := range statemachine.Ranges(s.Tablet, upper) {
			l.state.State = append(l.state.State, kv.Op{Kind: kv.DeleteRange, Key: r[0], Value: r[1]})
		}
		return nil
	}
	if _, err := g.cfg.Store.Get(headKey(s.Tablet)); !errors.Is(err, kv.ErrNotFound) {
		return errors.Join(fmt.Errorf("tablet %d: split at entry %d: this node has tablet %d already", g.cfg.Tablet, g.head.applied.Index, s.Tablet), err)
	}
	at := s.head.applied
	s.log = kv.Group{ID: s.Tablet, Hard: kv.HardState{Term: at.Term, Commit: at.Index}, Start: at, Last: at.Index}
	l.state.Log = append(l.state.Log, kv.LogOp{Group: s.Tablet, Reset: &at, Hard: &s.log.Hard})
	lower, end := stageRange(s.Tablet)
	l.state.State = append(l.state.State,
		kv.Op{Kind: kv.DeleteRange, Key: lower, Value: end},
		kv.Op{Kind: kv.Set, Key: headKey(s.Tablet), Value: s.head.append(nil)})
	return nil
}

// EachHeld calls fn for each message for the new tablet that has arrived before its replica was opened. It may be for another replica
// on this node, earlier or later.
func (s *Split) EachHeld(fn func(from ident.NodeID, encoded []byte)) {
	for _, m := range s.held {
		fn(m.from, m.encoded)
	}
}

// Open returns this node's replica of the new tablet, or nil if there is none because it was removed before. If this node
// leads the tablet that was split, the replica campaigns at once. An uninitialised replica of the new tablet on this node
// must be abandoned first.
func (s *Split) Open(cfg Config, now time.Duration) (*Group, error) {
	if s.head == nil {
		return nil, nil //nolint:nilnil // no replica is an ordinary answer
	}
	cfg.Tablet = s.Tablet
	g, err := open(cfg, s.log, s.head, s.Parent.replica, now)
	if err != nil {
		return nil, err
	}
	if s.Parent.leading {
		m := newMessage()
		m.kind, m.from, m.to, m.term = pb.MsgTimeoutNow, g.replica, g.replica, g.term
		g.elect.handedTerm = g.term + 1
		if err := g.raft.Step(&m.Message); err != nil {
			return nil, fmt.Errorf("tablet %d: campaign after the split: %w", s.Tablet, err)
		}
	}
	return g, nil
}

// StoredMachine returns the machine of the stored replica of a tablet: m, with the slots that the replica has. m is the
// machine as in Config.
func StoredMachine(store kv.Reader, tablet uint32, m statemachine.Machine) (statemachine.Machine, error) {
	b, err := store.Get(headKey(tablet))
	if err != nil {
		return nil, fmt.Errorf("tablet %d: read head: %w", tablet, err)
	}
	h, err := decodeHead(b)
	if err != nil {
		return nil, fmt.Errorf("tablet %d: %w", tablet, err)
	}
	return h.state.MachineFor(m), nil
}
