package command_test

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"pgregory.net/rapid"
)

// sequence draws a sequence of commands on values of one of the given groups; "" means strings.
func sequence(t *rapid.T, now int64, groups ...string) *gen.Sequence {
	group := rapid.SampledFrom(groups).Draw(t, "group")
	large := rapid.Bool().Draw(t, "large")
	return gen.New(gen.Config{Seed: rapid.Uint64().Draw(t, "seed"), Now: now, MaxValue: 4096, Group: group, Large: large})
}

var allGroups = gen.Groups()

const anHour = 3_600_000

// Replicas evaluate the same entries independently. A replica restored from a snapshot lacks expired keys that others
// still store. Neither may affect replies, or a change of leader would change them.
func TestReplicasStayTogether(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now := int64(1_700_000_000_000)
		commands := sequence(t, now, allGroups...)
		one := &memview.View{Time: now, Max: 4096}
		other := one.Restored()
		for range 200 {
			args := commands.Next()
			before := gen.Format(args)
			x, y := run(one, args), run(other, args)
			if x != y {
				t.Fatalf("%s: %q and %q", before, x, y)
			}
			if !oneReply([]byte(x)) {
				t.Fatalf("%s: %q is not one reply", before, x)
			}
			if gen.Format(args) != before {
				t.Fatalf("%s has changed its arguments", before)
			}
			switch rapid.IntRange(0, 20).Draw(t, "then") {
			case 5:
				mustAgree(t, one, other, before)
				other = other.Restored() // from a snapshot
			case 6:
				sweep(other, 3)
			case 7:
				one.Time += anHour
				other.Time = one.Time
			}
		}
		mustAgree(t, one, other, "the last command")
	})
}

func mustAgree(t *rapid.T, one, other *memview.View, after string) {
	t.Helper()
	if x, y := dump(one), dump(other); x != y {
		t.Fatalf("%s: the data has come apart:\n%s\n%s", after, x, y)
	}
}

// Reads do not go through the log; a read that changed data would make the replicas diverge.
func TestReadsChangeNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		commands := sequence(t, 1_000_000, allGroups...)
		v := &memview.View{Time: 1_000_000, Max: 4096}
		for range 200 {
			args := commands.Next()
			spec := command.Resolve(args)
			before := v.Changes
			run(v, args)
			if (spec == nil || !spec.IsWrite()) && v.Changes != before {
				t.Fatalf("%s has changed the data", gen.Format(args))
			}
		}
	})
}

// A value beyond the limit could neither be read by a client nor sent to a new replica.
func TestValuesStayWithinTheLimit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		commands := sequence(t, 1_000_000, "")
		v := &memview.View{Time: 1_000_000, Max: 4096}
		for range 200 {
			args := commands.Next()
			run(v, args)
			v.Scan(0, 0, func(_ uint16, _ uint64, key []byte, r record.Record) bool {
				// The session limits the values that clients send; INCRBYFLOAT writes at most 5 KiB.
				if len(r.Value) > 4096+1024 {
					t.Fatalf("%s: %d bytes at %q", gen.Format(args), len(r.Value), key)
				}
				return true
			})
		}
	})
}

// crowded is a View with colliding hashes, so that many keys share a cursor.
type crowded struct {
	memview.View
	bits uint
}

func (c *crowded) place(key []byte) (uint16, uint64) {
	h := record.HashOf(key)
	return uint16(h % 3), h << (64 - c.bits) // the low bits, moved above the 14 bits that a cursor omits
}

func (c *crowded) Scan(s uint16, hash uint64, fn func(uint16, uint64, []byte, record.Record) bool) {
	type item struct {
		slot uint16
		hash uint64
		key  []byte
		rec  record.Record
	}
	var items []item
	c.View.Scan(0, 0, func(_ uint16, _ uint64, key []byte, r record.Record) bool {
		at, h := c.place(key)
		if at > s || at == s && h >= hash {
			items = append(items, item{at, h, key, r})
		}
		return true
	})
	slices.SortFunc(items, func(a, b item) int {
		switch {
		case a.slot != b.slot:
			return int(a.slot) - int(b.slot)
		case a.hash != b.hash:
			if a.hash < b.hash {
				return -1
			}
			return 1
		}
		return bytes.Compare(a.key, b.key)
	})
	for _, i := range items {
		if !fn(i.slot, i.hash, i.key, i.rec) {
			return
		}
	}
}

