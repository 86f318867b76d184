package ft

import (
	"math"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/aggregate"
	"github.com/quorddb/quord/internal/redis/search/document"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// Bounds for the parts of a reply, besides the bytes of their texts.
const (
	replyBytes = 192 // of the reply around the rows, and of a row around its fields
	fieldBytes = 48
)

// Result is the result of a command. One of hits, table, info and tags is set.
type Result struct {
	// Took is the time of the search, which the caller sets. The reply to FT.HYBRID shows it.
	Took time.Duration

	hits  *hits
	table *aggregate.Table
	info  *description
	tags  []byte // the whole reply
	bytes int
	// next is the first row of the table that AppendNext has not appended.
	next     int
	isHybrid bool
}

// Bytes returns a bound for the memory of the result.
func (r *Result) Bytes() int { return r.bytes }

// Keys returns the keys in a result of FT.SEARCH.
func (r *Result) Keys() (keys [][]byte) {
	for _, row := range r.hits.page {
		keys = append(keys, row.key)
	}
	return keys
}

// Append appends the whole reply. It is encoded in RESP3, and resp3 tells whether it has the structure of that protocol or of RESP2.
func (r *Result) Append(out []byte, resp3 bool) []byte {
	switch {
	case r.info != nil:
		return r.info.appendReply(out, resp3)
	case r.tags != nil:
		return append(out, r.tags...)
	case r.isHybrid:
		return r.appendHybrid(out)
	case r.hits != nil:
		return r.hits.appendReply(out, resp3)
	}
	n := len(r.table.Rows)
	out, _ = r.appendRows(appendBeginning(out, resp3, r.table.Total, n, 1), resp3, 0, n, math.MaxInt)
	return appendEnd(out, resp3, r.table.Total)
}

// AppendNext appends the reply to FT.AGGREGATE with WITHCURSOR, or to the next FT.CURSOR READ. It has up to count rows, and ends with the
// row that reaches maxBytes. If rows are left, more is set and the reply's cursor is id. Otherwise that is 0.
func (r *Result) AppendNext(out []byte, resp3 bool, count, maxBytes int, id uint64) (reply []byte, more bool) {
	rows, n := r.appendRows(nil, resp3, r.next, max(count, 1), maxBytes)
	if r.next += n; r.next == len(r.table.Rows) {
		id = 0
	}
	out = append(appendBeginning(resp.AppendArray(out, 2), resp3, r.table.Total, n, 1), rows...)
	return resp.AppendInt(appendEnd(out, resp3, r.table.Total), int64(id)), r.next < len(r.table.Rows)
}

// appendRows appends up to count rows of the table from one on, and returns their number. It ends with the row that reaches maxBytes.
func (r *Result) appendRows(out []byte, resp3 bool, first, count, maxBytes int) (_ []byte, n int) {
	for start := len(out); n < min(count, len(r.table.Rows)-first) && (n == 0 || len(out)-start < maxBytes); n++ {
		if !resp3 {
			out = r.table.AppendRow(out, first+n)
			continue
		}
		out = appendValues(r.table.AppendRow(resp.AppendSimple(resp.AppendMap(out, 2), "extra_attributes"), first+n))
	}
	return out, n
}

// appendBeginning appends the start of a reply, up to its rows. elements is the number of elements of each row in RESP2.
func appendBeginning(out []byte, resp3 bool, total, rows, elements int) []byte {
	if !resp3 {
		return resp.AppendInt(resp.AppendArray(out, 1+rows*elements), int64(total))
	}
	out = resp.AppendArray(resp.AppendSimple(resp.AppendMap(out, 5), "attributes"), 0)
	out = resp.AppendSimple(resp.AppendSimple(out, "format"), "STRING")
	return resp.AppendArray(resp.AppendSimple(out, "results"), rows)
}

// appendEnd appends the rest of a reply after its rows.
func appendEnd(out []byte, resp3 bool, total int) []byte {
	if !resp3 {
		return out
	}
	out = resp.AppendInt(resp.AppendSimple(out, "total_results"), int64(total))
	return resp.AppendArray(resp.AppendSimple(out, "warning"), 0)
}

// appendValues appends the empty member with which Redis ends each row in RESP3.
func appendValues(out []byte) []byte { return resp.AppendArray(resp.AppendSimple(out, "values"), 0) }

// hits is the result of FT.SEARCH.
type hits struct {
	*Call
	total int
	page  []row
	taken map[string]int // see takenNames
}

// eachField calls fn for the fields that the reply shows of a row. It reports whether the row is well-formed.
func (h *hits) eachField(r row, fn func(name []byte, v shard.Value)) bool {
	return r.each(len(h.columns), func(column int, v shard.Value) {
		if v.Kind != shard.Missing {
			fn([]byte(h.columns[column].name), v)
		}
	}, func(name, content []byte) {
		if _, taken := h.taken[string(name)]; !taken {
			fn(name, shard.TextValue(content))
		}
	})
}

func (h *hits) appendReply(out []byte, resp3 bool) []byte {
	elements := 1
	for _, present := range []bool{h.withScores, h.withSortKeys, !h.noContent} {
		if present {
			elements++
		}
	}
	out = appendBeginning(out, resp3, h.total, len(h.page), elements)
	for _, r := range h.page {
		if resp3 {
			out = appendValues(h.appendRow(resp.AppendMap(out, elements+1), r, resp.AppendSimple))
		} else {
			out = h.appendRow(out, r, func(out []byte, _ string) []byte { return out })
		}
	}
	return appendEnd(out, resp3, h.total)
}

// appendRow appends the elements of a row, each after a call of label with its name.
func (h *hits) appendRow(out []byte, r row, label func(out []byte, name string) []byte) []byte {
	head, _ := r.head()
	out = resp.AppendBulk(label(out, "id"), r.key)
	if h.withScores {
		out = resp.AppendDouble(label(out, "score"), head.score.Number)
	}
	if h.withSortKeys {
		out = h.appendSortKey(label(out, "sortkey"), head.sortValue)
	}
	if h.noContent {
		return out
	}
	fields := 0
	h.eachField(r, func([]byte, shard.Value) { fields++ })
	out = resp.AppendMap(label(out, "extra_attributes"), fields)
	h.eachField(r, func(name []byte, v shard.Value) {
		if out = resp.AppendBulk(out, name); v.Kind == shard.Text {
			out = resp.AppendBulk(resp.Grow(out, len(v.Text)), v.Text)
		} else {
			out = document.Operand(v).AppendReply(out)
		}
	})
	return out
}

// appendSortKey appends a number after #, a text after $, or else null.
func (h *hits) appendSortKey(out []byte, v shard.Value) []byte {
	switch {
	case v.Kind == shard.Text:
		return resp.AppendBulk(out, append([]byte("$"), v.Text...))
	case v.Kind != shard.Number || len(h.order) == 0 || h.order[0].origin == fromScore:
		return resp.AppendNull(out)
	case math.IsInf(v.Number, 1):
		return resp.AppendBulk(out, "#inf")
	case math.IsInf(v.Number, -1):
		return resp.AppendBulk(out, "#-inf")
	}
	return resp.AppendBulk(out, strconv.AppendFloat([]byte("#"), v.Number, 'g', 17, 64))
}
