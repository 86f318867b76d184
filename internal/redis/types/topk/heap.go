package topk

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

// entry is an item in the heap. Its name begins at a position among the names.
type entry struct{ fingerprint, count, position, length uint32 }

// decode returns the entry at the start of b. A client may have loaded any bytes, so decode cuts the name at the end of the room.
func (l list) decode(b []byte) entry {
	number := binary.LittleEndian.Uint32
	position := min(number(b[8:]), uint32(l.Room))
	return entry{number(b), number(b[4:]), position, min(number(b[12:]), uint32(l.Room)-position)}
}

func (l list) entry(i uint64) entry {
	var b [sketch.EntryBytes]byte
	l.Probed(1)
	l.Read(b[:], l.HeapAt()+i*sketch.EntryBytes)
	return l.decode(b[:])
}

func (l list) setEntry(i uint64, e entry) {
	l.SetNumbers(l.HeapAt()+i*sketch.EntryBytes, e.fingerprint, e.count, e.position, e.length)
}

// entries yields the entries that are not free, with their indexes.
func (l list) entries(yield func(uint64, entry) bool) {
	const together = sparse.PieceSize / sketch.EntryBytes
	var b [sparse.PieceSize]byte
	for i := range l.K {
		if i%together == 0 {
			l.Probed(together / 4)
			l.Read(b[:min(l.K-i, together)*sketch.EntryBytes], l.HeapAt()+i*sketch.EntryBytes)
		}
		if e := l.decode(b[i%together*sketch.EntryBytes:]); e.count > 0 && !yield(i, e) {
			return
		}
	}
}

// maxNamesakes bounds the names that find compares. More items with one fingerprint do not meet by chance.
const maxNamesakes = 8

// find returns the index of an item in the heap.
func (l list) find(h hashed) (index uint64, found bool) {
	compared := 0
	for i, e := range l.entries {
		if e.fingerprint != h.fingerprint || int(e.length) != len(h.name) || compared == maxNamesakes {
			continue
		}
		if bytes.Equal(l.name(e), h.name) {
			return i, true
		}
		compared++
	}
	return 0, false
}

// sink replaces the entry at an index by one whose count is no lower. Its first step also passes an equal count, so that
// the next item expels an older one.
func (l list) sink(from uint64, e entry) {
	at := from
	for 2*at+1 < l.K {
		child := 2*at + 1
		least := l.entry(child)
		if child+1 < l.K {
			if right := l.entry(child + 1); right.count < least.count {
				child, least = child+1, right
			}
		}
		if least.count > e.count || least.count == e.count && at != from {
			break
		}
		l.setEntry(at, least)
		at = child
	}
	l.setEntry(at, e)
}

// rank gives an item its place in the heap. expelled is the name of the item that leaves it, or nil.
func (l list) rank(h hashed, estimate uint32) (expelled []byte, problem string) {
	root := l.entry(0)
	if estimate < root.count {
		return nil, ""
	}
	if i, found := l.find(h); found {
		if e := l.entry(i); estimate > e.count {
			e.count = estimate
			l.sink(i, e)
		}
		return nil, ""
	}
	if root.count > 0 {
		expelled = l.name(root)
	}
	position, ok := l.storeName(h.name, root)
	if !ok {
		return nil, fmt.Sprintf("TopK: the items in the list have at most %d bytes together", sketch.MaxNames)
	}
	l.sink(0, entry{h.fingerprint, max(estimate, 1), position, uint32(len(h.name))}) // an item may have got no bucket
	return expelled, ""
}
