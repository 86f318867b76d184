package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/sim"
)

// keysEverywhere stores a key in each of 16 tablets, and returns them with the reply to their MGET.
func (w *world) keysEverywhere() (keys []string, values string) {
	for i := range uint32(16) {
		keys, values = append(keys, key(i*tabletSlots)), values+bulk(fmt.Sprint(i))
		w.client(w.nodes[0], "SET", keys[i], fmt.Sprint(i))
	}
	return keys, "*16\r\n" + values
}

// keyLedElsewhere returns a key whose leader is another node.
func (w *world) keyLedElsewhere(n *sim.Machine) (name string, tablet uint32) {
	for tablet = tabletSlots; w.Leader(tablet) == n; {
		tablet += tabletSlots
	}
	return key(tablet), tablet
}

// An MGET costs one request for each other node, however many tablets these lead. A node of format 5 would not answer it.
func TestAnMGETAsksEachNodeOnce(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 16, Format: 5, Quiet: true}, 4)
	n := w.nodes[0]
	keys, values := w.keysEverywhere()
	read := func(name, want string) (toNodes, toTablets uint64) {
		t.Helper()
		before := w.Traffic().Messages
		w.want(name, w.client(n, append([]string{name}, keys...)...), want)
		after := w.Traffic().Messages
		return after[wire.KindKeysRequest] - before[wire.KindKeysRequest], after[wire.KindRequest] - before[wire.KindRequest]
	}
	if toNodes, _ := read("MGET", values); toNodes > 0 {
		t.Errorf("format 5 sends %d requests of format 6", toNodes)
	}
	w.raiseFormat(n, 6)
	w.run(5 * time.Second)
	wantRequests := func(want uint64, name, reply string) {
		t.Helper()
		if toNodes, toTablets := read(name, reply); toNodes != want || toTablets != 0 {
			t.Errorf("%s sends %d requests to nodes and %d to tablets, want %d and none", name, toNodes, toTablets, want)
		}
	}
	hits := n.Core().Metrics().Found
	wantRequests(6, "MGET", values) // without floors
	wantRequests(3, "MGET", values)
	if hits = n.Core().Metrics().Found - hits; hits != 32 {
		t.Errorf("two MGETs of 16 keys count %d hits", hits)
	}
	w.client(w.nodes[1], "DEL", keys[0], keys[1])
	w.client(w.nodes[1], "SADD", keys[1], "no string")
	w.run(100 * time.Millisecond)
	wantRequests(6, "EXISTS", ":15\r\n") // a changed key needs the second round
	wantRequests(3, "TOUCH", ":15\r\n")
	wantRequests(3, "MGET", strings.Replace(values, bulk("0")+bulk("1"), "_\r\n_\r\n", 1))
	w.run(2 * time.Second)
	wantRequests(6, "TOUCH", ":15\r\n") // the floors are too old
}

// A key that one request for each node cannot return is read from its tablet.
func TestARefusedMGETIsDivided(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 2, Tablets: 16, Quiet: true}, 4)
	n := w.nodes[0]
	w.keysEverywhere()
	k, tablet := w.keyLedElsewhere(n)
	wantValue := func(what, want string) {
		t.Helper()
		w.want(what, w.client(n, "MGET", key(0), k), "*2\r\n"+bulk("0")+want)
	}
	for _, size := range []int{4096, 4097, 2 << 20} {
		long := strings.Repeat("v", size)
		w.client(n, "SET", k, long)
		wantValue("a long value", bulk(long))
	}
	w.client(n, "SET", k, "brief", "PX", "50")
	wantValue("before the expiry", bulk("brief"))
	w.run(50 * time.Millisecond)
	wantValue("after the expiry", "_\r\n")

	b := w.fetchByHand(n, tablet)
	b.mustPrepare()
	w.want("the commit", b.commit(), ":1\r\n")
	wantValue("a key of a committed batch", bulk("new"))

	resume := w.Leader(tablet).Pause()
	wantValue("with a silent leader", bulk("new"))
	resume()
	w.settled(time.Minute)
	wantValue("after its return", bulk("new"))
	begun := w.Now()
	q := n.Plan([][]string{{"EXISTS", key(0), k}})
	q.Send()
	w.Leader(tablet).Kill()
	w.until(6*time.Second, "the reply", q.Over)
	if w.want("with a dead leader", q.Replies[0], ":2\r\n"); w.Now()-begun >= time.Second {
		t.Errorf("the read has waited %v for a dead leader", w.Now()-begun)
	}
}

// One leader is near the reader and another is far. A client writes the near key and then the far one, while the request is on its way.
func TestAnMGETShowsOneMoment(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 3, Tablets: 16, Quiet: true, Paths: func(a, b int) sim.Path {
		if a+b == 1 {
			return sim.Path{RoundTrip: 100 * time.Millisecond}
		}
		return sim.Path{}
	}}, 3)
	keyAt := map[*sim.Machine]string{}
	for tablet := range w.nodes[0].Core().Slots().Tablets() {
		keyAt[w.Leader(tablet)] = key(tablet)
	}
	near, far := keyAt[w.nodes[2]], keyAt[w.nodes[1]]
	w.client(w.nodes[0], "MSET", near, "0", far, "0")
	w.client(w.nodes[0], "MGET", near, far)
	written := 0
	for _, writes := range []int{1, 1, 10, 60} { // they end in the first round, in the second, and after the looks
		q := w.nodes[0].Plan([][]string{{"MGET", near, far}})
		q.Send()
		for range writes {
			w.run(10 * time.Millisecond)
			written++
			w.client(w.nodes[2], "SET", near, fmt.Sprint(written))
			w.client(w.nodes[2], "SET", far, fmt.Sprint(written))
		}
		w.until(6*time.Second, "the reply", q.Over)
		var length, first, second int
		if _, err := fmt.Sscanf(q.Replies[0], "*2\n$%d\n%d\n$%d\n%d\n", &length, &first, &length, &second); err != nil || second > first || first > second+1 {
			t.Errorf("MGET shows two moments: %q", q.Replies[0])
		}
	}
}