// A scan must return every key that exists throughout, or backups made with it would be incomplete. This holds during
// concurrent changes, for a COUNT that varies between calls, and for keys that share a cursor.
func TestScanReturnsWhatWasThereThroughout(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v := &crowded{bits: uint(rapid.IntRange(0, 6).Draw(t, "bits"))}
		v.Time = 1000
		name := func(i int) []byte { return strconv.AppendInt([]byte("k"), int64(i), 10) }
		n := rapid.IntRange(0, 60).Draw(t, "keys")
		for i := range n {
			r := record.Record{Kind: record.String}
			if i%5 == 4 {
				r.ExpireAt = 500 // expired but still stored
			}
			v.Put(name(i), r)
		}
		touched := map[string]bool{}
		found := map[string]int{}
		o := eval.ScanOptions{Count: 1}
		for calls := 0; ; calls++ {
			if calls > 200 {
				t.Fatal("the scan does not end")
			}
			o.Count = rapid.Int64Range(1, 9).Draw(t, "count")
			next, keys, err := command.ParseScanReply(evaluate(v, o.Command(), nil))
			if err != nil {
				t.Fatal(err)
			}
			for _, k := range keys {
				found[string(k)]++
			}
			if next == 0 {
				break
			}
			if next <= o.Cursor {
				t.Fatalf("the cursor goes from %d to %d", o.Cursor, next)
			}
			o.Cursor = next
			k := name(rapid.IntRange(0, 80).Draw(t, "other"))
			touched[string(k)] = true
			if rapid.Bool().Draw(t, "put") {
				v.Put(k, record.Record{Kind: record.String})
			} else {
				v.Delete(k)
			}
		}
		for i := range n {
			k := string(name(i))
			switch {
			case touched[k]:
			case i%5 == 4 && found[k] > 0:
				t.Fatalf("%s has expired and was returned", k)
			case i%5 != 4 && found[k] != 1:
				t.Fatalf("%s was there throughout and was returned %d times", k, found[k])
			}
		}
	})
}

// One call on a large tablet must not delay other requests, so it examines a bounded number of keys and bytes.
func TestScanIsBounded(t *testing.T) {
	v := &memview.View{}
	for i := range 3 * eval.ScanBound {
		v.Put(strconv.AppendInt(nil, int64(i), 10), record.Record{Kind: record.String})
	}
	seen := 0
	counting := scanCounter{v, &seen}
	reply := evaluate(counting, words("_scan 0 count 1000000000 match nothing"), nil)
	if next, keys, err := command.ParseScanReply(reply); err != nil || next == 0 || len(keys) != 0 {
		t.Errorf("next %d, %d keys, %v", next, len(keys), err)
	}
	if seen > eval.ScanBound+1 {
		t.Errorf("one call has looked at %d keys", seen)
	}

	long := &memview.View{}
	for i := range 64 {
		long.Put(strconv.AppendInt(bytes.Repeat([]byte("x"), 100_000), int64(i), 10), record.Record{Kind: record.String})
	}
	if reply := evaluate(long, words("_scan 0 count 1000"), nil); len(reply) > eval.ScanBytes+200_000 {
		t.Errorf("one call has answered %d bytes", len(reply))
	}
}

// Costly patterns and long values also end a call early, because the tablet's node does nothing else meanwhile.
func TestScanIsDoneInPieces(t *testing.T) {
	short.Skip(t, short.Size)
	keys, values := &memview.View{}, &memview.View{}
	for i := range 1000 {
		keys.Put(strconv.AppendInt(bytes.Repeat([]byte("a"), 1000), int64(i), 10), record.Record{Kind: record.String})
		values.Put(strconv.AppendInt(nil, int64(i), 10), record.Record{Kind: record.String, Value: make([]byte, 1<<20)})
	}
	pattern := "*" + strings.Repeat("a", eval.MaxPattern-2) + "b"
	for name, c := range map[string]struct {
		view *memview.View
		args [][]byte
		most int // maximum number of keys per call
	}{
		"a costly pattern": {keys, words("_scan 0 count 1000 match " + pattern), 40},
		"long values":      {values, words("_scan 0 count 1000 match nothing"), 20},
	} {
		seen, pieces := 0, 0
		for next := uint64(0); next != 0 || pieces == 0; pieces++ {
			before := seen
			c.args[1] = strconv.AppendUint(nil, next, 10)
			reply := evaluate(scanCounter{c.view, &seen}, c.args, nil)
			var err error
			if next, _, err = command.ParseScanReply(reply); err != nil {
				t.Fatal(err)
			}
			if seen-before > c.most {
				t.Fatalf("%s: one piece has looked at %d keys", name, seen-before)
			}
		}
		if seen < 1000 {
			t.Errorf("%s: %d keys seen", name, seen)
		}
	}
}

