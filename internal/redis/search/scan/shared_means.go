package scan

import (
	"slices"
	"sync"
)

// Means lets the sets of a node use the same means, if their vectors are alike. A query needs a code for each mean, and with 16 small sets
// these codes would take as long as the scan. The zero value is ready for use, by any goroutine.
type Means struct {
	mu     sync.Mutex
	latest []*mean
}

// maxMeans bounds the means in a Means, and the codes that a Rotation keeps.
const maxMeans = 32

// like returns the mean of another set that differs from own only by chance. Otherwise it keeps own, and returns that. all may be nil.
func (all *Means) like(own *mean) *mean {
	if all == nil {
		return own
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if i := slices.IndexFunc(all.latest, own.isLike); i >= 0 {
		return all.latest[i]
	}
	all.latest = slices.Insert(all.latest[:min(len(all.latest), maxMeans-1)], 0, own)
	return own
}

// isLike reports whether other may take the place of m. Two samples of the same vectors differ by about twice the variance of one.
func (m *mean) isLike(other *mean) bool {
	if len(m.point) != len(other.point) || m.replaceAt != other.replaceAt {
		return false
	}
	square := 0.0
	for i, x := range m.point {
		d := float64(x) - float64(other.point[i])
		square += d * d
	}
	return square <= 3*m.variance
}
