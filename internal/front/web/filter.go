package web

import (
	"cmp"
	"slices"

	"github.com/quorddb/quord/internal/redis/sketch"
)

// readFilter describes a filter or another sketch, without its items. Its Length is its size in bytes.
func readFilter(q *query, key string, v *value) error {
	kind := sketch.Named(v.Type)
	info, err := q.do(kind.Prefix+".INFO", key)
	if err != nil {
		return err
	}
	v.Type, v.Length, v.Columns = kind.Name(), number(info, "Size"), []string{"Property", "#Value"}
	for fact := range slices.Chunk(info.Elems, 2) {
		shown := cmp.Or(string(fact[len(fact)-1].Text), "none") // a Bloom filter that does not grow has no expansion
		if name := string(fact[0].Text); name != "Size" {
			v.Rows = append(v.Rows, []any{name, shown})
		}
	}
	if v.Length > 0 {
		return nil
	}
	return readSize(q, key, v)
}
