package shard

// makeHeap orders a slice so that no element is above its parent. The children of the element i are 2i+1 and 2i+2.
func makeHeap[T any](heap []T, above func(a, b *T) bool) {
	for i := len(heap)/2 - 1; i >= 0; i-- {
		sink(heap, i, above)
	}
}

// sink moves the element i of a heap down until no child is above it. It returns the number of the levels that it has looked at.
func sink[T any](heap []T, i int, above func(a, b *T) bool) (levels int) {
	for child := 2*i + 1; child < len(heap); i, child = child, 2*child+1 {
		levels++
		if child+1 < len(heap) && above(&heap[child+1], &heap[child]) {
			child++
		}
		if !above(&heap[child], &heap[i]) {
			break
		}
		heap[i], heap[child] = heap[child], heap[i]
	}
	return levels
}
