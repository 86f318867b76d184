package web

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/sketch"
)

// The console shows maxString bytes of a string, and about maxElements of a collection at a time.
const (
	maxString   = 16 << 10
	maxElements = 100
)

// value is a page of a value, as a table. Length counts all its bytes or elements. A type without a reader has
// only its bytes, and no columns.
type value struct {
	Type    string     `json:"type"`
	Length  int64      `json:"length"`
	Columns []string   `json:"columns"`
	Rows    [][]string `json:"rows"`
	// Next is the parameter from for the next page, or "" after the last one.
	Next string `json:"next"`
	// Groups has the first consumer groups of a stream, if the user may read them.
	Groups []group `json:"groups,omitempty"`
	// Nodes has one level of a JSON document instead of the table. Length then counts all nodes of that level.
	Nodes []jsonNode `json:"nodes,omitzero"`
}

// group is a consumer group. Lag is nil if the stream does not know it.
type group struct {
	Name      string `json:"name"`
	Consumers int64  `json:"consumers"`
	Pending   int64  `json:"pending"`
	Delivered string `json:"delivered"`
	Lag       *int64 `json:"lag"`
}

// reader says how to read a type: the command for its length, and that for a page with the arguments after the key.
type reader struct {
	length, read string
	args         func(from string) []string
	columns      []string
}

var (
	elementCount = strconv.Itoa(maxElements)

	readers = map[string]reader{
		"string": {"STRLEN", "GETRANGE", func(string) []string { return []string{"0", strconv.Itoa(maxString + 3)} }, []string{"Value"}}, // with the last character
		"list":   {"LLEN", "LRANGE", byRank, []string{"Element"}},
		"set":    {"SCARD", "SSCAN", byCursor, []string{"Member"}},
		"hash":   {"HLEN", "HSCAN", byCursor, []string{"Field", "Value"}},
		"zset":   {"ZCARD", "ZRANGE", func(from string) []string { return append(byRank(from), "WITHSCORES") }, []string{"Member", "Score"}},
		"stream": {"XLEN", "XRANGE", byID, []string{"ID", "Fields"}},
	}
)

// rankOf returns the rank at which a page begins. Anything but a rank stands for the first page.
func rankOf(from string) int64 {
	rank, _ := strconv.ParseUint(from, 10, 62)
	return int64(rank)
}

func byRank(from string) []string {
	return []string{strconv.FormatInt(rankOf(from), 10), strconv.FormatInt(rankOf(from)+maxElements-1, 10)}
}

func byCursor(from string) []string { return []string{cmp.Or(from, "0"), "COUNT", elementCount} }

// byID asks for one more entry, which begins the next page.
func byID(from string) []string {
	return []string{cmp.Or(from, "-"), "+", "COUNT", strconv.Itoa(maxElements + 1)}
}

func readValue(q *query) (any, error) {
	id, err := base64.RawURLEncoding.DecodeString(q.Get("id"))
	if err != nil {
		return nil, &failure{http.StatusBadRequest, "id must be the name of a key in base64: " + err.Error()}
	}
	name := string(id)
	kind, err := q.do("TYPE", name)
	if err != nil {
		return nil, err
	}
	if string(kind.Text) == "none" {
		return nil, &failure{http.StatusNotFound, "the key does not exist any more"}
	}
	if string(kind.Text) == rdb.JSONType {
		return readDocument(q, name, q.Get("path"))
	}
	if k := sketch.Named(string(kind.Text)); k != nil {
		return readFilter(q, k, name)
	}
	r, known := readers[string(kind.Text)]
	if !known {
		v := value{Type: string(kind.Text), Columns: []string{}, Rows: [][]string{}}
		size, err := q.do("MEMORY", "USAGE", name)
		v.Length, _ = size.Int() // 0 if the key has gone meanwhile
		return v, err
	}
	length, err := q.do(r.length, name)
	if err != nil {
		return nil, err
	}
	from := q.Get("from")
	content, err := q.do(append([]string{r.read, name}, r.args(from)...)...)
	if err != nil {
		return nil, err
	}
	v := value{Type: string(kind.Text), Columns: r.columns, Rows: [][]string{}}
	v.Length, _ = length.Int()
	v.Rows = slices.AppendSeq(v.Rows, slices.Chunk(cells(v.Type, content), len(v.Columns)))
	switch v.Type {
	case "list", "zset":
		if end := rankOf(from) + maxElements; end < v.Length {
			v.Next = strconv.FormatInt(end, 10)
		}
	case "set", "hash":
		if cursor := string(content.Elems[0].Text); cursor != "0" {
			v.Next = cursor
		}
	case "stream":
		if len(v.Rows) > maxElements {
			v.Rows, v.Next = v.Rows[:maxElements], v.Rows[maxElements][0]
		}
		v.Groups, err = readGroups(q, name)
	}
	return v, err
}

// readGroups sends no command that the user may not run, which would fill the ACL LOG.
func readGroups(q *query, stream string) (groups []group, err error) {
	command := []string{"XINFO", "GROUPS", stream}
	if q.visitor.Check(q.database, command...) != nil {
		return nil, nil
	}
	reply, err := q.do(command...)
	for _, info := range keepFirst(reply.Elems, maxElements) {
		g := group{
			Name: display(string(field(info, "name").Text), maxText), Consumers: number(info, "consumers"), Pending: number(info, "pending"),
			Delivered: string(field(info, "last-delivered-id").Text),
		}
		if lag, known := field(info, "lag").Int(); known {
			g.Lag = &lag
		}
		groups = append(groups, g)
	}
	return groups, err
}

// cells returns the texts in the reply of a reader, row by row.
func cells(kind string, reply resp.Value) (texts []string) {
	switch kind {
	case "string":
		return []string{display(string(reply.Text), maxString)}
	case "set", "hash":
		return textsOf(reply.Elems[1])
	case "stream":
		for _, entry := range reply.Elems {
			var fields strings.Builder
			for pair := range slices.Chunk(keepFirst(textsOf(entry.Elems[1]), 2*maxElements), 2) {
				fmt.Fprintf(&fields, "%s: %s\n", pair[0], pair[1])
			}
			texts = append(texts, string(entry.Elems[0].Text), fields.String())
		}
		return texts
	}
	return textsOf(reply)
}

func textsOf(array resp.Value) []string {
	texts := make([]string, len(array.Elems))
	for i, e := range array.Elems {
		texts[i] = display(string(e.Text), maxText)
	}
	return texts
}

// keepFirst returns the first n elements of a list.
func keepFirst[T any](list []T, n int) []T { return list[:min(len(list), n)] }
