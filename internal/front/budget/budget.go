// Package budget limits the memory that all connections together use, for incoming commands or for replies not yet sent.
//
// A connection waits while there is not enough memory. The client address that holds the least memory is served first,
// so that one address with many connections cannot starve others; among equals, the first to arrive is served first.
// Meanwhile, clients slower than minRate are disconnected until there is enough memory, the slowest first, and among
// equally slow ones the one that holds the most.
//
// If all connections that hold memory wait for more or are blocked, as in BLPOP, the next in line gets it beyond the
// limit, which prevents a deadlock. While this connection keeps the budget exceeded, no other one gets any beyond the
// limit. So the bound is the limit plus one command or reply.
//
// Any goroutine may use a Budget. Its lock is a leaf: Claim.Drop is called without it.
package budget

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"
)

const (
	// minRate is the rate in bytes per second below which a client may lose its connection while others wait for
	// memory.
	minRate = 1 << 20
	// rateWindow is the minimum time over which the rate of a client is measured.
	rateWindow = 500 * time.Millisecond
	// memoryTimeout is the maximum time that a connection waits for memory.
	memoryTimeout = 30 * time.Second
)

// Budget is an amount of memory that connections share.
type Budget struct {
	limit int64

	mu     sync.Mutex
	used   int64                  // guarded by mu
	claims map[*Claim]struct{}    // guarded by mu: the connections that hold memory
	queue  []*waiter              // guarded by mu
	values map[valueID]int        // guarded by mu: connections that refer to a value, which counts once
	holds  map[netip.Prefix]int64 // guarded by mu: bytes held, by client address
	beyond *Claim                 // guarded by mu: the connection that may exceed the limit, if any
}

// Claim is the share of a budget that one connection holds.
type Claim struct {
	From netip.Prefix    // the client's address
	Gone <-chan struct{} // closed when the connection is
	// Transferred counts the bytes that the client has sent or received.
	Transferred *atomic.Int64
	// Drop closes the connection because its client is too slow. It must not block.
	Drop func(held int64)
	// passive is set while the connection waits for its client. It may have any value while held is 0.
	passive atomic.Bool
	// blocked is set while the connection's command waits for data or replicas, which may be forever.
	blocked atomic.Bool

	// Guarded by Budget.mu. Other goroutines change held only while the session waits in Budget.Wait, so the session
	// may read it without the lock.
	held             int64
	waiting, dropped bool
	seen             int64 // value of Transferred at seenAt
	seenAt           time.Time
}

type waiter struct {
	claim *Claim
	value Wanted // value that the reply refers to, if any; it needs no memory if another connection holds it
	n     int64
	ready chan struct{} // closed when n bytes are granted
}

// valueID identifies a value in the memory of the store.
type valueID struct {
	first *byte
	size  int
}

// Wanted identifies a value without keeping it in memory.
type Wanted struct {
	first weak.Pointer[byte]
	size  int
}

// Want returns the identity of a value, which must not be empty.
func Want(value []byte) Wanted { return Wanted{weak.Make(&value[0]), len(value)} }

// New returns a Budget of limit bytes.
func New(limit int64) *Budget {
	return &Budget{limit: limit, claims: map[*Claim]struct{}{}, values: map[valueID]int{}, holds: map[netip.Prefix]int64{}}
}

// SetPassive sets passive if the claim holds memory. Only the session calls it, and it is cheap otherwise.
func (c *Claim) SetPassive(yes bool) {
	if c.held > 0 {
		c.passive.Store(yes)
	}
}

// StayPassive marks a claim whose memory waits for nothing but the client.
func (c *Claim) StayPassive() { c.passive.Store(true) }

// SetBlocked notes whether the command of a connection waits for data or replicas. Only the session calls it.
func (b *Budget) SetBlocked(c *Claim, yes bool) {
	c.blocked.Store(yes)
	if yes && c.held > 0 {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.admit()
	}
}

// Limit returns the size of the budget in bytes.
func (b *Budget) Limit() int64 { return b.limit }

// Take grants n bytes if they are available and no connection waits. Otherwise it returns false.
func (b *Budget) Take(c *Claim, n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) > 0 || b.used+n > b.limit {
		return false
	}
	b.grant(c, n)
	return true
}

// Force grants n bytes even beyond the limit, for data that is already in memory.
func (b *Budget) Force(c *Claim, n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.grant(c, n)
}

// Lend is like Take for a value of the store. The value counts once, however many connections refer to it. If paid is
// true, the memory was granted before, and Lend returns it if another connection already holds the value.
func (b *Budget) Lend(c *Claim, value []byte, paid bool) bool {
	id, n := valueID{&value[0], len(value)}, int64(len(value))
	b.mu.Lock()
	defer b.mu.Unlock()
	if paid {
		b.values[id]++
		if b.values[id] > 1 {
			b.used -= n
			b.admit()
		}
		return true
	}
	if b.values[id] == 0 {
		if len(b.queue) > 0 || b.used+n > b.limit {
			return false
		}
		b.used += n
	}
	b.values[id]++
	b.hold(c, n)
	b.admit()
	return true
}

// GiveValue releases a value taken by Lend.
func (b *Budget) GiveValue(c *Claim, value []byte) {
	id, n := valueID{&value[0], len(value)}, int64(len(value))
	b.mu.Lock()
	defer b.mu.Unlock()
	b.hold(c, -n)
	b.values[id]--
	if b.values[id] == 0 {
		delete(b.values, id)
		b.used -= n
	}
	b.admit()
}

