package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/sim"
)

// A share follows the Finish before it at once, unless it would be refused then, or pass a request that waits for the tablet.
func TestAShareBehindAFinish(t *testing.T) {
	cfg := over(44, worldTablets, sim.Path{RoundTrip: countedTrip})
	cfg.Quiet = true
	w := farCluster(t, cfg, 3)
	n, locked := w.Leader(tabletSlots), key(tabletSlots)
	free := "{" + locked + "}free"
	finish := func(batch txn.ID, committed bool) *sim.Call {
		return n.Submit(txn.NewRequest(tabletSlots, txn.FinishCommand, txn.Finish{Batch: batch, Committed: committed}.Append(nil), nil))
	}
	send := func(args ...string) func() { return func() { direct(n, request.Level{}, line(args...)) } }
	for _, c := range []struct {
		name, key string
		// before and after precede the share. The Finish lies between them, or follows half a round trip after the share if late is set.
		before, after func()
		late          bool
		reply         string
		halfTrips     time.Duration
	}{
		{name: "another key", key: free, reply: ":1\r\n", halfTrips: 2},
		{name: "a locked key", key: locked, reply: ":4\r\n", halfTrips: 4},
		{name: "no Finish", key: free, late: true, reply: ":1\r\n", halfTrips: 3},
		{name: "the Finish of another batch", key: free, before: func() { finish(txn.ID{}, false) }, late: true, reply: ":1\r\n", halfTrips: 4},
		{name: "a write before the Finish", key: free, before: send("SET", free, "12"), reply: ":3\r\n", halfTrips: 4},
		{name: "a write after the Finish", key: free, after: send("SET", free, "12"), reply: ":3\r\n", halfTrips: 4},
		{name: "a write that waits", key: free, before: send("MSET", locked, "1", free, "12"), reply: ":3\r\n", halfTrips: 6},
		{name: "a read that waits", key: free, before: send("GET", locked), reply: ":1\r\n", halfTrips: 4},
		{name: "a cut that waits", key: free, reply: ":1\r\n", halfTrips: 4, before: func() {
			n.Do(func(c *core.Core) { c.Replica(tabletSlots).ProposeCut(n.Now().Mono, 1, 1, new(cutOutcome)) })
		}},
		{name: "nothing waits any more", key: free, reply: ":1\r\n", halfTrips: 2},
	} {
		w.plain(n, "DEL", locked, free)
		b := w.fetchByHand(n, tabletSlots)
		b.mustPrepare()
		w.plain(n, "GET", free) // gets a lease
		for _, step := range []func(){c.before, func() {
			if !c.late {
				finish(b.prepare.Batch, true)
			}
		}, c.after} {
			if step != nil {
				step()
				w.run(time.Millisecond)
			}
		}
		commands := txn.AppendShared(nil, txn.Origin{}, 0, []byte("APPEND"), [][]byte{[]byte(c.key), []byte("x")})
		f := txn.Fetch{Batch: b.prepare.Batch, Reserve: txn.Keys, Share: &txn.Share{Format: format.Newest, MaxValue: 99, MaxBytes: 1 << 20, Commands: commands}}
		f.Batch.Serial++
		share := n.Submit(txn.NewRequest(tabletSlots, txn.FetchCommand, f.Append(nil), nil))
		if c.late {
			w.run(countedTrip / 2)
			finish(b.prepare.Batch, true)
		}
		result, err := txn.DecodeResult([]byte(w.reply(share)))
		outputs := codec.NewReader(result.Outputs)
		if reply := string(txn.DecodeOutput(&outputs).Reply); err != nil || result.Index == 0 || reply != c.reply {
			t.Errorf("%s: the share is refused or wrong: %q at index %d, %v", c.name, reply, result.Index, err)
		} else if took := (share.Took + countedTrip/4) / (countedTrip / 2); took != c.halfTrips {
			t.Errorf("%s: the share takes %d half round trips, want %d", c.name, took, c.halfTrips)
		}
		w.reply(finish(f.Batch, false))
	}
}

