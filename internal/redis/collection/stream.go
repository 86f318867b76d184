package collection

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/pages"
	"github.com/quorddb/quord/internal/redis/record"
)

// Stream is a log of entries, each with an ID and fields. Unlike other collections it is always large, and stays when it
// is empty.
//
// The value of its record consists of Length, Added and the number of the newest group (uvarint each), Last, MaxDeleted and
// first (16 bytes each), and Producers if the stream has used them. Its elements:
//
//	'e'  ID (16 bytes, big endian)   the fields and values of an entry, each with its length as uvarint
//	     and those of the consumer groups and the producers, see Group and Producers
type Stream struct {
	head
	// Length is the number of entries.
	Length uint64
	// Added is the number of entries ever added.
	Added uint64
	// Last is the ID of the entry that was added last, and MaxDeleted the highest ID of a deleted one.
	Last, MaxDeleted StreamID
	// Producers describes the idempotent producers.
	Producers Producers

	groups uint64 // number of the newest group
	// first is a lower bound for the IDs of the entries. Reads begin there: it takes time to pass over deleted entries in the
	// store.
	first StreamID

	tryConvert bool // see convertEvery
}

const entryElement = 'e'

// OpenStream returns the stream at key. found is false if there is none. ok is false if the key holds a value of another
// kind.
func OpenStream(s Store, key []byte) (x Stream, found, ok bool) {
	h := &x.head
	if !h.open(s, key, record.Stream) {
		return Stream{}, false, false
	}
	if h.large == nil {
		return x, false, true
	}
	r := codec.NewReader(h.record.Value)
	x.Length, x.Added, x.groups = r.Uvarint(), r.Uvarint(), r.Uvarint()
	x.Last, x.MaxDeleted, x.first = decodeStreamID(r.Bytes(16)), decodeStreamID(r.Bytes(16)), decodeStreamID(r.Bytes(16))
	x.Producers = decodeProducers(r.Rest())
	return x, true, true
}

// Format returns the format whose rules hold.
func (x *Stream) Format() format.Number { return x.store.Format() }

// Create creates the stream if it does not exist.
func (x *Stream) Create() {
	if x.large == nil {
		x.grow()
	}
	x.changed = true
}

// Save stores the changes.
func (x *Stream) Save() {
	if !x.changed {
		return
	}
	if x.tryConvert && x.converts(int(x.Length)+1) {
		x.convert(4 * maxConverted) // a pending entry has two more elements
	}
	b := make([]byte, 0, 3*binary.MaxVarintLen64+3*16)
	for _, n := range [...]uint64{x.Length, x.Added, x.groups} {
		b = binary.AppendUvarint(b, n)
	}
	x.store.Stamp(record.KeyEdited, x.key, nil)
	x.saveLarge(x.Producers.append(x.first.append(x.MaxDeleted.append(x.Last.append(b)))))
	x.changed = false
}

// SetLast changes Last and, if they are given, Added and MaxDeleted.
func (x *Stream) SetLast(last StreamID, added *uint64, maxDeleted *StreamID) {
	x.Last, x.changed = last, true
	if added != nil {
		x.Added = *added
	}
	if maxDeleted != nil {
		x.MaxDeleted = *maxDeleted
	}
}

// Add adds an entry with an ID above Last. fields alternates fields and values.
func (x *Stream) Add(id StreamID, fields [][]byte) { x.add(nil, id, fields) }

// Fill creates a stream with entries in the order of their IDs.
func (x *Stream) Fill(entries iter.Seq2[StreamID, [][]byte]) {
	x.Create()
	if !x.Format().Has(format.BuiltStreams) {
		for id, fields := range entries {
			x.Add(id, fields)
		}
		return
	}
	tree := x.paged.main.Build()
	for id, fields := range entries {
		if x.Length == 0 || id.Compare(x.Last) > 0 { // a payload may repeat the ID 0-0
			x.add(&tree, id, fields)
		}
	}
	tree.Finish()
}

// add implements Add. The entry goes to tree, unless that is nil.
func (x *Stream) add(tree *pages.Builder, id StreamID, fields [][]byte) {
	x.Create()
	size := 0
	for _, f := range fields {
		size += blobSize(f)
	}
	var room [256]byte // for most entries
	b := slices.Grow(room[:0], size)
	for _, f := range fields {
		b = codec.AppendBlob(b, f)
	}
	k := entryKey(id)
	switch {
	case tree != nil:
		tree.Add(k, b)
	case x.paged != nil:
		x.paged.main.Put(k, b)
	default:
		x.large.Put(slices.Clone(k), slices.Clone(b)) // so that both stay on the stack
	}
	x.bytes += elementSize(k, b)
	if id.Compare(x.first) < 0 { // after XSETID with a lower ID
		x.first = id
	}
	x.Length++
	if x.Added < math.MaxInt64 || !x.Format().Has(format.GroupLags) { // XSETID can set it that high, and no higher
		x.Added++
	}
	x.tryConvert = x.tryConvert || x.Added%convertEvery == 0
	x.Last = id
}

// entryKey returns the key of an entry, with room for one more byte.
func entryKey(id StreamID) []byte { return id.append(append(make([]byte, 0, 1+16+1), entryElement)) }

// Fields holds the fields and values of an entry. It is valid until the next entry is read.
type Fields []byte

