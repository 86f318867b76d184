package core_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// A client that waits for data gets it as soon as it is there, wherever the client, the producer and the leader are.
func TestWaitingClientsAreToldAtOnce(t *testing.T) {
	w := newRing(t, 810, 3)
	k := key(slots.At(3).Tablet())
	q := w.Workers(k, w.nodes[0], w.nodes[1], w.nodes[2], w.nodes[0])
	w.run(30 * time.Second) // they ask again meanwhile, and the tablet is quiescent
	for i := range 200 {
		q.Add(w.nodes[i%3])
		w.run(7 * time.Millisecond)
	}
	w.run(time.Second)
	if n := q.Left(); n > 0 || q.Slowest > 50*time.Millisecond {
		t.Errorf("%d jobs are left, and one waited for %v", n, q.Slowest)
	}
	q.Stop()
}

// Nodes and links fail while clients wait. Each job is taken once, and soon after the last failure none is left.
func TestWaitsSurviveFailures(t *testing.T) {
	for seed := range uint64(2 * *worlds) {
		w := newRing(t, 820+seed, 4)
		tab := slots.At(5).Tablet()
		q := w.Workers(key(tab), w.nodes...)
		for round := range 6 {
			victim := w.Leader(tab)
			if round%3 == 0 {
				victim = w.nodes[w.rng.IntN(4)]
			}
			add := func(n int) {
				for i := range n {
					running := w.Running()
					q.Add(running[i%len(running)])
					w.run(time.Duration(w.rng.IntN(20)) * time.Millisecond)
				}
			}
			add(10)
			if round%2 == 0 {
				victim.Kill()
				add(20)
				w.run(3 * time.Second)
				victim.Start()
			} else {
				w.Sever(victim, w.nodes[(round+1)%4])
				add(20)
				w.run(3 * time.Second)
				w.Heal()
			}
			w.run(4 * time.Second)
			if n := q.Left(); n > 0 {
				t.Fatalf("seed %d, round %d: %d jobs are left although clients wait for them", seed, round, n)
			}
		}
		q.Stop()
	}
}

// The client that waits for the longest time is told of an element, and is gone before it takes it. Another one gets it.
func TestElementsOfClientsThatHaveGone(t *testing.T) {
	w := newRing(t, 830, 3)
	k := key(slots.At(3).Tablet())
	gone := w.nodes[0].Ask("_elements", "10000", "0", "list", k)
	w.run(100 * time.Millisecond)
	q := w.Workers(k, w.nodes[1])
	w.run(100 * time.Millisecond)
	q.Add(w.nodes[2])
	w.run(500 * time.Millisecond)
	if !gone.Over() || q.Left() == 0 {
		t.Fatal("the client that came first was not told first")
	}
	w.run(time.Second)
	if n := q.Left(); n > 0 {
		t.Errorf("%d jobs are left although a client waits for them", n)
	}
	q.Stop()
}

// A client may take several elements at once, and others nothing. The next elements still reach other clients at once.
func TestClientsTakeSeveralElements(t *testing.T) {
	w := newRing(t, 835, 3)
	k := key(slots.At(3).Tablet())
	var clients []*sim.Call
	for range 5 {
		clients = append(clients, w.nodes[0].Ask("_elements", "10000", "0", "list", k))
		w.run(10 * time.Millisecond)
	}
	for _, step := range []struct {
		command []string
		told    int
	}{
		{[]string{"RPUSH", k, "a", "b", "c"}, 3},
		{[]string{"BLMPOP", "0", "1", k, "LEFT", "COUNT", "2"}, 3},
		{[]string{"BLPOP", k, "0"}, 3},
		{[]string{"RPUSH", k, "d"}, 3}, // for the third client
		{[]string{"LPOP", k}, 3},       // which is slower than this one
		{[]string{"BLPOP", k, "0"}, 3},
		{[]string{"RPUSH", k, "e"}, 4},
		{[]string{"BLPOP", k, "0"}, 4},
		{[]string{"RPUSH", k, "f"}, 5},
	} {
		w.nodes[1].Ask(step.command...)
		w.run(50 * time.Millisecond)
		if n := told(clients...); n != step.told {
			t.Errorf("%q: %d clients are told, want %d", step.command, n, step.told)
		}
	}
}

