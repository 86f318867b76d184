package node

import (
	"runtime"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/node/config"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// busyEvery is the interval at which a node announces that scripts keep its worker from ticking.
const busyEvery = 250 * time.Millisecond

// busyWorker holds the times of elapsed at which the worker has ticked last, and at which it has announced that it is busy.
type busyWorker struct {
	ticked    time.Duration // changes only outside of turns
	mu        sync.Mutex    // several lanes may run scripts
	announced time.Duration // guarded by mu
}

// scriptRuns implements core.Config.ScriptRuns.
func (n *Node) scriptRuns() {
	w, now := n.worker, elapsed()
	if w == nil {
		return // the replicas apply their logs again before the node has connections
	}
	w.loop.Release() // reads go on beside the script
	b := &w.busy
	if now-b.ticked < busyEvery {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if now-b.announced >= busyEvery {
		b.announced = now
		w.core.AnnounceBusy(now-b.ticked, w.frames)
	}
}

// smallMemory is the --memory below which a node collects its garbage before a read of the class Huge. Such a node has no room for
// the dropped replies of earlier ones, and its small heap is collected quickly.
const smallMemory = 256 * config.MiB

// newSlowReads returns a core.Config.SlowRead with which the reads of a class leave one processor to others. Otherwise every
// other goroutine of the node would wait for a time slice of each read.
func newSlowReads(memory config.Size) func(statemachine.ReadClass, func()) {
	var running [statemachine.ReadClasses]chan struct{}
	for c := range running {
		running[c] = make(chan struct{}, max(runtime.GOMAXPROCS(0)-1, 1))
	}
	running[statemachine.Huge] = make(chan struct{}, 1)
	return func(c statemachine.ReadClass, read func()) {
		running[c] <- struct{}{}
		defer func() { <-running[c] }()
		if c == statemachine.Huge && memory < smallMemory {
			runtime.GC()
		}
		read()
	}
}
