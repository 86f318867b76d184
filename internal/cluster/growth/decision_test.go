package growth

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
)

var limits = Limits{MaxBytes: 1 << 30, SmallBytes: 512 << 20, CrowdedBytes: 256 << 20, PerNode: 2, Probation: 10 * time.Minute, Busy: 30 * time.Second, Lasting: 10 * time.Minute}

// A split that does not help makes programs slower for good, and one that is missing leaves nodes idle or disks full.
func TestDecide(t *testing.T) {
	type change func(*Cluster, *Tablet)
	nodes := func(n int, since time.Duration) change {
		return func(c *Cluster, _ *Tablet) { c.Nodes, c.Grown = n, since }
	}
	tablets := func(n int) change { return func(c *Cluster, t *Tablet) { c.Tablets, t.Slots = n, slot.Count/n } }
	mib := func(n int64) change { return func(_ *Cluster, t *Tablet) { t.Bytes = n << 20 } }
	disks := func(fullest, emptiest int) change {
		return func(c *Cluster, t *Tablet) {
			c.Nodes, c.Grown, t.Slots, t.FullestDisk, t.EmptiestDisk = 4, time.Hour, slot.Count/8, fullest, emptiest
		}
	}
	busy := func(spanning, oneSlot uint64) change {
		return func(_ *Cluster, t *Tablet) {
			t.Strain, t.Spanned, t.Recent = Strain(10*time.Minute), spanning > 0, Counts{Commands: 100, Spanning: spanning, OneSlot: oneSlot}
		}
	}
	pipelined := func(n uint64) change { return func(c *Cluster, t *Tablet) { c.Pipelined, t.Rate = n, 100 } }
	spanned := func(_ *Cluster, t *Tablet) { t.Spanned = true }
	huge := func(_ *Cluster, t *Tablet) { t.Spanned, t.Huge = true, true }
	never := func(c *Cluster, _ *Tablet) { c.Never = true }
	diverts := func(c *Cluster, _ *Tablet) { c.Diverts = true }
	format1 := func(c *Cluster, _ *Tablet) { c.Coordinator = false }
	for _, c := range []struct {
		name    string
		changes []change
		want    Decision
	}{
		{"three nodes", nil, Decision{}},
		{"no veto without a need", []change{spanned, never}, Decision{}},

		{"a new fourth node", []change{nodes(4, 9*time.Minute)}, Decision{LaterShare, NoVeto}},
		{"a fourth node after ten minutes", []change{nodes(4, 10*time.Minute)}, Decision{Share, NoVeto}},
		{"two new nodes", []change{nodes(5, 0)}, Decision{Share, NoVeto}},
		{"enough tablets for four nodes", []change{nodes(4, time.Hour), tablets(8)}, Decision{}},
		{"a new ninth node", []change{nodes(9, 0), tablets(16)}, Decision{LaterShare, NoVeto}},
		{"a ninth node after ten minutes", []change{nodes(9, time.Hour), tablets(16)}, Decision{Share, NoVeto}},
		{"further nodes, spanned", []change{nodes(12, time.Hour), spanned}, Decision{Share, Spanned}},
		{"a new fourth node, spanned", []change{nodes(4, 0), spanned}, Decision{LaterShare, Spanned}},
		{"further nodes, never", []change{nodes(12, time.Hour), never}, Decision{Share, Setting}},

		{"busy", []change{busy(0, 0)}, Decision{Load, NoVeto}},
		{"a peak", []change{func(_ *Cluster, t *Tablet) { t.Busy, t.Strain = 9*time.Minute, Strain(9*time.Minute) }}, Decision{}},
		{"busy, a tablet for each lane", []change{busy(0, 0), tablets(4)}, Decision{}},
		{"busy, nothing idle", []change{busy(0, 0), func(c *Cluster, _ *Tablet) { c.Idle = 0.4 }}, Decision{}},
		{"busy, a fifth spans", []change{busy(20, 0)}, Decision{Load, NoVeto}},
		{"busy, more span", []change{busy(21, 0)}, Decision{Load, MostlySpanning}},
		{"busy, a fifth in long pipelines", []change{busy(0, 0), pipelined(20)}, Decision{Load, NoVeto}},
		{"busy, more in long pipelines", []change{busy(0, 0), pipelined(21)}, Decision{Load, Pipelined}},
		{"busy with long pipelines, and split before", []change{busy(0, 0), pipelined(100), tablets(2)}, Decision{Load, NoVeto}},
		{"too large, with long pipelines", []change{mib(1025), pipelined(100)}, Decision{Size, NoVeto}},
		{"busy, many on one slot", []change{busy(0, 79)}, Decision{Load, NoVeto}},
		{"busy, four fifths on one slot", []change{busy(0, 80)}, Decision{Load, OneSlot}},
		{"busy, a few span, further nodes", []change{busy(1, 0), nodes(12, time.Hour)}, Decision{Load, NoVeto}},
		{"busy, a new fourth node", []change{busy(0, 0), nodes(4, 0)}, Decision{Load, NoVeto}},
		{"busy, a few span, format 1", []change{busy(1, 0), format1}, Decision{Load, Spanned}},
		{"busy, huge", []change{busy(0, 0), huge}, Decision{Load, Huge}},

		{"at the largest size", []change{mib(1024)}, Decision{}},
		{"too large", []change{mib(1025)}, Decision{Size, NoVeto}},
		{"too large for format 3", []change{mib(513), func(c *Cluster, _ *Tablet) { c.SmallTablets = true }}, Decision{Size, NoVeto}},
		{"too large, one slot", []change{mib(1025), tablets(slot.Count)}, Decision{}},
		{"too large, spanned", []change{mib(1025), spanned}, Decision{Size, Spanned}},
		{"too large, spanned, further nodes", []change{mib(1025), spanned, nodes(4, time.Hour)}, Decision{Size, NoVeto}},
		{"too large, spanned, a new fourth node", []change{mib(1025), spanned, nodes(4, 0)}, Decision{Size, Spanned}},
		{"too large, spanned, format 1", []change{mib(1025), spanned, nodes(4, 0), format1}, Decision{Size, Spanned}},
		{"too large, huge", []change{mib(1025), huge, nodes(4, 0)}, Decision{Size, Huge}},
		{"a crowded disk", []change{mib(257), disks(50, 25)}, Decision{Size, NoVeto}},
		{"a crowded disk, little data", []change{mib(256), disks(90, 1)}, Decision{}},
		{"a disk that is not half full", []change{mib(257), disks(49, 1)}, Decision{}},
		{"no disk is much emptier", []change{mib(257), disks(80, 41)}, Decision{}},
		{"the disk of a dead node's replacement", []change{mib(257), disks(55, 1), nodes(3, time.Hour)}, Decision{}},
		{"the disk of a new node", []change{mib(257), disks(55, 1), nodes(4, time.Minute)}, Decision{}},
		{"a crowded disk that can give up the tablet", []change{mib(257), disks(90, 1), diverts}, Decision{}},
		{"one that cannot", []change{mib(257), disks(90, 1), diverts, func(_ *Cluster, t *Tablet) { t.Unwieldy = true }}, Decision{Size, NoVeto}},
		{"no other disk", []change{mib(257), disks(80, 0)}, Decision{}},
	} {
		cluster := Cluster{Nodes: 3, Replicas: 3, Tablets: 1, Lanes: 4, Idle: 0.5, Coordinator: true}
		tablet := Tablet{Slots: slot.Count}
		for _, change := range c.changes {
			change(&cluster, &tablet)
		}
		got := limits.Decide(&cluster, &tablet)
		if got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
		if explained := got.Why() != ""; explained != (got.Need != NoNeed && !got.Splits()) {
			t.Errorf("%s: %+v is explained by %q", c.name, got, got.Why())
		}
		if d := (Limits{}).Decide(&cluster, &tablet); d != (Decision{}) {
			t.Errorf("%s, without limits: %+v", c.name, d)
		}
	}
}

