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
		{"FT.AGGREGATE idx * SCORER DISMAX LOAD 1 __key DIALECT 2", "[:4 [__key p:1] [__key p:2] [__key p:3] [__key p:4]]"},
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

// Redis OM Spring offers these reducers, and reads their results by the names that Redis generates.
func TestStatisticalReducers(t *testing.T) {
	var writes []string
	for i, n := range []int{4, 2, 4, 9, 4, 5, 7, 5} {
		writes = append(writes, fmt.Sprintf("HSET k%d kind x n %d", i+1, n))
	}
	const grouped = "FT.AGGREGATE idx * LOAD 1 __key GROUPBY 1 @kind REDUCE "
	check(t, vectorsDefinition, append(writes, "HSET k0 kind x", "HSET l kind y", "HSET m kind z n 3"), []exchange{
		{grouped + "STDDEV 1 @n AS r", "[:3 [kind x r 2.1380899353] [kind y r 0] [kind z r 0]]"}, // the root of 32/7
		{grouped + "QUANTILE 2 @n 0.5 AS r", "[:3 [kind x r 4] [kind y r nan] [kind z r 3]]"},
		{grouped + "QUANTILE 2 @n 0 AS a REDUCE QUANTILE 3 @n 0.51 500 AS b REDUCE QUANTILE 2 @n 1 LIMIT 0 1", "[:3 [kind x a 2 b 5 __generated_aliasquantilen,1 9]]"},
		{grouped + "FIRST_VALUE 1 @n AS r", "[:3 [kind x r _] [kind y r _] [kind z r 3]]"},
		{grouped + "FIRST_VALUE 3 @__key BY @n AS r", "[:3 [kind x r k2] [kind y r l] [kind z r m]]"},
		{grouped + "FIRST_VALUE 4 @__key BY @n DESC LIMIT 0 1", "[:3 [kind x __generated_aliasfirst_value__key,by,n,desc k4]]"},
		{grouped + "COUNT_DISTINCTISH 1 @n AS r LIMIT 0 1", "[:3 [kind x r 5]]"},
		{"FT.AGGREGATE idx @kind:{z} APPLY split(\"1,2,6\") AS list GROUPBY 0 REDUCE QUANTILE 2 @list 0.5 AS q REDUCE FIRST_VALUE 1 @list AS f", "[:1 [q 2 f [1 2 6]]]"},
	})
}

// add_scores() of redis-py asks for TFIDF. Of the four documents, three have "red" (idf 1) and one has "sail" (idf 2).
func TestTFIDF(t *testing.T) {
	scores := func(query, scorer string) string {
		return "FT.AGGREGATE idx '" + query + "' SCORER " + scorer + " ADDSCORES DIALECT 2"
	}
	check(t, "SCHEMA title TEXT WEIGHT 2 body TEXT kind TAG", []string{
		"HSET a body 'red red boat boat boat boat'", "HSET b title red body 'big old sail red'", "HSET c body 'red boat' kind x", "HSET d kind x",
	}, []exchange{
		{scores("red", "TFIDF"), "[:3 [__score 0.5] [__score 1] [__score 1]]"},
		{scores("red", "TFIDF.DOCNORM"), "[:3 [__score 0.333333333333] [__score 0.5] [__score 0.5]]"},
		{scores("red sail", "TFIDF"), "[:1 [__score 1.66666666667]]"},
		{scores("big red", "tfidf"), "[:1 [__score 1.66666666667]]"},
		{scores("big sail", "TFIDF"), "[:1 [__score 0.666666666667]]"}, // they are 2 apart
		{scores("big|sail|boat", "TFIDF"), "[:3 [__score 1] [__score 0.666666666667] [__score 1]]"},
		{scores("@kind:{x}", "TFIDF"), "[:2 [__score 1] [__score 0]]"},
	})
}

// A list of filters must have the tags of all tablets, and none that only deleted or expired documents had.
func TestTagValues(t *testing.T) {
	for _, tablets := range []int{1, 3} {
		c := newCluster(t, tablets, vectorsDefinition)
		c.check(exchange{"FT.TAGVALS idx kind", "[]"})
		for _, line := range []string{
			"HSET a kind 'Toy, boat'", "HSET b kind toy", "HSET c kind old", "HSET c kind new", "HSET d kind deleted", "DEL d", "HSET e kind expired",
			"PEXPIREAT e 1", "HSET f kind lost n 1", "HPEXPIREAT f 1 FIELDS 1 kind", "HSET g kind kept n 1", "HPEXPIREAT g 1 FIELDS 1 n",
		} {
			c.write(line)
		}
		c.setTime(1)
		c.check(exchange{"FT.TAGVALS idx kind", "[boat kept new toy]"})
	}
}
