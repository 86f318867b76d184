package sim

import (
	"context"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
)

// Scale measures what the size of a cluster costs. The cluster has three zones, no clients, and the defaults of quord serve.
// It idles, a node joins, a node loses its power, and then the rest of that node's zone does.
type Scale struct {
	Seed   uint64
	Nodes  int
	Format uint32
	// CPU returns the processor time that this program has used, and Heap the size of its live objects. Both may be nil.
	CPU  func() time.Duration
	Heap func() uint64
}

// ScaleResult holds the measurements of one size.
type ScaleResult struct {
	Nodes         int    `json:"nodes"`
	Format        uint32 `json:"format"`
	Tablets       int    `json:"tablets"`
	RegistryBytes int    `json:"registry_bytes"`
	Idle          Idle   `json:"idle"`
	// MemoryBytes is the heap of a node's core: without its store, its connections and its clients.
	MemoryBytes uint64 `json:"memory_bytes"`
	Join        Change `json:"join"`
	Death       Change `json:"death"`
	Zone        Change `json:"zone"`
}

// Idle describes the mean node of an idle cluster. It sends and receives at the same rates, which are per second.
type Idle struct {
	Connections float64 `json:"connections"`
	// Watched counts the connections with pings.
	Watched float64 `json:"watched"`
	// Frames and Bytes include the pings and pongs, which are calculated from Watched, and the header of each frame.
	Frames       float64 `json:"frames"`
	Bytes        float64 `json:"bytes"`
	Statuses     float64 `json:"statuses"`
	RingMessages float64 `json:"ring_messages"`
	Ticks        float64 `json:"ticks"`
	// CPUMicros is the processor time of the simulation, for one node and one virtual second.
	CPUMicros float64 `json:"cpu_micros"`
}

// Change describes a change of the members. Times are virtual seconds from its beginning.
type Change struct {
	// Served is when the new node is ready, or when all tablets have a leader again.
	Served float64 `json:"served"`
	// Noticed is when all nodes have connected to the new node, or have closed their connections to the lost ones.
	Noticed float64 `json:"noticed"`
	// Recorded is when the registries of all nodes show the change.
	Recorded float64 `json:"recorded"`
	// Bytes are those that all nodes have sent until the last of these times and afterglow more, without pings and pongs.
	// Idle nodes would have sent IdleBytes of them.
	Bytes     uint64 `json:"bytes"`
	IdleBytes uint64 `json:"idle_bytes"`
	// RegistryBytes are the part of Bytes for the registry and its changes. WholeRegistries counts the whole ones.
	RegistryBytes   uint64 `json:"registry_bytes"`
	WholeRegistries uint64 `json:"whole_registries"`
}

const (
	restAfter = 10 * time.Second // until the ring of a large cluster rests
	idleFor   = 4 * time.Second
	afterglow = time.Second
	pollEvery = 20 * time.Millisecond
	// scaleLimit bounds the wait for each step of a measurement.
	scaleLimit = 5 * time.Minute

	// Of package peer: each side of a watched connection sends a ping or a pong five times a second.
	pingsPerSecond, pingBytes, frameHeader = 5, 12, 4
)

// scaleRun is a measurement under way.
type scaleRun struct {
	Scale
	ctx context.Context //nolint:containedctx // it lives for one call of Run
	w   *World
	// idleRate is the bytes of all idle nodes in a second.
	idleRate float64
}

// maxScaleNodes bounds a measurement, whose time and memory grow with the square of the nodes.
const maxScaleNodes = 1000

// Validate returns an error if the number of nodes is out of range.
func (s Scale) Validate() error {
	if s.Nodes < 9 || s.Nodes > maxScaleNodes {
		return fmt.Errorf("%d nodes: want 9 to %d", s.Nodes, maxScaleNodes)
	}
	return nil
}

