// Package corpus makes passages of real text and their vectors, for the benchmark of search. Random vectors say nothing about recall,
// because all of them are about equally far apart.
//
// The text is that of the comments in a tree of Go's source. A passage's vector comes from latent semantic analysis (model.go). The same
// tree gives the same passages and, on one kind of processor, the same vectors.
//
// The package writes one file, the cache of a Model. A Corpus and a Model never change, so any goroutine may use them.
package corpus

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
)

const (
	// Words is the length of a passage.
	Words = 60
	// Queries is the number of passages that serve as queries.
	Queries = 200
	// reservedEvery is the number of files among which one is reserved for queries.
	reservedEvery = 32
)

// Passage is a sequence of words, which consist of the letters a to z. It must not be modified.
type Passage []string

func (p Passage) String() string { return strings.Join(p, " ") }

// Corpus holds passages to store, and others to search for.
type Corpus struct {
	// Queries come from files of their own, and share no line with a stored passage.
	Queries []Passage

	disjoint    []Passage
	overlapping []Passage // they begin a half, a quarter, and three quarters of a passage after the disjoint ones
}

// Read returns the corpus of the Go files in a tree. It skips the repetitions of a line, such as those of a licence.
func Read(tree fs.FS) (*Corpus, error) {
	var stored, reserved []string
	files, seen := 0, map[string]bool{}
	err := fs.WalkDir(tree, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "testdata" && entry.IsDir():
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || entry.IsDir():
			return nil
		}
		source, err := fs.ReadFile(tree, path)
		if files++; files%reservedEvery == 0 {
			reserved = appendComments(reserved, string(source), seen)
		} else {
			stored = appendComments(stored, string(source), seen)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the comments: %w", err)
	}
	queries := shuffledPassages(reserved)
	if len(queries) < Queries || len(stored) < len(reserved) {
		return nil, fmt.Errorf("the comments of %d files have only %d words, and %d more for queries", files, len(stored), len(reserved))
	}
	c := &Corpus{Queries: queries[:Queries], disjoint: shuffledPassages(stored)}
	for _, shift := range []int{Words / 2, Words / 4, Words * 3 / 4} {
		c.overlapping = append(c.overlapping, shuffledPassages(stored[shift:])...)
	}
	return c, nil
}

// appendComments appends the words of the lines that are comments and are not in seen, and adds these lines to seen.
func appendComments(words []string, source string, seen map[string]bool) []string {
	for line := range strings.Lines(source) {
		comment, ok := strings.CutPrefix(strings.TrimSpace(line), "// ")
		if !ok {
			continue
		}
		all := strings.FieldsFunc(strings.ToLower(comment), func(r rune) bool { return r < 'a' || r > 'z' })
		if text := strings.Join(all, " "); !seen[text] {
			seen[text], words = true, slices.AppendSeq(words, strings.FieldsSeq(text)) // text does not keep the file in memory
		}
	}
	return words
}

func shuffledPassages(words []string) (all []Passage) {
	for ; len(words) >= Words; words = words[Words:] {
		all = append(all, words[:Words:Words])
	}
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// Sizes returns how many of the first passages share no text, and how many stand in the source as they are.
func (c *Corpus) Sizes() (disjoint, whole int) {
	return len(c.disjoint), len(c.disjoint) + len(c.overlapping)
}

// Passage returns the passage with any number from 0 on. Beyond Sizes, it joins the halves of two random passages.
func (c *Corpus) Passage(i int) Passage {
	switch disjoint, whole := c.Sizes(); {
	case i < disjoint:
		return c.disjoint[i]
	case i < whole:
		return c.overlapping[i-disjoint]
	}
	random := rand.New(rand.NewPCG(2, uint64(i)))
	first, second := c.disjoint[random.IntN(len(c.disjoint))], c.disjoint[random.IntN(len(c.disjoint))]
	return slices.Concat(first[:Words/2], second[Words/2:])
}
