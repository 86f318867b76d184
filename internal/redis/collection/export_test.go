package collection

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
