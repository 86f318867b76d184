package e2e

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
)

// The replies of search have the shapes that the clients parse, in RESP2 and RESP3.
func TestRepliesOfSearch(t *testing.T) {
	t.Parallel()
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	installSearchPrograms(t)
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 4}).Nodes[0]
	ctx, db := within(t, 2*time.Minute, "reading the replies"), client(t, n)
	must(t, db.FTCreate(ctx, "shop", &redis.FTCreateOptions{OnHash: true, Prefix: []any{"shop:"}},
		&redis.FieldSchema{FieldName: "title", FieldType: redis.SearchFieldTypeText},
		&redis.FieldSchema{FieldName: "kind", FieldType: redis.SearchFieldTypeTag},
		&redis.FieldSchema{FieldName: "price", FieldType: redis.SearchFieldTypeNumeric, Sortable: true}).Err())
	must(t, db.HSet(ctx, "shop:tea", "title", "green tea", "kind", "drink", "price", 3).Err())
	must(t, db.HSet(ctx, "shop:cup", "title", "large green china cup", "kind", "dish", "price", 11).Err())
	must(t, db.HSet(ctx, "shop:coffee", "title", "black coffee", "kind", "drink", "price", 4.5).Err())

	for _, protocol := range []int{2, 3} {
		db := redis.NewClient(&redis.Options{Addr: n.Addr, Protocol: protocol, ReadTimeout: 20 * time.Second})
		t.Run(fmt.Sprint("go-redis in RESP", protocol), func(t *testing.T) { checkSearchReplies(ctx, t, db) })
		must(t, db.Close())
	}
	for _, c := range []struct {
		name string
		searchProgram
	}{
		{"node-redis 4", searchProgram{"node", "search/replies.js"}},
		{"node-redis 6", searchProgram{"node", "search_replies.js"}},
		{"redis-py 5", searchProgram{pythonOfRedisOM, "search/replies.py"}},
		{"redis-py 7", searchProgram{pythonOfRedisVL, "search/replies.py"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.skipIfMissing(t)
			if out, err := c.command(ctx, n).CombinedOutput(); err != nil {
				t.Errorf("%s: %v\n%s", c.file, err, out)
			}
		})
	}
}

func checkSearchReplies(ctx context.Context, t *testing.T, db *redis.Client) {
	search := func(o redis.FTSearchOptions) *redis.FTSearchCmd { return db.FTSearchWithArgs(ctx, "shop", "green", &o) }
	byPrice := []redis.FTSearchSortBy{{FieldName: "price", Asc: true}}
	for want, o := range map[string]redis.FTSearchOptions{
		"2 shop:tea map[kind:drink price:3 title:green tea]": {Limit: 1},
		"2 shop:tea map[] shop:cup map[]":                    {SortBy: byPrice, NoContent: true},
		"2 shop:tea map[cost:3] shop:cup map[cost:11]":       {SortBy: byPrice, Return: []redis.FTSearchReturn{{FieldName: "price", As: "cost"}}},
		"2": {CountOnly: true},
	} {
		found, err := search(o).Result()
		got := fmt.Sprint(found.Total)
		for _, d := range found.Docs {
			got += fmt.Sprintf(" %s %v", d.ID, d.Fields)
		}
		if err != nil || got != want {
			t.Errorf("%+v: %s, %v, want %s", o, got, err, want)
		}
	}
	found, err := search(redis.FTSearchOptions{WithScores: true}).Result()
	must(t, err)
	if best, other := found.Docs[0], found.Docs[1]; best.Fields["title"] != "green tea" || *best.Score <= *other.Score || *other.Score <= 0 {
		t.Errorf("%v has the score %v, and %v has %v", best.Fields, *best.Score, other.Fields, *other.Score)
	}

	wantResult(t, "&{2 [{map[kind:dish sum:11]} {map[kind:drink sum:7.5]}] []}", db.FTAggregateWithArgs(ctx, "shop", "*", &redis.FTAggregateOptions{
		Steps: []redis.FTAggregateStep{
			{GroupBy: &redis.FTAggregateGroupBy{Fields: []any{"@kind"}, Reduce: []redis.FTAggregateReducer{{Reducer: redis.SearchSum, Args: []any{"@price"}, As: "sum"}}}},
			{SortBy: &redis.FTAggregateSortByStep{Fields: []redis.FTAggregateSortBy{{FieldName: "@kind"}}}},
		},
	}))
	// go-redis has no parser for a reply with a cursor.
	first, err := db.Do(ctx, "FT.AGGREGATE", "shop", "*", "LOAD", 1, "@price", "WITHCURSOR", "COUNT", 2).Slice()
	must(t, err)
	wantResult(t, "OK", db.FTCursorDel(ctx, "shop", int(first[1].(int64))))

	info, err := db.FTInfo(ctx, "shop").Result()
	must(t, err)
	got := fmt.Sprintln(info.IndexName, info.NumDocs, info.PercentIndexed, info.IndexDefinition, info.IndexErrors)
	for _, a := range info.Attributes {
		got += fmt.Sprintln(a.Attribute, a.Type, a.Weight, a.Sortable)
	}
	if want := "shop 3 1 {HASH [shop:] 1} {0 N/A N/A}\ntitle TEXT 1 false\nkind TAG 0 false\nprice NUMERIC 0 true\n"; got != want {
		t.Errorf("FT.INFO has\n%s, want\n%s", got, want)
	}
	wantResult(t, "[shop]", db.FT_List(ctx))
}