// Give returns n bytes.
func (b *Budget) Give(c *Claim, n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= n
	b.hold(c, -n)
	b.admit()
}

func (b *Budget) grant(c *Claim, n int64) {
	b.used += n
	b.hold(c, n)
}

func (b *Budget) hold(c *Claim, n int64) {
	b.holds[c.From] += n
	if b.holds[c.From] == 0 {
		delete(b.holds, c.From)
	}
	c.held += n
	if c.held > 0 {
		b.claims[c] = struct{}{}
		return
	}
	delete(b.claims, c)
	c.seenAt = time.Time{}
	if b.beyond == c {
		b.beyond = nil
	}
}

// Wait grants n bytes as soon as they are available. It returns false after memoryTimeout or when the connection or
// stop is closed. If another connection holds value, it returns immediately and grants nothing, because Lend will need
// no memory.
func (b *Budget) Wait(c *Claim, n int64, value Wanted, stop <-chan struct{}) (granted int64, ok bool) {
	if b.Take(c, n) {
		return n, true
	}
	w := &waiter{claim: c, n: n, value: value, ready: make(chan struct{})}
	end := time.NewTimer(memoryTimeout)
	defer end.Stop()
	look := time.NewTicker(rateWindow / 4)
	defer look.Stop()
	b.mu.Lock()
	b.queue = append(b.queue, w)
	c.waiting = true
	b.admit()
	b.mu.Unlock()
	for {
		b.dropSlowClients(w)
		select {
		case <-w.ready:
			return w.n, true
		case <-look.C:
			continue
		case <-end.C:
		case <-c.Gone:
		case <-stop:
		}
		ok = b.leave(w)
		return w.n, ok
	}
}

// leave removes w from the queue after a timeout. It returns true if the memory was granted in the meantime.
func (b *Budget) leave(w *waiter) (granted bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.queue, w)
	if i < 0 {
		return true
	}
	b.queue = slices.Delete(b.queue, i, i+1)
	w.claim.waiting = false
	b.admit()
	return false
}

// admit grants memory to waiting connections, in the order that the package comment describes. b.mu is held.
func (b *Budget) admit() {
	b.queue = slices.DeleteFunc(b.queue, func(w *waiter) bool {
		shared := w.value.size > 0 && b.values[valueID{w.value.first.Value(), w.value.size}] > 0
		if shared {
			w.n, w.claim.waiting = 0, false
			close(w.ready)
		}
		return shared
	})
	for len(b.queue) > 0 {
		next := 0
		for i, w := range b.queue {
			if b.holds[w.claim.From] < b.holds[b.queue[next].claim.From] {
				next = i
			}
		}
		if b.used+b.queue[next].n > b.limit {
			if !b.deadlocked() {
				return
			}
			if i := slices.IndexFunc(b.queue, func(w *waiter) bool { return w.claim == b.beyond }); i >= 0 {
				next = i
			}
			b.beyond = b.queue[next].claim
		}
		w := b.queue[next]
		b.queue = slices.Delete(b.queue, next, next+1)
		w.claim.waiting = false
		b.grant(w.claim, w.n)
		close(w.ready)
	}
}

// deadlocked reports whether all connections that hold memory wait for more or are blocked. It returns false while a
// blocked one keeps the budget exceeded, or each further blocked command would add to the excess. b.mu is held.
func (b *Budget) deadlocked() bool {
	for c := range b.claims {
		exceeds := c == b.beyond && b.used > b.limit
		if !c.waiting && (!c.blocked.Load() || exceeds) {
			return false
		}
	}
	return true
}

// dropSlowClients disconnects slow clients. Only the first waiter of the queue does this.
func (b *Budget) dropSlowClients(w *waiter) {
	type slow struct {
		*Claim
		pace float64
		held int64
	}
	var found []slow
	b.mu.Lock()
	if len(b.queue) == 0 || b.queue[0] != w {
		b.mu.Unlock()
		return
	}
	now := time.Now()
	over := b.used - b.limit
	for _, w := range b.queue {
		over += w.n
	}
	for c := range b.claims {
		switch moved := c.Transferred.Load(); {
		case c.dropped:
			over -= c.held // will be freed when it closes
		case c.waiting || !c.passive.Load():
			c.seenAt = time.Time{}
		case c.seenAt.IsZero():
			c.seen, c.seenAt = moved, now
		case now.Sub(c.seenAt) >= rateWindow:
			if pace := float64(moved-c.seen) / now.Sub(c.seenAt).Seconds(); pace < minRate {
				found = append(found, slow{c, pace, c.held})
			}
			c.seen, c.seenAt = moved, now
		}
	}
	slices.SortFunc(found, func(a, b slow) int { return cmp.Or(cmp.Compare(a.pace, b.pace), cmp.Compare(b.held, a.held)) })
	n := 0
	for ; n < len(found) && over > 0; n++ {
		found[n].dropped = true
		over -= found[n].held
	}
	b.mu.Unlock()
	for _, c := range found[:n] {
		c.Drop(c.held)
	}
}

// Usage returns the bytes in use and the number of waiting connections.
func (b *Budget) Usage() (used int64, waiting int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used, len(b.queue)
}
