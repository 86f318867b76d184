package scan

import (
	"math"
	"slices"
	"unsafe"
)

const (
	// A set takes its first mean when it has firstMeanAt vectors, and another whenever it has grown by the factor meanGrowth.
	// So a small set has tight bounds too, and a large one does not depend on its first vectors. A set has at most 11 means.
	firstMeanAt = 4
	meanGrowth  = 8
	// meanSample is the most vectors that enter a mean.
	meanSample = 256
	// outlier is the multiple of the median length beyond which a vector does not enter a mean. One huge vector would otherwise
	// move the mean far away from all others.
	outlier = 4
)

// A mean is the point that is subtracted from rotated vectors. Any point gives correct bounds, and a nearer one gives tighter bounds.
// A code keeps its mean for ever, because the set lacks the true vector to make another code. A mean is immutable.
type mean struct {
	point     []float32
	length    float64
	variance  float64 // the expected square of the distance from the true mean
	replaceAt int     // the size of the set from which new vectors get another mean
}

// newMean estimates the mean of v's vectors from their codes. Without vectors it is the origin.
func newMean(v View) *mean {
	width := widthOf(v.dimensions)
	sum := make([]float64, width)
	sample, squares := v.sample(), 0.0
	for _, p := range sample {
		scale, point := float64(p.chunk.measures[p.row].scale), p.chunk.mean.point
		for i, n := range p.chunk.code(p.row) {
			x := float64(point[i]) + scale*float64(n)
			sum[i] += x
			squares += x * x
		}
	}
	m := &mean{point: withRoom[float32](width)[:width], replaceAt: max(firstMeanAt, meanGrowth*v.count)}
	if n := float64(len(sample)); n > 1 {
		m.variance = (squares - dot(sum, sum)/n) / (n * (n - 1))
	}
	for i, x := range sum {
		m.point[i] = float32(x / float64(max(1, len(sample))))
		sum[i] = float64(m.point[i])
	}
	m.length = math.Sqrt(dot(sum, sum))
	return m
}

// A place names a vector in a set.
type place struct {
	chunk *chunk
	row   int
}

func (p place) length() float32 { return p.chunk.measures[p.row].length }

// sample returns up to meanSample evenly spaced vectors, without outliers and vectors that have no code.
func (v View) sample() []place {
	var sample []place
	var lengths []float32
	step, row := (v.count+meanSample-1)/meanSample, 0
	for c := range v.chunks {
		for ; row < len(c.documents); row += step {
			if p := (place{c, row}); !math.IsNaN(float64(p.length())) {
				sample, lengths = append(sample, p), append(lengths, p.length())
			}
		}
		row -= len(c.documents)
	}
	slices.Sort(lengths)
	return slices.DeleteFunc(sample, func(p place) bool { return p.length() > outlier*lengths[(len(lengths)-1)/2] })
}

// subtract sets dst to v minus a multiple of the mean.
func (m *mean) subtract(dst, v []float64, multiple float64) {
	dst, v = dst[:len(m.point)], v[:len(m.point)]
	for i, x := range m.point {
		dst[i] = v[i] - multiple*float64(x)
	}
}

// along returns the component of v in the direction of the mean, or 0 if the mean is the origin.
func (m *mean) along(v []float64) float64 {
	if m.length == 0 {
		return 0
	}
	var s0, s1 float64
	for point := m.point; len(point) >= 2 && len(v) >= 2; point, v = point[2:], v[2:] {
		s0 += v[0] * float64(point[0])
		s1 += v[1] * float64(point[1])
	}
	return (s0 + s1) / m.length
}

func (m *mean) bytes() int64 { return int64(unsafe.Sizeof(*m)) + bytesOf(m.point) }
