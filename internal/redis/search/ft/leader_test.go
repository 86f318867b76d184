package ft

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A search would return an expired document or field, fewer rows than there are, or a reply that a later leader contradicts.
func TestExpiry(t *testing.T) {
	expiries := []string{"PEXPIREAT a 10", "HPEXPIREAT b 20 FIELDS 1 kind", "HPEXPIREAT b 30 FIELDS 1 v", "HPEXPIREAT f 40 FIELDS 2 kind n"}
	for _, tablets := range []int{1, 3} {
		c := newCluster(t, tablets, vectorsDefinition, slices.Concat(vectors, expiries)...)
		for _, at := range []struct {
			now                           int64
			first, others, nearest, noted string
		}{
			{9, "[:6 a b]", "[:2 b d]", "[:1 a]", ""},
			{10, "[:5 b c]", "[:2 b d]", "[:1 b]", "a 10"},
			{25, "[:5 b c]", "[:1 d]", "[:1 b]", "b 20"},
			{30, "[:5 b c]", "[:1 d]", "[:1 c]", "b 30"},
			{40, "[:4 b c]", "[:1 d]", "[:1 c]", "f 40"},
		} {
			c.setTime(at.now)
			c.check(exchange{"FT.SEARCH idx * SORTBY n DESC LIMIT 0 2 NOCONTENT", at.first})
			if noted := strings.Join(c.tablets[0].expired, ","); tablets == 1 && noted != at.noted {
				t.Errorf("at %d: the view is told of %q, want %q", at.now, noted, at.noted)
			}
			c.check(exchange{"FT.SEARCH idx @kind:{y} NOCONTENT", at.others})
			c.check(exchange{"FT.SEARCH idx '*=>[KNN 1 @v $v]' NOCONTENT" + atOrigin, at.nearest})
		}
		c.check(exchange{"FT.SEARCH idx * LIMIT 0 1", "[:4 b [n 4]]"}, exchange{"FT.SEARCH idx * LIMIT 1 1 RETURN 1 n", "[:4 c [n 3]]"})
	}
}

// Searches would protect documents from eviction, or read many documents, without returning them.
func TestOnlyReturnedRowsAreTouched(t *testing.T) {
	for _, c := range []struct {
		command, touched string
		mostReads        int
	}{
		{"FT.SEARCH idx * SORTBY n LIMIT 3 2", "c b", 2},
		{"FT.SEARCH idx * SORTBY kind LIMIT 0 1 RETURN 2 kind n", "a", 9},
		{"FT.SEARCH idx * NOCONTENT", "", 0},
		{"FT.SEARCH idx '*=>[KNN 1 @v $v]' RETURN 1 n" + atOrigin, "a", 3},
		{"FT.AGGREGATE idx * LOAD 2 kind n SORTBY 1 @n MAX 1", "f", 1},
		{"FT.AGGREGATE idx * GROUPBY 1 @kind", "", 6},
		{"FT.AGGREGATE idx * LOAD 3 kind n __key GROUPBY 0 REDUCE SUM 1 @n", "", 0},
	} {
		cluster := newCluster(t, 1, vectorsDefinition, vectors...)
		if _, err := cluster.result(c.command, testRoom); err != nil {
			t.Fatal(err)
		}
		if v := cluster.tablets[0]; strings.Join(v.touched, " ") != c.touched || v.gets > c.mostReads || v.untouched {
			t.Errorf("%s: touches %q in %d reads, want %q in at most %d", c.command, v.touched, v.gets, c.touched, c.mostReads)
		}
	}
}

// While a key is in two tablets, a client would get it twice.
func TestAKeyInTwoTabletsCountsOnce(t *testing.T) {
	c := newCluster(t, 2, vectorsDefinition, "HSET b n 2 v <2,0>")
	for _, v := range c.tablets {
		c.writeTo(v, split("HSET a n 1 v <1,0>"))
	}
	c.check(
		exchange{"FT.SEARCH idx * RETURN 1 n", "[:2 a [n 1] b [n 2]]"},
		exchange{"FT.SEARCH idx '*=>[KNN 2 @v $v]' NOCONTENT" + atOrigin, "[:2 a b]"},
		exchange{"FT.AGGREGATE idx * GROUPBY 0 REDUCE SUM 1 @n AS sum", "[:1 [sum 3]]"},
	)
}

// One command would take a node's memory, or end without naming the setting that bounds it.
func TestMemoryIsBounded(t *testing.T) {
	c := newCluster(t, 1, "SCHEMA n NUMERIC")
	for i := range 100 {
		c.write(fmt.Sprintf("HSET k%d n %d text %s", i, i, strings.Repeat("x", 1000)))
	}
	name := strings.Repeat("y", 1000)
	for _, command := range []string{
		"FT.SEARCH idx * LIMIT 0 100", "FT.SEARCH idx * LIMIT 0 100 RETURN 3 n AS " + name, "FT.AGGREGATE idx * LOAD *",
		"FT.AGGREGATE idx * GROUPBY 1 @n REDUCE COUNT 0 AS " + name,
	} {
		for _, room := range []int{1000, 50_000} {
			if _, err := c.result(command, room); err == nil || !strings.Contains(err.Error(), "command-memory-limit") {
				t.Errorf("%.60s in %d bytes: got %v", command, room, err)
			}
		}
	}
	c.tablets[0].Limit = 50_000
	call, _ := Parse(c.index, split("FT.SEARCH idx * LIMIT 0 100"))
	const want = "ERR the rows of one tablet would take more than 50000 bytes: ask for fewer rows or fields (CONFIG SET command-memory-limit)"
	if part, needs, err := call.Part(c.tablets[0], c.view(c.tablets[0]), nil, AllRows, 1000); part != nil || needs != 0 || err == nil || err.Error() != want {
		t.Errorf("got %d bytes, the need of %d, and %v", len(part), needs, err)
	}

	c.tablets[0].Limit = 0
	var fields strings.Builder
	for i := range MaxColumns {
		fmt.Fprintf(&fields, " f%d 1", i)
	}
	c.write("HSET wide" + fields.String())
	c.check(exchange{"FT.AGGREGATE idx * LOAD *", "ERR LOAD * finds more than 4096 different fields: name those that are needed"})
}

// A slow search would go on after its request has timed out, or could not be restarted in a slower class.
func TestWorkIsBounded(t *testing.T) {
	c := newCluster(t, 1, shopDefinition, shop...)
	v := c.tablets[0]
	v.slowness = maxWork / 20_000
	for _, c.unfit = range []bool{false, true} {
		command := map[bool]string{false: "FT.SEARCH idx * SORTBY kind", true: "FT.INFO idx"}[c.unfit]
		if _, err := c.result(command, testRoom); !errors.Is(err, errTooMuchWork) {
			t.Errorf("%s: got %v", command, err)
		}
	}
	c.unfit, v.slowness, v.maxWork = false, 1, v.Spend(0)+1000
	defer func() {
		if cause := recover(); cause != "too slow" {
			t.Errorf("the panic of the view has become %v", cause)
		}
	}()
	c.reply("FT.SEARCH idx *", false)
}
