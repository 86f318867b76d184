package web

import (
	"encoding/base64"
	"fmt"
	"net/http"

	"github.com/quorddb/quord/internal/base/visible"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/sketch"
)

// value is a page of a value, as a table. Length counts all its bytes or elements. An unknown type has only its bytes, and no columns.
type value struct {
	Name string `json:"name"`
	Type string `json:"type"`
	// TTL has the seconds with three decimals, which a number of JavaScript would round. It is "never", or "" if the user may not read it.
	TTL     string   `json:"ttl"`
	Length  int64    `json:"length"`
	Columns []string `json:"columns"`
	// Rows has strings and cuts. A row with fewer cells than columns is the heading of a stream's entry.
	Rows [][]any `json:"rows"`
	// Next is the parameter from for the next page, or "" after the last one.
	Next string `json:"next"`
	// Part has a part of one text instead of the table.
	Part *part `json:"part,omitempty"`
	// Groups has the first consumer groups of a stream, if the user may read them. AllGroups counts them.
	Groups    []group `json:"groups,omitempty"`
	AllGroups int     `json:"all_groups,omitempty"`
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

var errChanged = &failure{http.StatusConflict, "the value has changed: open it again"}

func readValue(q *query) (any, error) {
	id, err := base64.RawURLEncoding.DecodeString(q.Get("id"))
	if err != nil {
		return nil, &failure{http.StatusBadRequest, "id must be the name of a key in base64: " + err.Error()}
	}
	key := string(id)
	kind, err := q.do("TYPE", key)
	if err != nil {
		return nil, err
	}
	v := &value{Name: visible.Text(key), Type: string(kind.Text), Columns: []string{}, Rows: [][]any{}}
	if v.Type == "none" {
		return nil, &failure{http.StatusNotFound, fmt.Sprintf("the key %s does not exist in database %d", shorten(key, maxText, visible.Quoted), q.database)}
	}
	if v.TTL, err = readTTL(q, key); err != nil {
		return nil, err
	}
	if v.Type == "stream" {
		if err := readGroups(q, key, v); err != nil {
			return nil, err
		}
	}
	switch c, isCollection := collections[v.Type]; {
	case isCollection:
		return v, readCollection(q, key, c, v)
	case v.Type == "string":
		return v, readString(q, key, v)
	case v.Type == rdb.JSONType:
		return v, readDocument(q, key, v)
	case sketch.Named(v.Type) != nil:
		return v, readFilter(q, key, v)
	}
	return v, readSize(q, key, v)
}

func readTTL(q *query, key string) (string, error) {
	reply, err := q.doIfAllowed("PTTL", key)
	switch ms, known := reply.Int(); {
	case !known:
		return "", err
	case ms == -1:
		return "never", nil
	default:
		ms = max(ms, 0) // the key has gone meanwhile
		return fmt.Sprintf("%d.%03d", ms/1000, ms%1000), nil
	}
}

// readSize sets the length of a value to its bytes.
func readSize(q *query, key string, v *value) error {
	size, err := q.do("MEMORY", "USAGE", key)
	v.Length, _ = size.Int() // 0 if the key has gone meanwhile
	return err
}

func readGroups(q *query, stream string, v *value) error {
	reply, err := q.doIfAllowed("XINFO", "GROUPS", stream)
	v.AllGroups = len(reply.Elems)
	for _, info := range keepFirst(reply.Elems, maxElements) {
		g := group{
			Name: display(text(info, "name")), Consumers: number(info, "consumers"), Pending: number(info, "pending"),
			Delivered: text(info, "last-delivered-id"),
		}
		if lag, known := field(info, "lag").Int(); known {
			g.Lag = &lag
		}
		v.Groups = append(v.Groups, g)
	}
	return err
}

// keepFirst returns the first n elements of a list.
func keepFirst[T any](list []T, n int) []T { return list[:min(len(list), n)] }
