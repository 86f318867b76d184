package tablet

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/storage/kv"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Replicas that have applied the same entries have the same head, which contains a checksum of all changes so far
// (statemachine.State). While a tablet is written, they compare the checksums of their heads about once a second:
//
//   - The leader's heartbeats name a log index. Each replica notes the checksum of its head when it has applied exactly
//     the entries up to this index, and returns it with its next heartbeat response.
//   - Once a majority of the voters has the same checksum, the heartbeats name that too. A replica with another one is
//     diverged, also if it is the leader. It stops applying entries, hands over leadership, and is repaired as if its data
//     were damaged (repair.go).
//   - Without such a majority, for example if two voters differ, nobody can tell which replica is right. All of them
//     continue, and Disputed reports it. A new replica copies the leader's data, so it usually brings a majority.
//
// A difference stays in all later checksums. So a comparison may fail, because a message is lost or a replica is far behind
// or under repair: the next one finds the same difference.

// comparison is a replica's part in the current comparison.
type comparison struct {
	index uint64 // the log index at which the heads are compared; 0: none
	sum   uint32 // the checksum of this replica's head at this index
	known bool   // sum is set
	// On the leader:
	answers    []answer
	heartbeats int    // number of heartbeats that have named this index
	majority   uint32 // the checksum of a majority
	decided    bool   // majority is set
	disputed   bool   // the last comparison found a difference, and no majority
}

// answer is the checksum of another replica.
type answer struct {
	replica uint64
	sum     uint32
}

// comparisonBeats is the number of heartbeats after which a comparison ends although a replica has not answered, or another
// one has to be told that it differs.
const comparisonBeats = 4

// ErrDiverged is the damage of a replica whose data differs from that of a majority.
var ErrDiverged = fmt.Errorf("%w: the replica differs from a majority", kv.ErrCorrupt)

// Disputed reports whether the replicas differ and no majority tells which one is right. Only the leader knows.
func (g *Group) Disputed() bool { return g.leading && g.compare.disputed }

// planComparison is called on the leader before each heartbeat. It begins the next comparison when the current one has
// ended and there are new entries. last is set if the tablet is about to quiesce, so that its final state is compared.
func (g *Group) planComparison(last bool) {
	c := &g.compare
	if len(g.head.descriptor.Replicas) == 1 {
		c.index, c.disputed = 0, false
		return
	}
	if g.corruption.stuck {
		return
	}
	c.heartbeats++
	expired := c.heartbeats > comparisonBeats
	g.judge(expired)
	ended := expired || c.index == 0 || g.allAnswered() && !c.differs()
	if (last || ended) && c.index != g.log.last {
		g.compareAt(g.log.last)
	}
}

// compareAt begins a comparison at an index.
func (g *Group) compareAt(index uint64) {
	g.compare = comparison{index: index, answers: g.compare.answers[:0], disputed: g.compare.disputed}
	g.noteSum()
}

// noteSum notes the checksum of this replica's head if its index is that of the comparison.
func (g *Group) noteSum() {
	if g.head.applied.Index == g.compare.index {
		b := g.head.append(make([]byte, 0, g.work.headBytes+headSlack))
		g.compare.sum, g.compare.known = binary.BigEndian.Uint32(b[len(b)-4:]), true
	}
}

// stepComparison processes the part of a heartbeat or of its response that concerns the comparison.
func (g *Group) stepComparison(now time.Duration, m *message) {
	c, theirs := &g.compare, &m.ext.compared
	switch {
	case theirs.index == 0 || g.corruption.stuck:
	case m.kind == pb.MsgHeartbeat && m.from == g.leader:
		if theirs.index != c.index {
			g.compareAt(theirs.index)
		}
		if theirs.known && c.known && theirs.sum != c.sum {
			g.diverge()
		}
	case m.kind == pb.MsgHeartbeatResp && g.leading && theirs.index == c.index:
		if fresh := c.hear(m.from, theirs.sum); fresh && c.differs() {
			g.Unquiesce(now) // the next heartbeat tells the others about it
		}
		g.judge(false)
	}
}

// hear records the answer of a replica. It returns false if the same answer is known already.
func (c *comparison) hear(replica uint64, sum uint32) bool {
	i := slices.IndexFunc(c.answers, func(a answer) bool { return a.replica == replica })
	switch {
	case i >= 0 && c.answers[i].sum == sum:
		return false
	case i >= 0:
		c.answers[i].sum = sum
	case len(c.answers) < maxReplicas:
		c.answers = append(c.answers, answer{replica, sum})
	}
	return true
}

// differs reports whether another replica has another checksum than this one.
func (c *comparison) differs() bool {
	return c.known && slices.ContainsFunc(c.answers, func(a answer) bool { return a.sum != c.sum })
}

// allAnswered reports whether the checksums of all replicas are known.
func (g *Group) allAnswered() bool {
	return g.compare.known && len(g.compare.answers)+1 >= len(g.head.descriptor.Replicas)
}

// judge looks for a checksum that a majority of the voters has. expired is set if no more answers are expected.
func (g *Group) judge(expired bool) {
	c := &g.compare
	if !c.known {
		return
	}
	for _, candidate := range append(c.answers, answer{g.replica, c.sum}) {
		c.decided = g.head.descriptor.Majority(func(r Replica) bool {
			return r.ID == g.replica && c.sum == candidate.sum || slices.Contains(c.answers, answer{r.ID, candidate.sum})
		})
		if c.decided {
			c.majority = candidate.sum
			break
		}
	}
	switch {
	case c.decided && c.majority != c.sum:
		g.diverge()
	case c.decided:
		c.disputed = false
	case expired || g.allAnswered():
		c.disputed = c.differs()
	}
}

// diverge stops this replica because a majority has other data.
func (g *Group) diverge() {
	g.corruption.err, g.corruption.stuck = fmt.Errorf("%w at entry %d", ErrDiverged, g.compare.index), true
	g.compare = comparison{}
	g.Abandon()
}

// comparedHead is the part of a heartbeat or of its response that concerns a comparison.
type comparedHead struct {
	index uint64 // 0: none
	// sum is the checksum of the replica that responds, or in a heartbeat that of a majority, if it is known.
	sum   uint32
	known bool
}

// comparedHead returns that part of a message that this replica is about to send.
func (g *Group) comparedHead(t pb.MessageType) comparedHead {
	c := &g.compare
	switch {
	case t == pb.MsgHeartbeat:
		return comparedHead{c.index, c.majority, c.decided}
	case t == pb.MsgHeartbeatResp && c.known:
		return comparedHead{c.index, c.sum, true}
	}
	return comparedHead{}
}
