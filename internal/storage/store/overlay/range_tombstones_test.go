package overlay

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
	"pgregory.net/rapid"
)

// A scan visits only the range tombstones near it, and deleting the same range repeatedly takes no more memory. So a
// node stays fast after it has received the snapshots of thousands of tablets.
func TestClearedRangesDoNotAddUp(t *testing.T) {
	l := &memtable{}
	wipe := func(at int, write uint64) {
		l.apply([]kv.Op{{Kind: kv.DeleteRange, Key: fmt.Appendf(nil, "%04d", at), Value: fmt.Appendf(nil, "%04d~", at)}}, write, 0)
	}
	for i := range 1000 {
		wipe(i, uint64(2*i+1))
		wipe(i, uint64(2*i+2))
	}
	if n := l.tombstones.spans.Len(); n != 1000 {
		t.Errorf("%d ranges are remembered, want 1000", n)
	}
	c := (&View{tables: memtables{l}, number: now}).Between(memkey.Ascending, []byte("0500"), []byte("0502"))
	if n := len(c.cursors[0].ranges); n != 2 {
		t.Errorf("a scan looks at %d ranges, want 2", n)
	}
	for at, want := range map[string]bool{"0500": true, "0501x": true, "0502": false} {
		if c.Hides([]byte(at)) != want {
			t.Errorf("key %s is hidden: %t", at, !want)
		}
	}
	l.apply([]kv.Op{{Kind: kv.DeleteRange, Key: []byte("0001"), Value: []byte("0998")}}, 3000, 0)
	if n := l.tombstones.spans.Len(); n != 3 {
		t.Errorf("%d ranges are remembered after most were cleared in one, want 3", n)
	}
}

// For any ranges in any order, a reader at any version that may still be read gets the same result as from a plain list
// of all ranges. The stored ranges are ordered, do not overlap, and add up to the size that the memtable counts. An
// error here would bring deleted keys back, or lose others.
func TestClearedRangesModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		var c rangeTombstones
		var all []memkey.Range
		var snapshots []uint64
		var bytes int64
		bound := func() string { return rapid.StringOfN(rapid.RuneFrom([]rune("abc")), 0, 3, -1).Draw(rt, "bound") }
		for write := uint64(1); write <= 30; write++ {
			switch rapid.IntRange(0, 5).Draw(rt, "do") {
			case 0:
				snapshots = append(snapshots, write-1)
			case 1:
				if n := len(snapshots); n > 0 {
					i := rapid.IntRange(0, n-1).Draw(rt, "closed")
					snapshots = append(snapshots[:i], snapshots[i+1:]...)
				}
			default:
				r := memkey.Range{Lower: bound(), Upper: bound(), Write: write}
				if r.Lower >= r.Upper {
					continue
				}
				newest := uint64(0)
				for _, s := range snapshots {
					newest = max(newest, s)
				}
				bytes += c.add(r, newest)
				all = append(all, r)
			}
			for _, number := range append(snapshots, write, now) {
				compareCleared(rt, &c, all, number)
			}
			checkSpans(rt, &c, bytes)
		}
	})
}

// compareCleared compares the results for single keys and for a range, at one version.
func compareCleared(rt *rapid.T, c *rangeTombstones, all []memkey.Range, number uint64) {
	ranges := c.between("ab", "bc", true, number)
	for _, key := range []string{"", "a", "aa", "aab", "ab", "abb", "ac", "b", "ba", "bab", "bb", "bbc", "bc", "bcc", "c", "cb", "ccc"} {
		want := false
		for _, r := range all {
			want = want || r.Write <= number && key >= r.Lower && key < r.Upper
		}
		if got := c.covers([]byte(key), number); got != want {
			rt.Fatalf("%q as of %d: cleared %t, want %t", key, number, got, want)
		}
		if key >= "ab" && key < "bc" && memkey.Within(ranges, key) != want {
			rt.Fatalf("%q as of %d, in a range: cleared %t, want %t", key, number, !want, want)
		}
	}
}

func checkSpans(rt *rapid.T, c *rangeTombstones, bytes int64) {
	before := memkey.Range{Write: now}
	c.spans.Scan(func(lower string, s span) bool {
		r := memkey.Range{Lower: lower, Upper: s.upper, Write: s.write}
		if r.Lower >= r.Upper || r.Lower < before.Upper {
			rt.Fatalf("%v stands after %v", r, before)
		}
		bytes -= rangeCost(r.Lower, r.Upper)
		before = r
		return true
	})
	if bytes != 0 {
		rt.Fatalf("the layer counts %d bytes too many", bytes)
	}
}

// A node that receives snapshots deletes a range for each. The cost must not grow with the number of ranges.
func BenchmarkDeleteRange(b *testing.B) {
	for _, n := range []int{1000, 16000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			b.ReportAllocs()
			l, w := &memtable{}, uint64(0)
			for i := 0; b.Loop(); i++ {
				if i%n == 0 {
					l = &memtable{}
				}
				w++
				at := i * 7919 % n
				l.apply([]kv.Op{{Kind: kv.DeleteRange, Key: fmt.Appendf(nil, "d%05d", at), Value: fmt.Appendf(nil, "d%05d~", at)}}, w, 0)
			}
		})
	}
}

// A read of a key that the memtable has not changed checks whether a range tombstone covers the key.
func BenchmarkGetBesideClearedRanges(b *testing.B) {
	l := &memtable{}
	for i := range 16000 {
		l.apply([]kv.Op{{Kind: kv.DeleteRange, Key: fmt.Appendf(nil, "d%05d", i), Value: fmt.Appendf(nil, "d%05d~", i)}}, uint64(i+1), 0)
	}
	b.ReportAllocs()
	key := []byte("d08000~some key that is longer than a small buffer on the stack")
	for b.Loop() {
		if _, ok := l.get(key, now); ok {
			b.Fatal("there is no such key")
		}
	}
}
