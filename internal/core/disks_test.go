package core_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/serving/disks"
	"github.com/quorddb/quord/internal/sim"
)

const smallDisk = 1_000_000

// diskWorld is a cluster whose disks hold its replicas and the files of other programs.
type diskWorld struct {
	*world
	foreign map[*sim.Machine]int64 // in percent
	keys    int
}

var diskValue = strings.Repeat("v", smallDisk/200)

// newDiskWorld returns a cluster whose data takes so many percent of one disk.
func newDiskWorld(t *testing.T, cfg sim.Config, nodes, percent int) *diskWorld {
	cfg.Adjust = func(_ *sim.Machine, c *core.Config) {
		c.DiskSize, c.Growth = smallDisk, core.Growth{CrowdedBytes: smallDisk / 50, Probation: 15 * time.Second}
	}
	w := &diskWorld{newCluster(t, cfg, nodes), map[*sim.Machine]int64{}, 2 * percent}
	for i := range w.keys {
		w.must(w.nodes[0], "SET", strconv.Itoa(i), diskValue)
	}
	w.run(time.Second) // until the followers have applied all writes
	return w
}

func (w *diskWorld) used(n *sim.Machine) int64 {
	return w.foreign[n] + 100*n.Core().ReplicaBytes()/smallDisk
}

// measure lets some seconds pass, in each of which the nodes measure their disks.
func (w *diskWorld) measure(seconds int) {
	for range seconds {
		for _, n := range w.Running() {
			n.Do(func(c *core.Core) { c.SetStoredBytes(uint64(c.ReplicaBytes())) })
			setDiskFree(n, uint64(max(100-w.used(n), 1))*smallDisk/100)
		}
		w.run(time.Second)
	}
}

func (w *diskWorld) mustHaveAllKeys() {
	w.settled(time.Minute)
	for i := range w.keys {
		if got := w.must(w.Running()[0], "GET", strconv.Itoa(i)); !strings.Contains(got, diskValue) {
			w.t.Fatalf("key %d is %.20q", i, got)
		}
	}
}

func (w *world) weightChange(n *sim.Machine, weight float64) registry.Command {
	reg := n.Core().Membership().Registry()
	m, _ := reg.Member(n.Node())
	set, err := reg.ChooseWeight(&m, placement.MinTokens, weight)
	if err != nil {
		w.t.Fatal(err)
	}
	return registry.Command{SetWeight: set}
}

// A disk that stays full gives up as many replicas as it must, also if the node that decides so dies meanwhile. They return only when the
// operator says so.
func TestAFullDiskGivesUpReplicas(t *testing.T) {
	w := newDiskWorld(t, sim.Config{Seed: 1400, Tablets: 8, Zones: 3}, 6, 48)
	full := slices.MaxFunc(w.nodes, func(a, b *sim.Machine) int { return int(w.used(a) - w.used(b)) })
	share := w.used(full)
	w.foreign[full] = 89 - share
	if w.measure(25); w.used(full) != 89 {
		t.Fatalf("the disk is %d %% full after a short shortage, want 89", w.used(full))
	}
	for i := 0; len(full.Core().Membership().Registry().Diversions()) == 0; i++ {
		if w.measure(1); i == 20 {
			t.Fatal("no replica is diverted")
		}
	}
	leader := w.Leader(core.System)
	leader.Kill()
	leader.Start()
	w.measure(45)
	if used := w.used(full); used >= 80 || used < 72 {
		t.Fatalf("the disk is %d %% full, want less than one replica below 80", used)
	}
	w.foreign[full] = 0
	left := w.used(full)
	w.measure(10)
	w.mustHaveAllKeys()
	if w.used(full) != left || !strings.Contains(w.warnings(), "`quord set weight "+full.Node().Short()+"=1`") {
		t.Errorf("with room again, the node has %d %% instead of %d, and the status says %q", w.used(full), left, w.warnings())
	}
	w.change(full, w.weightChange(full, 1))
	w.measure(3)
	if w.mustHaveAllKeys(); w.used(full) != share || w.warnings() != "" {
		t.Errorf("in the end, the node has %d %% instead of %d, and the status says %q", w.used(full), share, w.warnings())
	}
}

