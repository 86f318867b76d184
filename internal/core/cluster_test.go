package core_test

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	worldTablets = 16
	tabletSlots  = slot.Count / worldTablets // slots of each tablet, so the numbers of the tablets are multiples of it
	replaceAfter = 20 * time.Second
)

// slots are the tablets of a world.
var slots = slot.Uniform(worldTablets)

var (
	worlds = flag.Int("worlds", 1, "how many seeds each story under load is told with")
	// shift changes the seeds of all tests, to find tests that pass only with certain seeds.
	shift = flag.Uint64("shift", 0, "added to the seed of every world, times 2^32")
)

// world is a simulated cluster. The test fails at the first violation that the simulator finds.
type world struct {
	*sim.World
	t     testing.TB
	rng   *rand.Rand // for the choices of the test
	nodes []*sim.Machine
}

// newWorld returns a world with a cluster of one node.
func newWorld(t testing.TB, cfg sim.Config) *world {
	t.Helper()
	cfg.Seed += *shift << 32
	w := &world{World: sim.New(cfg), t: t, rng: rand.New(rand.NewPCG(cfg.Seed, 1))}
	w.nodes = append(w.nodes, w.Found())
	t.Cleanup(func() {
		if !t.Failed() {
			w.check()
		}
		w.Close()
	})
	return w
}

// newCluster returns a world with a settled cluster of n nodes.
func newCluster(t testing.TB, cfg sim.Config, n int) *world {
	t.Helper()
	w := newWorld(t, cfg)
	for range n - 1 {
		w.join()
	}
	w.settled(time.Minute)
	return w
}

// newRing is newCluster with the usual settings.
func newRing(t testing.TB, seed uint64, n int) *world {
	t.Helper()
	return newCluster(t, sim.Config{Seed: seed}, n)
}

// join starts a new node, which joins the cluster of the running ones.
func (w *world) join() *sim.Machine {
	seeds := w.Running()
	n := w.Add()
	w.nodes = append(w.nodes, n)
	n.Join(seeds...)
	return n
}

func (w *world) check() {
	w.t.Helper()
	if v := w.Violations(); len(v) > 0 {
		w.t.Fatalf("%v\n%s\n%s", v[0], w.Recent(40), w.Standing())
	}
}

// run advances the time.
func (w *world) run(d time.Duration) {
	w.t.Helper()
	w.Run(d)
	w.check()
}

// disturb makes some time pass in the next one of many steps. Nodes are cut off, killed and started again meanwhile.
func (w *world) disturb(step int) {
	switch n := w.nodes[w.rng.IntN(len(w.nodes))]; {
	case step%200 == 60:
		w.Split(n)
	case step%200 == 120:
		w.Heal()
	case step%600 == 300 && n.Running():
		n.Kill()
	case step%600 == 400:
		for _, n := range w.nodes {
			if !n.Running() {
				n.Start()
			}
		}
	}
	w.run(time.Duration(w.rng.IntN(8)) * time.Millisecond)
}

// until advances the time until cond holds. The test fails after the limit.
func (w *world) until(limit time.Duration, what string, cond func() bool) {
	w.t.Helper()
	if !w.Until(limit, cond) {
		w.check()
		w.t.Fatalf("after %v, still waiting for: %s\n%s\n%s", limit, what, w.Recent(40), w.Standing())
	}
}

// eventually advances the time until why returns "". It checks less often than until.
func (w *world) eventually(limit time.Duration, why func() string) {
	w.t.Helper()
	for end := w.Now() + limit; why() != ""; w.run(50 * time.Millisecond) {
		if w.Now() > end {
			w.t.Fatalf("after %v: %s\n%s\n%s", limit, why(), w.Recent(40), w.Standing())
		}
	}
}

// settled waits until the running nodes are up and each tablet lies on its targets, led by the first one.
func (w *world) settled(limit time.Duration) {
	w.t.Helper()
	w.eventually(limit, w.Unsettled)
}

