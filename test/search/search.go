// Package search is the group search of test/peers. It measures FT.SEARCH and the writes that feed it, beside the vector sets of Redis 8.8
// and beside RediSearch 1.2. doc/performance-search.md has the method, and package corpus the data.
//
// Each part starts its own servers on loopback, and removes them. An error reply or a wrong count of documents ends the run.
package search

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/test/corpus"
)

// parts are the names for the flag -parts.
var parts = []string{"vectors", "split", "three", "text", "outside", "json"}

// options are the flags of the group.
type options struct {
	parts    []string
	sizes    []int // numbers of vectors, in rising order
	graph    int
	passages int
	rounds   int
	duration time.Duration
}

// Bind defines the flags of the group, and returns its measurement.
func Bind(flags *flag.FlagSet) func(context.Context, io.Writer) error {
	var o options
	chosen := flags.String("parts", strings.Join(parts, ","), "the parts to measure, with commas")
	sizes := flags.String("vectors", "10000,100000", "numbers of vectors on one node, with commas. The part three and the comparisons use the lowest")
	flags.IntVar(&o.graph, "graph", 100_000, "the most vectors for which Redis builds its graph; a million take it over 20 minutes")
	flags.IntVar(&o.passages, "passages", 20_000, "passages in the part text")
	flags.IntVar(&o.rounds, "rounds", 3, "how often each server has its turn; the median counts")
	flags.DurationVar(&o.duration, "duration", time.Second, "least length of a turn")
	return func(ctx context.Context, out io.Writer) error {
		if err := o.complete(*chosen, *sizes); err != nil {
			return err
		}
		var r results
		err := o.measure(ctx, &r)
		r.write(out, o) // the parts before a failure have taken minutes
		return err
	}
}

// leastDocuments is the lowest number of vectors or passages.
const leastDocuments = 500

// complete adds the lists of two flags to the options, and checks all.
func (o *options) complete(chosen, sizes string) error {
	o.parts = strings.Split(chosen, ",")
	for _, name := range o.parts {
		if !slices.Contains(parts, name) {
			return fmt.Errorf("-parts: %q is none of %s", name, strings.Join(parts, ", "))
		}
	}
	for size := range strings.SplitSeq(sizes, ",") {
		n, err := strconv.Atoi(size)
		if err != nil || n < leastDocuments {
			return fmt.Errorf("-vectors: %q is no number of at least %d", size, leastDocuments)
		}
		o.sizes = append(o.sizes, n)
	}
	slices.Sort(o.sizes)
	if o.rounds < 1 || o.duration <= 0 || o.passages < leastDocuments {
		return fmt.Errorf("-rounds %d, -duration %s, -passages %d: want at least 1, more than 0, and at least %d",
			o.rounds, o.duration, o.passages, leastDocuments)
	}
	return nil
}

func (o options) has(part string) bool { return slices.Contains(o.parts, part) }

// measure runs the chosen parts, and adds their figures to r.
func (o options) measure(ctx context.Context, r *results) (err error) {
	var texts *corpus.Corpus
	if len(o.trials()) > 0 || o.has("text") {
		if texts, err = readCorpus(ctx); err != nil {
			return err
		}
		r.disjoint, r.whole = texts.Sizes()
	}
	if len(o.trials()) > 0 {
		if err := o.measureVectors(ctx, texts, r); err != nil {
			return err
		}
	}
	for _, part := range []struct {
		name    string
		measure func() ([]row, error)
	}{
		{"text", func() ([]row, error) { return o.measureText(ctx, texts) }},
		{"outside", func() ([]row, error) { return o.measureOutside(ctx) }},
		{"json", func() ([]row, error) { return o.measureJSON(ctx) }},
	} {
		if !o.has(part.name) {
			continue
		}
		progress("the part %s", part.name)
		rows, err := part.measure()
		if err != nil {
			return fmt.Errorf("%s: %w", part.name, err)
		}
		r.rows = append(r.rows, rows...)
	}
	return nil
}

// readCorpus returns the corpus of Go's own source.
func readCorpus(ctx context.Context) (*corpus.Corpus, error) {
	progress("reading the comments")
	root, err := exec.CommandContext(ctx, "go", "env", "GOROOT").Output()
	if err != nil {
		return nil, fmt.Errorf("go env GOROOT: %w", err)
	}
	return corpus.Read(os.DirFS(filepath.Join(strings.TrimSpace(string(root)), "src")))
}

// fit returns the model of a corpus. It keeps it among the user's caches.
func fit(texts *corpus.Corpus) (*corpus.Model, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, fmt.Errorf("find a directory for the model: %w", err)
	}
	return texts.Fit(dimensions, filepath.Join(cache, "quord"))
}

// progress tells a person which step begins.
func progress(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%s %s\n", time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}
