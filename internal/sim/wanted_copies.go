package sim

import (
	"bytes"
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/storage/kv"
)

// With Options.Copies, clients want some of their writes on all replicas (request.Request.Copies). The disks must have them when the
// reply arrives.

// checkCopies compares the reply to such a write with the disks.
func (l *Load) checkCopies(k *keyHistory, o *op, copies uint8, tablet uint32) {
	want := int(copies)
	if n, _ := fmt.Sscanf(o.reply, "-NOQUORUM %d of", &want); n == 1 {
		o.reply = "+OK\r\n" // the write stands
		l.short++
	}
	if have := l.w.disksWith(tablet, []byte(o.arg)); have < want {
		l.w.violateKey(k.name, "a write to %s is on %s, and the reply says %d", k.name, plural(have, "disk"), want)
	}
}

// disksWith returns the number of machines that have a recent write with a value on disk, and would have it after a power cut.
func (w *World) disksWith(tablet uint32, value []byte) (n int) {
	first := uint64(math.MaxUint64) // index of the entry
	var starts []uint64             // of the logs without it
	for _, m := range w.machines {
		usual, ok := m.dir.disk.(memoryDisk)
		if !ok { // only these disks know their durable state
			continue
		}
		disk := usual.Durable()
		_ = disk.Groups(func(g kv.Group) error { // fn returns no error
			if g.ID != tablet {
				return nil
			}
			entries, _ := disk.Entries(tablet, g.Start.Index+1, g.Last+1, math.MaxUint64)
			for _, e := range entries {
				if bytes.Contains(e.Data, value) {
					first = min(first, e.Index)
					n++
					return nil
				}
			}
			starts = append(starts, g.Start.Index)
			return nil
		})
	}
	for _, start := range starts {
		if start >= first { // the replica got the write in a snapshot
			n++
		}
	}
	return n
}
