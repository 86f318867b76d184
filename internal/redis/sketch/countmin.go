package sketch

import (
	"math"

	"github.com/quorddb/quord/internal/redis/bloom"
)

// MaxDepth bounds the rows of a count-min sketch or a top-k list. It is enough for the least probability.
const MaxDepth = 1100

// CounterBytes is the size of a counter.
const CounterBytes = 4

// CountMinShape describes a count-min sketch with Depth rows of Width counters. Count is the sum of all increments.
type CountMinShape struct{ Width, Depth, Count uint64 }

func parseCountMin(header []byte) (Shape, error) {
	s := new(CountMinShape)
	if !readHeader(header, 'C', &s.Width, &s.Depth, &s.Count) || !s.Valid() {
		return nil, ErrForeign
	}
	return s, nil
}

// AppendHeader implements Shape.
func (s *CountMinShape) AppendHeader(dst []byte) []byte {
	return appendHeader(dst, 'C', s.Width, s.Depth, s.Count)
}

// Valid reports whether the sketch is within all bounds.
func (s *CountMinShape) Valid() bool {
	return within(s.Width, MaxBytes) && within(s.Depth, MaxDepth) && s.Bytes() <= MaxBytes && s.Count <= math.MaxInt64
}

// Bytes implements Shape.
func (s *CountMinShape) Bytes() uint64 { return s.Width * s.Depth * CounterBytes }

// RestOfLayer implements Shape.
func (s *CountMinShape) RestOfLayer(offset uint64) uint64 { return restOfChunk(offset, s.Bytes()) }

// restOfChunk divides the bytes before end into chunks of the usual size.
func restOfChunk(offset, end uint64) uint64 {
	return min(end-min(offset, end), bloom.ChunkSize-offset%bloom.ChunkSize)
}