// One client's transactions take turns on two sets of keys, so each of them could lock the tablet in the turn in which the last one unlocks it.
func TestOneBatchAfterTheOtherStarvesNothing(t *testing.T) {
	cfg := over(45, worldTablets, sim.Path{RoundTrip: countedTrip})
	cfg.Quiet = true
	w := farCluster(t, cfg, 3)
	n, tab := w.Leader(0), uint32(tabletSlots)
	for w.Leader(tab) == n {
		tab += tabletSlots
	}
	leader, keys := w.Leader(tab), []string{key(tab), "{" + key(tab) + "}b"}
	var batch *sim.Call
	batches := 0
	beside := func(what string, over func() bool) {
		t.Helper()
		before := batches
		if !w.Until(10*time.Second, func() bool {
			if batch == nil || batch.Over() {
				batches++
				batch = n.SubmitTogether(forCoordinator(multi(nil, "INCR "+keys[batches%2])), forCoordinator(multi(nil, "INCR "+key(0)+fmt.Sprint(batches))))[0]
			}
			return over()
		}) || batches > before+8 {
			t.Fatalf("%s has waited for %d batches", what, batches-before)
		}
	}
	steady := func() {
		before := batches
		beside("the client", func() bool { return batches > before+3 && leader.Core().Replica(tab).Locks() != nil })
	}
	for _, args := range [][]string{{"MGET", keys[0], keys[1]}, {"DEL", keys[0], keys[1]}} {
		steady()
		c := direct(leader, request.Level{}, line(args...))
		beside(args[0], c.Over)
		if !c.OK() {
			t.Errorf("%s: %s", args[0], c.Reply())
		}
	}
	steady()
	whole := leader.Core().Replica(tab).Slots()
	leader.Do(func(c *core.Core) { c.Split(tab, false, func(admin.Split, error) {}) })
	beside("the split", func() bool { return leader.Core().Replica(tab).Slots() != whole })
	w.reply(batch)
}

// A node fails at any moment of two transactions on different keys of the same tablets. Each takes effect once, and so does its record.
func TestFailuresBetweenTheStepsOfTwoBatches(t *testing.T) {
	const trip = 8 * time.Millisecond
	cfg := over(46, 4, sim.Path{RoundTrip: trip})
	cfg.Quiet = true
	w := farCluster(t, cfg, 3)
	w.keepHistory()
	round := 0
	for at := time.Duration(0); at < 11*trip; at += short.Choose(trip/2, trip) {
		for range short.Choose(3, 1) {
			round++
			victim, client, from := w.nodes[round%3], w.nodes[(round+1+round/3%2)%3], w.nextIndexes()
			var keys [2][]string
			var lines [2][]string
			for tab := range client.Core().Slots().Tablets() {
				for j := range keys {
					k := fmt.Sprintf("{%s}%d.%d.", key(tab), round, j)
					keys[j], lines[j] = append(keys[j], k), append(lines[j], "INCR "+k)
				}
			}
			calls := []*sim.Call{client.Coordinate(multi(nil, lines[0]...))}
			both := func() bool {
				if len(calls) == 1 && calls[0].Over() {
					calls = append(calls, client.Coordinate(multi(nil, lines[1]...)))
				}
				return len(calls) == 2 && calls[1].Over()
			}
			w.Until(at, func() bool { both(); return false })
			[]func(){victim.Kill, victim.Cut}[w.rng.IntN(2)]()
			w.until(20*time.Second, "both replies", both)
			what := fmt.Sprintf("after %s has failed at %v", victim.Name(), at)
			for j, c := range calls {
				w.want("the reply "+what, c.Reply(), "*4\r\n:1\r\n:1\r\n:1\r\n:1\r\n")
				for _, k := range keys[j] {
					w.want("the key "+what, w.plain(client, "GET", k), bulk("1"))
				}
			}
			victim.Start()
			w.settled(time.Minute)
			if records := []int{w.carried(from, keys[0][0]), w.carried(from, keys[1][3])}; !slices.Equal(records, []int{1, 1}) {
				t.Fatalf("%s, the history has the transactions %v times", what, records)
			}
		}
	}
	w.mustNotHaveDiverged()
}
