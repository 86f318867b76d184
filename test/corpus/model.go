package corpus

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
)

const (
	// sampleSize is the number of passages to which a model is fitted.
	sampleSize = 20_000
	// maxTerms bounds the vocabulary. It has the most frequent words, and one term for all others.
	maxTerms = 8192
	// Fitting has so many rounds, and each multiplies so often before it makes the directions orthogonal again. More multiplications
	// in a round would need more precision than a float32 has.
	rounds, multiplications = 2, 2
)

// Model turns passages into vectors. It weighs a passage's words by TF-IDF, and projects these weights on the directions in which a
// sample of passages varies most: its first right singular vectors (Deerwester et al., 1990).
type Model struct {
	terms      map[string]int // the term 0 stands for all other words
	rarity     []float32      // the inverse document frequency of each term
	dimensions int
	basis      []float32 // a row of dimensions numbers for each term
}

// weight is that of a term in a passage.
type weight struct {
	term  int32
	value float32
}

// Fit returns a model for the corpus. That takes some seconds, unless an earlier call has left its result in the directory cache.
func (c *Corpus) Fit(dimensions int, cache string) (*Model, error) {
	sample := c.disjoint[:min(sampleSize, len(c.disjoint))]
	m := newModel(sample, dimensions)
	if len(m.rarity) < dimensions || len(sample) < dimensions {
		return nil, fmt.Errorf("%d passages with %d different words are too few for %d dimensions", len(sample), len(m.terms), dimensions)
	}
	rows, digest := make([][]weight, len(sample)), sha256.New()
	fmt.Fprintln(digest, dimensions, rounds, multiplications)
	for i, p := range sample {
		rows[i] = m.weigh(p)
		for _, w := range rows[i] {
			digest.Write(binary.LittleEndian.AppendUint64(nil, uint64(w.term)<<32|uint64(math.Float32bits(w.value))))
		}
	}
	path := filepath.Join(cache, fmt.Sprintf("corpus-%.8x", digest.Sum(nil)))
	if b, err := os.ReadFile(path); err == nil && len(b) == 4*len(m.basis) {
		_, err = binary.Decode(b, binary.LittleEndian, m.basis)
		return m, err
	}
	for d, direction := range singularVectors(rows, len(m.rarity), dimensions) {
		for term, x := range direction {
			m.basis[term*dimensions+d] = x
		}
	}
	if err := errors.Join(os.MkdirAll(cache, 0o755), os.WriteFile(path, Bytes(m.basis), 0o644)); err != nil {
		return nil, fmt.Errorf("keep the model: %w", err)
	}
	return m, nil
}

// newModel returns a model with the vocabulary of a sample, and a basis of zeros.
func newModel(sample []Passage, dimensions int) *Model {
	passages := map[string]int{} // that have a word
	for _, p := range sample {
		for _, word := range slices.Compact(slices.Sorted(slices.Values(p))) {
			passages[word]++
		}
	}
	words := slices.SortedFunc(maps.Keys(passages), func(a, b string) int { return cmp.Or(passages[b]-passages[a], cmp.Compare(a, b)) })
	rarity := func(passages int) float32 { return float32(math.Log(float64(len(sample)+1) / float64(passages))) }
	m := &Model{terms: map[string]int{}, rarity: []float32{rarity(len(sample))}, dimensions: dimensions}
	for _, word := range words[:min(maxTerms-1, len(words))] {
		m.terms[word], m.rarity = len(m.rarity), append(m.rarity, rarity(passages[word]))
	}
	m.basis = make([]float32, len(m.rarity)*dimensions)
	return m
}

// weigh returns the weights of a passage's terms, scaled to the length 1.
func (m *Model) weigh(p Passage) []weight {
	counts := make(map[int]float64, len(p))
	for _, word := range p {
		counts[m.terms[word]]++
	}
	terms := slices.Sorted(maps.Keys(counts))
	values, weights := make([]float32, len(terms)), make([]weight, len(terms))
	for i, term := range terms {
		values[i] = float32(1+math.Log(counts[term])) * m.rarity[term]
	}
	normalize(values)
	for i, term := range terms {
		weights[i] = weight{int32(term), values[i]}
	}
	return weights
}

// singularVectors approximates the first n right singular vectors of a sparse matrix, by subspace iteration from random directions
// (Halko, Martinsson and Tropp, 2011). It omits the final rotation within the subspace, which would change no distance.
func singularVectors(rows [][]weight, terms, n int) [][]float32 {
	random, directions := rand.New(rand.NewPCG(3, 3)), make([][]float32, n)
	for d := range directions {
		for range terms {
			directions[d] = append(directions[d], float32(random.NormFloat64()))
		}
	}
	for range rounds {
		inParallel(n, func(d int) {
			for range multiplications {
				directions[d] = multiply(rows, directions[d])
			}
		})
		orthonormalize(directions)
	}
	return directions
}

// multiply returns AᵀAx for the matrix A with the given rows.
func multiply(rows [][]weight, x []float32) []float32 {
	product := make([]float32, len(x))
	for _, row := range rows {
		var sum float32
		for _, w := range row {
			sum += w.value * x[w.term]
		}
		for _, w := range row {
			product[w.term] += sum * w.value
		}
	}
	return product
}

// Vectors returns the vectors of n passages. Each has the length 1.
func (m *Model) Vectors(n int, passage func(i int) Passage) [][]float32 {
	vectors := make([][]float32, n)
	inParallel(n, func(i int) {
		v := make([]float32, m.dimensions)
		for _, w := range m.weigh(passage(i)) {
			addScaled(v, w.value, m.basis[int(w.term)*m.dimensions:])
		}
		normalize(v)
		vectors[i] = v
	})
	return vectors
}

// Bytes returns a vector as clients send it: four bytes for each number, little endian.
func Bytes(v []float32) []byte {
	b := make([]byte, 4*len(v))
	for i, x := range v {
		binary.LittleEndian.PutUint32(b[4*i:], math.Float32bits(x))
	}
	return b
}
