package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/pipeline"
	"github.com/quorddb/quord/internal/sim"
)

// flood submits MSETs of 500 keys, each as a request of its own. With two tablets, a batch has room for about four. Each also
// sets a key of its own, which is the prefix with its number.
func (w *world) flood(n *sim.Machine, prefix string, count int) (calls []*sim.Call) {
	for i := range count {
		args := []string{"MSET", fmt.Sprint(prefix, i), "1"}
		for k := range 499 {
			args = append(args, fmt.Sprint(prefix, i%8, "-", k), "1")
		}
		calls = append(calls, n.Coordinate(line(args...)))
		w.run(time.Millisecond)
	}
	return calls
}

// A coordinator with work for more than two timeouts answers everybody in time, or clients would send their writes again. A write
// that it refuses is never executed. A node with one client does not wait for the others, and neither does an urgent request.
func TestACrowdedCoordinatorKeepsTheDeadlines(t *testing.T) {
	t.Run("direct", func(t *testing.T) { crowdedCoordinator(t, false) })
	t.Run("forwarded", func(t *testing.T) { crowdedCoordinator(t, true) })
}

func crowdedCoordinator(t *testing.T, forwarded bool) {
	const timeout, each = 2 * time.Second, 100
	cfg := over(31, 2, sim.Path{RoundTrip: 50 * time.Millisecond})
	cfg.RequestTimeout, cfg.Quiet = timeout, true
	w := farCluster(t, cfg, 3)
	leader := w.Leader(0)
	others := slices.DeleteFunc(slices.Clone(w.nodes), func(m *sim.Machine) bool { return m == leader })
	if forwarded {
		w.Sever(leader, others[0])
		w.run(10 * time.Second)
		defer w.Heal()
	}
	calls := slices.Concat(w.flood(leader, "a", each), w.flood(others[0], "b", each))
	single := w.flood(others[1], "c", 1)[0]
	var urgent []*sim.Call
	for _, n := range append(slices.Repeat(others[:1], 30), leader) {
		r := &request.Request{Urgent: true, Commands: []request.Command{line("MSET", "u", "1", "v", "1")}}
		pipeline.AimAtCoordinator(r, n.Core().Slots())
		urgent = append(urgent, n.Submit(r))
		w.run(time.Millisecond)
	}
	w.answered(time.Minute, slices.Concat(calls, urgent, []*sim.Call{single})...)
	for i, c := range urgent {
		if !c.OK() || c.Took > 600*time.Millisecond {
			t.Errorf("urgent MSET %d: %q after %v", i, w.reply(c), c.Took)
		}
	}
	if !single.OK() || single.Took > time.Second {
		t.Errorf("the single MSET: %q after %v", w.reply(single), single.Took)
	}
	w.run(2 * timeout)
	done := 0
	for i, c := range calls {
		reply, exists := w.reply(c), w.client(leader, "EXISTS", fmt.Sprint("ab"[i/each:][:1], i%each))
		if c.OK() {
			done++
		}
		if c.Took > timeout || c.OK() != (exists == ":1\r\n") || !c.OK() && !strings.Contains(reply, "TRYAGAIN") {
			t.Errorf("MSET %d: %q after %v, and EXISTS answers %q", i, reply, c.Took, exists)
		}
	}
	if done < 20 || done > each {
		t.Errorf("%d of %d MSETs were executed", done, len(calls))
	}
}

// A SET on the coordinator's node waits for no batch, unless that has its key.
func TestAPlainWriteDoesNotWaitForFullBatches(t *testing.T) {
	const trip = 50 * time.Millisecond
	cfg := over(32, 2, sim.Path{RoundTrip: trip})
	cfg.Quiet = true
	w := farCluster(t, cfg, 3)
	n := w.Leader(0)
	calls, sets := w.flood(n, "a", 80), 0
	for ; calls[len(calls)-1].Took == 0; sets++ {
		set := n.Submit(&request.Request{TabletEnd: n.Core().Slots().Range(0).End, Write: true, Commands: []request.Command{line("SET", key(0), "1")}})
		if got := w.reply(set); got != "+OK\r\n" || set.Took > trip*3/2 {
			t.Fatalf("SET %d: %q after %v, want one round trip of %v", sets, got, set.Took, trip)
		}
	}
	if sets < 20 {
		t.Errorf("only %d SETs ran beside the batches", sets)
	}
}