// told counts the clients that were told of data.
func told(clients ...*sim.Call) (n int) {
	for _, c := range clients {
		if c.Over() {
			n++
		}
	}
	return n
}

// The client that has waited longest gets the next element, also if another client asks for it while the first one is on its way.
func TestNobodyOvertakesAClientThatWaits(t *testing.T) {
	w := newRing(t, 836, 3)
	k := key(slots.At(3).Tablet())
	w.nodes[0].Ask("_elements", "10000", "0", "list", k)
	w.run(50 * time.Millisecond)
	w.nodes[1].Ask("RPUSH", k, "a")
	w.run(50 * time.Millisecond)

	second := w.nodes[2].Ask("_elements", "10000", "0", "list", k)
	for _, n := range w.nodes {
		hasty := n.AskFirst(nil, "BLPOP", k, "0")
		w.run(50 * time.Millisecond)
		if hasty.Reply() != "_\r\n" {
			t.Errorf("a client that has not waited gets %q", hasty.Reply())
		}
		tablet := slots.At(3)
		commands := []request.Command{request.NewCommand([]byte("RPUSH"), []byte(k), []byte("b")), request.NewCommand([]byte("BLPOP"), []byte(k), []byte("0"))}
		commands[0].Database, commands[1].Database = sim.DatabaseOf(k), sim.DatabaseOf(k)
		try := n.Submit(&request.Request{Tablet: tablet.Tablet(), TabletEnd: tablet.End, Write: true, Yields: true, Commands: commands})
		if w.run(50 * time.Millisecond); !try.Over() || try.Outcome() != request.Busy {
			t.Errorf("a pipeline that has not waited gets %q", try.Reply())
		}
	}
	if told(second) != 0 {
		t.Error("two clients are told of one element")
	}
	first := w.nodes[0].Ask("BLPOP", k, "0")
	w.run(50 * time.Millisecond)
	if !strings.Contains(first.Reply(), "\r\na\r\n") || told(second) != 0 {
		t.Errorf("the first client gets %q; of the others, %d are told", first.Reply(), told(second))
	}
	w.nodes[1].Ask("RPUSH", k, "b")
	w.run(50 * time.Millisecond)
	third := w.nodes[1].Ask("_elements", "10000", "0", "list", k)
	w.run(50 * time.Millisecond)
	if told(second) != 1 || told(third) != 0 {
		t.Error("the second client is not told of the second element")
	}
	w.nodes[2].Ask("_elements", "-1", "0", "list", k)
	w.run(50 * time.Millisecond)
	if told(third) != 1 {
		t.Error("nobody is told of an element that a client has declined")
	}
}

// The leader tells as many clients as there are free elements, whatever other clients do.
func TestWhoIsToldOfAnElement(t *testing.T) {
	w := newRing(t, 838, 3)
	k := key(slots.At(3).Tablet())
	other := "{" + k + "}"
	for name, test := range map[string]struct {
		before  [][]string
		waiting []string // the keys of each client
		between [][]string
		told    int
	}{
		"a client that takes an element of another key": {
			[][]string{{"RPUSH", other, "a", "b"}, {"RPUSH", k, "c"}}, []string{other + " " + k, k}, nil, 2,
		},
		"a client that puts the element back": {
			[][]string{{"RPUSH", k, "a"}}, []string{k, k}, [][]string{{"BLMOVE", k, k, "LEFT", "RIGHT", "0"}}, 2,
		},
		"a value of another type": {
			nil, []string{k}, [][]string{{"ZADD", k, "1", "a"}}, 0,
		},
		"a list instead of a longer string": {
			[][]string{{"RPUSH", other, "a"}}, []string{k}, [][]string{{"SET", k, strings.Repeat("x", 1000)}, {"RENAME", other, k}}, 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			send := func(commands [][]string) {
				for _, c := range commands {
					w.nodes[1].Ask(c...)
					w.run(50 * time.Millisecond)
				}
			}
			send(append([][]string{{"DEL", k}, {"DEL", other}}, test.before...))
			var clients []*sim.Call
			for _, keys := range test.waiting {
				clients = append(clients, w.nodes[0].Ask(append([]string{"_elements", "3000", "0", "list"}, strings.Fields(keys)...)...))
				w.run(50 * time.Millisecond)
			}
			send(test.between)
			if n := told(clients...); n != test.told {
				t.Errorf("%d clients are told, want %d", n, test.told)
			}
			w.run(4 * time.Second) // until all promises have ended
		})
	}
}

