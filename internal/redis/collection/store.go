package collection

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/record"
)

// Store is the data of one tablet, as the evaluation of a command sees it. command.View implements it.
type Store interface {
	// Get returns the live record of key.
	Get(key []byte) (record.Record, bool)
	// Put stores the record of key. If the old record had other elements, they are deleted.
	Put(key []byte, r record.Record)
	// Delete deletes the record of key and its elements.
	Delete(key []byte)
	// NewElements returns a reference to new elements for key. They exist once the record of key refers to them.
	NewElements(key []byte) record.Elements
	// Elements returns the elements behind a reference.
	Elements(e record.Elements) Elements
	// Format returns the format whose rules hold.
	Format() format.Number
	// Now returns the tablet's time in milliseconds since 1970.
	Now() int64
	// FieldTime returns the time by which the fields of the hash at key expire. It differs from Now only if the keys of a command are in
	// several tablets.
	FieldTime(key []byte) int64
	// NoteExpired notes that a part of the value of key has expired at a time. The result of a read is used only after a log
	// entry has recorded this time or a later one.
	NoteExpired(key []byte, at int64)
	// CountRead counts an entry of a small collection like an element that is read, so that the limits of a command apply to commands
	// that read many small collections. bytes is the size of its value.
	CountRead(bytes int)
	// Hold counts memory that the command is about to keep besides its changes and its reply. A negative number gives memory back, and so
	// does the end of the command. With format.CountedMemory, a command that holds too much ends without effects. So bytes must follow from
	// the log alone.
	Hold(bytes int)
	// Stamp describes a write, for the keys of an always-writable keyspace. A Put or a Delete counts as record.KeyReplaced, unless it
	// directly follows a call with record.KeyEdited or record.TTLSet. The other stamps need no Put: a write that finds its effect already
	// there still supersedes earlier hints. field is nil unless s.OfField. key stays unchanged until the command ends.
	Stamp(s record.Stamp, key, field []byte)
}

// Elements are the elements of one large collection, in the order of their keys.
type Elements interface {
	Get(key []byte) (value []byte, ok bool)
	// Put stores an element. It copies key and value.
	Put(key, value []byte)
	// Grow makes room for n more elements. It has no effect but to save time.
	Grow(n int)
	Delete(key []byte)
	// Scan calls fn for each element in [lower, upper) in ascending order until fn returns false. A nil upper means no
	// bound. key and value are valid only during the call, and fn must not change the elements. It may put elements into another
	// collection.
	Scan(lower, upper []byte, fn func(key, value []byte) bool)
	// Descend is like Scan in descending order.
	Descend(lower, upper []byte, fn func(key, value []byte) bool)
	// DeleteRange deletes the elements in [lower, upper).
	DeleteRange(lower, upper []byte)
}

// Limits of a small collection.
const (
	maxPacked  = 4 << 10
	maxEntries = 128
)

// head is the common part of all collections: the record of a key while a command uses it.
type head struct {
	store   Store
	key     []byte
	record  record.Record
	changed bool
	// large holds the elements of a large collection; nil if it is small. bytes is the size of its entries.
	large Elements
	bytes int64
	// paged is large itself if the elements are in pages; otherwise it is nil.
	paged *paged
}

// open reads the record of key into a new head. ok is false if the key holds another kind of value. If there is no key, the record is
// empty.
func (h *head) open(s Store, key []byte, kind record.Kind) (ok bool) {
	r, found := s.Get(key)
	if found && r.Kind != kind {
		return false
	}
	r.Kind = kind
	h.store, h.key, h.record = s, key, r
	if r.Elements.Number != 0 {
		h.large, h.bytes = s.Elements(r.Elements), ElementBytes(&r)
		roots, value := cutRoots(r.Value)
		if roots != nil {
			h.paged = newPaged(s, h.large, kind, roots)
			h.large = h.paged
		}
		_, size := binary.Uvarint(value)
		h.record.Value = value[max(size, 0):]
	}
	return true
}

// grow makes the collection large. The caller moves its entries to h.large.
func (h *head) grow() {
	h.record.Elements = h.store.NewElements(h.key)
	h.large, h.paged = h.store.Elements(h.record.Elements), nil
	if h.store.Format().Has(format.PagedCollections) {
		h.paged = newPaged(h.store, h.large, h.record.Kind, nil)
		h.large = h.paged
	}
}

// forget makes the collection small and empty. Storing the record deletes its old elements.
func (h *head) forget() {
	h.record.Elements, h.large, h.paged, h.bytes, h.changed = record.Elements{}, nil, nil, 0, true
}

// save stores the record with a new value, or deletes the key of an empty collection.
func (h *head) save(length int, value []byte) {
	if h.changed {
		h.store.Stamp(record.KeyEdited, h.key, nil)
	}
	switch {
	case !h.changed:
	case length == 0:
		h.store.Delete(h.key)
	case h.large != nil:
		h.saveLarge(value)
	default:
		h.record.Value = value
		h.store.Put(h.key, h.record)
	}
	h.changed = false
}

// saveLarge stores the record of a large collection. It does not keep value.
func (h *head) saveLarge(value []byte) {
	var start [maxRoots + binary.MaxVarintLen64]byte
	b, p := start[:0], h.paged
	if p != nil {
		b = p.save(b)
	}
	b = binary.AppendUvarint(b, uint64(max(h.bytes, 0)))
	if p != nil && p.space.File != &p.own {
		h.record.Value = append(append(p.value[:0], b...), value...)
	} else {
		h.record.Value = slices.Concat(b, value)
	}
	h.store.Put(h.key, h.record)
}

// ElementBytes returns the size of the elements of a record. After the deletion of many elements of a list, it is an
// estimate. The nodes of the tree, the elements for the expiry of fields and
// those of consumer groups are not counted.
func ElementBytes(r *record.Record) int64 {
	if r.Elements.Number == 0 {
		return 0
	}
	_, value := cutRoots(r.Value)
	n, _ := binary.Uvarint(value)
	return int64(n)
}

// Len returns the number of elements of the collection in a record. The value of every large collection begins with its length,
// after the size of its elements.
func Len(r *record.Record) int64 {
	if r.Elements.Number == 0 {
		small := packed{b: r.Value}
		return int64(small.len())
	}
	_, value := cutRoots(r.Value)
	_, size := binary.Uvarint(value)
	n, _ := binary.Uvarint(value[max(size, 0):])
	return int64(n)
}

// elementSize returns the size of an element.
func elementSize(key, value []byte) int64 { return int64(elementOverhead + len(key) + len(value)) }

// elementOverhead is about the size of the rest of a stored element: the prefix of its key, and its checksum.
const elementOverhead = 9

// Key returns the key of the collection.
func (h *head) Key() []byte { return h.key }

// Copy copies all elements of the collection in a record.
func Copy(r *record.Record, from, to Elements) {
	if roots, _ := cutRoots(r.Value); roots != nil {
		copyPages(r.Kind, roots, from, to)
		return
	}
	n := int(Len(r))
	if r.Kind == record.SortedSet {
		n *= 2
	}
	to.Grow(n)
	from.Scan(nil, nil, func(key, value []byte) bool {
		to.Put(key, value)
		return true
	})
}
