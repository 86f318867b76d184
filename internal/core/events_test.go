package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// A subscriber learns of each change once, also of those that were under way when the replicas of the tablet changed. If the leader is
// cut off, events may be lost, but none is published twice.
func TestEventsArePublishedOnce(t *testing.T) {
	for seed := range uint64(*worlds) {
		t.Run(fmt.Sprintf("a leader is cut off, seed %d", seed), func(t *testing.T) {
			w := newRing(t, 900+seed, 3)
			publishedOnce(t, w, 0.9, func(i int) {
				if i%600 == 300 {
					w.Split(w.Leader(0))
				}
				if i%600 == 450 {
					w.Heal()
				}
			})
		})
		t.Run(fmt.Sprintf("nodes join the first one, seed %d", seed), func(t *testing.T) {
			w := newRing(t, 950+seed, 1)
			publishedOnce(t, w, 1, func(i int) {
				if i == 500 || i == 1500 {
					w.join()
				}
			})
		})
	}
}

// The leader publishes the events of a key, except those of commands on several tablets, which the coordinator publishes. A subscriber that
// keeps a copy of the keys must get them in the order of the changes all the same.
func TestEventsOfLeaderAndCoordinatorKeepTheirOrder(t *testing.T) {
	w := newRing(t, 960, 3)
	tab := slots.At(1).Tablet()
	for i := 2; w.Leader(tab) == w.Leader(0); i++ {
		tab = slots.At(i).Tablet()
	}
	k, other := key(tab), key(0)
	var events strings.Builder
	w.PublishLag, w.OnPublish = 50*time.Millisecond, func(m pubsub.Message) {
		if strings.HasSuffix(string(m.Channel), ":"+k) {
			events.WriteString(string(m.Payload) + " ")
		}
	}
	w.change(w.nodes[0], registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{"notify-keyspace-events": "KA"}}})
	w.run(time.Second)
	const rounds = 20
	for range rounds {
		set := w.nodes[0].Plan([][]string{{"SET", k, "v"}})
		set.Send() // its reply waits for the event, but another client need not
		w.until(time.Second, "the key", func() bool { return w.Leader(tab).Core().Replica(tab).Keys() == 1 })
		del := w.nodes[0].Plan([][]string{{"DEL", k, other}})
		del.Send()
		w.until(time.Second, "the replies", func() bool { return set.Over() && del.Over() })
	}
	if w.run(time.Second); events.String() != strings.Repeat("set del ", rounds) {
		t.Errorf("the events of a key overtake each other: %s", events.String())
	}
}

// The same holds for the messages of scripts.
func TestMessagesOfLeaderAndCoordinatorKeepTheirOrder(t *testing.T) {
	const rounds = 20
	const script = "redis.call('publish', 'numbers', redis.call('incr', KEYS[1])) if KEYS[2] then redis.call('incr', KEYS[2]) end"
	w := newRing(t, 960, 3)
	tab := slots.At(1).Tablet()
	for i := 2; w.Leader(tab) == w.Leader(0); i++ {
		tab = slots.At(i).Tablet()
	}
	var got, want []string
	w.PublishLag, w.OnPublish = 100*time.Millisecond, func(m pubsub.Message) { got = append(got, string(m.Payload)) }
	for i := range rounds {
		alone := w.Leader(tab).Plan([][]string{{"EVAL", script, "1", key(tab)}})
		alone.Send()
		w.run(time.Millisecond)
		across := w.nodes[0].Coordinate(line("EVAL", script, "2", key(tab), key(0)))
		w.until(time.Second, "the replies", func() bool { return alone.Over() && across.Over() })
		want = append(want, fmt.Sprint(2*i+1), fmt.Sprint(2*i+2))
	}
	if w.run(time.Second); !slices.Equal(got, want) {
		t.Errorf("the messages about a key overtake each other: %v", got)
	}
}

// A node that stops hands its tablets over while its last messages are still on their way. Those of the next leader must come later, or
// Centrifugo drops its subscribers at each step of an upgrade.
func TestMessagesKeepTheirOrderInAHandover(t *testing.T) {
	const writes = 40
	const script = "redis.call('publish', 'numbers', redis.call('incr', KEYS[1]))"
	for seed := range uint64(8) {
		cfg := sim.Config{Seed: 970 + seed}
		if seed >= 4 {
			cfg.Format = 5 // there the next leader does not repeat the messages of the last one
		}
		w := newCluster(t, cfg, 3)
		old := w.Leader(0)
		via := w.nodes[(slices.Index(w.nodes, old)+1)%3]
		var got, want []string
		w.PublishLag, w.OnPublish = 600*time.Millisecond, func(m pubsub.Message) { got = append(got, string(m.Payload)) }
		for i := range writes {
			if i == 10 {
				w.PublishLag = time.Millisecond // for the next leader; the messages of the old one wait already
				old.Do(func(c *core.Core) { c.HandOver() })
			}
			if seed%2 == 0 {
				via.Ask("EVAL", script, "1", key(0))
			} else { // the coordinator publishes
				via.Coordinate(line("EVAL", script+" redis.call('incr', KEYS[2])", "2", key(tabletSlots), key(2*tabletSlots)))
			}
			want = append(want, fmt.Sprint(i+1))
			w.run(2 * time.Millisecond)
		}
		if w.run(3 * time.Second); w.Leader(0) == old || !slices.Equal(got, want) {
			t.Errorf("%s has handed over to %s, and the messages are %v", old.Name(), w.Leader(0).Name(), got)
		}
	}
}

