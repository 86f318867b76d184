package store

import (
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// grantEvery is the interval at which postponed compactions are retried.
const grantEvery = 100 * time.Millisecond

const (
	// yieldFor is how long a call of Yield lasts.
	yieldFor = 10 * time.Second
	// A compaction that yields works for yieldStep or a little more, and then pauses yieldShare times as long, up to maxYield.
	yieldStep  = time.Millisecond
	yieldShare = 5
	maxYield   = 100 * time.Millisecond
)

// crowdedPause follows each step of a compaction while compactions occupy all processors. Go would otherwise poll the network only every
// 10 ms, and a request would wait that long several times. runtime.Gosched does not make it poll.
const crowdedPause = time.Millisecond

// Yield makes compactions leave most of their time to other work, for some seconds. They do not if they have fallen behind.
func (s *Store) Yield() { s.compactions.yield() }

// scheduler decides when compactions run: as many at a time as the database allows without permission. It works like
// Pebble's own scheduler, but without a ticker that wakes an idle process ten times a second.
type scheduler struct {
	db         pebble.DBForCompaction // set once, before any other call
	processors int

	mu       sync.Mutex
	running  int         // number of running compactions; guarded by mu, like all fields below
	granting bool        // a goroutine is calling db to start compactions; only one may
	idle     *sync.Cond  // signalled when granting becomes false; uses mu
	timer    *time.Timer // set while a retry is planned
	held     bool        // see hold
	closed   bool
	yielded  time.Time // the last call of yield
	restEnds time.Time // see rest
}

var _ pebble.CompactionScheduler = (*scheduler)(nil)

func newScheduler(processors int) *scheduler {
	s := &scheduler{processors: processors}
	s.idle = sync.NewCond(&s.mu)
	return s
}

// hold postpones all compactions until release. It must precede the first call of TrySchedule.
func (s *scheduler) hold() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = true
}

// release starts the compactions that hold has postponed.
func (s *scheduler) release() {
	s.mu.Lock()
	s.held = false
	s.mu.Unlock()
	s.grant()
}

// rest postpones the next compaction.
func (s *scheduler) rest(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.restEnds = time.Now().Add(d)
}

// mayStart reports whether another compaction may run now. mu is held.
func (s *scheduler) mayStart() bool {
	return s.db.GetAllowedWithoutPermission() > s.running && !time.Now().Before(s.restEnds)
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
	if s.closed || s.held {
		return false, nil
	}
	if s.mayStart() {
		s.running++
		return true, &grant{s: s}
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
		if !s.mayStart() {
			break
		}
		s.granting = true
		s.mu.Unlock()
		waiting, _ := s.db.GetWaitingCompaction()
		begun := waiting && s.db.Schedule(&grant{s: s})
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

func (s *scheduler) yield() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.yielded = time.Now()
}

// pause returns how long a compaction pauses after a step. Pebble allows more than one at a time when they are behind.
func (s *scheduler) pause(step time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return 0
	case time.Since(s.yielded) < yieldFor && s.db.GetAllowedWithoutPermission() <= 1:
		return min(yieldShare*step, maxYield)
	case s.running >= s.processors:
		return crowdedPause
	}
	return 0
}

// grant is the permission to run one compaction.
type grant struct {
	s       *scheduler
	resumed time.Time // the beginning of its current step
}

// Started implements pebble.CompactionGrantHandle.
func (g *grant) Started() { g.resumed = time.Now() }

// MeasureCPU implements pebble.CompactionGrantHandle.
func (*grant) MeasureCPU(pebble.CompactionGoroutineKind) {}

// CumulativeStats implements pebble.CompactionGrantHandle. The compaction calls it after every few keys, and holds no lock.
func (g *grant) CumulativeStats(pebble.CompactionGrantHandleStats) {
	took := time.Since(g.resumed)
	if took < yieldStep {
		return
	}
	time.Sleep(g.s.pause(took))
	g.resumed = time.Now()
}

// Done implements pebble.CompactionGrantHandle.
func (g *grant) Done() {
	g.s.mu.Lock()
	g.s.running--
	g.s.mu.Unlock()
	g.s.grant()
}
