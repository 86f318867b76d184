package geo

import (
	"math"
	"slices"

	"github.com/quorddb/quord/internal/redis/lua/elementary"
)

// Polygon is an area whose edges are straight on a map of longitudes and latitudes, so none crosses the date line. Where edges cross
// each other, a place is inside if it has an odd number of them to its east.
type Polygon struct {
	// Centre is the direction in which the vertices lie on average, seen from the centre of the earth.
	Centre   Point
	vertices []Point
	// low and high are the corners of the smallest rectangle around the vertices.
	low, high Point
}

// NewPolygon returns the polygon with at least one vertex. The vertices must be valid. The last one has an edge to the first.
func NewPolygon(vertices []Point) *Polygon {
	g := &Polygon{vertices: vertices, low: vertices[0], high: vertices[0]}
	var x, y, z float64
	for _, p := range vertices {
		g.low = Point{min(g.low.Longitude, p.Longitude), min(g.low.Latitude, p.Latitude)}
		g.high = Point{max(g.high.Longitude, p.Longitude), max(g.high.Latitude, p.Latitude)}
		longitude, latitude := radians(p.Longitude), radians(p.Latitude)
		x += float64(cos(latitude) * cos(longitude))
		y += float64(cos(latitude) * sin(longitude))
		z += float64(sin(latitude))
	}
	g.Centre = Point{degrees(elementary.Atan2(y, x)), degrees(elementary.Atan2(z, math.Sqrt(float64(x*x)+float64(y*y))))}
	return g
}

// Near reports whether p is in the rectangle around the polygon. It takes constant time.
func (g *Polygon) Near(p Point) bool {
	return g.low.Longitude <= p.Longitude && p.Longitude <= g.high.Longitude && g.low.Latitude <= p.Latitude && p.Latitude <= g.high.Latitude
}

// Edges returns the number of edges. Contains looks at each.
func (g *Polygon) Edges() int { return len(g.vertices) }

// Contains reports whether the polygon contains p, and its distance from the centre.
func (g *Polygon) Contains(p Point) (distance float64, inside bool) {
	from := g.vertices[len(g.vertices)-1]
	for _, to := range g.vertices {
		if (from.Latitude > p.Latitude) != (to.Latitude > p.Latitude) && p.Longitude < crossing(to, from, p.Latitude) {
			inside = !inside
		}
		from = to
	}
	if !inside {
		return 0, false
	}
	return Distance(g.Centre, p), true
}

// crossing returns the longitude at which the edge from a to b has a latitude. No processor fuses a division with an addition.
func crossing(a, b Point, latitude float64) float64 {
	return a.Longitude + (b.Longitude-a.Longitude)*(latitude-a.Latitude)/(b.Latitude-a.Latitude)
}

// coverSide bounds the columns and the rows of the cells that cover a polygon. More cells fit it better, and each takes a lookup.
const coverSide = 4

// Cover is like Area.Cover.
func (g *Polygon) Cover() []Range {
	left, right := index(g.low.Longitude, MaxLongitude), index(g.high.Longitude, MaxLongitude)
	bottom, top := index(g.low.Latitude, MaxLatitude), index(g.high.Latitude, MaxLatitude)
	shift := 0
	for right>>shift-left>>shift >= coverSide || top>>shift-bottom>>shift >= coverSide {
		shift++
	}
	var cells []uint64
	for y := bottom >> shift; y <= top>>shift; y++ {
		for x := left >> shift; x <= right>>shift; x++ {
			cells = append(cells, interleave(y, x))
		}
	}
	slices.Sort(cells)
	ranges := make([]Range, len(cells))
	for i, cell := range cells {
		ranges[i] = Range{cell << (2 * shift), (cell + 1) << (2 * shift)}
	}
	return join(ranges)
}
