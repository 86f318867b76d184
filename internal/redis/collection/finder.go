package collection

import "bytes"

// Finder looks up the keys of one map in another, in the order in which Each returns them. It reads several elements at once where
// many of them are wanted, which is much faster than Map.Get. Neither map may change meanwhile.
type Finder struct {
	ordered   bool
	lookups   int // in a small map
	perLookup int // how many elements are read in order for each lookup, on average
	budget    int // how many elements may be read in order
	wanted    []byte
	reader    elementReader
}

// A Finder reads up to maxPerLookup elements in order for each lookup, because this takes less time than a lookup of its own. But a
// command may read only a limited number of elements, and each counts as much as a lookup. If there may be more than manyElements, a
// Finder reads up to minPerLookup.
const (
	maxPerLookup, minPerLookup = 16, 2
	manyElements               = 500_000
)

// perRead is how many lookups in a small map count as much as one element that is read. They take no access to the store, but a command
// may name very many small maps.
const perRead = 8

// Find returns a Finder for the keys of m in another map. finders is the number of Finders that are used at the same time.
func (m *Map) Find(in *Map, finders int) *Finder {
	ahead, perLookup := aheadOf(finders), maxPerLookup
	if in.length > manyElements/max(finders, 1) {
		perLookup = minPerLookup
	}
	return &Finder{
		ordered:   m.large != nil && in.large != nil && in.length <= perLookup*m.length,
		perLookup: perLookup,
		budget:    ahead,
		reader:    elementReader{m: in, ahead: ahead},
	}
}

// Get returns the value of a key. It is valid until the next call.
func (f *Finder) Get(key []byte) (value []byte, ok bool) {
	r := &f.reader
	if r.m.large == nil {
		if f.lookups++; f.lookups%perRead == 0 {
			r.m.store.CountRead(0)
		}
	}
	if !f.ordered {
		return r.m.Get(key)
	}
	f.budget += f.perLookup
	f.wanted = appendMapElement(f.wanted[:0], key)
	if n := len(r.list); !r.done && (n == 0 || bytes.Compare(r.list[n-1].key, f.wanted) < 0) {
		if f.budget < r.ahead { // so few keys were looked up that one lookup costs less than the next elements
			f.budget--
			return r.m.Get(key)
		}
		r.read(f.wanted)
		f.budget -= len(r.list)
	}
	for r.at < len(r.list) {
		switch bytes.Compare(r.list[r.at].key, f.wanted) {
		case 0:
			return r.list[r.at].value, true
		case 1:
			return nil, false
		}
		r.at++
	}
	return nil, false
}

// Has reports whether the map has the key.
func (f *Finder) Has(key []byte) bool {
	_, found := f.Get(key)
	return found
}
