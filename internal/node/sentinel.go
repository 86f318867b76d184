package node

import (
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/quorddb/quord/internal/cluster/failover"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/sentinel"
	"github.com/quorddb/quord/internal/front/server"
)

// sentinelHost gives the choice of the master to the node's Sentinel and to its server. It also knows of a hanging disk, which
// the core cannot report.
type sentinelHost struct {
	node *Node
	addr string // the advertised address of the Sentinel, or ""

	mu       sync.Mutex
	state    *failover.State  // guarded by mu; nil until the core has told one
	sentinel *sentinel.Server // guarded by mu; nil unless it runs
	listener net.Listener     // guarded by mu
}

// config returns the Sentinel's part of the configuration of the core.
func (h *sentinelHost) config(l listeners) core.Sentinel {
	if l.sentinel == nil {
		return core.Sentinel{}
	}
	cfg := &h.node.cfg
	return core.Sentinel{Addr: cfg.Advertised(l.sentinel.addr.String()), FailoverAddr: cfg.Advertised(l.failover.addr.String()), Changed: h.changed}
}

// start accepts the clients of the Sentinel, and those that it sends to this node.
func (h *sentinelHost) start(l listeners, maxClients int) error {
	n := h.node
	if l.sentinel == nil {
		return nil
	}
	if err := n.accept(l.failover, n.server.Load().ServeFailover); err != nil {
		return err
	}
	listener, err := l.sentinel.listen()
	if err != nil {
		return err
	}
	s := sentinel.New(sentinel.Config{
		Self: n.self, Names: n.cfg.SentinelNames, MaxClients: maxClients, RedisVersion: n.server.Load().RedisVersion, Gate: n.tls.gate, Log: n.log,
	})
	h.mu.Lock()
	h.sentinel, h.listener = s, listener
	h.mu.Unlock()
	h.publish()
	n.spawn(func() { s.Serve(listener) })
	return nil
}

// changed implements core.Sentinel.Changed.
func (h *sentinelHost) changed(state *failover.State) {
	h.mu.Lock()
	before := h.state
	h.state = state
	h.mu.Unlock()
	switch {
	case before != nil && before.Serving && !state.Serving:
		h.node.log.Warn("this node cannot serve: it closes the connections at --sentinel-addr and --failover-addr; /servingz tells why")
	case state.Master.Addr != "" && (before == nil || before.Master.Addr != state.Master.Addr):
		h.node.log.Info("the Sentinel names a master", "address", state.Master.Addr, "epoch", state.Epoch)
	}
	h.publish()
}

// publish tells the Sentinel and the server the present state.
func (h *sentinelHost) publish() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sentinel == nil {
		return
	}
	n, state := h.node, h.state
	if state == nil || n.worker.disk.stalled.Load() {
		state = &failover.State{}
	}
	standing := server.Standing{Serving: state.Serving}
	if state.Master.ID != n.self {
		standing.Master = state.Master.Addr
	}
	n.server.Load().SetStanding(standing) // first, because the Sentinel sends clients there
	h.sentinel.Update(state)
}

// stop ends the Sentinel, if it runs.
func (h *sentinelHost) stop() {
	h.mu.Lock()
	s, listener := h.sentinel, h.listener
	h.sentinel = nil
	h.mu.Unlock()
	if s != nil {
		listener.Close() //nolint:errcheck // nothing is lost
		s.Close()
	}
}

// serving returns nil if clients should use this node now, or the reason why not.
func (n *Node) serving() error { return n.fitForClients((*core.Core).Serving) }

// leading is like serving, but the node must also lead a tablet.
func (n *Node) leading() error { return n.fitForClients((*core.Core).Leading) }

// leadingWithRoom is like leading, but half of the connections must be free. A load balancer may send many before its next check.
func (n *Node) leadingWithRoom() error {
	if err := n.leading(); err != nil {
		return err
	}
	if m := n.server.Load().Metrics(); 2*m.Connections > m.MaxConnections {
		return fmt.Errorf("it leads, but has %d of its %d connections (--max-clients)", m.Connections, m.MaxConnections)
	}
	return nil
}

// fitForClients returns the result of a check of the core, unless the node does not listen or its disk hangs.
func (n *Node) fitForClients(check func(*core.Core) error) error {
	if !n.listening.Load() {
		return errNotListening
	}
	err := errStopping
	stuck := n.worker.doUnlessStuck(n.ctx, func(c *core.Core) { err = check(c) })
	if errors.Is(stuck, errStalled) || n.worker.disk.stalled.Load() {
		return errStalled
	}
	return err
}

// splitClients divides the connections that a node may have between its server and its Sentinel, which gets a third.
func splitClients(files uint64, wanted int, hasSentinel bool) (clients, ofSentinel int) {
	if !hasSentinel {
		_, clients = splitFiles(files, wanted)
		return clients, 0
	}
	_, all := splitFiles(files, wanted+wanted/2)
	return all - all/3, max(all/3, minSentinelClients)
}

// minSentinelClients is the least limit of a Sentinel's connections. They fit into reservedFiles.
const minSentinelClients = 16
