package scan

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/quorddb/quord/internal/base/seed"
)

var metrics = map[Metric]string{L2: "L2", IP: "IP", Cosine: "Cosine"}

func newRand() *rand.Rand { return rand.New(rand.NewPCG(seed.Rand.Uint64(), 0)) }

// A source draws vectors.
type source func() []float64

func drawn(n int, draw source) (vectors [][]float64) {
	for range n {
		vectors = append(vectors, draw())
	}
	return vectors
}

func normal(r *rand.Rand, dimensions int, scale float64) []float64 {
	v := make([]float64, dimensions)
	for i := range v {
		v[i] = r.NormFloat64() * scale
	}
	return v
}

// embeddings draws vectors like those of texts. They have a common offset of the given length, and the rest has a length of about 1:
// a mixture of two out of 100 topics, and noise. The variance of the i-th component falls as 1/i, as after an SVD.
func embeddings(r *rand.Rand, dimensions int, offset float64) source {
	spectrum := make([]float64, dimensions)
	for i := range spectrum {
		spectrum[i] = 1 / math.Sqrt(float64(i+10))
	}
	length := math.Sqrt(dot(spectrum, spectrum))
	common := normal(r, dimensions, offset/math.Sqrt(float64(dimensions)))
	var topics [100][]float64
	for i := range topics {
		topics[i] = normal(r, dimensions, 1)
	}
	return func() []float64 {
		v, a, b, share := normal(r, dimensions, 0.7), topics[r.IntN(len(topics))], topics[r.IntN(len(topics))], r.Float64()
		for i := range v {
			v[i] = common[i] + (v[i]+share*a[i]+(1-share)*b[i])*spectrum[i]/length
		}
		return v
	}
}

// awkward draws vectors that strain the bounds. Most belong to one family, so that the mean adapts to it.
func awkward(r *rand.Rand, dimensions int) source {
	scales := []float64{5e-324, 1e-300, 1e-160, 1e-42, 1e-22, 1e-19, 1e-7, 1, 1, 1, 1, 1e4, 1e13, 1e15, 1e19, 1e39, 1e160, 1e300}
	scale := scales[r.IntN(len(scales))]
	base, spread := normal(r, dimensions, scale), math.Pow(10, -float64(r.IntN(17)))
	families := []source{
		func() []float64 { return normal(r, dimensions, scale) },
		func() []float64 { return normal(r, dimensions, scales[r.IntN(len(scales))]) },
		func() []float64 { return make([]float64, dimensions) },
		func() []float64 { return base },
		func() []float64 {
			v := normal(r, dimensions, scale*spread)
			for i := range v {
				v[i] += base[i]
			}
			return v
		},
		func() []float64 {
			v, factor := slices.Clone(base), r.NormFloat64()
			for i := range v {
				v[i] *= factor
			}
			return v
		},
		func() []float64 {
			v := make([]float64, dimensions)
			v[r.IntN(dimensions)] = scale * float64(r.IntN(7)-3)
			return v
		},
		func() []float64 { return slices.Repeat([]float64{math.MaxFloat64 * float64(r.IntN(3)-1)}, dimensions) },
	}
	usual := families[r.IntN(len(families))]
	return func() []float64 {
		if r.IntN(5) > 0 {
			return usual()
		}
		return families[r.IntN(len(families))]()
	}
}

// A fixture is a set with its true vectors.
type fixture struct {
	*Set
	vectors map[uint32][]float64
	all     []uint64
	next    uint32
	rounded bool // whether distances are rounded to float32
	reads   int
}

func newFixture(dimensions int, m Metric) *fixture {
	return &fixture{Set: New(dimensions, m), vectors: map[uint32][]float64{}}
}

func (f *fixture) fill(n int, draw source) *fixture {
	for range n {
		v := draw()
		f.Add(f.next, v)
		f.vectors[f.next], f.all = v, withBit(f.all, f.next)
		f.next++
	}
	return f
}

func withBit(set []uint64, document uint32) []uint64 {
	for len(set) <= int(document/64) {
		set = append(set, 0)
	}
	set[document/64] |= 1 << (document % 64)
	return set
}

func (f *fixture) distance(query []float64, document uint32) float64 {
	d := Distance(f.view.metric, query, f.vectors[document])
	if f.rounded {
		return float64(float32(d))
	}
	return d
}

func (f *fixture) search(query []float64) *Search {
	return &Search{Vector: query, Allowed: f.all, Exact: func(document uint32) float64 {
		f.reads++
		return f.distance(query, document)
	}}
}

// ranking compares the query with every allowed vector.
func (f *fixture) ranking(s *Search) (hits []Hit) {
	for document := range f.vectors {
		if word := int(document / 64); word < len(s.Allowed) && s.Allowed[word]>>(document%64)&1 == 1 {
			hits = append(hits, Hit{document, f.distance(s.Vector, document)})
		}
	}
	slices.SortFunc(hits, func(a, b Hit) int { return cmp.Or(cmp.Compare(a.Distance, b.Distance), byDocument(a, b)) })
	return hits
}

func byDocument(a, b Hit) int { return cmp.Compare(a.Document, b.Document) }

// firstWithTies returns the first k of a ranking, and those that tie with the last.
func firstWithTies(ranking []Hit, k int) []Hit {
	k = min(k, len(ranking))
	for k > 0 && k < len(ranking) && ranking[k].Distance == ranking[k-1].Distance {
		k++
	}
	return ranking[:k]
}
