package auth

import (
	"container/list"
	"hash/maphash"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// firstDelay is the delay before a password is checked, after one wrong password. It doubles with each wrong password,
	// up to LastDelay. A client with the right password behind an attacker's address waits at most this long.
	firstDelay = 50 * time.Millisecond
	LastDelay  = 2 * time.Second
	// ThrottleMemory is the time after the latest wrong password when the delay ends.
	ThrottleMemory = time.Minute
	// MaxThrottled bounds the number of remembered addresses. Beyond it, the address with the oldest wrong password is
	// forgotten.
	MaxThrottled = 4096
	// maxUsers bounds the names that are told apart at one address. All further ones share a delay.
	maxUsers = 8
	// maxPasswords bounds the remembered wrong passwords for one name at one address.
	maxPasswords = 8
	// LogEvery is the minimum time between two log messages about one address.
	LogEvery = time.Minute
)

// Throttle records wrong passwords, and delays the next ones for the same name from the same address. An IPv6 client usually owns a
// whole /64, so a /64 counts as one address. A name that belongs to no user is treated like any other.
//
// Many programs share the address of a proxy, and one of them may have an old password. It sends the same password again and again,
// which is no guess: the repetition is delayed, but does not delay other passwords.
type Throttle struct {
	mu     sync.Mutex
	seed   maphash.Seed                   // guarded by mu; made with byAddr
	byAddr map[netip.Prefix]*list.Element // guarded by mu
	order  list.List                      // guarded by mu: of *throttledAddr, ordered by latest wrong password
}

// Attempt is a login whose password is about to be checked.
type Attempt struct {
	From           netip.Prefix
	User, Password string
	// Revision changes with the user. A password that was wrong at another revision may be right now.
	Revision uint64
}

// throttledAddr is an address that has sent wrong passwords.
type throttledAddr struct {
	from     netip.Prefix
	users    []throttledUser // at most maxUsers
	others   streak          // wrong passwords for the names that users has no room for
	logged   time.Time       // time of the latest log message
	unlogged int             // wrong passwords since the latest log message
}

// throttledUser holds the wrong passwords for one name from one address.
type throttledUser struct {
	name             uint64   // a hash
	passwords        []uint32 // hashes of the latest guesses, at most maxPasswords
	guesses, repeats streak
}

// streak counts consecutive wrong passwords, each less than ThrottleMemory after the one before.
type streak struct {
	wrong int
	last  time.Time
}

func (s *streak) over(now time.Time) bool { return s.wrong == 0 || now.Sub(s.last) >= ThrottleMemory }

func (s *streak) add(now time.Time) {
	if s.over(now) {
		s.wrong = 0
	}
	s.wrong, s.last = s.wrong+1, now
}

func (s *streak) delay(now time.Time) time.Duration {
	if s.over(now) {
		return 0
	}
	return min(firstDelay<<min(s.wrong-1, 16), LastDelay)
}

// find returns the record of a name, or nil.
func (w *throttledAddr) find(name uint64) *throttledUser {
	for i := range w.users {
		if w.users[i].name == name {
			return &w.users[i]
		}
	}
	return nil
}

// add records a wrong password.
func (w *throttledAddr) add(name uint64, password uint32, now time.Time) {
	w.users = slices.DeleteFunc(w.users, func(u throttledUser) bool { return u.guesses.over(now) && u.repeats.over(now) })
	if w.find(name) == nil && len(w.users) < maxUsers {
		w.users = append(w.users, throttledUser{name: name, guesses: w.others}) // others may include guesses for this name
	}
	switch u := w.find(name); {
	case u == nil:
		w.others.add(now)
	case slices.Contains(u.passwords, password):
		u.repeats.add(now)
	default:
		u.guesses.add(now)
		if len(u.passwords) == maxPasswords {
			u.passwords = slices.Delete(u.passwords, 0, 1)
		}
		u.passwords = append(u.passwords, password)
	}
}

// hash returns the hashes under which an attempt is remembered. g.mu is held.
func (g *Throttle) hash(a Attempt) (name uint64, password uint32) {
	return maphash.String(g.seed, a.User), uint32(maphash.Comparable(g.seed, a))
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

// Delay returns the time to wait before a password is checked. A right password waits as long as a new wrong one; otherwise the
// delay would tell an attacker which one is right.
func (g *Throttle) Delay(a Attempt, now time.Time) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	e := g.byAddr[a.From]
	if e == nil {
		return 0
	}
	w := e.Value.(*throttledAddr)
	name, password := g.hash(a)
	switch u := w.find(name); {
	case u == nil:
		return w.others.delay(now)
	case slices.Contains(u.passwords, password):
		return max(u.guesses.delay(now), u.repeats.delay(now))
	default:
		return u.guesses.delay(now)
	}
}

// Wrong records a wrong password. If a log message is due, it returns the number of wrong passwords from the address since the last
// message, else 0.
func (g *Throttle) Wrong(a Attempt, now time.Time) (log int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	from := a.From
	e := g.byAddr[from]
	if e == nil {
		if g.order.Len() >= MaxThrottled {
			oldest := g.order.Front()
			delete(g.byAddr, oldest.Value.(*throttledAddr).from)
			g.order.Remove(oldest)
		}
		if g.byAddr == nil {
			g.seed, g.byAddr = maphash.MakeSeed(), map[netip.Prefix]*list.Element{}
		}
		e = g.order.PushBack(&throttledAddr{from: from})
		g.byAddr[from] = e
	}
	w := e.Value.(*throttledAddr)
	name, password := g.hash(a)
	w.add(name, password, now)
	w.unlogged++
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
