package zset

import (
	"cmp"
	"math/bits"
	"slices"
)

// placeOrder is 1 for the nearest places first, and -1 for the farthest.
type placeOrder int

func (o placeOrder) compare(a, b foundPlace) int { return int(o) * cmp.Compare(a.distance, b.distance) }

// sortFirst brings the first n places into order. It uses the quicksort of Bentley and McIlroy ("Engineering a Sort Function", 1993), as
// Redis does, so that both choose the same of several members at one distance. A part that resists it gets a merge sort.
func (o placeOrder) sortFirst(places []foundPlace, n int) {
	o.sortPart(places, n, 4*bits.Len(uint(len(places))))
}

func (o placeOrder) sortPart(places []foundPlace, n, depth int) {
	switch {
	case n <= 0:
	case len(places) < 7 || depth == 0:
		slices.SortStableFunc(places, o.compare)
	default:
		before, after := o.partition(places)
		o.sortPart(places[:before], n, depth-1)
		o.sortPart(places[after:], n-after, depth-1)
	}
}

// partition moves the places that equal a pivot to [from, to), the earlier ones before them, and the later ones after them.
func (o placeOrder) partition(p []foundPlace) (from, to int) {
	swap := func(i, j, n int) {
		for k := range n {
			p[i+k], p[j+k] = p[j+k], p[i+k]
		}
	}
	swap(0, o.pivot(p), 1)
	// The equal places gather at both ends first: before left, and after right.
	left, low, high, right := 1, 1, len(p)-1, len(p)-1
	for low <= high {
		switch atLow, atHigh := o.compare(p[low], p[0]), o.compare(p[high], p[0]); {
		case atLow == 0:
			swap(left, low, 1)
			left, low = left+1, low+1
		case atLow < 0:
			low++
		case atHigh == 0:
			swap(high, right, 1)
			high, right = high-1, right-1
		case atHigh > 0:
			high--
		default:
			swap(low, high, 1)
			low, high = low+1, high-1
		}
	}
	earlier, later := low-left, right-high
	n := min(left, earlier)
	swap(0, low-n, n)
	n = min(later, len(p)-1-right)
	swap(low, len(p)-n, n)
	return earlier, len(p) - later
}

// pivot returns the middle of few places, the median of three of more, and the median of three such medians of many.
func (o placeOrder) pivot(p []foundPlace) int {
	first, middle, last := 0, len(p)/2, len(p)-1
	if len(p) == 7 {
		return middle
	}
	if step := len(p) / 8; len(p) > 40 {
		first = o.median(p, first, first+step, first+2*step)
		middle = o.median(p, middle-step, middle, middle+step)
		last = o.median(p, last-2*step, last-step, last)
	}
	return o.median(p, first, middle, last)
}

func (o placeOrder) median(p []foundPlace, i, j, k int) int {
	rises, second, outer := o.compare(p[i], p[j]) < 0, o.compare(p[j], p[k]), o.compare(p[i], p[k]) < 0
	switch {
	case rises && second < 0, !rises && second > 0:
		return j
	case rises == outer:
		return k
	}
	return i
}
