package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

// largestWrite is a disk that notes the size of the most changes that it has got at once.
type largestWrite struct {
	sim.Disk
	bytes *int
}

func (d largestWrite) Apply(w *kv.Write, sync bool) (kv.Pending, error) {
	size := 0
	for _, op := range w.State {
		size += len(op.Key) + len(op.Value)
	}
	*d.bytes = max(*d.bytes, size)
	return d.Disk.Apply(w, sync)
}

func (d largestWrite) Tear(survives func(int) (int, int)) sim.Disk {
	return largestWrite{d.Disk.Tear(survives), d.bytes}
}

// A node has the memory for one large write, however many lanes it has. The short writes before a postponed one take effect once, and their
// clients get their replies.
func TestLargeWritesAreAppliedOneAtATime(t *testing.T) {
	const tablets, size = 8, 3 << 20
	const fill = `local size = 0
		redis.call('setrange', KEYS[1], 2^20 - 1, 'x')
		for i = 1, 3 do size = size + redis.call('bitop', 'not', KEYS[1] .. i, KEYS[1]) end
		return size`
	for _, nodes := range []int{1, 3} {
		w := newRing(t, 366, nodes)
		first, last, largest := w.nodes[0], w.nodes[nodes-1], 0
		w.change(first, registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{eval.MemoryLimit: fmt.Sprint(eval.MinMemory)}}})
		last.Kill()
		last.SetDisk(largestWrite{last.Disk(), &largest})
		last.Start()
		w.settled(time.Minute)
		if last != first { // it has to catch up
			last.Kill()
			w.run(10 * time.Second)
		}
		var counts, large []*sim.Call
		release := first.HoldSyncs()
		for i := range tablets {
			tag := fmt.Sprintf("{%d}", i)
			counts = append(counts, first.Ask("INCR", tag))
			w.run(time.Millisecond)
			large = append(large, first.Ask("EVAL", fill, "1", tag+"bits"))
		}
		w.run(10 * time.Millisecond)
		release()
		for i := range tablets {
			w.want("a short write", w.reply(counts[i]), ":1\r\n")
			w.want("a large write", w.reply(large[i]), fmt.Sprintf(":%d\r\n", size))
		}
		if last != first {
			last.Start()
		}
		w.settled(time.Minute)
		w.agreeAfter("large writes")
		if largest < size || largest > 3*size {
			t.Errorf("one of %d nodes has held %d bytes of changes", nodes, largest)
		}
	}
}
