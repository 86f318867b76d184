package query

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/search/schema"
)

func newTestIndex(t testing.TB, definition string) *schema.Index {
	t.Helper()
	x, err := schema.Parse("idx", strings.Fields(definition))
	if err != nil {
		t.Fatal(err)
	}
	return x
}

// boats has fields of all types. The vector v has two numbers of the type FLOAT32.
const boats = `SCHEMA title TEXT body TEXT INDEXEMPTY hidden TEXT NOINDEX tag TAG code TAG CASESENSITIVE INDEXEMPTY INDEXMISSING
	unlisted TAG NOINDEX n NUMERIC home GEO v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE
	bytes VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2 meta.topic TAG meta.year NUMERIC`

const oneAndTwo = "\x00\x00\x80\x3f\x00\x00\x00\x40"

var params = map[string]string{
	"vector": oneAndTwo, "BLOB": oneAndTwo, "knn_ref_vector": oneAndTwo, "small": "\x01\xff", "nan": "\x00\x00\x80\x3f\x00\x00\xc0\x7f",
	"K": "3", "EF": "20", "distance_threshold": "0.2", "word": "Boats", "two": "New York", "stop": "the", "empty": "", "low": "-inf",
	"five": "5", "open": "(5", "unit": "KM", "name": "Dist", "escaped": `a\-b`,
}

// describe returns the tree of a query, or its error. It leaves out the fields of the words that apply to all TEXT fields of boats.
func describe(t *testing.T, x *schema.Index, query string, o Options) string {
	t.Helper()
	o.Params = params
	q, err := Parse(query, x, o)
	if err != nil {
		return err.Error()
	}
	checkQuery(t, x, q)
	return strings.ReplaceAll(q.String(), "title,body:", "")
}

type example struct{ query, want string }

func checkExamples(t *testing.T, x *schema.Index, o Options, examples []example) {
	t.Helper()
	for _, e := range examples {
		if got := describe(t, x, e.query, o); got != e.want {
			t.Errorf("dialect %d: %s\n got %s\nwant %s", o.Dialect, e.query, got, e.want)
		}
	}
}

// A query that is read in another way than in Redis finds other documents.
func TestClausesOfAllDialects(t *testing.T) {
	x := newTestIndex(t, boats)
	for dialect := range MaxDialect + 1 {
		checkExamples(t, x, Options{Dialect: dialect, Verbatim: true}, []example{
			{`*`, `all`},
			{` ( (*) ) `, `all`},
			{``, `none`},
			{` ,. `, `none`},
			{`Red ÄRGER snake_case 12ab`, `and(red ärger snake_case 12ab)`},
			{`red, green!blue/x@ \y`, `and(red green blue x y)`},
			{`e\-mail x\ y \\`, `and("e-mail" "x y" "\\")`},
			{`e-mail`, `and(e not(mail))`},
			{`x -5 3.14`, `and(x "-5" "3.14")`},
			{`x -info`, `and(x not(info))`},
			{`x|y|(z|u)`, `or(x y z u)`},
			{`x (y (z u))`, `and(x y z u)`},
			{`--x`, `x`},
			{`~x ~y`, `and(optional(x) optional(y))`},
			{`the`, `none`},
			{`x (THE | -a | ~an) (of | y)`, `and(x y)`},
			{`Sail* *BOAT *oa* x* the* 12*`, `and(sail* *boat *oa* x* the* 12*)`},
			{`*x\* \**`, `and(*"x*" "*"*)`},
			{`%Bot% %%bot%%%%%the%%%`, `and(%bot% %%bot%% %%%the%%%)`},
			{`"Red"`, `red`},
			{`"The war of the e\-Worlds, \"2\"."`, `and/slop=0/inorder(war "e-worlds" "\"2\"")`},
			{`"x y" z`, `and(and/slop=0/inorder(x y) z)`},
			{`@body:""`, `body:""`},
			{`@title:(x|"y z")`, `or(title:x and/slop=0/inorder(title:y title:z))`},
			{`@body|title|body:x`, `x`},
			{`@title : -x`, `not(title:x)`},
			{`(@hidden:x) | @unlisted:{x}`, `or(none none)`},
			{
				`@tag:{ Red | New   York|to be|a\ \|b|"X, y"|-1.5|inf }`,
				`or(tag:red tag:"new york" tag:"to be" tag:"a |b" tag:"x, y" tag:"-1.5" tag:inf)`,
			},
			{`@code:{Ab|Cd*|*Ef|*G\-h*|"I j"*|""}`, `or(code:Ab code:Cd* code:*Ef code:*"G-h"* code:"I j"* code:"")`},
			{`@n:[-1.5 +2e+3]`, `n:[-1.5 2000]`},
			{`@n:[.5,5.]`, `n:[0.5 5]`},
			{`@n:[-inf +INF]`, `n:[-Inf +Inf]`},
			{`@n:[(1 (2]`, `n:[1.0000000000000002 1.9999999999999998]`},
			{`@n:[(- 1 1e999]`, `n:[-0.9999999999999999 +Inf]`},
			{`@n:[2 1] | @n:[(1 1] | @n:[(inf inf] | @n:[(1 (1.0000000000000002]`, `or(none none none none)`},
			{`@home:[-3.5 40 2 km] @home:[0 0 1 MI]`, `and(home:circle(-3.5 40 2000m) home:circle(0 0 1609.34m))`},
			{`@meta\.topic:{x} @meta.year:[1 2]`, `and(meta.topic:x meta.year:[1 2])`},
			{`x y* => { $weight: 2.5; }`, `and(x y*^2.5)`},
			{`(x y)=>{$SLOP:1;$inorder:true;$phonetic:false} z`, `and(and/slop=1/inorder(x y) z)`},
			{`(x|y)=>{$weight:0} | z`, `or(or(x y)^0 z)`},
			{`"x y"=>{$slop:3;$weight:2}`, `and/slop=0/inorder(x y)^2`},
			{`@tag:{x|y}=>{$weight:3} the=>{$weight:2} z=>{}`, `and(or(tag:x tag:y)^3 z)`},
		})
	}
}

