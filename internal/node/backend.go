package node

import (
	"context"
	"errors"
	"net"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/front/topology"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/store"
)

// backend implements server.Backend for the client sessions.
type backend struct{ node *Node }

var errStopping = errors.New("this node is stopping")

// Submit implements server.Backend.
func (b *backend) Submit(reqs []*request.Request) {
	w, refusal := b.node.worker, stopped
	if w.disk.stalled.Load() {
		refusal = stalledFailure
	} else if w.submitLent(reqs) || w.inbox.requests(reqs) {
		return
	}
	for _, r := range reqs {
		r.End(nil, refusal)
	}
}

// Now implements server.Backend.
func (b *backend) Now() time.Duration { return monotonic() }

// TryRead implements server.Backend.
func (b *backend) TryRead(at time.Duration, r *request.Request) bool {
	return b.node.worker.core.TryRead(at, r)
}

// HasReplica implements server.Backend.
func (b *backend) HasReplica(t uint32) bool { return b.node.worker.core.HasReplica(t) }

// OutOfMemory implements server.Backend.
func (b *backend) OutOfMemory() bool { return b.node.outOfMemory.Load() }

// Slots implements server.Backend.
func (b *backend) Slots() *slot.Map { return b.node.worker.core.Slots() }

// Topology implements server.Backend.
func (b *backend) Topology() (t topology.Topology) {
	t.Nodes = []topology.Node{{ID: b.node.self.String()}}
	_ = b.node.worker.doUnlessStuck(b.node.ctx, func(c *core.Core) { // otherwise the node names only itself
		at := map[ident.NodeID]int{b.node.self: 0}
		for _, m := range c.Membership().Registry().Members() {
			if m.Addresses.Cluster == "" && m.ID != b.node.self {
				continue
			}
			i, known := at[m.ID]
			if !known {
				i = len(t.Nodes)
				at[m.ID] = i
				t.Nodes = append(t.Nodes, topology.Node{})
			}
			host, port := hostAndPort(m.Addresses.Cluster)
			_, peerPort := hostAndPort(m.Addresses.Peer)
			t.Nodes[i] = topology.Node{ID: m.ID.String(), Host: host, Port: port, PeerPort: peerPort, Up: c.Membership().Live(m.ID)}
		}
		owners, follows := c.Locator().SlotOwners()
		for _, o := range owners {
			t.Slots = append(t.Slots, topology.OwnedSlots{Range: o.Slots, Node: at[o.Node], Leads: o.Leads})
		}
		for replica, master := range follows {
			t.Nodes[at[replica]].Master = master.String()
		}
	})
	return t
}

// hostAndPort splits an address of the registry, which is valid or empty.
func hostAndPort(addr string) (host string, port int) {
	host, text, _ := net.SplitHostPort(addr)
	port, _ = strconv.Atoi(text)
	return host, port
}

// ask runs fn on the worker and waits until fn has called done.
func ask[T any](ctx context.Context, w *worker, fn func(c *core.Core, done func(T, error))) (T, error) {
	type answer struct {
		value T
		err   error
	}
	ended := make(chan answer, 1)
	var none T
	if !w.inbox.call(func(c *core.Core) {
		if c == nil {
			ended <- answer{none, errStopping}
			return
		}
		fn(c, func(v T, err error) { ended <- answer{v, err} })
	}) {
		return none, errStopping
	}
	var err error
	select {
	case a := <-ended:
		return a.value, a.err
	case <-ctx.Done():
		err = ctx.Err()
	case <-w.done:
		err = errStopping
	}
	select {
	case a := <-ended: // fn has finished; that may be the reason why the node stops
		return a.value, a.err
	default:
		return none, err
	}
}

// change changes the registry, and waits until the connected nodes know it: their clients may rely on the change at once.
func (b *backend) change(ctx context.Context, change registry.Command, shown func(*registry.Registry) bool) error {
	err := b.changeHere(ctx, change, shown)
	if err == nil {
		b.awaitMembers(ctx)
	}
	return err
}

// changeHere changes the registry. It waits for a second until this node's copy shows the change.
func (b *backend) changeHere(ctx context.Context, change registry.Command, shown func(*registry.Registry) bool) error {
	err := b.propose(ctx, change)
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for err == nil && ctx.Err() == nil {
		changed := false
		b.node.worker.do(ctx, func(c *core.Core) { changed = shown(c.Membership().Registry()) })
		if changed {
			break
		}
		time.Sleep(tickEvery)
	}
	return err
}

// ChangeSettings implements server.Backend.
func (b *backend) ChangeSettings(ctx context.Context, s operator.Settings) error {
	change := registry.ChangeSettings{SplitMultiKey: s.SplitMultiKey, OrderedPipelines: s.OrderedPipelines, NeverSplit: s.NeverSplit}
	change.IndependentPipelines, change.UnorderedPipelines, change.LeaderZones = s.IndependentPipelines, s.UnorderedPipelines, s.LeaderZones
	has := func(now bool, wanted *bool) bool { return wanted == nil || now == *wanted }
	if s.Replicas != 0 {
		change.Replicas = &s.Replicas
	}
	if s.ReplaceAfter != 0 {
		change.ReplaceAfter = &s.ReplaceAfter
	}
	if s.Format != 0 {
		change.Format = &s.Format
	}
	return b.change(ctx, registry.Command{ChangeSettings: &change}, func(r *registry.Registry) bool {
		now := r.Settings()
		return (s.Replicas == 0 || now.Replicas == s.Replicas) && (s.ReplaceAfter == 0 || now.ReplaceAfter == s.ReplaceAfter) &&
			now.Format >= s.Format && has(now.SplitMultiKey, s.SplitMultiKey) && has(now.OrderedPipelines, s.OrderedPipelines) &&
			has(now.NeverSplit, s.NeverSplit) &&
			(s.OrderedPipelines == nil || now.IndependentPipelines == s.IndependentPipelines && now.UnorderedPipelines == s.UnorderedPipelines) &&
			(s.LeaderZones == nil || now.LeaderZones == *s.LeaderZones)
	})
}

