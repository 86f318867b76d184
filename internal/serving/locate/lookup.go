// Package locate tells operators and clients of Redis Cluster which nodes have a key. Requests do not depend on it.
//
// Concurrency: One goroutine uses a Locator. The package is pure.
package locate

import (
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/localread"
)

// Locator finds the nodes of keys.
type Locator struct {
	node     *serving.Host
	policies func() policy.Policies
	reads    func(t uint32) *localread.Tablet
	traces   map[uint64]*trace // by ticket
}

// New returns a Locator. policies and reads return what decides the node's reads.
func New(node *serving.Host, policies func() policy.Policies, reads func(t uint32) *localread.Tablet) *Locator {
	return &Locator{node, policies, reads, map[uint64]*trace{}}
}

// Busy reports whether lookups are under way.
func (c *Locator) Busy() bool { return len(c.traces) > 0 }

// trace is a lookup on behalf of an operator.
type trace struct {
	key  []byte
	read request.Level
	slot uint16
	mode ring.Mode
	done func(admin.Lookup, error)
	// answer is the ring's answer, while the replicas or the leader are not known yet. The trace waits for the replicas until
	// the deadline, and for the leader until leaderBy.
	answer             *ring.Result
	deadline, leaderBy time.Duration
	// asking is set until another node has named the leader of the tablet asked, if this node has no replica. Its own hint may be old.
	asking bool
	asked  uint32
	askAt  time.Duration // when the other nodes may be asked again
}

const (
	lookupTimeout = 3 * time.Second
	// leaderTimeout is how long a lookup waits for a leader. It is longer than an election after a split or a failure.
	leaderTimeout = 500 * time.Millisecond
)

// Lookup finds the nodes of a key in a database, and shows the way of the lookup in the ring, hop by hop. The targets come from the
// placement, the replicas and the leader from the tablet's descriptor. Lookup calls done once.
func (c *Locator) Lookup(database uint8, key []byte, mode ring.Mode, done func(admin.Lookup, error)) {
	if c.node.Slots() == nil {
		done(admin.Lookup{}, serving.ErrNoRing)
		return
	}
	s := c.node.Slots().Layout().Slot(database, key)
	t := c.node.Slots().Tablet(s)
	timeout := c.node.Links.Wait(lookupTimeout, 8)
	ticket, ok := c.node.Members.Lookup(placement.Point(t), mode, timeout)
	if !ok {
		done(admin.Lookup{}, serving.ErrNoRing)
		return
	}
	c.traces[ticket] = &trace{key: key, read: c.policies().Level(database, key), slot: s, mode: mode, done: done, deadline: c.node.Now + timeout, leaderBy: c.node.Now + c.node.Links.Wait(leaderTimeout, 4)}
	c.askReplicas(c.traces[ticket], t)
}

// askAgainAfter is the interval at which a lookup that waits asks the other nodes.
const askAgainAfter = 50 * time.Millisecond

// askReplicas asks the other nodes for the replicas and the leader of a lookup's tablet, unless this node knows them.
func (c *Locator) askReplicas(tr *trace, t uint32) {
	if _, epoch := c.node.Router.Leader(t); epoch > 0 && c.node.Replica(t) != nil || c.node.Now < tr.askAt {
		return
	}
	tr.askAt = c.node.Now + askAgainAfter
	if c.node.Replica(t) == nil {
		tr.asking, tr.asked = true, t
	}
	for _, n := range c.node.Members.Others() {
		c.node.Out.Add(n, false, &wire.DescriptorRequest{Tablet: t})
	}
}

// Learn notes that another node has sent the descriptor of a tablet, with its leader or zero.
func (c *Locator) Learn(t uint32, leader ident.NodeID) {
	for _, tr := range c.traces {
		tr.asking = tr.asking && (tr.asked != t || leader.IsZero())
	}
	c.Tick()
}

// Tick ends the operators' lookups whose replicas are known by now.
func (c *Locator) Tick() {
	for _, ticket := range slices.Sorted(maps.Keys(c.traces)) {
		if answer := c.traces[ticket].answer; answer != nil {
			c.Ended(answer)
		}
	}
}

// Ended ends an operator's lookup, or lets it wait for the replicas.
func (c *Locator) Ended(res *ring.Result) {
	tr, ok := c.traces[res.Ticket]
	if !ok {
		return
	}
	t := c.node.Slots().Tablet(tr.slot)
	replicas, _ := c.node.Router.Replicas(t)
	if g := c.node.Replica(t); g != nil && g.Initialized() {
		replicas = g.Descriptor().Nodes()
	}
	leader, epoch := c.node.Router.Leader(t)
	waits := len(replicas) == 0 && c.node.Now < tr.deadline || (leader.IsZero() || tr.asking) && c.node.Now < tr.leaderBy
	if res.Err == nil && waits {
		answer := *res
		answer.Path = slices.Clone(res.Path)
		tr.answer = &answer
		c.askReplicas(tr, t)
		return
	}
	delete(c.traces, res.Ticket)
	if res.Err != nil {
		tr.done(admin.Lookup{}, fmt.Errorf("the ring has no answer: %w", res.Err))
		return
	}
	id := placement.Point(t)
	slots := c.node.Slots().Range(t)
	out := admin.Lookup{
		Key: string(tr.key), Slot: int(tr.slot), Tablet: int(t), Slots: [2]int{int(slots.First), int(slots.Last())}, ID: hex.EncodeToString(id[:]), Level: tr.read.String(),
		Mode: tr.mode.String(), Hops: res.Hops, Replicas: []admin.NodeAddr{}, Targets: []admin.NodeAddr{}, Path: []admin.Hop{},
	}
	out.Epoch = epoch
	if reader := c.reader(t, tr.read, leader); !reader.IsZero() {
		at := nodeAddr(c.node.Members, reader)
		out.Reader = &at
	}
	if !leader.IsZero() {
		at := nodeAddr(c.node.Members, leader)
		out.Leader = &at
	}
	for _, n := range replicas {
		out.Replicas = append(out.Replicas, nodeAddr(c.node.Members, n))
	}
	if placed := c.node.Placement(); placed != nil {
		for _, n := range placed.Targets(t) {
			out.Targets = append(out.Targets, nodeAddr(c.node.Members, n))
		}
	}
	for _, h := range res.Path {
		at := nodeAddr(c.node.Members, h.Token.Node)
		out.Path = append(out.Path, admin.Hop{ID: at.ID, Addr: at.Addr, RTTus: h.RTT.Microseconds()})
	}
	tr.done(out, nil)
}

// reader returns the node whose replica would answer a read now. A quorum read compares it with others.
func (c *Locator) reader(t uint32, l request.Level, leader ident.NodeID) ident.NodeID {
	if l.Kind != request.Leader && c.reads(t).Permits(l, c.node.Now) || l.Kind == request.Quorum && c.node.Replica(t) != nil {
		return c.node.Self
	}
	return leader
}

// nodeAddr returns a node's identifier and client address for display.
func nodeAddr(members *membership.Membership, id ident.NodeID) admin.NodeAddr {
	m, _ := members.Registry().Member(id)
	return admin.NodeAddr{ID: id.String(), Addr: m.Addresses.RESP}
}
