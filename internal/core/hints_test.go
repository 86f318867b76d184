package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/hints"
	"github.com/quorddb/quord/internal/sim"
)

var carts = slot.Keyspace{Prefix: "cart:"}

// newCarts returns a cluster in which the carts are always writable.
func newCarts(t *testing.T, cfg sim.Config, n int) *world {
	t.Helper()
	if cfg.Tablets == 0 {
		cfg.Tablets = 4
	}
	cfg.ReplaceAfter = time.Hour
	w := newCluster(t, cfg, n)
	if !w.MakeWritable(carts) {
		t.Fatal("the carts are not always writable")
	}
	return w
}

// part partitions the cluster, and waits until the nodes have noticed it.
func (w *world) part(apart ...*sim.Machine) {
	w.t.Helper()
	w.Split(apart...)
	w.until(20*time.Second, "the end of the connections", func() bool {
		return !slices.ContainsFunc(w.Running(), func(a *sim.Machine) bool {
			return slices.ContainsFunc(w.Running(), func(b *sim.Machine) bool {
				return slices.Contains(apart, a) != slices.Contains(apart, b) && a.Core().Membership().Live(b.Node())
			})
		})
	})
	w.run(2 * time.Second)
}

// merged ends all partitions, and waits until no node holds a hint.
func (w *world) merged() {
	w.t.Helper()
	w.Heal()
	w.until(time.Minute, "the merge", func() bool {
		return !slices.ContainsFunc(w.Running(), func(n *sim.Machine) bool { return n.Core().Hints().Held() > 0 })
	})
}

// script sends commands one by one. Each line has a command, "->", and the beginning of its reply, without line ends.
func (w *world) script(n *sim.Machine, lines ...string) {
	w.t.Helper()
	for _, l := range lines {
		command, want, _ := strings.Cut(l, " -> ")
		if got := strings.ReplaceAll(w.plain(n, strings.Fields(command)...), "\r\n", " "); !strings.HasPrefix(got, want+" ") {
			w.t.Fatalf("%s at %s: %q, want %q", command, n.Name(), got, want)
		}
	}
}

// minority returns two nodes of five, of which the first one has a replica of a key, or has none. The second one then has one.
func (w *world) minority(key string, replica bool) (a, b *sim.Machine) {
	t := w.nodes[0].Core().Slots().TabletOf(0, []byte(key))
	var with, without []*sim.Machine
	for _, n := range w.nodes {
		if n.Core().Replica(t) != nil {
			with = append(with, n)
		} else {
			without = append(without, n)
		}
	}
	if replica {
		return with[0], without[0]
	}
	return without[0], with[0]
}

func TestBothSidesOfAPartitionWrite(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 1}, 3)
	alone, other := w.nodes[0], w.nodes[1]
	w.script(other, "SET cart:n 10 -> +OK", "SADD cart:s old gone -> :2", "HSET cart:h a 1 -> :1", "SET plain v -> +OK")
	w.run(time.Second)
	w.part(alone)
	w.script(alone,
		"INCR cart:n -> :11", "INCRBY cart:n 5 -> :16", "GET cart:n -> $2 16",
		"SADD cart:s left old -> :1", "SREM cart:s gone -> :1", "SCARD cart:s -> :2", "HINCRBY cart:h a 2 -> :3",
		"SET cart:early left -> +OK", "INCR cart:s -> -WRONGTYPE",
		"SET plain w -> -CLUSTERDOWN", "GET plain -> -CLUSTERDOWN", "APPEND cart:n 0 -> -CLUSTERDOWN", "SET cart:x v NX -> -CLUSTERDOWN")
	w.script(other, "INCRBY cart:n 100 -> :110", "SADD cart:s right -> :1", "HINCRBY cart:h a 10 -> :11", "SET cart:early right -> +OK", "SET cart:late right -> +OK")
	w.run(time.Second)
	w.script(alone, "SET cart:late left -> +OK")
	if s := alone.Core().StatusInfo(); s.WaitingHints != 7 {
		t.Errorf("the status counts %d waiting hints, want 7", s.WaitingHints)
	}
	w.merged()
	for _, n := range w.nodes {
		w.script(n, "GET cart:n -> $3 116", "SMISMEMBER cart:s old gone left right -> *4 :1 :0 :1 :1", "HGET cart:h a -> $2 13",
			"GET cart:early -> $5 right", "GET cart:late -> $4 left", "GET plain -> $1 v", "EXISTS cart:x -> :0")
	}
	w.repaired(time.Minute)
}

