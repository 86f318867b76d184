package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Each level of reads keeps its promise while leaders change, nodes are killed, and the network is cut. The simulator checks it (sim.Levels).
func TestLevelsKeepTheirPromises(t *testing.T) {
	direct := 0
	for seed := range uint64(4 * *worlds) {
		w := newRing(t, 1100+seed, 3)
		levels := w.ReadLevels()
		for step := range 6000 {
			w.disturb(step)
		}
		w.Heal()
		w.settled(time.Minute)
		direct += levels.Direct
	}
	if direct < 1000 {
		t.Errorf("only %d reads were answered by the node's own replica", direct)
	}
}

// The same holds while all machines lose power, while members come and go, and while the wall clock of a node is wrong.
func TestLevelsAcrossEvents(t *testing.T) {
	for name, event := range map[string]func(w *world){
		"power loss": func(w *world) {
			for _, n := range w.nodes {
				n.Cut()
			}
			for _, n := range w.nodes {
				n.Start()
			}
		},
		"members": func(w *world) {
			w.join()
			w.settled(time.Minute)
			w.leave(w.nodes[0])
		},
		"clock": func(w *world) { w.nodes[1].SetClock(time.Hour, false) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newRing(t, 1150, 3)
			w.ReadLevels()
			w.run(3 * time.Second)
			event(w)
			w.run(5 * time.Second)
			w.settled(time.Minute)
		})
	}
}

// On the smaller side of a partition, session reads go on, stale reads until the state is too old, and no others.
func TestLevelsInAPartition(t *testing.T) {
	w := newRing(t, 1160, 3)
	alone := w.nodes[0]
	if alone == w.Leader(0) {
		alone = w.nodes[1]
	}
	w.must(alone, "SET", key(0), "v")
	w.run(time.Second)
	w.must(alone, "GET", key(0))
	w.Split(alone)
	const age = 3 * time.Second
	read := func(kind request.Kind) string {
		c := alone.AskAt(request.Level{Kind: kind, Age: age}, "GET", key(0))
		w.until(10*time.Second, "an answer", c.Over)
		return c.Reply()
	}
	value := "$1\r\nv\r\n"
	if got := read(request.Stale); got != value {
		t.Errorf("stale, soon: %s", got)
	}
	w.run(age)
	for _, kind := range []request.Kind{request.Stale, request.Quorum, request.Leader} {
		if got := read(kind); !strings.HasPrefix(got, "-CLUSTERDOWN") {
			t.Errorf("%s: %s", request.Level{Kind: kind, Age: age}, got)
		}
	}
	if got := read(request.Session); got != value {
		t.Errorf("session: %s", got)
	}
}

// While no leader can be elected, a node goes on to answer session reads.
func TestSessionReadsNeedNoLeader(t *testing.T) {
	w := newRing(t, 1200, 3)
	w.must(w.nodes[0], "SET", key(0), "v")
	w.run(2 * time.Second)
	alone := w.nodes[0]
	w.must(alone, "GET", key(0))
	for _, n := range w.nodes[1:] {
		n.Kill()
	}
	w.run(2 * time.Second)
	if c := alone.AskAt(request.Level{Kind: request.Session}, "GET", key(0)); !c.OK() || !c.Direct() || c.Reply() != "$1\r\nv\r\n" {
		t.Errorf("GET: %s", c.Reply())
	}
	c := alone.Ask("GET", key(0))
	w.until(10*time.Second, "an answer", c.Over)
	if c.OK() {
		t.Error("the default level was served without a majority")
	}
}

// N = 3, R = 2, and the leader's machine has lost power or its network, which the others notice later. Quorum reads hardly take longer.
func TestSilentReplicaDelaysNoGet(t *testing.T) {
	w := newRing(t, 1170, 3)
	w.must(w.nodes[0], "SET", key(0), "v")
	w.run(2 * time.Second)
	leader, others := w.nodesOf(0)
	w.Split(leader)
	for i := range 40 {
		c := others[i%2].AskAt(request.Level{Kind: request.Quorum}, "GET", key(0))
		w.answered(40*time.Millisecond, c)
		if c.Reply() != "$1\r\nv\r\n" {
			t.Fatalf("%s: %q", others[i%2].Name(), c.Reply())
		}
	}
}

// After the leader has died, quorum reads go on at once, through every node.
func TestQuorumReadsNeedNoLeader(t *testing.T) {
	w := newRing(t, 1300, 3)
	w.must(w.nodes[0], "SET", key(0), "v")
	w.run(2 * time.Second)
	leader := w.Leader(0)
	leader.Kill()
	for range 20 {
		for _, n := range w.nodes {
			if n == leader {
				continue
			}
			c := n.AskAt(request.Level{Kind: request.Quorum}, "GET", key(0))
			w.until(50*time.Millisecond, "an answer of "+n.Name(), c.Over)
			if c.Reply() != "$1\r\nv\r\n" {
				t.Errorf("%s: %q", n.Name(), c.Reply())
			}
		}
	}
}

