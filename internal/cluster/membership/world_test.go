package membership

import (
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/eventlog"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// world is a cluster of memberships without tablets. A frame arrives after one tick. The first running node leads the
// system group, and applies each change of the registry at once.
type world struct {
	t        *testing.T
	now      time.Duration
	registry *registry.Registry
	nodes    []*node
}

// node is a machine with the membership of its process, which is nil while none runs.
type node struct {
	*Membership
	w     *world
	cfg   Config
	id    ident.NodeID
	store *memstore.Store
	inbox []frame
	holds bool           // it still has replicas to hand over
	cut   map[*node]bool // nodes that it cannot reach
	links map[*node]bool // connected nodes
	ended error          // why the last process stopped by itself
}

type frame struct {
	from *node
	data []byte
}

const (
	tick  = 10 * time.Millisecond
	epoch = int64(1_700_000_000_000)
)

// newWorld returns a cluster of n nodes that are up.
func newWorld(t *testing.T, n int) *world {
	t.Helper()
	w := &world{t: t, now: time.Hour}
	first := w.add()
	reg, err := first.cfg.NewRegistry(registry.Init{Cluster: ident.ClusterID{1}, Settings: registry.Settings{
		Replicas: 3, Tablets: 16, ReplaceAfter: time.Minute, Format: registry.Format,
	}}, epoch)
	if err != nil {
		t.Fatal(err)
	}
	w.registry = reg
	first.write(&kv.Write{State: []kv.Op{registry.Stored(registry.GroupKey, reg.Encode())}})
	first.start()
	for range n - 1 {
		w.add().start()
	}
	w.until("all nodes up", func() bool {
		return !slices.ContainsFunc(w.nodes, func(n *node) bool { return n.Joined() != nil || len(n.Members()) != len(w.nodes) })
	})
	return w
}

// add returns a new machine.
func (w *world) add() *node {
	seed := sha256.Sum256([]byte{byte(len(w.nodes))})
	key := ed25519.NewKeyFromSeed(seed[:]).Public().(ed25519.PublicKey)
	i := len(w.nodes)
	n := &node{w: w, id: ident.NodeOf(key), store: memstore.New(), cut: map[*node]bool{}, cfg: Config{
		Key: key, Boot: 1 << BootBits, Weight: 1, Tokens: placement.MinTokens, Ring: ring.Local(), Seeded: i > 0,
		Addresses: registry.Addresses{RESP: fmt.Sprintf("10.0.0.%d:6379", i+1), Peer: fmt.Sprintf("10.0.0.%d:16379", i+1)},
	}}
	n.cfg.Ring.Successors, n.cfg.Ring.MaxSuccessors = 8, 32
	w.nodes = append(w.nodes, n)
	return n
}

// start starts a process with the next boot.
func (n *node) start() {
	n.w.t.Helper()
	n.cfg.Boot += 1 << BootBits
	n.cfg.Seed++
	m, err := New(n.cfg, n.store, wire.NewOutbox(), &eventlog.Log{}, n.w.now)
	if err != nil {
		n.w.t.Fatal(err)
	}
	n.Membership, n.links, n.ended = m, map[*node]bool{}, nil
}

// stop ends the process, and the others notice.
func (n *node) stop() {
	for _, o := range n.w.nodes {
		if n.links[o] {
			n.disconnect(o)
		}
	}
	n.Membership, n.inbox = nil, nil
}

func (n *node) disconnect(o *node) {
	delete(n.links, o)
	delete(o.links, n)
	n.PeerDown(o.id)
	o.PeerDown(n.id)
}

// split partitions a node from all others, or ends the partition.
func (w *world) split(n *node, cut bool) {
	for _, o := range w.nodes {
		n.cut[o], o.cut[n] = cut, cut
		if cut && n.links[o] {
			n.disconnect(o)
		}
	}
}

// connect opens the missing connections of a node.
func (n *node) connect() {
	for _, o := range n.w.nodes {
		if o == n || o.Membership == nil || n.cut[o] || n.links[o] ||
			o.CheckPeer(n.id, n.Cluster(), n.Process()) != nil || n.CheckPeer(o.id, o.Cluster(), o.Process()) != nil {
			continue
		}
		n.links[o], o.links[n] = true, true
		n.PeerUp(o.id, o.Process(), epoch, !o.Cluster().IsZero())
		o.PeerUp(n.id, n.Process(), epoch, !n.Cluster().IsZero())
	}
}

func (n *node) write(w *kv.Write) {
	p, err := n.store.Apply(w, true)
	if err = errors.Join(err, p.Wait()); err != nil {
		n.w.t.Fatal(err)
	}
}

// leader returns the node that leads the system group.
func (w *world) leader() *node {
	return w.nodes[slices.IndexFunc(w.nodes, func(n *node) bool { return n.Membership != nil })]
}

// change applies a change of the registry for a node.
func (w *world) change(n *node, e Change) {
	l := w.leader()
	if n != l && !n.links[l] {
		e.Done(errors.New("the system group is out of reach"))
		return
	}
	next := w.registry.Clone()
	res := next.Apply(e.Command, epoch+w.now.Milliseconds())
	w.registry = next
	l.Adopt(next)
	n.FetchChanged(l.id, l.Registry().Revision())
	e.Done(res.Err())
}

// turn runs one tick of a node.
func (n *node) turn() {
	n.At(n.w.now)
	n.connect()
	inbox := n.inbox
	n.inbox = nil
	for _, f := range inbox {
		if !n.links[f.from] || !n.Hear(f.from.id, wire.SyncedWrites(f.data)) {
			continue
		}
		if err := wire.Each(f.data, func(m any) error { n.Receive(f.from.id, m); return nil }); err != nil {
			n.w.t.Fatal(err)
		}
	}
	if n.Leaving() {
		n.TickLeave(n.holds)
	}
	n.Tick(n == n.w.leader())
	if n.Registry() != nil && n.StatusDue() {
		n.SendStatus(&wire.NodeStatus{Wall: epoch})
	}
	for e := range n.Events() {
		switch e := e.(type) {
		case Change:
			n.w.change(n, e)
		case Stopped:
			n.ended = e.Err
		}
	}
	var w kv.Write
	n.Write(&w, false)
	n.write(&w)
	n.BeginSync()
	n.Persisted()
	send := func(to ident.NodeID, data []byte) {
		for _, o := range n.w.nodes {
			if o.id == to && n.links[o] {
				o.inbox = append(o.inbox, frame{n, slices.Clone(data)})
			}
		}
	}
	n.out.BeforeSync(send)
	n.out.AfterSync(send)
	if n.ended != nil {
		n.stop()
	}
}

// run advances the time.
func (w *world) run(d time.Duration) {
	for end := w.now + d; w.now < end; {
		w.now += tick
		for _, n := range w.nodes {
			if n.Membership != nil {
				n.turn()
			}
		}
	}
}

// until advances the time until cond holds. It fails the test after a minute.
func (w *world) until(what string, cond func() bool) {
	w.t.Helper()
	for end := w.now + time.Minute; !cond(); w.run(tick) {
		if w.now > end {
			w.t.Fatalf("still waiting for: %s", what)
		}
	}
}

// state returns a node's state in the registry.
func (w *world) state(n *node) registry.State {
	m, _ := w.registry.Member(n.id)
	return m.State
}