// Applications rely on the precedence of their dialect, and on its treatment of unknown fields.
func TestDifferencesOfTheDialects(t *testing.T) {
	x := newTestIndex(t, boats)
	for _, c := range []struct{ query, first, second string }{
		{`x y | "z" u`, `and(or(and(x y) z) u)`, `or(and(x y) and(z u))`},
		{`x "y" | z`, `and(x or(y z))`, `or(and(x y) z)`},
		{`x | y z`, `or(x and(y z))`, `or(x and(y z))`},
		{`@tag:{x} @n:[1 2] | @tag:{y}`, `and(tag:x or(n:[1 2] tag:y))`, `or(and(tag:x n:[1 2]) tag:y)`},
		{`-x y`, `not(and(x y))`, `and(not(x) y)`},
		{`-x | y`, `not(or(x y))`, `or(not(x) y)`},
		{`-@tag:{x} @n:[1 2]`, `not(and(tag:x n:[1 2]))`, `and(not(tag:x) n:[1 2])`},
		{`-x -y "z"`, `and(not(x) not(y) z)`, `and(not(x) not(y) z)`},
		{`-x y*`, `not(and(x y*))`, `not(and(x y*))`},
		{`~x -y`, `optional(and(x not(y)))`, `and(optional(x) not(y))`},
		{`@title:x y`, `and(title:x title:y)`, `and(title:x y)`},
		{`@title:x y*`, `and(title:x y*)`, `and(title:x title:y*)`},
		{`@title:x 1 2`, `and(title:x title:1 2)`, `and(title:x title:1 title:2)`},
		{`@title:x of y`, `and(title:x y)`, `and(title:x y)`},
		{`@title:x | y`, `or(title:x title:y)`, `or(title:x y)`},
		{`@title:x | @body:y`, `or(title:x none)`, `or(title:x body:y)`},
		{`@title:x @body:y`, `and(title:x body:y)`, `and(title:x body:y)`},
		{`x y=>{$weight:2}`, `and(x y)^2`, `and(x y^2)`},
		{`'x y'`, `and(x y)`, `and/slop=0/inorder(x y)`},
		{`don't`, `and(don t)`, `and(don t)`},
		{`+5 .5`, `and(5 5)`, `and("+5" ".5")`},
		{`x "of the"`, `Syntax error at offset 2 near "of the"`, `and(x none)`},
		{`x @nope:y`, `and(x none)`, `Unknown field at offset 2 near nope`},
		{`x @nope:{y} @nope:[1 2] -@nope:[1 2 3 m]`, `x`, `Unknown field at offset 2 near nope`},
		{`@title|nope:x`, `title:x`, `Unknown field at offset 7 near nope`},
		{`@tag|title:x`, `title:x`, `Expected a TEXT field at offset 0 near tag`},
		{`@tag:x`, `none`, `Expected a TEXT field at offset 0 near tag`},
		{`@title:{x}`, `none`, `Expected a TAG field at offset 0 near title`},
		{`@tag:[1 2]`, `none`, `Expected a NUMERIC field at offset 0 near tag`},
		{`@n:[1 2 3 m]`, `none`, `Expected a GEO field at offset 0 near n`},
		{`@title:(x @n:[1 2])`, `and(title:x n:[1 2])`, `Syntax error at offset 10 near n`},
	} {
		for i, want := range []string{c.first, c.second} {
			got, _, _ := strings.Cut(describe(t, x, c.query, Options{Dialect: i + 1, Verbatim: true}), ": ")
			if got != want {
				t.Errorf("dialect %d: %s\n got %s\nwant %s", i+1, c.query, got, want)
			}
		}
	}
}