// A node that a foreign file has emptied takes replicas again when the other disks fill up. Then the data stays where it is.
func TestFullDisksUseAnEmptiedOne(t *testing.T) {
	w := newDiskWorld(t, sim.Config{Seed: 1406, Tablets: 4}, 4, 40)
	emptied := w.nodes[3]
	w.foreign[emptied] = 85
	w.measure(130)
	w.foreign[emptied] = 0
	w.measure(5)
	if empty := emptied.Core().StatusInfo().EmptyNodes; w.used(emptied) != 0 || empty == nil || !strings.Contains(empty.Why, "quord set weight") {
		t.Fatalf("the node has %d %%, and the status says %+v", w.used(emptied), empty)
	}
	w.foreign[w.nodes[0]], w.foreign[w.nodes[1]] = 45, 45
	w.measure(50)
	revision := emptied.Core().Membership().Registry().Revision()
	w.measure(100)
	w.mustHaveAllKeys()
	if a, b, now := w.used(w.nodes[0]), w.used(w.nodes[1]), emptied.Core().Membership().Registry().Revision(); a >= 80 || b >= 80 || now != revision {
		t.Errorf("the disks are %d and %d %% full, and the registry has changed %d more times", a, b, now-revision)
	}
}

// A full disk does not wait for --replace-after if the node dies that should take its replica.
func TestAFullDiskOutlivesItsReceiver(t *testing.T) {
	w := newDiskWorld(t, sim.Config{Seed: 1407, Tablets: 1}, 5, 20)
	full := w.Leader(0)
	w.foreign[full] = 65
	diversions := func() []placement.Diversion { return full.Core().Membership().Registry().Diversions() }
	for i := 0; len(diversions()) == 0; i++ {
		if w.measure(1); i == 50 {
			t.Fatal("no replica is diverted")
		}
	}
	w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return n.Node() == diversions()[0].Prefer[0] })].Kill()
	if w.measure(40); w.used(full) != 65 {
		t.Errorf("the disk is %d %% full, want 65", w.used(full))
	}
}

// Before a node leaves, the operator learns which disk its replicas would fill.
func TestALeaveThatWouldFillADisk(t *testing.T) {
	w := newDiskWorld(t, sim.Config{Seed: 1408, Tablets: 1}, 4, 40)
	leaver := w.Leader(0)
	spare := w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return n.Core().Replica(0) == nil })]
	for _, c := range []struct {
		foreign int64
		want    string
	}{{30, ""}, {65, "node " + spare.Node().Short() + " would need about 105 % of its disk: add a node or enlarge the disks first"}} {
		w.foreign[spare] = c.foreign
		w.measure(5)
		got := "no answer"
		leaver.Do(func(n *core.Core) {
			n.TabletInfo(func(tablets []admin.Tablet, _ error) {
				got = disks.FilledWithout(n.Membership(), leaver.Node(), tablets)
			})
		})
		if w.run(time.Second); got != c.want {
			t.Errorf("beside %d %%: %q, want %q", c.foreign, got, c.want)
		}
	}
}

// The only tablet moves as a whole if it fits, and is split only as far as necessary if it does not. Format 5 has no diversions.
func TestAFullDiskWithTheOnlyTablet(t *testing.T) {
	for _, c := range []struct {
		format   uint32
		spare    int64 // the used part of the fourth disk
		tablets  int
		relieved bool
	}{{6, 1, 1, true}, {6, 35, 2, true}, {6, 69, 1, false}, {5, 45, 1, false}} {
		data := 40
		if c.format == 5 {
			data = 10
		}
		w := newDiskWorld(t, sim.Config{Seed: 1401, Tablets: 1, Format: c.format}, 4, data)
		full := w.Leader(0)
		spare := w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return n.Core().Replica(0) == nil })]
		w.foreign[full], w.foreign[spare] = 85-w.used(full), c.spare
		w.measure(45)
		w.mustHaveAllKeys()
		if n := full.Core().Slots().Len(); n != c.tablets || w.used(full) < 80 != c.relieved || w.used(spare) > 70 {
			t.Errorf("%+v: %d tablets, and the disks are %d and %d %% full", c, n, w.used(full), w.used(spare))
		}
	}
}