// Each calls fn for each field and each value, in turn.
func (f Fields) Each(fn func(b []byte)) {
	for r := codec.NewReader(f); len(r.Rest()) > 0; {
		fn(r.Blob())
	}
}

// Len returns the number of fields and values.
func (f Fields) Len() (n int) {
	f.Each(func([]byte) { n++ })
	return n
}

// Range calls fn for the entries from an ID up to and including another one, in order, until fn returns false. fn must not
// change the stream.
func (x *Stream) Range(from, to StreamID, fn func(id StreamID, f Fields) bool) {
	if from.Compare(x.first) < 0 {
		from = x.first
	}
	if x.large == nil || from.Compare(to) > 0 {
		return
	}
	x.large.Scan(entryKey(from), append(entryKey(to), 0), func(k, v []byte) bool { return fn(decodeStreamID(k[1:]), v) })
}

// RangeDown is like Range in descending order.
func (x *Stream) RangeDown(from, to StreamID, fn func(id StreamID, f Fields) bool) {
	if from.Compare(x.first) < 0 {
		from = x.first
	}
	if x.large == nil || from.Compare(to) > 0 {
		return
	}
	x.large.Descend(entryKey(from), append(entryKey(to), 0), func(k, v []byte) bool { return fn(decodeStreamID(k[1:]), v) })
}

// Get returns an entry.
func (x *Stream) Get(id StreamID) (Fields, bool) {
	if x.large == nil {
		return nil, false
	}
	b, ok := x.large.Get(entryKey(id))
	return b, ok
}

// First returns the lowest ID of an entry.
func (x *Stream) First() (first StreamID, ok bool) {
	x.Range(StreamID{}, LastStreamID, func(id StreamID, _ Fields) bool {
		first, ok = id, true
		return false
	})
	return first, ok
}

// Delete deletes an entry, and reports whether there was one.
func (x *Stream) Delete(id StreamID) bool {
	f, found := x.Get(id)
	if !found {
		return false
	}
	k := entryKey(id)
	x.bytes -= elementSize(k, f)
	if first, _ := x.First(); first == id {
		x.first, _ = id.Next() // after the highest ID, the bound stays there
	}
	x.large.Delete(k)
	x.Length--
	x.changed = true
	if id.Compare(x.MaxDeleted) > 0 {
		x.MaxDeleted = id
	}
	return true
}

// Cut is like Delete, but counts as trimming: MaxDeleted stays as it is.
func (x *Stream) Cut(id StreamID) {
	before := x.MaxDeleted
	x.Delete(id)
	x.MaxDeleted = before
}

// Trim deletes the oldest entries: at most limit, and only while more than length are left and their IDs are below below.
// It returns their number. A stream that is cut off has no deleted entries in the sense of MaxDeleted.
func (x *Stream) Trim(length uint64, below StreamID, limit uint64) (deleted uint64) {
	if x.Length <= length || limit == 0 {
		return 0
	}
	most := min(limit, x.Length-length)
	c, found := cut{}, false
	for step := uint64(fewElements); !found; step *= 2 {
		c, found = x.cutFromStart(most, below, step)
		if !found {
			c, found = x.cutFromEnd(most, below, step)
		}
	}
	switch {
	case c.deleted == 0:
		return 0
	case c.deleted == uint64(len(c.keys)) && (x.paged == nil || c.deleted == 1):
		for _, k := range c.keys {
			x.large.Delete(k)
		}
	default:
		x.large.DeleteRange([]byte{entryElement}, append(entryKey(c.last), 0))
	}
	x.Length -= c.deleted
	x.bytes -= c.bytes
	x.first, _ = c.last.Next() // as in Delete
	x.changed = true
	return c.deleted
}

// Bytes returns the size of all entries.
func (x *Stream) Bytes() int64 { return x.bytes }

// cut tells which entries Trim deletes.
type cut struct {
	deleted uint64
	last    StreamID // the last one of them
	bytes   int64    // their size
	keys    [][]byte // their keys, or only the first ones
}

// cutFromStart finds the cut if at most step entries are deleted. most is the largest number of them.
func (x *Stream) cutFromStart(most uint64, below StreamID, step uint64) (c cut, found bool) {
	found = true
	x.Range(StreamID{}, LastStreamID, func(id StreamID, f Fields) bool {
		if c.deleted == most || id.Compare(below) >= 0 {
			return false
		}
		if c.deleted == step {
			found = false
			return false
		}
		k := entryKey(id)
		c.deleted, c.last, c.bytes = c.deleted+1, id, c.bytes+elementSize(k, f)
		if c.deleted <= fewElements {
			c.keys = append(c.keys, k)
		}
		return true
	})
	return c, found
}

// cutFromEnd is like cutFromStart, but finds the cut if at most step entries are left.
func (x *Stream) cutFromEnd(most uint64, below StreamID, step uint64) (c cut, found bool) {
	left, bytes := uint64(0), int64(0)
	x.RangeDown(StreamID{}, LastStreamID, func(id StreamID, f Fields) bool {
		if left >= x.Length-most && id.Compare(below) < 0 {
			c, found = cut{deleted: x.Length - left, last: id, bytes: x.bytes - bytes}, true
			return false
		}
		left++
		bytes += elementSize(entryKey(id), f)
		return left <= step
	})
	return c, found
}
