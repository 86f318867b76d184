package store

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// backlog is a database with waiting compactions.
type backlog struct {
	mu               sync.Mutex
	allowed, waiting int
	begun            []pebble.CompactionGrantHandle
	asked            int
}

func (b *backlog) GetAllowedWithoutPermission() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.asked++
	return b.allowed
}

func (b *backlog) GetWaitingCompaction() (bool, pebble.WaitingCompaction) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiting > 0, pebble.WaitingCompaction{}
}

func (b *backlog) Schedule(h pebble.CompactionGrantHandle) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting--
	b.begun = append(b.begun, h)
	return true
}

func (b *backlog) set(allowed, waiting int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.allowed, b.waiting = allowed, waiting
}

// seen returns the compactions that have started, and the number of queries to the database.
func (b *backlog) seen() (begun []pebble.CompactionGrantHandle, asked int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.begun, b.asked
}

// A postponed compaction starts when another one ends, or soon after the database allows more. If none is waiting,
// nothing wakes the process.
func TestCompactionsThatWaitAreBegun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &backlog{allowed: 1}
		s := newScheduler(2)
		s.Register(2, db)
		ok, first := s.TrySchedule()
		if !ok {
			t.Fatal("the first compaction has to wait")
		}
		db.set(1, 2)
		if ok, _ := s.TrySchedule(); ok {
			t.Fatal("two at a time, one is allowed")
		}
		first.Done()
		if begun, _ := db.seen(); len(begun) != 1 {
			t.Fatalf("%d have begun when the first had ended, want 1", len(begun))
		}
		db.set(2, 1)
		time.Sleep(2 * grantEvery)
		begun, _ := db.seen()
		if len(begun) != 2 {
			t.Fatalf("%d have begun after two are allowed, want 2", len(begun))
		}
		for _, h := range begun {
			h.Done()
		}
		time.Sleep(time.Second)
		_, asked := db.seen()
		time.Sleep(time.Hour)
		if _, now := db.seen(); now != asked {
			t.Errorf("asked %d times in an idle hour", now-asked)
		}
		s.Unregister()
		if ok, _ := s.TrySchedule(); ok {
			t.Error("a compaction begins after the end")
		}
	})
}

// Compactions pause after Yield unless they are behind, and briefly if they occupy all processors. Otherwise requests wait for them.
func TestCompactionsLeaveTimeForRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, s := &backlog{allowed: 1}, newScheduler(2)
		s.Register(2, db)
		_, compaction := s.TrySchedule()
		compaction.Started()
		work := func(when string, took, pause time.Duration) {
			t.Helper()
			time.Sleep(took)
			begun := time.Now()
			compaction.CumulativeStats(pebble.CompactionGrantHandleStats{})
			if got := time.Since(begun); got != pause {
				t.Errorf("%s, the pause after %v is %v, want %v", when, took, got, pause)
			}
		}
		work("at first", time.Millisecond, 0)
		s.yield()
		work("within a step", time.Millisecond/2, 0)
		work("at its end", time.Millisecond/2, 5*time.Millisecond)
		work("on a slow disk", time.Second, maxYield)
		db.set(2, 0)
		work("with a backlog", time.Millisecond, 0)
		_, second := s.TrySchedule()
		work("with a compaction on each processor", time.Millisecond, crowdedPause)
		work("with both on a slow disk", time.Second, crowdedPause)
		second.Done()
		work("with a free processor", time.Millisecond, 0)
		db.set(1, 0)
		work("long after the last call", yieldFor, 0)
		s.yield()
		s.Unregister()
		work("while the store closes", time.Millisecond, 0)
	})
}
