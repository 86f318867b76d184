package due

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/redis/record"
	"pgregory.net/rapid"
)

// Queues return each accepted entry once and in time, and stay within their common budget. Otherwise keys would never expire, or a node
// would run out of memory.
func TestQueuesKeepTheirEntriesWithinOneBudget(t *testing.T) {
	accepted, refused := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		budget := &Budget{Bytes: rapid.Int64Range(0, 4*maxChunk).Draw(t, "budget")}
		queues, models := [2]Queue{{Budget: budget}, {Budget: budget}}, [2][]Entry{}
		var popped, wantPopped []Entry
		for step := range 200 {
			i := rapid.IntRange(0, 1).Draw(t, "queue")
			q, model, at := &queues[i], &models[i], rapid.Int64Range(1, 5).Draw(t, "time")
			switch action := rapid.IntRange(0, 39).Draw(t, "action"); {
			case action < 25:
				key := bytes.Repeat([]byte{byte(step)}, rapid.SampledFrom([]int{0, 1, 10, 200, maxChunk + 1}).Draw(t, "length"))
				e := Entry{at, record.Database(step % record.Databases), uint16(step * 80), key}
				if !q.Push(e) {
					refused++
					break
				}
				e.Key, accepted = bytes.Clone(key), accepted+1
				clear(key) // the queue has a copy
				*model = append(*model, e)
				slices.SortStableFunc(*model, func(a, b Entry) int { return cmp.Compare(a.At, b.At) })
			case action < 35 && len(*model) > 0:
				popped, wantPopped, *model = append(popped, q.Pop()), append(wantPopped, (*model)[0]), (*model)[1:]
			case action < 39:
				var got, want []Entry
				q.Peek(at, func(e Entry) bool { got = append(got, e); return len(got) < 7 })
				for _, e := range *model {
					if e.At <= at && len(want) < 7 {
						want = append(want, e)
					}
				}
				if !reflect.DeepEqual(got, want) {
					t.Fatalf("Peek shows %v, want %v", got, want)
				}
			default:
				q.Clear()
				*model = nil
			}
			next, held := int64(Never), int64(0)
			if len(*model) > 0 {
				next = (*model)[0].At
			}
			for _, e := range slices.Concat(models[:]...) {
				held += int64(len(e.Key)) + 1
			}
			if used := budget.Used(); q.Next() != next || used < held || used > budget.Bytes || held == 0 && used != 0 {
				t.Fatalf("the next entry is at %d, want %d; entries of %d bytes take %d of the budget", q.Next(), next, held, used)
			}
		}
		if !reflect.DeepEqual(popped, wantPopped) { // at the end, because their keys must stay valid
			t.Fatalf("Pop has returned %v, want %v", popped, wantPopped)
		}
	})
	if accepted < 100 || refused < 100 {
		t.Errorf("%d entries were accepted and %d refused: the test checks too little", accepted, refused)
	}
}
