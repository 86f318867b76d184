// Package deletions remembers which keys a tablet has deleted last. So EXEC can tell whether an absent key has existed since WATCH.
//
// The deletions are numbered from 0, and stored in a ring of pages. A new page overwrites the oldest one, so the ring needs no clock and
// no cleaning. The latest deletions are in the tail until they fill a page. A log entry that deletes keys reads and writes the tail once.
//
// The ring is replicated state. A split copies it, so that the numbers stay valid in both halves.
//
// # Format
//
// The values are sealed (kv.Seal). Integers are big endian.
//
//	prefix                   the tail: count, moves, and the two beginnings (8 bytes each), then count mod 64 IDs (8 each)
//	prefix  page (2 bytes)   64 IDs. Deletion n is in page n / 64 mod 8192
//
// Concurrency: The package is pure. One goroutine uses a Ring.
package deletions

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/storage/kv"
)

// These sizes are part of the log format.
const (
	// Capacity is the number of deletions that a tablet remembers. They take 4 MiB.
	Capacity = pages * perPage

	pages, perPage = 8192, 64
	idSize         = 8
	tailHeadSize   = 32
	sealSize       = 4
)

// ID stands for a key in a database and a slot.
type ID uint64

// Of returns the ID of a key with a 64-bit hash.
func Of(database uint8, slot uint16, hash uint64) ID {
	return ID(hash ^ uint64(database)<<16 ^ uint64(slot))
}

// Unlisted returns the ID that stands for any keys of a database, when these are not listed one by one.
func Unlisted(database uint8) ID { return ID(database) }

// Reader returns the value of a stored key, or nil. It handles the errors of the store itself.
type Reader interface{ Get(key []byte) []byte }

// Writer stores a value, and keeps both slices.
type Writer interface{ Set(key, value []byte) }

// Ring is the state of a tablet's ring at one moment.
type Ring struct {
	prefix []byte
	count  uint64
	// moves is the number of moves of keys that had begun at the latest deletion. beginnings[i] is the count when move moves-i began.
	moves      uint64
	beginnings [2]uint64
	tail       []byte // the IDs that are in no page yet
}

// Open reads the tail of the ring whose stored keys begin with prefix. The error wraps kv.ErrCorrupt.
func Open(store Reader, prefix []byte) (Ring, error) {
	sealed := store.Get(prefix)
	if sealed == nil {
		return Ring{prefix: prefix}, nil
	}
	b, err := kv.Unseal(prefix, sealed)
	c := codec.NewReader(b)
	r := Ring{prefix: prefix, count: c.Uint64(), moves: c.Uint64(), beginnings: [2]uint64{c.Uint64(), c.Uint64()}}
	r.tail = c.Bytes(r.count % perPage * idSize)
	if err != nil || !c.Done() {
		return Ring{}, fmt.Errorf("%w: the latest deletions", kv.ErrCorrupt)
	}
	return r, nil
}

// Restarted returns a ring that replaces a damaged one at a log index. Its count is so high that all earlier deletions seem overwritten:
// no entry deletes 2²² keys.
func Restarted(prefix []byte, index, moves uint64) Ring {
	return Ring{prefix: prefix, count: index << 22, moves: moves}
}

// Count returns the number of all deletions so far.
func (r *Ring) Count() uint64 { return r.count }

// CountAtMove returns the Count at the time when a move began. For a move before the last two it returns 0 and false.
func (r *Ring) CountAtMove(move uint64) (count uint64, known bool) {
	switch {
	case move > r.moves:
		return r.count, true
	case r.moves-move < uint64(len(r.beginnings)):
		return r.beginnings[r.moves-move], true
	}
	return 0, false
}

// Append stores further deletions. moves is the number of moves of keys that have begun.
func (r *Ring) Append(store Writer, moves uint64, ids []ID) {
	if moves > r.moves {
		previous, _ := r.CountAtMove(moves - 1)
		r.moves, r.beginnings = moves, [2]uint64{r.count, previous}
	}
	for room := perPage - len(r.tail)/idSize; len(ids) >= room; room = perPage {
		if len(ids)-room < Capacity { // otherwise this call overwrites the page again
			key, page := r.pageKey(r.count), append(make([]byte, 0, perPage*idSize+sealSize), r.tail...)
			store.Set(key, kv.SealOwned(key, appendIDs(page, ids[:room])))
		}
		r.count, r.tail, ids = r.count+uint64(room), nil, ids[room:]
	}
	r.count += uint64(len(ids))
	b := make([]byte, 0, tailHeadSize+len(r.tail)+len(ids)*idSize+sealSize)
	for _, n := range [...]uint64{r.count, r.moves, r.beginnings[0], r.beginnings[1]} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	b = appendIDs(append(b, r.tail...), ids)
	r.tail = b[tailHeadSize:]
	store.Set(r.prefix, kv.SealOwned(r.prefix, b))
}

func appendIDs(dst []byte, ids []ID) []byte {
	for _, id := range ids {
		dst = binary.BigEndian.AppendUint64(dst, uint64(id))
	}
	return dst
}

// pageKey returns the stored key of the page with deletion n.
func (r *Ring) pageKey(n uint64) []byte {
	return binary.BigEndian.AppendUint16(slices.Clip(r.prefix), uint16(n/perPage%pages))
}

// Remembers reports whether the ring has all deletions since it had a count.
func (r *Ring) Remembers(count uint64) bool { return count <= r.count && r.count-count <= Capacity }

// Since calls fn for each deletion since the ring had a count, which it must remember. The error wraps kv.ErrCorrupt.
func (r *Ring) Since(store Reader, count uint64, fn func(ID)) error {
	for n := count; n < r.count; n += perPage - n%perPage {
		ids := r.tail
		if n/perPage < r.count/perPage {
			key := r.pageKey(n)
			page, err := kv.Unseal(key, store.Get(key))
			if err != nil || len(page) != perPage*idSize {
				return fmt.Errorf("%w: the page of deletion %d", kv.ErrCorrupt, n)
			}
			ids = page
		}
		for ids = ids[n%perPage*idSize:]; len(ids) > 0; ids = ids[idSize:] {
			fn(ID(binary.BigEndian.Uint64(ids)))
		}
	}
	return nil
}
