package ft

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// FT.AGGREGATE would calculate with other rows or values than Redis does.
func TestAggregateHashes(t *testing.T) {
	check(t, shopDefinition, shop, []exchange{
		{"FT.AGGREGATE idx boat", "[:2 [] []]"},
		{"FT.AGGREGATE idx * SCORER TFIDF LOAD 1 __key DIALECT 2", "[:4 [__key p:1] [__key p:2] [__key p:3] [__key p:4]]"},
		{"FT.AGGREGATE idx red LOAD 5 @name @cost AS raw price LOAD 1 @lacks", "[:1 [name Red boat raw 10.50 price 10.5]]"},
		{"FT.AGGREGATE idx 'car|apple' LOAD *", "[:2 [cost 5 kind toy name Car note fast] [name apple]]"},
		{"FT.AGGREGATE idx car LOAD * APPLY @cost*@price AS square", "[:1 [cost 5 price 5 kind toy name Car note fast square 25]]"},
		{"FT.AGGREGATE idx * GROUPBY 0 REDUCE COUNT 0 AS n", "[:1 [n 4]]"},
		{"FT.AGGREGATE idx * LOAD 1 @note GROUPBY 1 @kind REDUCE SUM 1 @price AS sum LIMIT 0 2", "[:3 [kind toy sum 15.5] [kind Ship sum 900]]"},
		{"FT.AGGREGATE idx * SORTBY 2 @name DESC MAX 2", "[:4 [name red boat] [name car]]"},
		{"FT.AGGREGATE idx * LOAD 1 @name SORTBY 2 @name DESC MAX 2", "[:4 [name blue boats and a boat] [name apple]]"},
		{"FT.AGGREGATE idx * SORTBY 4 @kind DESC @price ASC LIMIT 1 2 LOAD 1 @__key", "[:4 [__key p:1 kind toy price 10.5] [__key p:2 kind Ship price 900]]"},
		{"FT.AGGREGATE idx * LIMIT 0 0", "[:4]"},
		{"FT.AGGREGATE idx * LIMIT 0 3 GROUPBY 0 REDUCE COUNT 0 AS n", "[:1 [n 3]]"},
		{"FT.AGGREGATE idx '@price:[0 inf]' FILTER @price>$p PARAMS 2 p 6 DIALECT 2", "[:2 [price 10.5] [price 900]]"},
	})
}

// Aggregations of JSON documents would lack values, or calculate with their texts.
func TestAggregateJSON(t *testing.T) {
	check(t, jsonDefinition, jsonDocuments, []exchange{
		{"FT.AGGREGATE idx one LOAD *", `[:1 [$ {"name":"one","tags":["a","b"],"n":2,"ok":true}]]`},
		{"FT.AGGREGATE idx * LOAD 4 $.tags AS all name", `[:2 [all ["a","b"] name one] [all ["b"] name _]]`},
		{"FT.AGGREGATE idx * LOAD 1 @n GROUPBY 0 REDUCE SUM 1 @n AS sum", "[:1 [sum 3.5]]"},
		{"FT.AGGREGATE idx one LOAD 4 tags $.n AS m APPLY @m+1 AS next DIALECT 3", `[:1 [tags ["a","b"] m 2 next 3]]`},
	})
}

// RedisVL's router and its hybrid queries would choose among the wrong vectors.
func TestAggregateVectors(t *testing.T) {
	check(t, vectorsDefinition, vectors, []exchange{
		{"FT.AGGREGATE idx '*=>[KNN 3 @v $v AS d]' LOAD 1 n SORTBY 1 @n MAX 2" + atOrigin, "[:3 [d 1 n 3] [d 1 n 4]]"},
		{"FT.AGGREGATE idx '@n:[0 4]=>[KNN 3 @v $v AS d]' LOAD 1 __key" + atOrigin, "[:3 [d 1 __key b] [d 1 __key c] [d 4 __key d]]"},
		{
			"FT.AGGREGATE idx '@v:[VECTOR_RANGE 9 $v]=>{$YIELD_DISTANCE_AS:d}' GROUPBY 1 @kind REDUCE MAX 1 d AS far SORTBY 2 @far ASC" + atOrigin,
			"[:2 [kind y far 4] [kind x far 9]]",
		},
		{"FT.AGGREGATE idx '@n:[0 4] @v:[VECTOR_RANGE 9 $v]=>{$YIELD_DISTANCE_AS:d}' SORTBY 2 @d @n MAX 1" + atOrigin, "[:4 [d 1 n 3]]"},
	})
}

// A client that reads a cursor would lose rows, get some twice, or never see its end.
func TestCursor(t *testing.T) {
	c := newCluster(t, 2, shopDefinition, shop...)
	read := func(resp3 bool, count, maxBytes int) (replies []string) {
		r, err := c.result("FT.AGGREGATE idx '-apple' LOAD 1 @__key WITHCURSOR", testRoom)
		if err != nil {
			t.Fatal(err)
		}
		for more := true; more; {
			var reply []byte
			reply, more = r.AppendNext(nil, resp3, count, maxBytes, 77)
			replies = append(replies, show(decode(t, reply, resp3)))
		}
		if reply, more := r.AppendNext(nil, false, count, maxBytes, 77); more || show(decode(t, reply, false)) != "[[:3] :0]" {
			t.Errorf("a read after the end gives %q", reply)
		}
		return replies
	}
	const row = "{extra_attributes {__key p:%d} values []}"
	for _, c := range []struct{ got, want []string }{
		{read(false, 2, 1000), []string{"[[:3 [__key p:1] [__key p:2]] :77]", "[[:3 [__key p:3]] :0]"}},
		{read(false, 9, 1), []string{"[[:3 [__key p:1]] :77]", "[[:3 [__key p:2]] :77]", "[[:3 [__key p:3]] :0]"}},
		{read(true, 3, 1000), []string{
			fmt.Sprintf("[{attributes [] format STRING results ["+row+" "+row+" "+row+"] total_results :3 warning []} :0]", 1, 2, 3),
		}},
	} {
		if !slices.Equal(c.got, c.want) {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

// A cursor would stay for ever, or redis-py's way to write MAXIDLE would be refused.
func TestCursorOptions(t *testing.T) {
	x := newCluster(t, 1, shopDefinition).index
	for _, c := range []struct {
		options string
		count   int
		idle    time.Duration
	}{
		{"", 0, 0},
		{"WITHCURSOR", 1000, MaxIdle},
		{"WITHCURSOR COUNT 5 MAXIDLE 2000.0 LOAD *", 5, 2 * time.Second},
		{"WITHCURSOR MAXIDLE 9000000000000000000", 1000, MaxIdle},
	} {
		call, err := Parse(x, split("FT.AGGREGATE idx * "+c.options))
		if err != nil {
			t.Fatal(err)
		}
		if count, idle, ok := call.Cursor(); count != c.count || idle != c.idle || ok != (c.options != "") {
			t.Errorf("%s: got %d, %v, %v", c.options, count, idle, ok)
		}
	}
}
