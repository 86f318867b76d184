package node

import (
	"errors"

	"github.com/quorddb/quord/internal/base/loop"
)

// timeEvery is the number of syncs of which one runs on a thread instead of the queue. Only that one tells how long the disk takes,
// because the loop may be busy when a queued one ends.
const timeEvery = 16

// syncQueue is the syncer's kv.Queue. It asks the system for a queue at its first write.
type syncQueue struct {
	task    *loop.Task
	disk    *loop.Disk
	refused bool // by the system, so further syncs use a thread
	turn    int  // number of syncs that could have used it
}

// WriteDurably implements kv.Queue.
func (q *syncQueue) WriteDurably(fd uintptr, b []byte, offset int64) error {
	if q.disk == nil {
		q.disk = q.task.NewDisk()
	}
	err := errors.ErrUnsupported
	if q.disk != nil {
		err = q.disk.WriteDurably(fd, b, offset)
	}
	q.refused = errors.Is(err, errors.ErrUnsupported)
	return err
}

// Leave implements kv.Queue.
func (q *syncQueue) Leave() { q.task.Leave() }

// queues reports whether the next sync that is too slow for the loop goes through the kernel's queue. That saves the wake-up of a thread,
// which counts only for short syncs. A node without others keeps the thread: with the queue, its scripts were no faster.
func (w *worker) queues() bool {
	q := &w.sync.queue
	if len(w.members) == 0 || w.commits.syncTime >= overlapSync || q.refused {
		return false
	}
	if w.commits.quick&1 != 0 { // the last one was quick, so the next ones are timed: they may return to the loop
		return false
	}
	q.turn++
	return q.turn%timeEvery != 0
}
