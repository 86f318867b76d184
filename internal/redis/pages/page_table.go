package pages

import "math/bits"

// pageTable finds the pages of a file by their numbers, with linear probing. Each step of each descent asks it, and a Go map takes
// several times as long. The zero value is empty.
type pageTable struct {
	places []place // their number is 0 or a power of two, and at least half of them are free
	len    int
	free   []page // memory for the next pages
}

type place struct {
	number uint64
	page   *page // nil if the place is free
}

// The table begins with minPlaces places, and allocates up to maxTogether pages at a time.
const minPlaces, maxTogether = 8, 64

// place returns the place of a page, or the free one for it. Pages are numbered in sequence, which a multiplication spreads evenly.
func (t *pageTable) place(number uint64) *place {
	const golden = 0x9e3779b97f4a7c15
	i, _ := bits.Mul64(number*golden, uint64(len(t.places)))
	for t.places[i].number != number && t.places[i].page != nil {
		i = (i + 1) & uint64(len(t.places)-1)
	}
	return &t.places[i]
}

// find returns the page with a number, or nil.
func (t *pageTable) find(number uint64) *page {
	if t.len == 0 {
		return nil
	}
	return t.place(number).page
}

// add adds a page that the table does not have.
func (t *pageTable) add(number uint64) *page {
	t.len++
	if old := t.places; 2*t.len > len(old) {
		t.places = make([]place, max(4*len(old), minPlaces))
		for _, p := range old {
			if p.page != nil {
				*t.place(p.number) = p
			}
		}
	}
	if len(t.free) == 0 {
		t.free = make([]page, min(t.len+1, maxTogether))
	}
	p := &t.free[0]
	p.number, t.free = number, t.free[1:]
	*t.place(number) = place{number, p}
	return p
}
