package shard

import (
	"fmt"
	"math"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// A walk, or a write of a field that is not indexed, would double the shard. Or a change of a document would be lost.
func TestOnlyAChangedDocumentChangesTheShard(t *testing.T) {
	x := newIndex(t, "SCHEMA a TEXT b TEXT n NUMERIC")
	for name, change := range map[string]func(*Document){
		"":                  func(*Document) {},
		"a text":            func(d *Document) { d.Fields[0] = textValues("ab", "d") },
		"a border of texts": func(d *Document) { d.Fields[0] = textValues("a", "bc") },
		"the field":         func(d *Document) { d.Fields[0], d.Fields[1] = d.Fields[1], d.Fields[0] },
		"the presence":      func(d *Document) { d.Fields[1].Present = true },
		"a number":          func(d *Document) { d.Fields[2].Numbers[99] = 1 },
		"the expiry":        func(d *Document) { d.ExpireAt = 5 },
		"that of a field":   func(d *Document) { d.FieldsExpireAt = 5 },
		"the slot":          func(d *Document) { d.Slot = 1 },
		"a failure":         func(d *Document) { d.Failure = "bad" },
	} {
		d := newDocument("key", textValues("ab", "c"), Values{}, numberValues(make([]float64, 100)...))
		s := fill(x, []*Document{d})
		before := s.View()
		change(d)
		if s.Put(d); (s.View() == before) != (name == "") {
			t.Errorf("change of %q: the view is the same: %v", name, s.View() == before)
		}
	}
}

// A shard would be copied after every change, or keep the old versions of a large document among many small ones.
func TestWastefulGoesBySize(t *testing.T) {
	x := newIndex(t, "SCHEMA text TEXT")
	s := New(x)
	put := func(key, text string, wasteful bool) {
		t.Helper()
		if s.Put(newDocument(key, textValues(text))); s.Wasteful(1) != wasteful {
			t.Fatalf("after %s: Wasteful is %v", key, !wasteful)
		}
	}
	for i := range 1000 {
		put(fmt.Sprint(max(i, 50)), fmt.Sprint(i), false)
	}
	large := strings.Repeat("word ", 10_000)
	for i := range 4 {
		put("large", fmt.Sprint(large, i), i == 3)
	}
	before := s.Bytes()
	if s = s.Compact(func(uint16) bool { return true }); s.Wasteful(1) || s.Bytes() >= before {
		t.Errorf("the compaction has left %d of %d bytes", s.Bytes(), before)
	}
	if s.Retain(func(Place) bool { return false }); !s.Wasteful(1) || s.Compact(func(uint16) bool { return true }).Bytes() > 1024 {
		t.Error("a shard without documents keeps its memory")
	}
}

func heapBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // the first one leaves the content of pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// A node would exceed --search-memory, or hold fewer documents than the manual says.
func TestBytesAreThoseOfTheHeap(t *testing.T) {
	r := newRand()
	drawn := func(n int, fields func() Values) (documents []*Document) {
		for i := range n {
			documents = append(documents, newDocument(fmt.Sprint("key:", i), fields()))
			documents[i].ExpireAt = int64(i % 2)
		}
		return documents
	}
	for _, c := range []struct {
		definition   string
		documents    []*Document
		copies, most int64
	}{
		{passagesDefinition, passages(short.Choose(20_000, 10_000)), 1, 600},
		{passagesDefinition, passages(1), 200, 8000},
		{"SCHEMA id TAG", drawn(20_000, func() Values { return textValues(fmt.Sprintf("%026d", r.Uint64())) }), 1, 150},
		{"SCHEMA n NUMERIC", drawn(20_000, func() Values { return numberValues(r.Float64()) }), 1, 100},
		{"SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 768 DISTANCE_METRIC L2", drawn(1000, func() Values {
			return numberValues(append(make([]float64, 767), r.Float64())...)
		}), 1, 1100},
	} {
		x := newIndex(t, c.definition)
		shards := make([]*Shard, c.copies)
		before := heapBytes()
		for i := range shards {
			shards[i] = fill(x, c.documents)
			shards[i].View()
		}
		heap, counted := (heapBytes()-before)/c.copies, shards[0].Bytes()
		each := heap / int64(len(c.documents))
		t.Logf("%s: %d bytes are counted, and the heap has %d, or %d for a document", c.definition, counted, heap, each)
		if math.Abs(float64(counted-heap)) > 0.2*float64(heap) || each > c.most {
			t.Errorf("%s: want them within 20%%, and at most %d for a document", c.definition, c.most)
		}
		runtime.KeepAlive(shards)
	}
}

// A search would see documents that were added after its view, or read memory while the writer changes it.
func TestViewsAreSearchedWhileTheShardChanges(t *testing.T) {
	x := newIndex(t, passagesDefinition)
	documents := passages(2000)
	for i, d := range documents {
		d.Fields[0].Texts = append(d.Fields[0].Texts, fmt.Appendf(nil, "new%dings new%ded", i, i))
	}
	s := fill(x, documents[:200])
	const text = `"w0x w1x" | w12* | new300ing | @kind:{kind3} @n:[0 inf]`
	view, q := s.View(), parse(t, x, text, nil)
	want := view.Search(&testHost{}, 0).Match(q).Len()
	var searches sync.WaitGroup
	for range 2 {
		searches.Go(func() {
			for range 200 {
				m := view.Search(&testHost{}, 0).Match(q)
				if m.Score(BM25, nil); m.Len() != want {
					t.Errorf("%d documents match, want %d", m.Len(), want)
					return
				}
			}
		})
	}
	for i, d := range documents[200:] {
		s.Put(d)
		s.Delete(documents[i].Place)
	}
	searches.Wait()
}

// With many expiries, a search would return a due document, or look for due ones although all were deleted.
func TestEarliestExpiryFollowsTheDocuments(t *testing.T) {
	x := newIndex(t, "SCHEMA n NUMERIC")
	s := New(x)
	const n = 3*blockRows + 5
	for i := range n {
		d := newDocument(fmt.Sprint(i), numberValues(float64(i)))
		d.ExpireAt = int64(n - i)
		s.Put(d)
	}
	for i := n - 1; i > 1; i-- {
		s.Delete(Place{Key: fmt.Sprint(i)})
		host, next := &testHost{}, int64(n-i+1)
		if search := s.View().Search(host, next-1); search.Documents() != i || host.peak > 0 {
			t.Fatalf("before the next expiry, a search sees %d of %d documents, and holds %d bytes", search.Documents(), i, host.peak)
		}
		search := s.View().Search(host, next)
		if key, at := search.LatestDue(); search.Documents() != i-1 || string(key) != fmt.Sprint(i-1) || at != next {
			t.Fatalf("at %d, a search sees %d of %d documents, and %s is due at %d", next, search.Documents(), i, key, at)
		}
	}
}

// A cache that renews its documents would double their memory. Or a running search would see the renewal.
func TestANewExpiryTakesNoMemory(t *testing.T) {
	x := newIndex(t, passagesDefinition)
	documents := passages(2*blockRows + 1)
	s := fill(x, documents)
	var views []*View
	for _, at := range []int64{10, 30, 20, 0} {
		for _, d := range documents {
			d.ExpireAt = at
			s.Put(d)
		}
		views = append(views, s.View())
	}
	if first, last := views[0].Memory().Total, s.Bytes(); last > first || s.Waste() > 0 {
		t.Errorf("the shard has grown from %d to %d bytes", first, last)
	}
	for now, alive := range map[int64][]int{9: {1, 1, 1, 1}, 10: {0, 1, 1, 1}, 20: {0, 1, 0, 1}, 30: {0, 0, 0, 1}} {
		for i, view := range views {
			if n := view.Search(&testHost{}, now).Documents(); n != alive[i]*len(documents) {
				t.Errorf("view %d has %d documents at the time %d", i, n, now)
			}
		}
	}
}

// After a compaction during a walk, searches would go on finding deleted documents.
func TestACompactionKeepsTheDoubts(t *testing.T) {
	documents := passages(200)
	s := fill(newIndex(t, passagesDefinition), documents)
	s.Doubt(func(uint16) bool { return true })
	for i, d := range documents[:100] {
		if s.Put(d); i%2 == 0 {
			s.Delete(d.Place)
		}
	}
	s = s.Compact(func(uint16) bool { return true })
	if s.DropDoubted(); s.View().Documents() != 50 {
		t.Errorf("%d documents remain", s.View().Documents())
	}
}

// One document would take the memory of a node, or cost the others their place in the index.
func TestADocumentAboveTheLimitFails(t *testing.T) {
	var distinct strings.Builder
	for rank := range uint64(20_000) {
		distinct.WriteString(wordOfRank(rank) + ",")
	}
	for kind, others := range map[string]string{"TEXT": "small", "TAG": "@f:{small}"} {
		s := New(newIndex(t, "SCHEMA f "+kind))
		s.Limit = 64 << 10
		for _, key := range []string{"first", "large", "last"} { // the first one meets an empty shard
			s.Put(newDocument(key, textValues(distinct.String())))
			if key != "large" {
				s.Put(newDocument(key, textValues("small")))
			}
		}
		v := s.View()
		if got := found(t, v, others, 0); got != found(t, v, "*", 0) || v.Documents() != 2 || v.Failures() != 1 || s.Bytes() > s.Limit {
			t.Errorf("%s: finds %s among %d documents and %d failures, in %d bytes", kind, got, v.Documents(), v.Failures(), s.Bytes())
		}
		if s.Put(newDocument("large", textValues(distinct.String()))); s.View() != v {
			t.Errorf("%s: the same values are tried again", kind)
		}
	}
}

// TFIDF would divide the scores of a long document by a wrong peak, or its words would take memory for each occurrence.
func TestTheTallyOfALongDocument(t *testing.T) {
	var words tally
	for i := range uint32(300_000) {
		words = words.with(i%1000, 1+i%1000)
	}
	if size, peak := cap(words), words.peak(); peak != 300*1000 || size > 100_000 {
		t.Errorf("the peak is %d, in %d elements", peak, size)
	}
	if peak := (tally{}).with(1, 1<<31).with(1, 1<<31).with(2, 1).peak(); peak != 1<<32-1 {
		t.Errorf("the peak is %d after an overflow", peak)
	}
}

// A small document would be given up, or a large one would stay a failure after its key was deleted.
func TestTheLargestDocumentFailsFirst(t *testing.T) {
	s := New(newIndex(t, "SCHEMA f TEXT"))
	for key, size := range map[string]int{"small": largeSize - 1000, "large": largeSize, "largest": largeSize + 1000, "deleted": largeSize + 2000} {
		s.Put(newDocument(key, textValues("all "+key+strings.Repeat(" ", size))))
	}
	s.Retain(func(at Place) bool { return at.Key != "deleted" })
	s.Doubt(func(uint16) bool { return true })
	for i, left := range []string{"small|large", "small", "small"} {
		s.FailLargest()
		v, failures := s.View(), min(i+1, 2)
		if got := found(t, v, "*", 0); got != found(t, v, left, 0) || v.Documents() != 3-failures || v.Failures() != failures || s.HasLarge() != (i == 0) {
			t.Errorf("step %d: finds %s, with %d failures", i, got, v.Failures())
		}
	}
	if s.DropDoubted(); s.View().Failures() != 0 {
		t.Errorf("%d failures have lost their mark", s.View().Failures())
	}
}
