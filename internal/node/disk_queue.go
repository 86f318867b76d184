package node

import (
	"errors"

	"github.com/quorddb/quord/internal/base/loop"
)

// syncQueue is the syncer's kv.Queue. It asks the system for a queue at its first write.
type syncQueue struct {
	task    *loop.Task
	disk    *loop.Disk
	refused bool // by the system, so further syncs use a thread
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
