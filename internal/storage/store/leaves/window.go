package leaves

import (
	"bytes"
	"cmp"
	"slices"
	"sync"

	"github.com/tidwall/btree"
)

// Window shows the versions that a scan, a snapshot or a checkpoint cannot get from the disk: those after the floor at its opening, as they
// were after one Write. It must be closed.
type Window struct {
	table        *Table
	floor, write uint64
	// Its versions have the generations from oldest up to oldest+span.
	oldest, span uint32

	mu sync.Mutex
	// All below is guarded by mu.
	closed bool
	// saved holds the versions that have been overwritten or removed since. It is nil before the first one.
	saved *btree.BTreeG[savedVersion]
	// cleared holds the leaves of the branches that have been cleared since, which nobody changes any more. held is their memory.
	cleared map[uint32]*crown
	held    int64
}

// savedVersion is the copy of a version.
type savedVersion struct {
	rank uint64
	version
}

// compare compares the keys. A savedVersion without a version stands before all keys of its rank.
func (a savedVersion) compare(b savedVersion) int {
	switch {
	case a.rank != b.rank:
		return cmp.Compare(a.rank, b.rank)
	case a.version == nil || b.version == nil:
		return cmp.Compare(len(a.version), len(b.version))
	}
	return bytes.Compare(a.key(), b.key())
}

func (a savedVersion) less(b savedVersion) bool { return a.compare(b) < 0 }

// Open returns the window of the latest Write.
func (t *Table) Open(write uint64) *Window {
	w := &Window{table: t, floor: t.floor, write: write, oldest: t.oldest, span: t.generation - t.oldest}
	t.windowMu.Lock()
	defer t.windowMu.Unlock()
	t.windows.Store(new(append(slices.Clip(*t.windows.Load()), w)))
	return w
}

// Close ends the window, which may be nil. It must not be called during a read of it.
func (w *Window) Close() {
	if w == nil {
		return
	}
	t := w.table
	t.windowMu.Lock()
	t.windows.Store(new(slices.DeleteFunc(slices.Clone(*t.windows.Load()), func(other *Window) bool { return other == w })))
	t.windowMu.Unlock()
	w.mu.Lock()
	defer w.mu.Unlock()
	t.bytes.Add(-w.held)
	w.closed, w.saved, w.cleared, w.held = true, nil, nil, 0
}

func (w *Window) shows(v version) bool { return w.floor < v.write() && v.write() <= w.write }

// mayShow is like shows, without a look at the version.
func (w *Window) mayShow(c cell) bool {
	return c != 0 && (c.generation()-w.oldest)%generations <= w.span
}

// save gives a copy of a version to the windows that show it. The caller holds the lock of its branch, and is about to overwrite or remove it.
func (t *Table) save(rank uint64, v version) {
	var copied version
	for _, w := range *t.windows.Load() {
		if !w.shows(v) {
			continue
		}
		if copied == nil {
			copied = clone(v[:v.size()])
		}
		w.mu.Lock()
		if w.saved == nil {
			w.saved = btree.NewBTreeGOptions(savedVersion.less, btree.Options{NoLocks: true})
		}
		w.saved.Set(savedVersion{rank, copied})
		w.mu.Unlock()
	}
}

// inherit keeps the leaves of the branch of a rank, which is being cleared. Only its first leaves can have versions of the window.
func (w *Window) inherit(rank uint64, old *crown, size int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || w.cleared[uint32(rank>>32)] != nil {
		return
	}
	if w.cleared == nil {
		w.cleared = make(map[uint32]*crown)
	}
	w.cleared[uint32(rank>>32)], w.held = old, w.held+size
	w.table.bytes.Add(size)
}

// leafAt returns the leaf of a rank, as far as the window is concerned. The caller holds the lock of the branch.
func (w *Window) leafAt(b *branch, rank uint64) *leaf {
	w.mu.Lock()
	defer w.mu.Unlock()
	if old := w.cleared[uint32(rank>>32)]; old != nil {
		return old.leafAt(uint32(rank))
	}
	return b.leafAt(uint32(rank))
}

// appendSaved appends the saved versions from the rank first up to last, in order.
func (w *Window) appendSaved(dst []savedVersion, first, last uint64) []savedVersion {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.saved != nil {
		w.saved.Ascend(savedVersion{rank: first}, func(s savedVersion) bool {
			if s.rank <= last {
				dst = append(dst, s)
			}
			return s.rank <= last
		})
	}
	return dst
}

// Get returns a copy of the value that a key had after the Write of the window, or nil for a deletion. It finds all keys that the window
// shows, and may find older versions too. The window may be nil.
func (w *Window) Get(key []byte) (value []byte, ok bool) {
	if w == nil {
		return nil, false
	}
	p, rank := w.table.pageOf(key)
	if p == nil {
		return nil, false
	}
	b := p.branch(rank)
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, v := w.leafAt(b, rank).find(uint32(rank), key); v != nil && v.write() <= w.write {
		return v.copyValue(), true
	}
	for _, s := range w.appendSaved(nil, rank, rank) {
		if bytes.Equal(s.key(), key) {
			return s.copyValue(), true
		}
	}
	return nil, false
}
