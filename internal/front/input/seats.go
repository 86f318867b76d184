package input

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/loop"
)

// seatLease is the time after which a seat goes to the next session, although its holder still waits, as for BLPOP or a lost tablet.
const seatLease = time.Second

// Seats lets a bounded number of sessions read and execute long pipelines at a time. The others wait in the order of their arrival, and
// their commands stay in their sockets. So thousands of writers cost little more memory and time than a few.
//
// Any goroutine may use Seats. Its lock comes before that of a loop.
type Seats struct {
	limit int
	full  atomic.Bool // all seats are taken

	mu     sync.Mutex
	taken  []*Seat     // guarded by mu: oldest first
	queue  []*Seat     // guarded by mu: at most one for each session
	expiry *time.Timer // guarded by mu: runs admit while sessions wait
}

// Seat is the turn of one session.
type Seat struct {
	task    *loop.Task
	granted atomic.Bool
	since   time.Time // guarded by Seats.mu
}

// NewSeats returns a number of seats, at least one.
func NewSeats(n int) *Seats { return &Seats{limit: max(n, 1)} }

// Full reports whether a session would probably have to wait.
func (s *Seats) Full() bool { return s.full.Load() }

// Ask returns a seat for the calling task. Unless it is granted at once, the task is woken when it is.
func (s *Seats) Ask(task *loop.Task) *Seat {
	seat := &Seat{task: task}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue = append(s.queue, seat)
	s.admit(seat)
	return seat
}

// Granted reports whether the turn has come.
func (s *Seat) Granted() bool { return s.granted.Load() }

// Take parks the calling task until it has a seat.
func (s *Seats) Take(task *loop.Task) *Seat {
	seat := s.Ask(task)
	for !seat.Granted() {
		task.Park()
	}
	return seat
}

// Give frees a seat, unless its lease has ended.
func (s *Seats) Give(seat *Seat) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.taken, seat); i >= 0 {
		s.taken = slices.Delete(s.taken, i, i+1)
		s.admit(nil)
	}
}

// admit gives the free and the expired seats to the first in the queue. It wakes all of them but the caller. s.mu is held.
func (s *Seats) admit(caller *Seat) {
	defer func() { s.full.Store(len(s.taken) == s.limit) }()
	now := time.Now()
	for len(s.queue) > 0 {
		if len(s.taken) == s.limit {
			if left := seatLease - now.Sub(s.taken[0].since); left > 0 {
				s.admitAfter(left)
				return
			}
			s.taken = slices.Delete(s.taken, 0, 1)
		}
		seat := s.queue[0]
		s.queue[0], s.queue = nil, s.queue[1:]
		s.taken, seat.since = append(s.taken, seat), now
		seat.granted.Store(true)
		if seat != caller {
			seat.task.Wake()
		}
	}
}

func (s *Seats) admitAfter(d time.Duration) {
	if s.expiry != nil {
		s.expiry.Reset(d)
		return
	}
	s.expiry = time.AfterFunc(d, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.admit(nil)
	})
}
