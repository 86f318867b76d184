package collection

import (
	"math/bits"
	"slices"
)

// ranked is an entry with its place in an order: rank, then the beginning of its key. at is its index among the entries.
type ranked struct {
	rank, begin uint64
	at          int
}

// sortRanked sorts entries by rank, and those of one rank by tie. It is a radix sort in place, from the highest bits on, which
// saves most of the comparisons.
func sortRanked(order []ranked, tie func(a, b ranked) int) {
	const few, digitBits = 24, 6
	if len(order) <= few {
		for i, r := range order {
			for ; i > 0 && (r.rank < order[i-1].rank || r.rank == order[i-1].rank && tie(r, order[i-1]) < 0); i-- {
				order[i] = order[i-1]
			}
			order[i] = r
		}
		return
	}
	least, most := order[0].rank, order[0].rank
	for _, r := range order {
		least, most = min(least, r.rank), max(most, r.rank)
	}
	if least == most {
		slices.SortFunc(order, tie)
		return
	}
	shift := max(bits.Len64(most-least)-digitBits, 0)
	var next, end [1 << digitBits]int // the places of each digit that are still to be filled
	for _, r := range order {
		end[(r.rank-least)>>shift]++
	}
	for digit := 1; digit < len(end); digit++ {
		next[digit] = end[digit-1]
		end[digit] += end[digit-1]
	}
	start := 0
	for digit := range end {
		for next[digit] < end[digit] {
			r := &order[next[digit]]
			place := &next[(r.rank-least)>>shift]
			*r, order[*place] = order[*place], *r
			*place++
		}
		sortRanked(order[start:end[digit]], tie)
		start = end[digit]
	}
}
