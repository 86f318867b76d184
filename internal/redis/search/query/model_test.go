package query

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/text"
)

// checkQuery checks all that the comments of Query and Node promise to the evaluation.
func checkQuery(t *testing.T, x *schema.Index, q *Query) {
	t.Helper()
	var distances []string
	isVector := func(field int, vector []float64, distance string) bool {
		if distance != "" {
			distances = append(distances, distance)
		}
		return x.Fields[field].Type == schema.Vector && len(vector) == x.Fields[field].Vector.Dimensions &&
			!slices.ContainsFunc(vector, func(f float64) bool { return !(math.Abs(f) <= math.MaxFloat64) })
	}
	var check func(n *Node, inPositional bool)
	check = func(n *Node, inPositional bool) {
		all := func(want schema.Type) bool {
			return len(n.Fields) > 0 && (want == schema.Text || len(n.Fields) == 1) && slices.IsSorted(n.Fields) &&
				!slices.ContainsFunc(n.Fields, func(i int) bool { return x.Fields[i].Type != want || x.Fields[i].NoIndex })
		}
		var ok bool
		switch n.Kind {
		case None, All:
			ok = len(n.Children) == 0 && len(n.Fields) == 0
		case And, Or:
			ok = len(n.Children) > 1
		case Not, Optional:
			ok = len(n.Children) == 1
		case Word:
			ok = all(schema.Text) || all(schema.Tag) && n.Stem == ""
		case Prefix, Suffix, Infix:
			ok = n.Text != "" && (all(schema.Text) || all(schema.Tag))
		case Fuzzy:
			ok = all(schema.Text) && n.Edits >= 1 && n.Edits <= text.MaxEdits
		case Range:
			ok = all(schema.Numeric) && n.Min <= n.Max
		case Circle:
			ok = all(schema.Geo) && n.Centre.Valid() && n.Radius > 0
		case Missing:
			ok = len(n.Fields) == 1 && x.Fields[n.Fields[0]].IndexMissing
		case VectorRange:
			ok = all(schema.Vector) && isVector(n.Fields[0], n.Vector, n.Distance) && n.Radius >= 0
		}
		if inPositional && n.Kind != And && n.Kind != Or {
			ok = ok && all(schema.Text) && n.Kind != Missing
		}
		if !ok || !(n.Weight >= 0 && n.Weight <= MaxWeight) || n.Kind != And && (n.Slop != -1 || n.InOrder) {
			t.Fatalf("%s has the invalid node %+v", q, *n)
		}
		for _, child := range n.Children {
			check(child, inPositional || n.Positional())
		}
	}
	check(q.Filter, false)
	if n := q.Nearest; n != nil && (n.K < 0 || n.Distance == "" || !isVector(n.Field, n.Vector, n.Distance)) {
		t.Fatalf("%s has an invalid KNN clause", q)
	}
	if !slices.Equal(distances, q.Distances) {
		t.Fatalf("%s lists the distances %q", q, q.Distances)
	}
}

var errorForm = regexp.MustCompile(`(?s)^[A-Z'].{0,200} at offset \d+.{0,400}$`)

// checkAnyQuery checks that a text gives a valid tree, or a short error with a position.
func checkAnyQuery(t *testing.T, x *schema.Index, query string, o Options) (valid bool) {
	t.Helper()
	o.Params = params
	q, err := Parse(query, x, o)
	if err != nil {
		if !errorForm.MatchString(err.Error()) {
			t.Fatalf("%q: the error is %q", query, err)
		}
		return false
	}
	checkQuery(t, x, q)
	return true
}

// No query may crash a node, in the parser or later through an invalid tree.
func FuzzParse(f *testing.F) {
	x := newTestIndex(f, boats)
	f.Add(`(@title|body:(x* "y z") -@tag:{a\ b|*c}) ~%w% @n:[(1 +inf]=>{$weight:2}`, false)
	f.Add(`(@home:[1 2 3 km] | @n>=$five ismissing(@code))=>[KNN $K @v $vector AS d]`, true)
	f.Fuzz(func(t *testing.T, query string, inOrder bool) {
		checkAnyQuery(t, x, query, Options{Dialect: 1, InOrder: inOrder})
		checkAnyQuery(t, x, query, Options{Dialect: 2, InOrder: inOrder})
	})
}

