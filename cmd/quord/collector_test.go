package main

import (
	"context"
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

// The collector's limit follows --memory, and never exceeds the machine.
func TestTheLimitOfTheHeap(t *testing.T) {
	for machine, want := range map[config.Size]int64{0: node.HeapLimit(256 << 20), 1 << 30: node.HeapLimit(256 << 20), 256 << 20: 192 << 20} {
		if got := heapLimit(config.Serve{Memory: 256 << 20, Machine: machine}); got != want {
			t.Errorf("the limit on a machine of %d bytes is %d, want %d", machine, got, want)
		}
	}
}
