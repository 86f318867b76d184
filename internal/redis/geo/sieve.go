package geo

import "math"

// Sieve tells for most places whether an area contains them, in a small part of the time that their Distance takes. It compares an upper
// and a lower bound of the haversine with limits that leave a margin far above all errors of rounding. Places near the border get the
// exact test, so the results are those of Area.Contains on every processor.
type Sieve struct {
	area      Area
	distances bool
	north     float64 // places that lie further north or south, in metres, are outside
	// The haversine weighs a difference of longitudes by the cosines of two latitudes. These are the bounds of this weight.
	leastWeight, mostWeight float64
	// A place with a haversine below inner is inside, and one above outer is outside.
	inner, outer float64
}

// Sieve returns the Sieve of an area. Unless distances is set, it may return 0 as the distance of a place.
func (a *Area) Sieve(distances bool) Sieve {
	reach := a.Radius
	if a.Box {
		reach = float64(a.Width / 2)
	}
	s := Sieve{area: *a, distances: distances, north: math.Inf(1), outer: math.Inf(1)}
	if reach > earthRadius {
		return s
	}
	margin := float64(reach/1e6) + 0.001
	s.north = reach + margin
	if a.Box {
		s.north = a.Height / 2
	}
	latitude, band := math.Abs(radians(a.Centre.Latitude)), s.north/earthRadius
	least, most := cos(min(latitude+band, radians(MaxLatitude))), cos(max(latitude-band, 0))
	s.leastWeight, s.mostWeight = least*least, most*most
	s.inner, s.outer = squared(sin(max(reach-margin, 0)/(2*earthRadius))), squared(sin((reach+margin)/(2*earthRadius)))
	return s
}

// Contains is like Area.Contains.
func (s *Sieve) Contains(p Point) (distance float64, ok bool) {
	north := distanceNorth(s.area.Centre, p)
	if north > s.north {
		return 0, false
	}
	east := math.Abs(p.Longitude - s.area.Centre.Longitude)
	u, v := north/(2*earthRadius), float64(radians(min(east, 360-east))/2)
	if s.area.Box { // its width is measured at the latitude of the place
		u = 0
	}
	switch {
	case squared(belowSin(u))+float64(s.leastWeight*squared(belowSin(v))) > s.outer:
		return 0, false
	case squared(u)+float64(s.mostWeight*squared(v)) >= s.inner:
		return s.area.Contains(p)
	case s.distances:
		return Distance(s.area.Centre, p), true
	}
	return 0, true
}

// belowSin returns a lower bound of the sine of x, which is between 0 and π/2. x itself is an upper bound.
func belowSin(x float64) float64 { return x - float64(x*x*x*(1.0/6)) }

func squared(x float64) float64 { return float64(x * x) }
