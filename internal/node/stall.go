package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
)

// A disk may hang for hours without an error. So another goroutine watches the worker's writes and syncs.
// During a long one it stops further turns, and ends the requests that reach their deadline. After stallAfter the node is stalled: it is not ready,
// refuses requests, tells the other members why, and closes its connections. The others then treat it as dead: they elect new leaders,
// also for quiescent tablets, and replace its replicas after the grace period. When the wait ends, the node connects again.
//
// A wait also lasts if the worker is only slow, for example while it helps the garbage collector on a crowded machine. Then no file is
// being written, and the node is not stalled.

const (
	watchEvery = 250 * time.Millisecond
	// stallAfter is how long one wait for the disk lasts until the node is stalled. The watcher counts its own ticks, so a pause of the
	// whole process is no stall.
	stallAfter = 4 * time.Second
	// slowAtMost is how long a slow worker explains a wait. The disk may also hang in a call that the store does not report, such as a read.
	slowAtMost = 16 * time.Second
)

var (
	errStalled      = fmt.Errorf("the disk of this node hangs: a write or fsync has lasted more than %v", stallAfter)
	stalledFailure  = &request.Failure{Outcome: request.Busy, Message: errStalled.Error() + "; nothing was applied. Use another node"}
	slowDiskFailure = &request.Failure{Outcome: request.Busy, Message: "this node has waited for its store beyond --request-timeout; nothing was applied"}
)

// diskWait is a wait for the disk in which the worker takes no input, as other goroutines see it.
type diskWait struct {
	number  waitNumber
	stalled atomic.Bool
	// step is odd while the worker handles input during a sync. It may notice the end of the sync only afterwards.
	step atomic.Uint64

	mu   sync.Mutex
	lent bool // guarded by mu: the worker is inside the store or in awaitOwnSync, so the holder of mu may use the core
	// ahead is guarded by mu, too. It is set in awaitOwnSync: the worker waits for the sync of entries that it has evaluated.
	ahead bool
	// writesFiles is Store.WritesFiles; tests replace it. It is guarded by mu.
	writesFiles func() bool
}

// onlySlow reports whether the worker has been in the store or in one step since the last tick, while no file is being written.
func (d *diskWait) onlySlow(inStore bool, lastStep uint64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	step := d.step.Load()
	return (inStore || step == lastStep && step%2 == 1) && !d.writesFiles()
}

// waitNumber increases at the beginning and at the end of each wait, so it is odd during one.
type waitNumber struct {
	n       atomic.Uint64
	sleeper atomic.Pointer[chan struct{}] // gets a value at the next increase
}

// Load returns the number.
func (w *waitNumber) Load() uint64 { return w.n.Load() }

// Add increases the number.
func (w *waitNumber) Add(delta uint64) {
	w.n.Add(delta)
	if c := w.sleeper.Load(); c != nil && w.sleeper.CompareAndSwap(c, nil) {
		*c <- struct{}{}
	}
}

// awaitDisk returns when the numbers of the write and the sync are no longer these, or the worker has ended.
func (w *worker) awaitDisk(write, sync uint64) {
	changed := make(chan struct{}, 2) // room for both
	w.disk.number.sleeper.Store(&changed)
	w.sync.number.sleeper.Store(&changed)
	if w.disk.number.Load() == write && w.sync.number.Load() == sync {
		select {
		case <-changed:
		case <-w.done:
		}
	}
}

// lend begins or ends a wait in which the worker takes no input.
func (d *diskWait) lend(lent bool) {
	d.mu.Lock()
	d.lent = lent
	d.mu.Unlock()
	d.number.Add(1)
}

// lendAhead is like lend, for the wait of awaitOwnSync.
func (d *diskWait) lendAhead(ahead bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lent, d.ahead = ahead, ahead
}

// lookAhead runs fn, which only looks at the core, if the worker is in awaitOwnSync. It reports whether it did.
func (w *worker) lookAhead(fn func(*core.Core)) bool {
	w.disk.mu.Lock()
	defer w.disk.mu.Unlock()
	if w.disk.ahead {
		fn(w.core)
	}
	return w.disk.ahead
}

// visit runs fn while the worker waits for the disk: at once if the worker takes no input, and otherwise as its next input.
// The core may be ahead of the disk, so fn must not use its replicas.
func (w *worker) visit(fn func(*core.Core)) {
	run := func(c *core.Core) {
		if c != nil {
			c.At(w.clock.now())
			fn(c)
		}
	}
	w.disk.mu.Lock()
	defer w.disk.mu.Unlock()
	if w.disk.lent {
		run(w.core)
	} else {
		w.inbox.call(run)
	}
}

