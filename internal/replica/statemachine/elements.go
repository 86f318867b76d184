package statemachine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/kv"
)

// elements implements collection.Elements for a view.
type elements struct {
	state  elementState
	tx     *Tx    // takes the changes; nil for a read
	prefix []byte // of the stored keys
	key    []byte // scratch
	view   *view  // counts the work
	// written counts the bytes written; nil for a read.
	written *int
	puts    int    // number of elements put
	free    []byte // memory for the next ones
	// room is the first memory of prefix and key.
	room [48]byte
	// trees is nil unless the elements are the spare ones of their view.
	trees *collection.Trees
}

// elementState is the state behind elements.
type elementState interface {
	scanner
	// value returns the stored value of a key, or nil.
	value(key []byte) []byte
	// fail notes an error, which makes the result of the command invalid. It may panic to end the evaluation.
	fail(err error)
}

// readWork is the work of reading an element, and changeWork that of changing one, without its bytes.
const readWork, changeWork = 64, 512

func newElements(s elementState, v *view, prefix []byte) *elements {
	l := v.spare.take()
	l.state, l.view = s, v
	l.prefix = append(l.room[:0:maxPrefix], prefix...)
	l.key = l.room[maxPrefix:maxPrefix]
	return l
}

// spareElements is the memory for the first collection that a command opens. Allocating it would be a fifth of a short command's work.
type spareElements struct {
	memory *spareMemory
	used   bool // by the current command
}

type spareMemory struct {
	elements elements
	trees    collection.Trees
}

// take returns empty elements, which are valid until the command ends.
func (s *spareElements) take() *elements {
	if s.used {
		return new(elements)
	}
	if s.memory == nil {
		s.memory = new(spareMemory)
	}
	s.used, s.memory.elements = true, elements{trees: &s.memory.trees}
	return &s.memory.elements
}

// released returns the memory for another view, without references to data.
func (s *spareElements) released() spareElements {
	if s.memory != nil && s.memory.elements.view != nil {
		*s.memory = spareMemory{}
	}
	return spareElements{memory: s.memory}
}

// maxPrefix is the maximum length of a result of record.AppendElements.
const maxPrefix = 3 + binary.MaxVarintLen64

func (l *elements) stored(key []byte) []byte {
	l.key = append(append(l.key[:0], l.prefix...), key...)
	return l.key
}

// count counts an element that is read. That of a write counts without its key, because all replicas must refuse the same commands.
func (l *elements) count(stored, sealed []byte) {
	size := len(sealed)
	if l.tx == nil {
		size += len(stored)
	}
	l.view.CountRead(size)
}

// unseal returns the value of an element, or nil after an error.
func (l *elements) unseal(stored, sealed []byte) []byte {
	l.count(stored, sealed)
	value, err := kv.Unseal(stored, sealed)
	if err != nil {
		l.state.fail(err)
	}
	return value
}

// Get implements collection.Elements.
func (l *elements) Get(key []byte) (value []byte, ok bool) {
	l.settle()
	stored := l.stored(key)
	b := l.state.value(stored)
	if b == nil {
		l.count(stored, nil)
		return nil, false
	}
	value = l.unseal(stored, b)
	return value, value != nil
}

// Missing implements jsondoc.Replica.
func (l *elements) Missing(key []byte) {
	l.state.fail(fmt.Errorf("%w: the piece with the stored key %q is missing", kv.ErrCorrupt, l.stored(key)))
}

// Scan implements collection.Elements.
func (l *elements) Scan(lower, upper []byte, fn func(key, value []byte) bool) {
	l.read(l.state.Scan, lower, upper, fn)
}

// Descend implements collection.Elements.
func (l *elements) Descend(lower, upper []byte, fn func(key, value []byte) bool) {
	l.read(l.state.Descend, lower, upper, fn)
}

func (l *elements) read(scan func(lower, upper []byte, fn func(key, value []byte) bool) error,
	lower, upper []byte, fn func(key, value []byte) bool,
) {
	l.settle()
	from, to := l.bounds(lower, upper)
	err := scan(from, to, func(stored, sealed []byte) bool {
		value := l.unseal(stored, sealed)
		return value != nil && fn(stored[len(l.prefix):], value)
	})
	if err != nil {
		l.state.fail(err)
	}
}

