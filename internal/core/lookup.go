package core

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
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
)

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
	// asked is the tablet whose leader no other node has named yet, if this node has no replica. Its own hint may be old.
	asked *tabletState
	askAt time.Duration // when the other nodes may be asked again
}

const (
	lookupTimeout = 3 * time.Second
	// leaderTimeout is how long a lookup waits for a leader. It is longer than an election after a split or a failure.
	leaderTimeout = 500 * time.Millisecond
)

// Lookup finds the nodes of a key in a database, and shows the way of the lookup in the ring, hop by hop. The targets come from the
// placement, the replicas and the leader from the tablet's descriptor. Lookup calls done once.
func (c *Core) Lookup(database uint8, key []byte, mode ring.Mode, done func(admin.Lookup, error)) {
	if len(c.tablets) == 0 {
		done(admin.Lookup{}, errNoRing)
		return
	}
	s := c.Slots().Layout().Slot(database, key)
	t := c.Slots().Tablet(s)
	ticket, ok := c.members.Lookup(placement.Point(t), mode, lookupTimeout)
	if !ok {
		done(admin.Lookup{}, errNoRing)
		return
	}
	c.traces[ticket] = &trace{key: key, read: c.Policies().Level(database, key), slot: s, mode: mode, done: done, deadline: c.now.Mono + lookupTimeout, leaderBy: c.now.Mono + leaderTimeout}
	c.askReplicas(c.traces[ticket], c.tablet(t))
}

// askAgainAfter is the interval at which a lookup that waits asks the other nodes.
const askAgainAfter = 50 * time.Millisecond

// askReplicas asks the other nodes for the replicas and the leader of a lookup's tablet, unless this node knows them.
func (c *Core) askReplicas(tr *trace, p *tabletState) {
	if _, epoch := c.router.Leader(p.id); epoch > 0 && p.group != nil || c.now.Mono < tr.askAt {
		return
	}
	tr.askAt = c.now.Mono + askAgainAfter
	if p.group == nil {
		tr.asked = p
	}
	for _, n := range c.members.Others() {
		c.out.Add(n, false, &wire.DescriptorRequest{Tablet: p.id})
	}
}

// tickTraces ends the operators' lookups whose replicas are known by now.
func (c *Core) tickTraces() {
	for _, ticket := range slices.Sorted(maps.Keys(c.traces)) {
		if answer := c.traces[ticket].answer; answer != nil {
			c.endTrace(answer)
		}
	}
}

// endTrace ends an operator's lookup, or lets it wait for the replicas.
func (c *Core) endTrace(res *ring.Result) {
	tr, ok := c.traces[res.Ticket]
	if !ok {
		return
	}
	p := c.tablet(c.Slots().Tablet(tr.slot))
	replicas, _ := c.router.Replicas(p.id)
	if p.group != nil && p.group.Initialized() {
		replicas = p.group.Descriptor().Nodes()
	}
	leader, epoch := c.router.Leader(p.id)
	waits := len(replicas) == 0 && c.now.Mono < tr.deadline || (leader.IsZero() || tr.asked != nil) && c.now.Mono < tr.leaderBy
	if res.Err == nil && waits {
		answer := *res
		answer.Path = slices.Clone(res.Path)
		tr.answer = &answer
		c.askReplicas(tr, p)
		return
	}
	delete(c.traces, res.Ticket)
	if res.Err != nil {
		tr.done(admin.Lookup{}, fmt.Errorf("the ring has no answer: %w", res.Err))
		return
	}
	id := placement.Point(p.id)
	slots := c.Slots().Range(p.id)
	out := admin.Lookup{
		Key: string(tr.key), Slot: int(tr.slot), Tablet: int(p.id), Slots: [2]int{int(slots.First), int(slots.Last())}, ID: hex.EncodeToString(id[:]), Level: tr.read.String(),
		Mode: tr.mode.String(), Hops: res.Hops, Replicas: []admin.NodeAddr{}, Targets: []admin.NodeAddr{}, Path: []admin.Hop{},
	}
	out.Epoch, out.Model = epoch, admin.StrongModel
	if reader := c.reader(p, tr.read, leader); !reader.IsZero() {
		at := nodeAddr(c.members, reader)
		out.Reader = &at
	}
	if !leader.IsZero() {
		at := nodeAddr(c.members, leader)
		out.Leader = &at
	}
	for _, n := range replicas {
		out.Replicas = append(out.Replicas, nodeAddr(c.members, n))
	}
	c.updatePlacement()
	if c.balance.placement != nil {
		for _, n := range c.balance.placement.Targets(p.id) {
			out.Targets = append(out.Targets, nodeAddr(c.members, n))
		}
	}
	for _, h := range res.Path {
		at := nodeAddr(c.members, h.Token.Node)
		out.Path = append(out.Path, admin.Hop{ID: at.ID, Addr: at.Addr, RTTus: h.RTT.Microseconds()})
	}
	tr.done(out, nil)
}

// reader returns the node whose replica would answer a read now. A quorum read compares it with others.
func (c *Core) reader(p *tabletState, l request.Level, leader ident.NodeID) ident.NodeID {
	if l.Kind != request.Leader && p.reads.Permits(l, c.now.Mono) || l.Kind == request.Quorum && p.group != nil {
		return c.self
	}
	return leader
}

// nodeAddr returns a node's identifier and client address for display.
func nodeAddr(members *membership.Membership, id ident.NodeID) admin.NodeAddr {
	m, _ := members.Registry().Member(id)
	return admin.NodeAddr{ID: id.String(), Addr: m.Addresses.RESP}
}
