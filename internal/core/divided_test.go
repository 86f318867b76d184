package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/serving/coordinator"
	"github.com/quorddb/quord/internal/sim"
)

func (w *world) coordinatorStats() coordinator.Stats { return w.Leader(0).Core().Metrics().Coordinator }

func forCoordinator(c request.Command) *request.Request {
	return &request.Request{Layout: request.AnyLayout, Write: true, Coordinated: true, Commands: []request.Command{c}}
}

// Sixteen tablets that evaluate their shares of generated transactions answer like one tablet.
func TestDividedTransactionsAnswerAsOneTablet(t *testing.T) {
	for _, group := range gen.Groups() {
		t.Run(group, func(t *testing.T) {
			s := seed.Rand.Uint64() >> 40
			one, many := newCluster(t, sim.Config{Seed: s, Tablets: 1, Quiet: true}, 1), newCluster(t, sim.Config{Seed: s, Quiet: true}, 1)
			commands := gen.New(gen.Config{Seed: s, Now: one.Wall(), Group: group, Large: true, MaxValue: 1 << 16})
			rounds := short.Choose(80, 20)
			for round := range rounds {
				var tx eval.Transaction
				for size := 1 + one.rng.IntN(20); len(tx.Commands) < size; {
					c := request.NewCommand(commands.Next()...)
					if c.Database = uint8(one.rng.IntN(8) / 7); txn.Divisible([]request.Command{c}) && c.Spec.Flags&eval.UsesTime == 0 {
						tx.Commands = append(tx.Commands, c)
					}
				}
				exec := request.NewCommand(tx.Encode(true)...)
				exec.RESP3 = round%2 == 0
				got := elementsOf(t, many.reply(many.nodes[0].Coordinate(exec)))
				for i, want := range elementsOf(t, one.reply(direct(one.nodes[0], request.Level{}, exec))) {
					if args := tx.Commands[i].Args; got[i] != want && !gen.Same(args, []byte(want), []byte(got[i])) {
						t.Fatalf("%s: %.300q, want %.300q", gen.Format(args), got[i], want)
					}
				}
			}
			if s := many.coordinatorStats(); int(s.Divided) < rounds/2 {
				t.Errorf("%d of %d transactions were divided", s.Divided, rounds)
			}
		})
	}
}

func elementsOf(t *testing.T, array string) (list []string) {
	t.Helper()
	n, rest, err := resp.Elements([]byte(array))
	for ; n > 0 && err == nil; n-- {
		var size int
		size, err = resp.Len(rest)
		list, rest = append(list, string(rest[:size])), rest[size:]
	}
	if err != nil {
		t.Fatalf("%.300q: %v", array, err)
	}
	return list
}

// Subscribers and readers of the feed cannot tell who has evaluated a transaction: its events and its history keep the order of its commands.
func TestADividedBatchLeavesTheTracesOfACentralOne(t *testing.T) {
	traces := func(central bool) (all []string) {
		w := newRing(t, 20, 1)
		n := w.nodes[0]
		w.changeParameter("notify-keyspace-events", "KAn")
		w.changeParameter(registry.HistoryParameter, "3600000")
		w.run(2 * time.Second)
		w.OnPublish = func(m pubsub.Message) { all = append(all, fmt.Sprintf("%s %s", m.Channel, m.Payload)) }
		from := map[uint32]uint64{}
		for tab := range slots.Tablets() {
			from[tab] = n.Core().Replica(tab).Applied() + 1
		}
		commands := []request.Command{multi(nil, "MSET a 1 b 2 c 3 a 4", "RPUSH d x y", "INCR b", "INCR d", "MGET a e b", "DEL c e a c", "LPOP d 2")}
		if central {
			commands = append(commands, line("SUNION", "e", "a"))
		}
		reply := w.reply(n.Coordinate(commands...))
		w.run(time.Second)
		if divided := w.coordinatorStats().Divided > 0; divided == central {
			t.Fatalf("divided: %t", divided)
		}
		for tab := range slots.Tablets() {
			q := backlog.Query{Tablet: tab, History: tablet.HistoryOf(n.Core().Replica(tab)).ID, Index: from[tab], Bytes: backlog.MaxPage}
			answer, _ := backlog.Answer(n.Memory(), uint16(tab), 0, q.Command().Args[1], nil)
			page, err := backlog.ParsePage(answer)
			if err != nil {
				t.Fatalf("%q: %v", answer, err)
			}
			for _, record := range page.Records {
				for r := codec.NewReader(record.Commands); len(r.Rest()) > 0; {
					c, _ := history.ReadCommand(&r, nil)
					all = append(all, fmt.Sprintf("%s with %d", c.Args, len(record.Tablets)))
				}
			}
		}
		return append(all, reply)
	}
	if got, want := traces(false), traces(true); !slices.Equal(got, want) || !slices.Contains(got, "[RPUSH d x y] with 3") {
		t.Errorf("divided: %q\ncentral: %q", got, want)
	}
}