// A replica may be behind a write that its node has just acknowledged, because the leader has died before it could say that the entry
// is committed. Session and stale reads of other keys do not wait for the next leader.
func TestReadsOfALateReplicaNeedNoLeader(t *testing.T) {
	for _, level := range []request.Level{{Kind: request.Session}, {Kind: request.Stale, Age: time.Millisecond}} {
		w := newRing(t, 1401, 3)
		w.must(w.nodes[0], "SET", "{"+key(0)+"}old", "v")
		w.run(2 * time.Second)
		leader, others := w.nodesOf(0)
		w.must(others[0], "SET", key(0), "new")
		leader.Kill()
		c := others[0].AskAt(level, "GET", "{"+key(0)+"}old")
		w.answered(50*time.Millisecond, c)
		if c.Reply() != "$1\r\nv\r\n" || c.Direct() {
			t.Errorf("%s: %q, answered by the node's own replica: %t", level, c.Reply(), c.Direct())
		}
	}
}

// A client that wants more answers than a majority gets them, or learns how many there are.
func TestMoreAnswersThanAMajority(t *testing.T) {
	w := newRing(t, 1500, 3)
	w.must(w.nodes[0], "SET", key(0), "v")
	w.run(2 * time.Second)
	leader, others := w.nodesOf(0)
	check := func(replicas uint8, want string) {
		t.Helper()
		w.must(leader, "GET", key(0)) // now it has a lease
		for _, n := range []*sim.Machine{leader, others[0]} {
			c := n.AskAt(request.Level{Kind: request.Quorum, Replicas: replicas}, "GET", key(0))
			w.answered(time.Second, c)
			if c.Reply() != want {
				t.Errorf("%d replicas, asked at %s: %q, want %q", replicas, n.Name(), c.Reply(), want)
			}
		}
	}
	check(3, "$1\r\nv\r\n")
	check(4, "-NOQUORUM 3 of 4 replicas answered\r\n")
	w.Split(others[1]) // its connections stay for a while
	check(3, "-NOQUORUM 2 of 3 replicas answered\r\n")
	w.run(5 * time.Second)
	check(3, "-NOQUORUM 2 of 3 replicas answered\r\n")
	check(2, "$1\r\nv\r\n")
}

// busyStore is a store in which each read is disturbed by a later write.
type busyStore struct{ kv.Store }

func (busyStore) GetAt(uint64, []byte) ([]byte, error) { return nil, kv.ErrStaleVersion }

func (busyStore) ScanAt(uint64, []byte, []byte, func(_, _ []byte) bool) error {
	return kv.ErrStaleVersion
}

// Other clients write all the time, so a long read never finds a moment without a write. Still it does not run on the worker, which would
// stop the other clients.
func TestWritesDoNotDisturbReads(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1600, Adjust: func(_ *sim.Machine, cfg *core.Config) { cfg.Store = busyStore{cfg.Store} }}, 3)
	l := w.Leader(0)
	w.must(l, "SADD", key(0), "a")
	w.must(l, "GET", "{"+key(0)+"}")
	c := l.Ask("SUNION", key(0), "{"+key(0)+"}")
	if !c.OK() || !c.Direct() || c.Reply() != "~1\r\n$1\r\na\r\n" {
		t.Errorf("SUNION: %q, answered without the worker: %t", c.Reply(), c.Direct())
	}
}

// A follower learns that an entry is committed only after the leader has applied it. Otherwise a client could read a value from a quorum,
// and then the older one from the leader.
func TestTheLeaderIsNeverBehindAQuorum(t *testing.T) {
	w := newRing(t, 1600, 3)
	leader, others := w.nodesOf(0)
	w.must(leader, "SET", key(0), "0")
	leader.SlowDisk(50 * time.Millisecond)
	var writes, reads []*sim.Call
	for i := 1; i <= short.Choose(60, 8); i++ {
		for range 4 { // more than a leader applies in one turn
			writes = append(writes, leader.Ask("SET", "{"+key(0)+"}long", strings.Repeat("v", 600<<10)))
		}
		writes = append(writes, leader.Ask("SET", key(0), fmt.Sprint(i)))
		for range 25 {
			w.run(2 * time.Millisecond)
			if len(reads) > 0 && !reads[len(reads)-1].Over() {
				continue
			}
			reads = append(reads, others[0].AskAt(request.Level{Kind: request.Quorum}, "GET", key(0)))
			if len(reads) < 2 {
				continue
			}
			seen := reads[len(reads)-2]
			c := leader.Ask("GET", key(0))
			w.answered(6*time.Second, c)
			if seen.OK() && c.OK() && numberIn(c.Reply()) < numberIn(seen.Reply()) {
				t.Fatalf("the leader replies %q after a quorum has replied %q", c.Reply(), seen.Reply())
			}
		}
	}
	w.answered(30*time.Second, writes...)
}

// numberIn returns the number in a bulk string.
func numberIn(reply string) (n int) {
	_, text, _ := strings.Cut(reply, "\r\n")
	fmt.Sscan(text, &n)
	return n
}

// Only the leader can answer for a key that has just expired. The other replicas still count for the quorum.
func TestQuorumReadsOfAnExpiredKey(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1420, Tablets: 1}, 3)
	for _, replicas := range []uint8{0, 3} {
		for _, n := range w.nodes {
			w.must(n, "SET", "k", "v", "PX", "3030")
			w.run(3035 * time.Millisecond)
			c := n.AskAt(request.Level{Kind: request.Quorum, Replicas: replicas}, "GET", "k")
			w.answered(time.Second, c)
			if c.Reply() != "_\r\n" || c.Took > 20*time.Millisecond {
				t.Errorf("%d replicas, at %s: %q after %v", replicas, n.Name(), c.Reply(), c.Took)
			}
		}
	}
}
