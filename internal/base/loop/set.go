package loop

import "sync/atomic"

// fewProcessors is the number of processors up to which one loop runs everything. A second one costs more than it gives, unless the
// clients use pipelines.
const fewProcessors = 3

// Set is the loops of a node. A nil Set has none.
type Set struct {
	main    *Loop
	clients []*Loop
	next    atomic.Uint64
}

// NewSet starts the loops for a number of processors. With more than a few, the worker and the peers have one, and the clients all others.
func NewSet(processors int) (*Set, error) {
	main, err := New()
	if main == nil {
		return nil, err
	}
	s := &Set{main: main}
	for processors > fewProcessors && len(s.clients) < processors-1 {
		l, err := New()
		if err != nil {
			s.Close()
			return nil, err
		}
		s.clients = append(s.clients, l)
	}
	return s, nil
}

// Main returns the loop of the worker and the peers.
func (s *Set) Main() *Loop {
	if s == nil {
		return nil
	}
	return s.main
}

// Next returns the loop for a new client.
func (s *Set) Next() *Loop {
	if s == nil || len(s.clients) == 0 {
		return s.Main()
	}
	return s.clients[s.next.Add(1)%uint64(len(s.clients))]
}

// Close closes all loops.
func (s *Set) Close() {
	if s == nil {
		return
	}
	s.main.Close()
	for _, l := range s.clients {
		l.Close()
	}
}
