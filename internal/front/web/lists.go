package web

import "github.com/quorddb/quord/internal/redis/resp"

// keyspace is a part of admin.Keyspace or admin.Family.
type keyspace struct {
	Prefix  string `json:"prefix"`
	DB      int64  `json:"db"`
	Promise string `json:"promise"`
	// Learned is set for a family. Slot and Tablet are -1 unless the keys are kept together.
	Learned bool   `json:"learned"`
	Slot    int64  `json:"slot"`
	Tablet  int64  `json:"tablet"`
	State   string `json:"state"`
	// Limit is nil if the keyspace is not counted.
	Limit *limit `json:"limit"`
}

// limit is a part of admin.Limit.
type limit struct {
	MaxMemory int64 `json:"maxmemory"`
	Keys      int64 `json:"keys"`
	Bytes     int64 `json:"bytes"`
	Counted   int64 `json:"counted_percent"`
	Full      bool  `json:"full"`
	Hits      int64 `json:"hits"`
	Misses    int64 `json:"misses"`
	Evictions int64 `json:"evictions"`
}

// readKeyspaces answers with the keyspaces and the families whose keys the visitor may read.
func readKeyspaces(q *query) (any, error) {
	reply, err := q.do("QUORD.KEYSPACE", "LIST")
	if err != nil {
		return nil, err
	}
	list := []keyspace{}
	for _, kind := range []string{"keyspaces", "families"} {
		for _, v := range field(reply, kind).Elems {
			k := keyspace{
				Prefix: text(v, "prefix"), DB: number(v, "db"), Promise: text(v, "promise"), Learned: kind == "families",
				Slot: number(v, "slot"), Tablet: number(v, "tablet"), State: text(v, "state"), Limit: limitOf(field(v, "limit")),
			}
			if k.Prefix != "" {
				k.DB = -1
			}
			if k.DB < 0 && q.visitor.MayReadPrefix(k.Prefix) || k.DB >= 0 && q.visitor.MayRead(uint8(k.DB), nil) {
				displayAll(&k.Prefix)
				list = append(list, k)
			}
		}
	}
	return list, nil
}

func limitOf(v resp.Value) *limit {
	if len(v.Elems) == 0 {
		return nil
	}
	return &limit{
		MaxMemory: number(v, "maxmemory"), Keys: number(v, "keys"), Bytes: number(v, "bytes"),
		Counted: number(v, "counted_percent"), Full: number(v, "full") == 1,
		Hits: number(v, "hits"), Misses: number(v, "misses"), Evictions: number(v, "evictions"),
	}
}

func field(object resp.Value, name string) resp.Value {
	v, _ := object.Lookup(name)
	return v
}

func text(object resp.Value, name string) string { return string(field(object, name).Text) }
