package pubsub

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
)

// No message comes twice or after a later one about its keys, and none is dropped without need.
func TestSeenAdmitsEachMessageOnceAndInOrder(t *testing.T) {
	whole, upper := slot.Range{End: 100}, slot.Range{First: 50, End: 100}
	first := Stamp{Place: Place{whole, 10}, Term: 2, Ordinal: 1, Time: 1000, Unlocked: 10}
	batch := func(prepared uint64) Stamp {
		return Stamp{Place: Place{Index: 1}, Term: 1, Time: 1000, Prepared: []Place{{whole, prepared}}}
	}
	again := func(s Stamp) Stamp {
		s.Again, s.Age = true, time.Second
		return s
	}
	for name, c := range map[string]struct {
		seen, next Stamp
		want       bool
	}{
		"a repetition":                    {first, again(first), false},
		"the original after that":         {again(first), first, false},
		"the rest of an entry":            {first, again(Stamp{Place: first.Place, Term: 2, Ordinal: 2, Time: 1000}), true},
		"an earlier entry":                {first, again(Stamp{Place: Place{whole, 9}, Term: 2, Time: 1000}), false},
		"a log that was set back":         {first, Stamp{Place: Place{whole, 5}, Term: 1, Time: 2000}, true},
		"a time that was set back":        {first, Stamp{Place: Place{whole, 11}, Term: 2, Time: 500}, true},
		"the upper half after a split":    {first, again(Stamp{Place: Place{upper, 1}, Term: 1}), true},
		"the whole tablet after its half": {Stamp{Place: Place{upper, 1}, Term: 1}, again(first), false},
		"an entry after a later batch":    {batch(11), again(first), false},
		"an entry after an earlier batch": {batch(9), again(first), true},
		"a batch after a later entry":     {first, again(batch(8)), false},
		"a batch after an earlier entry":  {first, again(batch(11)), true},
	} {
		r := codec.NewReader(c.next.Append(nil))
		if decoded := DecodeStamp(&r); !r.Done() || !reflect.DeepEqual(*decoded, c.next) {
			t.Errorf("%s: %+v is read as %+v", name, c.next, decoded)
		}
		var x Seen
		if !x.Admit(&c.seen) || x.Admit(&c.next) != c.want {
			t.Errorf("%s: want admitted %t", name, c.want)
		}
	}
}

// A client of a dead node subscribes at another one. It must not get a message again, even if a clock is wrong or the message is slow.
func TestRepeatedMessagesSkipNewSubscriptions(t *testing.T) {
	written := time.UnixMilli(1 << 40)
	now := written.Add(2 * time.Second)
	for _, s := range []Stamp{
		{Time: written.UnixMilli(), Age: 2 * time.Second},
		{Time: written.Add(time.Hour).UnixMilli(), Age: 2 * time.Second},
		{Time: written.UnixMilli(), Age: time.Millisecond},
	} {
		if s.Reaches(written.Add(time.Millisecond), now) || !s.Reaches(written.Add(-time.Second), now) {
			t.Errorf("%+v does not reach exactly the older subscription", s)
		}
	}
}

// A node that was out of reach hears the next leader before the old one. Its operator sees each lost message, and no duplicate as lost.
func TestOvertakenMessagesAreCounted(t *testing.T) {
	var x Seen
	admit := func(term, index uint64, again bool) bool {
		return x.Admit(&Stamp{Place: Place{slot.All, index}, Term: term, Ordinal: 1, Again: again})
	}
	if !admit(2, 10, false) || !admit(2, 13, true) || !admit(3, 20, false) {
		t.Fatal("messages in their order are dropped")
	}
	for i := range uint64(10) {
		if admit(2, 10+i%5, true) {
			t.Errorf("the message of entry %d is delivered late", 10+i%5)
		}
	}
	if x.Overtaken != 3 {
		t.Errorf("%d messages count as lost, want those of the entries 11, 12 and 14", x.Overtaken)
	}
}

// The stamp of a batch on many tablets is far longer than a short message. If the window left it out, Raft messages would wait behind
// the stamps, and the receiver would drop messages.
func TestStampsCountForTheWindow(t *testing.T) {
	w := connected(t, 2)
	w.subscribe(w.nodes[1], Topic{Channel, "a"})
	w.settle()
	stamp := &Stamp{Prepared: slices.Repeat([]Place{{slot.Range{First: 1000, End: 2000}, 1 << 30}}, 1000)}
	for range 300 {
		w.do(w.nodes[0], func() { w.nodes[0].hub.Publish(&Publication{Message: Message{Channel: []byte("a"), Stamp: stamp}}) })
	}
	if size := len(slices.Concat(w.links[[2]int{0, 1}].frames...)); size < window/2 || size > window {
		t.Errorf("%d bytes are on their way", size)
	}
}
