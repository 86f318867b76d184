package leaves

import (
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/quorddb/quord/internal/storage/residence"
)

// Table holds pairs. New returns one.
type Table struct {
	kinds [256]residence.Kind // by the first byte of the key
	pages directory
	// keys and bytes count the pairs and their memory.
	keys, bytes atomic.Int64

	// floor is the last Write of the last checkpoint that has ended, and oldest the first generation after it.
	floor  uint64
	oldest uint32
	// captured is the last Write of the latest capture. generation counts the captures.
	captured   uint64
	generation uint32
	// recent holds the size of the versions after captured, and pending that of the ones that a checkpoint is writing.
	recent, pending changeCount

	windowMu sync.Mutex
	// windows holds the open windows. The list is replaced under windowMu.
	windows atomic.Pointer[[]*Window]

	hand uint64 // the rank at which Sweep goes on
}

type changeCount struct{ keys, bytes atomic.Int64 }

// New returns an empty table. kindOf tells the kind of the keys with a first byte. If it is nil, the table takes no keys.
func New(kindOf func(first byte) residence.Kind) *Table {
	t := new(Table)
	for first := 0; first < len(t.kinds) && kindOf != nil; first++ {
		t.kinds[first] = kindOf(byte(first))
	}
	t.windows.Store(new([]*Window))
	return t
}

// KindOf returns the kind of a key.
func (t *Table) KindOf(key []byte) residence.Kind {
	if len(key) == 0 {
		return residence.None
	}
	return t.kinds[key[0]]
}

// Covers reports whether the table may have a key.
func (t *Table) Covers(key []byte) bool {
	return t.KindOf(key) != residence.None && len(key) <= maxKey
}

// Takes reports whether the table may have a key with a value of this length.
func (t *Table) Takes(key []byte, length int) bool {
	return t.Covers(key) && len(key)+length <= maxPair
}

// Overlaps reports whether the table may have keys in [lower, upper). An empty upper means no bound.
func (t *Table) Overlaps(lower, upper []byte) bool {
	first, last := t.ranksOf(lower, upper)
	for b := first >> 48; b <= last>>48; b++ {
		if t.kinds[b] != residence.None {
			return true
		}
	}
	return false
}

// Found is the result of a lookup.
type Found struct {
	// Value is a copy of the value. It is nil for a deletion, or if the caller has wanted only the Length.
	Value  []byte
	Length int
	// Write is the number of the Write that has made the version, or 0 after Load. If there is no version, it is the last Write that may
	// have made the key vanish.
	Write uint64
}

// Get returns the latest value of a key, counts a hit, and keeps the key from the next sweep. It makes no copy if enough is not nil and
// reports that the length of the pair is enough.
func (t *Table) Get(key []byte, enough func(key, value []byte) bool) (Found, bool) {
	return t.get(key, enough, true)
}

// Peek is like Get without its effects.
func (t *Table) Peek(key []byte) (Found, bool) { return t.get(key, nil, false) }

func (t *Table) get(key []byte, enough func(key, value []byte) bool, use bool) (f Found, ok bool) {
	p, rank := t.pageOf(key)
	if p == nil {
		return f, false
	}
	b := p.branch(rank)
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.leafAt(uint32(rank))
	i, v := l.find(uint32(rank), key)
	if v == nil {
		return Found{Write: b.vanished}, false
	}
	if use && !v.deletes() {
		l.cells[i] |= usedBit
		p.hits.Add(1)
	}
	value := v.value()
	if enough != nil && len(value) > 0 && enough(key, value) {
		return Found{Length: len(value), Write: v.write()}, true
	}
	return Found{Value: v.copyValue(), Write: v.write()}, true
}

// pageOf returns the page and the rank of a key. The page is nil if the table does not have the key.
func (t *Table) pageOf(key []byte) (*page, uint64) {
	if !t.Covers(key) {
		return nil, 0
	}
	rank := t.rankOf(key)
	return t.pages.page(rank), rank
}

// clone returns a copy that is not nil.
func clone(b []byte) []byte {
	c := make([]byte, len(b))
	copy(c, b)
	return c
}

// Put sets a pair that the table Takes. The caller offers the changes of a Write from the last to the first, so Put changes no value that
// the same Write has set. isNew is kv.Op.New. Put returns false if there is no room; the key may then still have its old version.
func (t *Table) Put(key, value []byte, write uint64, isNew bool) bool {
	if isNew {
		return t.put(key, value, write, isFresh)
	}
	return t.put(key, value, write, 0)
}