// An operator replaces all machines, one after the other, and takes nine minutes for each. No tablet is split.
func TestEachNewNodeHasItsOwnProbation(t *testing.T) {
	var census Census
	now := time.Hour
	splits := func(nodes int, d time.Duration) bool {
		census.Count(now, nodes)
		now += d
		c := Cluster{Nodes: nodes, Grown: census.Count(now, nodes), Replicas: 3, Tablets: 1, Coordinator: true}
		return limits.Decide(&c, &Tablet{Slots: slot.Count}).Splits()
	}
	for i, nodes := range []int{3, 4, 3, 2, 3, 4, 3, 4} {
		if splits(nodes, 9*time.Minute) {
			t.Fatalf("step %d splits the tablet", i)
		}
	}
	if !splits(4, time.Minute) {
		t.Error("a fourth node that stays gets no share")
	}
}

// A nightly job may use more than the coordinator of format 2 takes, and a restart forgets that.
func TestFormat2KeepsATabletWholeThatAllNodesHold(t *testing.T) {
	limits := Limits{Lasting: time.Second}
	for _, lower := range []bool{false, true} {
		c := Cluster{Nodes: 3, Replicas: 3, Tablets: 1, Lanes: 4, Idle: 0.5, Coordinator: true, LowerLimits: lower}
		if d := limits.Decide(&c, &Tablet{Slots: slot.Count, Strain: Strain(time.Minute), Spanned: true}); d.Splits() == lower {
			t.Errorf("with lower limits across tablets (%t): %+v", lower, d)
		}
	}
}

