package main

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/node/config"
)

// tuneCollector limits the heap to its share of --memory, and to three quarters of the memory that this process
// may use. Below it, the heap may grow to a multiple of the live data before a garbage collection. GOGC and GOMEMLIMIT override both.
// After a call of followIndexes, the limit also allows for the memory of the search indexes.
func tuneCollector(ctx context.Context, cfg config.Serve) (followIndexes func(bytes func() int64)) {
	if os.Getenv("GOGC") == "" {
		g := &growth{set: debug.SetGCPercent, load: busyPercent, heap: busyPercent}
		go followLoad(ctx, measureLoad, func(percent int) {
			if g.setForLoad(percent); percent == restPercent {
				debug.FreeOSMemory()
			}
		})
		var last load
		afterEachCollection(ctx, func() {
			now, scanned := measureLoad(), []metrics.Sample{{Name: "/gc/scan/heap:bytes"}}
			metrics.Read(scanned)
			g.setForHeap(heapPercent(now.live, scanned[0].Value.Uint64(), now.leastGarbage(last)))
			last = now
		})
	}
	if os.Getenv("GOMEMLIMIT") != "" {
		return func(func() int64) {}
	}
	debug.SetMemoryLimit(heapLimit(cfg, 0))
	return func(bytes func() int64) { limitHeap(ctx, cfg, bytes, debug.SetMemoryLimit) }
}

// limitHeap adapts the limit to the memory of the indexes after each collection. That is soon enough, because a heap that nears its limit
// is collected.
func limitHeap(ctx context.Context, cfg config.Serve, searchBytes func() int64, set func(limit int64) int64) {
	current := heapLimit(cfg, 0)
	afterEachCollection(ctx, func() {
		if want := heapLimit(cfg, searchBytes()); want != current { // a change stops all goroutines
			current = want
			set(want)
		}
	})
}

func heapLimit(cfg config.Serve, searchBytes int64) int64 {
	limit := node.HeapLimit(cfg.Memory, searchBytes)
	if cfg.Machine > 0 {
		limit = min(limit, int64(cfg.Machine)/4*3)
	}
	return limit
}

// afterEachCollection calls fn now, and after each garbage collection until ctx ends.
func afterEachCollection(ctx context.Context, fn func()) {
	if ctx.Err() == nil {
		fn()
		runtime.AddCleanup(new(*byte), func(fn func()) { afterEachCollection(ctx, fn) }, fn)
	}
}

// growth gives the collector the lower one of the percentages for the load and for the heap.
type growth struct {
	set func(percent int) int

	mu                  sync.Mutex
	load, heap, current int // guarded by mu
}

func (g *growth) setForLoad(percent int) { g.change(&g.load, percent) }
func (g *growth) setForHeap(percent int) { g.change(&g.heap, percent) }

func (g *growth) change(which *int, percent int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	*which = percent
	if want := min(g.load, g.heap); want != g.current { // a change stops all goroutines
		g.current = want
		g.set(want)
	}
}

// heapPercent returns by how much a heap may grow. A collection takes time for the bytes with pointers, which it scans, and none for long
// values. So the copies that a large command holds for a moment do not earn four times as much garbage. Beyond
// muchGarbage, collections are rare enough, and memory counts more.
// The store keeps keys in many small blocks, its leaves. They have no pointers, but a collection still marks each one.
func heapPercent(live, scanned, leastGarbage uint64) int {
	const perScanned, step = 4, 5
	const muchGarbage, perScannedBeyond = 512 << 20, 2
	forLeaves := min(live/4, 128<<20)
	garbage := min(max(leastGarbage, forLeaves, perScanned*scanned), max(muchGarbage, perScannedBeyond*scanned))
	return int(min(max(100*garbage/max(live, 1)/step*step, step), busyPercent))
}

const (
	// The live data is small compared with the caches, and most garbage comes from requests. So a busy node lets the heap grow to
	// five times the live data, and an idle one to twice.
	busyPercent, idlePercent = 400, 100
	// A node that has been idle for restAfter measurements makes hardly any garbage, and gives that memory back too.
	restPercent, restAfter = 25, 3
	// loadEvery is how often the load is measured, and idleShare the share of a processor below which a node is idle.
	loadEvery = 5 * time.Second
	idleShare = 0.03
	// A node is idle, too, if it allocates less than the live data in slowGarbage measurements. Thousands of tablets need some processor
	// time without any client.
	slowGarbage = 16
)

// load is the work of this process since its start.
type load struct {
	cpu             time.Duration
	allocated, live uint64 // bytes
}

func measureLoad() load {
	heap := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(heap)
	return load{node.ProcessTime(), heap[0].Value.Uint64(), heap[1].Value.Uint64()}
}

// busySince reports whether the process was busy since the measurement before.
func (l load) busySince(last load) bool {
	return l.cpu-last.cpu >= time.Duration(idleShare*float64(loadEvery)) && slowGarbage*(l.allocated-last.allocated) >= l.live
}

// leastGarbage returns the garbage that a heap with few pointers may gather: about as much as the process has allocated in a quarter of a
// processor-second since the measurement before. Long values make garbage fast, and would otherwise cause many collections.
func (l load) leastGarbage(last load) uint64 {
	const least, most, period = 32 << 20, 128 << 20, time.Second / 4
	return uint64(min(max(float64(l.allocated-last.allocated)*float64(period)/float64(max(l.cpu-last.cpu, 1)), least), most))
}

// followLoad sets the percentage for the garbage collector until ctx ends.
func followLoad(ctx context.Context, used func() load, set func(percent int)) {
	percent, last, idle := busyPercent, used(), 0
	set(percent)
	ticker := time.NewTicker(loadEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		now, want := used(), busyPercent
		switch idle++; {
		case now.busySince(last):
			idle = 0
		case idle < restAfter:
			want = idlePercent
		default:
			want = restPercent
		}
		last = now
		if want != percent {
			percent = want
			set(percent)
		}
	}
}
