package ft

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/seed"
)

func hybridReply(total int, rows string) string {
	return fmt.Sprintf("[total_results :%d results [%s] warnings [] execution_time 0]", total, rows)
}

// redis-py, RedisVL and Jedis send these forms, and read these replies. The word ranks e before b, and the vector ranks a, b, c, d, e.
func TestHybridQueries(t *testing.T) {
	const begin, end = "FT.HYBRID idx SEARCH boat VSIM @v $v ", " PARAMS 2 v <0,0>"
	writes := append(slices.Clone(vectors), "HSET e text boat", "HSET b text 'red red boat'")
	check(t, modelDefinition, writes, []exchange{
		{begin + "LIMIT 0 1" + end, hybridReply(5, "[__key b __score 0.0322580645161]")},
		{begin + "KNN 4 K 1 EF_RUNTIME 9 COMBINE RRF 2 CONSTANT 0.0" + end, hybridReply(3, "[__key a __score 1] [__key e __score 1] [__key b __score 0.5]")},
		{begin + "COMBINE RRF 6 WINDOW 1 CONSTANT 1 YIELD_SCORE_AS s" + end, hybridReply(2, "[__key a s 0.5] [__key e s 0.5]")},
		{begin + "RANGE 2 RADIUS 1 FILTER @kind:{x} LOAD 1 @n" + end, hybridReply(4, "[n 5] [n 1] [n 4] [n 3]")},
		{begin + "FILTER 3 @n:[2] POLICY ADHOC LOAD 3 @__key AS k NOSORT" + end, hybridReply(3, "[k d] [k e] [k b]")},
		{begin + "LOAD 2 @__score @kind SORTBY 2 @n DESC LIMIT 0 1" + end, hybridReply(5, "[__score 0.016393442623 kind x n 5]")},
		{begin + "GROUPBY 1 @kind REDUCE COUNT 0 AS c FILTER @c>2" + end, hybridReply(1, "[kind x c 3]")},
		{
			"FT.HYBRID idx 2 SEARCH boat SCORER TFIDF YIELD_SCORE_AS t VSIM @v <2,0> KNN 2 K 2 YIELD_SCORE_AS u COMBINE LINEAR 4 ALPHA 10 BETA 2 YIELD_SCORE_AS s",
			hybridReply(3, "[__key e t 2 s 20] [__key b t 1 u 0.5 s 11] [__key d u 1 s 2]"),
		},
		{"FT.HYBRID idx boat VSIM @v $v", "SEARCH keyword is required"},
		{"FT.HYBRID idx SEARCH boat", "VSIM argument is required"},
		{"FT.HYBRID idx SEARCH red boat", "Unknown argument `boat` in SEARCH"},
		{"FT.HYBRID idx SEARCH boat VSIM @n <0,0>", "Expected a VECTOR field in VSIM, got `n`"},
		{begin, "No such parameter `v`"},
		{begin + "PARAMS 2 v abc", "Error parsing vector similarity query: query vector blob size (3) does not match index's expected size (8)"},
		{begin + "KNN 2 EF_RUNTIME 1", "Missing required argument K"},
		{begin + "RANGE 2 RADIUS -1", "Bad arguments for RADIUS: expected at least 0, got `-1`"},
		{begin + "FILTER '*=>[KNN 1 @v $v]'" + end, "Vector expressions are not allowed in FT.HYBRID FILTER"},
		{begin + "COMBINE LINEAR 2 ALPHA 1", "Missing value for ALPHA or BETA: give both or neither"},
		{begin + "COMBINE LINEAR 2 ALPHA nan", "Bad arguments for ALPHA: expected a finite number, got `nan`"},
		{begin + "COMBINE RRF 2 WINDOW 1000001", "WINDOW exceeds maximum of 1000000"},
		{begin + "YIELD_SCORE_AS s COMBINE RRF 0 YIELD_SCORE_AS s", "Bad arguments for YIELD_SCORE_AS: the name `s` is empty, or already exists in the query"},
		{begin + "WITHCURSOR", "WITHCURSOR is not supported in FT.HYBRID"},
	})
	for _, metric := range []string{"COSINE", "IP"} {
		c := newCluster(t, 1, strings.Replace(modelDefinition, "L2", metric, 1), "HSET a v <0,1>", "HSET b v <1,0>")
		got := c.reply("FT.HYBRID idx SEARCH boat VSIM @v <1,0> COMBINE LINEAR 0", true)
		if want := "{total_results :2 results [{__key b __score 0.7} {__key a __score 0.35}] warnings [] execution_time ,0}"; got != want {
			t.Errorf("%s: got %s, want %s", metric, got, want)
		}
	}
}

// A row would get its rank within its tablet, so that a split changes the result.
func TestHybridCombinesTheRanksOfTwoSearches(t *testing.T) {
	writes := drawWrites()
	one, many := newCluster(t, 1, modelDefinition, writes...), newCluster(t, 7, modelDefinition, writes...)
	for round := range 100 {
		one.setTime(int64(round / 50))
		many.setTime(int64(round / 50))
		text, filter := oneOf("*", "run|boat", "~runs", "@n:[1]")+oneOf("", " SCORER BM25"), oneOf("*", "-red")
		window, k, sums := 1+seed.Rand.IntN(30), 1+seed.Rand.IntN(30), map[string]float64{}
		for _, search := range []string{text + " WITHSCORES", fmt.Sprintf("'(%s)=>[KNN %d @v $v]'", filter, k)} {
			r, err := one.result(fmt.Sprint("FT.SEARCH idx ", search, " LIMIT 0 ", window, atOrigin), testRoom)
			if err != nil {
				t.Fatal(err)
			}
			for i, key := range r.Keys() {
				sums[string(key)] += 1 / float64(61+i)
			}
		}
		var rows []string
		for _, key := range slices.SortedFunc(maps.Keys(sums), func(a, b string) int { return cmp.Or(cmp.Compare(sums[b], sums[a]), cmp.Compare(a, b)) }) {
			rows = append(rows, fmt.Sprintf("[__key %s __score %.12g]", key, sums[key]))
		}
		command := fmt.Sprintf("FT.HYBRID idx SEARCH %s VSIM @v <0,0> KNN 2 K %d FILTER %s COMBINE RRF 2 WINDOW %d", text, k, filter, window)
		one.check(exchange{command, hybridReply(len(rows), strings.Join(rows[:min(10, len(rows))], " "))})
		many.check(exchange{command + " NOSORT", hybridReply(len(rows), strings.Join(rows, " "))})
	}
}
