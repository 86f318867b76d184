package core_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/family"
	"github.com/quorddb/quord/internal/sim"
)

// queueWorld is a cluster in which a client of the second node moves an element between two lists.
type queueWorld struct {
	*world
	detectors map[*sim.Machine]*family.Detector
	sampler   family.Sampler
}

func newQueueWorld(t *testing.T, seed uint64, tablets int, g core.Growth) *queueWorld {
	w := &queueWorld{detectors: map[*sim.Machine]*family.Detector{}}
	w.world = newCluster(t, sim.Config{Seed: seed, Tablets: tablets, Adjust: func(m *sim.Machine, cfg *core.Config) {
		w.detectors[m] = new(family.Detector)
		cfg.Growth, cfg.Families = g, w.detectors[m]
	}}, 3)
	w.client(w.nodes[1], "RPUSH", "job:wait", "x")
	return w
}

// work sends up to 25 commands a second, until the time has passed or done returns true. Each one has to succeed.
func (w *queueWorld) work(d time.Duration, done func() bool) {
	w.t.Helper()
	for end := w.Now() + d; w.Now() < end && (done == nil || !done()); {
		for _, lists := range [][2]string{{"job:wait", "job:active"}, {"job:active", "job:wait"}} {
			cmd := request.NewCommand([]byte("LMOVE"), []byte(lists[0]), []byte(lists[1]), []byte("LEFT"), []byte("LEFT"))
			w.detectors[w.nodes[1]].Note(&w.sampler, 0, cmd.Spec, cmd.Args)
			w.want("LMOVE", w.client(w.nodes[1], "LMOVE", lists[0], lists[1], "LEFT", "LEFT"), "$1\r\nx\r\n")
			w.run(40 * time.Millisecond)
		}
	}
}

func (w *queueWorld) layout() *slot.Layout { return w.nodes[0].Core().Membership().Registry().Layout() }

func (w *queueWorld) learned() bool {
	return w.layout().Learned().Has("job:") && !w.layout().IsMoving()
}

// One tablet gains nothing from a family. When a further node needs a split, the cluster moves the keys together. Then their commands
// no longer keep the tablet whole.
func TestAFamilyMakesWayForASplit(t *testing.T) {
	w := newQueueWorld(t, 960, 1, core.Growth{PerNode: 2})
	w.work(20*time.Second, nil)
	if s := w.nodes[0].Core().StatusInfo().Families; s != nil || w.layout() != nil {
		t.Fatalf("one tablet of three nodes has the layout %+v, and the status %+v", w.layout(), s)
	}
	w.join()
	w.work(time.Minute, func() bool { return w.learned() || w.nodes[0].Core().Slots().Len() > 1 })
	if !w.learned() {
		t.Fatalf("%d tablets have the layout %+v", w.nodes[0].Core().Slots().Len(), w.layout())
	}
	w.work(time.Minute, func() bool { return w.nodes[0].Core().Slots().Len() == 8 })
	at := slot.Keyspace{Prefix: "job:"}.Slot()
	list := w.nodes[0].Core().Keyspaces()
	if f := list.Families; len(f) != 1 || f[0].Prefix != "job:" || f[0].State != "learned" || f[0].Tablet != int(slot.Uniform(8).Tablet(at)) || len(list.Keyspaces) > 0 {
		t.Errorf("%d tablets, and the list %+v", w.nodes[0].Core().Slots().Len(), list)
	}
}

// Commands outside the family keep the tablet whole after the move, too.
func TestAMoveDoesNotHideOtherCommands(t *testing.T) {
	w := newQueueWorld(t, 961, 1, core.Growth{PerNode: 2})
	w.work(time.Second, nil)
	w.join()
	for range 14 {
		w.client(w.nodes[2], "MSET", "a", "1", "b", "2")
		w.work(5*time.Second, nil)
	}
	if n := w.nodes[0].Core().Slots().Len(); n != 1 || !w.learned() {
		t.Errorf("%d tablets have the layout %+v", n, w.layout())
	}
}

// The operator has the last word: with `together manual` the status only names a prefix, and a released one is not learned again.
func TestTheOperatorRulesFamilies(t *testing.T) {
	w := newQueueWorld(t, 962, 4, core.Growth{})
	set := func(value string) {
		w.change(w.nodes[0], registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{family.Setting: value}}})
	}
	set(family.Manual)
	w.work(20*time.Second, nil)
	for _, n := range w.nodes {
		s := n.Core().StatusInfo().Families
		if s == nil || len(s.Proposed) != 1 || s.Proposed[0].Prefix != "job:" || !strings.Contains(s.Advice, "together manual") || w.layout() != nil {
			t.Fatalf("%s has the status %+v, and the layout %+v", n.Name(), s, w.layout())
		}
	}
	set(family.Auto)
	w.work(20*time.Second, w.learned)
	if !w.learned() {
		t.Fatalf("the layout is %+v", w.layout())
	}
	w.change(w.nodes[0], registry.Command{BeginMove: &registry.BeginMove{Version: w.layout().Number(), Release: []string{"job:"}}})
	w.work(30*time.Second, nil)
	if s := w.nodes[0].Core().StatusInfo().Families; s != nil || w.layout().MovesBegun() != 2 {
		t.Errorf("after the release, the status is %+v, and the layout %+v", s, w.layout())
	}
}

