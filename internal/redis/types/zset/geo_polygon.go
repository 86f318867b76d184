package zset

import (
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/geo"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	// maxEdgeTests bounds the product of the edges of a polygon and the places near it, which takes about 300 ms. It grows with the memory
	// of a command (eval.Growing).
	maxEdgeTests = 1 << 27
	// The work (see eval.View.Spend) of parsing a vertex and adding it to the centre, and of testing a place against an edge.
	vertexWork, edgeWork = 500, 2
)

// polygonSearch is the option BYPOLYGON of a search.
type polygonSearch struct {
	*geo.Polygon
	view eval.View
	// tests counts the edges that were tested, up to just beyond most.
	tests, most int
	named       func(problem string) string
}

// parsePolygon parses the words after BYPOLYGON, and returns how many it has used.
func parsePolygon(v eval.View, words [][]byte) (p *polygonSearch, used int, problem string) {
	n, ok := resp.ParseInt(words[0])
	switch {
	case !ok || n < math.MinInt32 || n > math.MaxInt32:
		return nil, 0, "ERR invalid number of vertices"
	case n < 3 || n > int64(len(words)-1)/2:
		return nil, 0, "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices"
	}
	v.Spend(int(n) * vertexWork)
	vertices := make([]geo.Point, n)
	for i := range vertices {
		vertices[i], problem = parsePoint(words[1+2*i], words[2+2*i])
		if problem != "" {
			return nil, 0, problem
		}
	}
	p = &polygonSearch{Polygon: geo.NewPolygon(vertices), view: v}
	p.most, p.named = eval.Growing(v, maxEdgeTests)
	return p, 1 + 2*len(vertices), ""
}

// contains is Polygon.Contains, and counts its work.
func (p *polygonSearch) contains(place geo.Point) (distance float64, inside bool) {
	if !p.Near(place) {
		return 0, false
	}
	p.tests += p.Edges()
	p.view.Spend(p.Edges() * edgeWork)
	return p.Contains(place)
}

// exhausted reports whether the search has to end with an error. p may be nil.
func (p *polygonSearch) exhausted() bool { return p != nil && p.tests > p.most }

func (p *polygonSearch) problem() string {
	return p.named(fmt.Sprintf("ERR the vertices of the polygon times the places near it are more than %d", p.most)) + "; use fewer vertices"
}

// searchesPolygon returns a function that reports whether a command has the option BYPOLYGON. Its options begin at a position.
func searchesPolygon(from int) func(args [][]byte) bool {
	return func(args [][]byte) bool {
		for i := from; i < len(args); i++ {
			switch {
			case eval.EqualFold(args[i], "frommember"):
				i++ // the member may have any name
			case eval.EqualFold(args[i], "bypolygon"):
				return true
			}
		}
		return false
	}
}
