package corpus

import (
	"math"
	"runtime"
	"sync"
)

// inParallel calls do for the numbers below n, on all processors.
func inParallel(n int, do func(i int)) {
	var all sync.WaitGroup
	workers := runtime.GOMAXPROCS(0)
	for w := range workers {
		all.Go(func() {
			for i := w * n / workers; i < (w+1)*n/workers; i++ {
				do(i)
			}
		})
	}
	all.Wait()
}

// dot returns the inner product. Its four sums do not wait for each other.
func dot(a, b []float32) float32 {
	var s0, s1, s2, s3 float32
	for ; len(a) >= 4 && len(b) >= 4; a, b = a[4:], b[4:] {
		s0, s1, s2, s3 = s0+a[0]*b[0], s1+a[1]*b[1], s2+a[2]*b[2], s3+a[3]*b[3]
	}
	for i, x := range a {
		s0 += x * b[i]
	}
	return s0 + s1 + s2 + s3
}

// addScaled adds factor times the beginning of x to dst.
func addScaled(dst []float32, factor float32, x []float32) {
	for i, xi := range x[:len(dst)] {
		dst[i] += factor * xi
	}
}

// normalize scales a vector that is not zero to the length 1.
func normalize(v []float32) {
	factor := float32(1 / math.Sqrt(float64(dot(v, v))))
	for i := range v {
		v[i] *= factor
	}
}

// orthonormalize applies the modified Gram-Schmidt process to independent vectors, in blocks that fit into a processor's cache.
func orthonormalize(vectors [][]float32) {
	const blockSize = 16
	remove := func(v []float32, units [][]float32) {
		for _, u := range units {
			addScaled(v, -dot(v, u), u)
		}
	}
	for len(vectors) > 0 {
		block := vectors[:min(blockSize, len(vectors))]
		for i, v := range block {
			remove(v, block[:i])
			normalize(v)
		}
		vectors = vectors[len(block):]
		inParallel(len(vectors), func(i int) { remove(vectors[i], block) })
	}
}
