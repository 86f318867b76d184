package waits

// ranked is an item of a heapOf.
type ranked[T any] interface {
	before(other T) bool
	setIndex(i int)
}

// heapOf implements heap.Interface for items that know their position.
type heapOf[T ranked[T]] []T

func (h heapOf[T]) Len() int           { return len(h) }
func (h heapOf[T]) Less(i, j int) bool { return h[i].before(h[j]) }

func (h heapOf[T]) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].setIndex(i)
	h[j].setIndex(j)
}

func (h *heapOf[T]) Push(x any) {
	item := x.(T)
	item.setIndex(len(*h))
	*h = append(*h, item)
}

func (h *heapOf[T]) Pop() any {
	var none T
	last := len(*h) - 1
	item := (*h)[last]
	(*h)[last] = none
	*h = (*h)[:last]
	return item
}

// removeAt removes an item from a list without an order, by moving the last item to its position.
func removeAt[T interface{ setIndex(i int) }](list []T, i int) []T {
	var none T
	last := len(list) - 1
	list[i] = list[last]
	list[i].setIndex(i)
	list[last] = none
	return list[:last]
}