// watchDisk watches the worker's waits for the disk, until the node stops. It sleeps while the node writes nothing.
func (n *Node) watchDisk() {
	ticker := time.NewTicker(watchEvery)
	defer ticker.Stop()
	var lastWrite, lastSync, lastStep uint64
	var waited, hung time.Duration // the whole wait, and its latest part in which the disk has not answered
	for {
		select {
		case <-ticker.C:
		case <-n.worker.done:
			return
		}
		write, sync := n.worker.disk.number.Load(), n.worker.sync.number.Load()
		if inStore := write == lastWrite && write%2 == 1; inStore || sync == lastSync && sync%2 == 1 {
			waited, hung = waited+watchEvery, hung+watchEvery
			if hung <= stallAfter && waited <= slowAtMost && n.worker.disk.onlySlow(inStore, lastStep) {
				hung = 0
			}
			n.duringWait(waited, hung)
		} else {
			n.afterWait(hung)
			waited, hung = 0, 0
		}
		if write == lastWrite && sync == lastSync && waited == 0 {
			ticker.Stop()
			n.worker.awaitDisk(write, sync)
			ticker.Reset(watchEvery)
		}
		lastWrite, lastSync, lastStep = write, sync, n.worker.disk.step.Load()
	}
}

// duringWait does what is due when the worker has waited, and the disk has hung, for so long.
func (n *Node) duringWait(waited, hung time.Duration) {
	w := n.worker
	w.visit(func(c *core.Core) {
		w.driver.Overdue()
		c.ExpireRequests()
		if hung >= stallAfter {
			refuseStalled(w.driver.TakeHeld())
		}
	})
	switch {
	case hung < stallAfter:
		endWaiting := func(*core.Core) { // the core does not get these requests, so it cannot end them
			for _, r := range w.inbox.takeRequests() {
				r.End(nil, slowDiskFailure)
			}
		}
		if waited >= n.cfg.RequestTimeout && !w.lookAhead(endWaiting) && w.disk.number.Load()%2 == 1 && hung < waited {
			endWaiting(nil)
		}
		return
	case hung == stallAfter:
		w.disk.stalled.Store(true)
		n.sentinel.publish()
		n.log.Error("the disk hangs: this node is not ready, and takes no part in the cluster until its write ends", "dir", n.cfg.Dir, "waited", waited.String())
		w.visit(func(c *core.Core) { c.AnnounceStall(w.frames) })
	default: // the announcement has had time to leave
		n.net.Suspend()
	}
	refuseStalled(w.inbox.takeRequests())
}

// refuseStalled ends requests that the core has not seen.
func refuseStalled(reqs []*request.Request) {
	for _, r := range reqs {
		r.End(nil, stalledFailure)
	}
}

// afterWait ends the stall, if there was one.
func (n *Node) afterWait(waited time.Duration) {
	if waited >= stallAfter {
		n.net.Resume()
		n.worker.disk.stalled.Store(false)
		n.sentinel.publish()
		n.log.Info("the disk answers again", "dir", n.cfg.Dir, "waited", waited.String())
	}
}

// takeRequests removes the requests that the worker has not taken, and returns them.
func (in *inbox) takeRequests() []*request.Request {
	in.mu.Lock()
	defer in.mu.Unlock()
	reqs := in.reqs
	in.reqs = nil
	return reqs
}

// doUnlessStuck is like do for a function that only looks at the core. During a long awaitOwnSync, fn runs on the caller's goroutine.
// It gives up if the node is stalled and the worker is inside the store. It returns nil if fn ran.
func (w *worker) doUnlessStuck(ctx context.Context, fn func(*core.Core)) error {
	return w.await(ctx, fn, true)
}

// await is like doUnlessStuck. Unless looks is true, fn never runs while the core is ahead of the disk.
func (w *worker) await(ctx context.Context, fn func(*core.Core), looks bool) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, 2*watchEvery)
		ran := w.do(attempt, fn)
		late := errors.Is(attempt.Err(), context.DeadlineExceeded)
		cancel()
		switch {
		case ran:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case !late:
			return errStopping
		case looks && w.lookAhead(fn):
			return nil
		case w.disk.stalled.Load():
			return errStalled
		}
	}
}
