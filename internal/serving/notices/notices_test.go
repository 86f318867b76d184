package notices

import (
	"reflect"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// A large write must not empty the caches of all clients.
func TestChangedKeysAreNamedUpToTheirBounds(t *testing.T) {
	for _, c := range []struct{ keys, size, named int }{{100_000, 8, 100_000}, {100_001, 8, 0}, {128, 64 << 10, 128}, {129, 64 << 10, 0}} {
		var n Notices
		n.Watch(true)
		name := make([]byte, c.size)
		for range c.keys {
			n.Changed.Note(pubsub.ChangedKey{Name: name})
		}
		n.PublishChanges()
		named := 0
		for i, m := range n.Published().Messages {
			changed, _ := m.ChangedKeys()
			if named += len(changed.Keys); changed.All != (c.named == 0) || changed.Number != uint64(i+1) {
				t.Fatalf("%+v: message %d has the number %d, all %t", c, i, changed.Number, changed.All)
			}
		}
		if named != c.named {
			t.Errorf("%+v: %d keys are named", c, named)
		}
	}
}

// A follower keeps the messages of unanswered writes within its bounds, and knows how many it lacks.
func TestKeptMessagesAreBounded(t *testing.T) {
	for _, c := range []struct{ size, open, kept uint64 }{{1, 3, 3}, {1, 2000, maxKeptWrites}, {1 << 20, 20, 7}} {
		var k kept
		e := tablet.EntryEvents{Slots: slot.All, Repeatable: true, Events: statemachine.Events{eval.NewMessage("publish", nil, make([]byte, c.size))}}
		for i := range uint64(2000) {
			e.ID = statemachine.RequestID{Node: ident.NodeID{1}, Number: c.open + i, Low: i + 1}
			k.add(0, &e, stampOf(&e))
		}
		kept, omitted := 0, 0
		for _, w := range k.writes[0] {
			kept, omitted = kept+len(w.messages), omitted+w.omitted
		}
		if kept != int(c.kept) || kept+omitted != int(c.open) || k.bytes > maxKept {
			t.Errorf("%+v: %d are kept in %d bytes, and %d omitted", c, kept, k.bytes, omitted)
		}
	}
}

func FuzzBatch(f *testing.F) {
	f.Add(EncodeBatch(&pubsub.Stamp{Term: 1}, statemachine.Events{eval.NewMessage("publish", []byte("a"), []byte("b"))}))
	f.Fuzz(func(t *testing.T, b []byte) {
		messages, _ := decodeBatch(b[:min(len(b), maxBatch/messageBytes)])
		if again, omitted := decodeBatch(EncodeBatch(new(pubsub.Stamp), messages)); omitted > 0 || !reflect.DeepEqual(again, messages) {
			t.Errorf("%v is read again as %v", messages, again)
		}
	})
}