// Run measures one cluster. Equal values give equal results, apart from processor time and memory.
func (s Scale) Run(ctx context.Context) (res ScaleResult, err error) {
	if err := s.Validate(); err != nil {
		return res, err
	}
	defaults := registry.DefaultSettings()
	w := New(Config{
		Seed: s.Seed, Format: s.Format, Zones: 3, Tokens: 64, ReplaceAfter: defaults.ReplaceAfter, Quiet: true, Unchecked: true,
		Tablets: 1 << bits.Len(uint(2*s.Nodes-1)), // leaders split until there are two for each node
		Adjust:  func(_ *Machine, c *core.Config) { c.Ring, c.Settle = ring.LAN(), 0 },
	})
	r := &scaleRun{Scale: s, ctx: ctx, w: w}
	if _, err := w.FoundMany(s.Nodes); err != nil {
		return res, err
	}
	if err := r.settle(); err != nil {
		return res, err
	}
	res = ScaleResult{Nodes: s.Nodes, Format: w.cfg.Format, Tablets: w.cfg.Tablets, Idle: r.idle()}
	res.RegistryBytes = len(w.machines[0].Core().Membership().Registry().Encode())
	if res.Join, err = r.join(); err != nil {
		return res, err
	}
	if err := r.settle(); err != nil {
		return res, err
	}
	// The first victim leads a tablet, and is no voter of the system group.
	i := slices.IndexFunc(w.machines, func(m *Machine) bool { return m.Core().Replica(core.System) == nil && len(w.ledBy(m)) > 0 })
	victim := w.machines[max(i, 0)]
	if res.Death, err = r.lose(victim); err != nil {
		return res, err
	}
	if res.Zone, err = r.lose(slices.DeleteFunc(w.Running(), func(m *Machine) bool { return m.zone != victim.zone })...); err != nil {
		return res, err
	}
	res.MemoryBytes = r.memory()
	return res, nil
}

// await advances the time until cond holds.
func (r *scaleRun) await(what string, every time.Duration, cond func() bool) error {
	for end := r.w.now + scaleLimit; !cond(); r.w.Run(every) {
		switch {
		case r.ctx.Err() != nil:
			return r.ctx.Err()
		case len(r.w.violations) > 0:
			return fmt.Errorf("%d nodes, %s: %v", r.Nodes, what, r.w.violations[0])
		case r.w.now > end:
			return fmt.Errorf("%d nodes, %s: no end after %v", r.Nodes, what, scaleLimit)
		}
	}
	return nil
}

// all reports whether cond holds for all running nodes.
func (r *scaleRun) all(cond func(*core.Core) bool) bool {
	return !slices.ContainsFunc(r.w.machines, func(m *Machine) bool { return m.proc != nil && !cond(m.proc.core) })
}

// settle waits until all tablets are on their targets and the ring is whole, and then until the pings for that have ended.
func (r *scaleRun) settle() error {
	err := r.await("settle", time.Second, func() bool {
		return r.all(func(c *core.Core) bool { return c.Ready() == nil }) && r.w.Unsettled() == ""
	})
	r.w.Run(3 * time.Second)
	return err
}

func (r *scaleRun) idle() (idle Idle) {
	r.w.Run(restAfter)
	w, nodes := r.w, float64(r.Nodes)
	before, ticks, cpu := w.Traffic(), w.ticks, r.cpu()
	w.network.complete = true
	w.Run(idleFor)
	w.network.complete = false
	each := func(n uint64) float64 { return float64(n) / nodes / idleFor.Seconds() }
	idle.CPUMicros, idle.Ticks = each(uint64((r.cpu() - cpu).Microseconds())), each(w.ticks-ticks)
	for _, m := range w.machines {
		idle.Connections += float64(len(m.Core().Membership().Others()))
		idle.Watched += float64(m.Watched())
	}
	idle.Connections, idle.Watched = idle.Connections/nodes, idle.Watched/nodes
	t := w.Traffic().Since(before)
	idle.Frames = each(t.Frames) + pingsPerSecond*idle.Watched
	idle.Bytes = each(t.Bytes+frameHeader*t.Frames) + pingsPerSecond*pingBytes*idle.Watched
	idle.Statuses, idle.RingMessages = each(t.Messages[wire.KindNodeStatus]), each(t.Messages[wire.KindRing])
	r.idleRate = float64(t.Bytes) / idleFor.Seconds()
	return idle
}

