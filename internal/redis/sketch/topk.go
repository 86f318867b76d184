package sketch

import "math"

// MaxK bounds the items in a top-k list, and MaxNames the sum of their lengths.
const MaxK, MaxNames = 100_000, 4 << 20

// The sizes of a bucket of a top-k list, and of an entry of its heap.
const BucketBytes, EntryBytes = 8, 16

// TopKShape describes a list of the K most frequent items, which counts them in Depth rows of Width buckets.
type TopKShape struct {
	K, Width, Depth uint64
	// Decay to the power of a bucket's count is the probability that another item lowers that count.
	Decay float64
	// Room is the number of bytes for the names of the items, up to twice MaxNames.
	Room uint64
	// Chance decides the decays. It belongs to the value, so a standby that repeats a command gets the same result.
	Chance Numbers
}

func parseTopK(header []byte) (Shape, error) {
	s, decay := new(TopKShape), uint64(0)
	ok := readHeader(header, 'T', &s.K, &s.Width, &s.Depth, &decay, &s.Room, (*uint64)(&s.Chance))
	s.Decay = math.Float64frombits(decay)
	if !ok || !s.Valid() {
		return nil, ErrForeign
	}
	return s, nil
}

// AppendHeader implements Shape.
func (s *TopKShape) AppendHeader(dst []byte) []byte {
	return appendHeader(dst, 'T', s.K, s.Width, s.Depth, math.Float64bits(s.Decay), s.Room, uint64(s.Chance))
}

// Valid reports whether the list is within all bounds, even with the most room for names.
func (s *TopKShape) Valid() bool {
	return within(s.K, MaxK) && within(s.Width, MaxBytes) && within(s.Depth, MaxDepth) && s.Decay > 0 && s.Decay <= 1 &&
		s.Room <= 2*MaxNames && s.NamesAt()+2*MaxNames <= MaxBytes
}

// HeapAt returns the offset of the heap, which follows the buckets.
func (s *TopKShape) HeapAt() uint64 { return s.Width * s.Depth * BucketBytes }

// UsedAt returns the offset of the number that tells how much of the Room is used.
func (s *TopKShape) UsedAt() uint64 { return s.HeapAt() + s.K*EntryBytes }

// NamesAt returns the offset of the names.
func (s *TopKShape) NamesAt() uint64 { return s.UsedAt() + CounterBytes }

// Bytes implements Shape.
func (s *TopKShape) Bytes() uint64 { return s.NamesAt() + s.Room }

// RestOfLayer implements Shape. The heap and the names are one chunk.
func (s *TopKShape) RestOfLayer(offset uint64) uint64 {
	if offset < s.HeapAt() {
		return restOfChunk(offset, s.HeapAt())
	}
	return s.Bytes() - min(offset, s.Bytes())
}
