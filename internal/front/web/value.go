package web

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
)

// The console shows maxString bytes of a string, and maxElements of a collection.
const (
	maxString   = 16 << 10
	maxElements = 100
)

// value is the beginning of a value, as a table. Length counts all its bytes or elements. A type without a reader has
// only its bytes, and no columns.
type value struct {
	Type    string     `json:"type"`
	Length  int64      `json:"length"`
	Columns []string   `json:"columns"`
	Rows    [][]string `json:"rows"`
	// Nodes has one level of a JSON document instead of the table. Length then counts all nodes of that level.
	Nodes []jsonNode `json:"nodes,omitzero"`
}

// reader says how to read a type: the command for its length, and that for its beginning with the arguments after the key.
type reader struct {
	length, read string
	args         []string
	columns      []string
}

var (
	elementCount, lastElement = strconv.Itoa(maxElements), strconv.Itoa(maxElements - 1)

	readers = map[string]reader{
		"string": {"STRLEN", "GETRANGE", []string{"0", strconv.Itoa(maxString + 3)}, []string{"Value"}}, // with the last character
		"list":   {"LLEN", "LRANGE", []string{"0", lastElement}, []string{"Element"}},
		"set":    {"SCARD", "SSCAN", []string{"0", "COUNT", elementCount}, []string{"Member"}},
		"hash":   {"HLEN", "HSCAN", []string{"0", "COUNT", elementCount}, []string{"Field", "Value"}},
		"zset":   {"ZCARD", "ZRANGE", []string{"0", lastElement, "WITHSCORES"}, []string{"Member", "Score"}},
		"stream": {"XLEN", "XRANGE", []string{"-", "+", "COUNT", elementCount}, []string{"ID", "Fields"}},
	}
)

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
	switch string(kind.Text) {
	case rdb.JSONType:
		return readDocument(q, name, q.Get("path"))
	case rdb.BloomType:
		return readFilter(q, name)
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
	content, err := q.do(append([]string{r.read, name}, r.args...)...)
	if err != nil {
		return nil, err
	}
	v := value{Type: string(kind.Text), Columns: r.columns, Rows: [][]string{}}
	v.Length, _ = length.Int()
	for row := range slices.Chunk(cells(v.Type, content), len(v.Columns)) {
		if len(v.Rows) < maxElements {
			v.Rows = append(v.Rows, row)
		}
	}
	return v, nil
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
