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
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/fencing"
	"github.com/quorddb/quord/internal/sim"
)

// growing returns the configuration of a cluster that begins with one tablet.
func growing(seed uint64, g core.Growth) sim.Config {
	return sim.Config{Seed: seed, Tablets: 1, Adjust: func(_ *sim.Machine, cfg *core.Config) { cfg.Growth = g }}
}

// Up to three nodes have one tablet, which is fastest. Without a probation, from the fourth one on, there are enough for all, so that each new
// node takes over some work. No client notices the splits.
func TestTabletsGrowWithNodes(t *testing.T) {
	w := newCluster(t, growing(950, core.Growth{PerNode: 2}), 3)
	load := w.Load()
	w.run(5 * time.Second)
	if n := w.nodes[0].Core().Slots().Len(); n != 1 {
		t.Errorf("three nodes have %d tablets, want 1", n)
	}
	for _, want := range []int{8, 16} {
		w.join()
		w.settled(time.Minute)
		if slots := w.nodes[0].Core().Slots(); !slots.Equal(slot.Uniform(want)) {
			t.Errorf("%d nodes have %d tablets, want %d of the same size", len(w.nodes), slots.Len(), want)
		}
		if !strings.Contains(w.Recent(10_000), "further nodes need a share of the data") {
			t.Error("the log does not name the reason for the splits")
		}
	}
	load.Stop()
	load.Check()
	if load.Refused+load.Uncertain > 0 {
		t.Errorf("%d requests were refused, %d uncertain", load.Refused, load.Uncertain)
	}
	for _, n := range w.nodes {
		if n.Core().ReplicaCount() < 2 { // the system group is one
			t.Errorf("%s holds no tablet", n.Name())
		}
	}
}

// A fourth node joins, and counting the keys for the splits takes longer than the time after which replicas move. The node gets only
// replicas of the tablets that remain: the whole tablet would be copied for nothing.
func TestReplicasMoveAfterSplits(t *testing.T) {
	var reads []func()
	slow := false
	cfg := growing(954, core.Growth{PerNode: 2})
	adjust := cfg.Adjust
	cfg.Adjust = func(m *sim.Machine, c *core.Config) {
		adjust(m, c)
		background := c.Background
		c.Background = func(read func(time.Duration), done func()) {
			if !slow {
				background(read, done)
				return
			}
			reads = append(reads, func() { background(read, done) })
		}
	}
	w := newCluster(t, cfg, 3)
	for i := range 100 {
		w.must(w.nodes[0], "SET", strconv.Itoa(i), "value")
	}
	slow = true
	n := w.join()
	for w.nodes[0].Core().Slots().Len() < 8 {
		w.run(time.Second)
		for tab := range w.nodes[0].Core().Slots().Tablets() {
			g := w.nodes[0].Core().Replica(tab)
			if g == nil { // the new node has taken this node's place, or the half of a split is not open yet
				continue
			}
			if _, moves := g.Descriptor().Find(n.Node()); moves && g.Slots().End-g.Slots().First > slot.Count/8 {
				t.Fatalf("the new node gets tablet %d before it is split", tab)
			}
		}
		due := reads
		reads = nil
		for _, read := range due {
			read()
		}
	}
	slow = false
	w.settled(time.Minute)
}

// A tablet is split when it has too much data, and only then.
func TestTabletsGrowWithData(t *testing.T) {
	const most = 64 << 10
	w := newCluster(t, growing(951, core.Growth{MaxBytes: most, PerNode: 2}), 3)
	value := strings.Repeat("x", 4<<10)
	for i := range 100 {
		w.must(w.nodes[i%3], "SET", strconv.Itoa(i), value)
	}
	w.settled(time.Minute)
	w.run(10 * time.Second)
	slots := w.nodes[0].Core().Slots()
	if slots.Len() < 7 || slots.Len() > 16 {
		t.Errorf("%d tablets for 400 KiB, with at most 64 KiB in each", slots.Len())
	}
	for tab := range slots.Tablets() {
		if n := w.nodes[0].Core().Replica(tab).Sizes().Bytes.Total(); n > most {
			t.Errorf("tablet %d has %d bytes, want at most %d", tab, n, most)
		}
	}
}

