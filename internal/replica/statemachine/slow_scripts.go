package statemachine

import (
	"strings"
	"sync"
	"sync/atomic"
)

// SlowScripts remembers the work of scripts that took long. A node uses it before it proposes one of them again, and to name the
// slowest one. Several goroutines may use it. The zero value is ready to use.
type SlowScripts struct {
	known atomic.Bool    // work has entries
	mu    sync.Mutex     // guards all below
	work  map[string]int // of the latest execution, by name in lower case
	// periods holds the slowest scripts of the last hour.
	periods [6]SlowScript
}

// SlowScript is a slow execution of a script.
type SlowScript struct {
	// Name is the SHA1 of the script, or the name of the function.
	Name string
	// Work is about the number of nanoseconds.
	Work   int
	period int64 // number of the period since 1970
}

const (
	// slowScript is the work from which a script counts as slow, and maxSlowScripts the number of scripts that are remembered.
	slowScript     = 256 << 10
	maxSlowScripts = 1024
	// slowPeriod is a part of an hour, in milliseconds.
	slowPeriod = 3_600_000 / 6
)

// noteScript records an execution at a time in milliseconds since 1970.
func (l *LongValues) noteScript(name string, work int, now int64) {
	if l == nil {
		return
	}
	s := &l.Scripts
	if work < slowScript && !s.known.Load() {
		return
	}
	name = strings.ToLower(name)
	s.mu.Lock()
	defer s.mu.Unlock()
	defer func() { s.known.Store(len(s.work) > 0) }()
	if work < slowScript {
		delete(s.work, name)
		return
	}
	if s.work == nil || len(s.work) == maxSlowScripts {
		s.work = map[string]int{}
	}
	s.work[name] = work
	period := now / slowPeriod
	p := &s.periods[period%int64(len(s.periods))]
	if p.period != period || work > p.Work {
		*p = SlowScript{name, work, period}
	}
}

// Slowest returns the slowest execution of the hour before a time in milliseconds since 1970. Its Work is 0 if there was none.
func (s *SlowScripts) Slowest(now int64) (slowest SlowScript) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.periods {
		if p.period > now/slowPeriod-int64(len(s.periods)) && p.Work > slowest.Work {
			slowest = p
		}
	}
	return slowest
}

// workOf returns the work of the latest execution of a script, or 0 if it was short.
func (s *SlowScripts) workOf(name []byte) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.work[strings.ToLower(string(name))]
}
