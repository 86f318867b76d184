package server

import (
	"container/list"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// firstDelay is the delay before a password is checked, after one wrong password from the same address. It doubles
	// with each wrong password, up to lastDelay. A client with the right password behind an attacker's address waits at
	// most this long.
	firstDelay = 50 * time.Millisecond
	lastDelay  = 2 * time.Second
	// throttleMemory is the time after the latest wrong password when the delay ends.
	throttleMemory = time.Minute
	// maxThrottled bounds the number of remembered addresses. Beyond it, the address with the oldest wrong password is
	// forgotten.
	maxThrottled = 4096
	// throttleLogEvery is the minimum time between two log messages about one address.
	throttleLogEvery = time.Minute
)

// loginThrottle records the addresses that have sent wrong passwords. An IPv6 client usually owns a whole /64, so a /64
// counts as one address.
type loginThrottle struct {
	mu     sync.Mutex
	byAddr map[netip.Prefix]*list.Element // guarded by mu
	order  list.List                      // guarded by mu: of *throttledAddr, ordered by latest wrong password
}

// throttledAddr is an address that has sent wrong passwords.
type throttledAddr struct {
	from     netip.Prefix
	wrong    int       // consecutive wrong passwords, each less than throttleMemory after the one before
	last     time.Time // time of the latest wrong password
	logged   time.Time // time of the latest log message
	unlogged int       // wrong passwords since the latest log message
}

// prefixOf returns the client address that loginThrottle uses, which is a /64 for IPv6. It returns the zero Prefix if a
// is not a TCP address.
func prefixOf(a net.Addr) netip.Prefix {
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

// delay returns the time to wait before a password from this address is checked.
func (g *loginThrottle) delay(from netip.Prefix, now time.Time) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	e := g.byAddr[from]
	if e == nil {
		return 0
	}
	w := e.Value.(*throttledAddr)
	if now.Sub(w.last) >= throttleMemory {
		return 0
	}
	return min(firstDelay<<min(w.wrong-1, 16), lastDelay)
}

// wrong records a wrong password. If a log message is due, it returns the number of wrong passwords since the last
// message, else 0.
func (g *loginThrottle) wrong(from netip.Prefix, now time.Time) (log int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	e := g.byAddr[from]
	if e == nil {
		if g.order.Len() >= maxThrottled {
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
	if now.Sub(w.last) >= throttleMemory {
		w.wrong = 0
	}
	w.wrong++
	w.unlogged++
	w.last = now
	g.order.MoveToBack(e)
	if now.Sub(w.logged) < throttleLogEvery {
		return 0
	}
	log, w.logged, w.unlogged = w.unlogged, now, 0
	return log
}

// addresses returns the number of remembered addresses.
func (g *loginThrottle) addresses() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.order.Len()
}
