package serving

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// FirstTicket returns the number after which the tickets of a process begin, so that a late answer to an earlier one is not mistaken.
func FirstTicket(boot uint64) uint64 { return boot << 40 }

// Calls holds the questions to other nodes that have no answer yet, each with the T that waits for it. A call ends once: by Take or
// by Expired. Its user bounds Len.
type Calls[T any] struct {
	// Timeout is the time for an answer, apart from two round trips of Links, which may be nil.
	Timeout time.Duration
	Links   *links.Table
	open    []call[T] // the oldest first
	lost    bool      // NodeDown has ended some before their time
}

type call[T any] struct {
	ticket uint64
	node   ident.NodeID
	until  time.Duration
	waiter T
}

// Len returns the number of calls under way.
func (c *Calls[T]) Len() int { return len(c.open) }

// Add records that a node was asked. Several nodes may be asked under one ticket.
func (c *Calls[T]) Add(now time.Duration, ticket uint64, node ident.NodeID, waiter T) {
	c.open = append(c.open, call[T]{ticket, node, now + c.Links.Wait(c.Timeout, 2), waiter})
}

// Take ends the call that a node has answered. It returns false if there is none.
func (c *Calls[T]) Take(ticket uint64, from ident.NodeID) (waiter T, ok bool) {
	i := slices.IndexFunc(c.open, func(k call[T]) bool { return k.ticket == ticket && k.node == from })
	if i < 0 {
		return waiter, false
	}
	waiter = c.open[i].waiter
	c.open = slices.Delete(c.open, i, i+1)
	return waiter, true
}

// NodeDown lets the calls to a node expire at once.
func (c *Calls[T]) NodeDown(node ident.NodeID) {
	for i := range c.open {
		if c.open[i].node == node {
			c.open[i].until, c.lost = 0, true
		}
	}
}

// Next returns when a call may expire, or tablet.Never.
func (c *Calls[T]) Next() time.Duration {
	switch {
	case len(c.open) == 0:
		return tablet.Never
	case c.lost:
		return 0
	}
	return c.open[0].until
}

// Expired ends the calls whose time is over, and returns their waiters, the oldest first.
func (c *Calls[T]) Expired(now time.Duration) (waiters []T) {
	if now < c.Next() {
		return nil
	}
	c.lost = false
	c.open = slices.DeleteFunc(c.open, func(k call[T]) bool {
		if now >= k.until {
			waiters = append(waiters, k.waiter)
		}
		return now >= k.until
	})
	return waiters
}