// In format 1, a program that uses keys of several slots together would fail after a split. So its tablet stays whole.
func TestTabletsWithCrossSlotCommandsStayWhole(t *testing.T) {
	cfg := growing(952, core.Growth{PerNode: 2})
	cfg.Format = 1
	w := newCluster(t, cfg, 3)
	w.must(w.nodes[0], "SET", "a", "1")
	w.must(w.nodes[0], "RENAME", "a", "b")
	w.join()
	w.settled(time.Minute)
	w.mustStayWhole("commands use keys of several")
}

// A tablet that keeps the worker of its leader busy is split, so that other nodes and processors can help. But there are never
// more tablets than lanes, and none is split for a short peak or while no processor is idle.
func TestTabletsGrowWithLoad(t *testing.T) {
	short.Skip(t, short.Size)
	w := newCluster(t, growing(953, core.Growth{Lasting: 6 * time.Second}), 3)
	load := w.Load()
	measure := func(p core.Processors) {
		for _, n := range w.nodes {
			n.Do(func(c *core.Core) { c.SetProcessors(p) })
		}
	}
	tablets := func() int { return w.nodes[0].Core().Slots().Len() }
	for _, p := range []core.Processors{{Lanes: 2, Idle: 1, Worker: 0.5}, {Lanes: 2, Idle: 0.2, Worker: 0.9}} {
		measure(p)
		w.run(15 * time.Second)
		if n := tablets(); n != 1 {
			t.Fatalf("%+v: %d tablets, want 1", p, n)
		}
	}
	measure(core.Processors{Lanes: 2, Idle: 1, Worker: 0.1})
	w.run(5 * time.Second)
	measure(core.Processors{Lanes: 2, Idle: 1, Worker: 0.95})
	w.run(5 * time.Second)
	if n := tablets(); n != 1 {
		t.Errorf("%d tablets after a peak of 5 seconds, want 1", n)
	}
	w.run(60 * time.Second)
	load.Stop()
	load.Check()
	if n := tablets(); n < 2 || n > 6 {
		t.Errorf("%d tablets, want 2 to 6, one for each lane", n)
	}
	if load.Refused+load.Uncertain > 0 {
		t.Errorf("%d requests were refused, %d uncertain", load.Refused, load.Uncertain)
	}
}

// Splits do not help against a keyspace that is kept together and has too much data: each would cost CPU time for nothing. Operators
// learn of it at every node.
func TestAKeyspaceIsNotDivided(t *testing.T) {
	w := newCluster(t, growing(952, core.Growth{MaxBytes: 64 << 10}), 3)
	begin := registry.BeginLayout{Kept: []slot.Keyspace{{Prefix: "bull:"}}}
	w.nodes[1].Do(func(c *core.Core) {
		c.Change(registry.Command{BeginLayout: &begin}, func(err error) {
			if err != nil {
				t.Error(err)
			}
		})
	})
	w.run(2 * time.Second)
	value := strings.Repeat("x", 4<<10)
	for i := range 50 {
		w.must(w.nodes[i%3], "SET", "bull:"+strconv.Itoa(i), value)
	}
	w.must(w.nodes[0], "MSETNX", "bull:a", "1", "bull:b", "2")
	w.run(10 * time.Second)
	if n := w.nodes[0].Core().Slots().Len(); n != 1 {
		t.Errorf("there are %d tablets, want 1", n)
	}
	for _, n := range w.nodes {
		status := n.Core().StatusInfo()
		if l := status.LargestSlot; l == nil || l.Keys != 52 || l.Bytes < 50*int64(len(value)) || len(l.Keyspaces) != 1 || l.Keyspaces[0].Prefix != "bull:" {
			t.Errorf("%s reports this as the largest slot that is kept together: %+v", n.Name(), l)
		}
		workers := status.Workers
		if !slices.ContainsFunc(workers, func(w admin.Worker) bool { return w.Name == "keep keys together" }) {
			t.Errorf("%s does not report the large keyspace: %v", n.Name(), workers)
		}
	}
}