// Delete is like Put for the deletion of a key that the table Covers. The caller calls Settle after it has offered all changes of the Write.
func (t *Table) Delete(key []byte, write uint64) bool { return t.put(key, nil, write, isDeletion) }

// put is Put or Delete. change is isFresh for a new key, isDeletion, or 0.
func (t *Table) put(key, value []byte, write uint64, change uint16) bool {
	isNew := change == isFresh
	p, rank := t.makePage(key)
	b, position := p.branch(rank), uint32(rank)
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.leafAt(position)
	i, old := l.find(position, key)
	if old != nil && old.write() == write {
		noteEarlier(old, isNew)
		return true
	}
	size, fresh := sizeFor(key, value), old != nil && t.fresh(old)
	inPlace := old != nil && size <= old.size()
	if inPlace && change == isDeletion && !fresh { // it stays until its checkpoint, and must not keep the room of a value for so long
		inPlace = old.size() <= size+spare
	}
	if !inPlace && len(l.chunks) >= maxChunks {
		return false
	}
	flags := change & isDeletion
	var marks cell
	if old == nil {
		if l, i = t.open(b, l, i, key); i < 0 {
			return false
		}
		if flags = change | isAdded; change == 0 { // the caller has read the key before
			marks = usedBit
		}
	} else {
		t.save(rank, old)
		if marks = l.cells[i] & usedBit; fresh {
			flags |= isFresh
		}
	}
	if change == isDeletion || t.KindOf(key) != residence.Kept {
		marks |= passingBit
	}
	t.countChange(old, len(key)+len(value))
	place, before := l.cells[i].place(), l.bytes()
	if inPlace {
		size = old.size()
	} else {
		left := place
		if place, size = l.take(size); old != nil {
			l.erase(left)
		}
	}
	l.at(place).fill(size, write, flags, key, value)
	l.cells[i], l.written = cellFor(position, place, t.generation)|marks, write
	b.written.Store(write)
	if p.written.Load() != write {
		p.written.Store(write)
	}
	if !inPlace {
		t.bytes.Add(b.tidy(l) - before)
	}
	return true
}

// open is like that of a leaf of the branch. It splits a leaf whose run is too long, as happens if keys arrive in their order. It returns
// the leaf with the cell. Timed keys split no leaf, because the parts would be empty for good once their time has passed.
func (t *Table) open(b *branch, l *leaf, i int, key []byte) (*leaf, int) {
	position, before := uint32(t.rankOf(key)), l.bytes()
	if i = l.open(i, position, key); i < 0 && t.KindOf(key) != residence.Timed {
		t.bytes.Add(b.divide(l) - before)
		l = b.leafAt(position)
		i, _ = l.find(position, key)
		before = l.bytes()
		i = l.open(i, position, key)
	}
	if grown := l.bytes() - before; grown != 0 {
		t.bytes.Add(grown)
	}
	if i >= 0 {
		t.keys.Add(1)
	}
	return l, i
}

// makePage returns the page and the rank of a key that the table Covers.
func (t *Table) makePage(key []byte) (*page, uint64) {
	p, rank := t.pageOf(key)
	if p == nil {
		p = t.pages.add(rank)
		t.bytes.Add(int64(unsafe.Sizeof(*p)))
	}
	return p, rank
}

// fresh reports whether nothing beneath the table has the key of a version, and no checkpoint is about to change that.
func (t *Table) fresh(v version) bool { return v.write() > t.captured && v.bits()&isFresh != 0 }

// noteEarlier notes an earlier change of a key by the Write of its version. The first change tells whether the key has existed.
func noteEarlier(v version, isNew bool) {
	switch bits := v.bits(); {
	case bits&isAdded == 0:
	case isNew:
		v.setBits(bits | isFresh)
	default:
		v.setBits(bits &^ isFresh)
	}
}

// countChange counts a pair of a length that replaces old, which may be nil.
func (t *Table) countChange(old version, length int) {
	if old == nil || old.write() <= t.captured {
		t.recent.keys.Add(1)
	} else if length -= old.pairLen(); length == 0 {
		return
	}
	t.recent.bytes.Add(int64(length))
}

// Standing tells how a change that the table does not take relates to the key's version.
type Standing uint8

