package tablet

import (
	"math/rand/v2"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/pages"
	"github.com/quorddb/quord/internal/replica/due"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Config is the configuration of a replica. All fields but Lookups, Sharing, Accesses, Pages, DueKeys, Long, Changed, Flushed, Events, Readers, Fetcher, Preferred, Links and Timing are required.
type Config struct {
	Tablet uint32
	Node   ident.NodeID
	Store  kv.Store
	// Machine executes the commands. The replica continues with a machine for the slots that its state names.
	Machine statemachine.Machine
	// Random is the source of election jitter and of the seeds in entries.
	Random *rand.Rand
	// MaxValue is the maximum size of a value in bytes. The setting of the leader applies.
	MaxValue int
	// Lookups counts the keys that reads look up; it may be nil.
	Lookups *statemachine.Lookups
	// Sharing returns the copies of long strings for a read that begins now; it may be nil.
	Sharing func(*Group) statemachine.Sharing
	// Accesses notes which keys are used; it may be nil.
	Accesses *eviction.Tracker
	// Pages keeps the pages of collections that change often; it may be nil.
	Pages *pages.Cache
	// DueKeys is the memory in which a leader holds the keys that expire soon; it may be nil.
	DueKeys *due.Budget
	// Long records the sizes of long values; it may be nil.
	Long *statemachine.LongValues
	// Changed is told of changed collections; it may be nil.
	Changed statemachine.ChangeFunc
	// Flushed is told of the changes of applied entries, on their lane and before the store has them; it may be nil.
	Flushed func(changes []kv.Op)
	// Events holds the classes of keyspace notifications that a leader collects; it may be nil.
	Events *statemachine.EventFilter
	// Publishes reports whether entries of this leader may still have messages that are not delivered; it may be nil. A transfer of leadership
	// waits for them, so that the messages of the next leader come later.
	Publishes func() bool
	// Readers reports whether clients of this node read at followers; it may be nil. See notices.
	Readers func() bool
	// Withheld returns the size of a group's changes that the store withholds (kv.Derived), and the number of checkpoints that have ended.
	// CheckpointSoon has it write them in the background. Both may be nil together.
	Withheld       func(group uint32) (bytes int64, checkpoints uint64)
	CheckpointSoon func()
	// CopyLeft returns how many bytes of its snapshot the replica on a node still lacks, or 0 if that is unknown. It may be nil.
	CopyLeft func(ident.NodeID) uint64
	// Unready reports whether searches would have to wait if the replica on a node took over from this one. It may be nil.
	Unready func(ident.NodeID) bool
	// DiskLow reports whether the disk is almost full, so that no log is kept for absent voters. It may be nil. Lanes call it.
	DiskLow func() bool
	// Fetcher reads cold keys before they are needed; it may be nil.
	Fetcher Fetcher
	// Preferred reports whether a node is in a leader zone; it may be nil.
	Preferred func(ident.NodeID) bool
	// Links makes the replica wait longer for far nodes; it may be nil.
	Links  *links.Table
	Timing Timing
}

func (c *Config) newApplier(s *statemachine.State) *statemachine.Applier {
	a := statemachine.NewApplier(c.Tablet, c.Machine, c.Store, s, c.Long, c.Changed)
	a.KeepPages(c.Pages)
	a.Expiries().UseBudget(c.DueKeys)
	return a
}

// Timing holds the timeouts and intervals of a group. A zero field means its default. Silence and Stagger grow with
// the round trips between the nodes.
type Timing struct {
	// Heartbeat is the interval between a leader's heartbeats. They carry the commit index to followers and reveal
	// lost messages. Lost connections, not missing heartbeats, reveal a dead node. Default 500ms.
	Heartbeat time.Duration
	// Lease is how long a replica refuses to vote against a leader after hearing from it, and to vote at all after
	// its own start. Default 200ms.
	Lease time.Duration
	// Silence is how long a follower waits for a message from a leader whose node is connected before it considers
	// the leader gone. It should span several heartbeats. Default 2.5s.
	Silence time.Duration
	// Stagger is the delay between the campaigns of replicas with consecutive ranks. Default 50ms.
	Stagger time.Duration
}

func (t Timing) withDefaults() Timing {
	set := func(d *time.Duration, v time.Duration) {
		if *d == 0 {
			*d = v
		}
	}
	set(&t.Heartbeat, 500*time.Millisecond)
	set(&t.Lease, 200*time.Millisecond)
	set(&t.Silence, 2500*time.Millisecond)
	set(&t.Stagger, 50*time.Millisecond)
	return t
}

// Limits of one group.
const (
	maxWaiting        = 16384    // waiting writes; waiting reads have the same limit
	maxUncommitted    = 96 << 20 // bytes of uncommitted proposals; further proposals are refused
	maxAppend         = 1 << 20  // bytes of entries in one append, unless a single entry is larger
	maxInflight       = 256      // appends in flight to one follower
	maxInflightBytes  = 8 << 20  // and their bytes: a follower that lacks a long log gets so much in one turn
	maxApplyPerTurn   = 1 << 20  // bytes of committed entries; the group answers no message until they are applied
	truncateThreshold = 128      // applied entries after which the log is truncated
	truncateBytes     = 1 << 20  // or bytes of applied entries
	lagBytes          = 4 * truncateBytes
)
