// Package geo finds places on the earth in a sorted set. The scores are cells: see Encode.
//
// The globe is cut into cells of equal degrees by halving it 26 times in both directions. A cell has a number of 52 bits,
// which is exact as a float64. Its highest bits are those of the larger cells around it, so every larger cell is a range of
// scores, and Cover returns the few ranges that can hold the places of an Area.
package geo

import (
	"math"
	"slices"
)

// Limits of coordinates. The projection of most maps ends there, too.
const (
	MaxLongitude = 180
	MaxLatitude  = 85.05112878
)

const (
	steps = 26

	// earthRadius is the radius in metres with which Redis calculates.
	earthRadius = 6372797.560856
)

// Point is a place in degrees.
type Point struct{ Longitude, Latitude float64 }

// Valid reports whether Encode accepts the coordinates.
func (p Point) Valid() bool {
	return math.Abs(p.Longitude) <= MaxLongitude && math.Abs(p.Latitude) <= MaxLatitude
}

// Encode returns the number of the cell with the point, which must be valid.
func Encode(p Point) uint64 {
	return interleave(index(p.Latitude, MaxLatitude), index(p.Longitude, MaxLongitude))
}

// index returns the position of a cell in one direction, in which coordinates reach from -limit to limit.
func index(degrees, limit float64) uint32 {
	return uint32(min((degrees+limit)/(2*limit)*(1<<steps), 1<<steps-1))
}

// Decode returns the centre of a cell.
func Decode(cell uint64) Point {
	latitude, longitude := separate(cell)
	return Point{centre(longitude, MaxLongitude), centre(latitude, MaxLatitude)}
}

func centre(index uint32, limit float64) float64 {
	low := -limit + float64(float64(index)/(1<<steps)*(2*limit))
	high := -limit + float64(float64(index+1)/(1<<steps)*(2*limit))
	return min(max((low+high)/2, -limit), limit)
}

// interleave returns a number with the bits of a at the even positions, and those of b at the odd ones.
func interleave(a, b uint32) uint64 { return spread(a) | spread(b)<<1 }

func separate(n uint64) (a, b uint32) { return gather(n), gather(n >> 1) }

// masks select groups of 16, 8, 4, 2 and 1 bits.
var masks = [...]uint64{0x0000ffff0000ffff, 0x00ff00ff00ff00ff, 0x0f0f0f0f0f0f0f0f, 0x3333333333333333, 0x5555555555555555}

func spread(n uint32) uint64 {
	x := uint64(n)
	for i, mask := range masks {
		x = (x | x<<(16>>i)) & mask
	}
	return x
}

func gather(x uint64) uint32 {
	x &= masks[len(masks)-1]
	for i := len(masks) - 2; i >= 0; i-- {
		x = (x | x>>(8>>i)) & masks[i]
	}
	return uint32(x | x>>16)
}

// Geohash returns the standard geohash of a cell, as other programs use it: 11 characters, of which the last is always 0.
func Geohash(cell uint64) string {
	const alphabet = "0123456789bcdefghjkmnpqrstuvwxyz"
	p := Decode(cell)
	const maxLatitude = 90
	n := interleave(index(p.Latitude, maxLatitude), index(p.Longitude, MaxLongitude))
	var b [11]byte
	for i := range b[:10] {
		b[i] = alphabet[n>>(47-5*i)&31]
	}
	b[10] = alphabet[0]
	return string(b[:])
}

func radians(degrees float64) float64 { return float64(degrees * (math.Pi / 180)) }

func degrees(radians float64) float64 { return float64(radians * (180 / math.Pi)) }

// Distance returns the distance in metres on a sphere.
func Distance(a, b Point) float64 {
	from, to := radians(a.Latitude), radians(b.Latitude)
	v, u, cosFrom, cosTo := sines((radians(b.Longitude)-radians(a.Longitude))/2, (to-from)/2, math.Pi/2-math.Abs(from), math.Pi/2-math.Abs(to))
	if v == 0 {
		return distanceNorth(a, b)
	}
	h := float64(u*u) + float64(cosFrom*cosTo*v*v)
	return 2 * earthRadius * asin(math.Sqrt(h))
}

func distanceNorth(a, b Point) float64 {
	return earthRadius * math.Abs(radians(b.Latitude)-radians(a.Latitude))
}

// Area is a circle or a box around a point. Lengths are in metres.
type Area struct {
	Centre Point
	// Radius is that of a circle. It is not used if Box is set.
	Radius float64
	Box    bool
	// Width and Height are those of a box.
	Width, Height float64
}

// Contains reports whether the area contains p, and its distance from the centre.
func (a *Area) Contains(p Point) (distance float64, ok bool) {
	if a.Box && (distanceNorth(a.Centre, p) > a.Height/2 ||
		Distance(p, Point{a.Centre.Longitude, p.Latitude}) > a.Width/2) {
		return 0, false
	}
	distance = Distance(a.Centre, p)
	return distance, a.Box || distance <= a.Radius
}

// Range is a range of cells, without End.
type Range struct{ Start, End uint64 }

// Cover returns ranges that contain all cells of the area, and others. They are sorted and do not overlap.
func (a *Area) Cover() []Range { return a.cover(sin, cos, asin) }

func (a *Area) cover(sin, cos, asin func(float64) float64) []Range {
	width, height := a.Width/2, a.Height/2
	if !a.Box {
		width, height = a.Radius, a.Radius
	}
	const rounding = 1e-6 // degrees
	north := degrees(height/earthRadius) + rounding
	low, high := max(a.Centre.Latitude-north, -MaxLatitude), min(a.Centre.Latitude+north, MaxLatitude)
	// A degree of longitude is shortest at the latitude next to a pole.
	east := 180.0
	if s := sin(min(width/(2*earthRadius), math.Pi/2)) / cos(radians(max(-low, high))); s < 1 {
		east = degrees(2*asin(s)) + rounding
	}
	step := steps
	for step > 0 && (2*east > 360/float64(int(1)<<step) || high-low > 2*MaxLatitude/float64(int(1)<<step)) {
		step--
	}
	shift := steps - step
	var ranges []Range
	bottom, top := index(low, MaxLatitude)>>shift, index(high, MaxLatitude)>>shift
	for y := bottom; y <= top; y++ {
		for _, x := range columns(a.Centre.Longitude, east, shift) {
			cell := interleave(y, x)
			ranges = append(ranges, Range{cell << (2 * shift), (cell + 1) << (2 * shift)})
		}
	}
	slices.SortFunc(ranges, func(a, b Range) int {
		if a.Start < b.Start {
			return -1
		}
		return 1
	})
	return join(ranges)
}

// columns returns the different positions of the cells from west to east of a longitude. They continue at the other end of the
// map.
func columns(longitude, east float64, shift int) (list []uint32) {
	for _, l := range []float64{longitude - east, longitude, longitude + east} {
		if l < -MaxLongitude {
			l += 360
		} else if l > MaxLongitude {
			l -= 360
		}
		x := index(min(max(l, -MaxLongitude), MaxLongitude), MaxLongitude) >> shift
		if !slices.Contains(list, x) {
			list = append(list, x)
		}
	}
	return list
}

func join(ranges []Range) []Range {
	joined := ranges[:1]
	for _, r := range ranges[1:] {
		if last := &joined[len(joined)-1]; last.End == r.Start {
			last.End = r.End
		} else {
			joined = append(joined, r)
		}
	}
	return joined
}
