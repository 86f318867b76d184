package query

import (
	"fmt"
	"strings"
	"testing"
)

// A user must learn where a query is wrong and why. Libraries look for the words "Syntax error".
func TestErrors(t *testing.T) {
	x := newTestIndex(t, boats)
	for _, e := range []example{
		{`(x`, `Syntax error at offset 2 near x: expected ')'`},
		{`x)`, `Syntax error at offset 1 near ): expected the end of the query`},
		{`x | | y`, `Syntax error at offset 4 near |: expected a word, a field or '('`},
		{`@title:()`, `Syntax error at offset 8 near )`},
		{`x -`, `Syntax error at offset 3 near -`},
		{`x "y`, `Syntax error at offset 2 near ": the quotation mark is not closed`},
		{`x *`, `Syntax error at offset 2 near *`},
		{`* x`, `Syntax error at offset 0 near *: a * must touch a word`},
		{`@title:(*)`, `Syntax error at offset 8 near *`},
		{`""*`, `Syntax error at offset 0 near ""*: a word with * or % must have 1 to 2048 bytes`},
		{`%%x%`, `Syntax error at offset 4 near %: expected '%'`},
		{`%%%%x%%%%`, `Syntax error at offset 3 near %: expected a word`},
		{`{x}`, `Syntax error at offset 0 near {`},
		{`@title x`, `Syntax error at offset 7 near x: expected ':' after the field`},
		{`@title|@body:x`, `Syntax error at offset 7 near body: expected the name of a field, without @`},
		{`@title|body:{x}`, `Syntax error at offset 12 near {`},
		{`@Title:x`, `Unknown field at offset 0 near Title`},
		{`@tag:{}`, `Syntax error at offset 6 near }: expected a tag`},
		{`@tag:{*}`, `Syntax error at offset 6 near *: expected a tag`},
		{`@tag:{ab-cd}`, `Syntax error at offset 8 near -: expected '|' or '}'; punctuation in a tag needs a backslash`},
		{`@tag:{""}`, "Use `INDEXEMPTY` in field creation in order to index and query for empty strings at offset 6"},
		{`@title:$empty`, "Use `INDEXEMPTY` in field creation in order to index and query for empty strings at offset 7"},
		{`ismissing(@tag)`, `'ismissing' requires defining the field with 'INDEXMISSING' at offset 10 near tag`},
		{`@n:[1 x]`, `Syntax error at offset 6 near x: expected a number`},
		{`@n:[(1]`, `Syntax error at offset 6 near ]: expected a number`},
		{`@n:[1 2`, `Syntax error at offset 7 near 2: expected ']'`},
		{`@n>(1`, `Syntax error at offset 3 near (: expected a number`},
		{`@n:[1 $word]`, "Invalid numeric value at offset 6 near $word: `Boats` is no number"},
		{`@tag==1`, `Expected a NUMERIC field at offset 0 near tag: its type is TAG`},
		{`x $nope`, "No such parameter `nope` at offset 2"},
		{`@home:[1 2 3]`, `Syntax error at offset 12 near ]: expected a unit`},
		{`@home:[1 2 3 yd]`, `Syntax error at offset 7 near 1: Invalid GeoFilter unit`},
		{`@home:[1 86 3 m]`, `Syntax error at offset 7 near 1: Invalid GeoFilter lat/lon`},
		{`@home:[1 2 0 m]`, `Syntax error at offset 7 near 1: Invalid GeoFilter radius`},
		{`x=>{$weight:-1}`, "Invalid value (-1) for `weight` at offset 4"},
		{`x=>{$slop:1.5}`, "Invalid value (1.5) for `slop` at offset 4"},
		{`x=>{$inorder:yes}`, "Invalid value (yes) for `inorder` at offset 4"},
		{`x=>{$weight:1 $slop:1}`, `Syntax error at offset 14 near $slop: expected ';' or '}'`},
		{`x=>{$yield_distance_as:d}`, `Invalid attribute yield_distance_as at offset 4`},
		{`(x=>{$weight:1e20} y)=>{$weight:1e20}`, `Query too large at offset 24 near $weight: the product of nested weights`},
		{`=>[KNN 1 @v $vector]`, `Syntax error at offset 0 near =>`},
		{`(*=>[KNN 1 @v $vector])`, `Syntax error at offset 2 near =>`},
		{`*=>[KNN 1 @v $vector] x`, `Syntax error at offset 22 near x`},
		{`*=>[TOP 1 @v $vector]`, `Syntax error at offset 4 near TOP: expected KNN`},
		{`*=>[KNN -1 @v $vector]`, "Syntax error at offset 8 near -1: `-1` is no number of vectors"},
		{`*=>[KNN 1 @v abc]`, `Syntax error at offset 13 near abc: expected a parameter that holds the vector`},
		{`*=>[KNN 1 @n $vector]`, `Expected a VECTOR field at offset 10 near n`},
		{`*=>[KNN 1 @nope $vector]`, `Unknown field at offset 10 near nope`},
		{
			`*=>[KNN 1 @v $small]`,
			`Error parsing vector similarity query: query vector blob size (2) does not match index's expected size (8) at offset 13`,
		},
		{`*=>[KNN 1 @v $nan]`, `Error parsing vector similarity query at offset 13 near $nan: element 1 of the vector is not finite`},
		{`*=>[KNN 1 @v $vector EF_RUNTIME 0]`, "Invalid value (0) for `EF_RUNTIME` at offset 21"},
		{`*=>[KNN 1 @v $vector SEARCH_WINDOW_SIZE 9]`, `Invalid attribute SEARCH_WINDOW_SIZE at offset 21`},
		{`*=>[KNN 1 @v $vector AS n]`, "Property `n` already exists in schema at offset 21"},
		{`*=>[KNN 1 @v $vector AS d]=>{$YIELD_DISTANCE_AS:e}`, `Distance field was specified twice for vector query at offset 29`},
		{`@v:[VECTOR_RANGE 1 $vector]=>{$YIELD_DISTANCE_AS:d}=>[KNN 1 @v $vector AS d]`, "Property `d` specified more than once at offset 71"},
		{`@v:[VECTOR_RANGE -1 $vector]`, `Error parsing vector similarity query: negative radius at offset 17`},
		{`x w'b?at'`, `Unsupported syntax at offset 2 near w'b?at': wildcard patterns w'...' are not supported`},
		{`@tag:{w'b*t'}`, `Unsupported syntax at offset 6 near w'b*t': wildcard patterns`},
		{`@home:[WITHIN $word]`, `Unsupported syntax at offset 7 near WITHIN: queries on a GEOSHAPE are not supported`},
		{`x=>{$phonetic:true}`, `Unsupported syntax at offset 4 near $phonetic: phonetic matching is not supported`},
	} {
		if got := describe(t, x, e.query, Options{Dialect: 2}); !strings.HasPrefix(got, e.want) {
			t.Errorf("%s\n got %s\nwant %s", e.query, got, e.want)
		}
	}
	for want, o := range map[string]Options{
		"Syntax error at offset 4 near KNN: KNN needs DIALECT 2": {},
		"DIALECT requires a non negative integer >=1 and <= 4":   {Dialect: 5},
		"No such language: `greek` is not supported":             {Language: "greek"},
	} {
		if got := describe(t, x, `*=>[KNN 1 @v $vector]`, o); got != want {
			t.Errorf("%+v: %s, want %s", o, got, want)
		}
	}
}