// Parameters and vectors work in dialect 2. A client that forgets DIALECT 2 gets an error, as from Redis.
func TestClausesOfDialect2(t *testing.T) {
	x := newTestIndex(t, boats)
	examples := []example{
		{`$word $two $stop $escaped`, `and(boats "new york" the "a-b")`},
		{`$word* *$word *$word* %$word% "$word"`, `and(boats* *boats *boats* %boats% word)`},
		{`@code:{$two|$word*|$empty|$word 2}`, `or(code:"New York" code:Boats* code:"" code:"Boats 2")`},
		{`@n:[$low ($five] @n:[-$five +$five] @n:[$open 6]`, `and(n:[-Inf 4.999999999999999] n:[-5 5] n:[5.000000000000001 6])`},
		{`@home:[$five -$five $five $unit]`, `home:circle(5 -5 5000m)`},
		{`x=>{$weight:$five}`, `x^5`},
		{`@n:[7]`, `n:[7 7]`},
		{`@n==1 @n != $five @n>=-2 @n <= 3`, `and(n:[1 1] not(n:[5 5]) n:[-2 +Inf] n:[-Inf 3])`},
		{`@n>1 | @n<1`, `or(n:[1.0000000000000002 +Inf] n:[-Inf 0.9999999999999999])`},
		{`ismissing(@code) | -IsMissing( @code ) ismissing`, `or(code:missing() and(not(code:missing()) ismissing))`},
		{`*=>[KNN 0 @bytes $small]`, `all nearest(0 bytes [1 -1] as __bytes_score)`},
		{`(the)=>[knn $K @v $vector as $name]`, `all nearest(3 v [1 2] as Dist)`},
		{`x=>[KNN 1 @v $vector]=>{$EF_RUNTIME:$EF; $yield_distance_as:d; $weight:2}`, `x nearest(1 v [1 2] as d)`},
		{`@v:[vector_range 0 $vector] | x`, `or(v:within(0 [1 2]) x)`},
	}
	checkExamples(t, x, Options{Dialect: 2, Verbatim: true}, examples)
	for _, e := range examples {
		if got := describe(t, x, e.query, Options{}); !strings.HasPrefix(got, "Syntax error at offset") {
			t.Errorf("dialect 1: %s: %s, want a syntax error", e.query, got)
		}
	}
}