// An operator forbids splits, for example before an import, and allows them again.
func TestNoTabletIsSplitAfterSplitNever(t *testing.T) {
	w := newCluster(t, growing(954, core.Growth{PerNode: 1}), 3)
	never := func(on bool) {
		w.change(w.nodes[0], registry.Command{ChangeSettings: &registry.ChangeSettings{NeverSplit: &on}})
	}
	never(true)
	w.join()
	w.settled(time.Minute)
	w.mustStayWhole("quord set split never")
	never(false)
	w.until(time.Minute, "a split", func() bool { return w.nodes[0].Core().Slots().Len() > 1 })
}

// An idle cluster keeps its one tablet, and says why. It spreads over its fourth node once it has data or load.
func TestAnIdleClusterStaysWhole(t *testing.T) {
	for _, command := range [][]string{{"SET", strings.Repeat("v", 1000)}, {"GET"}} {
		limits := core.Growth{PerNode: 1, ShareBytes: 50_000, ShareRate: 1_000_000, Busy: 4 * time.Second}
		if command[0] == "GET" {
			limits.ShareRate = 20
		}
		w := newCluster(t, growing(959, limits), 4)
		w.settled(time.Minute)
		w.mustStayWhole("too little data and load")
		w.mustExplainEmptyNode("too little data and load")
		for i := 0; w.nodes[0].Core().Slots().Len() == 1; i++ {
			if i == 500 {
				t.Fatalf("%d times %s have not split the tablet", i, command[0])
			}
			w.Leader(0).Ask(slices.Insert(slices.Clone(command), 1, strconv.Itoa(i))...)
			w.run(20 * time.Millisecond)
		}
	}
}

// A worker that only waits for several queues keeps their tablet whole, too, while every node holds all data.
func TestWaitingClientsKeepATabletWhole(t *testing.T) {
	w := newCluster(t, growing(955, core.Growth{MaxBytes: 100_000}), 3)
	w.must(w.nodes[1], "_elements", "1", "0", "list", "critical", "low")
	for i := range 200 {
		w.must(w.nodes[0], "SET", "k"+strconv.Itoa(i), strings.Repeat("v", 1000))
	}
	w.mustStayWhole("commands use keys of several")
}

// mustStayWhole fails if the only tablet is split, or if the status does not give the reason.
func (w *world) mustStayWhole(why string) {
	w.t.Helper()
	w.run(10 * time.Second)
	if n := w.Running()[0].Core().Slots().Len(); n != 1 {
		w.t.Fatalf("there are %d tablets, want 1", n)
	}
	workers := w.Leader(0).Core().StatusInfo().Workers
	if !slices.ContainsFunc(workers, func(k admin.Worker) bool {
		return strings.Contains(k.Why, "1 tablet stays whole") && strings.Contains(k.Why, why)
	}) {
		w.t.Errorf("the status does not say why: %+v", workers)
	}
}

// A join must not make a program slower, so its tablet stays whole: also after a restart of all nodes, and if the program's commands leave
// no trace in the log. Every node says so. A program that a split does not slow down gets all nodes.
func TestAJoinSplitsOnlyIfNoCommandSpans(t *testing.T) {
	reads := eval.Transaction{Commands: []eval.Command{{Args: [][]byte{[]byte("GET"), []byte("a")}}, {Args: [][]byte{[]byte("GET"), []byte("b")}}}}
	var pipeline []string
	for _, arg := range reads.Encode(false) {
		pipeline = append(pipeline, string(arg))
	}
	for _, c := range []struct {
		command       []string
		divide, spans bool
	}{
		{command: []string{"RENAME", "a", "b"}, spans: true},
		{command: []string{"_elements", "1", "0", "list", "critical", "low"}, spans: true},
		{command: []string{"MSET", "a", "1", "b", "2"}, spans: true},
		{command: []string{"DEL", "a", "b"}, spans: true},
		{command: []string{"MSET", "a", "1", "b", "2"}, divide: true},
		{command: []string{"MSET", "{a}1", "1", "{a}2", "2"}},
		{command: []string{"MGET", "a", "b"}},
		{command: pipeline},
	} {
		t.Run(c.command[0], func(t *testing.T) {
			w := newCluster(t, growing(956, core.Growth{PerNode: 1}), 3)
			w.change(w.nodes[0], registry.Command{ChangeSettings: &registry.ChangeSettings{SplitMultiKey: &c.divide}})
			w.must(w.nodes[0], "SET", "a", "1")
			w.must(w.nodes[1], c.command...)
			w.run(3 * time.Second)
			for _, n := range w.nodes {
				n.Kill()
				n.Start()
			}
			w.settled(time.Minute)
			w.join()
			if !c.spans {
				w.until(time.Minute, "a split", func() bool { return w.nodes[0].Core().Slots().Len() > 1 })
				return
			}
			w.settled(time.Minute)
			w.mustStayWhole("commands use keys of several")
			w.mustExplainEmptyNode("commands use keys of several")
		})
	}
}