// Thousands of clients share a few batches. These lock no tablet whole, and scripts among them do not keep the others from being divided.
func TestLargeBatchesBesideScripts(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 21, Tablets: 4, Quiet: true}, 1)
	n := w.nodes[0]
	var requests []*request.Request
	for i := range 4000 {
		c := line("MSET", fmt.Sprint("a", i), "1", fmt.Sprint("b", i), "2")
		if i%100 == 0 {
			c = line("EVAL", "return redis.call('incr', KEYS[1])", "2", "count", "other")
		}
		requests = append(requests, forCoordinator(c))
	}
	calls := n.SubmitTogether(requests...)
	w.until(5*time.Second, "all replies", func() bool {
		for tab := range n.Core().Slots().Tablets() {
			if l := n.Core().Replica(tab).Locks(); l != nil && l.Whole {
				t.Fatalf("tablet %d is locked whole", tab)
			}
		}
		return !slices.ContainsFunc(calls, func(c *sim.Call) bool { return !c.OK() })
	})
	if s := w.coordinatorStats(); s.Divided != 3960 || s.Batches > 5 {
		t.Errorf("%d commands were divided, and all took %d batches", s.Divided, s.Batches)
	}
	w.want("the count", w.plain(n, "GET", "count"), bulk("40"))
}

// If a tablet refuses its share, the other tablets drop theirs, and the coordinator evaluates the transaction. It takes effect once.
func TestARefusedShareIsEvaluatedCentrally(t *testing.T) {
	w := newRing(t, 22, 1)
	n, long := w.nodes[0], strings.Repeat("v", 5<<20)
	w.plain(n, "SET", "b", long)
	w.want("the transaction", w.reply(n.Coordinate(multi(nil, "INCR a", "GET b"))), "*2\r\n:1\r\n"+bulk(long))
	w.want("the next one", w.reply(n.Coordinate(multi(nil, "INCR a", "INCR c"))), "*2\r\n:2\r\n:1\r\n")
	if s := w.coordinatorStats(); s.Refused != 1 || s.Divided != 1 {
		t.Errorf("%+v, want one refusal, and one divided transaction", s)
	}
}

// A second evaluation might give other replies than those whose changes are stored.
func TestARepeatedShareIsRefused(t *testing.T) {
	w := newRing(t, 23, 3)
	leader, others := w.nodesOf(tabletSlots)
	b := w.fetchByHand(others[0], tabletSlots)
	send := func(value string) *sim.Call {
		commands := txn.AppendShared(nil, txn.Origin{}, 0, []byte("SET"), [][]byte{[]byte(b.key), []byte(value)})
		f := txn.Fetch{Batch: b.prepare.Batch, Reserve: txn.Keys, Share: &txn.Share{Format: format.Newest, MaxValue: 99, MaxBytes: 1 << 20, Commands: commands}}
		return b.via.Submit(txn.NewRequest(b.tablet, txn.FetchCommand, f.Append(nil), nil))
	}
	prepares := func(c *sim.Call) bool {
		r, err := txn.DecodeResult([]byte(w.reply(c)))
		if err != nil {
			t.Fatalf("%q: %v", c.Reply(), err)
		}
		return r.Index != 0
	}
	if first, second := send("first"), send("second"); !prepares(first) || prepares(second) {
		t.Fatal("want only the first share to be prepared")
	}
	w.want("the commit", b.commit(), ":1\r\n")
	leader.Kill()
	if prepares(send("third")) {
		t.Fatal("the next leader has prepared the share again")
	}
	w.want("the key", w.plain(b.via, "GET", b.key), bulk("first"))
}

// The TTLs of a transaction begin at one time. They must not follow the clock of tablet 0 if that is far from those of their keys.
func TestTheTimeOfADividedTransaction(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 24, Replicas: 1}, 2)
	n := w.Leader(0)
	var far []string
	for tab := range slots.Tablets() {
		if w.Leader(tab) != n {
			far = append(far, key(tab))
		}
	}
	expire := func(a, b string) []string {
		return elementsOf(t, w.reply(n.Coordinate(multi(nil, "SET "+a+" 1 EX 100", "SET "+b+" 1 EX 100", "PEXPIRETIME "+a, "PEXPIRETIME "+b))))
	}
	if got := expire(key(0), far[0]); got[2] != got[3] || w.coordinatorStats().Divided != 1 {
		t.Errorf("the keys expire at %q and %q; %+v", got[2], got[3], w.coordinatorStats())
	}
	n.SetClock(time.Minute, true)
	w.plain(n, "SET", key(0), "1")
	w.run(3 * time.Second)
	w.plain(n, "SET", key(0), "1")
	w.reply(n.Coordinate(multi(nil, "SET "+far[0]+" 1", "SET "+far[1]+" 1")))
	if s := w.coordinatorStats(); s.Divided != 2 {
		t.Errorf("%+v, want SETs without a TTL to be divided", s)
	}
	expire(far[0], far[1])
	w.want("the TTL", w.plain(n, "TTL", far[0]), ":100\r\n")
	if w.coordinatorStats().Refused == 0 {
		t.Errorf("%+v, want a refusal for the time", w.coordinatorStats())
	}
}

