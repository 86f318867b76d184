package loop

import (
	"math"
	"sync/atomic"
)

// fewProcessors is the number of processors up to which one loop runs everything. A second one costs more than it gives, unless the
// clients use pipelines.
const fewProcessors = 3

// Set is the loops of a node. A nil Set has none.
type Set struct {
	main    *Loop
	clients []*Loop
	all     []*Loop
	next    atomic.Uint64
}

// NewSet starts the loops for a number of processors. With more than a few, the worker and the peers have one, and the clients all others.
func NewSet(processors int) (*Set, error) {
	main, err := New()
	if main == nil {
		return nil, err
	}
	s := &Set{main: main, all: []*Loop{main}}
	if processors <= fewProcessors {
		return s, nil
	}
	main.spare.Store(int32(processors / 2)) // the others are for goroutines, such as those that apply entries
	for len(s.all) < processors {
		l, err := newLoop(main.spare)
		if err != nil {
			s.Close()
			return nil, err
		}
		s.all = append(s.all, l)
	}
	s.clients = s.all[1:]
	return s, nil
}

// Main returns the loop of the worker and the peers.
func (s *Set) Main() *Loop {
	if s == nil {
		return nil
	}
	return s.main
}

// Next returns the loop for a new client: one of those with the fewest. Taking them in turn would not do, because short connections between
// the lasting ones could put all of these on one loop.
func (s *Set) Next() *Loop {
	if s == nil || len(s.clients) == 0 {
		return s.Main()
	}
	var best *Loop
	fewest, first := math.MaxInt, int(s.next.Add(1)%uint64(len(s.clients)))
	for i := range s.clients {
		l := s.clients[(first+i)%len(s.clients)]
		l.mu.Lock()
		if l.users < fewest {
			best, fewest = l, l.users
		}
		l.mu.Unlock()
	}
	return best
}

// Release releases all loops, for a caller that does not know on which one it runs.
func (s *Set) Release() { s.each((*Loop).Release) }

// Unwatch ends the checks for tasks that keep their loop. It is for tests, which can then tell whether a task leaves by itself.
func (s *Set) Unwatch() {
	s.each(func(l *Loop) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.unwatched = true
	})
}

// Close closes all loops.
func (s *Set) Close() { s.each((*Loop).Close) }

func (s *Set) each(fn func(*Loop)) {
	if s != nil {
		for _, l := range s.all {
			fn(l)
		}
	}
}
