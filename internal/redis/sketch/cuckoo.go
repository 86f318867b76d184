package sketch

import (
	"math/bits"
	"slices"

	"github.com/quorddb/quord/internal/redis/bloom"
)

// The bounds of a cuckoo filter, which are those of Redis.
const MaxBucketSize, MaxIterations, MaxExpansion, MaxLayers = 255, 65535, 32768, 32

// CuckooShape describes a cuckoo filter.
type CuckooShape struct {
	// The first of the Layers has Buckets, and each further one has Expansion times as many as the one before. Both are powers of two.
	// With the Expansion 0, the filter does not grow.
	Buckets, Expansion, Layers uint64
	// BucketSize is the number of fingerprints in a bucket. Iterations bounds the moves that make room for an item.
	BucketSize, Iterations uint64
	// Items counts the present items, and Deleted the former ones.
	Items, Deleted uint64
}

func parseCuckoo(header []byte) (Shape, error) {
	s := new(CuckooShape)
	if !readHeader(header, 'F', &s.Buckets, &s.BucketSize, &s.Iterations, &s.Expansion, &s.Layers, &s.Items, &s.Deleted) || !s.Valid() {
		return nil, ErrForeign
	}
	return s, nil
}

// AppendHeader implements Shape.
func (s *CuckooShape) AppendHeader(dst []byte) []byte {
	return appendHeader(dst, 'F', s.Buckets, s.BucketSize, s.Iterations, s.Expansion, s.Layers, s.Items, s.Deleted)
}

// Valid reports whether the filter is within all bounds.
func (s *CuckooShape) Valid() bool {
	if !within(s.BucketSize, MaxBucketSize) || !within(s.Iterations, MaxIterations) || !within(s.Layers, MaxLayers) ||
		s.Expansion > MaxExpansion || bits.OnesCount64(s.Expansion) > 1 || bits.OnesCount64(s.Buckets) != 1 {
		return false
	}
	for l := range s.eachLayer {
		if !within(l.Buckets, MaxBytes) { // so no size overflows
			return false
		}
	}
	return s.Bytes() <= MaxBytes
}

// CuckooLayer is a plain cuckoo filter, whose bytes lie between two offsets.
type CuckooLayer struct{ Start, End, Buckets uint64 }

func (s *CuckooShape) eachLayer(yield func(CuckooLayer) bool) {
	l := CuckooLayer{Buckets: s.Buckets}
	for range s.Layers {
		l.Start, l.End = l.End, l.End+l.Buckets*s.BucketSize
		if !yield(l) {
			return
		}
		l.Buckets *= s.Expansion
	}
}

// NewestFirst returns the layers.
func (s *CuckooShape) NewestFirst() []CuckooLayer {
	layers := slices.Collect(s.eachLayer)
	slices.Reverse(layers)
	return layers
}

// Bytes implements Shape.
func (s *CuckooShape) Bytes() (n uint64) {
	for l := range s.eachLayer {
		n = l.End
	}
	return n
}

// ChunkBuckets returns the number of buckets in each chunk of a layer. It is a power of two.
func (s *CuckooShape) ChunkBuckets(l CuckooLayer) uint64 {
	return min(l.Buckets, bloom.ChunkSize>>bits.Len64(s.BucketSize-1))
}

// RestOfLayer implements Shape.
func (s *CuckooShape) RestOfLayer(offset uint64) uint64 {
	for l := range s.eachLayer {
		if offset < l.End {
			chunk := s.ChunkBuckets(l) * s.BucketSize
			return chunk - (offset-l.Start)%chunk
		}
	}
	return 0
}
