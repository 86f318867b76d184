package store

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// firstBytes is the set of the first bytes of all keys that the store has ever contained, since Open at the latest. A
// range of other keys is empty, so it need not be deleted or scanned. This makes unused kinds of keys free: a tablet has
// a range for each of 16 databases, and most clusters use one.
//
// Apply adds bytes before the keys become visible. Any number of goroutines may read.
type firstBytes [4]atomic.Uint64

func (f *firstBytes) add(key []byte) {
	b := memkey.FirstByte(key)
	if word, bit := &f[b/64], uint64(1)<<(b%64); word.Load()&bit == 0 {
		word.Or(bit)
	}
}

// load adds the first bytes of the keys in Pebble. If a part of Pebble cannot be read, it adds all bytes.
func (f *firstBytes) load(db *pebble.DB) {
	if f.read(db) != nil { // readers of the damaged part get the error
		for i := range f {
			f[i].Store(math.MaxUint64)
		}
	}
}

func (f *firstBytes) read(db *pebble.DB) error {
	for from := []byte{}; from != nil; {
		it, err := newIter(db, from, nil)
		if err != nil {
			return err
		}
		from = nil
		if it.First() {
			key := it.Key()[1:]
			f.add(key)
			if first := memkey.FirstByte(key); first < 0xff {
				from = []byte{first + 1}
			}
		}
		if err := it.Close(); err != nil {
			return err
		}
	}
	return nil
}

// mayContain reports whether the store may contain a key in [lower, upper). An empty upper means no bound.
func (f *firstBytes) mayContain(lower, upper []byte) bool {
	first, last := int(memkey.FirstByte(lower)), 0xff
	if len(upper) > 0 {
		last = int(upper[0])
		if len(upper) == 1 && last > 0 {
			last--
		}
	}
	for b := first; b <= last; b++ {
		if f[b/64].Load()&(1<<(b%64)) != 0 {
			return true
		}
	}
	return false
}

// absorb adds the keys of ops, and returns ops without the deletions of empty ranges.
func (f *firstBytes) absorb(ops []kv.Op) []kv.Op {
	useless := false
	for i := range ops {
		switch op := &ops[i]; {
		case op.Kind == kv.Set:
			f.add(op.Key)
		case op.Kind == kv.DeleteRange:
			useless = useless || !f.mayContain(op.Key, op.Value)
		}
	}
	if !useless {
		return ops
	}
	return slices.DeleteFunc(slices.Clone(ops), func(op kv.Op) bool {
		return op.Kind == kv.DeleteRange && !f.mayContain(op.Key, op.Value)
	})
}
