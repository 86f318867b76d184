package pubsub

import (
	"testing"
)

// Messages pass a broken link in both directions, also after the first relay has gone. Without any way, they wait.
func TestMessagesTakeADetour(t *testing.T) {
	w := connected(t, 4)
	ends := w.nodes[:2]
	for _, n := range ends {
		w.subscribe(n, Topic{Pattern, "a*"})
	}
	w.settle()
	check := func(state string, want int64) {
		t.Helper()
		for _, n := range ends {
			w.settle()
			w.publish(n, Message{Channel: []byte("a")})
			w.settle()
			if got, lost := w.published[len(w.published)-1].pub.Clients, n.hub.Metrics().Lost; got != want || lost != 0 {
				t.Fatalf("%s: the message of node %d reaches %d clients, and %d are lost", state, n.index, got, lost)
			}
		}
	}
	loseRelay := func() {
		w.disconnect(1, int(ends[0].hub.peer(id(1)).detour.relay[0])-1)
		for range 3 * Patience / tick {
			w.tick()
			w.settle()
		}
	}
	w.disconnect(0, 1)
	check("a broken link", 1)
	w.connect(0, 1)
	check("a mended link", 1)
	w.disconnect(0, 1)
	w.settle()
	loseRelay()
	check("another relay", 1)
	loseRelay()
	check("no relay", 0)
}
