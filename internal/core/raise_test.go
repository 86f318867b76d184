package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/upgrade"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

const (
	// raiseAfter is the setting of an upgrading cluster. raiseSlack covers the time that restarts and elections do not count.
	raiseAfter, raiseSlack = 100 * time.Second, 30 * time.Second
	lastFormat             = registry.Format - 1
)

// upgrading is a cluster of the last format, whose nodes change between the old version and the new one.
type upgrading struct {
	*world
	isNew map[*sim.Machine]bool
}

// newUpgrading returns a cluster in which all nodes have just got the new version.
func newUpgrading(t *testing.T, nodes int) upgrading {
	u := upgrading{isNew: map[*sim.Machine]bool{}}
	u.world = newCluster(t, sim.Config{Seed: 1, Tablets: 2, Format: lastFormat, ReplaceAfter: time.Hour, Adjust: func(m *sim.Machine, cfg *core.Config) {
		if !u.isNew[m] {
			cfg.Knows = lastFormat
		}
	}}, nodes)
	u.changeParameter(upgrade.AfterParameter, raiseAfter.String())
	u.restart(true, u.nodes...)
	return u
}

// restart cuts the power of some nodes, and starts them with a version.
func (u upgrading) restart(isNew bool, nodes ...*sim.Machine) {
	for _, n := range nodes {
		u.isNew[n] = isNew
		n.Cut()
	}
	for _, n := range nodes {
		n.Start()
	}
	u.settled(time.Minute)
}

func (u upgrading) raised() bool {
	for _, n := range u.nodes {
		if n.Running() && uint32(n.Core().Format()) == registry.Format {
			return true
		}
	}
	return false
}

// stays fails if the format rises within some time.
func (u upgrading) stays(d time.Duration) {
	u.t.Helper()
	if began := u.Now(); u.Until(d, u.raised) {
		u.t.Fatalf("the format has risen after %v, want at least %v", u.Now()-began, d)
	}
}

// risesIn fails unless the format rises in about the given time, and the tablets follow.
func (u upgrading) risesIn(d time.Duration) {
	u.t.Helper()
	u.stays(d - raiseSlack)
	u.until(2*raiseSlack, "the raise", u.raised)
	u.eventually(raiseSlack, func() string { return u.nodes[0].Core().StatusInfo().Upgrade.NextStep })
}

// loneAndThree runs a test with a lone node and with a cluster.
func loneAndThree(t *testing.T, test func(u upgrading)) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) { test(newUpgrading(t, nodes)) })
	}
}

// A user who only changes the binary gets the corrected results, and is told before. Restarts do not put that off.
func TestTheFormatRisesByItselfAcrossRestarts(t *testing.T) {
	loneAndThree(t, func(u upgrading) {
		for range 3 {
			u.stays(raiseAfter / 5)
			u.restart(true, u.nodes...)
		}
		log := u.Recent(5000)
		for _, n := range u.nodes {
			s := n.Core().StatusInfo().Upgrade
			if s.Raise == nil || s.Raise.KnownMillis < (raiseAfter/2).Milliseconds() || !strings.Contains(s.NextStep, "ends the way back") {
				u.t.Errorf("%s describes the upgrade as %+v, and the raise as %+v", n.Name(), s, s.Raise)
			}
			if !strings.Contains(log, n.Name()+": the cluster will raise its format") {
				u.t.Errorf("the log of %s does not tell of the raise", n.Name())
			}
		}
		u.risesIn(raiseAfter * 2 / 5)
	})
}

// An operator who has gone back gets the whole time for the next attempt, also if no node of the new version has seen the return.
func TestAMemberThatGoesBackBeginsTheTimeAnew(t *testing.T) {
	loneAndThree(t, func(u upgrading) {
		for _, back := range [][]*sim.Machine{u.nodes, u.nodes[:1]} {
			u.stays(raiseAfter * 3 / 4)
			u.restart(false, back...)
			u.stays(raiseAfter / 2)
			u.restart(true, back...)
		}
		u.risesIn(raiseAfter)
	})
}

// No wall clock ends the way back, even if all clocks agree and are synchronised. Nor does one that is set back delay the raise.
func TestWallClocksDoNotMoveTheRaise(t *testing.T) {
	loneAndThree(t, func(u upgrading) {
		for _, ahead := range []time.Duration{30 * 24 * time.Hour, -30 * 24 * time.Hour} {
			for _, n := range u.nodes {
				n.SetClock(ahead, true)
			}
			u.stays(raiseAfter / 4)
		}
		u.risesIn(raiseAfter / 2)
	})
}

// `raise-after never` keeps the way back, also against a leader that has not heard of it. A later duration counts from its own beginning.
func TestAnAbsentLeaderDoesNotOverruleNever(t *testing.T) {
	for name, hide := range map[string]func(u upgrading, n *sim.Machine) (end func()){
		"paused":  func(_ upgrading, n *sim.Machine) func() { return n.Pause() },
		"cut off": func(u upgrading, n *sim.Machine) func() { u.Split(n); return u.Heal },
	} {
		t.Run(name, func(t *testing.T) {
			u := newUpgrading(t, 3)
			u.stays(raiseAfter * 3 / 4)
			leader, other := u.Leader(core.System), u.nodes[0]
			if other == leader {
				other = u.nodes[1]
			}
			end := hide(u, leader)
			u.run(10 * time.Second)
			u.change(other, registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{upgrade.AfterParameter: upgrade.Never}}})
			u.stays(raiseAfter)
			end()
			u.stays(raiseAfter / 2)
			if s := leader.Core().StatusInfo().Upgrade; s.Raise != nil || !strings.HasPrefix(s.NextStep, "run `quord set format") {
				t.Errorf("the upgrade is %+v", s)
			}
			u.changeParameter(upgrade.AfterParameter, raiseAfter.String())
			u.risesIn(raiseAfter)
		})
	}
}

// An archiver of the old version may fail at data of the new format, which would leave the cluster without its continuous backup.
func TestTheRaiseWaitsForAnOldArchiver(t *testing.T) {
	loneAndThree(t, func(u upgrading) {
		u.changeParameter(admin.ArchiveParameter, `{"time_ms":1}`) // as the old version has recorded it
		u.changeParameter(upgrade.AfterParameter, "1s")
		for i := range 12 {
			u.stays(10 * time.Second)
			values := map[string]string{}
			upgrade.Report(values, upgrade.Archiver{Addr: "10.0.0.9:4000", TimeMillis: int64(i)})
			u.change(u.nodes[0], registry.Command{SetParameters: &registry.SetParameters{Values: values}})
			switch i {
			case 3:
				u.restart(true, u.nodes...)
			case 7:
				resume := u.Leader(core.System).Pause()
				if len(u.nodes) == 1 { // in a cluster, the archiver would report to another node
					u.run(2 * time.Minute)
				}
				resume()
			}
		}
		if s := u.nodes[0].Core().StatusInfo().Upgrade; !strings.Contains(s.NextStep, "the archiver at 10.0.0.9:4000") {
			u.t.Errorf("the next step is %q", s.NextStep)
		}
		u.risesIn(time.Minute)
	})
}

// MSET and its relatives become atomic across tablets without a further step.
func TestARaiseFromFormat1KeepsCommandsWhole(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 4, Format: 1}, 1)
	w.changeParameter(upgrade.AfterParameter, "1s")
	w.until(raiseSlack, "the raise", upgrading{world: w}.raised)
	if w.nodes[0].Core().Rules().Divide {
		t.Error("the raise has chosen `multi-key split`")
	}
}