// These are the forms in which the libraries write their queries, each in its default dialect.
func TestQueriesOfLibraries(t *testing.T) {
	x := newTestIndex(t, boats)
	checkExamples(t, x, Options{Dialect: 1}, []example{
		// Redis OM for node
		{
			`( ( (@tag:{Sea\ Otter\?}) (-@code:{A|B\.2}) ) | (@n:[(10 +inf]) )`,
			`or(and(tag:"sea otter?" not(or(code:A code:"B.2"))) n:[10.000000000000002 +Inf])`,
		},
		{
			`( (@title:'fast boats') (-@body:"it\'s the end") )`,
			`and(title:fast+fast title:boats+boat not(and/slop=0/inorder(body:"it's" body:end)))`,
		},
		{`( (@title:%%bot%%) (@title:'sai*') )`, `and(title:%%bot%% title:sai*)`},
		{`( (@home:[-70.9 41.6 5 ft]) (@tag:{true}) )`, `and(home:circle(-70.9 41.6 1.524m) tag:true)`},
		// Redis OM for Python
		{
			`((@tag:{ann\@sea\.org})| (-(@n:[1e+16 1e+16]))) -((@tag:{*org}))`,
			`and(or(tag:"ann@sea.org" not(n:[1e+16 1e+16])) not(tag:*org))`,
		},
		{`(@n:[1 1])|(@n:[2 2])`, `or(n:[1 1] n:[2 2])`},
		{`@tag:{x}@tag:{y}`, `and(tag:x tag:y)`},
		// LangGraph
		{`(@tag:{1f0a\-6b}) (@code:{__empty__}) (@n:[-1 -1]) (@user\-id:{7})`, `and(tag:"1f0a-6b" code:__empty__ n:[-1 -1])`},
		{
			`(@title:(users a 17 9e1b memories)) (@code:{k\:1})`,
			`and(title:users+user title:17 title:9e1b+9e1b title:memories+memori code:"k:1")`,
		},
		{`(*) (@code:{__EMPTY_STRING__})`, `and(all code:__EMPTY_STRING__)`},
	})
	checkExamples(t, x, Options{Dialect: 2}, []example{
		// Redis OM for Python
		{`((@tag:{x}) (@n:[1 2]))=>[KNN $K @v $knn_ref_vector AS _v_score]`, `and(tag:x n:[1 2]) nearest(3 v [1 2] as _v_score)`},
		// LangGraph
		{`(@title:u*)=>[KNN 10 @v $BLOB]`, `title:u* nearest(10 v [1 2] as __v_score)`},
		{`(*)=>[KNN 10 @v $BLOB]`, `all nearest(10 v [1 2] as __v_score)`},
		// LangChain
		{`* => [KNN 4 @v $vector AS vector_score]`, `all nearest(4 v [1 2] as vector_score)`},
		{
			`@body:(red boats|e\-mail) => [KNN 4 @v $vector AS s]`,
			`or(and(body:red+red body:boats+boat) body:"e-mail"+"e-mail") nearest(4 v [1 2] as s)`,
		},
		{
			`@meta.topic:({sail}|{row\ boat}) @meta.year:[1990 +inf] => [KNN 4 @v $vector AS s]`,
			`and(or(meta.topic:sail meta.topic:"row boat") meta.year:[1990 +Inf]) nearest(4 v [1 2] as s)`,
		},
		// RedisVL: filters, VectorQuery, the range of SemanticCache, TextQuery, AggregateHybridQuery and MultiVectorQuery
		{
			`((@title:("Sea Otter") (-@body:"x")) | ((-@tag:{a\/b|c}) ismissing(@code)))`,
			`or(and(and/slop=0/inorder(title:sea title:otter) not(body:x)) and(not(or(tag:"a/b" tag:c)) code:missing()))`,
		},
		{
			`@tag:{x}=>[KNN 2 @v $vector HYBRID_POLICY BATCHES BATCH_SIZE 50 EF_RUNTIME $EF AS vector_distance]`,
			`tag:x nearest(2 v [1 2] as vector_distance)`,
		},
		{
			`(@v:[VECTOR_RANGE $distance_threshold $vector]=>{$YIELD_DISTANCE_AS: vector_distance; $EPSILON: 0.01} @tag:{key\-1})`,
			`and(v:within(0.2 [1 2] as vector_distance) tag:"key-1")`,
		},
		{
			`(@title:(boats=>{$weight:2.0} | a | sea) => { $weight: 3.0 } | @body:(boats)) AND @n:[1 2]`,
			`and(or(or(title:boats+boat^2 title:sea+sea)^3 body:boats+boat) n:[1 2])`,
		},
		{
			`(~@body:(boats | sea) AND @tag:{x})=>[KNN 10 @v $vector AS vector_distance]`,
			`and(optional(or(body:boats+boat body:sea+sea)) tag:x) nearest(10 v [1 2] as vector_distance)`,
		},
		{
			`(@v:[VECTOR_RANGE 2.0 $vector]=>{$YIELD_DISTANCE_AS: d0} AND @bytes:[VECTOR_RANGE 1 $small]=>{$YIELD_DISTANCE_AS: d1}) AND (*)`,
			`and(v:within(2 [1 2] as d0) bytes:within(1 [1 -1] as d1) all)`,
		},
	})
}

