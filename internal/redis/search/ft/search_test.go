package ft

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/seed"
)

// Clients would get other documents, fields or orders from FT.SEARCH than from Redis.
func TestSearchHashes(t *testing.T) {
	check(t, shopDefinition, shop, []exchange{
		{"FT.SEARCH idx car", "[:1 p:3 [name Car kind toy cost 5 note fast]]"},
		{"ft.search idx * nocontent", "[:4 p:1 p:2 p:3 p:4]"},
		{"FT.SEARCH idx nothing", "[:0]"},
		{"FT.SEARCH idx * LIMIT 0 0", "[:4]"},
		{"FT.SEARCH idx * LIMIT 1 2 RETURN 1 name", "[:4 p:2 [name blue boats and a boat] p:3 [name Car]]"},
		{"FT.SEARCH idx * LIMIT 9 1000000", "[:4]"},
		{"FT.SEARCH idx boat RETURN 0", "[:2 p:2 p:1]"},
		{"FT.SEARCH idx 'boats' VERBATIM NOCONTENT", "[:1 p:2]"},
		{"FT.SEARCH idx 'boat red' SLOP 0 INORDER NOCONTENT", "[:0]"},
		{"FT.SEARCH idx 'boat red' SLOP 0 NOCONTENT LANGUAGE english TIMEOUT 500 WITHCOUNT", "[:1 p:1]"},
		{"FT.SEARCH idx 'a boat' NOSTOPWORDS", "[:0]"},
		{"FT.SEARCH idx boat INFIELDS 1 note", "[:0]"},
		{"FT.SEARCH idx boat INFIELDS 2 name note INKEYS 2 p:1 p:3 NOCONTENT", "[:1 p:1]"},
		{"FT.SEARCH idx '@kind:{$k}' PARAMS 2 k ship DIALECT 2 NOCONTENT", "[:1 p:2]"},
		{"FT.SEARCH idx * FILTER price (5 inf FILTER price 0 100 NOCONTENT", "[:1 p:1]"},
		{"FT.SEARCH idx * GEOFILTER at 10 50.01 2 km NOCONTENT", "[:1 p:1]"},

		{"FT.SEARCH idx red RETURN 7 price cost lacks kind AS sort __key", "[:1 p:1 [price 10.5 cost 10.50 sort toy __key p:1]]"},
		{"FT.SEARCH idx red RETURN 4 name kind AS name", "[:1 p:1 [name Red boat]]"},
		{"FT.SEARCH idx red RETURN 1 lacks", "[:1 p:1 []]"},

		{"FT.SEARCH idx * SORTBY name NOCONTENT", "[:4 p:4 p:2 p:3 p:1]"},
		{"FT.SEARCH idx * SORTBY price ASC NOCONTENT", "[:4 p:3 p:1 p:2 p:4]"},
		{"FT.SEARCH idx * SORTBY price DESC NOCONTENT", "[:4 p:2 p:1 p:3 p:4]"},
		{"FT.SEARCH idx * SORTBY kind NOCONTENT LIMIT 0 3", "[:4 p:2 p:1 p:3]"},
		{"FT.SEARCH idx * SORTBY kind DESC NOCONTENT LIMIT 0 1", "[:4 p:3]"},
		{"FT.SEARCH idx * SORTBY note NOCONTENT LIMIT 0 2", "[:4 p:3 p:1]"},
		{"FT.SEARCH idx car SORTBY price", "[:1 p:3 [price 5 name Car kind toy cost 5 note fast]]"},
		{"FT.SEARCH idx car SORTBY name RETURN 2 kind name", "[:1 p:3 [name Car kind toy]]"},
		{"FT.SEARCH idx 'red|apple' SORTBY price WITHSORTKEYS NOCONTENT", "[:2 p:1 #10.5 p:4 _]"},
		{"FT.SEARCH idx red SORTBY name WITHSORTKEYS RETURN 1 kind", "[:1 p:1 $red boat [kind toy]]"},
		{"FT.SEARCH idx red WITHSORTKEYS NOCONTENT", "[:1 p:1 _]"},
	})
}

// Scores would differ from Redis's, or depend on the tablets. The lengths of the documents are 2, 3, 1 and 1, so that of red is
// ln(1 + 3.5/1.5) × 2.2 / (1 + 1.2 × (0.25 + 0.75 × 2/1.75)).
func TestSearchScores(t *testing.T) {
	for _, tablets := range []int{1, 3} {
		c := newCluster(t, tablets, shopDefinition, shop...)
		for command, want := range map[string]string{
			"FT.SEARCH idx red WITHSCORES NOCONTENT SCORER BM25STD":     "[:1 p:1 1.137495",
			"FT.SEARCH idx red WITHSCORES NOCONTENT SORTBY price":       "[:1 p:1 1.137495",
			"FT.SEARCH idx * WITHSCORES NOCONTENT LIMIT 0 1":            "[:4 p:3 1.212598",
			"FT.SEARCH idx '@price:[5 5]' WITHSCORES RETURN 1 name":     "[:1 p:3 0 [name Car]]",
			"FT.AGGREGATE idx red ADDSCORES APPLY 2*@__score AS double": "[:1 [__score 1.137495",
		} {
			if got := c.reply(command, false); !strings.HasPrefix(got, want) {
				t.Errorf("%s in %d tablets: got %s, want %s", command, tablets, got, want)
			}
		}
	}
}

