package core

import (
	"errors"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/failover"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

// Ready returns nil if clients may use the node, or the reason why not.
func (c *Core) Ready() error {
	switch {
	case c.fatal != nil:
		return c.fatal
	case c.closing:
		return errors.New("this node is shutting down")
	}
	if err := c.members.WrongCluster(); err != nil || c.ready.Err() == nil {
		return err
	}
	if err := c.Joined(); err != nil {
		return err
	}
	return c.ready.Err()
}

// Joined returns nil if the node is a member and its tokens have joined the ring, or the reason why not.
func (c *Core) Joined() error {
	if c.fatal != nil {
		return c.fatal
	}
	return c.members.Joined()
}

// Serving returns nil if clients should use this node now, or the reason why not. Unlike Ready, it depends on the connections
// to other nodes, and not on this node's replicas.
func (c *Core) Serving() error {
	if c.closing {
		return errors.New("this node is shutting down")
	}
	return c.advice.ReachesData(c.Joined())
}

// Leading returns nil if the node serves clients and leads a tablet, or the reason why not.
func (c *Core) Leading() error {
	if err := c.Serving(); err != nil {
		return err
	}
	if !slices.ContainsFunc(c.tablets, func(p *tabletState) bool { return p.group != nil && c.node.Answers(p.group) }) {
		return errors.New("this node leads no tablet")
	}
	return nil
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
		m.tracker.Links = c.members.Links()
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
	m.tracker.Update(now, members, c.advice.ReachesData(c.Joined()) == nil, c.closing)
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
