package geo

import "math"

// CoverFormat1 is Cover as in format 1. The last bit of its functions depends on the processor, so the ranges may differ
// between replicas if an area ends within that bit of the border of a cell.
func (a *Area) CoverFormat1() []Range { return a.cover(math.Sin, math.Cos, math.Asin) }
