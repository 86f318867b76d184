package core

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/serving/sessiontoken"
)

// A client that changes the node takes a token along (package sessiontoken). It says up to which position the clients of the first node
// may have seen each tablet. The second node then reads its own replica only when that has applied the log up to the position, or has
// all writes that were acknowledged before the node got the token. A token with invented positions therefore does no harm: the next read of
// each tablet asks the leader.

// SessionToken returns a token for the state that this node's clients may have seen.
func (c *Core) SessionToken() string {
	positions := make([]sessiontoken.Position, len(c.tablets))
	for i, p := range c.tablets {
		positions[i] = sessiontoken.Position{Tablet: p.id, Index: p.reads.Seen()}
	}
	var layout uint64
	if r := c.members.Registry(); r != nil && r.Settings().Has(format.MovedKeys) {
		layout = c.Slots().Layout().Number()
	}
	return sessiontoken.Encode(c.members.Cluster(), layout, positions)
}

// AdoptSession makes session reads at least as recent as a token of another node.
func (c *Core) AdoptSession(token []byte) error {
	t, err := sessiontoken.Decode(c.members.Cluster(), token)
	if err != nil {
		return err
	}
	for _, q := range t.Positions {
		if p := c.tablet(q.Tablet); p != nil {
			p.reads.Require(q.Index, c.now.Mono)
			continue
		}
		// This node has not heard of a split. The leader of the tablet that was split tells it.
		c.tablet(c.Slots().Tablet(uint16(q.Tablet))).reads.Require(0, c.now.Mono)
	}
	moved := t.Layout > c.Slots().Layout().Number() // the client may have changed a key in a place that this node does not know
	for _, p := range c.tablets {
		if moved || p.id >= uint32(t.Missing) {
			p.reads.Require(0, c.now.Mono)
		}
	}
	return nil
}
