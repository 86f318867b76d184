package cf

import (
	"bytes"
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

// filter is the cuckoo filter of a key while a command uses it.
type filter struct {
	*sparse.Value
	*sketch.CuckooShape
	layers []sketch.CuckooLayer // the newest first
	space  [sketch.MaxBucketSize]byte
}

// open returns the filter at key, or nil and the problem of sparse.Open.
func open(v eval.View, key []byte) (f *filter, problem string) {
	value, problem := sparse.Open(v, sketch.Cuckoo, key)
	if problem != "" {
		return nil, problem
	}
	return filterOf(value), ""
}

func filterOf(value *sparse.Value) *filter {
	shape := value.Shape.(*sketch.CuckooShape) //nolint:forcetypeassert // the kind decides it
	return &filter{Value: value, CuckooShape: shape, layers: shape.NewestFirst()}
}

// free is the byte of a place without a fingerprint.
const free = 0

// hashed is all that a filter needs to know of an item.
type hashed struct {
	fingerprint byte
	bucket      uint64 // a layer uses the lowest bits
	further     sketch.Numbers
}

func (f *filter) hash(item []byte) (h hashed) {
	h.further = f.Hashes(item)
	h.fingerprint = byte(1 + h.further.Below(255))
	h.bucket = h.further.Next()
	return h
}

// other returns the other bucket of a fingerprint. It is the same one only if the layer has no other.
func (f *filter) other(l sketch.CuckooLayer, bucket uint64, fingerprint byte) uint64 {
	distance := sketch.Numbers(fingerprint)
	return bucket ^ (distance.Next()|1)&(f.ChunkBuckets(l)-1)
}

// read returns the offset of a bucket, and its bytes. They are valid until the next call.
func (f *filter) read(l sketch.CuckooLayer, bucket uint64) (offset uint64, content []byte) {
	offset, content = l.Start+bucket*f.BucketSize, f.space[:f.BucketSize]
	f.Probed(2)
	f.Read(content, offset)
	return offset, content
}

// buckets yields the result of read for each bucket of an item, beginning with the newest layer.
func (f *filter) buckets(h hashed) iter.Seq2[uint64, []byte] {
	return func(yield func(uint64, []byte) bool) {
		for _, l := range f.layers {
			first := h.bucket & (l.Buckets - 1)
			second := f.other(l, first, h.fingerprint)
			if !yield(f.read(l, first)) || second != first && !yield(f.read(l, second)) {
				return
			}
		}
	}
}

// find returns the offset of the first place in an item's buckets that holds a byte.
func (f *filter) find(h hashed, wanted byte) (offset uint64, found bool) {
	for start, content := range f.buckets(h) {
		if i := bytes.IndexByte(content, wanted); i >= 0 {
			return start + uint64(i), true
		}
	}
	return 0, false
}

func (f *filter) contains(h hashed) bool {
	_, found := f.find(h, h.fingerprint)
	return found
}

func (f *filter) count(h hashed) (n int) {
	for _, content := range f.buckets(h) {
		n += bytes.Count(content, []byte{h.fingerprint})
	}
	return n
}

// replace changes the first place in an item's buckets that holds a byte, and reports whether there is one.
func (f *filter) replace(h hashed, old, with byte) bool {
	offset, found := f.find(h, old)
	if found {
		f.Write(offset, []byte{with})
	}
	return found
}

// add adds an item, and returns false if the filter is full.
func (f *filter) add(h hashed) bool {
	added := f.replace(h, free, h.fingerprint) || f.displace(h) || f.grow() && f.replace(h, free, h.fingerprint)
	if added {
		f.Items++
	}
	return added
}

// remove removes an item once. The fingerprint that it finds may be that of another item. Then the item's own is in a layer that is
// no larger, where the two items share their buckets too. So the filter still has the other item.
func (f *filter) remove(h hashed) bool {
	removed := f.replace(h, h.fingerprint, free)
	if removed {
		f.Items -= min(f.Items, 1) // the header of a copy may be older than its bytes
		f.Deleted++
	}
	return removed
}

// displace puts an item into a full bucket of the newest layer. A fingerprint moves from there to its other bucket, and so on until
// one finds a free place. If none does, displace changes nothing and returns false.
func (f *filter) displace(h hashed) bool {
	l := f.layers[0]
	bucket, moving := h.bucket&(l.Buckets-1), h.fingerprint
	start, content := f.read(l, bucket)
	planned := map[uint64]byte{} // the new fingerprints by their offsets
	for range f.Iterations {
		place := h.further.Below(f.BucketSize)
		moving, planned[start+place] = cmp.Or(planned[start+place], content[place]), moving
		bucket = f.other(l, bucket, moving)
		f.Probed(2)
		start, content = f.read(l, bucket)
		if i := bytes.IndexByte(content, free); i >= 0 {
			planned[start+uint64(i)] = moving
			for _, offset := range slices.Sorted(maps.Keys(planned)) {
				f.Write(offset, []byte{planned[offset]})
			}
			return true
		}
	}
	return false
}

// grow adds a layer, and returns false if the filter may have no more.
func (f *filter) grow() bool {
	f.Layers++
	if !f.Valid() {
		f.Layers--
		return false
	}
	f.layers = f.NewestFirst()
	return true
}
