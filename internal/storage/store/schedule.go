package store

import (
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// grantEvery is the interval at which postponed compactions are retried.
const grantEvery = 100 * time.Millisecond

// scheduler decides when compactions run: as many at a time as the database allows without permission. It works like
// Pebble's own scheduler, but without a ticker that wakes an idle process ten times a second.
type scheduler struct {
	db pebble.DBForCompaction // set once, before any other call

	mu       sync.Mutex
	running  int         // number of running compactions; guarded by mu, like all fields below
	granting bool        // a goroutine is calling db to start compactions; only one may
	idle     *sync.Cond  // signalled when granting becomes false; uses mu
	timer    *time.Timer // set while a retry is planned
	closed   bool
}

var _ pebble.CompactionScheduler = (*scheduler)(nil)

func newScheduler() *scheduler {
	s := &scheduler{}
	s.idle = sync.NewCond(&s.mu)
	return s
}

// Register implements pebble.CompactionScheduler.
func (s *scheduler) Register(_ int, db pebble.DBForCompaction) { s.db = db }

// Unregister implements pebble.CompactionScheduler. After it returns, the scheduler no longer calls db.
func (s *scheduler) Unregister() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	if s.timer != nil {
		s.timer.Stop()
	}
	for s.granting {
		s.idle.Wait()
	}
}

// TrySchedule implements pebble.CompactionScheduler.
func (s *scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false, nil
	}
	if s.db.GetAllowedWithoutPermission() > s.running {
		s.running++
		return true, grant{s}
	}
	s.planRetry(grantEvery)
	return false, nil
}

// UpdateGetAllowedWithoutPermission implements pebble.CompactionScheduler. The caller may hold locks that grant needs,
// so another goroutine calls grant.
func (s *scheduler) UpdateGetAllowedWithoutPermission() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Reset(0)
	}
}

// planRetry plans a call of grant unless one is planned. mu is held.
func (s *scheduler) planRetry(in time.Duration) {
	if s.timer == nil && !s.closed {
		s.timer = time.AfterFunc(in, func() {
			s.mu.Lock()
			s.timer = nil
			s.mu.Unlock()
			s.grant()
		})
	}
}

// grant starts waiting compactions, up to the allowed number.
func (s *scheduler) grant() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.granting {
		s.idle.Wait()
	}
	for !s.closed {
		if s.db.GetAllowedWithoutPermission() <= s.running {
			break
		}
		s.granting = true
		s.mu.Unlock()
		waiting, _ := s.db.GetWaitingCompaction()
		begun := waiting && s.db.Schedule(grant{s})
		s.mu.Lock()
		s.granting = false
		s.idle.Broadcast()
		if !begun {
			return
		}
		s.running++
	}
	s.planRetry(grantEvery)
}

// grant is the permission to run one compaction.
type grant struct{ s *scheduler }

// Started implements pebble.CompactionGrantHandle.
func (grant) Started() {}

// MeasureCPU implements pebble.CompactionGrantHandle.
func (grant) MeasureCPU(pebble.CompactionGoroutineKind) {}

// CumulativeStats implements pebble.CompactionGrantHandle.
func (grant) CumulativeStats(pebble.CompactionGrantHandleStats) {}

// Done implements pebble.CompactionGrantHandle.
func (g grant) Done() {
	g.s.mu.Lock()
	g.s.running--
	g.s.mu.Unlock()
	g.s.grant()
}
