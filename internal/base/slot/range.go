package slot

// Range is a range of slots. The zero value is empty.
type Range struct {
	First uint16
	End   uint16 // the slot after the last one
}

// All is the range of all slots.
var All = Range{0, Count}

// Tablet returns the number of the tablet with these slots.
func (r Range) Tablet() uint32 { return uint32(r.First) }

// Last returns the last slot. The range must not be empty.
func (r Range) Last() uint16 { return r.End - 1 }

// Empty reports whether the range has no slots.
func (r Range) Empty() bool { return r.First >= r.End }

// Contains reports whether s is in the range.
func (r Range) Contains(s uint16) bool { return r.First <= s && s < r.End }

// Overlaps reports whether the ranges have a slot in common.
func (r Range) Overlaps(o Range) bool { return max(r.First, o.First) < min(r.End, o.End) }

// Halves divides the range in the middle. The upper half is empty if there is only one slot.
func (r Range) Halves() (lower, upper Range) {
	middle := r.End - (r.End-r.First)/2
	return Range{r.First, middle}, Range{middle, r.End}
}
