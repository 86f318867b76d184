package collection

import "github.com/quorddb/quord/internal/redis/pages"

// A command may name a million collections, or one of them a million times. These sizes in bytes count for each that it keeps open (see
// Store.Hold), and are part of the format.
const (
	// OpenBytes is the memory of an open collection without its data. The caller holds it before it makes a list of them.
	OpenBytes = 320
	// treesBytes is the memory of the trees of a large one.
	treesBytes = 2 << 10
	// keyBytes is the memory of a key in a Go map, without its bytes.
	keyBytes = 32
)

// Keep counts the data of a collection that stays open beside many others, also the pages that it loads from now on.
func (h *head) Keep() {
	h.store.Hold(len(h.record.Value))
	p := h.paged
	if p == nil {
		return
	}
	h.store.Hold(treesBytes)
	if p.space.File == &p.own { // the file of a write is shared, and its loads differ between replicas
		p.space.Home = &keptHome{Home: p.space.Home, store: h.store}
	}
}

// Keep is that of other collections. A small map then gets no index, whose memory would not be counted.
func (m *Map) Keep() {
	m.packed.kept = true
	m.head.Keep()
}

// keptHome counts the pages that its file has loaded last, and still has.
type keptHome struct {
	pages.Home
	store Store
	sizes [pages.Recent]int
	loads int
}

// Load implements pages.Home.
func (h *keptHome) Load(number uint64) []byte {
	page, oldest := h.Home.Load(number), &h.sizes[h.loads%len(h.sizes)]
	h.store.Hold(len(page) - *oldest)
	*oldest = len(page)
	h.loads++
	return page
}
