package peer

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
)

// Transport connects this node with the other nodes.
type Transport struct {
	cfg     Config
	id      ident.NodeID
	tls     *tls.Config
	handler Handler
	log     *slog.Logger
	// instance distinguishes this process from earlier ones with the same identity.
	instance uint64
	// start is the origin of all times in nanoseconds.
	start time.Time

	// ctx ends with the Transport; then its cause is ErrClosed.
	ctx       context.Context
	cancel    context.CancelCauseFunc
	wg        sync.WaitGroup
	strangers strangers
	names     names
	counters  counters
	refusals  refusalLog
	suspended atomic.Bool // see Suspend

	// live holds the connections for Send. The map is immutable, so that Send needs no lock. It is replaced under mu.
	live atomic.Pointer[map[ident.NodeID]*conn]
	// published gets a value when a connection is added to live.
	published chan struct{}
	// distant holds the nodes of SetDistant. The map is immutable.
	distant atomic.Pointer[map[ident.NodeID]bool]

	mu sync.Mutex
	// All below is guarded by mu.
	closed  bool
	links   map[ident.NodeID]*link
	tickets uint64 // number of connections accepted as the junior
}

// Open starts a Transport, which accepts connections. The caller must call Close.
func Open(cfg Config) (*Transport, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("open peer transport: %w", err)
	}
	cfg = cfg.withDefaults()
	security, err := tlsConfig(cfg.Identity)
	if err != nil {
		return nil, fmt.Errorf("open peer transport: %w", err)
	}
	t := &Transport{
		cfg: cfg, tls: security, handler: cfg.Handler, log: cfg.Logger, start: time.Now(),
		id:        ident.NodeOf(cfg.Identity.Public().(ed25519.PublicKey)),
		strangers: strangers{limit: cfg.MaxStrangers},
		links:     map[ident.NodeID]*link{},
		published: make(chan struct{}, 1),
	}
	var b [8]byte
	rand.Read(b[:]) // never returns an error
	t.instance = binary.BigEndian.Uint64(b[:])
	t.live.Store(&map[ident.NodeID]*conn{})
	t.SetDistant(nil)
	t.ctx, t.cancel = context.WithCancelCause(context.Background())
	t.wg.Go(t.accept)
	t.wg.Go(t.sendKeepalives)
	return t, nil
}

// ID returns the identifier of this node.
func (t *Transport) ID() ident.NodeID { return t.id }

// Addr returns the address of the listener.
func (t *Transport) Addr() net.Addr { return t.cfg.Listener.Addr() }

// Send queues a copy of payload for a node and never blocks. It returns ErrNoConnection, ErrQueueFull, ErrTooLarge or
// ErrSelf. Nil does not mean that the payload will arrive.
func (t *Transport) Send(to ident.NodeID, payload []byte) error {
	return t.send(to, links.Short, payload, true)
}

// SendIn is like Send for any lane.
func (t *Transport) SendIn(lane links.Lane, to ident.NodeID, payload []byte) error {
	return t.send(to, lane, payload, true)
}

// SendInOrder is like Send, but the frames of Send may pass a long payload. The payloads of SendInOrder keep their order among
// themselves. Calls for one node must not overlap.
func (t *Transport) SendInOrder(to ident.NodeID, payload []byte) error {
	return t.send(to, inOrder, payload, true)
}

// SendBackground is like Send, but causes no pings on the connection to a distant node; see SetDistant.
func (t *Transport) SendBackground(to ident.NodeID, payload []byte) error {
	return t.send(to, links.Short, payload, false)
}

func (t *Transport) send(to ident.NodeID, lane links.Lane, payload []byte, watch bool) error {
	if len(payload) > t.cfg.MaxFrame {
		return ErrTooLarge
	}
	c := (*t.live.Load())[to]
	switch {
	case c != nil:
		if watch {
			c.watch.used.Store(true)
		}
		var err error
		switch lane {
		case links.Short:
			err = c.out.add(payload, t.cfg.MaxQueue)
		case inOrder:
			err = c.out.addInOrder(payload, t.cfg.MaxQueue)
		default:
			err = c.out.addTo(lane, payload, t.cfg.MaxQueue)
		}
		if err == ErrQueueFull {
			c.stats.queueFull.Add(1)
		}
		return err
	case to == t.id:
		return ErrSelf
	case t.ctx.Err() != nil:
		return ErrClosed
	default:
		return ErrNoConnection
	}
}

// Peers returns all connected nodes, ordered by id.
func (t *Transport) Peers() []Peer {
	live := *t.live.Load()
	peers := make([]Peer, 0, len(live))
	for _, c := range live {
		peers = append(peers, c.peer)
	}
	slices.SortFunc(peers, func(a, b Peer) int { return a.ID.Compare(b.ID) })
	return peers
}

