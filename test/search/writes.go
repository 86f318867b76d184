package search

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"

	"github.com/quorddb/quord/internal/cli/bench"
)

// outsideKeys is the number of strings, and of hashes, outside of the index.
const outsideKeys = 20_000

// measureOutside compares the writes of keys outside of an index with those on a node without any. One node takes both turns, so that
// both find the same data.
func (o options) measureOutside(ctx context.Context) (rows []row, err error) {
	s, err := startQuord(ctx, 1, 1)
	if err != nil {
		return nil, err
	}
	defer s.stop(&err)
	for _, command := range []string{"SET string:__rand_int__ __data__", "HSET hash:__rand_int__ v __data__"} {
		if _, err := o.writeOutside(ctx, s, command, false); err != nil { // creates the keys
			return nil, err
		}
		turns := map[bool][]cost{}
		for round := range 2 * o.rounds {
			for _, indexed := range []bool{round%2 == 0, round%2 != 0} { // each is as often the first
				c, err := o.writeOutside(ctx, s, command, indexed)
				if err != nil {
					return nil, err
				}
				turns[indexed] = append(turns[indexed], c)
			}
		}
		name := fmt.Sprintf("%s P%d outside of an index: server CPU us", strings.Fields(command)[0], pipeline)
		rows = append(rows, row{name, "without an index", median(turns[true]).cpu, median(turns[false]).cpu})
	}
	return rows, nil
}

// writeOutside takes one turn with a command, which has the placeholders of `quord bench`.
func (o options) writeOutside(ctx context.Context, s *server, command string, indexed bool) (cost, error) {
	if indexed {
		if err := errors.Join(createVectorIndex(ctx, s, hnsw), s.sees(ctx, hnsw, 0)); err != nil {
			return cost{}, err
		}
	}
	c, err := s.measure(func() (int, error) {
		report, err := bench.Run(ctx, bench.Config{
			Addrs: s.quord.Addresses(), Pipeline: pipeline, Duration: o.duration, Keys: outsideKeys, Command: strings.Fields(command),
		})
		if err == nil && report.Failed() > 0 {
			err = fmt.Errorf("%s failed: %v", command, report.Errors)
		}
		return int(report.Operations), err
	})
	if indexed {
		err = errors.Join(err, s.do(ctx, "FT.DROPINDEX", hnsw))
	}
	return c, err
}

// measureJSON compares JSON.SET of an embedding with SET of the same text, from one client and without an index.
func (o options) measureJSON(ctx context.Context) (_ []row, err error) {
	s, err := startQuord(ctx, 1, 1)
	if err != nil {
		return nil, err
	}
	defer s.stop(&err)
	// Each key gets two texts in turn, because JSON.SET does not store the pieces that are unchanged.
	const keys = 100
	random, documents, texts, bytes := rand.New(rand.NewPCG(1, 1)), series{to: s}, series{to: s}, 0
	for i := range 2 * keys {
		embedding := make([]float64, dimensions)
		for d := range embedding {
			embedding[d] = float64(float32(random.NormFloat64() / math.Sqrt(dimensions)))
		}
		text, err := json.Marshal(map[string]any{"embedding": embedding})
		if err != nil {
			return nil, err
		}
		documents.commands = append(documents.commands, []any{"JSON.SET", key(i % keys), "$", text})
		texts.commands, bytes = append(texts.commands, []any{"SET", key(keys + i%keys), text}), bytes+len(text)
	}
	costs, err := o.alternate(ctx, documents, texts)
	if err != nil {
		return nil, err
	}
	name := fmt.Sprintf("JSON.SET of an embedding of %.0f kB", float64(bytes)/(2*keys)/1000)
	return []row{
		{name + ": us", "SET", costs[0].wall, costs[1].wall},
		{name + ": server CPU us", "SET", costs[0].cpu, costs[1].cpu},
	}, nil
}
