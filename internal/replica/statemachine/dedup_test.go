package statemachine

import (
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
)

// The deduplication table has a bounded number of sessions and of results per session. Dropped results leave no data
// behind.
func TestDeduplicationIsBounded(t *testing.T) {
	var w dedupTable
	large := make([]byte, largeResult+1)
	kept := map[RequestID]bool{}
	drop := func(keys []RequestID) {
		for _, k := range keys {
			if !kept[k] {
				t.Fatalf("%v is dropped but was not kept", k)
			}
			delete(kept, k)
		}
	}
	index := uint64(0)
	for node := range maxSessions + 10 {
		for number := range uint64(maxSessionResults + 5) {
			if node > 1 && number > 3 {
				break
			}
			index++
			o := RequestID{Node: nodeID(node), Boot: 1, Number: number}
			v, _, dropped := w.admit(o, index)
			drop(dropped)
			if v != newWrite {
				t.Fatalf("write %d of origin %d: %d", number, node, v)
			}
			kept[o] = true
			_, over := w.store(o, large)
			drop(over)
		}
	}
	if len(w.sessions) != maxSessions {
		t.Errorf("%d origins, want %d", len(w.sessions), maxSessions)
	}
	total := 0
	for _, o := range w.sessions {
		if len(o.results) > maxSessionResults {
			t.Errorf("%d results of one origin", len(o.results))
		}
		total += len(o.results)
	}
	if total != len(kept) {
		t.Errorf("%d results, but %d large ones lie in the store", total, len(kept))
	}
	if _, _, dropped := w.admit(RequestID{Node: nodeID(maxSessions + 9), Boot: 2}, index+1); len(dropped) != 4 {
		t.Errorf("a later boot drops %d results, want 4", len(dropped))
	}
}

// The head is written in every turn, so the results in it must be bounded. Results that are stored outside the head
// must be found again.
func TestResultsInTheHeadAreBounded(t *testing.T) {
	var w dedupTable
	apart := 0
	for number := range uint64(maxSessionResults) {
		o := RequestID{Node: nodeID(1), Boot: 1, Number: number}
		w.admit(o, number)
		if a, _ := w.store(o, make([]byte, largeResult)); a {
			apart++
		}
	}
	if size := len(w.append(nil)); size > maxInline+8*maxSessionResults || w.inline > maxInline || apart != maxSessionResults-maxInline/largeResult {
		t.Errorf("%d bytes, %d of them results; %d results lie apart", size, w.inline, apart)
	}
	var again dedupTable
	r := codec.NewReader(w.append(nil))
	again.decode(&r)
	if again.inline != w.inline {
		t.Errorf("read back, %d bytes of results are %d", w.inline, again.inline)
	}
	w.admit(RequestID{Node: nodeID(1), Boot: 1, Number: maxSessionResults, Low: maxSessionResults}, maxSessionResults)
	if w.inline != 0 {
		t.Errorf("%d bytes are left of no results", w.inline)
	}
}
