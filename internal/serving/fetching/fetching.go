// Package fetching keeps the worker from waiting for the disk.
//
// Before the worker evaluates a log entry or a read, other goroutines fetch the keys that are not in memory (statemachine.ColdKeys). A
// fetch is an effect of the node (serving.Host.Background), and its end is an event. It only fills caches, so no result depends on it. If
// it fails, is refused or hangs, the evaluation reads for itself. A disk that hangs therefore stops the worker as it would without fetches,
// and other replicas take over.
//
// Package tablet decides when entries wait, and package core when reads do. This package bounds the fetches of a node.
//
// Concurrency: Only the worker calls a Service, except for Wait. The package is pure.
package fetching

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

const (
	// maxRunning bounds the fetches that have a goroutine. The store has further ones, which help them.
	maxRunning = 64
	// maxRunningKeys bounds their keys, so that they do not displace each other from the caches. More would not reach the disk sooner. The
	// store bounds the bytes of each fetch, so largeFetches of any size may run at once.
	maxRunningKeys, largeFetches = 512, 4
	// MaxWaiting bounds the keys of the fetches that wait for a goroutine, and maxReadBytes the commands of all reads that wait.
	MaxWaiting   = 1 << 16
	maxReadBytes = 8 << 20
	// patience is how long a fetch may go without ending a read. A busy disk answers sooner.
	patience, checkEvery = time.Second, time.Second / 4
)

// Service runs the fetches of a node.
type Service struct {
	serving.Passive
	Node *serving.Host
	// InBackground is false if the node has no other goroutines. Then nothing waits for a fetch.
	InBackground bool

	running, waiting         []*fetch
	runningKeys, waitingKeys int
	readBytes                int
	checkAt                  time.Duration // when Tick looks for fetches that hang

	fetched uint64
	waited  atomic.Uint64
}

// fetch is a fetch that runs or waits.
type fetch struct {
	keys *statemachine.ColdKeys
	size int
	done func() // nil after its call
	// reads is the latest result of ColdKeys.Reads, and since the time at which it was new.
	reads uint64
	since time.Duration
}

func (f *fetch) release() {
	if done := f.done; done != nil {
		f.done = nil
		done()
	}
}

// Counts returns the number of reads of the fetches in the background, and of those for which the worker has waited.
func (s *Service) Counts() (fetched, waited uint64) { return s.fetched, s.waited.Load() }

// Waiting returns the number of keys whose fetches have not begun.
func (s *Service) Waiting() int { return s.waitingKeys }

// Wait implements tablet.Fetcher.
func (s *Service) Wait(keys *statemachine.ColdKeys) {
	keys.Fetch()
	s.waited.Add(keys.Reads())
}

// Start implements tablet.Fetcher.
func (s *Service) Start(g *tablet.Group, keys *statemachine.ColdKeys, done func()) bool {
	return s.Run(keys, func() {
		if s.Node.Replica(g.Tablet()) == g {
			done()
			s.Node.Touch(g.Tablet())
		}
	})
}

// StartRead is like Run for a read whose commands take some bytes.
func (s *Service) StartRead(keys *statemachine.ColdKeys, bytes int, done func()) bool {
	if s.readBytes > maxReadBytes || !s.Run(keys, func() { s.readBytes -= bytes; done() }) {
		return false
	}
	s.readBytes += bytes
	return true
}

// Run begins a fetch or queues it, and reports whether it did. If so, it calls done in a later event.
func (s *Service) Run(keys *statemachine.ColdKeys, done func()) bool {
	if !s.InBackground || s.waitingKeys+keys.Len() > MaxWaiting || s.allHang() {
		return false
	}
	f := &fetch{keys: keys, size: keys.Len(), done: done}
	s.waiting, s.waitingKeys = append(s.waiting, f), s.waitingKeys+f.size
	s.startWaiting()
	return true
}

// hasRoom reports whether another fetch may begin.
func (s *Service) hasRoom() bool {
	return len(s.running) < maxRunning && s.runningKeys < maxRunningKeys
}

func (s *Service) startWaiting() {
	for s.hasRoom() && len(s.waiting) > 0 {
		if len(s.running) == 0 {
			s.checkAt = s.Node.Now + checkEvery
		}
		f := s.takeWaiting()
		counted := min(f.size, maxRunningKeys/largeFetches)
		f.since, s.running, s.runningKeys = s.Node.Now, append(s.running, f), s.runningKeys+counted
		s.Node.Background(f.keys.Fetch, func() {
			s.fetched, s.runningKeys = s.fetched+f.keys.Reads(), s.runningKeys-counted
			s.running = slices.DeleteFunc(s.running, func(other *fetch) bool { return other == f })
			s.startWaiting()
			f.release()
		})
	}
}

func (s *Service) takeWaiting() *fetch {
	f := s.waiting[0]
	s.waiting[0], s.waiting = nil, s.waiting[1:]
	s.waitingKeys -= f.size
	return f
}

// allHang reports whether fetches that hang leave no room for others.
func (s *Service) allHang() bool {
	return !s.hasRoom() && !slices.ContainsFunc(s.running, func(f *fetch) bool { return f.done != nil })
}

// Tick implements serving.Service. It ends the waits for fetches that hang.
func (s *Service) Tick() {
	now := s.Node.Now
	if now < s.Next() {
		return
	}
	s.checkAt = now + checkEvery
	for _, f := range slices.Clone(s.running) {
		if reads := f.keys.Reads(); reads != f.reads {
			f.reads, f.since = reads, now
		} else if now >= f.since+patience {
			f.release()
		}
	}
	for len(s.waiting) > 0 && s.allHang() {
		s.takeWaiting().release()
	}
}

// Next implements serving.Service.
func (s *Service) Next() time.Duration {
	if len(s.running) == 0 {
		return tablet.Never
	}
	return s.checkAt
}
