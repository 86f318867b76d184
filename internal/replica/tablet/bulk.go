package tablet

import (
	"fmt"

	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// BulkSnapshot receives a large snapshot into a kv.Bulk, which the store ingests together with the head and the change of the log. So
// its pairs are written once, and not in turns. A crash before that leaves the old replica, and nothing of the snapshot.
type BulkSnapshot struct {
	Bulk     kv.Bulk
	snapshot *IncomingSnapshot
}

// Size returns about how many bytes the snapshot has.
func (s *IncomingSnapshot) Size() int64 { return s.size }

// InBulk returns the receiver that takes the place of Receive and Move. It leaves reserve bytes of the disk free.
func (s *IncomingSnapshot) InBulk(reserve uint64) *BulkSnapshot {
	return &BulkSnapshot{Bulk: s.store.NewBulk(statemachine.Ranges(s.tablet, s.machine), reserve), snapshot: s}
}

// Receive stores the next chunk, and reports whether it was the last one. It waits for the disk. Any one goroutine at a time may call it.
func (b *BulkSnapshot) Receive(chunk []byte) (last bool, err error) {
	last, err = readChunk(chunk, b.Bulk.Add)
	if err == nil && last {
		err = b.Bulk.Finish()
	}
	if err != nil {
		return false, fmt.Errorf("tablet %d: store a snapshot: %w", b.snapshot.tablet, err)
	}
	return last, nil
}

// Install returns the Write with which the store is to ingest the complete snapshot. From then on r must not change.
func (b *BulkSnapshot) Install(r SnapshotReceiver) (w *kv.Write, err error) {
	s := b.snapshot
	if s.inLog, err = r.HasEntry(s.position); err != nil {
		return nil, err
	}
	return s.install(r.Log()), nil
}
