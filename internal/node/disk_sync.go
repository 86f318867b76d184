package node

import (
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/storage/kv"
)

// quickSync is the time of syncs below which they run on the worker's loop, which saves two changes of threads. Slower ones run
// beside it, on a thread or in the kernel's queue, so that reads and messages go on. So does a quick one that turns out to be slow (loop.Patience).
const quickSync = 300 * time.Microsecond

// syncsBeside reports whether the next sync runs beside the loop from its beginning. On a quick disk, a sync that makes the journal's file
// longer raises the average for a while, although the next ones are quick again.
func (g *groupCommit) syncsBeside() bool {
	mostlyQuick := g.syncTime < minSyncTime && bits.OnesCount8(g.quick) >= 7
	return g.syncTime >= quickSync && !mostlyQuick
}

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
	number       waitNumber // of the syncs
	// These belong to the syncer in the state syncWanted, and otherwise to the worker.
	pending kv.Pending          // nil between two syncs
	queued  kv.QueueablePending // pending, if it goes through the queue
	queue   syncQueue
	err     error
	took    time.Duration
}

// start starts the task, which runs until close.
func (s *syncer) start(l *loop.Loop, worker *loop.Task) {
	s.task, s.worker = l.NewTask(loop.Writer), worker
	s.queue.task = s.task
	s.task.Start(s.run)
}

func (s *syncer) run() {
	defer func() { s.queue.disk.Close() }()
	for state := s.state.Load(); state != syncClosed; state = s.state.Load() {
		if state != syncWanted {
			s.task.Park()
			continue
		}
		begun := elapsed()
		s.number.Add(1)
		if s.queued != nil {
			s.err = s.queued.WaitThrough(&s.queue)
		} else {
			s.err = s.pending.Wait()
		}
		s.number.Add(1)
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

// write passes a Write to the store. If sync is true, it begins a sync, and the caller must call awaitSync before the next one.
func (w *worker) write(changes *kv.Write, sync bool) error {
	if changes.Empty() && !sync {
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
	w.core.Syncs().Begin()
	w.sync.pending = pending
	if w.loop == nil || w.commits.syncsBeside() { // the worker applies committed entries meanwhile
		w.syncBeside()
	}
	return nil
}

// syncBeside begins the sync in the kernel's queue or on another thread, unless it has begun.
func (w *worker) syncBeside() {
	if w.sync.state.Load() != syncIdle {
		return
	}
	if p, ok := w.sync.pending.(kv.QueueablePending); ok && w.loop != nil && p.Queueable() && w.queues() {
		w.sync.queued = p
	} else {
		w.sync.task.SlowOnce()
	}
	w.sync.begin()
	w.task.Flush()
}

const (
	// longEvaluation is the average time of evaluations from which it pays to wake another thread for their sync.
	longEvaluation = 700 * time.Microsecond
	// evaluationSpread is by how much an evaluation may exceed twice the average, and still count in full.
	evaluationSpread = 150 * time.Microsecond
)

// evaluated notes how long a turn has evaluated its entries. One long evaluation counts as a short one: it must not make the reads of the
// next turns wait for a slow disk.
func (g *groupCommit) evaluated(took time.Duration) {
	g.evaluation += (min(took, 2*g.evaluation+evaluationSpread) - g.evaluation) / 8
}

// anticipates reports whether a node without others evaluates writes before their own sync has ended. The worker takes no input until its
// end, so the sync has to be quick, or not much longer than the evaluation. A sync on the loop begins only after the evaluation.
func (g *groupCommit) anticipates() bool {
	return !g.syncsBeside() || g.syncTime < 2*g.evaluation
}

// anticipate reports whether the entries of this turn are evaluated before their sync has ended.
func (w *worker) anticipate() bool {
	if w.sync.pending == nil || len(w.members) > 0 || !w.commits.anticipates() || !w.core.Syncs().Anticipate() {
		return false
	}
	if w.commits.evaluation >= longEvaluation {
		w.syncBeside()
	}
	return true
}

// awaitOwnSync returns at the end of the sync of entries that are already evaluated. The core gets no input, because it is ahead of the disk.
func (w *worker) awaitOwnSync() error {
	w.commits.late = false
	w.disk.lendAhead(true)
	w.inbox.setQuiet(true)
	begun := elapsed()
	for w.sync.begin(); !w.sync.ended(); {
		w.task.Park()
	}
	w.inbox.setQuiet(false)
	w.disk.lendAhead(false)
	now := elapsed()
	w.asleep += now - begun
	return w.syncEnded(now, now-begun)
}

// syncEnded notes the end of a sync, during which the worker was idle for so long, and returns its error.
func (w *worker) syncEnded(now, idle time.Duration) error {
	if w.holdsWrites() {
		w.inbox.holdWrites(&w.commits)
	}
	took := w.sync.took
	if w.sync.queued != nil {
		took = w.commits.syncTime // see timeEvery
	}
	w.commits.ended(now, took, idle, w.core.Syncs().Needed())
	w.sync.pending, w.sync.queued = nil, nil
	return w.sync.err
}

// awaitSync returns at the end of the current sync. Meanwhile it passes new input to the core and sends messages that do not depend on the
// disk: forwarded requests and replies to clients. On a slow disk it also runs turns, whose writes wait for the next sync.
func (w *worker) awaitSync() error {
	w.commits.late = false
	defer w.inbox.setQuiet(false)
	w.sync.begin()
	idle := time.Duration(0)
	for {
		w.inbox.setQuiet(w.holdsWrites())
		begun := elapsed()
		if w.overlaps() && w.core.HasWork() {
			w.task.Yield()
		} else if !w.inbox.signalled.Load() && w.sync.state.Load() != syncDone {
			w.task.Park()
		}
		now := elapsed()
		idle, w.asleep = idle+now-begun, w.asleep+now-begun
		if w.sync.ended() {
			return w.syncEnded(now, idle)
		}
		if err := w.goOn(w.overlaps()); err != nil {
			return err
		}
	}
}

// overlaps reports whether the worker runs turns during a sync. That pays only if other nodes take part, and syncs take much longer than
// turns. A disk that seems to hang gets no more writes.
func (w *worker) overlaps() bool {
	return len(w.members) > 0 && w.commits.syncTime >= overlapSync && !w.commits.late
}

// goOn handles the input while a sync is needed or under way. If turns is true, it runs one.
func (w *worker) goOn(turns bool) error {
	if w.inbox.signalled.Load() {
		w.handleInput(true)
		w.configureFront()
		w.core.BeforeSync(w.frames)
	}
	if !turns {
		return nil
	}
	if w.tick(monotonic()); !w.core.HasWork() {
		return nil
	}
	return w.turn(false)
}
