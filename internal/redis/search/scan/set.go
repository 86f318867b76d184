package scan

import (
	"fmt"
	"math"
	"unsafe"
)

// MaxDimensions is the most dimensions that a vector may have.
const MaxDimensions = 32768

// A Set holds the codes of the vectors of one field. A document may have several. It only grows; Compact leaves vectors behind.
type Set struct {
	// Means is shared with other sets. It may be nil.
	Means *Means

	view View
	room int   // the free rows of view.last
	held int64 // the memory of the means and the closed chunks
}

// A View is a Set at one moment. It is immutable, and stays valid when the Set changes.
type View struct {
	dimensions int
	metric     Metric
	count      int
	closed     []*chunk
	last       chunk // a copy, because the Set goes on to extend its own; empty only if count is 0
}

// New returns an empty set. It panics unless dimensions is between 1 and MaxDimensions.
func New(dimensions int, m Metric) *Set {
	if dimensions < 1 || dimensions > MaxDimensions {
		panic(fmt.Sprintf("scan: a set of %d dimensions", dimensions))
	}
	return &Set{view: View{dimensions: dimensions, metric: m}}
}

// Add adds a vector of a document, and does not keep v. It panics unless v has the set's dimensions and the document is below no
// earlier one. v must be finite.
func (s *Set) Add(document uint32, v []float64) {
	s.view.checkDimensions(v)
	m := s.view.last.mean
	if m == nil || s.view.count >= m.replaceAt {
		m = s.Means.like(newMean(s.view))
	}
	c, row := s.extend(document, m)

	w := rotate(s.view.metric, v)
	defer workspaces.Put(w)
	centered := w.spare
	m.subtract(centered, w.rotated, 1)
	square := dot(centered, centered)
	if fits := math.Sqrt(square)+m.length <= maxLength; !fits {
		c.measures[row].length = float32(math.NaN())
		return
	}
	f := quantize(c.code(row), c.signsOf(row), centered, square, math.MaxInt8)
	term := square
	if s.view.metric != L2 {
		term = m.along(centered)
	}
	c.measures[row] = measure{scale: float32(f.scale), length: float32(f.length), residue: float32(f.residue), term: float32(term)}
}

// extend returns a new row of zeros in a chunk with the given mean.
func (s *Set) extend(document uint32, m *mean) (c *chunk, row int) {
	c = &s.view.last
	if n := len(c.documents); n > 0 && document < c.documents[n-1] {
		panic(fmt.Sprintf("scan: document %d follows document %d", document, c.documents[n-1]))
	}
	if m != c.mean {
		s.held += m.bytes()
	}
	if m != c.mean || s.room == 0 {
		s.closeLast()
		s.room = min(max(s.view.count, minRows), maxRows)
		*c = newChunk(m, s.room)
	}
	s.room--
	s.view.count++
	return c, c.extend(document)
}

func (s *Set) closeLast() {
	if s.view.count == 0 {
		return
	}
	c := s.view.last
	if s.room > 0 {
		c = c.trimmed()
	}
	s.view.closed = append(s.view.closed, &c)
	s.held += int64(unsafe.Sizeof(c)) + c.bytes()
}

// View returns the vectors that the set has now. It takes constant time and does not allocate.
func (s *Set) View() View { return s.view }

// Compact returns a new set with the documents that renumber keeps, under their new numbers. The numbers must keep their order.
// It calls renumber once for each vector, in ascending order, and leaves s unchanged.
func (s *Set) Compact(renumber func(document uint32) (uint32, bool)) *Set {
	compact := New(s.view.dimensions, s.view.metric)
	compact.Means = s.Means
	for from := range s.view.chunks {
		for i, old := range from.documents {
			document, keep := renumber(old)
			if !keep {
				continue
			}
			to, row := compact.extend(document, from.mean)
			to.measures[row] = from.measures[i]
			copy(to.code(row), from.code(i))
			copy(to.signsOf(row), from.signsOf(i))
		}
	}
	return compact
}

// Bytes returns the memory of the set. It takes constant time.
func (s *Set) Bytes() int64 {
	return int64(unsafe.Sizeof(*s)) + s.held + bytesOf(s.view.closed) + s.view.last.bytes()
}

// Len returns the number of vectors.
func (v View) Len() int { return v.count }

// chunks yields the chunks in the order of their documents. None is empty.
func (v View) chunks(yield func(*chunk) bool) {
	for _, c := range v.closed {
		if !yield(c) {
			return
		}
	}
	if v.count > 0 {
		yield(&v.last)
	}
}

func (v View) checkDimensions(vector []float64) {
	if len(vector) != v.dimensions {
		panic(fmt.Sprintf("scan: a vector of %d dimensions for a set of %d", len(vector), v.dimensions))
	}
}
