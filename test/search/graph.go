package search

import (
	"context"
	"slices"

	"github.com/quorddb/quord/test/corpus"
)

// efforts are the values of EF that VSIM is tried with.
var efforts = []int{10, 20, 30, 50, 75, 100, 150, 200, 300, 500, 700, 1000}

// sameRecall is the difference up to which two recalls count as the same: 4 of the 2,000 vectors that all queries ask for.
const sameRecall = 0.002 + 1e-9

// graph holds the figures of a vector set of Redis with its default settings: a graph of vectors that are rounded to bytes.
type graph struct {
	write  cost
	bytes  float64 // for a vector
	effort int
	finding
}

// buildGraph fills a vector set, and chooses the effort for a recall. It leaves the cost of a query to the caller.
func buildGraph(ctx context.Context, s *server, data vectors, recall float64) (g graph, err error) {
	before, err := s.usedMemory(ctx)
	if err != nil {
		return g, err
	}
	g.write, err = s.load(ctx, len(data.stored), "", func(i int) []any {
		return []any{"VADD", "set", "FP32", corpus.Bytes(data.stored[i]), key(i)}
	})
	if err != nil {
		return g, err
	}
	if err := s.reconnect(); err != nil { // the buffers of the writers are no part of the set
		return g, err
	}
	after, err := s.usedMemory(ctx)
	if g.bytes = (after - before) / float64(len(data.stored)); err != nil {
		return g, err
	}
	var recalls []float64
	for _, effort := range efforts {
		reached, err := data.recall(ctx, vsim(s, effort, data))
		if err != nil {
			return g, err
		}
		progress("VSIM with EF %d has the recall %.4f", effort, reached)
		if recalls = append(recalls, reached); reached >= recall {
			break
		}
	}
	i := firstWithRecall(recalls, recall)
	g.effort, g.recall = efforts[i], recalls[i]
	return g, nil
}

// firstWithRecall returns the position of the first recall that is the same as the wanted one. Rounded vectors may keep all below that.
// Then the best one takes its place, so that Redis is not charged for effort that gains nothing.
func firstWithRecall(recalls []float64, wanted float64) int {
	least := min(wanted, slices.Max(recalls)) - sameRecall
	return slices.IndexFunc(recalls, func(r float64) bool { return r >= least })
}

// vsim returns the queries for the vector set. NOTHREAD spares Redis a thread for each.
func vsim(s *server, effort int, data vectors) series {
	all := series{to: s}
	for _, q := range data.queries {
		all.commands = append(all.commands, []any{"VSIM", "set", "FP32", corpus.Bytes(q), "WITHSCORES", "COUNT", nearest, "EF", effort, "NOTHREAD"})
	}
	return all
}
