package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/registry"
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
