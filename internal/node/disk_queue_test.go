//go:build linux && !portable

package node

import (
	"errors"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/storage/kv"
)

// queueingStore uses the kernel's queue on any file system, and counts its writes.
type queueingStore struct {
	kv.Store
	writes atomic.Int64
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
	err := q.Queue.WriteDurably(fd, b, offset)
	if err == nil {
		q.store.writes.Add(1)
	}
	return err
}

// In a cluster, syncs of a millisecond go through the kernel's queue. The node stops and starts as usual afterwards.
func TestShortSyncsOfAClusterGoThroughTheQueue(t *testing.T) {
	t.Parallel()
	ms := []*machine{newMachine(t), newMachine(t)}
	ms[0].start("--init")
	ms[1].start("--join", ms[0].peer)
	ms[0].healthy(2)
	w, store := ms[0].node.worker, &queueingStore{Store: ms[0].node.store}
	c, written := ms[0].client(), 0
	eventually(t, "writes go through the queue", func() error {
		w.do(t.Context(), func(*core.Core) { w.store, w.commits.syncTime = store, time.Millisecond })
		written++
		if c.must(":"+strconv.Itoa(written), "INCR", "n"); store.writes.Load() < 3 {
			return errors.New("too few have")
		}
		return nil
	})
	ms[0].stop()
	ms[0].start()
	ms[0].healthy(2)
	ms[0].client().must(strconv.Itoa(written), "GET", "n")
}
