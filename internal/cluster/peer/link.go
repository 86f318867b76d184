package peer

import (
	"context"
	"fmt"

	"github.com/quorddb/quord/internal/base/ident"
)

// Two nodes may connect to each other at the same moment, and one may notice earlier than the other that their
// connection is lost. Both must choose the same connection and must not alternate between two. So one of them decides:
// the senior, which is the node with the smaller identifier.
//
// The junior accepts one connection at a time and gives it a ticket, the next number of its process. The senior accepts
// a connection if its ticket is higher than all tickets that it has accepted from this process of the junior, because
// then the junior has given up the earlier connections.
//
// The junior gives up a connection for a newer one in three cases: the old one is closed; the new one comes from
// another process of the senior; or the senior claims that it had accepted the old one (its highest ticket is not
// lower) and has lost it. Otherwise the new one is a duplicate. So a working connection is never replaced by one that
// was started at the same time.

// link is the state of the connections to one other node. Transport.mu guards all fields except stats, which are
// atomic.
type link struct {
	id    ident.NodeID
	stats stats

	// cancel ends the goroutine that keeps the connection; nil if there is none.
	cancel context.CancelFunc
	addr   string
	// addrChanged has room for one signal. It means that addr has changed.
	addrChanged chan struct{}

	// conn is the current connection, which may still be in its handshake.
	conn *conn
	// lastDone is the field done of the latest connection that the handler sees.
	lastDone <-chan struct{}
	// lastTicket is the highest ticket that this node, as the senior, has accepted from the junior's process with this
	// instance.
	lastTicket uint64
	instance   uint64
}

// linkTo returns the link to a node, and creates it if necessary. mu is held.
func (t *Transport) linkTo(id ident.NodeID) (*link, error) {
	if l := t.links[id]; l != nil {
		return l, nil
	}
	if len(t.links) >= t.cfg.MaxPeers {
		return nil, fmt.Errorf("already connected to %d nodes, at most %d are allowed", len(t.links), t.cfg.MaxPeers)
	}
	l := &link{id: id, addrChanged: make(chan struct{}, 1)}
	t.links[id] = l
	return l, nil
}

// claim returns the claim of this node, the senior, about its connections with a process of the junior.
func (t *Transport) claim(id ident.NodeID, instance uint64) claim {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.links[id]
	if l == nil || l.instance != instance {
		return claim{}
	}
	return claim{lastTicket: l.lastTicket, live: l.conn != nil && !l.conn.isClosed()}
}

// admit makes the decision of the junior: it accepts c with a new ticket, or refuses it as a duplicate.
func (t *Transport) admit(c *conn, senior claim) verdict {
	return t.decide(c, func(l *link) (verdict, *conn) {
		var given *conn
		if held := l.conn; held != nil && !held.isClosed() {
			restarted := held.instance != c.instance
			lost := senior.lastTicket >= held.ticket && !senior.live
			if !restarted && !lost {
				return verdict{code: duplicate}, nil
			}
			given = held
		}
		t.tickets++
		c.ticket = t.tickets
		l.conn = c
		return verdict{code: accepted, ticket: c.ticket}, given
	})
}

// install makes the decision of the senior: it accepts c, which the junior has accepted with this ticket, or refuses it
// as a duplicate. The caller must serve an accepted connection.
func (t *Transport) install(c *conn, ticket uint64) verdict {
	return t.decide(c, func(l *link) (verdict, *conn) {
		if l.instance == c.instance && ticket <= l.lastTicket {
			return verdict{code: duplicate}, nil
		}
		l.instance, l.lastTicket = c.instance, ticket
		given := l.conn
		c.ticket = ticket
		l.conn = c
		c.previous, l.lastDone = l.lastDone, c.done
		return verdict{code: accepted}, given
	})
}

// decide calls by with mu held, on the link for c, and returns its verdict. by also returns the connection that c
// replaces, if any; decide closes it after releasing mu.
func (t *Transport) decide(c *conn, by func(l *link) (v verdict, given *conn)) verdict {
	var given *conn
	defer func() { given.replace() }()
	t.mu.Lock()
	defer t.mu.Unlock()
	l, err := t.open(c)
	if err != nil {
		return verdict{code: refused, reason: err.Error()}
	}
	var v verdict
	v, given = by(l)
	if v.code != accepted {
		t.prune(l) // it may have been made for c
	}
	return v
}

// open returns the link for c. mu is held.
func (t *Transport) open(c *conn) (*link, error) {
	if t.closed {
		return nil, ErrClosed
	}
	l, err := t.linkTo(c.peer.ID)
	if err != nil {
		return nil, err
	}
	c.link, c.stats = l, &l.stats
	return l, nil
}

// confirm records that the senior has accepted a connection from admit. The caller must then serve it.
func (t *Transport) confirm(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c.previous, c.link.lastDone = c.link.lastDone, c.done
}

// withdraw closes a connection from admit that the senior has not accepted.
func (t *Transport) withdraw(c *conn, cause error) {
	c.close(cause)
	t.retire(c)
}

// retire removes an ended connection from its link, and removes the link if it is unused.
func (t *Transport) retire(c *conn) {
	close(c.done)
	t.mu.Lock()
	defer t.mu.Unlock()
	l := c.link
	if l.conn == c {
		l.conn = nil
	}
	if l.lastDone == c.done {
		l.lastDone = nil
	}
	t.prune(l)
}

// prune removes a link that is unused. mu is held.
func (t *Transport) prune(l *link) {
	if l.cancel == nil && l.conn == nil && l.lastDone == nil && t.links[l.id] == l {
		delete(t.links, l.id)
	}
}

// replace closes a connection that was given up. c may be nil.
func (c *conn) replace() {
	if c != nil {
		c.close(ErrReplaced)
	}
}
