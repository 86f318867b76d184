package collection

import "slices"

// Difference calls fn for each entry of the first map whose key no other map has, until fn returns false. key and value are valid during
// the call. The maps must not change meanwhile.
func Difference(maps []Map, fn func(key, value []byte) bool) {
	from, others := &maps[0], maps[1:]
	if from.Len() == 0 {
		return
	}
	var large []*Map
	for i := range others {
		if !others[i].short() {
			large = append(large, &others[i])
		}
	}
	finders := make([]*Finder, len(large))
	for i, m := range large {
		finders[i] = from.Find(m, len(large))
	}
	small := from.inSmall(others)
	from.Each(func(key, value []byte) bool {
		return small[string(key)] || slices.ContainsFunc(finders, func(f *Finder) bool { return f.Has(key) }) || fn(key, value)
	})
}

// short reports whether the map is small, or a paged one that has shrunk to such a size.
func (m *Map) short() bool {
	return m.large == nil || m.paged != nil && m.length <= maxEntries && m.bytes <= maxPacked
}

// inSmall returns a map that is true for the keys of m that any small map among others has. So each key takes one lookup, however many
// small maps there are.
func (m *Map) inSmall(others []Map) map[string]bool {
	total := 0
	for i := range others {
		if others[i].short() {
			total += others[i].Len()
		}
	}
	m.store.Hold(keyBytes * min(total, m.Len()))
	keys := make(map[string]bool, min(total, m.Len()))
	onlyOwn, perCount := 2*m.Len() < total, 1
	if onlyOwn { // it takes less memory to keep the keys of m, and to look up the others in them
		perCount = perRead
		m.Each(func(key, _ []byte) bool {
			m.store.Hold(len(key))
			keys[string(key)] = false
			return true
		})
	}
	n := 0
	for i := range others {
		if !others[i].short() {
			continue
		}
		others[i].Each(func(key, _ []byte) bool {
			if n++; n%perCount == 0 {
				m.store.CountRead(0)
			}
			if _, own := keys[string(key)]; own || !onlyOwn {
				keys[string(key)] = true
			}
			return true
		})
	}
	return keys
}
