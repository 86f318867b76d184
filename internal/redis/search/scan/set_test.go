package scan

import (
	"runtime"
	"slices"
	"sync"
	"testing"
)

// compact returns a fixture with the documents that keep accepts, numbered from 0.
func (f *fixture) compact(keep func(document uint32) bool) *fixture {
	c := &fixture{vectors: map[uint32][]float64{}, rounded: f.rounded}
	c.Set = f.Compact(func(document uint32) (uint32, bool) {
		if !keep(document) {
			return 0, false
		}
		c.vectors[c.next], c.all = f.vectors[document], withBit(c.all, c.next)
		c.next++
		return c.next - 1, true
	})
	return c
}

// A search belongs to one snapshot of the store. If its view changed, it would read documents that the snapshot lacks.
func TestViewsStayAsTheyWere(t *testing.T) {
	const dimensions, n = 130, 600
	draw := embeddings(newRand(), dimensions, 1)
	query, truth := draw(), newFixture(dimensions, Cosine).fill(n, draw)
	search := &Search{Vector: query, Allowed: truth.all, Exact: func(document uint32) float64 { return truth.distance(query, document) }}
	ranking := truth.ranking(search)
	check := func(v View, size int) {
		want := firstWithTies(slices.DeleteFunc(slices.Clone(ranking), func(h Hit) bool { return int(h.Document) >= size }), 5)
		if got := v.Nearest(search, 5, false); v.Len() != size || !slices.Equal(got, want) {
			t.Errorf("the view of %d vectors has %d, and the nearest %v, want %v", size, v.Len(), got, want)
		}
	}

	s := New(dimensions, Cosine)
	var views []View
	var searches sync.WaitGroup
	for size := range n {
		v := s.View()
		views = append(views, v)
		searches.Go(func() { check(v, size) })
		s.Add(uint32(size), truth.vectors[uint32(size)])
		if size%250 == 100 {
			s = s.Compact(func(document uint32) (uint32, bool) { return document, true })
		}
	}
	searches.Wait()
	for size, v := range views {
		check(v, size)
	}
}

// Compaction must not cost an HNSW field any of its results.
func TestCompactionKeepsTheSieve(t *testing.T) {
	f := newFixture(256, L2).fill(900, embeddings(newRand(), 256, 1)).compact(func(document uint32) bool { return document%3 == 1 })
	for document, v := range f.vectors {
		if got := f.View().Nearest(f.search(v), 1, true); !slices.Equal(got, []Hit{{document, 0}}) {
			t.Fatalf("the nearest to the vector of document %d is %v", document, got)
		}
	}
}

func heapBytes() int64 {
	// The second collection empties the pools.
	runtime.GC()
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// The limit on the memory of indexes relies on Bytes, and the manual says how many vectors fit a node.
func TestBytesAreThoseOfTheHeap(t *testing.T) {
	for _, c := range []struct {
		dimensions, n, keepEach int
		most                    int64
	}{
		{768, 3, 1, 8000},
		{768, 10000, 1, 10000 * 900},
		{768, 3200, 5, 640 * 1000},
		{3, 5000, 1, 5000 * 100},
		{1000, 640, 1, 640 * 1250},
	} {
		v := normal(newRand(), c.dimensions, 1)
		// Small sets are made many times, so that the test's own allocations do not count.
		sets := make([]*Set, max(1, 2000/c.n))
		before := heapBytes()
		for i := range sets {
			sets[i] = New(c.dimensions, L2)
			for document := range uint32(c.n) {
				sets[i].Add(document, v)
			}
			if c.keepEach > 1 {
				sets[i] = sets[i].Compact(func(document uint32) (uint32, bool) { return document, int(document)%c.keepEach == 0 })
			}
		}
		heap := (heapBytes() - before) / int64(len(sets))
		if got := sets[0].Bytes(); got > c.most || got < heap*95/100 || got > heap*105/100 {
			t.Errorf("%+v: Bytes is %d, and the heap has grown by %d", c, got, heap)
		}
		runtime.KeepAlive(sets)
	}
}

// The assembly checks no bounds, and the filter relies on the order of documents. A caller's mistake must not become a wrong result.
func TestMisusePanics(t *testing.T) {
	s := New(2, L2)
	s.Add(7, []float64{1, 2})
	s.Add(8, []float64{1, 2})
	for name, misuse := range map[string]func(){
		"no dimensions":       func() { New(0, L2) },
		"too many dimensions": func() { New(MaxDimensions+1, L2) },
		"a short vector":      func() { s.Add(9, []float64{1}) },
		"an earlier document": func() { s.Add(7, []float64{1, 2}) },
		"a long query":        func() { s.View().Nearest(&Search{Vector: make([]float64, 65)}, 1, false) },
		"a changed order":     func() { s.Compact(func(document uint32) (uint32, bool) { return 10 - document, true }) },
		"unequal vectors":     func() { Distance(L2, []float64{1}, []float64{1, 2}) },
	} {
		if panicOf(misuse) == nil {
			t.Errorf("%s: no panic", name)
		}
	}
}
