package core

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/cluster/failover"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

// Serving returns nil if clients should use this node now, or the reason why not. Unlike Ready, it depends on the connections
// to other nodes, and not on this node's replicas.
func (c *Core) Serving() error {
	if c.closing {
		return errors.New("this node is shutting down")
	}
	return reachesData(c)
}

// reachesData returns nil if the node reaches a majority of every tablet's replicas. A node with a majority of the members needs
// only one such tablet: otherwise the loss of one tablet would take all nodes out of service.
func reachesData(c *Core) error {
	if err := errors.Join(c.Joined(), c.members.WrongCluster()); err != nil {
		return err
	}
	live, lost, down := 0, 0, 0
	for _, m := range c.members.Registry().Members() {
		switch {
		case c.members.Live(m.ID):
			live++
		case m.State == registry.Down:
			down++
		default:
			lost++
		}
	}
	if lost+down == 0 {
		return nil
	}
	c.updatePlacement()
	missing := 0
	for _, p := range c.tablets {
		if !reachesTablet(c, p) {
			missing++
		} else if live > lost {
			return nil
		}
	}
	if missing == 0 {
		return nil
	}
	return fmt.Errorf("this node is connected to %d of %d other members, and reaches no majority of the replicas of %s",
		live-1, live-1+lost+down, plural(missing, "tablet", "tablets"))
}

// reachesTablet reports whether a majority of a tablet's replicas is connected. Without a replica of its own, this node may know
// outdated replicas or none, so a majority of the targets counts as well.
func reachesTablet(c *Core, p *tabletState) bool {
	if p.group != nil && p.group.Initialized() {
		return c.hasMajority(p.group)
	}
	if _, epoch := c.router.Replicas(p.id); epoch > 0 && !c.router.LacksMajority(p.id) {
		return true
	}
	if c.balance.placement == nil {
		return false
	}
	targets, live := c.balance.placement.Targets(p.id), 0
	for _, id := range targets {
		if c.members.Live(id) {
			live++
		}
	}
	return live > len(targets)/2
}

// Sentinel configures the node's part in the choice of the master that Sentinels name. The zero value takes no part.
type Sentinel struct {
	// Addr is the address of the node's Sentinel, and FailoverAddr the address that Sentinels name for the node.
	Addr, FailoverAddr string
	// Changed is told each new state.
	Changed func(*failover.State)
}

// masterEvery is the shortest time between two updates of the master.
const masterEvery = 25 * time.Millisecond

// masterChoice gives the state of the node to its failover.Tracker.
type masterChoice struct {
	serving.Passive
	core    *Core
	tracker *failover.Tracker // nil until the first tick, and without a Sentinel
	view    *membership.View  // of the latest update
	at      time.Duration     // the earliest time of the next one
}

// Next implements serving.Service.
func (m *masterChoice) Next() time.Duration {
	if m.tracker == nil || m.view == m.core.members.View && m.tracker.Settled() {
		return tablet.Never
	}
	return m.at
}

// Tick implements serving.Service.
func (m *masterChoice) Tick() {
	c := m.core
	cfg, now := &c.cfg.Sentinel, c.now.Mono
	if m.tracker == nil && cfg.Addr != "" {
		m.tracker = failover.New(c.self, cfg.Addr, cfg.FailoverAddr, now)
	}
	if m.Next() > now {
		return
	}
	m.view, m.at = c.members.View, now+masterEvery
	var members []failover.Member
	for _, id := range c.members.Members() {
		n, _ := c.members.Node(id)
		members = append(members, failover.Member{ID: id, Status: n.Status})
	}
	status, state := m.tracker.Status(), m.tracker.State()
	m.tracker.Update(now, members, reachesData(c) == nil, c.closing)
	if m.tracker.Status() != status || !m.tracker.Settled() { // the others also wait for the results of elections
		c.members.StatusToAllSoon()
	}
	if m.tracker.State() != state {
		cfg.Changed(m.tracker.State())
	}
}

// status returns this node's part of its status.
func (m *masterChoice) status() wire.Failover {
	if m.tracker == nil {
		return wire.Failover{}
	}
	return m.tracker.Status()
}
