package scan

import "math"

// smallest keeps the k smallest of the numbers that it is given.
type smallest struct {
	k    int
	heap []float64 // with the largest first, once it has k numbers
}

// limit returns the k-th smallest number, or infinity while there are fewer.
func (s *smallest) limit() float64 {
	if len(s.heap) < s.k {
		return math.Inf(1)
	}
	return s.heap[0]
}

func (s *smallest) add(work *meter, x float64) {
	work.spend(heapTime)
	if len(s.heap) == s.k {
		if x < s.heap[0] {
			s.heap[0] = x
			s.sink(0)
		}
		return
	}
	s.heap = appendHeld(work, s.heap, x)
	if len(s.heap) == s.k {
		for i := s.k/2 - 1; i >= 0; i-- {
			work.spend(heapTime)
			s.sink(i)
		}
	}
}

// sink moves the number at i down until no child is larger.
func (s *smallest) sink(i int) {
	h := s.heap
	for child := 2*i + 1; child < len(h); i, child = child, 2*child+1 {
		if child+1 < len(h) && h[child+1] > h[child] {
			child++
		}
		if h[i] >= h[child] {
			return
		}
		h[i], h[child] = h[child], h[i]
	}
}

func (s *smallest) reset() { s.heap = s.heap[:0] }
