package main

import (
	"context"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/node"
	"github.com/quorddb/quord/internal/node/config"
)

func TestAnIdleNodeKeepsASmallHeap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var used atomic.Int64
		var percents []int
		go followLoad(ctx, func() time.Duration { return time.Duration(used.Load()) }, func(percent int) int {
			percents = append(percents, percent)
			return 0
		})
		for _, share := range []float64{0.5, 0.001, 0.002, 0.04} {
			synctest.Wait()
			used.Add(int64(share * float64(loadEvery)))
			time.Sleep(loadEvery)
		}
		cancel()
		synctest.Wait()
		if want := []int{busyPercent, idlePercent, busyPercent}; !slices.Equal(percents, want) {
			t.Errorf("the percentages were %v, want %v", percents, want)
		}
	})
}

// Thousands of connections do not keep the collector running, and never lift its limit beyond the machine.
func TestTheHeapHasRoomForConnections(t *testing.T) {
	cfg := config.Serve{Memory: 256 << 20, Machine: 1 << 30}
	base := node.HeapLimit(cfg.Memory)
	for goroutines, want := range map[int]int64{50: base, 1000: base, 11_000: base + 10_000*24<<10, 1_000_000: 768 << 20} {
		if got := heapLimit(cfg, goroutines); got != want {
			t.Errorf("the limit for %d goroutines is %d, want %d", goroutines, got, want)
		}
	}
	var calls atomic.Int32
	afterEachCollection(t.Context(), func() { calls.Add(1) })
	for deadline := time.Now().Add(time.Minute); calls.Load() < 3; runtime.GC() {
		if time.Now().After(deadline) {
			t.Fatalf("the limit was set %d times in a minute of collections", calls.Load())
		}
	}
}