// Many consumers of a group work at the same time.
func TestManyConsumersAreTold(t *testing.T) {
	const entries = 40
	w := newRing(t, 839, 3)
	k := key(slots.At(3).Tablet())
	w.nodes[0].Ask("XGROUP", "CREATE", k, "g", "$", "MKSTREAM")
	w.run(50 * time.Millisecond)
	for range entries {
		w.nodes[0].Ask("XADD", k, "*", "f", "v")
	}
	w.run(50 * time.Millisecond)
	var clients []*sim.Call
	for range entries + 1 {
		clients = append(clients, w.nodes[1].Ask("_entries", "10000", "0", "1", k, ">", "g"))
	}
	w.run(50 * time.Millisecond)
	if n := told(clients...); n != entries {
		t.Errorf("%d clients are told of %d entries", n, entries)
	}
}

// Readers of a stream all get its entries, and take them away from no group.
func TestReadersOfAStreamDoNotDelayGroups(t *testing.T) {
	w := newRing(t, 837, 3)
	k := key(slots.At(3).Tablet())
	w.nodes[0].Ask("XADD", k, "1-1", "f", "v")
	w.run(50 * time.Millisecond)
	for _, group := range []string{"g", "h"} {
		w.nodes[0].Ask("XGROUP", "CREATE", k, group, "$")
	}
	w.run(50 * time.Millisecond)
	var clients []*sim.Call
	for _, group := range [][]string{nil, nil, {"g"}, {"h"}} {
		clients = append(clients, w.nodes[1].Ask(append([]string{"_entries", "10000", "0", "1", k, map[bool]string{true: "1-1", false: ">"}[group == nil]}, group...)...))
		w.run(50 * time.Millisecond)
	}
	w.nodes[0].Ask("XADD", k, "2-1", "f", "v")
	w.run(50 * time.Millisecond)
	if n := told(clients...); n != 4 {
		t.Errorf("%d of 4 clients are told of an entry", n)
	}
}

// A tablet is split while clients wait for keys in both parts.
func TestClientsWaitDuringASplit(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 840, Tablets: 1}, 3)
	low, high := w.Workers("key3", w.nodes...), w.Workers("key4", w.nodes...)
	if slot.Of([]byte("key3")) >= 8192 == (slot.Of([]byte("key4")) >= 8192) {
		t.Fatal("the keys lie in the same part")
	}
	w.run(time.Second)
	w.split(w.nodes[0], 0)
	for i := range 20 {
		low.Add(w.nodes[i%3])
		high.Add(w.nodes[i%3])
		w.run(20 * time.Millisecond)
	}
	w.run(time.Second)
	if n := low.Left() + high.Left(); n > 0 || max(low.Slowest, high.Slowest) > 100*time.Millisecond {
		t.Errorf("%d jobs are left; one waited for %v", n, max(low.Slowest, high.Slowest))
	}
	low.Stop()
	high.Stop()
}

// The key gets another type while an element is promised. The next client must try its command, which reports that.
func TestAPromiseHidesNoWrongType(t *testing.T) {
	w := newRing(t, 1, 3)
	n := w.nodes[0]
	w.must(n, "RPUSH", "q", "job")
	w.want("the first client", w.must(n, "_elements", "100", "0", "list", "q"), ":1\r\n")
	w.must(n, "SET", "q", "text")
	w.want("the second client", w.must(n, "_elements", "100", "0", "list", "q"), ":1\r\n")
}

// The only element is promised to a client that declines it. A client with a short timeout has asked meanwhile, and is told of it.
func TestAShortTimeoutOutlastsAPromise(t *testing.T) {
	w := newRing(t, 1, 3)
	n := w.nodes[0]
	w.must(n, "RPUSH", "q", "job")
	w.want("the first client", w.must(n, "_elements", "100", "0", "list", "q"), ":1\r\n")
	second := w.nodes[1].Ask("_elements", "1", "0", "list", "q")
	w.run(50 * time.Millisecond)
	w.must(n, "_elements", "-1", "0", "list", "q")
	w.answered(20*time.Millisecond, second)
	w.want("the second client", second.Reply(), ":1\r\n")
	third := n.Ask("_elements", "1", "0", "list", "q")
	w.answered(300*time.Millisecond, third)
	w.want("a client for which nobody declines", third.Reply(), ":0\r\n")
}

