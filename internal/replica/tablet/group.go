package tablet

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Group is one replica of a tablet. It has no goroutines and no clock. Only one goroutine may use it.
type Group struct {
	cfg     Config
	replica uint64

	// The replicated state: the head in memory, and the applier, which changes it.
	head    *head
	headKey []byte
	applier *statemachine.Applier

	// Raft: the log and the library's node. The fast path replaces the node while this is the only replica.
	log       *raftLog
	raft      *raft.RawNode
	fastPath  fastPath
	retention retention
	inflow    inflow
	work      work
	fetches   fetches
	proposals proposals

	// Leadership and time.
	leadership
	elect   election
	lease   lease
	quiesce quiescence
	notices notices
	clock   clock
	split   split
	cut     cut
	compare comparison
	locking locking

	freed       int64         // see Room.Freed
	formatAgain time.Duration // when the leader may propose a format again

	// Requests that wait for an outcome.
	waiting map[waitKey]Waiter
	events  []EntryEvents // see TakeEvents
	failure error         // see TakeFailure
	reads   reads

	// Membership.
	plan     plan
	handover handover
	earlier  earlierCommit
	pace     pace
	long     longAppends
	removed  bool                    // the descriptor no longer contains this replica
	unlisted map[uint64]ident.NodeID // senders that are not in the descriptor

	// Damage.
	corruption   corruption
	corruptCount uint64 // how often this replica has found damage
	settling     bool   // no other replica counts any more, see Copy.Settle
	replaying    bool   // the library is not in use, see Replay
}

// leadership holds the term and its leader, as of the last raft.Ready.
type leadership struct {
	term         uint64
	leader       uint64 // replica id, 0 when unknown
	leading      bool
	forgotLeader bool // the leader was forgotten since the last raft.Ready
	// led holds the latest terms in which this replica has led since its start, the last one first.
	led [4]uint64
}

// ErrRemoved is wrapped by the error of Open if the replica has applied its own removal.
var ErrRemoved = errors.New("the replica was removed")

var errNotHere = errors.New("tablet: no replica of it is stored here")

// StoredDescriptor returns the descriptor of the stored replica, and false if the store has no initialised replica of
// the tablet.
func StoredDescriptor(store kv.Reader, tablet uint32) (Descriptor, bool, error) {
	b, err := store.Get(headKey(tablet))
	if errors.Is(err, kv.ErrNotFound) {
		return Descriptor{}, false, nil
	}
	if err != nil {
		return Descriptor{}, false, fmt.Errorf("tablet %d: read head: %w", tablet, err)
	}
	h, err := decodeHead(b)
	if err != nil {
		return Descriptor{}, false, fmt.Errorf("tablet %d: %w", tablet, err)
	}
	return h.descriptor, true, nil
}

// Open loads the stored replica of a tablet. now is the monotonic time.
func Open(cfg Config, stored kv.Group, now time.Duration) (*Group, error) {
	b, err := cfg.Store.Get(headKey(cfg.Tablet))
	if errors.Is(err, kv.ErrNotFound) {
		return nil, fmt.Errorf("tablet %d: %w", cfg.Tablet, errNotHere)
	}
	if err != nil {
		return nil, fmt.Errorf("tablet %d: read head: %w", cfg.Tablet, err)
	}
	h, err := decodeHead(b)
	if err != nil {
		return nil, fmt.Errorf("tablet %d: %w", cfg.Tablet, err)
	}
	self, ok := h.descriptor.Find(cfg.Node)
	if !ok {
		return nil, fmt.Errorf("tablet %d: %w: node %s is not in its descriptor (%s)", cfg.Tablet, ErrRemoved, cfg.Node.Short(), &h.descriptor)
	}
	return open(cfg, stored, h, self.ID, now)
}

// Create returns an empty replica, which a leader has added to its group. It has no state until a snapshot arrives.
func Create(cfg Config, replica uint64, now time.Duration) (*Group, error) {
	return open(cfg, kv.Group{ID: cfg.Tablet}, &head{}, replica, now)
}

