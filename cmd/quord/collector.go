package main

import (
	"context"
	"os"
	"runtime/debug"
	"time"

	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/node/config"
)

// tuneCollector limits the heap to its share of --memory, and to three quarters of the memory that this process
// may use. Below it, the heap may grow to a multiple of the live data before a garbage collection. GOGC and GOMEMLIMIT override both.
func tuneCollector(ctx context.Context, cfg config.Serve) {
	if os.Getenv("GOGC") == "" {
		go followLoad(ctx, node.ProcessTime, debug.SetGCPercent)
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(heapLimit(cfg))
	}
}

func heapLimit(cfg config.Serve) int64 {
	limit := node.HeapLimit(cfg.Memory)
	if cfg.Machine > 0 {
		limit = min(limit, int64(cfg.Machine)/4*3)
	}
	return limit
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
