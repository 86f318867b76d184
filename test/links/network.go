package links

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"
)

// Link is the state of one direction between two nodes. The zero value has no faults.
type Link struct {
	// Cut: nothing is delivered.
	Cut bool
	// Delay is the fixed delay, and Jitter the upper bound of the random delay added to it.
	Delay, Jitter time.Duration
	// Loss is the number of chunks in a thousand that are lost and sent again. A lost chunk arrives later by
	// Retransmit, by three times that after a second loss, and so on. All later chunks wait for it.
	Loss       int
	Retransmit time.Duration
	// Rate is the bandwidth in bytes a second; 0 means unlimited.
	Rate int64
}

// String describes the state for people.
func (l Link) String() string {
	switch {
	case l.Cut:
		return "cut"
	case l.Loss > 0:
		return fmt.Sprintf("%d in 1000 lost (%s), %s+%s late", l.Loss, l.Retransmit, l.Delay, l.Jitter)
	}
	return fmt.Sprintf("%s+%s late", l.Delay, l.Jitter)
}

// Stats counts the events of a Network.
type Stats struct {
	Connections int64 // dialled by nodes
	Unknown     int64 // connections of other processes
	Broken      int64 // connections reset by Break
	Lost        int64 // chunks lost at least once
	Bytes       int64 // delivered
}

// Network carries the connections between nodes. Create one with New.
type Network struct {
	nodeOf func(socket uint64) (name string, ok bool)

	mu        sync.Mutex
	rng       *rand.Rand               // guarded by mu
	links     map[[2]string]Link       // guarded by mu; keys are from, to; a missing link has no faults
	changed   chan struct{}            // guarded by mu; closed and replaced when links change
	conns     map[*connection]struct{} // guarded by mu
	listeners []net.Listener           // guarded by mu
	pending   map[net.Conn]struct{}    // guarded by mu; accepted, but not forwarded yet
	stats     Stats                    // guarded by mu
	closed    chan struct{}
	running   sync.WaitGroup
}

// New returns a network without nodes. It calls nodeOf for each connection, to get the name of the node whose process has
// the dialling socket, which is given by its inode; see Owns. The seed determines which chunks are lost.
func New(seed uint64, nodeOf func(socket uint64) (name string, ok bool)) *Network {
	return &Network{
		nodeOf: nodeOf, rng: rand.New(rand.NewPCG(seed, 0)), links: map[[2]string]Link{}, changed: make(chan struct{}),
		conns: map[*connection]struct{}{}, pending: map[net.Conn]struct{}{}, closed: make(chan struct{}),
	}
}

// Attach accepts connections at the advertised address told and forwards them to the node name, which listens at real.
func (n *Network) Attach(name, told, real string) error {
	l, err := net.Listen("tcp", told)
	if err != nil {
		return fmt.Errorf("attach %s: %w", name, err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.isClosed() {
		return errors.Join(net.ErrClosed, l.Close())
	}
	n.listeners = append(n.listeners, l)
	n.running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return // closed
			}
			n.running.Go(func() { n.take(conn.(*net.TCPConn), name, real) })
		}
	})
	return nil
}

// take identifies the dialling node and forwards the connection as soon as neither direction is cut.
func (n *Network) take(in *net.TCPConn, to, real string) {
	n.mu.Lock()
	if n.isClosed() {
		n.mu.Unlock()
		_ = in.Close() // the network is closed
		return
	}
	n.pending[in] = struct{}{}
	n.stats.Connections++
	n.mu.Unlock()

	out, from, err := n.connect(in, to, real)
	n.mu.Lock()
	delete(n.pending, in)
	if err != nil || n.isClosed() {
		n.mu.Unlock()
		reset(in)
		if out != nil {
			reset(out)
		}
		return
	}
	c := newConnection(n, from, to, in, out)
	n.conns[c] = struct{}{}
	n.mu.Unlock()
	c.run()
	n.mu.Lock()
	delete(n.conns, c)
	n.mu.Unlock()
}

func (n *Network) connect(in *net.TCPConn, to, real string) (out *net.TCPConn, from string, err error) {
	socket, err := dialledBy(in)
	if err != nil {
		return nil, "", err
	}
	from, ok := n.nodeOf(socket)
	if !ok {
		n.mu.Lock()
		n.stats.Unknown++
		n.mu.Unlock()
		return nil, "", errors.New("no node has dialled this connection")
	}
	// The TCP handshake needs both directions.
	if !n.await(from, to) || !n.await(to, from) {
		return nil, "", net.ErrClosed
	}
	conn, err := net.DialTimeout("tcp", real, time.Second)
	if err != nil {
		return nil, "", err
	}
	return conn.(*net.TCPConn), from, nil
}

// await waits until the direction is not cut. It returns false if the network is closed first.
func (n *Network) await(from, to string) bool {
	for {
		link, changed := n.link(from, to)
		if !link.Cut {
			return !n.isClosed()
		}
		select {
		case <-changed:
		case <-n.closed:
			return false
		}
	}
}

func (n *Network) link(from, to string) (Link, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.links[[2]string{from, to}], n.changed
}

// late draws a random delay for a chunk.
func (n *Network) late(from, to string) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.links[[2]string{from, to}]
	d := l.Delay
	if l.Jitter > 0 {
		d += time.Duration(n.rng.Int64N(int64(l.Jitter)))
	}
	if l.Loss > 0 && n.rng.IntN(1000) < l.Loss {
		n.stats.Lost++
		again := l.Retransmit
		for d += again; n.rng.IntN(1000) < l.Loss && again < 16*l.Retransmit; d += again {
			again *= 2
		}
	}
	return d
}

// Set changes several directions at once.
func (n *Network) Set(links map[[2]string]Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for pair, l := range links {
		if l == (Link{}) {
			delete(n.links, pair)
		} else {
			n.links[pair] = l
		}
	}
	close(n.changed)
	n.changed = make(chan struct{})
}

// Heal removes all faults.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.links)
	close(n.changed)
	n.changed = make(chan struct{})
}

// Break resets the connections between two nodes. Undelivered data is lost.
func (n *Network) Break(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.from == a && c.to == b || c.from == b && c.to == a {
			n.stats.Broken++
			c.reset()
		}
	}
}

// Stats returns the current counts.
func (n *Network) Stats() Stats {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.stats
}

// Close resets all connections and waits until all goroutines have ended.
func (n *Network) Close() error {
	n.mu.Lock()
	var errs []error
	if !n.isClosed() {
		close(n.closed)
		for _, l := range n.listeners {
			errs = append(errs, l.Close())
		}
		for c := range n.conns {
			c.reset()
		}
		for conn := range n.pending {
			_ = conn.Close() // unblocks its reader; the error does not matter
		}
	}
	n.mu.Unlock()
	n.running.Wait()
	return errors.Join(errs...)
}

func (n *Network) isClosed() bool {
	select {
	case <-n.closed:
		return true
	default:
		return false
	}
}
