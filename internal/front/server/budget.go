package server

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

// budget limits the memory that all connections together use, for incoming commands or for replies not yet sent.
//
// A connection waits while there is not enough memory. The client address that holds the least memory is served first,
// so that one address with many connections cannot starve others; among equals, the first to arrive is served first.
// Meanwhile, clients slower than minRate are disconnected until there is enough memory, the slowest first, and among
// equally slow ones the one that holds the most.
//
// If all connections that hold memory wait for more, the next in line gets it beyond the limit, which prevents a
// deadlock. Until this connection has released its memory, no other one gets any beyond the limit. So the bound is the
// limit plus one command or reply.
type budget struct {
	limit int64

	mu     sync.Mutex
	used   int64                  // guarded by mu
	claims map[*claim]struct{}    // guarded by mu: the connections that hold memory
	queue  []*waiter              // guarded by mu
	values map[valueID]int        // guarded by mu: connections that refer to a value, which counts once
	holds  map[netip.Prefix]int64 // guarded by mu: bytes held, by client address
	beyond *claim                 // guarded by mu: the connection that may exceed the limit, if any
}

// claim is the share of a budget that one connection holds.
type claim struct {
	from netip.Prefix    // the client's address
	gone <-chan struct{} // closed when the connection is
	// transferred counts the bytes that the client has sent or received.
	transferred *atomic.Int64
	// drop closes the connection because its client is too slow. It must not block.
	drop func(held int64)
	// passive is set while the connection waits for its client. It may have any value while held is 0.
	passive atomic.Bool

	// Guarded by budget.mu. Other goroutines change held only while the session waits in budget.wait, so the session
	// may read it without the lock.
	held             int64
	waiting, dropped bool
	seen             int64 // value of transferred at seenAt
	seenAt           time.Time
}

type waiter struct {
	claim *claim
	value wantedValue // value that the reply refers to, if any; it needs no memory if another connection holds it
	n     int64
	ready chan struct{} // closed when n bytes are granted
}

// valueID identifies a value in the memory of the store.
type valueID struct {
	first *byte
	size  int
}

// wantedValue identifies a value without keeping it in memory.
type wantedValue struct {
	first weak.Pointer[byte]
	size  int
}

func wanted(value []byte) wantedValue { return wantedValue{weak.Make(&value[0]), len(value)} }

func newBudget(limit int64) *budget {
	return &budget{limit: limit, claims: map[*claim]struct{}{}, values: map[valueID]int{}, holds: map[netip.Prefix]int64{}}
}

// setPassive sets passive if the claim holds memory. Only the session calls it, and it is cheap otherwise.
func (c *claim) setPassive(yes bool) {
	if c.held > 0 {
		c.passive.Store(yes)
	}
}

// take grants n bytes if they are available and no connection waits. Otherwise it returns false.
func (b *budget) take(c *claim, n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) > 0 || b.used+n > b.limit {
		return false
	}
	b.grant(c, n)
	return true
}

// force grants n bytes even beyond the limit, for data that is already in memory.
func (b *budget) force(c *claim, n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.grant(c, n)
}

// lend is like take for a value of the store. The value counts once, however many connections refer to it. If paid is
// true, the memory was granted before, and lend returns it if another connection already holds the value.
func (b *budget) lend(c *claim, value []byte, paid bool) bool {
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

// giveValue releases a value taken by lend.
func (b *budget) giveValue(c *claim, value []byte) {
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

// give returns n bytes.
func (b *budget) give(c *claim, n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= n
	b.hold(c, -n)
	b.admit()
}

func (b *budget) grant(c *claim, n int64) {
	b.used += n
	b.hold(c, n)
}

func (b *budget) hold(c *claim, n int64) {
	b.holds[c.from] += n
	if b.holds[c.from] == 0 {
		delete(b.holds, c.from)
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

// wait grants n bytes as soon as they are available. It returns false after memoryTimeout or when the connection or
// stop is closed. If another connection holds value, it returns immediately and grants nothing, because lend will need
// no memory.
func (b *budget) wait(c *claim, n int64, value wantedValue, stop <-chan struct{}) (granted int64, ok bool) {
	if b.take(c, n) {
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
		case <-c.gone:
		case <-stop:
		}
		ok = b.leave(w)
		return w.n, ok
	}
}

// leave removes w from the queue after a timeout. It returns true if the memory was granted in the meantime.
func (b *budget) leave(w *waiter) (granted bool) {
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

// admit grants memory to waiting connections, in the order described at budget. b.mu is held.
func (b *budget) admit() {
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
			if b.holds[w.claim.from] < b.holds[b.queue[next].claim.from] {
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

// deadlocked reports whether all connections that hold memory wait for more. b.mu is held.
func (b *budget) deadlocked() bool {
	for c := range b.claims {
		if !c.waiting {
			return false
		}
	}
	return true
}

// dropSlowClients disconnects slow clients. Only the first waiter of the queue does this.
func (b *budget) dropSlowClients(w *waiter) {
	type slow struct {
		*claim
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
		switch moved := c.transferred.Load(); {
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
		c.drop(c.held)
	}
}

// usage returns the bytes in use and the number of waiting connections.
func (b *budget) usage() (used int64, waiting int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used, len(b.queue)
}