// Redis OM, LangGraph and RedisVL would not find their documents or fields in the reply.
func TestSearchJSON(t *testing.T) {
	const first = `{"name":"one","tags":["a","b"],"n":2,"ok":true}`
	check(t, jsonDefinition, jsonDocuments, []exchange{
		{"FT.SEARCH idx one", "[:1 j:1 [$ " + first + "]]"},
		{"FT.SEARCH idx one RETURN 1 $", "[:1 j:1 [$ " + first + "]]"},
		{"FT.SEARCH idx one DIALECT 3", "[:1 j:1 [$ [" + first + "]]]"},
		{"FT.SEARCH idx '@ok:{true}' SORTBY n", "[:1 j:1 [n 2 $ " + first + "]]"},
		{"FT.SEARCH idx one RETURN 8 tags $.tags $.ok AS flag lacks $.lacks n", `[:1 j:1 [tags a $.tags ["a","b"] flag 1 n 2]]`},
		{"FT.SEARCH idx one RETURN 3 tags $.name n DIALECT 3", `[:1 j:1 [tags ["a","b"] $.name ["one"] n [2]]]`},
		{"FT.SEARCH idx '@n:[6 8]' RETURN 2 name n", "[:1 j:2 [name _ n [1.5,7]]]"},
		{"FT.SEARCH idx '@tags:{b}' SORTBY n NOCONTENT", "[:2 j:2 j:1]"},
		{"FT.SEARCH idx * SORTBY name NOCONTENT", "[:2 j:1 j:2]"},
	})
}

// A vector store would get other neighbours than the nearest of all tablets, or not find their distances.
func TestSearchVectors(t *testing.T) {
	const radius = "'@v:[VECTOR_RANGE 4 $v]=>{$YIELD_DISTANCE_AS:d}'"
	check(t, vectorsDefinition, vectors, []exchange{
		{"FT.SEARCH idx '*=>[KNN 3 @v $v]' RETURN 2 n __v_score" + atOrigin, "[:3 a [__v_score 0.0100000007078 n 5] b [__v_score 1 n 4] c [__v_score 1 n 3]]"},
		{"FT.SEARCH idx '*=>[KNN 2 @v $v]' NOCONTENT" + atOrigin, "[:2 a b]"},
		{"FT.SEARCH idx '*=>[KNN 0 @v $v]'" + atOrigin, "[:0]"},
		{"FT.SEARCH idx '*=>[KNN 1000000000000 @v $v]' NOCONTENT LIMIT 1 2" + atOrigin, "[:5 b c]"},
		{"FT.SEARCH idx '*=>[KNN 4 @v $v]' SORTBY n LIMIT 0 0" + atOrigin, "[:4]"},
		{"FT.SEARCH idx '*=>[KNN 3 @v $v]' SORTBY n NOCONTENT LIMIT 0 2" + atOrigin, "[:3 c b]"},
		{"FT.SEARCH idx '*=>[KNN 4 @v $v AS d]' SORTBY d DESC RETURN 3 d AS far LIMIT 0 2" + atOrigin, "[:4 d [far 4] c [far 1]]"},
		{"FT.SEARCH idx '@kind:{y}=>[KNN 1 @v $v AS d]' SORTBY d" + atOrigin, "[:1 b [d 1 kind y n 4 v \x00\x00\x80?\x00\x00\x00\x00]]"},
		{"FT.SEARCH idx '*=>[KNN 1 @v $v]' INKEYS 2 e f NOCONTENT WITHSCORES" + atOrigin, "[:1 e 0]"},
		{"FT.SEARCH idx " + radius + " SORTBY d LIMIT 1 2 RETURN 1 d" + atOrigin, "[:4 b [d 1] c [d 1]]"},
		{"FT.SEARCH idx " + radius + " SORTBY d DESC LIMIT 0 1 RETURN 1 d" + atOrigin, "[:4 d [d 4]]"},
		{"FT.SEARCH idx '@n:[0 1] | " + radius[1:] + " SORTBY d LIMIT 3 2 RETURN 1 d" + atOrigin, "[:6 d [d 4] e []]"},
	})
	const wide = "ON JSON SCHEMA $.v AS v VECTOR HNSW 6 TYPE FLOAT64 DIM 1 DISTANCE_METRIC L2"
	check(t, wide, []string{`JSON.SET a $ {"v":[0.1]}`}, []exchange{
		{"FT.SEARCH idx '*=>[KNN 1 @v $v AS d]'" + atOrigin, `[:1 a [d 0.01 $ {"v":[0.1]}]]`},
	})
	check(t, vectorsDefinition, []string{"HSET a d stored v <1,0>"}, []exchange{
		{"FT.SEARCH idx '*=>[KNN 1 @v $v AS d]'" + atOrigin, "[:1 a [d 1 v \x00\x00\x80?\x00\x00\x00\x00]]"},
	})
}

