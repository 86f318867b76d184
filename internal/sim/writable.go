package sim

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/core"
)

// writeAll overwrites every key of the clients, and writes a new key in each tablet. The faults have ended, and only processes that had
// stopped were started again. So a refusal means that the cluster stays down although it could go on. It follows all other checks.
func (r *run) writeAll() {
	w := r.w
	var keys []string
	for _, k := range r.load.histories {
		keys = append(keys, k.name)
	}
	reached := map[uint32]bool{}
	for i := 0; len(reached) < w.slots.Len(); i++ {
		key := fmt.Sprint("last", i)
		if t := w.slots.TabletOf(DatabaseOf(key), []byte(key)); !reached[t] {
			reached[t], keys = true, append(keys, key)
		}
	}
	chance := w.generator("last writes")
	for some := range slices.Chunk(keys, 64) {
		var calls []*Call
		for _, key := range some {
			calls = append(calls, w.serving(chance).Ask("SET", key, "last"))
		}
		w.Until(replyTimeout, func() bool { return !slices.ContainsFunc(calls, func(c *Call) bool { return !c.Over() }) })
		for i, c := range calls {
			if !r.broken() && (!c.OK() || c.Reply() != "+OK\r\n") {
				w.violateKey(some[i], "%s cannot be written in the end: %q", some[i], c.Reply())
			}
		}
	}
}

// The disks of the fault lowDisks have this size and this floor.
const lowDiskBytes, lowDiskFloor = 1 << 40, 1 << 20

// lowDisks tells about half of the nodes that their disks are below the floor, or nearly full. No write of their stores fails.
func lowDisks(r *run, f Fault) {
	free := uint64(f.Size * lowDiskFloor)
	var names string
	for _, m := range r.w.Running() {
		if f.Pick>>(m.index%64)&1 == 0 {
			continue
		}
		names += " " + m.Name()
		r.load.mayLackRoom = true
		m.Do(func(c *core.Core) {
			c.GrowDisk(lowDiskBytes, lowDiskFloor)
			c.SetDiskFree(free)
		})
		r.finally(f.For, func() {
			if m.proc != nil {
				m.Do(func(c *core.Core) { c.SetDiskFree(lowDiskBytes) })
			}
		})
	}
	if names != "" {
		r.begin(f, "%d bytes are free, less than the floor, on the disks of%s", free, names)
	}
}