// bounds returns the stored keys for the bounds of a range.
func (l *elements) bounds(lower, upper []byte) (from, to []byte) {
	from = slices.Concat(l.prefix, lower)
	if upper == nil {
		_, to = kv.PrefixRange(l.prefix)
		return from, to
	}
	return from, slices.Concat(l.prefix, upper)
}

// Put implements collection.Elements.
func (l *elements) Put(key, value []byte) {
	l.settle()
	size := len(l.prefix) + len(key)
	b := append(append(append(l.allocate(size+len(value)+4), l.prefix...), key...), value...)
	stored := b[:size:size]
	b = binary.BigEndian.AppendUint32(b, codec.Checksum(b))
	l.tx.Set(stored, b[size:])
	*l.written += len(b)
	l.view.Spend(changeWork + len(b))
}

const (
	// A command that puts more than ownMemory elements allocates putChunk bytes for several at once, unless one has more than maxInChunk.
	// The garbage collector would take long to mark a million of them. As long as the store keeps one in memory, it keeps all of a chunk.
	ownMemory  = 16
	putChunk   = 4 << 10
	maxInChunk = 256
)

// allocate returns an empty slice with a capacity.
func (l *elements) allocate(size int) (b []byte) {
	l.puts++
	if l.puts <= ownMemory || size > maxInChunk {
		return make([]byte, 0, size)
	}
	if size > len(l.free) {
		l.free = make([]byte, putChunk)
	}
	b, l.free = l.free[:0:size], l.free[size:]
	return b
}

// Grow implements collection.Elements.
func (l *elements) Grow(n int) { l.tx.grow(n) }

// Delete implements collection.Elements.
func (l *elements) Delete(key []byte) {
	l.settle()
	l.view.work += changeWork
	l.tx.Delete(slices.Concat(l.prefix, key))
}

// DeleteRange implements collection.Elements.
func (l *elements) DeleteRange(lower, upper []byte) {
	l.settle()
	l.view.work += changeWork
	l.tx.DeleteRange(l.bounds(lower, upper))
}

// Elements implements command.View.
func (v *writeView) Elements(e record.Elements) collection.Elements {
	return joined(e, v.elementsIn)
}

// elementsIn returns the elements of a collection that are in a slot.
func (v *writeView) elementsIn(s uint16, number uint64) *elements {
	var room [maxPrefix]byte
	l := newElements(txState{v.m.Tx}, &v.view, record.AppendElements(room[:0], v.db, s, number))
	l.tx, l.written = v.m.Tx, &v.written
	return l
}

// NewElements implements command.View.
func (v *writeView) NewElements(key []byte) record.Elements {
	v.m.Collections++
	return record.Elements{Slot: record.SlotOf(v.storedKey(key)), Number: v.m.Collections}
}

// dropElements deletes the elements of the record under v.key, which is replaced or deleted.
func (v *writeView) dropElements(r *record.Record) {
	e := &r.Elements
	if e.Number == 0 {
		return
	}
	prefix := record.AppendElements(nil, v.db, e.Slot, e.Number)
	v.m.Tx.pages.drop(prefix)
	v.m.Tx.DeleteRange(kv.PrefixRange(prefix))
	if e.Next != "" {
		v.m.Tx.DeleteRange(kv.PrefixRange(record.AppendElements(nil, v.db, e.Target, e.Number)))
	}
	v.unmarkStray(r)
}

// txState implements elementState.
type txState struct{ *Tx }

func (s txState) value(key []byte) []byte { return s.Get(key) }

// Elements implements command.View.
func (v *readView) Elements(e record.Elements) collection.Elements {
	return joined(e, func(s uint16, number uint64) *elements {
		var room [maxPrefix]byte
		return newElements(readState{v.r.State, v}, &v.view, record.AppendElements(room[:0], v.db, s, number))
	})
}

// readState implements elementState.
type readState struct {
	kv.Reader
	view *readView
}

func (s readState) value(key []byte) []byte {
	b, err := s.Get(key)
	if errors.Is(err, kv.ErrNotFound) {
		return nil
	}
	if err != nil {
		s.fail(fmt.Errorf("an element: %w", err))
	}
	return b
}

func (s readState) fail(err error) { s.view.fail(err) }
