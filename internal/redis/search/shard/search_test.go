package shard

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
)

// Users would get other rankings than from Redis. The expected scores are calculated by hand from its formula.
func TestScores(t *testing.T) {
	x := newIndex(t, "SCHEMA title TEXT WEIGHT 2 body TEXT kind TAG n NUMERIC")
	view := fill(x, []*Document{
		newDocument("short", textValues("boat"), textValues("the boat"), textValues("a"), numberValues(1)),
		newDocument("long", textValues("red car"), textValues("boats and cars"), textValues("a"), numberValues(2)),
		newDocument("other", Values{}, textValues("x y z"), textValues("b"), numberValues(3)),
	}).View()
	// The lengths are 3, 6 and 3, and their average is 4.
	ofOne, ofTwo := math.Log(1+2.5/1.5), math.Log(1+1.5/2.5)
	inShort := func(f float64) float64 { return f * 2.2 / (f + 1.2*(0.25+0.75*3/4)) }
	inLong := func(f float64) float64 { return f * 2.2 / (f + 1.2*(0.25+0.75*6/4)) }
	for _, c := range []struct {
		query       string
		scoring     Scoring
		short, long float64
	}{
		{"boat", Relevant, ofOne * inShort(3), ofOne * inLong(1)},
		{"@body:boat=>{$weight:0.5}", Relevant, 0.5 * ofOne * inShort(3), 0.5 * ofOne * inLong(1)},
		{"boa*", Relevant, ofTwo * inShort(3), ofTwo * inLong(1)},
		{"@n:[1 2] ~red", Relevant, 0, ofOne * inLong(2)},
		{"@kind:{a}", Incidental, ofTwo * inShort(1), ofTwo * inLong(1)},
		{"@kind:{a|c}", Relevant, ofTwo * inShort(1), ofTwo * inLong(1)},
		{"*", Incidental, inShort(1), inLong(1)},
		{"@n:[1 2] -x", Zero, 0, 0},
	} {
		q := parse(t, x, c.query, nil)
		m := view.Search(&testHost{}, 0).Match(q)
		m.Score(BM25, nil)
		if short, long := m.ScoreOf(0), m.ScoreOf(1); math.Abs(short-c.short) > 1e-12 || math.Abs(long-c.long) > 1e-12 {
			t.Errorf("%s: got %v and %v, want %v and %v", c.query, short, long, c.short, c.long)
		}
		if got := ScoringOf(x, q); got != c.scoring {
			t.Errorf("%s: the scoring is %d, want %d", c.query, got, c.scoring)
		}
	}
}