func (r *scaleRun) cpu() time.Duration {
	if r.CPU == nil {
		return 0
	}
	return r.CPU()
}

// follow measures the change that has just begun. The conditions are those of Change's times.
func (r *scaleRun) follow(what string, served, noticed, recorded func() bool) (c Change, err error) {
	began, before := r.w.now, r.w.Traffic()
	reached := func(at *float64, cond func() bool) bool {
		if *at == 0 && r.w.now > began && cond() {
			*at = (r.w.now - began).Seconds()
		}
		return *at > 0
	}
	err = r.await(what, pollEvery, func() bool {
		return !slices.Contains([]bool{reached(&c.Served, served), reached(&c.Noticed, noticed), reached(&c.Recorded, recorded)}, false)
	})
	r.w.Run(afterglow)
	t := r.w.Traffic().Since(before)
	c.Bytes, c.IdleBytes = t.Bytes, uint64(r.idleRate*(r.w.now-began).Seconds())
	c.RegistryBytes, c.WholeRegistries = t.BytesOf[wire.KindRegistry]+t.BytesOf[wire.KindRegistryChanges], t.Messages[wire.KindRegistry]
	return c, err
}

// recorded reports whether all running nodes know that the machines have a state.
func (r *scaleRun) recorded(state registry.State, machines ...*Machine) bool {
	return r.all(func(c *core.Core) bool {
		reg := c.Membership().Registry()
		return reg != nil && !slices.ContainsFunc(machines, func(m *Machine) bool {
			member, _ := reg.Member(m.dir.id)
			return member.State != state
		})
	})
}

func (r *scaleRun) join() (Change, error) {
	m := r.w.Add()
	m.Join(r.w.machines[0])
	return r.follow("join",
		func() bool { return m.proc != nil && m.Core().Ready() == nil },
		func() bool { return r.all(func(c *core.Core) bool { return c.Membership().Live(m.dir.id) }) },
		func() bool { return r.recorded(registry.Up, m) })
}

// lose cuts the power of machines, so that the others notice only their silence.
func (r *scaleRun) lose(lost ...*Machine) (Change, error) {
	var leaderless []uint32
	for _, m := range lost {
		leaderless = append(leaderless, r.w.ledBy(m)...)
		m.Cut()
	}
	return r.follow("loss of "+plural(len(lost), "node"),
		func() bool {
			leaderless = slices.DeleteFunc(leaderless, func(t uint32) bool { return r.w.Leader(t) != nil })
			return len(leaderless) == 0
		},
		func() bool {
			return r.all(func(c *core.Core) bool {
				return !slices.ContainsFunc(lost, func(m *Machine) bool { return c.Membership().Live(m.dir.id) })
			})
		},
		func() bool { return r.recorded(registry.Down, lost...) })
}

// ledBy returns the tablets that a running machine leads.
func (w *World) ledBy(m *Machine) (led []uint32) {
	for t := range w.slots.Tablets() {
		if g := m.Core().Replica(t); g != nil && g.Serving() {
			led = append(led, t)
		}
	}
	return led
}

// memory returns the mean size of the running cores, by dropping them. The world cannot run afterwards.
func (r *scaleRun) memory() uint64 {
	if r.Heap == nil {
		return 0
	}
	r.w.queue = eventQueue{}
	running, with := r.w.Running(), r.Heap()
	for _, m := range running {
		m.proc.core, m.proc.driver = nil, nil
	}
	clear(r.w.watch.seen)
	return (with - min(r.Heap(), with)) / uint64(len(r.w.Running()))
}
