package pages

import (
	"math/bits"

	"github.com/quorddb/quord/internal/base/prefetch"
)

// pageTable finds the pages of a file by their numbers, with linear probing. Each step of each descent asks it, and a Go map takes
// several times as long. Pages with neighbouring numbers share a place, so that the places stay in the processor's cache. The zero value is
// empty.
type pageTable struct {
	places []place // their number is 0 or a power of two, and at least half of them are free
	len    int
}

// place holds the pages whose number divided by perPlace is index. An unused page has the number 0.
type place struct {
	index uint64
	pages *[perPlace]page // nil if the place is free
}

const minPlaces, perPlace = 8, 4

// place returns the place of a page, or the free one for it. Pages are numbered in sequence, which a multiplication spreads evenly.
func (t *pageTable) place(index uint64) *place {
	const golden = 0x9e3779b97f4a7c15
	i, _ := bits.Mul64(index*golden, uint64(len(t.places)))
	for t.places[i].index != index && t.places[i].pages != nil {
		i = (i + 1) & uint64(len(t.places)-1)
	}
	return &t.places[i]
}

// find returns the page with a number, or nil.
func (t *pageTable) find(number uint64) *page {
	if t.len == 0 {
		return nil
	}
	if pages := t.place(number / perPlace).pages; pages != nil && pages[number%perPlace].number == number {
		return &pages[number%perPlace]
	}
	return nil
}

// prefetch prefetches the state of a page, without its content. The table is not empty.
func (t *pageTable) prefetch(number uint64) {
	if pages := t.place(number / perPlace).pages; pages != nil {
		prefetch.Value(&pages[number%perPlace])
	}
}

// add adds a page that the table does not have.
func (t *pageTable) add(number uint64) *page {
	if old := t.places; 2*t.len >= len(old) {
		t.places = make([]place, max(2*len(old), minPlaces))
		for _, p := range old {
			if p.pages != nil {
				*t.place(p.index) = p
			}
		}
	}
	at := t.place(number / perPlace)
	if at.pages == nil {
		*at = place{number / perPlace, new([perPlace]page)}
		t.len++
	}
	p := &at.pages[number%perPlace]
	p.number = number
	return p
}

// bytes returns the memory of the table, without the content of the pages.
func (t *pageTable) bytes() int {
	const placeSize, pageSize = 16, 128
	return len(t.places)*placeSize + t.len*perPlace*pageSize
}