// question asks the leader whether lists have an element, for a client that has waited for some milliseconds.
func question(w *world, waited int, keys ...string) *sim.Call {
	c := w.nodes[1].Ask(append([]string{"_elements", "10000", strconv.Itoa(waited), "list"}, keys...)...)
	w.run(5 * time.Millisecond)
	return c
}

// lists returns the names of n keys in one slot.
func lists(n int) (keys []string) {
	for i := range n {
		keys = append(keys, "{q}"+strconv.Itoa(i))
	}
	return keys
}

// Each job goes to the client that has waited longest for its list, whatever the other lists of the clients and their order are.
func TestClientsWithDifferentKeysAreToldInOrder(t *testing.T) {
	type client struct {
		call *sim.Call
		keys []string
	}
	w := newRing(t, 1, 3)
	keys, clients := lists(24), make([]client, 40)
	for _, rank := range w.rng.Perm(len(clients)) {
		own := slices.Clone(keys)
		w.rng.Shuffle(len(own), func(i, j int) { own[i], own[j] = own[j], own[i] })
		own = own[:1+w.rng.IntN(len(own))]
		clients[rank] = client{question(w, 1000*(len(clients)-rank), own...), own}
	}
	for len(clients) > 0 {
		some := clients[w.rng.IntN(len(clients))].keys
		k := some[w.rng.IntN(len(some))]
		w.must(w.nodes[0], "RPUSH", k, "job")
		w.run(5 * time.Millisecond)
		first := slices.IndexFunc(clients, func(c client) bool { return slices.Contains(c.keys, k) })
		for i, c := range clients {
			if c.call.Over() != (i == first) {
				t.Fatalf("client %d has waited longest for %s, and client %d gets %q", first, k, i, c.call.Reply())
			}
		}
		w.must(w.nodes[1], slices.Concat([]string{"BLPOP"}, clients[first].keys, []string{"0"})...)
		clients = slices.Delete(clients, first, first+1)
	}
}

// The first client takes the element that was promised to the second one, because its key has priority. The other element is then for the
// second client, and a third one must not race for it.
func TestAPromiseFollowsTheElements(t *testing.T) {
	w := newRing(t, 1, 3)
	n, keys := w.nodes[0], lists(2)
	first, second, third := question(w, 0, keys...), question(w, 0, keys[1], keys[0]), question(w, 0, keys...)
	w.must(n, "RPUSH", keys[1], "usual")
	w.must(n, "RPUSH", keys[0], "urgent")
	w.must(n, "BLPOP", keys[0], keys[1], "0")
	w.run(20 * time.Millisecond)
	if told(first, second) != 2 || third.Over() {
		t.Fatalf("%d clients are told of two elements", told(first, second, third))
	}
	w.must(n, "_elements", "-1", "0", "list", keys[1], keys[0])
	w.answered(20*time.Millisecond, third)
}

// One element is promised to one client, wherever its key stands among many. When that client declines it, the next one is told.
func TestAnElementBehindManyKeys(t *testing.T) {
	for _, c := range []struct{ keys, at int }{{50, 30}, {1030, 1023}, {1030, 1026}} {
		w := newRing(t, 1, 3)
		keys := lists(c.keys)
		w.must(w.nodes[0], "RPUSH", keys[c.at], "job")
		first, second := question(w, 0, keys...), question(w, 0, keys...)
		if first.Reply() != ":1\r\n" || second.Over() {
			t.Fatalf("with an element at key %d of %d, the answers are %q and %q", c.at, c.keys, first.Reply(), second.Reply())
		}
		w.must(w.nodes[0], slices.Concat([]string{"_elements", "-1", "0", "list"}, keys)...)
		if c.at >= 1024 { // the leader does not know the key, so it lets the client ask again soon
			w.answered(100*time.Millisecond, second)
			second = question(w, 100, keys...)
		}
		w.answered(20*time.Millisecond, second)
		w.want("the second client", second.Reply(), ":1\r\n")
	}
}