// A cut pauses the batches, and a move has to wait in their queue.
func TestABackupAndAMoveGetThroughACrowdedCoordinator(t *testing.T) {
	cfg := over(33, 2, sim.Path{RoundTrip: 50 * time.Millisecond})
	cfg.RequestTimeout, cfg.Quiet = time.Minute, true
	w := farCluster(t, cfg, 3)
	n, keys := w.Leader(0), jobKeys(20)
	w.storeOwnNames(n, keys)
	w.pausedMove(n)
	calls := slices.Concat(w.flood(w.nodes[0], "a", 80), w.flood(w.nodes[1], "b", 80))
	w.holdMovers(false)
	w.run(500 * time.Millisecond)
	cut := w.mustCut(n, 1)
	if calls[len(calls)-1].Over() {
		t.Error("the cut has waited for the whole queue")
	}
	values, _ := w.copyCut(n, 1, cut)
	for i := 8; i < 80; i++ { // only the first MSET of each group adds 500 keys
		delete(values, fmt.Sprint("a", i))
		delete(values, fmt.Sprint("b", i))
	}
	if len(values) < 500 || len(values)%500 != len(keys) {
		t.Errorf("the backup has %d keys, want whole MSETs and %d jobs", len(values), len(keys))
	}
	w.answered(time.Minute, calls...)
	for i, c := range calls {
		w.want(fmt.Sprint("MSET ", i), w.reply(c), "+OK\r\n")
	}
	w.endOfMove()
	for _, k := range keys {
		w.want(k, w.client(n, "GET", k), fmt.Sprintf("$%d\r\n%s\r\n", len(k), k))
	}
}

// In format 5 the coordinator sends no news of progress, and in format 6 it knows no deadlines of other nodes.
func TestACrowdedCoordinatorKeepsTheTimeoutInOlderFormats(t *testing.T) {
	t.Run("5", func(t *testing.T) { crowdedInFormat(t, 5) })
	t.Run("6", func(t *testing.T) { crowdedInFormat(t, 6) })
}

func crowdedInFormat(t *testing.T, f uint32) {
	cfg := over(34, 2, sim.Path{RoundTrip: 50 * time.Millisecond})
	cfg.Format, cfg.RequestTimeout, cfg.Quiet = f, 2*time.Second, true
	w := farCluster(t, cfg, 3)
	calls := slices.Concat(w.flood(w.nodes[0], "a", 60), w.flood(w.nodes[1], "b", 60))
	w.answered(cfg.RequestTimeout+100*time.Millisecond, calls...)
	if failed := len(slices.DeleteFunc(slices.Clone(calls), (*sim.Call).OK)); failed == 0 || failed == len(calls) {
		t.Errorf("%d of %d MSETs have failed, want some", failed, len(calls))
	}
}

// The batches are central while a tablet is silent. They begin small, because the tablet may be back in a moment.
func TestAStalledTabletCausesNoFullCentralBatch(t *testing.T) {
	cfg := over(35, 16, sim.Path{RoundTrip: 4 * time.Millisecond})
	cfg.Replicas, cfg.Quiet = 1, true
	w := farCluster(t, cfg, 3)
	n := w.Leader(0)
	var stalled *sim.Machine
	var own []string
	var other string
	for tab := range slots.Tablets() {
		if l := w.Leader(tab); l == n {
			own = append(own, key(tab))
		} else {
			stalled, other = l, key(tab)
		}
	}
	resume := stalled.Pause()
	calls := []*sim.Call{n.Coordinate(line("MSET", own[0], "1", other, "1"))}
	w.run(10 * time.Millisecond)
	for range 600 {
		calls = append(calls, n.Coordinate(line("MSET", own[0], "1", own[1], "1")))
	}
	w.answered(time.Second, calls[1:]...)
	if s := w.coordinatorStats(); s.Timeouts != 1 || s.Commands != 600 || s.Batches < 600/128 {
		t.Errorf("%d commands in %d batches after %d timeouts", s.Commands, s.Batches, s.Timeouts)
	}
	resume()
	for i, c := range calls {
		w.want(fmt.Sprint("MSET ", i), w.reply(c), "+OK\r\n")
	}
}
