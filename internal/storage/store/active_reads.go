package store

import (
	"sync"
	"sync/atomic"
)

// activeReads counts running reads, so that Close can wait for them and refuse new ones. Unlike with a sync.RWMutex, a
// read may start another read while Close waits, without a deadlock: the inner read is refused.
type activeReads struct {
	// state is the number of running reads, plus closedFlag after the start of Close.
	state   atomic.Int64
	once    sync.Once
	drained chan struct{}
}

const closedFlag = int64(1) << 62

func newActiveReads() activeReads { return activeReads{drained: make(chan struct{}, 1)} }

func (g *activeReads) closed() bool { return g.state.Load()&closedFlag != 0 }

// enter reports whether a read may start. If so, the caller must call leave afterwards.
func (g *activeReads) enter() bool {
	if g.state.Add(1)&closedFlag != 0 {
		g.leave()
		return false
	}
	return true
}

func (g *activeReads) leave() {
	if g.state.Add(-1) == closedFlag {
		select {
		case g.drained <- struct{}{}:
		default:
		}
	}
}

// close refuses new reads and waits for running ones.
func (g *activeReads) close() {
	g.once.Do(func() {
		if g.state.Or(closedFlag) != 0 {
			<-g.drained
		}
	})
}
