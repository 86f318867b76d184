package store

import (
	"runtime"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/store/fileguard"
)

// Pebble's cache of blocks uses CLOCK-Pro. A scan reads most blocks twice in a row, so nearly all of them become hot. A full cache then
// evicts new blocks before their second use, and the clock's hand may pass a whole shard to find one. So the store evicts many blocks at
// once, in a few rounds of the hand, before the cache is full.

const (
	// freeBlocksShare is the part of the cache that is freed at once: one in so many bytes.
	freeBlocksShare = 32
	// blockBytes is the size of a block before its compression, unless it has a longer value.
	blockBytes = 4 << 10
)

// blockRoom is the state of the eviction.
type blockRoom struct {
	read    atomic.Int64 // about the bytes of the blocks that were read since the latest eviction began
	freeing atomic.Bool  // an eviction is under way
}

// noteBlock counts a block that Pebble has read. An eviction begins when half of the free room may be used, because the shards fill unevenly.
// It has a goroutine of its own, because the reader may be the worker. It evicts nothing if the room is still free, as after the reads of
// a compaction.
func (s *Store) noteBlock(bytes int) {
	r, free := &s.blockRoom, s.cfg.CacheBytes/freeBlocksShare
	if r.read.Add(int64(max(bytes, blockBytes))) < free/2 {
		return
	}
	defer runtime.Gosched() // with few processors, the eviction might otherwise wait until the room is used up
	if !r.freeing.CompareAndSwap(false, true) {
		return
	}
	r.read.Store(0)
	if !s.reads.enter() {
		return // the store is being closed
	}
	go func() {
		defer s.reads.leave()
		release := s.blocks.Reserve(int(free))
		release()
		r.freeing.Store(false)
	}()
}

// blockFS tells a store of the reads of tables and blob files.
type blockFS struct {
	vfs.FS
	store *Store
}

func (fs blockFS) Unwrap() vfs.FS { return fs.FS }

func (fs blockFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, opts...)
	if err != nil || !fileguard.IsDataFile(name) {
		return f, err
	}
	return blockFile{f, fs.store}, nil
}

type blockFile struct {
	vfs.File
	store *Store
}

func (f blockFile) ReadAt(p []byte, offset int64) (int, error) {
	f.store.noteBlock(len(p))
	return f.File.ReadAt(p, offset)
}