func TestOnlyTheFirstHintWaits(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 2}, 3)
	w.part(w.nodes[0])
	first := w.nodes[0].Ask("INCR", "cart:n")
	w.reply(first)
	w.run(10 * time.Second)
	second := w.nodes[0].Ask("INCR", "cart:n")
	w.want("the second reply", w.reply(second), ":2\r\n")
	if first.Took < hints.Patience || first.Took > hints.Patience+100*time.Millisecond || second.Took > 50*time.Millisecond {
		t.Errorf("the writes took %v and %v", first.Took, second.Took)
	}
	w.merged()
}

// More writers than a tablet takes at a time wait like those of other keyspaces. Without a leader, all their writes become hints.
func TestThousandsOfWritersToOneCart(t *testing.T) {
	const writers = 3000
	w := newCarts(t, sim.Config{Seed: 4, Tablets: 1}, 3)
	n := w.Follower(0)
	write := func() {
		t.Helper()
		var all []*sim.Call
		for range writers {
			all = append(all, direct(n, request.Level{}, line("INCR", "cart:n")))
		}
		for _, c := range all {
			if got := w.reply(c); !strings.HasPrefix(got, ":") {
				t.Fatalf("a write has failed: %q", got)
			}
		}
	}
	write()
	if s := n.Core().Hints().Stats(); s.Taken > 0 {
		t.Errorf("with a leader: %+v", s)
	}
	w.part(n)
	write()
	w.merged()
	w.script(n, "GET cart:n -> $4 6000")
}

func TestAnElectionCausesNoHints(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 3, Tablets: 1}, 3)
	n := w.Follower(0)
	w.Leader(0).Kill()
	w.run(10 * time.Millisecond)
	w.script(n, "INCR cart:n -> :1")
	if s := n.Core().Hints().Stats(); s.Taken > 0 {
		t.Errorf("%+v", s)
	}
}

// The partition begins after the leader has applied the write, and before its response arrives.
func TestAnUncertainWriteBecomesNoHint(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 4, Tablets: 1}, 4)
	n := w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return n.Core().Replica(0) == nil })]
	w.must(n, "INCR", "cart:n")
	g := w.Leader(0).Core().Replica(0)
	before := g.Applied()
	call := n.Ask("INCR", "cart:n")
	w.until(time.Second, "the write", func() bool { return g.Applied() > before })
	for _, other := range w.nodes { // the node learns at once that the leader is gone
		if other != n {
			w.Sever(n, other)
			w.Disconnect(n, other)
		}
	}
	if got := w.reply(call); !strings.HasPrefix(got, "-UNCERTAIN") {
		t.Errorf("the reply is %q, want UNCERTAIN", got)
	}
	w.merged()
	w.settled(time.Minute)
	w.want("the counter", w.must(n, "GET", "cart:n"), bulk("2"))
}

func TestHintsOutliveOneHolder(t *testing.T) {
	for name, fault := range map[string]func(w *world, origin, second *sim.Machine){
		"both merge": func(w *world, origin, second *sim.Machine) {
			w.Heal()
			w.Sever(origin, second)
			w.run(20 * time.Second)
		},
		"the origin dies":        func(_ *world, origin, _ *sim.Machine) { origin.Cut() },
		"the second holder dies": func(_ *world, _, second *sim.Machine) { second.Cut() },
		"both lose power": func(_ *world, origin, second *sim.Machine) {
			origin.Cut()
			second.Cut()
			origin.Start()
			second.Start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newCarts(t, sim.Config{Seed: 5}, 5)
			origin, second := w.minority("cart:n", true)
			w.part(origin, second)
			for i := range 20 {
				w.script(origin, fmt.Sprint("INCR cart:n -> :", i+1))
			}
			if s := second.Core().Hints().Stats(); s.Copies != 20 {
				t.Fatalf("the second holder has %+v", s)
			}
			fault(w, origin, second)
			w.merged()
			w.run(5 * time.Second)
			w.script(w.Running()[0], "GET cart:n -> $2 20")
			for _, n := range w.nodes {
				if !n.Running() {
					n.Start()
				}
			}
			w.merged()
			w.settled(time.Minute)
			w.script(origin, "GET cart:n -> $2 20")
		})
	}
}