// Clients that use RESP3 could not read the replies.
func TestRESP3(t *testing.T) {
	c := newCluster(t, 2, shopDefinition, shop...)
	for command, results := range map[string]string{
		"FT.SEARCH idx car RETURN 1 name": "{id p:3 extra_attributes {name Car} values []}",
		"FT.SEARCH idx car NOCONTENT":     "{id p:3 values []}",
		"FT.SEARCH idx car LIMIT 0 0":     "",
		"FT.SEARCH idx '@price:[5 5]' WITHSCORES WITHSORTKEYS SORTBY price RETURN 0 FORMAT STRING": "{id p:3 score ,0 sortkey #5 values []}",
		"FT.AGGREGATE idx car LOAD 1 @name": "{extra_attributes {name Car} values []}",
	} {
		if got, want := c.reply(command, true), "{attributes [] format STRING results ["+results+"] total_results :1 warning []}"; got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", command, got, want)
		}
	}
}

// Redis takes $t for $.t in an index and in RETURN. The index would stay empty without any error.
func TestPathsWithoutTheirFirstDot(t *testing.T) {
	check(t, "ON JSON SCHEMA $t AS t TAG $a.n[*] AS n NUMERIC", []string{`JSON.SET j $ {"t":"x","a":{"n":[1,2]},"u":"y"}`}, []exchange{
		{"FT.SEARCH idx '@t:{x} @n:[2 2]' RETURN 2 t $u", "[:1 j [t x $u y]]"},
	})
}

// A document with a vector for each of its passages is found once, at the distance of the nearest.
func TestSeveralVectorsInADocument(t *testing.T) {
	for _, algorithm := range []string{"FLAT", "HNSW"} {
		var writes []string
		nearest := map[string]int{}
		for i := range 150 {
			key, chunks := fmt.Sprintf("d%03d", i), []string{`{"v":null}`}
			nearest[key] = math.MaxInt
			for range 1 + seed.Rand.IntN(9) {
				x, y := seed.Rand.IntN(60), seed.Rand.IntN(60)
				chunks, nearest[key] = append(chunks, fmt.Sprintf(`{"v":[%d,%d]}`, x, y)), min(nearest[key], x*x+y*y)
			}
			writes = append(writes, fmt.Sprintf(`JSON.SET %s $ {"n":%d,"chunks":[%s]}`, key, i, strings.Join(chunks, ",")))
		}
		keys := slices.SortedFunc(maps.Keys(nearest), func(a, b string) int { return cmp.Or(nearest[a]-nearest[b], strings.Compare(a, b)) })
		reply := func(keys []string) string {
			rows := fmt.Sprint("[:", len(keys))
			for _, key := range keys {
				rows += fmt.Sprintf(" %s [d %d]", key, nearest[key])
			}
			return rows + "]"
		}
		const shown = " SORTBY d RETURN 1 d LIMIT 0 200" + atOrigin
		check(t, "ON JSON SCHEMA $.n AS n NUMERIC $.chunks[*].v AS v VECTOR "+algorithm+" 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2", writes, []exchange{
			{"FT.SEARCH idx '*=>[KNN 40 @v $v AS d]'" + shown, reply(keys[:40])},
			{"FT.SEARCH idx '@n:[70 70]=>[KNN 5 @v $v AS d]'" + shown, reply([]string{"d070"})},
			{"FT.SEARCH idx '@v:[VECTOR_RANGE 900 $v]=>{$YIELD_DISTANCE_AS:d}'" + shown, reply(slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return nearest[key] > 900 }))},
		})
	}
}

// mem0 asks for the nearest vectors without DIALECT. A query that dialect 1 takes must keep its meaning.
func TestParametersNeedNoDialect(t *testing.T) {
	const nearest = "FT.SEARCH idx '@kind:{y} =>[KNN 1 @v $v AS d]' RETURN 1 d params 2 v <0,0>"
	check(t, vectorsDefinition, vectors, []exchange{
		{nearest, "[:1 b [d 1]]"},
		{nearest + " DIALECT 1", "Syntax error at offset 13 near KNN: KNN needs DIALECT 2"},
		{"FT.SEARCH idx '@kind:{y} @unknown:{z}' NOCONTENT PARAMS 2 v 1", "[:2 b d]"},
	})
}
