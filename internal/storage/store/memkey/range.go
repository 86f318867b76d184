package memkey

import "sort"

// Range is the range of keys [Lower, Upper), with the number of the Write that deleted it.
type Range struct {
	Lower, Upper string
	Write        uint64
}

// Within reports whether one of the ranges contains key. The ranges are ordered and do not overlap.
func Within(ranges []Range, key string) bool { return RangeOf(ranges, key) != nil }

// RangeOf returns the range that contains key, or nil.
func RangeOf(ranges []Range, key string) *Range {
	i := sort.Search(len(ranges), func(i int) bool { return ranges[i].Lower > key }) - 1
	if i < 0 || key >= ranges[i].Upper {
		return nil
	}
	return &ranges[i]
}

// Direction is the order of a scan.
type Direction bool

// The directions of a scan.
const (
	Ascending  Direction = false
	Descending Direction = true
)

// Before reports whether a scan in this direction reads a before b.
func (d Direction) Before(a, b string) bool {
	if d == Descending {
		return a > b
	}
	return a < b
}
