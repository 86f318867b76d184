package schema

import "math"

// maxTuning is the highest value of an option that tunes a vector index in Redis.
const maxTuning = math.MaxInt32

// Algorithm tells whether the nearest vectors must be found exactly.
type Algorithm uint8

// The algorithms. Flat is exact, and HNSW may miss a few vectors.
const (
	Flat Algorithm = iota
	HNSW
)

var algorithmNames = []string{Flat: "FLAT", HNSW: "HNSW"}

// String returns the algorithm's word in FT.CREATE.
func (a Algorithm) String() string { return algorithmNames[a] }

// Metric is a distance of two vectors.
type Metric uint8

// The metrics.
const (
	L2     Metric = iota // the square of the Euclidean distance
	IP                   // 1 minus the inner product
	Cosine               // 1 minus the cosine of the angle
)

var metricNames = []string{L2: "L2", IP: "IP", Cosine: "COSINE"}

// String returns the metric's word in FT.CREATE.
func (m Metric) String() string { return metricNames[m] }

// VectorOptions are the options of a Vector field.
type VectorOptions struct {
	Algorithm  Algorithm
	Type       NumberType
	Dimensions int
	Metric     Metric

	// The other options have no effect, and FT.INFO reports them. Those of HNSW have the defaults of Redis, and are 0 for Flat.
	M, EFConstruction, EFRuntime int
	Epsilon                      float64
	// InitialCapacity and BlockSize are 0 unless they are given.
	InitialCapacity, BlockSize int
}

// Size returns the length in bytes of a vector in a hash, or in a parameter of a query.
func (v *VectorOptions) Size() int { return v.Dimensions * v.Type.Size() }

// vectorOptions reads the algorithm and the counted words after it.
func (r *reader) vectorOptions() VectorOptions {
	if r.accept("SVS-VAMANA") {
		r.unsupported("SVS-VAMANA")
	}
	v := VectorOptions{Algorithm: Algorithm(r.choice("vector similarity algorithm", algorithmNames))}
	if v.Algorithm == HNSW {
		v.M, v.EFConstruction, v.EFRuntime, v.Epsilon = 16, 200, 10, 0.01
	}
	counted := reader{words: r.list("vector similarity number of parameters", MaxSize)}
	given := map[string]bool{}
	for counted.more() {
		given[counted.peek(0)] = true
		counted.vectorOption(&v)
	}
	for _, option := range []string{"TYPE", "DIM", "DISTANCE_METRIC"} {
		if !given[option] {
			counted.fail("Missing mandatory parameter: cannot create %s index without specifying %s argument", v.Algorithm, option)
		}
	}
	if counted.err != nil {
		r.fail("%v", counted.err)
	}
	return v
}

func (r *reader) vectorOption(v *VectorOptions) {
	option := "vector similarity " + v.Algorithm.String() + " index `" + r.peek(0) + "`"
	switch {
	case r.accept("TYPE"):
		v.Type = NumberType(r.choice(option, numberTypeNames))
	case r.accept("DIM"):
		v.Dimensions = r.integer(option, 1, MaxDimensions)
	case r.accept("DISTANCE_METRIC"):
		v.Metric = Metric(r.choice(option, metricNames))
	case r.accept("INITIAL_CAP"):
		v.InitialCapacity = r.integer(option, 0, maxTuning)
	case r.accept("BLOCK_SIZE"):
		v.BlockSize = r.integer(option, 1, maxTuning)
	case v.Algorithm == HNSW && r.accept("M"):
		v.M = r.integer(option, 1, maxTuning)
	case v.Algorithm == HNSW && r.accept("EF_CONSTRUCTION"):
		v.EFConstruction = r.integer(option, 1, maxTuning)
	case v.Algorithm == HNSW && r.accept("EF_RUNTIME"):
		v.EFRuntime = r.integer(option, 1, maxTuning)
	case v.Algorithm == HNSW && r.accept("EPSILON"):
		v.Epsilon = r.number(option, maxTuning)
	default:
		r.fail("Bad arguments for algorithm %s: %.64s", v.Algorithm, r.words[0])
	}
}
