package collection

import "github.com/quorddb/quord/internal/redis/record"

// IsPaged reports whether the elements of a record are in pages.
func IsPaged(r *record.Record) bool {
	roots, _ := cutRoots(r.Value)
	return r.Elements.Number != 0 && roots != nil
}

// EachElement calls fn for the elements of a large collection. Those of a paged one have the keys of format 1, but for the position
// in a list.
func EachElement(s Store, r *record.Record, fn func(key, value []byte) bool) {
	roots, _ := cutRoots(r.Value)
	if roots == nil {
		s.Elements(r.Elements).Scan(nil, nil, fn)
		return
	}
	p := newPaged(s, s.Elements(r.Elements), r.Kind, roots)
	if r.Kind == record.List {
		p.main.ScanAt(0, func(_, value []byte) bool { return fn(listKey(0), value) })
		return
	}
	p.main.Scan(nil, nil, fn)
	p.order.Scan(nil, nil, func(key, value []byte) bool { return fn(appendOrder(key), value) })
}

// MergeComparisons returns the number of comparisons with which Union merges maps.
func MergeComparisons(maps []Map) int {
	all := make([]int, len(maps))
	for i := range all {
		all[i] = i
	}
	var m merge
	m.each(maps, all, func([]byte, []Value) bool { return true })
	return m.compared
}
