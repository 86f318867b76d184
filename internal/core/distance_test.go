package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// farCluster returns a settled cluster whose nodes have found their leaders.
func farCluster(t *testing.T, cfg sim.Config, nodes int) *world {
	t.Helper()
	w := newWorld(t, cfg)
	for range nodes - 1 {
		w.join()
	}
	w.settled(3 * time.Minute)
	w.run(2 * time.Second)
	return w
}

// over returns a configuration in which all links are alike.
func over(seed uint64, tablets int, p sim.Path) sim.Config {
	return sim.Config{Seed: seed, Tablets: tablets, Paths: func(int, int) sim.Path { return p }, Adjust: func(_ *sim.Machine, cfg *core.Config) { cfg.MaxValue = 32 << 20 }}
}

// terms returns the sum of the terms of all tablets. It grows with each election.
func (w *world) terms() (sum uint64) {
	for t := range w.nodes[0].Core().Slots().Tablets() {
		sum += w.Leader(t).Core().Replica(t).Term()
	}
	return sum
}

// keepSending has a client send one command after the other for a time. It fails the test at an error, and returns how long each took.
func (w *world) keepSending(d time.Duration, clients []*sim.Machine, next func(client int) []string) (took []time.Duration) {
	w.t.Helper()
	open, begun := make([]*sim.Pipeline, len(clients)), make([]time.Duration, len(clients))
	for end, busy := w.Now()+d, true; busy; w.run(2 * time.Millisecond) {
		busy = w.Now() < end
		for i, q := range open {
			if q != nil && !q.Over() {
				busy = true
				continue
			}
			if q != nil {
				if strings.HasPrefix(q.Replies[0], "-") {
					w.t.Fatalf("client %d at %s, after %v: %s\n%s", i, clients[i].Name(), w.Now()-begun[i], q.Replies[0], w.Recent(20))
				}
				took, open[i] = append(took, w.Now()-begun[i]), nil
			}
			if w.Now() < end {
				open[i], begun[i] = clients[i].Plan([][]string{next(i)}), w.Now()
				open[i].Send()
			}
		}
	}
	return took
}

// spread returns an MSET of four unrelated keys.
func (w *world) spread(int) []string {
	args := []string{"MSET"}
	for range 4 {
		args = append(args, fmt.Sprint("k", w.rng.IntN(200)), "v")
	}
	return args
}

// Without a fault, no request fails, no batch is repeated and no leader changes, however far apart the nodes are.
func TestDistanceIsNoFailure(t *testing.T) {
	all := []time.Duration{300 * time.Millisecond, time.Millisecond, 70 * time.Millisecond, 150 * time.Millisecond, time.Second}
	for i, roundTrip := range all[:short.Choose(len(all), 1)] {
		for _, regions := range []bool{false, true} {
			t.Run(fmt.Sprint(roundTrip, " regions ", regions), func(t *testing.T) {
				cfg := sim.Config{Seed: 7100 + uint64(i)}.Apart(roundTrip, regions)
				if roundTrip <= 300*time.Millisecond {
					cfg.RequestTimeout = 4 * time.Second // the default of a node
				}
				w := farCluster(t, cfg, 3+i%2*2)
				terms := w.terms()
				w.keepSending(max(40*roundTrip, time.Second/4), slices.Repeat(w.nodes, 4), func(client int) []string {
					switch k := fmt.Sprint("k", w.rng.IntN(200)); client {
					case 0, 1:
						return []string{"SET", k, "v"}
					case 2, 3:
						return []string{"GET", k}
					}
					return w.spread(client)
				})
				for _, n := range w.nodes {
					if c := n.Ask("GET", key(0)); !w.Until(cfg.RequestTimeout, c.Over) || !c.OK() {
						t.Errorf("a read at %s: %s", n.Name(), c.Reply())
					}
					if c := n.AskAt(request.Level{Kind: request.Quorum}, "GET", key(0)); !w.Until(cfg.RequestTimeout, c.Over) || !c.OK() {
						t.Errorf("a quorum read at %s: %s", n.Name(), c.Reply())
					}
					if c := n.AskCopies(3, []string{"SET", key(0), "v"}); !w.Until(cfg.RequestTimeout, c.Over) || c.Reply() != "+OK\r\n" {
						t.Errorf("a write to all replicas at %s: %s", n.Name(), c.Reply())
					}
				}
				if s := w.Leader(0).Core().Metrics().Coordinator; s.Batches == 0 || s.Timeouts+s.Conflicts > 0 {
					t.Errorf("of %d batches, %d have timed out and %d had a conflict", s.Batches, s.Timeouts, s.Conflicts)
				}
				if now := w.terms(); now != terms {
					t.Errorf("%d elections", now-terms)
				}
			})
		}
	}
}

