package core_test

import (
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// planned executes a command as a session does. It returns the reply, and the number of rounds of requests.
func (w *world) planned(n *sim.Machine, args ...string) (reply string, rounds int) {
	w.t.Helper()
	q := n.Plan([][]string{args})
	q.Send()
	w.until(6*time.Second, "the end of a pipeline", q.Over)
	return q.Replies[0], q.Rounds
}

// getAll returns the command for a transaction that reads keys.
func getAll(keys ...string) (args []string) {
	var t eval.Transaction
	for _, k := range keys {
		t.Commands = append(t.Commands, line("GET", k))
	}
	for _, word := range t.Encode(false) {
		args = append(args, string(word))
	}
	return args
}

// Reads over several tablets take one round and no log entry, wherever the leaders are. Before format 3 they work as they did.
func TestReadsOverTabletsTakeOneRound(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 16, Format: 2, Quiet: true}, 4)
	a, b, absent := key(0), key(tabletSlots), key(2*tabletSlots)
	w.coordinated(w.nodes[0], "MSET", a, "1", b, "2")
	entries := func() (sum uint64) {
		for tab := range w.nodes[0].Core().Slots().Tablets() {
			sum += w.Leader(tab).Core().Replica(tab).Applied()
		}
		return sum
	}
	read := func(n *sim.Machine, wantRounds int, args ...string) {
		t.Helper()
		if reply, rounds := w.planned(n, args...); reply != "*3\r\n"+bulk("1")+bulk("2")+"_\r\n" || rounds != wantRounds {
			t.Errorf("%s at %s: %q after %d rounds, want %d", args[0], n.Name(), reply, rounds, wantRounds)
		}
	}
	for range 2 {
		read(w.nodes[0], 2, "MGET", a, b, absent)
	}
	w.raiseFormat(w.nodes[0], 3)
	w.run(5 * time.Second)
	before := entries()
	for _, n := range w.nodes {
		read(n, 2, "MGET", a, b, absent)
		read(n, 1, "MGET", a, b, absent)
		read(n, 1, getAll(a, b, absent)...)
	}
	if after := entries(); after != before {
		t.Errorf("the reads have cost %d log entries", after-before)
	}
}

// A follower may have applied an entry that the leader's reads do not show yet.
func TestOnlyALeaderGivesAFloor(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 2, Tablets: 1, Quiet: true}, 3)
	leader, follower := w.Leader(0), w.Follower(0)
	w.plain(follower, "SET", "k", "1")
	w.run(time.Second)
	floorAt := func(n *sim.Machine, level request.Kind) uint64 {
		w.plain(n, "GET", "k") // renews the lease
		r := &request.Request{TabletEnd: n.Core().Slots().Range(0).End, Level: request.Level{Kind: level}, Commands: []request.Command{line("_look", "k")}}
		if !n.Core().TryRead(n.Now().Mono, r) {
			t.Fatalf("%s does not read its own replica", n.Name())
		}
		look, _ := command.ParseLook(r.Replies[0])
		return look.Applied
	}
	if got, want := floorAt(leader, request.Leader), leader.Core().Replica(0).Applied(); got != want {
		t.Errorf("the leader gives the floor %d, want %d", got, want)
	}
	if got := floorAt(follower, request.Session); got != 0 {
		t.Errorf("a follower gives the floor %d", got)
	}
}

// The floor covers the Prepare of a batch that is committed. A read waits for its lock, and then needs the second look.
func TestALookWaitsForACommittedBatch(t *testing.T) {
	w := newRing(t, 4, 3)
	n := w.nodes[0]
	b := w.fetchByHand(n, tabletSlots)
	b.mustPrepare()
	w.want("the commit", b.commit(), ":1\r\n")
	w.planned(n, getAll(key(0), "{"+b.key+"}free")...)
	if reply, rounds := w.planned(n, getAll(key(0), b.key)...); reply != "*2\r\n_\r\n"+bulk("new") || rounds != 2 {
		t.Errorf("the read answers %q after %d rounds", reply, rounds)
	}
}

// Without faults, no read over several tablets fails while nodes join and tablets are split.
func TestLooksWhileTheClusterGrows(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 3, Tablets: 1}, 3)
	clients := w.Transactions(6, 20*time.Millisecond)
	clients.Settled()
	w.run(time.Second)
	w.join()
	w.join()
	for range 3 {
		for _, tab := range slices.Collect(w.nodes[0].Core().Slots().Tablets()) {
			w.split(w.nodes[0], tab)
		}
	}
	w.settled(time.Minute)
	clients.Check()
	w.repaired(time.Minute)
	w.check()
}
