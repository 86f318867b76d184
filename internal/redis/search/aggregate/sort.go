package aggregate

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// Compare returns a negative number if SORTBY puts a before b, a positive one if it puts b first, and otherwise 0.
//
// The ascending order is null, numbers, NaN, strings by their bytes, and lists by their elements. Missing values are last in both
// directions. Unlike the operator <, Compare never converts a string to a number, because the order would then not be transitive.
func Compare(a, b Value, descending bool) int {
	if descending && a.kind() != missing && b.kind() != missing {
		a, b = b, a
	}
	if a.kind() != b.kind() {
		return cmp.Compare(ranks[a.kind()], ranks[b.kind()])
	}
	switch a.kind() {
	case number:
		if math.IsNaN(a.float()) || math.IsNaN(b.float()) {
			return cmp.Compare(b.float(), a.float()) // cmp puts NaN first
		}
		return cmp.Compare(a.float(), b.float())
	case list:
		return compareLists(a.text, b.text)
	}
	return strings.Compare(a.text, b.text)
}

var ranks = [...]int{null: 0, number: 1, text: 2, list: 3, missing: 4}

func compareLists(a, b string) int {
	for a != "" && b != "" {
		var x, y Value
		x, a = cutElement(a)
		y, b = cutElement(b)
		if order := Compare(x, y, false); order != 0 {
			return order
		}
	}
	return cmp.Compare(len(a), len(b))
}

// compareWork returns the most work that Compare needs. Lists are slower than strings, since an element may be as short as a byte.
func compareWork(a, b Value) int {
	shorter := min(len(a.text), len(b.text))
	if a.kind() == list {
		return 1 + shorter/2
	}
	return 1 + shorter/bytesPerWork
}

// sorter is the stage of SORTBY. It keeps only the best offset+count rows.
type sorter struct {
	*budget
	step  *arrangeStep
	slots []int // of the keys
	next  output
	// best is in the order of arrival until it is full. From then on it is a heap with the worst row first.
	best    []numberedRow
	arrived int
}

// numberedRow is a row with its place in the order of arrival, which decides between equal rows.
type numberedRow struct {
	values  []Value
	arrival int
}

func (s *sorter) push(values []Value) {
	s.arrived++
	row := numberedRow{values: values, arrival: s.arrived}
	most := s.step.offset + s.step.count
	full := len(s.best) == most
	if full {
		if s.compare(row, s.best[0]) > 0 {
			return
		}
		s.release(rowSize(s.best[0].values))
	}
	if !s.hold(rowSize(values)) {
		return
	}
	row.values = cloneRow(values)
	if full {
		s.best[0] = row
		s.sink(0)
		return
	}
	s.best = append(s.best, row)
	if len(s.best) == most {
		for i := most/2 - 1; i >= 0; i-- {
			s.sink(i)
		}
	}
}

// sink moves the row at index i of the heap down until no child is worse.
func (s *sorter) sink(i int) {
	for child := 2*i + 1; child < len(s.best); i, child = child, 2*child+1 {
		if child+1 < len(s.best) && s.compare(s.best[child+1], s.best[child]) > 0 {
			child++
		}
		if s.compare(s.best[i], s.best[child]) > 0 {
			return
		}
		s.best[i], s.best[child] = s.best[child], s.best[i]
	}
}

// compare orders two rows. Once the run has failed it reads no more values, so that a sort ends soon.
func (s *sorter) compare(a, b numberedRow) int {
	for i, slot := range s.slots {
		if !s.spend(compareWork(a.values[slot], b.values[slot])) {
			break
		}
		if order := Compare(a.values[slot], b.values[slot], s.step.keys[i].Descending); order != 0 {
			return order
		}
	}
	return cmp.Compare(a.arrival, b.arrival)
}

func (s *sorter) flush() {
	slices.SortFunc(s.best, s.compare)
	for i, row := range s.best {
		s.best[i].values = nil
		s.release(rowSize(row.values))
		if i >= s.step.offset && !s.next.emit(row.values, len(row.values)) {
			return
		}
	}
}