// A far follower always lacks the latest entries of a busy tablet. It must still count as a replica, and a far learner must become a voter.
func TestFarReplicasAreUpToDate(t *testing.T) {
	w := farCluster(t, sim.Config{Seed: 7110, Tablets: 1}.Apart(300*time.Millisecond, true), 2)
	write := func() {
		w.Leader(0).Ask("INCR", key(0))
		w.run(2 * time.Millisecond)
	}
	w.join()
	for end := w.Now() + 15*time.Second; w.Leader(0) == nil || w.Leader(0).Core().Replica(0).Descriptor().CountVoters() < 3; write() {
		if w.Now() > end {
			t.Fatalf("the far node has not become a voter\n%s", w.Standing())
		}
		w.until(5*time.Second, "a leader", func() bool { return w.Leader(0) != nil })
	}
	w.settled(time.Minute)
	for range 500 {
		write()
		if l := w.Leader(0).Core(); l.Replica(0).MissingVoters(l.Membership().Live) > 0 {
			t.Fatal("a voter counts as missing")
		}
	}
}

// The log of a small, busy tablet keeps the entries that a far follower has not acknowledged yet. Otherwise it would get one snapshot
// after the other.
func TestFarFollowerNeedsNoSnapshot(t *testing.T) {
	w, near := twoNearOneFar(t, 7111, 1, 500*time.Millisecond)
	w.change(w.nodes[0], leaderZones(near))
	w.run(3 * time.Second)
	w.settled(time.Minute)
	leader, before, lag := w.Leader(0), w.Traffic(), uint64(0)
	leader.SlowDisk(100 * time.Microsecond)
	for range 4000 {
		leader.Ask("INCR", key(0))
		w.run(300 * time.Microsecond)
		stored := leader.Core().Replica(0).Stored(nil)
		lag = max(lag, stored[0]-stored[2])
	}
	w.run(2 * time.Second)
	if offers := w.Traffic().Since(before).Messages[wire.KindSnapshotOffer]; offers > 0 || lag < 600 {
		t.Errorf("%d snapshots were offered to a follower that lacked up to %d entries", offers, lag)
	}
}

// A backup holds the writes of far nodes once, and not once for each attempt that was too short.
func TestFarBackupTakesOneAttempt(t *testing.T) {
	w := farCluster(t, sim.Config{Seed: 7112}.Apart(300*time.Millisecond, false), 3)
	if cut := w.mustCut(w.nodes[0], 1); cut.Attempts != 1 {
		t.Errorf("%d attempts", cut.Attempts)
	}
}

// A long value crosses each link once in each direction that it has to take, and short requests do not wait for it.
func TestLongValueCrossesLinkOnce(t *testing.T) {
	const roundTrip, size = 70 * time.Millisecond, 8_000_000
	w := farCluster(t, over(7120, 16, sim.Path{RoundTrip: roundTrip, Bandwidth: 40e6 / 8}), 3)
	leader, follower, terms := w.Leader(0), w.Follower(0), w.terms()
	var other uint32
	for other = tabletSlots; w.Leader(other) != leader; other += tabletSlots {
	}
	for _, step := range []struct {
		command   []string
		crossings uint64
	}{{[]string{"SET", key(0), strings.Repeat("v", size)}, 3}, {[]string{"GET", key(0)}, 1}} {
		before, long := w.Traffic(), follower.Ask(step.command...)
		took := w.keepSending(4*time.Second, []*sim.Machine{follower}, func(int) []string { return []string{"INCR", key(other)} })
		w.answered(time.Second, long)
		if bytes := w.Traffic().Since(before).Bytes; !long.OK() || bytes/size != step.crossings {
			t.Errorf("%s has sent %d bytes, want %d times the value: %.40s", step.command[0], bytes, step.crossings, long.Reply())
		}
		if longest := slices.Max(took); longest > 2*roundTrip+150*time.Millisecond {
			t.Errorf("beside %s, a short write took %v", step.command[0], longest)
		}
	}
	if now := w.terms(); now != terms {
		t.Errorf("%d elections", now-terms)
	}
}

