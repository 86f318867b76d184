//go:build linux && !portable

package node

import (
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/quorddb/quord/internal/base/loop"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/storage/kv"
)

// queueingStore uses the kernel's queue on any file system, and counts its writes.
type queueingStore struct {
	kv.Store
	writes atomic.Int64
	before atomic.Pointer[func(*loop.Task) error] // replaces a write if it returns an error
}

func (s *queueingStore) Apply(w *kv.Write, sync bool) (kv.Pending, error) {
	p, err := s.Store.Apply(w, sync)
	if q, ok := p.(kv.QueueablePending); ok {
		p = queueingSync{q, s}
	}
	return p, err
}

type queueingSync struct {
	kv.QueueablePending
	store *queueingStore
}

func (queueingSync) Queueable() bool { return true }

func (p queueingSync) WaitThrough(q kv.Queue) error {
	return p.QueueablePending.WaitThrough(countingQueue{q, p.store})
}

type countingQueue struct {
	kv.Queue
	store *queueingStore
}

func (q countingQueue) WriteDurably(fd uintptr, b []byte, offset int64) error {
	if before := q.store.before.Load(); before != nil {
		if err := (*before)(q.Queue.(*syncQueue).task); err != nil {
			return err
		}
	}
	err := q.Queue.WriteDurably(fd, b, offset)
	if err == nil {
		q.store.writes.Add(1)
	}
	return err
}

// queueing starts two nodes. write sends a write to the first, whose syncs are scheduled for the queue.
func queueing(t *testing.T) (m *machine, store *queueingStore, write func()) {
	t.Helper()
	m, other := newMachine(t), newMachine(t)
	m.start("--init", "--tablets", "1")
	other.start("--join", m.peer)
	m.healthy(2)
	w, c := m.node.worker, m.client()
	store = &queueingStore{Store: m.node.store}
	return m, store, func() {
		w.do(t.Context(), func(*core.Core) { w.store, w.fixed = store, &driver.Schedule{Place: driver.InQueue} })
		_, _ = c.do("SET", "k", "v") // the tests look at the node
	}
}

// In a cluster, syncs of a millisecond go through the kernel's queue. One that hangs there is noticed, and the node goes on after it.
func TestASyncHangsInTheQueue(t *testing.T) {
	t.Parallel()
	m, store, write := queueing(t)
	eventually(t, "writes go through the queue", func() error {
		if write(); store.writes.Load() < 3 {
			return errors.New("too few have")
		}
		return nil
	})
	resumed, hangs := make(chan struct{}), atomic.Bool{}
	resume, hang := sync.OnceFunc(func() { close(resumed) }), func(task *loop.Task) error {
		hangs.Store(true)
		var ended atomic.Bool
		go func() { <-resumed; ended.Store(true); task.Wake() }()
		for !ended.Load() {
			task.Park() // as for a write that the kernel does not end
		}
		return nil
	}
	t.Cleanup(resume)
	store.before.Store(&hang)
	eventually(t, "a write hangs", func() error {
		if write(); !hangs.Load() {
			return errors.New("it has used a thread")
		}
		return nil
	})
	m.unready("the disk of this node hangs")
	resume()
	m.healthy(2)
	m.stop()
	m.start()
	m.client().must("v", "GET", "k")
}

// A write that fails in the queue ends the node.
func TestASyncFailsInTheQueue(t *testing.T) {
	t.Parallel()
	m, store, write := queueing(t)
	var failed atomic.Bool
	fail := func(*loop.Task) error { failed.Store(true); return syscall.EIO }
	store.before.Store(&fail)
	eventually(t, "a write fails", func() error {
		if write(); !failed.Load() {
			return errors.New("it has used a thread")
		}
		return nil
	})
	if err := m.node.Wait(); !errors.Is(err, syscall.EIO) {
		t.Errorf("the node ends with %v", err)
	}
	_ = m.node.Close(t.Context()) // it reports the same error
	m.node = nil
}

// If the system refuses the queue, no further sync tries it.
func TestARefusedQueueIsNotTriedAgain(t *testing.T) {
	t.Parallel()
	q := syncQueue{task: (*loop.Loop)(nil).NewTask(loop.Writer)}
	if err := q.WriteDurably(0, []byte("x"), 0); !errors.Is(err, errors.ErrUnsupported) || !q.refused {
		t.Errorf("a write without a queue gets %v", err)
	}
	m, store, write := queueing(t)
	eventually(t, "the worker is between two syncs", func() (err error) {
		w := m.node.worker
		w.do(t.Context(), func(*core.Core) {
			if w.sync.pending != nil {
				err = errors.New("it waits for one")
				return
			}
			w.sync.queue.refused = true
		})
		return err
	})
	for range 20 {
		write()
	}
	if n := store.writes.Load(); n > 0 {
		t.Errorf("%d syncs use the queue after a refusal", n)
	}
}