const (
	// Absent: the table does not have the key.
	Absent Standing = iota
	// Superseded: a later change of the same Write has made the version, so this one must be dropped.
	Superseded
	// Present: the caller must Remove the key after it has stored the change.
	Present
	// Fresh is like Present, for a key that exists only in the table.
	Fresh
)

// Inspect is called in place of Put for any other change of a key.
func (t *Table) Inspect(key []byte, write uint64, isNew bool) Standing {
	p, rank := t.pageOf(key)
	if p == nil {
		return Absent
	}
	b := p.branch(rank)
	b.mu.Lock()
	defer b.mu.Unlock()
	switch _, v := b.leafAt(uint32(rank)).find(uint32(rank), key); {
	case v == nil:
		return Absent
	case v.write() == write:
		noteEarlier(v, isNew)
		return Superseded
	case t.fresh(v):
		return Fresh
	}
	return Present
}

// Remove removes a key, if the table has it.
func (t *Table) Remove(key []byte) { t.remove(key, false) }

// Settle removes the version that Delete has made, if the key does not exist beneath the table. So a short-lived key vanishes.
func (t *Table) Settle(key []byte) { t.remove(key, true) }

func (t *Table) remove(key []byte, onlyNeedless bool) {
	p, rank := t.pageOf(key)
	if p == nil {
		return
	}
	b := p.branch(rank)
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.leafAt(uint32(rank))
	i, v := l.find(uint32(rank), key)
	if v == nil {
		return
	}
	if onlyNeedless {
		if !v.deletes() || !t.fresh(v) {
			return
		}
		b.vanished = v.write()
	}
	if v.write() > t.captured {
		t.recent.keys.Add(-1)
		t.recent.bytes.Add(-int64(v.pairLen()))
	}
	t.save(rank, v)
	before := l.bytes()
	l.close(i)
	if l.len == 0 && !onlyNeedless { // Shed visits only the branches that a Write has put a version in
		*l = l.part(l.below, l.last())
	}
	t.keys.Add(-1)
	t.bytes.Add(b.tidy(l) - before)
}

// Load adds a pair that the table Takes and that is on disk, unless the table has the key or no room. Meanwhile other goroutines may only load
// keys with other first two bytes.
func (t *Table) Load(key, value []byte) {
	p, rank := t.makePage(key)
	b, position := p.branch(rank), uint32(rank)
	l := b.leafAt(position)
	i, old := l.find(position, key)
	if old != nil || len(l.chunks) >= maxChunks {
		return
	}
	if l, i = t.open(b, l, i, key); i >= 0 {
		size, before := sizeFor(key, value), l.bytes()
		place := l.allocate(size)
		l.at(place).fill(size, 0, 0, key, value)
		l.cells[i] = cellFor(position, place, t.oldest-1)
		t.bytes.Add(b.tidy(l) - before)
	}
}

// Capture opens the window of a checkpoint, which ends with the latest Write. It must be given to Release, or closed.
func (t *Table) Capture(write uint64) *Window {
	w := t.Open(write)
	t.captured = write
	t.generation++
	t.pending.keys.Add(t.recent.keys.Swap(0))
	t.pending.bytes.Add(t.recent.bytes.Swap(0))
	return w
}

// Release closes the window of the latest Capture, whose versions are on disk now.
func (t *Table) Release(w *Window) {
	t.floor, t.oldest = t.captured, t.generation
	t.pending.keys.Store(0)
	t.pending.bytes.Store(0)
	w.Close()
}

// Changed returns about the number of versions that are not on disk, and the length of their keys and values.
func (t *Table) Changed() (keys, bytes int64) {
	return t.recent.keys.Load() + t.pending.keys.Load(), t.recent.bytes.Load() + t.pending.bytes.Load()
}

// Len returns the number of keys.
func (t *Table) Len() int64 { return t.keys.Load() }

// Bytes returns the memory of the table. It includes the cleared branches that windows still hold.
func (t *Table) Bytes() int64 { return t.bytes.Load() }

// Hits returns the number of calls of Get that have found their key.
func (t *Table) Hits() (n uint64) {
	for rank, b := t.pages.next(0, lastRank, 0); b != nil; rank, b = t.pages.next(rank+1, lastRank, 0) {
		n += t.pages.page(rank).hits.Load()
		if rank |= 1<<40 - 1; rank == lastRank {
			break
		}
	}
	return n
}
