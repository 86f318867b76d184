package auth

import (
	"container/list"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// firstDelay is the delay before a password is checked, after one wrong password from the same address. It doubles
	// with each wrong password, up to LastDelay. A client with the right password behind an attacker's address waits at
	// most this long.
	firstDelay = 50 * time.Millisecond
	LastDelay  = 2 * time.Second
	// ThrottleMemory is the time after the latest wrong password when the delay ends.
	ThrottleMemory = time.Minute
	// MaxThrottled bounds the number of remembered addresses. Beyond it, the address with the oldest wrong password is
	// forgotten.
	MaxThrottled = 4096
	// LogEvery is the minimum time between two log messages about one address.
	LogEvery = time.Minute
)

// Throttle records the addresses that have sent wrong passwords. An IPv6 client usually owns a whole /64, so a /64
// counts as one address.
type Throttle struct {
	mu     sync.Mutex
	byAddr map[netip.Prefix]*list.Element // guarded by mu
	order  list.List                      // guarded by mu: of *throttledAddr, ordered by latest wrong password
}

// throttledAddr is an address that has sent wrong passwords.
type throttledAddr struct {
	from     netip.Prefix
	wrong    int       // consecutive wrong passwords, each less than ThrottleMemory after the one before
	last     time.Time // time of the latest wrong password
	logged   time.Time // time of the latest log message
	unlogged int       // wrong passwords since the latest log message
}

// PrefixOf returns the client address that Throttle uses, which is a /64 for IPv6. It returns the zero Prefix if a
// is not a TCP address.
func PrefixOf(a net.Addr) netip.Prefix {
	tcp, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.Prefix{}
	}
	ip := tcp.AddrPort().Addr().Unmap().WithZone("")
	bits := 32
	if ip.Is6() {
		bits = 64
	}
	p, _ := ip.Prefix(bits) // fails on an invalid address, whose prefix is zero
	return p
}

// Delay returns the time to wait before a password from this address is checked.
func (g *Throttle) Delay(from netip.Prefix, now time.Time) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	e := g.byAddr[from]
	if e == nil {
		return 0
	}
	w := e.Value.(*throttledAddr)
	if now.Sub(w.last) >= ThrottleMemory {
		return 0
	}
	return min(firstDelay<<min(w.wrong-1, 16), LastDelay)
}

// Wrong records a wrong password. If a log message is due, it returns the number of wrong passwords since the last
// message, else 0.
func (g *Throttle) Wrong(from netip.Prefix, now time.Time) (log int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	e := g.byAddr[from]
	if e == nil {
		if g.order.Len() >= MaxThrottled {
			oldest := g.order.Front()
			delete(g.byAddr, oldest.Value.(*throttledAddr).from)
			g.order.Remove(oldest)
		}
		if g.byAddr == nil {
			g.byAddr = map[netip.Prefix]*list.Element{}
		}
		e = g.order.PushBack(&throttledAddr{from: from})
		g.byAddr[from] = e
	}
	w := e.Value.(*throttledAddr)
	if now.Sub(w.last) >= ThrottleMemory {
		w.wrong = 0
	}
	w.wrong++
	w.unlogged++
	w.last = now
	g.order.MoveToBack(e)
	if now.Sub(w.logged) < LogEvery {
		return 0
	}
	log, w.logged, w.unlogged = w.unlogged, now, 0
	return log
}

// Addresses returns the number of remembered addresses.
func (g *Throttle) Addresses() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.order.Len()
}