// Stems and stop words follow the index, its fields and the options of the command.
func TestStemsAndStopWords(t *testing.T) {
	x := newTestIndex(t, "LANGUAGE german STOPWORDS 1 Der SCHEMA a TEXT b TEXT NOSTEM")
	checkExamples(t, x, Options{Dialect: 2}, []example{
		{`der Häuser the`, `and(a,b:häuser+haus a,b:the+the)`},
		{`@b:häuser "häuser" häuser* 12`, `and(b:häuser a,b:häuser a,b:häuser* a,b:12)`},
	})
	checkExamples(t, x, Options{Dialect: 2, Language: "English"}, []example{{`@a:$word`, `a:boats+boat`}})
	checkExamples(t, newTestIndex(t, "SCHEMA tag TAG"), Options{Dialect: 2}, []example{{`x "y z"`, `and(none and(none none))`}})
}

// SLOP and INORDER apply to the words of a query, and neither to its filters nor within its phrases.
func TestSlopAndOrder(t *testing.T) {
	x := newTestIndex(t, boats)
	checkExamples(t, x, Options{Dialect: 2, Verbatim: true, Slop: new(2)}, []example{
		{`x of (y|z*) "u w"`, `and/slop=2(x or(y z*) and/slop=0/inorder(u w))`},
		{`x @tag:{t} (y -z) ~u (w|@n:[1])`, `and(and/slop=2(x y) tag:t not(z) optional(u) or(w n:[1 1]))`},
		{`x @tag:{t}`, `and(x tag:t)`},
		{`(x y)=>{$slop:0} | (x y)=>{$slop:-1}`, `or(and/slop=0(x y) and/slop=2(x y))`},
		{`(x y @n:[1])=>{$weight:2}`, `and(and/slop=2(x y) n:[1 1])^2`},
	})
	checkExamples(t, x, Options{Verbatim: true, Slop: new(-5), InOrder: true}, []example{{`x (y z)`, `and/inorder(x y z)`}})
}

// FILTER and GEOFILTER must narrow a search like the same clauses in its query.
func TestFilters(t *testing.T) {
	x := newTestIndex(t, boats)
	for _, c := range []struct {
		dialect      int
		query, words string
		want         string
	}{
		{1, `@tag:{x}`, "n (1 +inf", `and(tag:x n:[1.0000000000000002 +Inf])`},
		{1, `@title:(x y)`, "home 1 2 3 km", `and(title:x title:y home:circle(1 2 3000m))`},
		{1, `@title:"x y"`, "n 1 1", `and(and/slop=0/inorder(title:x title:y) n:[1 1])`},
		{2, `*=>[KNN 1 @v $vector AS d]`, "n -inf 0", `and(all n:[-Inf 0]) nearest(1 v [1 2] as d)`},
		{2, `*`, "n 2 1", `and(all none)`},
		{1, `*`, "nope 1 2", `and(all none)`},
		{1, `*`, "tag 1 2", `and(all none)`},
		{2, `*`, "nope 1 2", `Unknown Field 'nope'`},
		{2, `*`, "n 1 2 3 m", `Field 'n' is not a GEO field`},
		{1, `*`, "n x 2", `Bad lower range: x`},
		{1, `*`, "n 1 nan", `Bad upper range: nan`},
		{1, `*`, "home 1 x 3 m", "Bad arguments for GEOFILTER: `x` is no number"},
		{1, `*`, "home 1 2 3 yd", `Invalid GeoFilter unit; use m, km, mi or ft`},
	} {
		q, err := Parse(c.query, x, Options{Dialect: c.dialect, Verbatim: true, Params: params})
		if err != nil {
			t.Fatal(err)
		}
		if w := strings.Fields(c.words); len(w) == 3 {
			err = q.AddFilter(w[0], w[1], w[2])
		} else {
			err = q.AddGeoFilter(w[0], w[1], w[2], w[3], w[4])
		}
		checkQuery(t, x, q)
		got := q.String()
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s with %s:\n got %s\nwant %s", c.query, c.words, got, c.want)
		}
	}
}