// A key has one time within a batch, although its share is evaluated later than the batch has begun.
func TestTheTimeOfAKeyNeverRunsBack(t *testing.T) {
	w := newRing(t, 25, 3)
	n := w.Leader(0)
	for _, m := range w.nodes {
		m.SlowDisk(10 * time.Millisecond)
	}
	for _, c := range []struct{ command, want string }{{"PEXPIRE a 1001 GT", ":1\r\n"}, {"PTTL a", ":1000\r\n"}} {
		w.coordinated(n, "MSET", "a", "0", "b", "0") // the next batch waits for its Finish
		call := n.Coordinate(line("SET", "a", "1", "PX", "1000"), multi(nil, c.command, "SET b 1"))
		w.reply(call)
		exec, _ := call.ReplyTo(1)
		w.want(c.command, elementsOf(t, exec)[0], c.want)
	}
}

// A command across tablets gives its key the time of the batch. Here the tablet's own time is a little later.
func TestCommandsBesideOneThatSpansTablets(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 24, Replicas: 1}, 2)
	n, a, b := w.Leader(0), "", ""
	for tab := range slots.Tablets() {
		if far := w.Leader(tab); far != n {
			far.SetClock(50*time.Millisecond, true)
			a, b = key(tab), "{"+key(tab)+"}b"
			break
		}
	}
	spanning := line("EXISTS", a, key(0))
	w.plain(n, "SET", a, "1", "PX", "1000")
	got := elementsOf(t, w.reply(n.Coordinate(multi(nil, "SET "+a+" 1 EX 100", "SET "+b+" 1 EX 100", "PEXPIRETIME "+a, "PEXPIRETIME "+b), spanning)))
	if got[2] != got[3] || w.coordinatorStats().Divided != 2 {
		t.Errorf("the keys of one transaction expire at %q and %q; %+v", got[2], got[3], w.coordinatorStats())
	}
	w.plain(n, "SET", a, "1", "PX", "1000")
	left := w.reply(n.Coordinate(line("PTTL", a), line("MSET", a, "2", key(0), "2")))
	if ms, _, err := resp.IntAt([]byte(left)); err != nil || ms <= 0 || ms > 1000 {
		t.Errorf("PTTL answers %q after PX 1000", left)
	}
}

// The coordinator restarts with a merged request, whose first client needs a dead tablet. The other client must not fail with it.
func TestAMergedRequestIsPartedAfterAnUnansweredAttempt(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 26, Replicas: 1}, 3)
	leader, keys := w.Leader(0), map[*sim.Machine][]string{}
	for tab := range slots.Tablets() {
		keys[w.Leader(tab)] = append(keys[w.Leader(tab)], key(tab))
	}
	others := slices.DeleteFunc(slices.Clone(w.nodes), func(m *sim.Machine) bool { return m == leader })
	via, dead := others[0], others[1]
	dead.Kill()
	a, b := keys[via][0], keys[via][1]
	calls := via.SubmitTogether(forCoordinator(multi(nil, "INCR "+a, "INCR "+keys[dead][0])), forCoordinator(multi(nil, "INCR "+a, "INCR "+b)))
	w.run(20 * time.Millisecond)
	leader.Kill()
	leader.Start()
	w.want("the transaction on healthy tablets", w.reply(calls[1]), "*2\r\n:1\r\n:1\r\n")
	if got := w.reply(calls[0]); !strings.HasPrefix(got, "-TRYAGAIN") {
		t.Errorf("the transaction on the dead tablet: %q, want TRYAGAIN", got)
	}
	dead.Start()
}

// Plain writes still share their entries beside one client's MSETs.
func TestPlainWritesBesideTransactions(t *testing.T) {
	const rounds, clients = 20, 50
	w := newRing(t, 27, 3)
	n, k := w.Leader(tabletSlots), key(tabletSlots)
	before := n.Core().Replica(tabletSlots).Applied()
	for range rounds {
		mset := n.Coordinate(line("MSET", k, "1", key(0), "1"))
		w.until(time.Second, "the locks", func() bool { return n.Core().Replica(tabletSlots).Locks() != nil })
		var sets []*request.Request
		for i := range clients {
			sets = append(sets, &request.Request{Tablet: tabletSlots, TabletEnd: 2 * tabletSlots, Write: true, Commands: []request.Command{line("SET", fmt.Sprint("{", k, "}", i), "1")}})
		}
		w.answered(time.Second, append(n.SubmitTogether(sets...), mset)...)
		w.run(20 * time.Millisecond)
	}
	if entries := n.Core().Replica(tabletSlots).Applied() - before; entries > 3*rounds {
		t.Errorf("%d rounds took %d entries, want a Prepare, a Finish and one for the SETs in each", rounds, entries)
	}
}
