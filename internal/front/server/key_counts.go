package server

import (
	"sync"
	"time"

	"github.com/quorddb/quord/internal/serving/allkeys"
)

// keyCountWait is the time that INFO waits for a new count.
const keyCountWait = 250 * time.Millisecond

// keyCountCache has the recent numbers of keys, and renews them for INFO.
type keyCountCache struct {
	allkeys.Recent

	mu       sync.Mutex
	counting chan struct{} // closed when the current count ends; nil if none is running
}

// recentKeys returns the numbers of keys, or nil if no count has succeeded yet. They are fresh if the tablets answer in time.
func (s *Server) recentKeys() allkeys.Counts {
	if counts, fresh := s.keys.Latest(s.backend.Now()); fresh {
		return counts
	}
	if counting := s.recount(); counting != nil {
		timer := time.NewTimer(keyCountWait)
		defer timer.Stop()
		select {
		case <-counting:
		case <-timer.C:
		}
	}
	counts, _ := s.keys.Latest(s.backend.Now())
	return counts
}

// recount starts a goroutine that counts the keys, unless one runs or the server is closing. It returns keyCountCache.counting.
func (s *Server) recount() <-chan struct{} {
	s.keys.mu.Lock()
	defer s.keys.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing || s.keys.counting != nil {
		return s.keys.counting
	}
	s.running.Add(1)
	done := make(chan struct{})
	s.keys.counting = done
	go func() {
		defer s.running.Done()
		_, _ = s.keys.Count(s.newHost()) // INFO shows the previous count if this one fails
		s.keys.mu.Lock()
		defer s.keys.mu.Unlock()
		s.keys.counting = nil
		close(done)
	}()
	return done
}