// A client writes a key and then publishes, or writes in another tablet. As with Redis, the event of the first write must come first.
func TestAWriteRepliesAfterItsEvents(t *testing.T) {
	w := newRing(t, 961, 3)
	events := 0
	w.PublishLag, w.OnPublish = 50*time.Millisecond, func(pubsub.Message) { events++ }
	w.change(w.nodes[0], registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{"notify-keyspace-events": "K$"}}})
	w.run(time.Second)
	for i := range 20 {
		call := w.nodes[i%3].Ask("SET", key(slots.At(i%slots.Len()).Tablet()), "v")
		w.until(time.Second, "the reply", call.Over)
		if !call.OK() || events != i+1 {
			t.Fatalf("write %d has the reply %q after %d events", i+1, call.Reply(), events)
		}
	}
}

// A far subscriber to the events of some keys must not slow down the writes to others.
func TestAWriteWithoutEventsDoesNotWait(t *testing.T) {
	w := newRing(t, 961, 3)
	w.change(w.nodes[0], registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{"notify-keyspace-events": "El"}}})
	w.run(time.Second)
	w.PublishLag = time.Hour
	push := w.nodes[0].Ask("RPUSH", "{"+key(0)+"}list", "v")
	w.run(50 * time.Millisecond)
	alone, across := w.nodes[0].Ask("INCR", key(0)), w.nodes[0].Coordinate(line("MSET", key(0), "1", key(tabletSlots), "1"))
	if w.run(300 * time.Millisecond); push.Over() || !alone.OK() || !across.OK() {
		t.Errorf("the write with an event has the reply %q, and the others %q and %q", push.Reply(), alone.Reply(), across.Reply())
	}
}

// The replicas of a write are counted when it is applied, whatever happens while its reply waits for the events.
func TestLateEventsDoNotUndoTheCountOfReplicas(t *testing.T) {
	for seed := range uint64(6) {
		w := newRing(t, 962+seed, 3)
		w.PublishLag, w.OnPublish = 3*time.Second, func(pubsub.Message) {}
		w.change(w.nodes[0], registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{"notify-keyspace-events": "K$"}}})
		w.run(time.Second)
		leader, others := w.nodesOf(0)
		call := leader.AskCopies(3, []string{"SET", key(0), "v"})
		w.run(100 * time.Millisecond)
		if seed%2 == 0 {
			w.Split(leader)
		} else {
			others[0].Kill()
			leader.Ask("SET", key(0), "w")
		}
		if w.until(10*time.Second, "the reply", call.Over); call.Reply() != "+OK\r\n" {
			t.Errorf("seed %d: a write that all replicas have answers %q", seed, call.Reply())
		}
	}
}

// publishedOnce writes keys of one tablet through all nodes and counts the events. A share of them at least must be published.
// meanwhile is called before each write.
func publishedOnce(t *testing.T, w *world, share float64, meanwhile func(i int)) {
	events := map[string]int{}
	w.OnPublish = func(m pubsub.Message) {
		if string(m.Payload) != "set" {
			t.Fatalf("unexpected message %q on %q", m.Payload, m.Channel)
		}
		events[string(m.Channel)]++
	}
	w.change(w.nodes[0], registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{"notify-keyspace-events": "K$"}}})
	w.run(time.Second)
	var calls []*sim.Call
	for i := range 3000 {
		meanwhile(i)
		calls = append(calls, w.nodes[i%len(w.nodes)].Ask("SET", fmt.Sprintf("{%s}%d", key(0), i), "v"))
		w.run(2 * time.Millisecond)
	}
	w.Heal()
	w.answered(20*time.Second, calls...)
	w.settled(time.Minute)
	published, stored := 0, 0
	for i, call := range calls {
		name := fmt.Sprintf("{%s}%d", key(0), i)
		n := events[fmt.Sprintf("__keyspace@%d__:%s", sim.DatabaseOf(name), name)]
		if n > 1 {
			t.Errorf("%d events of write %d", n, i)
		}
		if call.OK() {
			stored, published = stored+1, published+n
		}
	}
	if stored < len(calls)/2 || float64(published) < share*float64(stored) {
		t.Errorf("%d writes have %d events", stored, published)
	}
}