// A store frees space late. Its node does not give up all its replicas meanwhile.
func TestAFullDiskWaitsForItsSpace(t *testing.T) {
	w := newDiskWorld(t, sim.Config{Seed: 1402, Tablets: 8}, 4, 40)
	w.measure(1)
	full := w.nodes[1]
	setDiskFree(full, smallDisk*19/100)
	w.run(70 * time.Second)
	if n := full.Core().Membership().Registry().GivenUp()[full.Node()]; n != 1 {
		t.Errorf("the node has given up %d tablets, want 1", n)
	}
}

// Tablets are never merged, so the empty disk of a node that replaces a dead one must not split any.
func TestAnEmptyReplacementSplitsNothing(t *testing.T) {
	for _, format := range []uint32{5, 6} {
		w := newDiskWorld(t, sim.Config{Seed: 1403, Tablets: 1, Format: format}, 3, 55)
		w.measure(16)
		w.nodes[2].Kill()
		w.measure(3)
		fresh := w.join()
		w.measure(25)
		if n := fresh.Core().Slots().Len(); n != 1 || w.used(fresh) != 55 {
			t.Errorf("format %d: %d tablets, and the new disk is %d %% full", format, n, w.used(fresh))
		}
	}
}

// An operator changes the weights of all nodes at once. They stay ready, form one ring again, and get their new shares.
func TestWeightsChangeWhileNodesRun(t *testing.T) {
	for _, nodes := range []int{1, 4} {
		const tablets = 64 // with fewer, the shares depend too much on chance
		w := newCluster(t, sim.Config{Seed: 1404, Replicas: 1, Tablets: tablets}, nodes)
		load := w.Load()
		for _, weights := range [][]float64{{6, 2, 2, 2}, {1, 3, 2, 2}} {
			sum := 0.0
			for i, n := range w.nodes {
				w.change(n, w.weightChange(n, weights[i]))
				sum += weights[i]
			}
			for range 100 {
				w.run(20 * time.Millisecond)
				for _, n := range w.nodes {
					if err := n.Core().Ready(); err != nil {
						t.Fatalf("%s: %v", n.Name(), err)
					}
				}
			}
			w.settled(time.Minute)
			fair := tablets * weights[0] / sum
			if got := float64(leads(w.nodes[0])); got < fair-7 || got > fair+7 || load.Refused+load.Uncertain > 0 {
				t.Errorf("%v: the first node has %v tablets, want about %v; %d requests have failed", weights, got, fair, load.Refused+load.Uncertain)
			}
		}
		load.Stop()
		load.Check()
	}
}

// Every node names the slow disk of a leader. Writes do not wait for it, also after that node has restarted and leads again.
func TestASlowDiskIsNamed(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1405, Tablets: 1, Meanwhile: []driver.Meanwhile{driver.Turns}}, 3)
	slow := w.Leader(0)
	write := func(named bool) {
		t.Helper()
		for range 40 {
			begun := w.Now()
			w.must(slow, "SET", "k", "v")
			if took := w.Now() - begun; took > 20*time.Millisecond {
				t.Fatalf("a write takes %v", took)
			}
			w.run(400 * time.Millisecond)
		}
		for _, n := range w.nodes {
			s := n.Core().StatusInfo()
			if said := strings.Join(s.Warnings, "\n"); !s.Healthy || len(s.Warnings) > 1 || strings.Contains(said, "the disk of node "+slow.Node().Short()) != named {
				t.Fatalf("%s says %q and %q", n.Name(), s.Why, said)
			}
		}
	}
	slow.SlowDisk(600 * time.Millisecond)
	write(true)
	slow.Kill()
	w.run(3 * time.Second)
	slow.Start()
	w.settled(time.Minute)
	w.run(2 * time.Second)
	write(true)
	slow.SlowDisk(time.Millisecond)
	write(false)
}