// Short writes that follow a long one in the same log must not make the leader send it again, and its followers must keep hearing it.
func TestAppendsKeepTheirOrder(t *testing.T) {
	const size = 2_000_000
	w := farCluster(t, over(7121, 1, sim.Path{RoundTrip: 20 * time.Millisecond, Bandwidth: size / 4}), 3)
	leader, terms, before := w.Leader(0), w.terms(), w.Traffic()
	long := leader.Ask("SET", key(0), strings.Repeat("v", size))
	w.run(10 * time.Millisecond)
	w.keepSending(5*time.Second, []*sim.Machine{leader, leader}, func(int) []string { return []string{"INCR", "n"} })
	if bytes := w.Traffic().Since(before).Bytes; !long.OK() || bytes/size != 2 || w.terms() != terms {
		t.Errorf("%d bytes were sent, and %d elections held: %s", bytes, w.terms()-terms, long.Reply())
	}
}

// A follower that returns gets a long entry once, although the leader probes it and heartbeats pass the entry.
func TestProbeCrossesLinkOnce(t *testing.T) {
	const size = 3_000_000
	w := farCluster(t, over(7122, 1, sim.Path{RoundTrip: 20 * time.Millisecond, Bandwidth: size / 2}), 3)
	leader, follower := w.Leader(0), w.Follower(0)
	follower.Kill()
	w.run(2 * time.Second)
	w.answered(4*time.Second, leader.Ask("SET", key(0), strings.Repeat("v", size)))
	before := w.Traffic()
	follower.Start()
	w.run(8 * time.Second)
	if sent := w.Traffic().Since(before); sent.Bytes/size != 1 || sent.Messages[wire.KindSnapshotOffer] > 0 {
		t.Errorf("%d bytes and %d snapshots were sent", sent.Bytes, sent.Messages[wire.KindSnapshotOffer])
	}
	w.settled(time.Minute)
}

// A copy fills a long link, and requests through its receiver do not wait for it.
func TestCopyFillsFarLink(t *testing.T) {
	const roundTrip, bandwidth, megabytes = 200 * time.Millisecond, 20_000_000, 48
	w := farCluster(t, over(7130, 1, sim.Path{RoundTrip: roundTrip, Bandwidth: bandwidth}), 1)
	for i := range megabytes * 10 {
		w.must(w.nodes[0], "SET", fmt.Sprint("k", i), strings.Repeat("v", 100_000))
	}
	n := w.join()
	copied := func() uint64 { return w.Traffic().BytesOf[wire.KindSnapshotChunk] }
	w.until(time.Minute, "the first third", func() bool { return n.Received() > megabytes*1e6/3 })
	begun, from, read := w.Now(), n.Received(), n.Ask("STRLEN", "k0")
	w.until(time.Minute, "the rest", func() bool { return n.Received() >= megabytes*1e6 })
	if share := float64(n.Received()-from) / (w.Now() - begun).Seconds() / bandwidth; share < 0.9 {
		t.Errorf("the copy uses %.2f of the link", share)
	}
	if !read.OK() || read.Took > roundTrip*5/4 {
		t.Errorf("a read beside the copy took %v: %s", read.Took, read.Reply())
	}
	w.settled(time.Minute)
	if copied() > megabytes*1e6*21/20 {
		t.Errorf("%d bytes were copied", copied())
	}
}

// A command across tablets takes a fetch, a prepare with its majority and the decision with its majority, and the way to the coordinator.
func TestRoundTripsAcrossTablets(t *testing.T) {
	const roundTrip = 100 * time.Millisecond
	w := farCluster(t, over(7140, 16, sim.Path{RoundTrip: roundTrip}), 3)
	script := `return redis.call('SET', KEYS[1], redis.call('INCR', KEYS[2]) + redis.call('LPUSH', KEYS[3], 'x'))`
	for name, next := range map[string]func(int) []string{
		"MSET": w.spread,
		"EVAL": func(int) []string {
			return []string{"EVAL", script, "3", key(tabletSlots), key(2 * tabletSlots), key(3 * tabletSlots)}
		},
	} {
		for _, n := range w.nodes {
			took := w.keepSending(6*time.Second, []*sim.Machine{n}, next)
			slices.Sort(took)
			trips := float64(took[len(took)/2]) / float64(roundTrip)
			if trips > 5.3 {
				t.Errorf("%s at %s takes %.1f round trips", name, n.Name(), trips)
			}
		}
	}
}