// Close ends all connections and returns when all goroutines have ended; no callback follows. Waiting frames are not
// sent.
func (t *Transport) Close() error {
	t.mu.Lock()
	first := !t.closed
	t.closed = true
	var held []*conn
	for _, l := range t.links {
		if l.conn != nil {
			held = append(held, l.conn)
		}
	}
	t.mu.Unlock()
	var err error
	if first {
		t.cancel(ErrClosed)
		if err = t.cfg.Listener.Close(); errors.Is(err, net.ErrClosed) {
			err = nil
		}
	}
	for _, c := range held {
		c.close(ErrClosed)
	}
	t.wg.Wait()
	if err != nil {
		return fmt.Errorf("close peer listener: %w", err)
	}
	return nil
}

// accept accepts connections and starts a goroutine for each handshake.
func (t *Transport) accept() {
	wait := backoff{least: t.cfg.BackoffMin, most: t.cfg.BackoffMax}
	for {
		nc, err := t.cfg.Listener.Accept()
		switch {
		case t.ctx.Err() != nil:
			if err == nil {
				_ = nc.Close() // arrived during Close
			}
			return
		case errors.Is(err, net.ErrClosed):
			t.log.Error("peer listener was closed", "error", err)
			return
		case err != nil:
			t.log.Warn("cannot accept peers", "error", err)
			if !sleep(t.ctx, wait.next()) {
				return
			}
			continue
		}
		wait.reset()
		nc = t.cfg.Loop.Adopt(nc)
		t.strangers.add(nc)
		t.wg.Go(func() { t.handleIncoming(nc) })
	}
}

// handleIncoming performs the handshake of an incoming connection.
func (t *Transport) handleIncoming(nc net.Conn) {
	defer t.strangers.remove(nc)
	if _, err := t.handshake(t.ctx, nc, acceptor, target{}); err != nil && t.ctx.Err() == nil {
		t.reportFailure(nc.RemoteAddr().String(), err)
	}
}

// reportFailure counts, logs and reports a failed handshake.
func (t *Transport) reportFailure(addr string, err error) {
	if _, ok := errors.AsType[*duplicateError](err); ok {
		return // another connection to the same node is in use
	}
	refusal, ok := errors.AsType[*RefusedError](err)
	if !ok {
		t.counters.failed.Add(1)
		t.log.Debug("peer handshake failed", "addr", addr, "error", err)
		return
	}
	t.counters.refused.Add(1)
	level := slog.LevelDebug
	if t.refusals.record(refusal) {
		level = slog.LevelWarn
	}
	t.log.Log(t.ctx, level, "peer refused", "addr", addr, "node", refusal.ID, "by_peer", refusal.ByPeer,
		"reason", refusal.Reason)
	t.handler.Refused(addr, refusal.ID, refusal)
}

// publish makes the connection available to Send. It returns false if the connection has already ended.
func (t *Transport) publish(c *conn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.isClosed() {
		return false
	}
	c.since.Store(t.nanos())
	live := maps.Clone(*t.live.Load())
	live[c.peer.ID] = c
	t.live.Store(&live)
	c.stats.connects.Add(1)
	select {
	case t.published <- struct{}{}:
	default:
	}
	return true
}

// retract reverses publish.
func (t *Transport) retract(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	live := maps.Clone(*t.live.Load())
	delete(live, c.peer.ID)
	t.live.Store(&live)
}

// nanos returns the time since the Transport was opened, on the monotonic clock. It is never 0.
func (t *Transport) nanos() int64 { return int64(time.Since(t.start)) + 1 }

// refusalLog decides which refusals are worth a warning. It remembers the last one for each node, so that a node that
// retries every second does not fill the log. When it is full, it is cleared. A stranger can take a new identity for
// each attempt, so the number of warnings is limited, too.
type refusalLog struct {
	mu    sync.Mutex
	last  map[ident.NodeID]string // guarded by mu
	since time.Time               // guarded by mu: start of the current refusalPeriod
	count int                     // guarded by mu: warnings since then
}

const (
	maxRefusals   = 256 // of the remembered refusals, and of the warnings in one refusalPeriod
	refusalPeriod = 10 * time.Minute
)

// record remembers the refusal of a node and reports whether to log it as a warning: it differs from the node's last one,
// and this refusalPeriod has fewer than maxRefusals warnings.
func (r *refusalLog) record(e *RefusedError) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	text := e.Error()
	if r.last[e.ID] == text {
		return false
	}
	if now := time.Now(); now.Sub(r.since) >= refusalPeriod {
		r.since, r.count = now, 0
	}
	if r.count == maxRefusals {
		return false
	}
	r.count++
	if r.last == nil || len(r.last) >= maxRefusals {
		r.last = map[ident.NodeID]string{}
	}
	r.last[e.ID] = text
	return true
}
