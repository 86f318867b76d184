package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/fencing"
	"github.com/quorddb/quord/internal/sim"
)

// execute runs a command on many tablets through a node, within an attempt. The command must succeed.
func (w *world) execute(n *sim.Machine, attempt uint32, command func(*fanout.Client) error) {
	w.t.Helper()
	c := n.Execute(attempt, command)
	w.answered(time.Minute, c)
	if c.Reply() != "+OK\r\n" {
		w.t.Fatalf("a command on many tablets answers %q", c.Reply())
	}
}

// raising returns the command that raises the role of all tablets.
func raising(to role.Role) func(*fanout.Client) error {
	return func(c *fanout.Client) error {
		_, _, err := fencing.RaiseRoles(c, to)
		return err
	}
}

// raiseRole executes QUORD.STANDBY with a role.
func (w *world) raiseRole(n *sim.Machine, to role.Role) {
	w.t.Helper()
	w.execute(n, 0, raising(to))
	w.change(n, registry.RecordAttempt(w.rng.Uint32(), to))
	w.run(time.Second)
}

// A hint is acknowledged without a tablet, so the tablets of a standby cannot refuse it in time. After the promotion, hints work again.
func TestOnlyAStandbyTakesNoHints(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 1}, 3)
	alone, other := w.nodes[0], w.nodes[1]
	w.raiseRole(other, 1)
	w.part(alone)
	w.script(alone, "SET cart:n stray -> -CLUSTERDOWN")
	w.merged()
	w.settled(time.Minute)
	w.raiseRole(other, 2)
	w.change(other, registry.RecordAttempt(1, 1)) // from a stalled node
	w.run(time.Second)
	w.part(alone)
	w.script(alone, "INCR cart:n -> :1")
	w.merged()
	w.script(other, "GET cart:n -> $1 1")
}

// An evicted key would be missing after the promotion. The tablets have the role before the registry does.
func TestAStandbyKeepsNoLimit(t *testing.T) {
	w := newRing(t, 1, 3)
	w.load("key", 100)
	wantKeys := func(when string, all bool) {
		t.Helper()
		if keys, _ := w.data(); (keys == 100) != all {
			t.Fatalf("%s, %d of 100 keys are left", when, keys)
		}
	}
	w.execute(w.nodes[0], 0, raising(1))
	w.limit(dataLimit/8, "allkeys-lru")
	wantKeys("before the registry has the role", true)
	w.raiseRole(w.nodes[0], 1)
	wantKeys("at the standby", true)
	w.raiseRole(w.nodes[0], 2)
	wantKeys("after the promotion", false)
}

// A node is cut off before the cluster becomes a standby. Its hints would overwrite the copies. Their times do not tell that they are old, if
// the node's clock is set while it is down.
func TestNoEarlierHintPassesAPromotion(t *testing.T) {
	for _, by := range short.First(2, []time.Duration{time.Hour, 0, -time.Hour}) {
		w := newCarts(t, sim.Config{Seed: 2}, 3)
		alone, other := w.nodes[0], w.nodes[1]
		w.part(alone)
		alone.Kill()
		alone.SetClock(by, false)
		alone.Start()
		w.run(5 * time.Second)
		w.script(alone, "SET cart:n stray -> +OK")
		alone.Kill()
		alone.SetClock(0, true)
		w.raiseRole(other, 1)
		w.raiseRole(other, 2)
		alone.Start()
		w.run(time.Second)
		w.merged()
		w.script(other, "EXISTS cart:n -> :0")
	}
}
