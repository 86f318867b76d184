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
		go followLoad(ctx, func() load { return load{cpu: time.Duration(used.Load())} }, func(percent int) {
			percents = append(percents, percent)
		})
		for _, share := range []float64{0.5, 0.001, 0.002, 0.04, 0.001, 0.001, 0.001, 0.001, 0.04} {
			synctest.Wait()
			used.Add(int64(share * float64(loadEvery)))
			time.Sleep(loadEvery)
		}
		cancel()
		synctest.Wait()
		if want := []int{busyPercent, idlePercent, busyPercent, idlePercent, restPercent, busyPercent}; !slices.Equal(percents, want) {
			t.Errorf("the percentages were %v, want %v", percents, want)
		}
	})
}

// Thousands of idle tablets take some processor time, and make little garbage. That must not earn them four times their size.
func TestLittleGarbageIsNoLoad(t *testing.T) {
	for allocated, want := range map[uint64]bool{5 << 20: false, 50 << 20: true} {
		if got := (load{cpu: loadEvery / 20, allocated: allocated, live: 200 << 20}).busySince(load{}); got != want {
			t.Errorf("after %d bytes, busy is %v", allocated, got)
		}
	}
}

// A node with few keys stays small under a load of short values, and long values cause no more collections for that.
func TestTheLeastGarbageFollowsTheAllocations(t *testing.T) {
	last := load{cpu: time.Minute, allocated: 1 << 40}
	for perSecond, want := range map[uint64]uint64{0: 32, 100: 32, 200: 50, 400: 100, 2000: 128} { // in MiB
		if got := (load{cpu: last.cpu + time.Second, allocated: last.allocated + perSecond<<20}).leastGarbage(last); got != want<<20 {
			t.Errorf("%d MiB a second earn %d bytes of garbage, want %d MiB", perSecond, got, want)
		}
	}
}

// The collector's limit follows --memory, and never exceeds the machine.
func TestTheLimitOfTheHeap(t *testing.T) {
	for machine, want := range map[config.Size]int64{0: node.HeapLimit(256<<20, 0), 1 << 30: node.HeapLimit(256<<20, 0), 256 << 20: 192 << 20} {
		if got := heapLimit(config.Serve{Memory: 256 << 20, SearchMemory: 128 << 20, Machine: machine}, 0); got != want {
			t.Errorf("the limit on a machine of %d bytes is %d, want %d", machine, got, want)
		}
	}
}

// With a limit below its indexes, a node would collect garbage all the time. Without indexes it must return to its old bound.
func TestTheLimitFollowsTheIndexes(t *testing.T) {
	var used, limit atomic.Int64
	base := node.HeapLimit(64<<20, 0)
	limitHeap(t.Context(), config.Serve{Memory: 64 << 20, Machine: 4 << 30}, used.Load, limit.Swap)
	for _, c := range []struct{ used, want int64 }{{500 << 20, base + 1000<<20}, {2 << 30, 3 << 30}, {0, base}} {
		used.Store(c.used)
		for deadline := time.Now().Add(time.Minute); limit.Load() != c.want; runtime.GC() {
			if time.Now().After(deadline) {
				t.Fatalf("with %d bytes of indexes the limit is %d, want %d", c.used, limit.Load(), c.want)
			}
		}
	}
}

// A large command does not multiply a node's memory by five, and a heap that is costly to scan is collected rarely.
func TestLongValuesEarnLittleGarbage(t *testing.T) {
	var got int
	g := &growth{set: func(percent int) int { got = percent; return 0 }, load: busyPercent}
	for _, c := range []struct {
		live, scanned uint64 // in MiB
		load, want    int
	}{{0, 0, busyPercent, 400}, {30, 5, busyPercent, 400}, {100, 50, busyPercent, 200}, {100, 100, busyPercent, 400}, {100, 50, idlePercent, 100}, {1000, 100, busyPercent, 40}, {1000, 200, busyPercent, 50}, {1000, 750, busyPercent, 150}, {128, 5, busyPercent, 100}, {1000, 20, busyPercent, 10}} {
		g.setForLoad(c.load)
		if g.setForHeap(heapPercent(c.live<<20, c.scanned<<20, 128<<20)); got != c.want {
			t.Errorf("%+v: the heap may grow by %d %%", c, got)
		}
	}
	if got := heapPercent(800<<20, 4<<20, 32<<20); got != 15 {
		t.Errorf("a large heap of leaves may grow by %d %%", got)
	}
	var calls atomic.Int32
	afterEachCollection(t.Context(), func() { calls.Add(1) })
	for deadline := time.Now().Add(time.Minute); calls.Load() < 3; runtime.GC() {
		if time.Now().After(deadline) {
			t.Fatalf("the heap was measured %d times in a minute of collections", calls.Load())
		}
	}
}
