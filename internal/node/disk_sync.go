package node

import (
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/storage/kv"
)

// quickSync is the average time of syncs below which they run on the worker's loop, which saves two changes of threads. Slower ones run
// beside it, so that reads and messages go on. So does a quick one that turns out to be slow (loop.Patience).
const quickSync = 300 * time.Microsecond

// The states of a syncer.
const (
	syncIdle uint32 = iota
	syncWanted
	syncDone
	syncClosed
)

// syncer is the task that waits for the sync of one Write after the other.
type syncer struct {
	task, worker *loop.Task
	times        syncTimes
	state        atomic.Uint32
	// These belong to the syncer in the state syncWanted, and otherwise to the worker.
	pending kv.Pending
	err     error
	took    time.Duration
}

// start starts the task, which runs until close.
func (s *syncer) start(l *loop.Loop, worker *loop.Task) {
	s.task, s.worker = l.NewTask(loop.Writer), worker
	s.task.Start(s.run)
}

func (s *syncer) run() {
	for state := s.state.Load(); state != syncClosed; state = s.state.Load() {
		if state != syncWanted {
			s.task.Park()
			continue
		}
		begun := elapsed()
		s.err = s.pending.Wait()
		s.took = elapsed() - begun
		s.times.add(s.took)
		if s.state.CompareAndSwap(syncWanted, syncDone) {
			s.worker.WakeSoon()
		}
	}
}

// begin begins the sync of pending, unless it has begun.
func (s *syncer) begin() {
	if s.state.CompareAndSwap(syncIdle, syncWanted) {
		s.task.Wake()
	}
}

// ended reports whether the sync has ended, once.
func (s *syncer) ended() bool { return s.state.CompareAndSwap(syncDone, syncIdle) }

func (s *syncer) close() {
	s.state.Store(syncClosed)
	s.task.Wake()
}

// write passes a Write to the store. If sync is true, the caller must call awaitSync before the next one.
func (w *worker) write(changes *kv.Write, sync bool) error {
	if changes.Empty() {
		return nil
	}
	w.disk.lend(true)
	pending, err := w.store.Apply(changes, sync)
	if err == nil && !sync {
		err = pending.Wait()
	}
	w.disk.lend(false)
	if err != nil || !sync {
		return err
	}
	w.sync.pending = pending
	if w.loop == nil || w.commits.syncTime >= quickSync { // the worker applies committed entries meanwhile
		w.sync.task.Slow()
		w.sync.begin()
		w.task.Flush()
	}
	return nil
}

// awaitSync returns when the current Write is durable. Meanwhile it passes new input to the core and sends messages
// that do not depend on the disk: forwarded requests and replies to clients. It does not run a turn.
func (w *worker) awaitSync() error {
	w.disk.number.Add(1)
	defer w.disk.number.Add(1)
	w.commits.late = false
	defer w.inbox.setQuiet(false)
	w.sync.begin()
	idle := time.Duration(0)
	for {
		w.inbox.setQuiet(w.holdsWrites())
		begun := elapsed()
		if !w.inbox.signalled.Load() && w.sync.state.Load() != syncDone {
			w.task.Park()
		}
		now := elapsed()
		idle, w.asleep = idle+now-begun, w.asleep+now-begun
		if w.sync.ended() {
			if w.holdsWrites() {
				w.inbox.holdWrites(&w.commits)
			}
			w.commits.ended(now, w.sync.took, idle)
			return w.sync.err
		}
		if w.inbox.signalled.Load() {
			w.handleInput(true)
			w.configureFront()
			w.core.BeforeSync(w.frames)
		}
	}
}