// Tablets are never merged, so further nodes alone must not slow down the transactions of a small cluster.
func TestOnlyDataOrLoadIsSpread(t *testing.T) {
	limits := limits
	limits.ShareBytes, limits.ShareRate = 256<<20, 2000
	const all, quarter, long = slot.Count, slot.Count / 4, 30 * time.Second
	for name, c := range map[string]struct {
		tablet Tablet
		want   Veto
	}{
		"empty":                   {Tablet{Slots: all}, Small},
		"little data":             {Tablet{Slots: all, Bytes: 255 << 20}, Small},
		"little data, spanned":    {Tablet{Slots: all, Spanned: true}, Small},
		"enough data":             {Tablet{Slots: all, Bytes: 256 << 20}, NoVeto},
		"a quarter of that":       {Tablet{Slots: quarter, Bytes: 64 << 20}, NoVeto},
		"less than a quarter":     {Tablet{Slots: quarter, Bytes: 63 << 20}, Small},
		"a peak":                  {Tablet{Slots: all, Loaded: long - time.Second}, Small},
		"many commands":           {Tablet{Slots: all, Loaded: long}, NoVeto},
		"few slow commands":       {Tablet{Slots: all, Busy: long}, NoVeto},
		"many commands, spanned":  {Tablet{Slots: all, Loaded: long, Spanned: true}, Spanned},
		"many commands, one slot": {Tablet{Slots: all, Loaded: long, Recent: Counts{Commands: 10, OneSlot: 9}}, OneSlot},
		"enough data, one slot":   {Tablet{Slots: all, Bytes: 256 << 20, Recent: Counts{Commands: 10, OneSlot: 9}}, NoVeto},
	} {
		cluster := Cluster{Nodes: 4, Grown: time.Hour, Replicas: 3, Tablets: all / c.tablet.Slots, Coordinator: true}
		if got := limits.Decide(&cluster, &c.tablet); got != (Decision{Share, c.want}) {
			t.Errorf("%s: %+v, want the veto %d", name, got, c.want)
		}
	}
	if limits.Loads(all, 1999) || !limits.Loads(all, 2000) || limits.Loads(quarter, 499) || !limits.Loads(quarter, 500) {
		t.Error("a tablet does not need its part of the rate")
	}
}

// A long load splits a tablet despite short pauses, and a series of benchmarks does not.
func TestStrain(t *testing.T) {
	for _, c := range []struct {
		busy, idle int // seconds
		splits     bool
	}{{120, 2, true}, {60, 10, false}, {599, 60, false}, {3000, 1, true}} {
		var s Strain
		splits := false
		for second := range 3600 {
			busy := second%(c.busy+c.idle) < c.busy
			s.Measure(limits, time.Second, busy)
			if splits = splits || s >= Strain(limits.Lasting); !busy && s >= Strain(limits.Lasting) {
				t.Fatalf("%+v: an idle tablet is split", c)
			}
		}
		if splits != c.splits {
			t.Errorf("%+v: %t", c, splits)
		}
	}
}
