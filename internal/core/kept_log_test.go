package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// absence is a cluster with one tablet of 40 MiB, and a follower that is dead.
type absence struct {
	*world
	leader, follower, absent *sim.Machine
}

func newAbsence(t *testing.T) absence {
	t.Helper()
	return newAbsenceWith(t, func(*sim.Machine, *core.Config) {})
}

func newAbsenceWith(t *testing.T, adjust func(*sim.Machine, *core.Config)) absence {
	t.Helper()
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1, ReplaceAfter: time.Hour, Adjust: func(m *sim.Machine, c *core.Config) {
		c.MinFree = testMinFree
		adjust(m, c)
	}}, 3)
	w.run(5 * time.Second)
	leader, followers := w.nodesOf(0)
	a := absence{w, leader, followers[0], followers[1]}
	a.overwrite(40)
	w.run(time.Second)
	a.absent.Kill()
	return a
}

// overwrite writes so many MiB.
func (a absence) overwrite(mib int) {
	a.t.Helper()
	value := strings.Repeat("v", 128<<10)
	for i := range 8 * mib {
		a.must(a.leader, "SET", fmt.Sprint("key:", i), value)
		a.run(5 * time.Millisecond)
	}
}

// mustKeep requires that the nodes soon keep between so many MiB of log.
func (a absence) mustKeep(least, most uint64, nodes ...*sim.Machine) {
	a.t.Helper()
	a.run(2 * time.Second)
	for _, n := range nodes {
		if kept := n.Core().Metrics().KeptLog >> 20; kept < least || kept > most {
			a.t.Fatalf("%s keeps %d MiB of log, want %d to %d", n.Name(), kept, least, most)
		}
	}
}

// mustReport requires that the status of both other nodes names the absent one, and what it lacks.
func (a absence) mustReport(lacks string) {
	a.t.Helper()
	for _, n := range []*sim.Machine{a.leader, a.follower} {
		workers := n.Core().StatusInfo().Workers
		if !slices.ContainsFunc(workers, func(w admin.Worker) bool {
			return strings.Contains(w.Why, a.absent.Node().Short()) && strings.Contains(w.Why, lacks)
		}) {
			a.t.Errorf("the status of %s does not say that the absent node lacks %s: %+v", n.Name(), lacks, workers)
		}
	}
}

// copiesAtReturn starts the absent node, and returns the number of snapshots that it needs.
func (a absence) copiesAtReturn() uint64 {
	a.t.Helper()
	a.absent.Start()
	before := a.snapshotsSent()
	a.settled(time.Minute)
	return a.snapshotsSent() - before
}

// A node that was away gets only the entries that it has missed, whatever a rolling upgrade does to the others meanwhile. Otherwise it
// copies the whole tablet.
func TestAnAbsentNodeGetsOnlyWhatItMissed(t *testing.T) {
	a := newAbsence(t)
	a.overwrite(5)
	for _, n := range []*sim.Machine{a.follower, a.leader} {
		n.Kill()
		n.Start()
		a.run(2 * time.Second)
		a.overwrite(1)
	}
	a.mustKeep(6, 10, a.leader, a.follower)
	a.mustReport("MiB of the log of tablet 0")
	if copies := a.copiesAtReturn(); copies > 0 {
		t.Errorf("the node gets %d snapshots", copies)
	}
	a.mustKeep(0, 3, a.nodes...) // although nobody writes
}

// crashLongAfterACheckpoint lets the absent node miss 7 MiB. Then both others crash, and find 16 MiB of log on their disks.
func (a absence) crashLongAfterACheckpoint() {
	a.t.Helper()
	a.copiesAtReturn()
	write := func(mib int) { // in few entries, because the store takes a checkpoint after some number of them
		for i := range mib {
			var sets [][]string
			for j := range 8 {
				sets = append(sets, []string{"SET", fmt.Sprint("key:", 8*i+j), strings.Repeat("w", 128<<10)})
			}
			a.answered(time.Second, a.leader.AskAll(nil, sets))
			a.run(50 * time.Millisecond)
		}
	}
	survivors := []*sim.Machine{a.leader, a.follower}
	for _, n := range survivors {
		n.Memory().Checkpoint()
	}
	write(9)
	a.absent.Kill()
	write(7)
	for _, n := range survivors {
		n.Kill()
	}
	for _, n := range survivors {
		n.Start()
	}
	a.run(3 * time.Second)
}