// repaired waits until all replicas hold the same undamaged records.
func (w *world) repaired(limit time.Duration) {
	w.t.Helper()
	w.eventually(limit, func() string {
		if why := w.Damaged(); why != "" {
			return why
		}
		return w.Disagreement()
	})
}

// must sends a command that has to succeed, and returns the reply.
func (w *world) must(n *sim.Machine, args ...string) string {
	w.t.Helper()
	c := n.Ask(args...)
	w.until(6*time.Second, fmt.Sprintf("an answer to %.100q at %s", args, n.Name()), c.Over)
	if !c.OK() {
		w.t.Fatalf("%q at %s: %s\n%s", args, n.Name(), c.Reply(), w.Standing())
	}
	return c.Reply()
}

// answered waits until all calls have ended.
func (w *world) answered(limit time.Duration, calls ...*sim.Call) {
	w.t.Helper()
	w.until(limit, "the end of all requests", func() bool {
		for len(calls) > 0 && calls[0].Over() {
			calls = calls[1:]
		}
		return len(calls) == 0
	})
}

// state returns a node's state in the registry of the system group's leader.
func (w *world) state(n *sim.Machine) registry.State {
	l := w.Leader(core.System)
	if l == nil {
		return 0
	}
	m, ok := l.Core().Membership().Registry().Member(n.Node())
	if !ok {
		return registry.Removed
	}
	return m.State
}

// change changes the registry through a node.
func (w *world) change(n *sim.Machine, cmd registry.Command) {
	w.t.Helper()
	err := errors.New("not yet")
	ended := false
	n.Do(func(c *core.Core) { c.Change(cmd, func(e error) { err, ended = e, true }) })
	w.until(6*time.Second, "the change of the registry", func() bool { return ended })
	if err != nil {
		w.t.Fatal(err)
	}
}

// write changes the disk of a stopped node.
func (w *world) write(n *sim.Machine, write *kv.Write) {
	w.t.Helper()
	p, err := n.Disk().Apply(write, true)
	if err == nil {
		err = p.Wait()
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

// runs reports whether a node's process runs.
func (w *world) runs(id ident.NodeID) bool {
	return slices.ContainsFunc(w.Running(), func(n *sim.Machine) bool { return n.Node() == id })
}

// leave makes a node leave the cluster, and waits for the end of its process.
func (w *world) leave(n *sim.Machine) {
	w.t.Helper()
	n.Leave(func(err error) {
		if err != nil {
			w.t.Errorf("%s: Leave ended with %v", n.Name(), err)
		}
	})
	w.until(2*time.Minute, "the end of the leave", func() bool { return !n.Running() })
}

// tell makes a node receive messages in one frame of another node.
func (w *world) tell(n *sim.Machine, from ident.NodeID, messages ...wire.Message) {
	w.t.Helper()
	n.Do(func(c *core.Core) { w.receive(c, from, frameOf(messages...)) })
}

// receive makes a node receive a frame. If the sender is not connected, it connects first.
func (w *world) receive(c *core.Core, from ident.NodeID, frame []byte) {
	w.t.Helper()
	if !c.Membership().Live(from) {
		c.Membership().PeerUp(from, membership.Process{Boot: 1}, 0, true)
	}
	if err := c.Receive(from, frame); err != nil {
		w.t.Errorf("the messages cannot be read: %v", err)
	}
}

// frameOf returns a frame with the given messages.
func frameOf(messages ...wire.Message) (frame []byte) {
	out, to := wire.NewOutbox(), ident.NodeID{1}
	for _, m := range messages {
		out.Add(to, false, m)
	}
	out.BeforeSync(func(_ ident.NodeID, f []byte) { frame = slices.Clone(f) })
	return frame
}

// key returns a key of a tablet.
func key(t uint32) string {
	if !slots.Begins(uint16(t)) {
		panic(fmt.Sprintf("there is no tablet %d", t))
	}
	for i := 0; ; i++ {
		if k := fmt.Sprintf("key%d", i); slots.Tablet(slot.Of([]byte(k))) == t {
			return k
		}
	}
}
