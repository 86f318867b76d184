package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/failover"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// sentinels is a cluster whose nodes have Sentinels.
type sentinels struct {
	*world
	states map[*sim.Machine]*failover.State
}

// newSentinels returns three nodes, the first of which is the master.
func newSentinels(t *testing.T, cfg sim.Config) *sentinels {
	t.Helper()
	s := &sentinels{states: map[*sim.Machine]*failover.State{}}
	cfg.Zones = 3
	cfg.Adjust = func(m *sim.Machine, cfg *core.Config) {
		cfg.Sentinel = core.Sentinel{Addr: m.Name() + ":26379", FailoverAddr: m.Name() + ":27379", Changed: func(state *failover.State) { s.states[m] = state }}
	}
	s.world = newWorld(t, cfg)
	s.join()
	s.join()
	s.until(time.Minute, "a healthy cluster", func() bool {
		return s.nodes[1].Core().Ready() == nil && s.nodes[2].Core().Ready() == nil && s.master() == s.nodes[0] && s.nodes[0].Core().StatusInfo().Healthy
	})
	return s
}

// master returns the node that all running Sentinels name, or nil.
func (s *sentinels) master() *sim.Machine {
	running := s.Running()
	for _, master := range running {
		if !slices.ContainsFunc(running, func(n *sim.Machine) bool { return s.states[n] == nil || s.states[n].Master.ID != master.Node() }) {
			return master
		}
	}
	return nil
}

func (s *sentinels) zone(n *sim.Machine) string {
	return n.Core().Membership().Registry().Zone(n.Node())
}

// lead makes a node the leader, by a leader zone that stays in force.
func (s *sentinels) lead(n *sim.Machine) {
	s.t.Helper()
	s.change(n, leaderZones(s.zone(n)))
	s.awaitLeader(10*time.Second, n)
}

func (s *sentinels) awaitLeader(limit time.Duration, n *sim.Machine) {
	s.t.Helper()
	s.until(limit, n.Name()+" to lead", func() bool { return s.Leader(0) == n })
}

// keeps fails unless a node leads for some time without an election.
func (s *sentinels) keeps(d time.Duration, n *sim.Machine) {
	s.t.Helper()
	s.awaitLeader(0, n)
	term := n.Core().Replica(0).Term()
	if s.Until(d, func() bool { return n.Core().Replica(0).Term() != term }) {
		s.t.Fatalf("%s has lost the leadership\n%s", n.Name(), s.Recent(20))
	}
}

// placed returns a cluster with one tablet, and the first target of its placement. That is the master or another node, as wanted.
func placed(t *testing.T, cfg sim.Config, atMaster bool) (*sentinels, *sim.Machine) {
	t.Helper()
	for cfg.Tablets = 1; ; cfg.Seed++ {
		s := newSentinels(t, cfg)
		members := s.nodes[0].Core().Membership()
		targets, err := members.Registry().Place(members.CanHold)
		if err != nil {
			t.Fatal(err)
		}
		first := targets.EvenLeaders().Targets(0)[0]
		if i := slices.IndexFunc(s.nodes, func(n *sim.Machine) bool { return n.Node() == first }); (i == 0) == atMaster {
			return s, s.nodes[i]
		}
	}
}

// Clients of the Sentinels pay no round trip to the leader: after a start, and after the restart of each master. Only the leader
// attracts the connections of a load balancer.
func TestTheMasterLeads(t *testing.T) {
	s, _ := placed(t, sim.Config{Seed: 9600}, false)
	for round := range short.Choose(6, 2) {
		master := s.master()
		s.awaitLeader(7*time.Second, master)
		s.keeps(time.Minute, master)
		for _, n := range s.nodes {
			if err := n.Core().Leading(); (err == nil) != (n == master) {
				t.Errorf("%s is the master, and %s answers %v", master.Name(), n.Name(), err)
			}
		}
		if status := master.Core().StatusInfo(); !status.Healthy || s.master() != master {
			t.Fatalf("the master has changed, or the cluster is not healthy: %v", status.Why)
		}
		if round%2 == 0 {
			master.Do(func(c *core.Core) { c.HandOver() })
			s.run(100 * time.Millisecond)
		}
		master.Kill()
		s.until(10*time.Second, "another master", func() bool { return s.master() != nil })
		master.Start()
		s.run(time.Second)
		s.until(10*time.Second, "an agreement", func() bool { return s.master() != nil })
	}
}

// Nodes of format 6 would hand the tablet back. With several tablets, the leaders stay spread.
func TestTheMasterIsNotPreferred(t *testing.T) {
	old, first := placed(t, sim.Config{Seed: 9610, Format: 6}, false)
	old.settled(time.Minute)
	old.keeps(20*time.Second, first)

	many := newSentinels(t, sim.Config{Seed: 9611, Tablets: 4})
	many.run(20 * time.Second)
	many.settled(0)
}

