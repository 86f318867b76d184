package web

import (
	"cmp"
	"slices"

	"github.com/quorddb/quord/internal/redis/sketch"
)

// readFilter describes a filter or another sketch, without its items. Its Length is its size in bytes.
func readFilter(q *query, kind *sketch.Kind, key string) (any, error) {
	info, err := q.do(kind.Prefix+".INFO", key)
	if err != nil {
		return nil, err
	}
	v := value{Type: kind.Name(), Length: number(info, "Size"), Columns: []string{"Property", "#Value"}, Rows: [][]string{}}
	for fact := range slices.Chunk(info.Elems, 2) {
		shown := cmp.Or(string(fact[len(fact)-1].Text), "none") // a Bloom filter that does not grow has no expansion
		if name := string(fact[0].Text); name != "Size" {
			v.Rows = append(v.Rows, []string{name, shown})
		}
	}
	if v.Length > 0 {
		return v, nil
	}
	size, err := q.do("MEMORY", "USAGE", key)
	v.Length, _ = size.Int() // 0 if the key has gone meanwhile
	return v, err
}
