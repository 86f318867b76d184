package statemachine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// A pop without a count takes a shorter way than in the last release. It must count the same work and make the same changes as with the
// count 1, or replicas of different releases would differ.
func TestAPopOfOneElementCountsTheSame(t *testing.T) {
	const elements = 300
	for f := format.Number(1); f <= format.Newest; f++ {
		for pop, add := range map[string]string{"lpop": "rpush k", "rpop": "rpush k", "zpopmin": "zadd k 7", "zpopmax": "zadd k 7"} {
			var results [2][]string
			for i, line := range []string{pop + " k", pop + " k 1"} {
				tx := &Tx{store: memstore.New(), maxCommand: maxCommandBytes}
				v := NewData(slot.All).newWriteView(&ApplyContext{Tx: tx, Index: 1, Time: someTime, MaxValue: 1 << 20, Format: f})
				for _, lengths := range [][]int{{10, 20}, {10, 20, 300, 10, 3000, 10}} {
					n := min(elements, 10*len(lengths)*len(lengths))
					for j := range n {
						c := commandOf(fmt.Sprint(add, " ", j, strings.Repeat("x", lengths[j%len(lengths)])))
						v.evaluateAt(&c, someTime)
					}
					for range n + 1 {
						c := commandOf(line)
						reply := strings.TrimPrefix(string(v.evaluateAt(&c, someTime)), "*1\r\n")
						results[i] = append(results[i], fmt.Sprintf("%.20q, work %d, changes %x", reply, v.work, tx.entryChecksum(0, 0)))
					}
					results[i] = results[i][:len(results[i])-1] // the replies for a missing key differ
				}
			}
			for i, got := range results[0] {
				if want := results[1][i]; got != want {
					t.Fatalf("format %d, %s %d: the short way gives %s, want %s", f, pop, i, got, want)
				}
			}
		}
	}
}
