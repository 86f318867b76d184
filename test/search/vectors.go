package search

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/test/corpus"
)

const (
	dimensions = 768
	// nearest is the number of vectors that a query asks for.
	nearest = 10
	// prefix begins the keys of all documents. Their numbers follow it.
	prefix = "doc:"
	// The indexes of vectors have the names of their algorithms.
	flat, hnsw = "FLAT", "HNSW"
)

// vectors is the data of a trial.
type vectors struct {
	stored, queries [][]float32
	truth           *corpus.Truth
}

// finding is the quality and the cost of one kind of query.
type finding struct {
	recall float64
	cost
}

// trial is a cluster with a number of vectors, and its figures. Those of writes, memory and restarts are for one index of the kind HNSW.
type trial struct {
	size, nodes, tablets int
	withGraph, withHeap  bool

	write             cost
	flat, hnsw        finding
	bytes, heapBytes  float64 // for a vector, by FT.INFO and by the heap
	ready, searchable time.Duration
	graph             graph
}

// trials returns those of the chosen parts, in the order of their sizes.
func (o options) trials() (all []trial) {
	for i, size := range o.sizes {
		if o.has("vectors") {
			all = append(all, trial{size: size, nodes: 1, tablets: 1, withGraph: size <= o.graph, withHeap: i == len(o.sizes)-1})
		}
		if o.has("split") {
			all = append(all, trial{size: size, nodes: 1, tablets: 16})
		}
		if o.has("three") && i == 0 {
			all = append(all, trial{size: size, nodes: 3, tablets: 16})
		}
	}
	return all
}

// measureVectors adds the trials to r.
func (o options) measureVectors(ctx context.Context, texts *corpus.Corpus, r *results) error {
	progress("fitting the model")
	model, err := fit(texts)
	if err != nil {
		return err
	}
	data := vectors{queries: model.Vectors(len(texts.Queries), func(i int) corpus.Passage { return texts.Queries[i] })}
	for _, t := range o.trials() {
		if have := len(data.stored); have < t.size {
			progress("computing %d vectors, and the nearest ones", t.size)
			data.stored = append(data.stored, model.Vectors(t.size-have, func(i int) corpus.Passage { return texts.Passage(have + i) })...)
			data.truth = corpus.NewTruth(data.stored, data.queries, nearest)
		}
		if err := t.run(ctx, o, data); err != nil {
			return fmt.Errorf("%s: %w", t.name(), err)
		}
		r.trials = append(r.trials, t)
	}
	return nil
}

func (t *trial) name() string {
	if t.nodes > 1 {
		return fmt.Sprintf("%d vectors, %d nodes, %d tablets", t.size, t.nodes, t.tablets)
	}
	if t.tablets > 1 {
		return fmt.Sprintf("%d vectors, %d tablets", t.size, t.tablets)
	}
	return fmt.Sprintf("%d vectors", t.size)
}

func (t *trial) run(ctx context.Context, o options, data vectors) (err error) {
	s, err := startQuord(ctx, t.nodes, t.tablets)
	if err != nil {
		return err
	}
	defer s.stop(&err)
	progress("%s: writing", t.name())
	if err := createVectorIndex(ctx, s, hnsw); err != nil {
		return err
	}
	t.write, err = s.load(ctx, t.size, hnsw, func(i int) []any { return []any{"HSET", key(i), "v", corpus.Bytes(data.stored[i])} })
	if err != nil {
		return err
	}
	bytes, err := indexBytes(ctx, s)
	if t.bytes = bytes / float64(t.size); err != nil {
		return err
	}
	if err := t.query(ctx, o, s, data); err != nil {
		return err
	}
	progress("%s: restarting", t.name())
	if t.ready, t.searchable, err = s.restart(ctx, hnsw, t.size); err != nil || !t.withHeap {
		return err
	}
	bytes, err = heapOfIndex(ctx, s)
	t.heapBytes = bytes / float64(t.size)
	return err
}

// query measures both kinds of index, in turns with the graph. It creates the index FLAT, and drops it again.
func (t *trial) query(ctx context.Context, o options, s *server, data vectors) (err error) {
	progress("%s: checking the recall", t.name())
	if err := createVectorIndex(ctx, s, flat); err != nil {
		return err
	}
	all := []series{knn(s, flat, data), knn(s, hnsw, data)}
	findings := []*finding{&t.flat, &t.hnsw}
	for i, f := range findings {
		if f.recall, err = data.recall(ctx, all[i]); err != nil {
			return err
		}
	}
	if t.withGraph {
		var peer *server
		if peer, err = startVectorSets(ctx); err != nil {
			return err
		}
		defer peer.stop(&err)
		progress("%s: Redis builds its graph", t.name())
		if t.graph, err = buildGraph(ctx, peer, data, t.hnsw.recall); err != nil {
			return err
		}
		all, findings = append(all, vsim(peer, t.graph.effort, data)), append(findings, &t.graph.finding)
	}
	if err := s.settle(ctx); err != nil {
		return err
	}
	progress("%s: searching", t.name())
	costs, err := o.alternate(ctx, all...)
	if err != nil {
		return err
	}
	for i, f := range findings {
		f.cost = costs[i]
	}
	return s.do(ctx, "FT.DROPINDEX", flat)
}

func key(i int) string { return prefix + strconv.Itoa(i) }

func createVectorIndex(ctx context.Context, s *server, algorithm string) error {
	return s.do(ctx, "FT.CREATE", algorithm, "ON", "HASH", "PREFIX", 1, prefix,
		"SCHEMA", "v", "VECTOR", algorithm, 6, "TYPE", "FLOAT32", "DIM", dimensions, "DISTANCE_METRIC", "COSINE")
}

// knn returns the queries for an index. Their replies have keys and distances, like those of vsim.
func knn(s *server, index string, data vectors) series {
	all, query := series{to: s}, fmt.Sprintf("*=>[KNN %d @v $q AS d]", nearest)
	for _, q := range data.queries {
		all.commands = append(all.commands,
			[]any{"FT.SEARCH", index, query, "PARAMS", 2, "q", corpus.Bytes(q), "SORTBY", "d", "RETURN", 1, "d", "DIALECT", 2})
	}
	return all
}

// recall sends the queries once, and returns the share of the nearest vectors that the replies name.
func (v vectors) recall(ctx context.Context, queries series) (float64, error) {
	found := make([][]int, len(queries.commands))
	for q, command := range queries.commands {
		reply, err := queries.to.client.Do(ctx, command...).Slice()
		if err != nil {
			return 0, fmt.Errorf("%s: %w", command[0], err)
		}
		for _, element := range reply {
			text, _ := element.(string)
			number, isKey := strings.CutPrefix(text, prefix)
			if i, err := strconv.Atoi(number); isKey && err == nil && i >= 0 && i < len(v.stored) {
				found[q] = append(found[q], i)
			}
		}
		if len(found[q]) != nearest {
			return 0, fmt.Errorf("%s: the reply %v names %d documents, want %d", command[0], reply, len(found[q]), nearest)
		}
	}
	return v.truth.Recall(found), nil
}
