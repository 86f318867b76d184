package bf

import (
	"encoding/binary"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/bloom"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
)

const (
	errNotFound = "ERR not found"
	errFull     = "ERR non scaling filter is full"
)

// probeWork is the work (see eval.View.Spend) of finding a bit in a piece that is in memory.
const probeWork = 32

// maxProbes bounds the bits that a command tests and sets, because eval.View.Spend does not bound a write. It grows with the memory of a
// command (eval.Growing). Fetching a piece counts as fetchProbes.
const maxProbes, fetchProbes = 1 << 24, 16

// filter is the Bloom filter of a key while a command uses it.
type filter struct {
	bloom.Filter
	view   eval.View
	key    []byte
	record record.Record
	pieces pieces
	// changed is set if the filter is new, or has a new item.
	changed bool
	// probes counts the bits that were tested or set.
	probes int
}

// open returns the filter at key. problem is errNotFound or eval.ErrWrongType if there is none.
func open(v eval.View, key []byte) (f *filter, problem string) {
	r, found := v.Get(key)
	switch {
	case !found:
		return nil, errNotFound
	case r.Kind != record.Bloom:
		return nil, eval.ErrWrongType
	}
	return filterOf(v, key, r), ""
}

// filterOf returns the filter in r, which is the record of key.
func filterOf(v eval.View, key []byte, r record.Record) *filter {
	in := codec.NewReader(r.Value)
	_, stored := in.Uvarint(), in.Uvarint()
	shape, err := bloom.ParseHeader(in.Rest())
	if err != nil {
		panic("bf: a stored header is invalid")
	}
	return newFilter(v, key, r, shape, stored)
}

// create returns a filter whose bytes are all 0, for a key that does not exist.
func create(v eval.View, key []byte, shape bloom.Filter) *filter {
	f := newFilter(v, key, record.Record{Kind: record.Bloom, Elements: v.NewElements(key)}, shape, 0)
	f.changed = true
	return f
}

func newFilter(v eval.View, key []byte, r record.Record, shape bloom.Filter, stored uint64) *filter {
	return &filter{
		Filter: shape, view: v, key: key, record: r,
		pieces: pieces{view: v, elements: v.Elements(r.Elements), stored: stored, loaded: map[uint64]*piece{}},
	}
}

// hash returns the hash of an item, and counts its work.
func (f *filter) hash(item []byte) bloom.Hash {
	f.view.Spend(len(item))
	return bloom.HashOf(item)
}

// contains reports whether a layer has all bits of an item. It begins with the last layer, which has most items.
func (f *filter) contains(h bloom.Hash) (found bool) {
	start, probes := 8*f.Bytes(), 0
	for i := len(f.Layers) - 1; i >= 0 && !found; i-- {
		l := &f.Layers[i]
		start -= 8 * l.Bytes
		found = true
		for n := uint32(0); n < l.Hashes && found; n++ {
			found = f.pieces.has(start + l.Bit(h, n))
			probes++
		}
	}
	f.count(probes)
	return found
}

func (f *filter) count(probes int) {
	f.probes += probes
	f.view.Spend(probes * probeWork)
}

// exhausted returns the error text if the command may not begin another item. It must not save the filter then.
func (f *filter) exhausted() (problem string) {
	probes := f.probes + fetchProbes*f.pieces.fetched
	if probes <= maxProbes {
		return ""
	}
	most, named := eval.Growing(f.view, maxProbes)
	if probes <= most {
		return ""
	}
	return named(fmt.Sprintf("ERR the items need more than %d probes of the filter", most)) + "; send fewer items at once"
}

// add adds an item, unless the filter seems to have it. problem is the error text if the filter has no room for it.
func (f *filter) add(item []byte) (added bool, problem string) {
	h := f.hash(item)
	if f.contains(h) {
		return false, ""
	}
	if l := f.Last(); l.Items >= l.Capacity {
		if !f.Grows() {
			return false, errFull
		}
		if err := f.Grow(); err != nil {
			return false, problemOf(err, "ERR problem inserting into filter")
		}
	}
	l := f.Last()
	start := 8 * (f.Bytes() - l.Bytes)
	for n := range l.Hashes {
		f.pieces.set(start + l.Bit(h, n))
	}
	f.count(int(l.Hashes))
	l.Items++
	f.changed = true
	return true, ""
}

// save stores the changes, if there are any. The key keeps its expiry.
func (f *filter) save() {
	if !f.changed && len(f.pieces.changed) == 0 {
		return
	}
	f.pieces.save()
	f.record.Value = f.AppendHeader(binary.AppendUvarint(binary.AppendUvarint(nil, f.Bytes()), f.pieces.stored))
	f.record.Version = 0
	f.view.Stamp(record.KeyEdited, f.key, nil)
	f.view.Put(f.key, f.record)
}
