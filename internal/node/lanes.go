package node

import (
	"context"
	"runtime"
	"sync"

	"github.com/quorddb/quord/internal/core"
)

// lanes runs the parts of a turn that do not depend on each other (core.Lanes). The worker runs those that no other goroutine
// has begun, so it never waits for a goroutine to be scheduled.
type lanes struct {
	parts chan int
	fn    func(int)
	ended sync.WaitGroup // parts that are not run by the worker
}

// laneCount is the number of goroutines, with the worker: one for every second processor. The others are for clients and the
// network. Tests have more.
var laneCount = runtime.GOMAXPROCS(0) / 2

// commandsPerLane is the number of commands that is worth a goroutine: they take longer than to wake one.
var commandsPerLane = 4

// startLanes starts the goroutines.
func (n *Node) startLanes() core.Lanes {
	if laneCount < 2 {
		return core.Lanes{Clock: elapsed}
	}
	l := &lanes{parts: make(chan int, laneCount)}
	for range laneCount - 1 {
		n.spawn(func() { l.serve(n.ctx) })
	}
	return core.Lanes{Count: laneCount, Commands: commandsPerLane, Run: l.run, Clock: elapsed}
}

// serve runs parts until ctx ends. The worker may continue after that, alone.
func (l *lanes) serve(ctx context.Context) {
	for {
		select {
		case i := <-l.parts:
			l.fn(i)
			l.ended.Done()
		case <-ctx.Done():
			return
		}
	}
}

// run implements core.Lanes. Only the worker calls it.
func (l *lanes) run(n int, fn func(int)) {
	l.fn = fn
	l.ended.Add(n - 1)
	for i := 1; i < n; i++ {
		l.parts <- i
	}
	fn(0)
	for {
		select {
		case i := <-l.parts:
			fn(i)
			l.ended.Done()
		default:
			l.ended.Wait()
			return
		}
	}
}