func open(cfg Config, stored kv.Group, h *head, replica uint64, now time.Duration) (*Group, error) {
	if err := h.state.LoadFamilies(cfg.Store); err != nil {
		return nil, fmt.Errorf("tablet %d: %w", cfg.Tablet, err)
	}
	cfg.Timing = cfg.Timing.withDefaults()
	cfg.Machine = h.state.MachineFor(cfg.Machine)
	g := &Group{
		cfg: cfg, replica: replica, head: h, headKey: headKey(cfg.Tablet),
		applier:   cfg.newApplier(&h.state),
		waiting:   map[waitKey]Waiter{},
		fetches:   fetches{ready: stored.Last, begun: stored.Last},
		retention: retention{truncateAt: truncateThreshold, opened: h.applied.Index, floor: floor{index: stored.Start.Index, found: stored.Last}},
	}
	if stored.Last < h.applied.Index {
		return nil, fmt.Errorf("tablet %d: the log ends at %d, before the applied entry %d: the data directory has lost writes",
			cfg.Tablet, stored.Last, h.applied.Index)
	}
	// The store may have an old commit index: one that advanced alone is not written.
	stored.Hard.Commit = min(max(stored.Hard.Commit, h.applied.Index), stored.Last)
	g.log = &raftLog{
		group: cfg.Tablet, store: cfg.Store, hard: stored.Hard, start: stored.Start, last: stored.Last, known: h.applied,
		conf: func() *pb.ConfState { return confState(&g.head.descriptor) },
	}
	if err := g.log.loadTail(h.applied.Index); err != nil {
		return nil, fmt.Errorf("tablet %d: %w", cfg.Tablet, err)
	}
	var err error
	g.raft, err = g.newRawNode()
	if err != nil {
		return nil, err
	}
	g.term = stored.Hard.Term
	g.clock.timeSets = h.state.TimeSets
	g.clock.lead(h.state.Time, now)
	g.elect.start(now)
	return g, nil
}

// Tablet returns the number of the tablet.
func (g *Group) Tablet() uint32 { return g.cfg.Tablet }

// Replica returns the id of this replica.
func (g *Group) Replica() uint64 { return g.replica }

// Descriptor returns the descriptor as of the last applied entry. The caller must not modify it.
func (g *Group) Descriptor() *Descriptor { return &g.head.descriptor }

// Initialized reports whether the replica has state: it was created with the tablet, or has received a snapshot.
func (g *Group) Initialized() bool { return g.head.descriptor.Epoch > 0 }

// Leading reports whether this replica leads.
func (g *Group) Leading() bool { return g.leading }

// Serving reports whether this replica leads and has applied an entry of its own term. Before that, a leader may not
// know the latest commit index.
func (g *Group) Serving() bool { return g.leading && g.head.applied.Term == g.term }

// OnlyVoter reports whether this replica serves and is the only voter, so that no other replica can become leader.
func (g *Group) OnlyVoter() bool {
	d := &g.head.descriptor
	if !g.Serving() || d.Joint {
		return false
	}
	voters := 0
	for _, r := range d.Replicas {
		if r.Role == Voter {
			voters++
		}
	}
	return voters == 1
}

// Leader returns the node of the leader as far as this replica knows.
func (g *Group) Leader() (ident.NodeID, bool) {
	r, ok := g.head.descriptor.Replica(g.leader)
	return r.Node, ok && g.leader != 0
}

// Term returns the current term.
func (g *Group) Term() uint64 { return g.term }

// Applied returns the index of the last applied entry.
func (g *Group) Applied() uint64 { return g.head.applied.Index }

// Databases returns how the databases of clients are mapped to those of stored keys.
func (g *Group) Databases() statemachine.DatabaseOrder { return g.head.state.Databases }

// Swaps returns when the databases were last exchanged.
func (g *Group) Swaps() *statemachine.Swaps { return g.head.state.Swaps }

// Keys returns how many keys the tablet holds.
func (g *Group) Keys() int64 { return g.head.state.Keys.Total() }

// Removed reports whether the group has removed this replica. The caller must then destroy it.
func (g *Group) Removed() bool { return g.removed }

// Waiting returns the number of writes and reads that wait for an answer.
func (g *Group) Waiting() int { return len(g.waiting) + g.reads.len() + len(g.locking.reads) }

// HasWork reports whether the group has work for a turn.
func (g *Group) HasWork() bool {
	if g.work.held {
		return len(g.work.applying) > 0 || g.reads.due(g.head.applied.Index)
	}
	return g.work.inTurn && len(g.work.applying) > 0 || g.needsReadIndex() || g.quiesce.needHeartbeat || g.proposals.waiting() || g.hasReady() ||
		g.reads.due(g.head.applied.Index) || g.notices.due(g) || len(g.inflow.appends) > 0 && !g.fetches.behind(g.log) || g.retention.floor.idle
}

func (g *Group) hasReady() bool {
	if g.fastPath.on {
		return g.fastPath.hasReady(g.fetches.ready)
	}
	return g.raft.HasReady()
}
