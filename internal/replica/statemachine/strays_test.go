package statemachine

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"pgregory.net/rapid"
)

// strayKeys are keys in both halves of the slots.
var strayKeys = func() (keys []string) {
	for i := 0; len(keys) < 6; i++ {
		k := fmt.Sprint("k", i)
		if (slot.Of([]byte(k)) < slot.Count/2) == (len(keys)%2 == 0) {
			keys = append(keys, k)
		}
	}
	return keys
}()

// drawCollectionWrite draws a command on collections, most of them large.
func drawCollectionWrite(t *rapid.T) []string {
	k := rapid.SampledFrom(strayKeys).Draw(t, "key")
	first := rapid.IntRange(0, 300).Draw(t, "first")
	many := func(args []string, each func(i int) []string) []string {
		for i := range rapid.SampledFrom([]int{1, 3, 150}).Draw(t, "elements") {
			args = append(args, each(first+i)...)
		}
		return args
	}
	n := func(i int) string { return fmt.Sprint("element", i) }
	switch rapid.IntRange(0, 17).Draw(t, "command") {
	case 0, 1:
		return many([]string{"HSET", k}, func(i int) []string { return []string{n(i), fmt.Sprint(i, first)} })
	case 2:
		return many([]string{"HDEL", k}, func(i int) []string { return []string{n(i)} })
	case 3, 4:
		return many([]string{"ZADD", k}, func(i int) []string { return []string{fmt.Sprint(i % 50), n(i)} })
	case 5:
		return []string{"ZREMRANGEBYRANK", k, fmt.Sprint(first / 2), fmt.Sprint(first/2 + 20)}
	case 6, 7:
		return many([]string{"RPUSH", k}, func(i int) []string { return []string{n(i)} })
	case 8:
		return []string{"LTRIM", k, fmt.Sprint(first / 10), "-2"}
	case 9:
		return []string{"COPY", k, rapid.SampledFrom(strayKeys).Draw(t, "copy"), "REPLACE"}
	case 10:
		return []string{"DEL", k}
	case 11:
		return []string{"ZRANGE", k, "0", "-1", "REV", "WITHSCORES"}
	case 12:
		return []string{"LRANGE", k, fmt.Sprint(first), "-1"}
	case 13:
		return []string{"HGETALL", k}
	}
	return []string{"RENAME", k, rapid.SampledFrom(strayKeys).Draw(t, "name")}
}

// Renamed collections can be used while their elements are moved, and change in the same way as without a move. Afterwards the
// tablet can be split, and no element stays behind.
func TestRenamedCollectionsAreMoved(t *testing.T) {
	short.AllCases(t)
	moves, splits := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		moved, stays := newPart(t), newPart(t)
		move := func() {
			moved.applier.maxMoved = rapid.IntRange(1, 20_000).Draw(t, "limit")
			moved.apply(Entry{Kind: MoveElements})
		}
		for number := range uint64(rapid.IntRange(1, 60).Draw(t, "writes")) {
			w := write{number: number, commands: []request.Command{words(drawCollectionWrite(t)...)}}
			want, got := stays.apply(w.entry(someTime)), moved.apply(w.entry(someTime))
			if !equal(got.Replies, want.Replies) {
				t.Fatalf("%.60q: %.300q, want %.300q", w.commands[0].Args, got.Replies, want.Replies)
			}
			if rapid.IntRange(0, 3).Draw(t, "flush") == 0 {
				moved.flush()
			}
			if rapid.Bool().Draw(t, "move") {
				move()
				moves++
			}
		}
		moved.prepare()
		moved.flush()
		for {
			more, err := HasStrays(moved.store, SlotsOf(moved.machine))
			if err != nil {
				t.Fatal(err)
			}
			if !more {
				break
			}
			move()
			moved.flush()
		}
		moved.mustCount()
		upper := moved.split(moved.count())
		if upper == nil {
			t.Fatal("the tablet was not split")
		}
		splits++
		moved.mustCount()
		upper.mustCount()
		moved.mustOwnElements()
		upper.mustOwnElements()
		stays.flush()
		for _, k := range strayKeys {
			p := moved
			if !SlotsOf(p.machine).Contains(slot.Of([]byte(k))) {
				p = upper
			}
			for _, read := range [][]string{{"DUMP", k}, {"OBJECT", "ENCODING", k}} {
				commands := []request.Command{words(read...)}
				want, _ := stays.machine.Read(&ReadContext{State: stays.store, Time: someTime}, commands, nil)
				got, _ := p.machine.Read(&ReadContext{State: p.store, Time: someTime}, commands, nil)
				if !equal(got, want) {
					t.Fatalf("%q after the split: %.300q, want %.300q", read, got, want)
				}
			}
		}
	})
	if moves < 10 || splits < 10 {
		t.Errorf("%d moves, %d splits: the test checks too little", moves, splits)
	}
}

// mustOwnElements fails if an element belongs to no collection of its slot.
func (p *part) mustOwnElements() {
	p.t.Helper()
	slots := SlotsOf(p.machine)
	var owned [][]byte
	lower, upper := record.Range(record.Head, 0, slots.First, slots.End-1)
	err := p.store.Scan(lower, upper, func(stored, value []byte) bool {
		r, err := record.Decode(stored, value)
		if err != nil || !r.Elements.InSlot(record.SlotOf(stored)) {
			p.t.Fatalf("%q has elements in slot %d: %v", stored, r.Elements.Slot, err)
		}
		if r.Elements.Number > 0 {
			owned = append(owned, record.AppendElements(nil, 0, r.Elements.Slot, r.Elements.Number))
		}
		return true
	})
	if err != nil {
		p.t.Fatal(err)
	}
	lower, upper = record.Range(record.Element, 0, slots.First, slots.End-1)
	err = p.store.Scan(lower, upper, func(stored, _ []byte) bool {
		for _, o := range owned {
			if bytes.HasPrefix(stored, o) {
				return true
			}
		}
		p.t.Fatalf("tablet %d: the element %q belongs to no collection", p.tablet, stored)
		return false
	})
	if err != nil {
		p.t.Fatal(err)
	}
}