// mustExplainEmptyNode fails unless each node's status names the one node without a tablet, the reason and the remedy.
func (w *world) mustExplainEmptyNode(why string) {
	w.t.Helper()
	i := slices.IndexFunc(w.Running(), func(n *sim.Machine) bool { return n.Core().Replica(0) == nil })
	for _, n := range w.Running() {
		e := n.Core().StatusInfo().EmptyNodes
		if e == nil || !slices.Equal(e.Nodes, []string{w.Running()[i].Node().String()}) || !strings.Contains(e.Why, why) || !strings.Contains(e.Why, "`quord split 0`") {
			w.t.Errorf("%s reports these nodes without data: %+v", n.Name(), e)
		}
	}
}

// Tablets are never merged, so the replacement of a machine must not split any: neither with `quord leave` nor with `quord replace`, in a
// cluster of one tablet or at the most nodes that eight suffice for. A node that stays gets its share later.
func TestReplacingAMachineSplitsNothing(t *testing.T) {
	const probation = 40 * time.Second
	for nodes, tablets := range short.Choose(map[int]int{3: 1, 4: 8}, map[int]int{3: 1}) {
		w := newCluster(t, sim.Config{Seed: 957, Tablets: tablets, Adjust: func(_ *sim.Machine, cfg *core.Config) {
			cfg.Growth = core.Growth{PerNode: 2, Probation: probation}
		}}, nodes)
		unchanged := func(when string) {
			t.Helper()
			w.settled(time.Minute)
			w.run(probation + 5*time.Second)
			if n := w.Running()[0].Core().Slots().Len(); n != tablets {
				t.Fatalf("%d nodes %s: %d tablets, want %d", nodes, when, n, tablets)
			}
		}
		w.join()
		w.settled(time.Minute)
		w.leave(w.nodes[0])
		unchanged("after a leave")

		fresh, dead := w.join(), w.nodes[1]
		w.settled(time.Minute)
		dead.Kill()
		w.until(10*time.Second, "the node marked down", func() bool { return w.state(dead) == registry.Down })
		unchanged("with a dead node")
		_, cmd, err := fresh.Core().Remedies().RemovalOf(dead.Node().Short(), true)
		if err != nil {
			t.Fatal(err)
		}
		w.change(fresh, cmd)
		unchanged("after a replacement")

		w.join()
		w.settled(time.Minute)
		if nodes == 3 {
			w.mustStayWhole("the newest node may replace another one")
			w.mustExplainEmptyNode("the newest node may replace another one")
		}
		w.until(probation+10*time.Second, "a split", func() bool { return fresh.Core().Slots().Len() > tablets })
	}
}

