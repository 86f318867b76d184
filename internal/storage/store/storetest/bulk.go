package storetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

// bulkOf returns a Bulk with pairs. bounds holds the lower and the upper bound of each range.
func bulkOf(t tb, s kv.Store, bounds string, pairs ...pair) kv.Bulk {
	t.Helper()
	var ranges [][2][]byte
	for r := range slices.Chunk(strings.Fields(bounds), 2) {
		ranges = append(ranges, [2][]byte{[]byte(r[0]), []byte(r[1])})
	}
	b := s.NewBulk(ranges, 0)
	for _, p := range pairs {
		if err := b.Add([]byte(p.Key), []byte(p.Value)); err != nil {
			t.Fatalf("add %q: %v", p.Key, err)
		}
	}
	return b
}

func finished(t tb, b kv.Bulk) kv.Bulk {
	t.Helper()
	if err := b.Finish(); err != nil {
		t.Fatalf("finish: %v", err)
	}
	return b
}

// A replica that is copied in bulk has exactly the new data and log, also after a power failure. Neither caches, nor Writes that the
// start repeats, bring the old ones back. Readers that began before it see the old data, or learn that they are stale.
func testIngest(t *testing.T, h Harness) {
	s := h.Store()
	state(t, s, set("a", "stays"), set("b1", "old"), set("b2", "old"), set("d1", "old"), set("f1", "old"), set("head", "old"), set("x1", "old"))
	logOps(t, s, kv.LogOp{Group: 1, Append: entries(1, 40, 1)}, kv.LogOp{Group: 2, Append: entries(1, 9, 1)})
	for round := range uint64(3) { // the old data is in memory at first, and later on disk and in caches
		now, at := fmt.Sprint("new", round), kv.Position{Index: 100 + round, Term: 2}
		apply(t, s, false, kv.Write{
			State:   []kv.Op{recipe("b3", "old"), del("b4"), delRange("e", "f"), set("head", "derived")},
			Derived: []kv.Derived{{Group: 1, From: 0, To: 4}},
		})
		apply(t, s, false, kv.Write{State: []kv.Op{set("unsynced", now)}})
		before := dump(t, s, "", "")
		for _, p := range before {
			wantGet(t, s, p.Key, p.Value)
		}
		wantNone(t, s, "q"+now)
		bulks := []kv.Bulk{
			finished(t, bulkOf(t, s, "e f  b c  d e", pair{"e", ""}, pair{"b2", now}, pair{"b4", now})),
			finished(t, bulkOf(t, s, "q r", pair{"q" + now, now})),
		}
		wantDump(t, s, "", "", before...)
		version := s.Version()
		snap, err := s.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		err = s.Ingest(&kv.Write{
			Log: []kv.LogOp{
				{Group: 1, Reset: &at, Hard: &kv.HardState{Term: 2, Commit: at.Index}},
				{Group: 2, Truncate: &kv.Position{Index: 3 + round, Term: 1}},
				{Group: 3, Reset: &at},
			},
			State: []kv.Op{delRange("b", "g"), set("head", now), set("f2", now), set("z", now)},
		}, bulks)
		if err != nil {
			t.Fatal(err)
		}
		wantDump(t, snap, "", "", before...)
		if err := snap.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := s.GetAt(version, []byte("b2")); !errors.Is(err, kv.ErrStaleVersion) {
			t.Fatalf("a read at an earlier version: %v", err)
		}
		for _, crash := range []bool{false, round > 0} {
			if crash {
				h.Crash(t)
				s = h.Store()
			}
			after := []pair{{"a", "stays"}, {"b2", now}, {"b4", now}, {"e", ""}, {"f2", now}, {"head", now}, {"q" + now, now}, {"unsynced", now}, {"x1", "old"}, {"z", now}}
			wantDump(t, s, "", "", after...)
			for _, p := range after {
				wantGet(t, s, p.Key, p.Value)
				wantDump(t, s, p.Key, p.Key+"\x00", p)
			}
			for _, key := range []string{"b1", "b3", "d1", "f1", fmt.Sprint("qnew", round-1)} {
				wantNone(t, s, key)
			}
			wantGroups(t, s, kv.Group{ID: 1, Hard: kv.HardState{Term: 2, Commit: at.Index}, Start: at, Last: at.Index},
				kv.Group{ID: 2, Start: kv.Position{Index: 3 + round, Term: 1}, Last: 8}, kv.Group{ID: 3, Start: at, Last: at.Index})
			wantEntries(t, s, 2, 4+round, 9, unlimited, entries(4+round, 9, 1))
		}
		logOps(t, s, kv.LogOp{Group: 1, Append: entries(at.Index+1, at.Index+3, 2)})
	}
	h.Crash(t)
	wantEntries(t, h.Store(), 1, 103, 105, unlimited, entries(103, 105, 2))
}

// A copy that is wrong, incomplete, given up or interrupted changes nothing, least of all the keys of another tablet.
func testIngestRefusals(t *testing.T, h Harness) {
	s := h.Store()
	state(t, s, set("b", "old"))
	for name, keys := range map[string][]string{"twice": {"b1", "b1"}, "descending": {"b2", "b1"}, "outside": {"c"}, "an earlier range": {"d", "b"}} {
		b := bulkOf(t, s, "b c  d e")
		var err error
		for _, key := range keys {
			err = b.Add([]byte(key), nil)
		}
		if !errors.Is(err, kv.ErrInvalid) || b.Finish() == nil {
			t.Errorf("%s: %v", name, err)
		}
		b.Discard()
	}
	bulk := func() kv.Bulk { return bulkOf(t, s, "b c", pair{"b", "new"}) }
	discarded := finished(t, bulk())
	discarded.Discard()
	for name, c := range map[string]struct {
		w     kv.Write
		bulks []kv.Bulk
	}{
		"unfinished":      {bulks: []kv.Bulk{bulk()}},
		"discarded":       {bulks: []kv.Bulk{discarded}},
		"overlapping":     {bulks: []kv.Bulk{finished(t, bulk()), finished(t, bulk())}},
		"a key of a Bulk": {kv.Write{State: []kv.Op{set("b1", "")}}, []kv.Bulk{finished(t, bulk())}},
		"a deletion":      {kv.Write{State: []kv.Op{del("a")}}, []kv.Bulk{finished(t, bulk())}},
		"entries":         {kv.Write{Log: []kv.LogOp{{Group: 1, Append: entries(1, 2, 1)}}}, []kv.Bulk{finished(t, bulk())}},
		"beyond the log":  {kv.Write{Log: []kv.LogOp{{Group: 1, Truncate: &kv.Position{Index: 5}}}}, []kv.Bulk{finished(t, bulk())}},
	} {
		if err := s.Ingest(&c.w, c.bulks); !errors.Is(err, kv.ErrInvalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
	wantDump(t, s, "", "", pair{"b", "old"})
	state(t, s, set("c", "later"))
	open, complete := bulk(), finished(t, bulk())
	h.Crash(t)
	if err := open.Add([]byte("b1"), nil); !errors.Is(err, kv.ErrClosed) {
		t.Errorf("a Bulk of a closed store: %v", err)
	}
	if err := s.Ingest(&kv.Write{}, []kv.Bulk{complete}); !errors.Is(err, kv.ErrClosed) {
		t.Errorf("an ingestion by a closed store: %v", err)
	}
	open.Discard()
	wantDump(t, h.Store(), "", "", pair{"b", "old"}, pair{"c", "later"})
	wantGroups(t, h.Store())
}