// The copy of SET arrives after the increments that followed it were taken. With that time, it would supersede them.
func TestALateCopyKeepsItsTime(t *testing.T) {
	lateCopy(t, 0)
	lateCopy(t, 100)
}

// lateCopy lets the majority add a number after the SET, too, unless it is 0.
func lateCopy(t *testing.T, added int) {
	w := newCarts(t, sim.Config{Seed: 16}, 5)
	origin, second := w.minority("cart:n", true)
	w.part(origin, second)
	w.script(origin, "GET cart:n -> _")
	resume := second.Pause()
	w.script(origin, "SET cart:n 0 -> +OK")
	for i := range 50 {
		w.script(origin, fmt.Sprint("INCR cart:n -> :", i+1))
	}
	if added > 0 {
		other := w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return n != origin && n != second })]
		w.script(other, fmt.Sprint("INCRBY cart:n ", added, " -> :", added))
	}
	w.run(500 * time.Millisecond)
	resume()
	w.until(time.Second, "the late copy", func() bool { return second.Core().Hints().Held() == 1 })
	w.Heal()
	w.Split(origin)
	w.until(time.Minute, "the merge of the copy", func() bool { return second.Core().Hints().Held() == 0 })
	w.merged()
	want := fmt.Sprint(added + 50)
	w.script(second, fmt.Sprint("GET cart:n -> $", len(want), " ", want))
}

// The node starts twice without a leader, so its hints keep the times that the first process has estimated.
func TestAHintAfterARestartIsLaterThanTheWritesBeforeIt(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 18, Tablets: 1}, 3)
	alone, other := w.nodes[1], w.nodes[2]
	w.script(alone, "SET cart:v first -> +OK")
	w.part(alone)
	alone.Kill()
	w.run(time.Minute)
	w.script(other, "SET cart:v early -> +OK", "SADD cart:items a b -> :2")
	w.run(time.Second)
	alone.Start()
	w.run(5 * time.Second)
	w.script(alone, "SET cart:v late -> +OK", "SREM cart:items a -> :0", "SET cart:ttl v EX 50 -> +OK", "SET cart:w early -> +OK")
	w.run(time.Second)
	w.script(other, "SET cart:w late -> +OK")
	alone.Kill()
	alone.Start()
	w.merged()
	w.script(other, "GET cart:v -> $4 late", "SISMEMBER cart:items a -> :0", "GET cart:ttl -> $1 v", "GET cart:w -> $4 late")
}

// If the wall clock is set while the node is down, before a hint and after it, nothing tells the time of the hint. It yields to no
// earlier write, and to all that follow the start of the process that merges it.
func TestAHintIsNoLaterThanItsLoading(t *testing.T) {
	for _, by := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		w := newCarts(t, sim.Config{Seed: 19, Tablets: 1}, 3)
		alone, other := w.nodes[1], w.nodes[2]
		w.script(alone, "SET cart:v first -> +OK")
		w.part(alone)
		alone.Kill()
		alone.SetClock(by, false)
		alone.Start()
		w.run(5 * time.Second)
		w.script(other, "SET cart:w early -> +OK")
		w.run(time.Second)
		w.script(alone, "SET cart:v early -> +OK", "SET cart:w late -> +OK")
		alone.Kill()
		alone.SetClock(0, false)
		alone.Start()
		w.run(time.Second)
		w.script(other, "SET cart:v late -> +OK")
		w.merged()
		w.script(other, "GET cart:v -> $4 late", "GET cart:w -> $4 late")
	}
}