// Reads under a lease are a reason for a split, too. But a split does not help against one busy key, and slows down commands that span.
func TestWhichLoadSplits(t *testing.T) {
	for _, c := range []struct {
		command func(key string) []string
		whole   string
	}{
		{func(key string) []string { return []string{"GET", key} }, ""},
		{func(string) []string { return []string{"GET", "popular"} }, "four fifths of its commands use one slot"},
		{func(key string) []string { return []string{"MSET", key, "1", key + "b", "2"} }, "over a fifth of its commands"},
	} {
		w := newCluster(t, growing(958, core.Growth{Lasting: 14 * time.Second}), 3)
		busy := core.Processors{Lanes: 1, Idle: 1, Sessions: 0.9}
		if c.command("")[0] != "GET" {
			busy = core.Processors{Lanes: 1, Idle: 1, Worker: 0.9}
		}
		for _, n := range w.nodes {
			n.Do(func(c *core.Core) { c.SetProcessors(busy) })
		}
		for i := range 4000 {
			w.Leader(0).Ask(c.command(strconv.Itoa(i))...)
			w.run(5 * time.Millisecond)
			if w.nodes[0].Core().Slots().Len() > 1 {
				break
			}
		}
		workers := w.Leader(0).Core().StatusInfo().Workers
		explained := slices.ContainsFunc(workers, func(k admin.Worker) bool { return c.whole != "" && strings.Contains(k.Why, c.whole) })
		if n := w.nodes[0].Core().Slots().Len(); (n == 1) != (c.whole != "") || n == 1 && !explained {
			t.Errorf("%q: %d tablets, and %+v", c.command("key"), n, workers)
		}
	}
}

// In format 5, a tablet below the largest size is split if that lets an empty disk relieve a full one.
func TestACrowdedDiskSplitsEarlier(t *testing.T) {
	const size = 100 << 30
	w := newCluster(t, sim.Config{Seed: 959, Tablets: 1, Format: 5, Adjust: func(_ *sim.Machine, cfg *core.Config) {
		cfg.Growth, cfg.DiskSize = core.Growth{MaxBytes: 1 << 20, CrowdedBytes: 64 << 10}, size
	}}, 4)
	for i := range 25 {
		w.must(w.nodes[0], "SET", strconv.Itoa(i), strings.Repeat("x", 4<<10))
	}
	for _, c := range []struct {
		holders, other uint64 // free, in percent
		splits         bool
	}{{60, 99, false}, {40, 60, false}, {40, 90, true}} {
		for _, n := range w.nodes {
			if n.Core().Replica(0) != nil {
				setDiskFree(n, c.holders*size/100)
			} else {
				setDiskFree(n, c.other*size/100)
			}
		}
		w.run(8 * time.Second)
		if n := w.nodes[0].Core().Slots().Len(); n > 1 != c.splits {
			t.Fatalf("%+v: %d tablets", c, n)
		}
	}
}

// However long an import keeps a tablet busy, the programs that follow it find the tablet whole. The log tells why it is split later.
func TestAnImportSplitsNothing(t *testing.T) {
	w := newCluster(t, growing(960, core.Growth{Lasting: 8 * time.Second}), 1)
	n, attempt := w.nodes[0], uint32(0)
	w.answered(time.Second, n.Execute(0, func(c *fanout.Client) (err error) {
		attempt, err = fencing.BeginAttempt(c, []byte("import"))
		return err
	}))
	n.Do(func(c *core.Core) { c.SetProcessors(core.Processors{Lanes: 2, Idle: 1, Worker: 0.9}) })
	for _, attempt := range []uint32{attempt, 0} {
		for i := 0; i < 100 && n.Core().Slots().Len() == 1; i++ {
			set := sim.Command("SET", strconv.Itoa(i), "v")
			set.Attempt = attempt
			n.Submit(&request.Request{TabletEnd: slot.Count, Write: true, Commands: []request.Command{set}})
			w.run(200 * time.Millisecond)
		}
		if tablets := n.Core().Slots().Len(); (tablets == 1) != (attempt != 0) || n.Core().Replica(0).Keys() == 0 {
			t.Fatalf("with the attempt %d: %d tablets, and %d keys in the first one", attempt, tablets, n.Core().Replica(0).Keys())
		}
	}
	if log := w.Recent(100); !strings.Contains(log, "it keeps a processor busy") {
		t.Errorf("the log lacks the reason:\n%s", log)
	}
}
