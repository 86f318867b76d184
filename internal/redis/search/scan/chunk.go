package scan

import (
	"math/bits"
	"slices"
	"unsafe"
)

// A new chunk has as many rows as its set has vectors, but at least minRows and at most maxRows.
const (
	minRows = 4
	maxRows = 64
)

// A chunk holds consecutive vectors that have the same mean, one in each row. Its arrays never move, and a row never changes.
type chunk struct {
	mean      *mean
	documents []uint32 // ascending
	measures  []measure
	codes     []int8   // a byte for each component
	signs     []uint64 // a bit for each component
}

// A measure holds the numbers that describe a rotated vector after its mean was subtracted.
type measure struct {
	// scale, length and residue are those of the code's fit. The length is NaN if the vector is too long for a code.
	scale, length, residue float32
	// term is the part of a distance that needs no product with the query: the square of the length under L2, and otherwise the
	// component in the direction of the mean.
	term float32
}

func newChunk(m *mean, rows int) chunk {
	width := len(m.point)
	return chunk{
		mean:      m,
		documents: withRoom[uint32](rows),
		measures:  withRoom[measure](rows),
		codes:     withRoom[int8](rows * width),
		signs:     withRoom[uint64](rows * width / block),
	}
}

// extend adds a row of zeros, for which the chunk must have room, and returns its number.
func (c *chunk) extend(document uint32) (row int) {
	row, width := len(c.documents), len(c.mean.point)
	c.documents = append(c.documents, document)
	c.measures = c.measures[:row+1]
	c.codes = c.codes[:(row+1)*width]
	c.signs = c.signs[:(row+1)*width/block]
	return row
}

func (c *chunk) code(row int) []int8 {
	width := len(c.mean.point)
	return c.codes[row*width:][:width]
}

func (c *chunk) signsOf(row int) []uint64 {
	words := len(c.mean.point) / block
	return c.signs[row*words:][:words]
}

// trimmed returns a copy without room for more rows.
func (c *chunk) trimmed() chunk {
	return chunk{c.mean, slices.Clone(c.documents), slices.Clone(c.measures), slices.Clone(c.codes), slices.Clone(c.signs)}
}

// bytes returns the memory of the chunk's arrays.
func (c *chunk) bytes() int64 {
	return bytesOf(c.documents) + bytesOf(c.measures) + bytesOf(c.codes) + bytesOf(c.signs)
}

// If a chunk's documents span at most fewWords of a bit set, and these have at most fewBits, then it is faster to look up the
// row of each bit than the bit of each row.
const (
	fewWords = 32
	fewBits  = 8
)

// allowed returns the rows whose documents are in the bit set, in buffer.
func (c *chunk) allowed(set []uint64, buffer *[maxRows]uint8) []uint8 {
	first, last := int(c.documents[0]/64), int(c.documents[len(c.documents)-1]/64)
	if first >= len(set) {
		return nil
	}
	n := 0
	if words := set[first:min(last+1, len(set))]; sparse(words) {
		for i, word := range words {
			for ; word != 0; word &= word - 1 {
				document := uint32(first+i)*64 + uint32(bits.TrailingZeros64(word))
				for row, _ := slices.BinarySearch(c.documents, document); row < len(c.documents) && c.documents[row] == document; row++ {
					buffer[n] = uint8(row)
					n++
				}
			}
		}
		return buffer[:n]
	}
	for row, document := range c.documents {
		if word := int(document / 64); word < len(set) {
			buffer[n] = uint8(row)
			n += int(set[word] >> (document % 64) & 1)
		}
	}
	return buffer[:n]
}

func sparse(words []uint64) bool {
	if len(words) > fewWords {
		return false
	}
	ones := 0
	for _, word := range words {
		ones += bits.OnesCount64(word)
	}
	return ones <= fewBits
}

// withRoom returns an empty slice with room for n zeros. Unlike that of make, its capacity shows all the memory that it occupies.
func withRoom[T any](n int) []T { return slices.Grow([]T(nil), n) }

func bytesOf[T any](s []T) int64 {
	var element T
	return int64(cap(s)) * int64(unsafe.Sizeof(element))
}