// The node takes its hints in a process that meets no leader, and starts twice more. Its wall clock is set at one or two of the moments.
func TestHintsKeepTheirTimeIfTheWallClockIsSet(t *testing.T) {
	const (
		connected = iota
		downBefore
		beforeHints
		afterHints
		downAfter
		secondProcess
		never
	)
	for _, by := range short.First(1, []time.Duration{-5000 * time.Hour, 5000 * time.Hour}) {
		for wrong := range short.Choose(never, connected+1) {
			for right := wrong + 1; right <= never; right++ {
				if wrong == downBefore && right == downAfter {
					continue // TestAHintIsNoLaterThanItsLoading
				}
				t.Run(fmt.Sprint(by, wrong, right), func(t *testing.T) {
					w := newCarts(t, sim.Config{Seed: 20, Tablets: 1}, 3)
					alone, other := w.nodes[1], w.nodes[2]
					at := func(moment int) {
						switch moment {
						case wrong:
							alone.SetClock(by, false)
						case right:
							alone.SetClock(0, false)
						}
						w.run(2 * time.Second)
					}
					restart := func(moment int) {
						alone.Kill()
						at(moment)
						w.run(10 * time.Second)
						alone.Start()
						w.run(3 * time.Second)
					}
					w.script(alone, "SET cart:v first -> +OK")
					at(connected)
					w.part(alone)
					restart(downBefore)
					at(beforeHints)
					w.script(other, "SET cart:v early -> +OK")
					w.run(time.Second)
					w.script(alone, "SET cart:v late -> +OK", "SET cart:w early -> +OK")
					w.run(time.Second)
					w.script(other, "SET cart:w late -> +OK")
					at(afterHints)
					restart(downAfter)
					at(secondProcess)
					restart(-1)
					w.merged()
					w.script(other, "GET cart:v -> $4 late", "GET cart:w -> $4 late")
				})
			}
		}
	}
}

// After a restart with a clock that is behind, the origin's estimate of the time lags. A copy that has come in time does not need it.
func TestATimelyCopyNeedsNoEstimate(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 17}, 5)
	origin, second := w.minority("cart:n", true)
	w.part(origin, second)
	origin.Kill()
	w.run(time.Minute)
	origin.SetClock(-time.Hour, false)
	origin.Start()
	w.run(5 * time.Second)
	w.script(origin, "SET cart:n v EX 50 -> +OK")
	w.run(time.Second)
	origin.Kill()
	w.merged()
	w.script(second, "GET cart:n -> $1 v")
}

// One holder cannot read some hints in the middle of a stream. The other one has them, and is back later.
func TestDamagedHintsComeFromTheOtherHolder(t *testing.T) {
	for _, atOrigin := range []bool{true, false} {
		w := newCarts(t, sim.Config{Seed: 18}, 5)
		damaged, intact := w.minority("cart:n", true)
		w.part(damaged, intact)
		for i := range 20 {
			w.script(damaged, fmt.Sprint("INCR cart:n -> :", i+1))
		}
		if !atOrigin {
			damaged, intact = intact, damaged
		}
		damaged.Kill()
		intact.Kill()
		damaged.Memory().MarkBad([]byte("nhint\x00\x00\x00\x00\x00\x00\x00\x06"), []byte("nhinu"), 5)
		damaged.Start()
		w.Heal()
		w.run(20 * time.Second)
		intact.Start()
		w.merged()
		w.script(intact, "GET cart:n -> $2 20")
	}
}

// A node alone has only its own disk.
func TestAnAcknowledgedHintIsOnDisk(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 6}, 3)
	n := w.nodes[0]
	w.part(n)
	for i := range 10 {
		w.script(n, fmt.Sprint("INCR cart:n -> :", i+1))
		n.Cut()
		n.Start()
		w.run(time.Second)
	}
	w.merged()
	w.script(w.nodes[1], "GET cart:n -> $2 10")
}