// Leader zones come first. A master that is fit only now and then does not interrupt the writes more than once a minute.
func TestTheMasterIsChosenOnceAMinute(t *testing.T) {
	s := newSentinels(t, sim.Config{Seed: 9620, Tablets: 1})
	master, other := s.nodes[0], s.nodes[1]
	s.lead(other)
	s.keeps(70*time.Second, other)
	s.change(other, leaderZones(""))
	s.keeps(4*time.Second, other)
	s.awaitLeader(3*time.Second, master)
	chosen := s.Now()

	third := s.nodes[2] // has not handed over to the master itself
	s.lead(third)
	s.change(third, leaderZones(""))
	s.keeps(chosen+58*time.Second-s.Now(), third)
	s.awaitLeader(4*time.Second, master)
	if s.master() != master {
		t.Error("the master has changed, which disconnects clients")
	}
}

// A broken link moves nothing: neither to a master that only some Sentinels name, nor away from it.
func TestSentinelsThatDisagreeMoveNothing(t *testing.T) {
	s, first := placed(t, sim.Config{Seed: 9630}, false)
	master := s.nodes[0]
	other := s.nodes[3-slices.Index(s.nodes, first)]
	s.lead(other)
	s.Sever(master, first)
	s.until(20*time.Second, "a disagreement", func() bool { return s.master() == nil })
	s.change(other, leaderZones(""))
	s.keeps(70*time.Second, other)
	s.Heal()
	s.awaitLeader(20*time.Second, master)
	s.Sever(master, other)
	s.keeps(70*time.Second, master)
}

// A far master would slow down the writes of all clients. The status does not blame a node that does not lead.
func TestAFarMasterDoesNotLead(t *testing.T) {
	s, _ := placed(t, sim.Config{Seed: 9640, Paths: func(a, _ int) sim.Path {
		if a == 0 {
			return sim.Path{RoundTrip: 60 * time.Millisecond}
		}
		return sim.Path{RoundTrip: 2 * time.Millisecond}
	}}, true)
	near := s.nodes[1]
	s.lead(near)
	s.change(near, leaderZones(""))
	s.keeps(70*time.Second, near)
	if strings.Contains(s.warnings(), "a write takes") {
		t.Errorf("the warnings are: %s", s.warnings())
	}
}

// A master with a slow disk gives the tablet up, and gets it back only with a fast one.
func TestAMasterWithASlowDiskDoesNotLead(t *testing.T) {
	s, first := placed(t, sim.Config{Seed: 9650}, false)
	master := s.nodes[0]
	write := func() {
		for range 80 {
			s.must(first, "INCR", "n")
			s.run(100 * time.Millisecond)
		}
	}
	s.awaitLeader(7*time.Second, master)
	master.SlowDisk(400 * time.Millisecond)
	write()
	s.awaitLeader(5*time.Second, first)
	s.keeps(70*time.Second, first)
	master.SlowDisk(time.Millisecond)
	write()
	s.awaitLeader(10*time.Second, master)
}

// The placement alone would keep the tablet at this master.
func TestAFirstTargetWithASlowDiskDoesNotLead(t *testing.T) {
	s, master := placed(t, sim.Config{Seed: 9655}, true)
	s.awaitLeader(7*time.Second, master)
	master.SlowDisk(400 * time.Millisecond)
	for range 80 {
		s.must(master, "INCR", "n")
		s.run(100 * time.Millisecond)
	}
	s.until(5*time.Second, "another leader", func() bool { return s.Leader(0) != nil && s.Leader(0) != master })
	s.keeps(70*time.Second, s.Leader(0))
}

// Only the master sees the node whose disk is faster, so it finds itself slow, and the first target finds it fit. The master hands over,
// and the new leader stays. In about one world of a hundred, the master wins that election itself and hands over again.
func TestViewsThatDifferDoNotSwingTheLeadership(t *testing.T) {
	const worlds = 10
	repeated := 0
	for i := range uint64(worlds) {
		s, first := placed(t, sim.Config{Seed: 20000 + 16*i}, false)
		master, fast := s.nodes[0], s.nodes[3-slices.Index(s.nodes, first)]
		s.awaitLeader(7*time.Second, master)
		s.Sever(first, fast)
		master.SteadyDisk(slowSync)
		first.SteadyDisk(slowSync)
		if _, leaders := s.settlesOnALeader(master, 25*time.Second); leaders > 1 {
			repeated++
		}
		if s.Leader(0) == master {
			t.Fatalf("the slow master still leads\n%s", s.Recent(40))
		}
	}
	if repeated > 2 {
		t.Errorf("the leadership has changed more than once in %d of %d worlds", repeated, worlds)
	}
}

// A master whose replica is behind would stop the writes for a transfer that cannot succeed.
func TestAMasterThatIsBehindDoesNotLead(t *testing.T) {
	s := newSentinels(t, sim.Config{Seed: 9660, Tablets: 1})
	master, other := s.nodes[0], s.nodes[1]
	s.lead(other)
	s.run(time.Minute)
	s.change(other, leaderZones(""))
	s.run(3 * time.Second)
	release := master.HoldSyncs()
	for range 300 {
		s.must(other, "INCR", "n")
	}
	s.keeps(5*time.Second, other)
	if moving := other.Core().StatusInfo().Tablets.Moving; moving > 0 {
		t.Error("the status calls the tablet moving")
	}
	release()
	s.awaitLeader(10*time.Second, master)
}