// A phrase would be found across the border of two fields or two elements of an array, or be missed far into a long text.
func TestPositions(t *testing.T) {
	x := newIndex(t, "SCHEMA a TEXT b TEXT")
	view := fill(x, []*Document{
		newDocument("adjacent", textValues("war of the worlds"), Values{}),
		newDocument("reversed", textValues("worlds x war"), Values{}),
		newDocument("fields", textValues("war"), textValues("worlds")),
		newDocument("elements", textValues("war", "worlds"), Values{}),
		newDocument("late", Values{}, textValues(strings.Repeat("war x x ", 30_000)+"war worlds")),
	}).View()
	for query, want := range map[string]string{
		`"war worlds"`:    "adjacent late",
		`@a:"war worlds"`: "adjacent",
		`(("worlds war"|(x y)|x) war)=>{$slop:0}`:    "late reversed",
		`(("x x war"|"x worlds") worlds)=>{$slop:0}`: "late",
		`"war war"`:                            "",
		"(war worlds)=>{$slop:1}":              "adjacent late reversed",
		"(war worlds)=>{$slop:98}":             "adjacent late reversed",
		"(war worlds)=>{$slop:99}":             "adjacent elements late reversed",
		"(war worlds)=>{$slop:2000000000}":     "adjacent elements late reversed",
		"(war worlds)=>{$inorder:true}":        "adjacent elements fields late",
		"(wor* x)=>{$slop:0;$inorder:true}":    "reversed",
		"(x (war|y))=>{$slop:0;$inorder:true}": "late reversed",
	} {
		if got := found(t, view, query, 0); got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
}

// A prefix would silently miss documents, as it does in Redis beyond 200 words.
func TestAllWordsOfAPartTakePart(t *testing.T) {
	x := newIndex(t, "SCHEMA text TEXT id TAG")
	s := New(x)
	for i := range 5000 {
		id := textValues(fmt.Sprintf("ab%dyz", i))
		s.Put(newDocument(fmt.Sprint(i), id, id))
	}
	for _, query := range []string{"ab*", "*yz", "*y*", "@id:{ab*}", "@id:{*yz}"} {
		if n := len(strings.Fields(found(t, s.View(), query, 0))); n != 5000 {
			t.Errorf("%s finds %d documents", query, n)
		}
	}
}

// One query could take a node's memory, or keep its goroutine without a report of its time.
func TestLargeQueriesHoldFewSets(t *testing.T) {
	x := newIndex(t, "SCHEMA id TAG")
	s := New(x)
	const n = 1 << 17
	for i := range n {
		s.Put(newDocument(fmt.Sprint(i), textValues(fmt.Sprint("t", i%4096))))
	}
	deep := "@id:{t0}"
	for i := range 120 {
		deep = fmt.Sprintf("(@id:{t%d} | (-@id:{t%d} (%s)))", 2*i+1, 2*i+2, deep)
	}
	var wide []string
	for i := range 121 {
		wide = append(wide, fmt.Sprintf("(@id:{t%d} -@id:{x})", i))
	}
	for _, query := range []string{deep, strings.Join(wide, "|")} {
		host := &testHost{}
		m := s.View().Search(host, 0).Match(parse(t, x, query, nil))
		m.Score(BM25, nil)
		best := m.Best(math.MaxInt, byScore(m))
		if len(best) != 121*n/4096 || host.peak > 100*len(best)+20*n/8 || host.longest > 50_000 || host.spent < 100_000 {
			t.Errorf("%.40s: %d documents, with %+v", query, len(best), *host)
		}
	}
}

// A search that is restarted in a slower class would block the indexing of its tablet for ever.
func TestAnEndedSearchHoldsNoLock(t *testing.T) {
	x := newIndex(t, passagesDefinition)
	s := fill(x, passages(300))
	q := parse(t, x, `"w0x w1x" | w1* | %w22x% | @kind:{kind1|k*}`, nil)
	ends := func(limit int) (ended bool) {
		defer func() { ended = recover() != nil }()
		m := s.View().Search(&testHost{limit: limit}, 0).Match(q)
		m.Score(BM25, nil)
		m.Best(10, byScore(m))
		return false
	}
	limit := 1
	for ; ends(limit); limit += reportTime {
		for _, d := range []*dictionary{s.words, s.fields[1].tags} {
			if !d.mu.TryLock() {
				t.Fatalf("a lock is held after %d ns", limit)
			}
			d.mu.Unlock()
		}
	}
	if limit < 10*reportTime {
		t.Errorf("the search reports only %d ns", limit)
	}
}

// A search within a radius that is sorted by the distance would read every vector, or lose documents that have no distance.
func TestDropDistant(t *testing.T) {
	x := newIndex(t, "SCHEMA kind TAG v VECTOR HNSW 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2")
	host, s := &testHost{documents: map[Place]*Document{}}, New(x)
	for i := range 100 {
		d := newDocument(fmt.Sprintf("%02d", 99-i), textValues("all"), numberValues(float64(i)))
		host.documents[d.Place] = d
		s.Put(d)
	}
	for _, c := range []struct {
		query string
		want  []string
		reads int
	}{
		{"@v:[VECTOR_RANGE 6400 $v]=>{$yield_distance_as:d}", []string{"99", "98", "97"}, 12},
		{"@kind:{all} | @v:[VECTOR_RANGE 1 $v]=>{$yield_distance_as:d}", []string{"99", "98", "00"}, 120},
	} {
		host.vectors = 0
		search := s.View().Search(host, 0)
		m := search.Match(parse(t, x, c.query, map[string]string{"v": "\x00"}))
		m.DropDistant("d", 3)
		var got []string
		for _, document := range m.Best(3, Order{By: []SortValue{{Of: func(document uint32) Value { return m.Distance("d", document) }}}}) {
			got = append(got, string(search.Key(document)))
		}
		if !slices.Equal(got, c.want) || host.vectors > c.reads {
			t.Errorf("%s: got %v after %d reads, want %v after %d", c.query, got, host.vectors, c.want, c.reads)
		}
	}
}

// Missing values would not be last, or the merge of several tablets would have another order than each of them.
func TestCompare(t *testing.T) {
	ascending := []Value{{Kind: Null}, NumberValue(math.Inf(-1)), NumberValue(2), NumberValue(10), TextValue(nil), TextValue([]byte("a"))}
	for i, a := range ascending {
		for _, descending := range []bool{false, true} {
			if Compare(&a, &Value{}, descending) >= 0 || Compare(&Value{}, &a, descending) <= 0 || Compare(&a, &a, descending) != 0 {
				t.Errorf("%v is not before a missing value, or differs from itself", a)
			}
			for _, b := range ascending[i+1:] {
				if got := Compare(&a, &b, descending); got == 0 || got > 0 != descending {
					t.Errorf("Compare(%v, %v, %v) is %d", a, b, descending, got)
				}
			}
		}
	}
}