func TestANodeWithoutAReplica(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 7}, 5)
	n, replica := w.minority("cart:n", false)
	w.script(n, "SET cart:n 10 -> +OK")
	w.run(time.Second)
	w.part(n, replica)
	w.script(n, "GET cart:n -> $2 10", "INCR cart:n -> :11", "GET cart:n -> $2 11")
	replica.Kill()
	w.script(n, "GET cart:n -> -CLUSTERDOWN", "INCR cart:n -> :2")
	replica.Start()
	w.merged()
	w.script(n, "GET cart:n -> $2 12")
}

// The commands are sent before the partition ends, and would reach the leader together with the first merge.
func TestNoCommandOvertakesAHint(t *testing.T) {
	for _, command := range [][]string{{"APPEND", "cart:v", "!"}, {"EVAL", "return redis.call('append', 'cart:v', '!')", "0"}} {
		w := newCarts(t, sim.Config{Seed: 8, Tablets: 1}, 3)
		n := w.nodes[0]
		w.part(n)
		w.script(n, "SET cart:v 1 -> +OK", "INCR cart:v -> :2")
		call := direct(n, request.Level{}, line(command...))
		w.script(n, "GET cart:v -> $1 2")
		w.Heal()
		w.want(command[0], w.reply(call), ":2\r\n")
		w.script(n, "GET cart:v -> $2 2!")
	}
}

func TestNoWallClockDecidesBetweenTwoValues(t *testing.T) {
	for _, ahead := range []time.Duration{24 * time.Hour, -24 * time.Hour} {
		for _, restart := range []bool{false, true} {
			w := newCarts(t, sim.Config{Seed: 9, Tablets: 1}, 3)
			alone, other := w.nodes[0], w.nodes[1]
			w.script(other, "SET cart:late right -> +OK")
			w.part(alone)
			alone.SetClock(ahead, false)
			w.script(alone, "SET cart:early left -> +OK")
			w.run(time.Second)
			w.script(other, "SET cart:early right -> +OK", "SET cart:late right -> +OK")
			w.run(time.Second)
			w.script(alone, "SET cart:late left -> +OK")
			if restart {
				alone.Kill()
				alone.Start()
			}
			w.run(10 * time.Second)
			w.merged()
			w.script(other, "GET cart:early -> $5 right", "GET cart:late -> $4 left")
		}
	}
}

// A pipeline with writes on many tablets would otherwise go to the coordinator, and MGET would need a second look.
func TestPipelinesWithoutALeaderAndASplit(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 10}, 3)
	alone, other := w.nodes[0], w.nodes[1]
	w.part(alone)
	var commands [][]string
	read := []string{"MGET"}
	for i := range 40 {
		commands = append(commands, []string{"INCR", fmt.Sprint("cart:n", i)}, []string{"SADD", fmt.Sprint("cart:s", i), "m"}, []string{"DEL", fmt.Sprint("cart:d", i)})
		read = append(read, fmt.Sprint("cart:n", i))
	}
	send := func(n *sim.Machine, commands ...[]string) string {
		q := n.Plan(commands)
		q.Send()
		w.until(20*time.Second, "the replies", q.Over)
		return strings.Join(q.Replies, "")
	}
	w.want("the writes", send(alone, commands...), strings.Repeat(":1\r\n:1\r\n:0\r\n", 40))
	w.want("MGET", send(alone, read), "*40\r\n"+strings.Repeat(bulk("1"), 40))
	for t := range other.Core().Slots().Tablets() {
		w.split(other, t)
	}
	w.merged()
	w.want("MGET after the merge", send(other, read), "*40\r\n"+strings.Repeat(bulk("1"), 40))
}

func TestHintsAreBounded(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 11, Adjust: func(_ *sim.Machine, cfg *core.Config) { cfg.HintBytes = 4000 }}, 3)
	n, taken := w.nodes[0], 0
	w.part(n)
	for ; w.plain(n, "INCR", "cart:n")[0] == ':' && taken < 100; taken++ {
	}
	w.script(n, "INCR cart:n -> -CLUSTERDOWN", fmt.Sprint("GET cart:n -> $1 ", taken))
	w.merged()
	w.script(n, fmt.Sprint("INCR cart:n -> :", taken+1))
}