func pick(choices ...string) string { return choices[seed.Rand.IntN(len(choices))] }

// This is FuzzParse with whole tokens, which lead further into the grammar than random bytes.
func TestRandomTokens(t *testing.T) {
	x, valid := newTestIndex(t, boats), 0
	pieces := strings.Fields(`x the y* *z "u,v" "" 1 -2.5 $word $empty $five % %w% ( ( ) ) | | - ~ * { } [ ] : ' \ => km @title: @body|title:
		@hidden: @nope: @tag: @code: @n: @v: @n> {a|b*} {""} [1,2] [2,1] [1,2,3,m] @tag:{x} @nope:{x} @n!=1 ismissing(@code)
		[VECTOR_RANGE,1,$vector] @v:[VECTOR_RANGE,1,$vector] =>{$weight:2} =>{$slop:1} =>{$yield_distance_as:d} =>[KNN,1,@v$vector]`)
	rounds := short.Choose(100000, 20000)
	for i := range rounds {
		query := ""
		for range 1 + seed.Rand.IntN(7) {
			query += pick(pieces...) + pick(" ", " ", "")
		}
		if checkAnyQuery(t, x, query, Options{Dialect: 1 + i%2, InOrder: i%3 == 0}) {
			valid++
		}
	}
	if valid < rounds/20 {
		t.Errorf("only %d of %d queries are valid", valid, rounds)
	}
}

// The documents of the following test are the 64 sets of six tags, so the result of a query is a mask.
const tagNames = "abcdef"

func documentsWith(tag string) (mask uint64) {
	for document := range 64 {
		mask |= uint64(document>>strings.Index(tagNames, tag)&1) << document
	}
	return mask
}

func evaluate(n *Node) (mask uint64) {
	switch n.Kind {
	case Word:
		return documentsWith(n.Text)
	case Not:
		return ^evaluate(n.Children[0])
	case Optional:
		return math.MaxUint64
	case And:
		mask = math.MaxUint64
	}
	for _, child := range n.Children {
		if n.Kind == And {
			mask &= evaluate(child)
		} else {
			mask |= evaluate(child)
		}
	}
	return mask
}

// randomFormula returns a query in parentheses, and its result.
func randomFormula(depth int) (string, uint64) {
	if depth == 0 {
		a, b := pick(strings.Split(tagNames, "")...), pick(strings.Split(tagNames, "")...)
		return "(@tag:{" + a + "|" + b + "})", documentsWith(a) | documentsWith(b)
	}
	left, l := randomFormula(seed.Rand.IntN(depth))
	right, r := randomFormula(depth - 1)
	switch pick("and", "or", "not", "optional", "weight") {
	case "and":
		return "(" + left + pick("", " ", " AND ") + right + ")", l & r
	case "or":
		return "(" + left + pick("|", " | the | ") + right + ")", l | r
	case "not":
		return "(-" + right + ")", ^r
	case "optional":
		return "(" + left + " ~" + right + ")", l
	}
	return "(" + right + "=>{$weight:2})", r
}

// Merging groups and dropping stop words or double negations must not change which documents a query finds.
func TestTreesMeanWhatTheirQueriesSay(t *testing.T) {
	x := newTestIndex(t, boats)
	for i := range short.Choose(5000, 1000) {
		query, want := randomFormula(5)
		q, err := Parse(query, x, Options{Dialect: 1 + i%2, InOrder: i%3 == 0})
		if err != nil {
			t.Fatalf("%s: %v", query, err)
		}
		if got := evaluate(q.Filter); got != want {
			t.Fatalf("%s is parsed as %s, which finds %x instead of %x", query, q, got, want)
		}
	}
}