// Long patterns are refused, because every node compares the pattern with every key.
func TestLongPatternsAreRefused(t *testing.T) {
	long := strings.Repeat("x", eval.MaxPattern)
	if _, problem := eval.ParseScan(words("scan 0 match " + long)); problem != "" {
		t.Error(problem)
	}
	_, problem := eval.ParseScan(words("scan 0 match " + long + "x"))
	if want := "ERR the pattern has 1025 bytes; at most 1024 are allowed"; problem != want {
		t.Errorf("%q, want %q", problem, want)
	}
}

type scanCounter struct {
	*memview.View
	seen *int
}

func (c scanCounter) Scan(s uint16, hash uint64, fn func(uint16, uint64, []byte, record.Record) bool) {
	c.View.Scan(s, hash, func(s uint16, h uint64, key []byte, r record.Record) bool {
		*c.seen++
		return fn(s, h, key, r)
	})
}

// Cursors have the same order as keys in the store, so a scan can continue after the tablet has moved to another node.
func TestCursorsOrderAsTheStoreDoes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		place := func(label string) (uint16, uint64) {
			return rapid.Uint16Range(0, 16383).Draw(t, label), rapid.Uint64().Draw(t, label)
		}
		s1, h1 := place("a")
		s2, h2 := place("b")
		c1, c2 := command.Cursor(s1, h1), command.Cursor(s2, h2)
		if stored := bytes.Compare(record.AppendPosition(nil, 0, s1, h1), record.AppendPosition(nil, 0, s2, h2)); (stored < 0 && c1 > c2) || (stored > 0 && c1 < c2) {
			t.Fatalf("cursors %d and %d are not in the order of their positions", c1, c2)
		}
		s, h := command.ParseCursor(c1)
		if s != s1 || h > h1 || h1-h >= 1<<25 || command.Cursor(s, h) != c1 {
			t.Fatalf("cursor %d of (%d, %d) stands for (%d, %d)", c1, s1, h1, s, h)
		}
	})
}

// The in-memory View is the reference for other Views, so it is itself compared with a map and a sorted list.
func TestMemviewIsAnOrderedMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v, model := &memview.View{Time: 100}, map[string]int64{}
		keys := rapid.SampledFrom([]string{"", "a", "b", "c", "{a}", "{a}1", "{a}2", "{b}1"})
		for range 30 {
			key := keys.Draw(t, "key")
			switch rapid.IntRange(0, 20).Draw(t, "what") {
			case 0:
				v.Clear()
				clear(model)
			case 1, 2, 3:
				v.Delete([]byte(key))
				delete(model, key)
			case 4, 5, 6:
				sweep(v, 100)
				for key, at := range model {
					if at != 0 && at <= v.Time {
						delete(model, key)
					}
				}
			case 7:
				v.Time += 10
			default:
				at := rapid.SampledFrom([]int64{0, v.Time - 1, v.Time, v.Time + 1, v.Time + 15}).Draw(t, "expiry")
				v.Put([]byte(key), record.Record{Kind: record.String, ExpireAt: at})
				model[key] = at
			}
			at, stored := model[key]
			if r, ok := v.Get([]byte(key)); ok != (stored && (at == 0 || at > v.Time)) || ok && r.ExpireAt != at {
				t.Fatalf("at %d, %q (stored: %v, until %d) is %v, %v", v.Time, key, stored, at, r, ok)
			}
			if v.Len() != int64(len(model)) {
				t.Fatalf("%d keys instead of %d", v.Len(), len(model))
			}
			from := slot.Of([]byte(keys.Draw(t, "from")))
			var want, got [][]byte
			for key := range model {
				if slot.Of([]byte(key)) >= from {
					want = append(want, []byte(key))
				}
			}
			slices.SortFunc(want, func(a, b []byte) int {
				return cmp.Or(cmp.Compare(slot.Of(a), slot.Of(b)), cmp.Compare(record.HashOf(a), record.HashOf(b)), bytes.Compare(a, b))
			})
			v.Scan(from, 0, func(s uint16, hash uint64, key []byte, r record.Record) bool {
				if s != slot.Of(key) || hash != record.HashOf(key) || r.ExpireAt != model[string(key)] {
					t.Fatalf("%q is shown at (%d, %d), until %d", key, s, hash, r.ExpireAt)
				}
				got = append(got, key)
				return true
			})
			if !slices.EqualFunc(got, want, bytes.Equal) {
				t.Fatalf("from slot %d on there are %q instead of %q", from, got, want)
			}
		}
	})
}
