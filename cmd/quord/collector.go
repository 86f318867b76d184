package main

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/node/config"
)

// tuneCollector limits the heap to its share of --memory and of the connections, and to three quarters of the memory that this process
// may use. Below it, the heap may grow to a multiple of the live data before a garbage collection. GOGC and GOMEMLIMIT override both.
func tuneCollector(ctx context.Context, cfg config.Serve) {
	if os.Getenv("GOGC") == "" {
		go followLoad(ctx, node.ProcessTime, debug.SetGCPercent)
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		afterEachCollection(ctx, func() { debug.SetMemoryLimit(heapLimit(cfg, runtime.NumGoroutine())) })
	}
}

// A connection has a goroutine, and takes up to connectionBytes with its stack and its smallest buffer. The share of --memory has room
// for includedGoroutines. Without more room for further ones, the collector would run without a pause, and free nothing.
const connectionBytes, includedGoroutines = 24 << 10, 1000

func heapLimit(cfg config.Serve, goroutines int) int64 {
	limit := node.HeapLimit(cfg.Memory) + connectionBytes*int64(max(goroutines-includedGoroutines, 0))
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

const (
	// The live data is small compared with the caches, and most garbage comes from requests. So a busy node lets the heap grow to
	// five times the live data, and an idle one to twice.
	busyPercent, idlePercent = 400, 100
	// loadEvery is how often the load is measured, and idleShare the share of a processor below which a node is idle.
	loadEvery = 5 * time.Second
	idleShare = 0.03
)

// followLoad sets the percentage for the garbage collector until ctx ends. used returns the processor time of this process.
func followLoad(ctx context.Context, used func() time.Duration, set func(percent int) int) {
	percent, last := busyPercent, used()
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
		if now-last < time.Duration(idleShare*float64(loadEvery)) {
			want = idlePercent
		}
		last = now
		if want != percent {
			percent = want
			set(percent)
		}
	}
}