// A merge that finds no room must keep its hints.
func TestHintsWaitForRoom(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 12, Tablets: 1}, 3)
	alone, other := w.nodes[0], w.nodes[1]
	w.load("filler", 20)
	w.limit(1000, "noeviction")
	w.part(alone)
	w.script(alone, "DEL cart:d -> :0", "INCR cart:n -> :1", "INCR cart:n -> :2")
	w.Heal()
	w.run(20 * time.Second)
	w.script(other, "GET cart:n -> _")
	w.script(alone, "GET cart:n -> $1 2", "INCR cart:n -> -OOM")
	w.limit(0, "noeviction")
	w.merged()
	w.script(other, "GET cart:n -> $1 2")
}

// Without room for the merge, the hints stay although the node is connected.
func TestOperatorsWaitForHints(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 13, Tablets: 1}, 4)
	w.load("filler", 20)
	w.limit(1000, "noeviction")
	n := w.nodes[3]
	w.part(n)
	w.script(n, "INCR cart:n -> :1")
	w.Heal()
	w.run(20 * time.Second)

	var why error
	var status admin.Status
	n.Do(func(c *core.Core) { c.Expendable(func(_ string, err error) { why = err }) })
	w.nodes[0].Do(func(c *core.Core) { status = c.StatusInfo() })
	w.run(5 * time.Second)
	if why == nil || !strings.Contains(why.Error(), "holds 1 hint") || status.Healthy || status.WaitingHints != 1 {
		t.Errorf("expendable: %v; status: %+v", why, status)
	}

	w.change(w.nodes[0], registry.Command{Writable: &registry.SetWritable{Keyspace: carts}})
	n.Leave(func(error) {})
	w.run(time.Minute)
	phase := func() slot.Phase { return w.nodes[0].Core().Slots().Layout().PhaseOf(carts) }
	if !n.Running() || phase() != slot.Draining {
		t.Fatalf("with a hint left, the node runs: %t, and the keyspace has the phase %d", n.Running(), phase())
	}
	w.limit(0, "noeviction")
	w.until(2*time.Minute, "the end of the leave and of the keyspace", func() bool { return !n.Running() && phase() != slot.Draining })
	w.script(w.nodes[0], "GET cart:n -> $1 1")
	w.part(w.nodes[0])
	w.script(w.nodes[0], "INCR cart:n -> -CLUSTERDOWN")
}

// A session whose TTL was extended in time lives on, and a counter whose TTL has ended begins again.
func TestTTLsOfHints(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 14, Tablets: 1}, 3)
	n := w.nodes[0]
	w.part(n)
	w.script(n, "INCR cart:rate -> :1", "EXPIRE cart:rate 2 -> :1", "SET cart:gone v EX 2 -> +OK")
	for i := range 10 {
		w.script(n, fmt.Sprintf("HSET cart:session f%d v -> :1", i), "EXPIRE cart:session 10 -> :1")
		w.run(3 * time.Second)
	}
	w.script(n, "INCR cart:rate -> :1", "INCR cart:rate -> :2", "GET cart:gone -> _", "HLEN cart:session -> :10")
	w.merged()
	w.script(w.nodes[1], "GET cart:rate -> $1 2", "GET cart:gone -> _", "HLEN cart:session -> :10")
	w.run(8 * time.Second)
	w.script(w.nodes[1], "EXISTS cart:session -> :0")
}

func TestHintsHoldUpNoSessionReadOfOtherKeys(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 15, Tablets: 1}, 3)
	n, session := w.nodes[0], request.Level{Kind: request.Session}
	w.script(n, "SET plain v -> +OK", "GET plain -> $1 v")
	w.run(time.Second)
	w.part(n)
	w.script(n, "INCR cart:n -> :1")
	for _, read := range []request.Command{line("GET", "plain"), line("EVAL_RO", "return redis.call('get', KEYS[1])", "1", "plain")} {
		w.want(string(read.Args[0]), w.reply(direct(n, session, read)), bulk("v"))
	}
	w.merged()
}
