package web

import (
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// readFilter describes a Bloom filter, whose items cannot be listed. Its Length is its size in bytes.
func readFilter(q *query, key string) (any, error) {
	info, err := q.do("BF.INFO", key)
	if err != nil {
		return nil, err
	}
	v := value{Type: rdb.BloomType, Length: number(info, "Size"), Columns: []string{"Property", "#Value"}, Rows: [][]string{}}
	for fact := range slices.Chunk(info.Elems, 2) {
		shown := "none" // the expansion of a filter that does not grow
		if n, isNumber := fact[len(fact)-1].Int(); isNumber {
			shown = strconv.FormatInt(n, 10)
		}
		if name := string(fact[0].Text); name != "Size" {
			v.Rows = append(v.Rows, []string{name, shown})
		}
	}
	return v, nil
}
