package statemachine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

var cartWrites = []string{"set KEY value", "incr KEY", "hset KEY field value", "sadd KEY member"}

func writesTo(prefix, text string, n int) (list []request.Command) {
	for i := range n {
		list = append(list, line(strings.Replace(text, "KEY", fmt.Sprint(prefix, i), 1)))
	}
	return list
}

// BenchmarkStampedWrites measures a write through the leader on a store in memory: without an always-writable keyspace, beside one, and in one.
func BenchmarkStampedWrites(b *testing.B) {
	for _, text := range cartWrites {
		for _, where := range []string{"without", "beside", "cart"} {
			b.Run(strings.Fields(text)[0]+"/"+where, func(b *testing.B) {
				c, commands := newCarts(b), writesTo(where, text, 1024)
				if where == "without" {
					c.setLayout(&slot.Layout{Version: 2})
				}
				b.ReportAllocs()
				for i := 0; b.Loop(); i++ {
					c.submit(commands[i%len(commands)])
				}
			})
		}
	}
}

// BenchmarkMerge measures full merges of hints for different keys.
func BenchmarkMerge(b *testing.B) {
	for _, text := range cartWrites {
		b.Run(strings.Fields(text)[0], func(b *testing.B) {
			c, commands := newCarts(b), writesTo("c", text, hint.MaxMergeHints)
			hints, number := make([]hint.Hint, len(commands)), uint64(0)
			for b.Loop() {
				for i := range hints {
					number++
					hints[i] = hint.Hint{Number: number, Command: commands[i], Time: someTime + c.now}
				}
				c.merge(c.now+1, stream(1), hints)
			}
			b.ReportMetric(float64(number)/b.Elapsed().Seconds(), "hints/s")
		})
	}
}

// readCounter counts the reads of a store.
type readCounter struct {
	kv.Reader
	gets int
}

func (r *readCounter) Get(key []byte) ([]byte, error) {
	r.gets++
	return r.Reader.Get(key)
}

// A stamp costs a write through the leader one short change, and no read of the disk.
func TestTheCostOfStamps(t *testing.T) {
	cost := func(c request.Command) (gets, changes int) {
		tablet := newCarts(t)
		store := &readCounter{Reader: tablet.store}
		tablet.applier.tx.store = store
		tablet.apply(Entry{Kind: Write, ID: RequestID{Number: 1}, Layout: 1, Commands: []request.Command{c}})
		return store.gets, tablet.applier.PendingChanges()
	}
	for i, stamps := range []int{1, 1, 2, 2} {
		gets, changes := cost(writesTo("x", cartWrites[i], 1)[0])
		if g, c := cost(writesTo("c", cartWrites[i], 1)[0]); g != gets || c != changes+stamps {
			t.Errorf("%s: %d reads and %d changes, want %d and %d", cartWrites[i], g, c, gets, changes+stamps)
		}
	}
}
