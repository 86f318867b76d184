package web

import (
	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/redis/resp"
)

// indexesOf returns the indexes in a reply to QUORD.STATUS, with names for a page.
func indexesOf(status resp.Value) []admin.Index {
	indexes := []admin.Index{}
	for _, v := range field(field(status, "search"), "indexes").Elems {
		count := func(name string) int { return int(number(v, name)) }
		indexes = append(indexes, admin.Index{
			Name: display(text(v, "name")), Documents: number(v, "documents"), Failures: number(v, "failures"), Counted: count("counted_percent"),
			Bytes: number(v, "bytes"), Shards: count("shards"), Building: count("building_shards"), BuiltPercent: count("built_percent"),
			UnfitLeaders: count("unfit_leaders"), UnfitFollowers: count("unfit_followers"), NeededBytes: number(v, "needed_bytes"),
		})
	}
	return indexes
}
