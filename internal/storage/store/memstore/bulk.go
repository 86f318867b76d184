package memstore

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/storage/kv"
)

// bulk is a kv.Bulk.
type bulk struct {
	store   *Store
	order   kv.BulkOrder
	reserve uint64
	// The fields below are guarded by store.mu.
	pairs           []kv.Op
	bytes           int64
	finished, ended bool
}

// NewBulk implements kv.Store.
func (s *Store) NewBulk(ranges [][2][]byte, reserve uint64) kv.Bulk {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bulks++
	return &bulk{store: s, order: kv.BulkOrder{Ranges: ranges}, reserve: reserve}
}

// Bulks returns the number of Bulks that were neither ingested nor discarded, and their size.
func (s *Store) Bulks() (open int, size int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.bulks, s.bulkBytes
}

// usable returns the reason why the store takes no changes, or nil.
func (s *Store) usable() error {
	if s.closed {
		return kv.ErrClosed
	}
	return s.failed
}

var errBulkState = fmt.Errorf("memstore: %w: a Bulk is used in the wrong order", kv.ErrInvalid)

func (b *bulk) open() error {
	if err := b.store.usable(); err != nil || !b.finished && !b.ended {
		return err
	}
	return errBulkState
}

func (b *bulk) Add(key, value []byte) error {
	s := b.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := b.open(); err != nil {
		return err
	}
	size := recordBytes(len(key), value)
	_, err := b.order.Next(key)
	if err == nil && s.capacity > 0 && s.now.bytes+s.bulkBytes+size+int64(b.reserve) > s.capacity {
		err = kv.ErrNoRoom
	}
	if err != nil {
		b.end()
		return err
	}
	b.pairs = append(b.pairs, kv.Op{Kind: kv.Set, Key: bytes.Clone(key), Value: append([]byte{}, value...)})
	b.bytes, s.bulkBytes = b.bytes+size, s.bulkBytes+size
	return nil
}

func (b *bulk) Finish() error {
	b.store.mu.Lock()
	defer b.store.mu.Unlock()
	err := b.open()
	b.finished = err == nil
	return err
}

func (b *bulk) Discard() {
	b.store.mu.Lock()
	defer b.store.mu.Unlock()
	b.end()
}

func (b *bulk) end() {
	if !b.ended {
		b.ended, b.pairs = true, nil
		b.store.bulks--
		b.store.bulkBytes -= b.bytes
	}
}

// Ingest implements kv.Store.
func (s *Store) Ingest(w *kv.Write, bulks []kv.Bulk) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var ranges [][2][]byte
	var pairs []kv.Op
	err := s.usable()
	for _, one := range bulks {
		b := one.(*bulk)
		if err == nil && (!b.finished || b.ended) {
			err = errBulkState
		}
		ranges, pairs = append(ranges, b.order.Ranges...), append(pairs, b.pairs...)
		b.end()
	}
	if err != nil {
		return err
	}
	if err := errors.Join(w.CheckIngest(ranges), s.now.check(w)); err != nil {
		return fmt.Errorf("memstore: %w", err)
	}
	own := clone(w)
	all := &kv.Write{Log: own.Log}
	for _, r := range ranges {
		all.State = append(all.State, kv.Op{Kind: kv.DeleteRange, Key: r[0], Value: r[1]})
	}
	for _, op := range own.State {
		if op.Kind == kv.DeleteRange {
			all.State = append(all.State, op)
		} else {
			pairs = append(pairs, op)
		}
	}
	all.State = append(all.State, pairs...)
	s.checkpoint()
	s.now.apply(all)
	s.disk.apply(all)
	s.first++
	return nil
}