// Splits do not help against a family with too much data, as against a keyspace. The status says so.
func TestAFamilyOutgrowsItsTablet(t *testing.T) {
	w := newQueueWorld(t, 963, 2, core.Growth{MaxBytes: 64 << 10})
	w.work(30*time.Second, w.learned)
	for i := range 26 {
		w.client(w.nodes[0], "SET", "job:"+string(rune('a'+i)), strings.Repeat("x", 8<<10))
	}
	w.run(10 * time.Second)
	workers := w.nodes[0].Core().StatusInfo().Workers
	if n := w.nodes[0].Core().Slots().Len(); n != 2 || !slices.ContainsFunc(workers, func(w admin.Worker) bool { return w.Name == "keep keys together" }) {
		t.Errorf("%d tablets, and %+v", n, workers)
	}
}

// Nor is its tablet split if the family grows while the keys are counted.
func TestAGrowingFamilyIsNotSplit(t *testing.T) {
	for seed := range uint64(short.Choose(4, 1)) {
		w := newQueueWorld(t, 9630+seed, 2, core.Growth{MaxBytes: 64 << 10})
		w.work(30*time.Second, w.learned)
		value, i := strings.Repeat("x", 8<<10), 0
		write := func() {
			i++
			w.nodes[0].Ask("SET", "job:"+strconv.Itoa(i), value)
		}
		for range 10 {
			write()
		}
		leader := w.Leader(uint32(w.nodes[0].Core().Slots().Tablet(slot.Keyspace{Prefix: "job:"}.Slot())))
		w.until(5*time.Second, "a count", func() bool { return leader.Core().StatusInfo().Tablets.Splitting > 0 })
		for range 20 {
			write()
			w.run(time.Millisecond)
		}
		if w.run(5 * time.Second); w.nodes[0].Core().Slots().Len() != 2 {
			t.Errorf("seed %d: %d tablets", seed, w.nodes[0].Core().Slots().Len())
		}
	}
}

// A program that spans once a night is not forgotten because another one's keys have moved, also not after a restart of all nodes.
func TestAMoveKeepsTheMemoryOfOtherPrograms(t *testing.T) {
	w := newQueueWorld(t, 964, 1, core.Growth{PerNode: 2})
	w.client(w.nodes[2], "MSETNX", "report:a", "1", "report:b", "2")
	w.work(5*time.Second, nil)
	w.join()
	w.work(time.Minute, w.learned)
	w.work(30*time.Second, nil)
	for _, n := range w.nodes {
		n.Kill()
		n.Start()
	}
	w.run(40 * time.Second)
	if n := w.nodes[0].Core().Slots().Len(); n != 1 || !w.learned() {
		t.Errorf("%d tablets have the layout %+v", n, w.layout())
	}
}

// Two large families get tablets of their own, also if the first split leaves both in one half.
func TestLargeFamiliesAreSeparated(t *testing.T) {
	w := newQueueWorld(t, 965, 1, core.Growth{MaxBytes: 64 << 10})
	prefixes := []string{"job:"}
	at := func(i int) uint16 { return slot.Keyspace{Prefix: prefixes[i]}.Slot() }
	for i := 0; len(prefixes) < 2; i++ {
		if prefixes = append(prefixes, "other"+strconv.Itoa(i)); (at(0)^at(1))/(slot.Count/8) != 1 { // the third split parts them
			prefixes = prefixes[:1]
		}
	}
	w.change(w.nodes[0], registry.Command{BeginMove: &registry.BeginMove{Learn: prefixes}})
	w.work(20*time.Second, w.learned)
	for i := range 40 {
		w.client(w.nodes[0], "SET", prefixes[i%2]+strconv.Itoa(i), strings.Repeat("x", 8<<10))
	}
	w.run(30 * time.Second)
	if slots := w.nodes[0].Core().Slots(); slots.Len() != 4 || slots.Tablet(at(0)) == slots.Tablet(at(1)) {
		t.Errorf("%d tablets, and the families are in %d and %d", slots.Len(), slots.Tablet(at(0)), slots.Tablet(at(1)))
	}
}

// No family can be learned beside an always-writable database. The status has to say so, instead of announcing a move.
func TestAnAlwaysWritableDatabaseIsNamed(t *testing.T) {
	w := newQueueWorld(t, 966, 4, core.Growth{})
	w.change(w.nodes[0], registry.Command{Writable: &registry.SetWritable{Keyspace: slot.Keyspace{Database: 3}, On: true}})
	w.work(30*time.Second, nil)
	if s := w.nodes[0].Core().StatusInfo().Families; s == nil || !strings.Contains(s.Advice, "database 3 is always writable") {
		t.Errorf("the status is %+v", s)
	}
}
