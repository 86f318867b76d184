package peer

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
)

// strangers holds the incoming connections of nodes that have not proved yet that they may connect. It bounds their
// number without turning members away: a member needs milliseconds, and only the oldest connections of the address with
// the most are closed.
type strangers struct {
	limit  int
	closed atomic.Uint64 // number of connections closed because of the limit

	mu    sync.Mutex
	conns []stranger // the oldest first; guarded by mu
}

type stranger struct {
	net.Conn
	from netip.Prefix
}

// add adds a connection. If there are too many, it closes another one.
func (s *strangers) add(nc net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) == s.limit {
		s.closed.Add(1)
		i := s.mostFrequent()
		_ = s.conns[i].Close() // its handshake fails
		s.conns = slices.Delete(s.conns, i, i+1)
	}
	s.conns = append(s.conns, stranger{nc, originOf(nc)})
}

// mostFrequent returns the index of the oldest connection of the origin with the most connections. mu is held.
func (s *strangers) mostFrequent() (index int) {
	count, most := map[netip.Prefix]int{}, 0
	for _, c := range s.conns {
		count[c.from]++
	}
	for i, c := range s.conns {
		if count[c.from] > most {
			index, most = i, count[c.from]
		}
	}
	return index
}

// originOf returns the IP address of the other end, or its network of 64 bits for IPv6, in which a machine can choose
// its address. It returns zero for a connection without an IP address.
func originOf(nc net.Conn) netip.Prefix {
	a, err := netip.ParseAddrPort(nc.RemoteAddr().String())
	if err != nil {
		return netip.Prefix{}
	}
	ip := a.Addr().Unmap()
	p, _ := ip.Prefix(min(ip.BitLen(), 64)) // cannot fail with this length
	return p
}

// remove removes a connection that is closed or was accepted.
func (s *strangers) remove(nc net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.conns, func(c stranger) bool { return c.Conn == nc }); i >= 0 {
		s.conns = slices.Delete(s.conns, i, i+1)
	}
}