// A crash undoes truncations, and no survivor remembers the floor. The entries that return must not cost the absent node its log.
func TestTheKeptLogOutlastsACrashOfAllReplicas(t *testing.T) {
	a := newAbsence(t)
	a.crashLongAfterACheckpoint()
	a.overwrite(1)
	a.mustKeep(8, 11, a.leader, a.follower)
	if copies := a.copiesAtReturn(); copies > 0 {
		t.Errorf("the node gets %d snapshots", copies)
	}
}

// After the crash no replica knows the floor. A log that has become too short for the absent node must still leave the disks.
func TestTheKeptLogHasABoundAfterACrash(t *testing.T) {
	a := newAbsence(t)
	a.crashLongAfterACheckpoint()
	a.overwrite(12)
	leader := a.Leader(0)
	a.mustKeep(0, 11, leader)
	a.mustKeep(0, 3, slices.DeleteFunc([]*sim.Machine{a.leader, a.follower}, func(n *sim.Machine) bool { return n == leader })...)
	a.mustReport("40 MiB of a copy of tablet 0")
}

// A leader that has restarted knows only the start of its own log. That must not make a follower with a shorter log give it up.
func TestALowFloorTakesNoLogFromAFollower(t *testing.T) {
	a := newAbsence(t)
	a.overwrite(6)
	a.tell(a.follower, a.leader.Node(), &wire.LogFloor{Index: 1})
	a.mustKeep(5, 7, a.follower)
}

// The absent node applies a split from the log, and then gets the entries of both halves.
func TestTheKeptLogOutlastsASplit(t *testing.T) {
	a := newAbsence(t)
	a.overwrite(6)
	a.split(a.leader, 0)
	a.overwrite(4)
	if copies := a.copiesAtReturn(); copies > 0 {
		t.Errorf("the node gets %d snapshots", copies)
	}
}

// The log for a dead node must not fill the disks.
func TestTheKeptLogHasABound(t *testing.T) {
	a := newAbsence(t)
	a.overwrite(8)
	a.mustKeep(7, 11, a.leader, a.follower)
	setDiskFree(a.follower, testMinFree-1)
	a.mustKeep(0, 3, a.follower)
	setDiskFree(a.follower, 1<<40)
	a.overwrite(12)
	a.mustKeep(0, 11, a.leader)
	a.mustKeep(0, 3, a.follower)
	a.mustReport("40 MiB of a copy of tablet 0")
	if a.copiesAtReturn() == 0 {
		t.Error("the log has reached beyond a quarter of the tablet")
	}
}

// The log is kept for a voter, and no longer once another node has taken its place.
func TestTheKeptLogEndsWithItsVoter(t *testing.T) {
	a := newAbsence(t)
	a.overwrite(6)
	a.mustKeep(5, 10, a.leader, a.follower)
	a.join()
	a.run(10 * time.Second)
	if _, err := a.remove(a.leader, core.Removal{Node: a.absent.Node().Short()}); err != nil {
		t.Fatal(err)
	}
	a.run(30 * time.Second)
	a.mustKeep(0, 3, a.leader, a.follower)
}

// Any node tells how long another one will need to catch up, with what it has not received and what it has not applied.
func TestStatusSaysWhenANodeWillHaveCaughtUp(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1}, 3)
	leader, followers := w.nodesOf(0)
	w.tell(followers[0], leader.Node(), &wire.Lag{Node: followers[1].Node(), Tablets: 1, Bytes: 5 << 20})
	w.tell(followers[0], followers[1].Node(), &wire.Lag{Node: followers[1].Node(), Tablets: 1, Bytes: 90 << 20, Rate: 10 << 20})
	workers := followers[0].Core().StatusInfo().Workers
	if !slices.ContainsFunc(workers, func(w admin.Worker) bool {
		return strings.HasSuffix(w.Why, "95 MiB of the log of tablet 0") && w.BytesPerSec == 10<<20 && w.EtaSec == 10
	}) {
		t.Errorf("the status does not say 10 s at 10 MiB a second: %+v", workers)
	}
}

// Both survivors are low and refuse writes, so no write truncates the log that fills their disks. The store must take a checkpoint
// first, because it withholds changes.
func TestLowDisksGiveUpTheKeptLog(t *testing.T) {
	withheld := map[*sim.Machine]int64{}
	a := newAbsenceWith(t, func(m *sim.Machine, c *core.Config) {
		c.Withheld = func(uint32) (int64, uint64) { return withheld[m], 0 }
		c.MovesSoon = func() { withheld[m] = 0 }
	})
	a.overwrite(9)
	a.mustKeep(8, 11, a.leader, a.follower)
	for _, n := range []*sim.Machine{a.leader, a.follower} {
		withheld[n] = 1 << 20
		setDiskFree(n, testMinFree-1)
	}
	a.mustKeep(0, 3, a.leader, a.follower)
}
