package pubsub

import (
	"reflect"
	"testing"
)

func TestChangedKeysAreReadAgain(t *testing.T) {
	for _, c := range []ChangedKeys{
		{Origin: 1 << 63, Number: 1, Keys: []ChangedKey{{[]byte("a"), 1 << 63}, {[]byte{}, 0}, {[]byte("key\x00"), 5}}}, {Number: 300, All: true}, {Number: 2},
	} {
		m := c.Message()
		if got, ok := m.ChangedKeys(); !ok || !reflect.DeepEqual(got, c) {
			t.Errorf("%+v is read as %+v, %t", c, got, ok)
		}
	}
	other := Message{Kind: Shard, Channel: []byte("other")}
	if _, ok := other.ChangedKeys(); ok {
		t.Error("another message is taken for changed keys")
	}
}

// After a damaged message any key may have changed.
func FuzzChangedKeys(f *testing.F) {
	c := ChangedKeys{Origin: 5, Number: 6, Keys: []ChangedKey{{[]byte("a"), 7}, {[]byte("b"), 8}}}
	f.Add(c.Message().Payload)
	f.Add([]byte{1, 2, 1})
	f.Add([]byte{1, 2, 0, 200, 1, 'x'})
	f.Fuzz(func(t *testing.T, payload []byte) {
		m := Message{Kind: CacheTopic.Kind, Channel: []byte(CacheTopic.Name), Payload: payload}
		got, ok := m.ChangedKeys()
		if !ok {
			t.Fatal("the message is not recognized")
		}
		if got.All {
			return
		}
		again := got.Message()
		if same, _ := again.ChangedKeys(); !reflect.DeepEqual(same, got) {
			t.Errorf("%+v is read again as %+v", got, same)
		}
	})
}

// Clients with caches must not keep old values because the message about the last change was lost, on its way to a slow node or in the
// queue for it.
func TestLostChangesHaveASubstitute(t *testing.T) {
	for name, lose := range map[string]func(w *world, publish func(name []byte)){
		"queue": func(_ *world, publish func([]byte)) {
			for range 2 * minQueue >> 20 {
				publish(make([]byte, 1<<20))
			}
		},
		"connection": func(w *world, publish func([]byte)) {
			publish([]byte("a"))
			w.links[[2]int{0, 1}].frames = nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := connected(t, 2)
			w.subscribe(w.nodes[1], CacheTopic)
			w.settle()
			published := uint64(0)
			lose(w, func(name []byte) {
				published++
				c := ChangedKeys{Origin: 7, Number: published, Keys: []ChangedKey{{Name: name}}}
				w.do(w.nodes[0], func() { w.nodes[0].hub.Publish(&Publication{Message: c.Message()}) })
			})
			var last ChangedKeys
			messages := 0
			for range 2 * answerWithin / tick {
				for w.transfer(0, 1) || w.transfer(1, 0) || len(w.nodes[1].arrived) > 0 {
					arrived := w.nodes[1].arrived
					w.nodes[1].arrived = nil
					for i := range arrived {
						last, _ = arrived[i].ChangedKeys()
						messages++
					}
					w.do(w.nodes[1], func() { w.nodes[1].hub.Delivered(arrived) })
				}
				w.tick()
			}
			if !last.All || last.Origin != 7 || last.Number != published {
				t.Errorf("after %d messages, the last of %d that arrived has the number %d, all %t", published, messages, last.Number, last.All)
			}
			if m := w.nodes[0].hub.Metrics(); m.Lost == 0 || m.Sent > published+1 {
				t.Errorf("%+v", m)
			}
		})
	}
}

// A node must not take the messages from before its subscription for lost ones.
func TestASubscriberLearnsOfEarlierChanges(t *testing.T) {
	w := connected(t, 2)
	c := ChangedKeys{Origin: 7, Number: 5}
	w.do(w.nodes[0], func() { w.nodes[0].hub.Publish(&Publication{Message: c.Message()}) })
	w.subscribe(w.nodes[1], CacheTopic)
	w.settle()
	if got := w.nodes[1].hub.Marks(); !reflect.DeepEqual(got, []Mark{{7, 5}}) {
		t.Errorf("the marks are %v", got)
	}
}
