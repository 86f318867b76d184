package pubsub

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
)

func (w *world) raise(n *node) { w.do(n, func() { n.hub.Format(format.Newest) }) }

// With xxh3, the seed alone gives each of these channels the hash of a neighbouring shard channel.
func TestChannelsAndShardChannelsAreCountedApart(t *testing.T) {
	for subscribed, other := range map[Kind]Kind{Channel: Shard, Shard: Channel} {
		w := newWorld(t, 2)
		w.connect(0, 1)
		for _, n := range w.nodes {
			for i := range 8 {
				if i == 4 { // the first subscriptions are older than the raise
					w.raise(n)
				}
				w.subscribe(n, Topic{subscribed, fmt.Sprint("ch", i)})
			}
		}
		w.settle()
		for i := range 8 {
			for kind, want := range map[Kind]int{subscribed: 2, other: 0} {
				if got := w.nodes[0].hub.Receivers(kind, fmt.Append(nil, "ch", i), nil, new(1000)); got != want {
					t.Errorf("ch%d of kind %d has %d receivers, want %d", i, kind, got, want)
				}
			}
		}
	}
}

// Before the raise, an old hash ends with its last subscription.
func TestOldHashesEndWithTheirSubscriptions(t *testing.T) {
	h, topics := New(id(0)), []Topic{{Shard, "news"}}
	if _, err := h.Subscribe(append(topics, topics...)); err != nil {
		t.Fatal(err)
	}
	for clients, hashes := range slices.Backward([]int{0, 2}) {
		h.Unsubscribe(topics)
		if got := h.Receivers(Shard, []byte("news"), nil, new(1000)); len(h.own.channels.list) != hashes || got != clients {
			t.Fatalf("%d hashes are announced for %d clients, want %d for %d", len(h.own.channels.list), got, hashes, clients)
		}
	}
}
