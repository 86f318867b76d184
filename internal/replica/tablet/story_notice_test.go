package tablet

import (
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// countNotices counts the notices from now on, by the node that gets them.
func countNotices(w *world) map[int]int {
	counts := map[int]int{}
	w.hold = func(_, to int, m *message) time.Duration {
		if m.kind == pb.MsgApp && len(m.Entries) == 0 && m.commit == m.index {
			counts[to]++
		}
		return 0
	}
	return counts
}

// A client that reads at a follower finds a write a message later, not with the next heartbeat. Other followers cost no more than before.
func TestAFollowerWithReadersIsOneMessageBehind(t *testing.T) {
	const writes = 30
	for seed := uint64(1); seed <= 5; seed++ {
		w, c := quiescentWorld(t, seed)
		w.ordered, w.readers = true, map[int]bool{1: true} // the probe after an overtaken append looks like a notice
		notices := countNotices(w)
		for i := range writes {
			c.do("INCR", key("n"))
			w.pass(10 * time.Millisecond)
			if got, want := w.nodes[1].group.Applied(), w.nodes[0].group.Applied(); got != want {
				t.Fatalf("seed %d, write %d: the follower has applied %d of %d entries", seed, i, got, want)
			}
			w.pass(time.Duration(i%3) * time.Second)
		}
		if notices[1] != writes || notices[2] != 0 {
			t.Errorf("seed %d: %d writes have caused the notices %v", seed, writes, notices)
		}
		w.readers = nil
		c.do("INCR", key("n"))
		w.until("all rest", w.quiescent)
		w.pass(10 * time.Millisecond) // so does the probe after a late answer to a heartbeat
		clear(notices)
		c.do("INCR", key("n"))
		w.until("all rest again", w.quiescent)
		if len(notices) > 0 {
			t.Errorf("seed %d: notices after the last reader has left: %v", seed, notices)
		}
	}
}

// The entries of a busy tablet carry the commit index, so readers cost it no messages.
func TestABusyTabletSendsNoNotices(t *testing.T) {
	w, _ := quiescentWorld(t, 1)
	w.readers = map[int]bool{1: true, 2: true}
	notices, writes := countNotices(w), 0
	var clients []*client
	for range 16 {
		c := w.newClient(0)
		c.guess = 0
		clients = append(clients, c)
	}
	for writes < 1000 {
		for _, c := range clients {
			if c.idle() {
				c.begin("INCR", key("n"))
				writes++
			}
		}
		w.step()
	}
	if all := notices[1] + notices[2]; all > writes/50 { // all clients may wait for the same entry now and then
		t.Errorf("%d notices during %d writes", all, writes)
	}
}

// Lost and repeated notices, and those of a former leader, leave the replicas equal, and the group comes to rest.
func TestNoticesAmongFaults(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		w, c := quiescentWorld(t, seed)
		w.readers = map[int]bool{0: true, 1: true, 2: true}
		w.loss, w.twice = 0.1, 0.1
		for round := range 6 {
			w.isolate(round % 3)
			for range 5 {
				c.do("INCR", key("n"))
			}
			w.heal()
		}
		w.loss, w.twice = 0, 0
		c.do("INCR", key("n"))
		w.mustAgree()
		w.until("all rest", w.quiescent)
	}
}
