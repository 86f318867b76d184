package ft

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/aggregate"
	"github.com/quorddb/quord/internal/redis/search/query"
	"github.com/quorddb/quord/internal/redis/search/scan"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// FT.HYBRID consists of two searches, for words and for a vector. A leader answers both from one snapshot. The client's node ranks the rows
// of each search over all tablets, combines the two scores of each key, and runs the steps of FT.AGGREGATE.

// hybridScore names a score of a row. The first two also name their searches.
type hybridScore uint8

const (
	textScore hybridScore = iota
	vectorScore
	combinedScore
)

// hybrid is the part of a Call that only FT.HYBRID has.
type hybrid struct {
	searches [2]*Call
	names    [3]string // of the scores; "" without YIELD_SCORE_AS
	// radius is that of RANGE, or infinite. The search for a range is one for the nearest vectors, since only a window of them counts.
	radius float64
	// A search adds weight × score to the combined score if linear is set, and otherwise 1 / (constant + rank).
	linear   bool
	weights  [2]float64
	constant float64
}

// ranking returns an FT.SEARCH for the first rows of a query, with the columns of c.
func (c *Call) ranking(q *query.Query, rows int, by sortColumn) *Call {
	search := *c
	search.command, search.hybrid, search.query, search.rows, search.order = searchCommand, nil, q, rows, []sortColumn{by}
	if q.Nearest != nil {
		search.scored, search.rotation = false, new(scan.Rotation)
	}
	return &search
}

// hybridRows returns the part of FT.HYBRID, or the size that it needs.
func (e *evaluation) hybridRows(searches []*shard.Search, counts []byte, room int) (part []byte, needs int) {
	c := e.call
	part, needs = []byte{formatNumber}, 1
	for _, search := range c.hybrid.searches {
		e.call = search.With(c.share)
		e.SetTouching(false)
		rows, size := e.rows(searches, counts, AllRows, max(room-needs, 0))
		size += len(rows)
		needs += len(binary.AppendUvarint(nil, uint64(size))) + size
		e.Hold(len(rows))
		part = codec.AppendBlob(part, rows)
	}
	if needs > room {
		return nil, needs
	}
	return part, 0
}

// partsOf returns the parts of one search within those of FT.HYBRID. A damaged one is empty, which its reader refuses.
func partsOf(search hybridScore, parts [][]byte) [][]byte {
	inner := make([][]byte, len(parts))
	for i, part := range parts {
		r := openPart(part)
		both := [...][]byte{r.Blob(), r.Blob()}
		if r.Done() {
			inner[i] = both[search]
		}
	}
	return inner
}

// combinedRow is a row of either search. It lacks the score of a search that has not found it.
type combinedRow struct {
	row
	scores [3]aggregate.Value
	sum    float64
}

// combinedBytes is the memory of a combinedRow with its entries in a map and a list, besides the key.
const combinedBytes = 256

func (c *Call) mergeHybrid(parts [][]byte, room int) (*Result, error) {
	combined, size, err := c.hybrid.combine(parts, room)
	if err != nil {
		return nil, err
	}
	rows := make([]row, len(combined))
	for i, r := range combined {
		rows[i] = r.row
	}
	result, err := c.runSteps(rows, len(rows), room-size, func(row int, score hybridScore) aggregate.Value { return combined[row].scores[score] })
	if err == nil {
		result.isHybrid = true
	}
	return result, err
}

// combine returns the rows of both searches with the best first, and their memory.
func (h *hybrid) combine(parts [][]byte, room int) (combined []*combinedRow, size int, err error) {
	byKey := map[string]*combinedRow{}
	for of := range combinedScore {
		search := h.searches[of]
		rows, _, err := search.collect(partsOf(of, parts), room)
		if err == nil {
			rows, err = search.sorted(rows, room)
		}
		if err != nil {
			return nil, 0, err
		}
		for i, r := range rows[:min(len(rows), search.rows)] {
			score, counts := h.scoreOf(of, r)
			if !counts {
				break
			}
			to := byKey[string(r.key)]
			if to == nil {
				to, size = &combinedRow{row: r}, size+combinedBytes+len(r.key)
				byKey[string(r.key)], combined = to, append(combined, to)
			}
			if size > room {
				return nil, 0, noRoom(room)
			}
			if h.linear {
				to.sum += float64(h.weights[of] * score) // the conversion gives the same bits on every processor
			} else {
				to.sum += 1 / (h.constant + float64(i+1))
			}
			to.scores[of], to.scores[combinedScore] = aggregate.Number(score), aggregate.Number(to.sum)
		}
	}
	slices.SortFunc(combined, func(a, b *combinedRow) int { return cmp.Or(cmp.Compare(b.sum, a.sum), bytes.Compare(a.key, b.key)) })
	return combined, size, nil
}

// scoreOf returns the score of a row in one search. That of a vector is 1 at the distance 0, and falls from there. counts is false beyond
// the radius.
func (h *hybrid) scoreOf(of hybridScore, r row) (score float64, counts bool) {
	head, _ := r.head()
	switch search, n := h.searches[of], head.sortValue.Number; {
	case of == textScore:
		return n, true
	case search.index.Fields[search.query.Nearest.Field].Vector.Metric == schema.L2:
		return 1 / (1 + n), n <= h.radius
	default:
		return (2 - n) / 2, n <= h.radius
	}
}

// appendHybrid appends the reply to FT.HYBRID, which has the same structure in both protocols.
func (r *Result) appendHybrid(out []byte) []byte {
	out = resp.AppendInt(resp.AppendSimple(resp.AppendMap(out, 4), "total_results"), int64(r.table.Total))
	out = resp.AppendArray(resp.AppendSimple(out, "results"), len(r.table.Rows))
	for i := range r.table.Rows {
		out = r.table.AppendRow(out, i)
	}
	out = resp.AppendArray(resp.AppendSimple(out, "warnings"), 0)
	return resp.AppendDouble(resp.AppendSimple(out, "execution_time"), float64(r.Took)/float64(time.Millisecond))
}
