package peer

import (
	"context"
	"crypto/ed25519"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// nameServers answers for the name "b" after a delay.
type nameServers struct {
	mu        sync.Mutex
	delay     time.Duration
	addresses []string
	err       error
}

func (s *nameServers) set(delay time.Duration, err error, addresses ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay, s.err, s.addresses = delay, err, addresses
}

func (s *nameServers) use(cfg *Config) {
	cfg.LookupHost = func(ctx context.Context, _ string) ([]string, error) {
		s.mu.Lock()
		delay, addresses, err := s.delay, s.addresses, s.err
		s.mu.Unlock()
		if !sleep(ctx, delay) {
			return nil, ctx.Err()
		}
		return addresses, err
	}
}

// secondServer is the time after which a resolver has the answer of the second name server, if the first one is silent.
const secondServer = 5 * time.Second

var errSilentServers = &net.DNSError{Err: "i/o timeout", IsTimeout: true}

// openNamed starts two nodes, of which a knows b by name.
func openNamed(t *testing.T, s *nameServers) (p *pipes, a, b *node) {
	t.Helper()
	p, keys := newPipes(), testKeys(2)
	return p, openPiped(t, p, keys[0], "192.0.2.1:1", s.use), openPiped(t, p, keys[1], "192.0.2.2:1")
}

func connectsWithin(t *testing.T, a *node, limit time.Duration) {
	t.Helper()
	began := time.Now()
	a.next(t, "connected")
	if took := time.Since(began); took > limit {
		t.Errorf("the connection took %v, want at most %v", took, limit)
	}
}

// Otherwise a cluster whose links have broken for a moment would stay down until all name servers work again.
func TestNodesReconnectWhileNameServersFail(t *testing.T) {
	for name, fail := range map[string]func(*nameServers){
		"the first is silent":     func(s *nameServers) { s.set(secondServer, nil, "192.0.2.2") },
		"all are silent":          func(s *nameServers) { s.set(4*secondServer, errSilentServers) },
		"the search domain fails": func(s *nameServers) { s.set(0, &net.DNSError{Err: "no such host", IsNotFound: true}) },
		"all refuse":              func(s *nameServers) { s.set(0, &net.DNSError{Err: "server misbehaving", IsTemporary: true}) },
	} {
		for _, first := range []string{"this node", "the other node"} {
			t.Run(name+", and "+first+" has dialled", func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := &nameServers{addresses: []string{"2001:db8::2", "192.0.2.2"}}
					p, a, b := openNamed(t, s)
					if first != "this node" {
						if _, err := b.DialSeed(t.Context(), a.addr); err != nil {
							t.Fatal(err)
						}
					}
					a.SetPeer(b.ID(), "b:1")
					a.next(t, "connected")
					for range 3 {
						time.Sleep(7 * time.Second)
						fail(s)
						p.last().tear(p.last().near)
						a.next(t, "disconnected")
						connectsWithin(t, a, 2*headStart)
					}
				})
			})
		}
	}
}

// A node that starts, or whose peer has moved, has no address that works. It needs the answer of the second name server.
func TestASlowLookupIsAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &nameServers{delay: secondServer, addresses: []string{"192.0.2.2"}}
		p, a, b := openNamed(t, s)
		a.SetPeer(b.ID(), "b:1")
		connectsWithin(t, a, secondServer+headStart)

		s.set(secondServer, nil, "192.0.2.3")
		if err := b.Close(); err != nil {
			t.Fatal(err)
		}
		a.next(t, "disconnected")
		openPiped(t, p, testKeys(2)[1], "192.0.2.3:1")
		connectsWithin(t, a, secondServer+2*time.Second)
	})
}

// An orchestrator gives the address of a pod to a node of another cluster. That node would refuse its clients if it were told
// that the address belongs to a member of this one.
func TestAnotherNodeAtARememberedAddressIsNotGreeted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &nameServers{addresses: []string{"192.0.2.2"}}
		p, a, b := openNamed(t, s)
		a.SetPeer(b.ID(), "b:1")
		a.next(t, "connected")
		s.set(secondServer, errSilentServers)
		if err := b.Close(); err != nil {
			t.Fatal(err)
		}
		var greeted atomic.Bool
		openPiped(t, p, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), b.addr, func(cfg *Config) {
			cfg.Check = func(Peer) error { greeted.Store(true); return nil }
		})
		time.Sleep(time.Minute)
		if greeted.Load() {
			t.Fatal("the other node was greeted")
		}
		s.set(0, nil, "192.0.2.2")
		time.Sleep(time.Minute)
		if !greeted.Load() {
			t.Error("the other node was not greeted although the name servers name its address: a lost disk would go unnoticed")
		}
	})
}

// A node has lost its disk, and returns under its name. Only a greeting tells it that it must not begin an empty cluster.
func TestASlowLookupConfirmsAnAddress(t *testing.T) {
	for _, delay := range []time.Duration{2 * headStart, secondServer} {
		synctest.Test(t, func(t *testing.T) {
			s := &nameServers{delay: delay, addresses: []string{"192.0.2.2"}}
			p, a, b := openNamed(t, s)
			a.SetPeer(b.ID(), "b:1")
			connectsWithin(t, a, delay+headStart)
			if err := b.Close(); err != nil {
				t.Fatal(err)
			}
			var greeted atomic.Bool
			openPiped(t, p, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), b.addr, func(cfg *Config) {
				cfg.Check = func(Peer) error { greeted.Store(true); return nil }
			})
			if time.Sleep(delay + 3*time.Second); !greeted.Load() {
				t.Errorf("lookups take %v, and the node was not greeted", delay)
			}
		})
	}
}

// The first addresses of a name accept connections, but belong to this node itself and to a third one.
func TestAnAddressWhoseHandshakeFailsComesLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, a, b := openNamed(t, &nameServers{addresses: []string{"192.0.2.1", "192.0.2.3", "192.0.2.2"}})
		openPiped(t, p, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), "192.0.2.3:1")
		a.SetPeer(b.ID(), "b:1")
		a.next(t, "refused")
		connectsWithin(t, a, 3*time.Second)
	})
}