// Lookup implements server.Backend.
func (b *backend) Lookup(ctx context.Context, database uint8, key []byte, mode string) (admin.Lookup, error) {
	m := ring.Iterative
	if mode == ring.Recursive.String() {
		m = ring.Recursive
	}
	return ask(ctx, b.node.worker, func(c *core.Core, done func(admin.Lookup, error)) { c.Locator().Lookup(database, key, m, done) })
}

// Ring implements server.Backend.
func (b *backend) Ring(ctx context.Context) (admin.Ring, error) {
	return ask(ctx, b.node.worker, func(c *core.Core, done func(admin.Ring, error)) { done(c.RingInfo(), nil) })
}

// Tablets implements server.Backend.
func (b *backend) Tablets(ctx context.Context) ([]admin.Tablet, error) {
	return ask(ctx, b.node.worker, (*core.Core).TabletInfo)
}

// Status implements server.Backend.
func (b *backend) Status(ctx context.Context) (s admin.Status, err error) {
	w := b.node.worker
	err = w.doUnlessStuck(ctx, func(c *core.Core) { s = c.StatusInfo() })
	if w.disk.stalled.Load() {
		s.Healthy, s.Why = false, append([]string{errStalled.Error() + ". It has closed its connections to the other nodes"}, s.Why...)
	}
	return s, err
}

const leaveProgressEvery = 200 * time.Millisecond

// Leave implements server.Backend.
func (b *backend) Leave(ctx context.Context, progress func(done, total int64)) error {
	w := b.node.worker
	total := 0
	if !w.do(ctx, func(c *core.Core) { total = c.ReplicaCount() }) {
		return errStopping
	}
	ended := make(chan error, 1)
	go func() {
		_, err := ask(ctx, w, func(c *core.Core, done func(struct{}, error)) {
			c.Membership().Leave(func(err error) { done(struct{}{}, err) })
		})
		ended <- err
	}()
	ticker := time.NewTicker(leaveProgressEvery)
	defer ticker.Stop()
	for {
		select {
		case err := <-ended:
			return err
		case <-ticker.C:
			left := total
			w.do(ctx, func(c *core.Core) { left = c.ReplicaCount() })
			progress(int64(max(total-left, 0)), int64(total))
		}
	}
}

// Remove implements server.Backend.
func (b *backend) Remove(ctx context.Context, wish operator.Removal) (string, error) {
	return ask(ctx, b.node.worker, func(c *core.Core, done func(string, error)) { c.Remedies().Remove(core.Removal(wish), done) })
}

// Split implements server.Backend.
func (b *backend) Split(ctx context.Context, tablet uint32, dryRun bool) (admin.Split, error) {
	return ask(ctx, b.node.worker, func(c *core.Core, done func(admin.Split, error)) { c.Split(tablet, dryRun, done) })
}

// Recover implements server.Backend.
func (b *backend) Recover(ctx context.Context, tablet uint32, dryRun bool) (admin.Restart, error) {
	return ask(ctx, b.node.worker, func(c *core.Core, done func(admin.Restart, error)) { c.Remedies().RestartTablet(tablet, dryRun, done) })
}

// Identity implements server.Backend.
func (b *backend) Identity() server.Identity {
	n := b.node
	return server.Identity{
		NodeID: n.self.String(), Version: n.build.Version, Addr: n.addrs.RESP, PeerAddr: n.addrs.Peer, HTTPAddr: n.addrs.HTTP, ClusterAddr: n.addrs.Cluster,
		Zone: n.cfg.Zone, Started: n.started, Dir: n.cfg.Dir,
	}
}

// Metrics implements server.Backend.
func (b *backend) Metrics() server.NodeMetrics {
	n := b.node
	m := n.storeSize.Get(b.Now(), func() store.Metrics {
		m, err := n.store.Metrics()
		if err != nil {
			n.log.Warn("the store's figures cannot be read", "error", err)
		}
		return m
	})
	f := server.NodeMetrics{
		StoreBytes: m.DiskBytes, DiskFree: m.DiskFreeBytes, MaxMemory: uint64(n.cfg.Memory),
	}
	_ = n.worker.doUnlessStuck(n.ctx, func(c *core.Core) { // otherwise these figures are 0
		f.ClusterID = c.Membership().Cluster().String()
		if reg := c.Membership().Registry(); reg != nil {
			f.Replicas = reg.Settings().Replicas
		}
		figures := c.Metrics()
		f.Members, f.Voters, f.Leads, f.Holds = figures.Members, figures.Voters, figures.Leads, figures.Holds
		f.DataBytes, f.EvictedKeys = figures.DataBytes, figures.Evicted
		f.ExpiredKeys, f.KeysFound, f.KeysMissed = figures.Expired, figures.Found, figures.Missed
		if err := c.Err(); err != nil {
			f.Fault = err.Error()
		}
	})
	return f
}
