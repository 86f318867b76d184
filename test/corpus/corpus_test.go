package corpus

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const topics = 8

// newTestCorpus returns the corpus of files in which each passage has one topic. The first letter of a word tells its topic, and only
// the files for queries have the word "reserved".
func newTestCorpus(t *testing.T) *Corpus {
	t.Helper()
	random, tree := rand.New(rand.NewPCG(1, 2)), fstest.MapFS{"testdata/a.go": {Data: []byte("// ignored\n")}}
	for file := 1; file <= reservedEvery; file++ {
		var source strings.Builder
		for range Queries {
			topic, words := 'a'+rune(random.IntN(topics)), make([]string, Words)
			for i := range words {
				words[i] = string([]rune{topic, 'a' + rune(random.IntN(26))})
			}
			if file == reservedEvery {
				words[Words-1] = "Reserved"
			}
			line := "\t// " + strings.Join(words, ", ") + ".\n"
			source.WriteString(line + "ignored() // ignored\n" + line)
		}
		tree[fmt.Sprintf("%02d.go", file)] = &fstest.MapFile{Data: []byte(source.String())}
	}
	c, err := Read(tree)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// A query that is also stored would be too easy to find.
func TestQueriesAreNotStored(t *testing.T) {
	c := newTestCorpus(t)
	disjoint, whole := c.Sizes()
	if want := (reservedEvery - 1) * Queries; disjoint != want || whole != 4*want-3 {
		t.Errorf("%d disjoint and %d whole passages, want %d and %d", disjoint, whole, want, 4*want-3)
	}
	for i := range whole + 100 {
		if p := c.Passage(i); len(p) != Words || slices.Contains(p, "reserved") || slices.Contains(p, "ignored") {
			t.Fatalf("the passage %d is %q", i, p)
		}
	}
	for _, q := range c.Queries {
		if !slices.Contains(q, "reserved") {
			t.Fatalf("a query is %q", q)
		}
	}
	if _, err := Read(fstest.MapFS{}); err == nil {
		t.Error("a tree without comments has a corpus")
	}
}

// Recall means nothing unless related passages have near vectors, and two runs cannot be compared unless they have the same vectors.
func TestVectorsFollowTheTopics(t *testing.T) {
	c, cache := newTestCorpus(t), t.TempDir()
	var runs [][][]float32
	for _, dir := range []string{cache, cache, t.TempDir()} {
		m, err := c.Fit(topics, dir)
		if err != nil {
			t.Fatal(err)
		}
		runs = append(runs, m.Vectors(100, c.Passage))
	}
	if files, _ := os.ReadDir(cache); len(files) != 1 || !reflect.DeepEqual(runs[0], runs[1]) || !reflect.DeepEqual(runs[0], runs[2]) {
		t.Errorf("the vectors differ between runs, or the cache has not one file but %d", len(files))
	}
	for i, a := range runs[0] {
		for j, b := range runs[0] {
			want := 0.0
			if c.Passage(i)[0][0] == c.Passage(j)[0][0] {
				want = 1
			}
			if got := float64(dot(a, b)); !(math.Abs(got-want) < 0.01) {
				t.Fatalf("the passages %d and %d have the similarity %f, want %.0f", i, j, got, want)
			}
		}
	}
}

// A wrong recall would let a search that misses vectors pass for exact.
func TestRecall(t *testing.T) {
	truth := NewTruth([][]float32{{0, 1}, {0.8, 0.6}, {1, 0}, {0.8, -0.6}, {-1, 0}}, [][]float32{{1, 0}}, 2)
	for _, c := range []struct {
		found []int
		want  float64
	}{{[]int{2, 1}, 1}, {[]int{3, 2}, 1}, {[]int{2, 0}, 0.5}, {[]int{2, 2}, 0.5}, {[]int{2}, 0.5}, {[]int{0, 4}, 0}} {
		if got := truth.Recall([][]int{c.found}); got != c.want {
			t.Errorf("%v: recall %v, want %v", c.found, got, c.want)
		}
	}
}
