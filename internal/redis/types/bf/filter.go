package bf

import (
	"github.com/quorddb/quord/internal/redis/bloom"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

const errFull = "ERR non scaling filter is full"

// filter is the Bloom filter of a key while a command uses it.
type filter struct {
	*sparse.Value
	*bloom.Filter
}

// open returns the filter at key, or nil and the problem of sparse.Open.
func open(v eval.View, key []byte) (f *filter, problem string) {
	value, problem := sparse.Open(v, sketch.Bloom, key)
	if problem != "" {
		return nil, problem
	}
	return &filter{value, value.Shape.(*bloom.Filter)}, "" //nolint:forcetypeassert // the kind decides it
}

// hash returns the hash of an item, and counts its work.
func (f *filter) hash(item []byte) bloom.Hash {
	f.View().Spend(len(item))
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
			found = f.HasBit(start + l.Bit(h, n))
			probes++
		}
	}
	f.Probed(probes)
	return found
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
			return false, sparse.ProblemOf(err, "ERR problem inserting into filter")
		}
	}
	l := f.Last()
	start := 8 * (f.Bytes() - l.Bytes)
	for n := range l.Hashes {
		f.SetBit(start + l.Bit(h, n))
	}
	f.Probed(int(l.Hashes))
	l.Items++
	f.Changed = true
	return true, ""
}