// Large queries that applications build must work. Larger ones must not take a node's memory, stack or time.
func TestBounds(t *testing.T) {
	x := newTestIndex(t, boats+" wide VECTOR FLAT 6 TYPE INT8 DIM 32768 DISTANCE_METRIC L2")
	repeat := strings.Repeat
	o := Options{Dialect: 2, Verbatim: true, Params: map[string]string{"p": repeat("p", 32768), "vector": oneAndTwo}}
	for _, c := range []struct {
		query    string
		children int
	}{
		{"@tag:{" + repeat(`0b0e4f1c\-9d3a\-4c57\-8e21\-5a6f7b8c9d0e|`, 19999) + "x}", 20000},
		{repeat("( ", 500) + "(@tag:{x})" + repeat(" | (@tag:{y}) )", 500), 501},
		{repeat("(x ", 500) + "y" + repeat(")", 500), 501},
		{repeat("1 x* ", 5000), 10000},
		{repeat("@n:[1712345678.123456 1.7976931348623157e+30]|", 9999) + "x", 10000},
		{"x @wide:[VECTOR_RANGE 1 $p]=>[KNN 9000000000 @wide $p]", 2},
	} {
		if q, err := Parse(c.query, x, o); err != nil || len(q.Filter.Children) != c.children {
			t.Errorf("%.40s: %v, want %d children", c.query, err, c.children)
		}
	}
	var distances string
	for i := range MaxDistances + 1 {
		distances += fmt.Sprintf("@v:[VECTOR_RANGE 1 $vector]=>{$YIELD_DISTANCE_AS:d%d} ", i)
	}
	for _, e := range []example{
		{repeat(" ", MaxLength+1), "at most 1048576 bytes"},
		{repeat("$p ", 40), "at most 1048576 bytes with the values of its parameters"},
		{repeat("@wide:[VECTOR_RANGE 1 $p] ", 4), "at most 1048576 bytes with the values of its parameters"},
		{repeat("@n:[5e-999] ", 5000), "at most 1048576 bytes"},
		{repeat("x ", MaxNodes), "at most 32768 words"},
		{`"` + repeat("x ", 4*MaxNodes) + `"`, "at most 32768 words"},
		{"@tag:{" + repeat("x|", MaxNodes) + "x}", "at most 32768 words"},
		{repeat("(", MaxLength), "nested at most 512 deep"},
		{repeat("-~", MaxLength/2), "nested at most 512 deep"},
		{repeat("x", 3000) + "*", "1 to 2048 bytes"},
		{distances, "at most 64 distances"},
	} {
		if _, err := Parse(e.query, x, o); err == nil || !strings.Contains(err.Error(), e.want) || !errorForm.MatchString(err.Error()) {
			t.Errorf("%.40s: %v, want %s", e.query, err, e.want)
		}
	}
	if _, err := Parse(repeat("@title:", 1000)+"x", x, Options{}); err == nil || !strings.Contains(err.Error(), "nested at most") {
		t.Errorf("fields within fields: %v", err)
	}
	q, err := Parse("*", x, o)
	for i := 0; err == nil && i <= MaxNodes; i++ {
		err = q.AddFilter("n", "1", "2")
	}
	if err == nil || len(q.Filter.Children) != MaxNodes {
		t.Errorf("%d filters: %v", len(q.Filter.Children)-1, err)
	}
}
