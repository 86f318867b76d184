package node

import (
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/storage/kv"
)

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

// write passes a Write to the store. If sync is true, it prepares a sync at the place that the schedule names.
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
	w.sync.pending = pending
	place := w.driver.Schedule().Place
	if place == driver.OnLoop && w.loop != nil {
		return nil // it begins when the worker waits
	}
	if p, ok := pending.(kv.QueueablePending); ok && place == driver.InQueue && w.loop != nil && !w.sync.queue.refused && p.Queueable() {
		w.sync.queued = p
	} else {
		w.sync.task.SlowOnce()
	}
	w.sync.begin()
	w.task.Flush()
	return nil
}

// awaitDelay goes on with the input until the delay of a sync has passed.
func (w *worker) awaitDelay() error {
	for end := w.scheduledAt + w.driver.Schedule().Delay; elapsed() < end; {
		if w.driver.HasWork() || w.inbox.signalled.Load() {
			w.task.Yield()
		} else {
			w.sleep(end - elapsed())
		}
		if err := w.goOn(); err != nil {
			return err
		}
	}
	w.driver.Resume()
	return w.driver.Step()
}

// awaitSync goes on with the input until the current sync has ended.
func (w *worker) awaitSync() error {
	w.sync.begin()
	idle := time.Duration(0)
	for {
		w.inbox.setQuiet(w.driver.HoldsWrites())
		begun := elapsed()
		if w.driver.HasWork() {
			w.task.Yield()
		} else if !w.inbox.signalled.Load() && w.sync.state.Load() != syncDone {
			w.task.Park()
		}
		now := elapsed()
		idle, w.asleep = idle+now-begun, w.asleep+now-begun
		if w.sync.ended() {
			return w.syncEnded(now, idle)
		}
		if err := w.goOn(); err != nil {
			return err
		}
	}
}

// awaitOwnSync returns at the end of the sync of entries that are already evaluated. The core gets no input, because it is ahead of the disk.
func (w *worker) awaitOwnSync() error {
	w.disk.lendAhead(true)
	w.inbox.setQuiet(true)
	begun := elapsed()
	for w.sync.begin(); !w.sync.ended(); {
		w.task.Park()
	}
	w.disk.lendAhead(false)
	now := elapsed()
	w.asleep += now - begun
	return w.syncEnded(now, now-begun)
}

// syncEnded tells the driver of the end of a sync, during which the worker was idle for so long.
func (w *worker) syncEnded(now, idle time.Duration) error {
	if w.sync.err != nil {
		return w.sync.err
	}
	if w.driver.HoldsWrites() {
		w.inbox.holdWrites(w.driver) // so that awaitWrites counts only the clients that return
	}
	w.inbox.setQuiet(false)
	w.times.Synced(now, driver.Sync{Took: w.sync.took, Idle: idle, Queued: w.sync.queued != nil, NextDue: w.core.Syncs().Needed()})
	if w.sync.queued == nil { // a busy loop notices the end of a queued sync late
		w.core.Syncs().Took(w.sync.took)
	}
	w.commits.synced, w.commits.current = w.commits.current, 0
	w.sync.pending, w.sync.queued = nil, nil
	if err := w.driver.Synced(); err != nil {
		return err
	}
	if !w.driver.Schedule().Meanwhile.HoldsWrites() {
		w.handleInput() // so the next sync begins before the committed entries are applied
	}
	return nil
}

// goOn handles the input while a sync is delayed or under way.
func (w *worker) goOn() error {
	w.disk.step.Add(1)
	defer w.disk.step.Add(1)
	if w.inbox.signalled.Load() {
		w.handleInput()
	}
	if w.driver.RunsTurns() {
		w.tick(monotonic())
	}
	w.configureFront()
	return w.driver.Step()
}
