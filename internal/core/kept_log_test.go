package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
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
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1, ReplaceAfter: time.Hour, Adjust: func(_ *sim.Machine, c *core.Config) { c.MinFree = testMinFree }}, 3)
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
	for _, n := range []*sim.Machine{a.leader, a.follower} {
		workers := n.Core().StatusInfo().Workers
		if !slices.ContainsFunc(workers, func(w admin.Worker) bool {
			return strings.Contains(w.Why, a.absent.Node().Short()) && strings.Contains(w.Why, "MiB of the log of tablet 0")
		}) {
			t.Errorf("the status of %s does not name the node that is behind: %+v", n.Name(), workers)
		}
	}
	if copies := a.copiesAtReturn(); copies > 0 {
		t.Errorf("the node gets %d snapshots", copies)
	}
	a.mustKeep(0, 3, a.nodes...) // although nobody writes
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
	if a.copiesAtReturn() == 0 {
		t.Error("the log has reached beyond a quarter of the tablet")
	}
}
