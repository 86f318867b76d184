package shard

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/geo"
	"github.com/quorddb/quord/internal/redis/search/query"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

const modelDefinition = "SCORE 0.5 SCHEMA tags TAG INDEXMISSING title TEXT WEIGHT 10 SORTABLE body TEXT INDEXEMPTY code TEXT NOSTEM " +
	"n NUMERIC INDEXMISSING place GEO v VECTOR FLAT 6 TYPE INT8 DIM 3 DISTANCE_METRIC L2"

// The positions of some fields of the modelDefinition.
const titleField, numberField, vectorField = 1, 4, 6

var (
	modelWords = strings.Fields("run runs running runner boat boats the red blue green rune")
	modelTags  = strings.Fields("a ab b ba c")
)

// generator draws documents and queries from few words, so that most queries match some.
type generator struct{ *rand.Rand }

func (g generator) of(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g generator) joined(n int, separator string, draw func() string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = draw()
	}
	return strings.Join(parts, separator)
}

func (g generator) word() string { return g.of(modelWords...) }

func (g generator) tag() string { return g.of(modelTags...) }

func (g generator) place() Place {
	n := g.IntN(90)
	return Place{fmt.Sprint("key", n), uint16(n % 7)}
}

func (g generator) document() *Document {
	d := &Document{Place: g.place(), Fields: make([]Values, 7)}
	if g.IntN(6) == 0 {
		d.ExpireAt = 1 + g.Int64N(10)
	}
	if g.IntN(12) == 0 {
		d.FieldsExpireAt = 1 + g.Int64N(10)
	}
	if g.IntN(15) == 0 {
		d.Failure, d.Fields = "the fault of "+d.Key, nil
	}
	for i := range d.Fields {
		v := &d.Fields[i]
		if v.Present = g.IntN(5) > 0; !v.Present {
			continue
		}
		for range g.IntN(2) + g.IntN(2) {
			switch i {
			case 0:
				v.Texts = append(v.Texts, []byte(g.joined(g.IntN(4), ",", g.tag)))
			case 1, 2, 3:
				v.Texts = append(v.Texts, []byte(g.joined(g.IntN(6), " ", g.word)))
			case numberField:
				v.Numbers = append(v.Numbers, float64(g.IntN(10)))
			case 5:
				v.Points = append(v.Points, geo.Point{Longitude: g.Float64(), Latitude: g.Float64()})
			}
		}
		if i == vectorField {
			v.Numbers = []float64{float64(g.IntN(4)), float64(g.IntN(4)), float64(g.IntN(4))}
		}
	}
	return d
}

func (g generator) words(depth int) string {
	inner := func() string { return g.words(depth - 1) }
	switch n := g.IntN(10); {
	case n < 4 || depth == 0:
		return g.of(g.word(), g.word(), g.word(), "ru*", "*s", "*un*", "%rum%", "%%bolt%%")
	case n < 6:
		return `"` + g.joined(2+g.IntN(2), " ", g.word) + ` red"`
	case n < 7:
		return "(" + g.joined(2, "|", inner) + ")"
	}
	attributes := g.of("$slop:0", "$slop:1", "$slop:2;$inorder:true", "$inorder:true", "$slop:101", "$weight:3")
	return "((" + g.joined(2+g.IntN(2), " ", inner) + ")=>{" + attributes + "})"
}

func (g generator) filter(depth int) string {
	inner := func() string { return g.filter(depth - 1) }
	switch n := g.IntN(10); {
	case n < 2 || n < 5 && depth == 0:
		return g.of("", "", "@title:", "@code:", "@body|code:") + "(" + g.words(2) + ")"
	case n < 4 || depth == 0:
		return g.of("@tags:{"+g.joined(1+g.IntN(2), "|", g.tag)+"}", "@tags:{a*}", "@tags:{*a}", fmt.Sprintf("@n:[%d (%d]", g.IntN(5), g.IntN(11)),
			"@place:[0.5 0.5 40 km]", "ismissing(@tags)", "ismissing(@n)", `@body:""`, "@v:[VECTOR_RANGE 4 $v]", "(*)")
	case n < 5:
		return g.of("-", "~") + "(" + inner() + ")"
	case n < 6:
		return "((" + inner() + ")=>{$weight:0.3})"
	}
	return "(" + g.joined(2+g.IntN(2), g.of(" ", "|"), inner) + ")"
}

// state is a set of documents, and views that together have them.
type state struct {
	documents map[Place]*Document
	views     []*View
}

// model holds documents in shards, each of which has some slots.
type model struct {
	generator
	index     *schema.Index
	documents map[Place]*Document
	shards    []*Shard
	owners    [7]int // by slot
}

func (m *model) put(d *Document) {
	m.documents[d.Place] = d
	m.shards[m.owners[d.Slot]].Put(d)
}

func (m *model) change() {
	i, slot := m.IntN(len(m.shards)), uint16(m.IntN(len(m.owners)))
	switch n := m.IntN(200); {
	case n < 160:
		m.put(m.document())
	case n < 192:
		at := m.place()
		delete(m.documents, at)
		m.shards[m.owners[at.Slot]].Delete(at)
	case n < 196:
		m.shards[i] = m.shards[i].Compact(func(uint16) bool { return true })
	case n < 197:
		keep := func(at Place) bool { return !strings.HasSuffix(at.Key, "3") }
		maps.DeleteFunc(m.documents, func(at Place, _ *Document) bool { return m.owners[at.Slot] == i && !keep(at) })
		m.shards[i].Retain(keep)
	case n < 199:
		m.walk(slot)
	case len(m.shards) < 4: // a split, after which the old shard keeps its dead documents
		parent := m.shards[m.owners[slot]]
		m.shards, m.owners[slot] = append(m.shards, parent.Compact(func(s uint16) bool { return s == slot })), len(m.shards)
		parent.Retain(func(at Place) bool { return at.Slot != slot })
	}
}

// walk doubts a slot, and finds only some of its documents again.
func (m *model) walk(slot uint16) {
	s := m.shards[m.owners[slot]]
	s.Doubt(func(at uint16) bool { return at == slot })
	for _, d := range sorted(m.documents) {
		switch {
		case d.Slot != slot:
		case m.IntN(4) == 0:
			delete(m.documents, d.Place)
		default:
			s.Put(d)
		}
	}
	m.put(m.document())
	s.DropDoubted()
}

func (m *model) state() state {
	s := state{documents: maps.Clone(m.documents)}
	for _, shard := range m.shards {
		s.views = append(s.views, shard.View())
	}
	return s
}

func sorted(documents map[Place]*Document) []*Document {
	return slices.SortedFunc(maps.Values(documents), func(a, b *Document) int { return strings.Compare(a.Key, b.Key) })
}

// A search would return wrong documents, scores or orders after changes, compactions and splits, or a change would reach an older view.
func TestSearchesAgreeWithAnOracle(t *testing.T) {
	x := newIndex(t, modelDefinition)
	queries, matching := 0, 0
	for range short.Choose(12, 4) {
		m := &model{generator: generator{newRand()}, index: x, documents: map[Place]*Document{}, shards: []*Shard{New(x)}}
		states := []state{m.state()}
		for range 12 {
			for range m.IntN(120) {
				m.change()
			}
			states = append(states, m.state())
		}
		for _, s := range states {
			now := m.Int64N(8)
			c := &comparison{t, s, now, checkExpiry(t, x, s, now), fill(x, sorted(s.documents)).View()}
			for range 12 {
				text := m.filter(3)
				if queries++; c.check(parse(t, x, text, map[string]string{"v": "\x01\x02\x00"}), m.IntN(12)) {
					matching++
				}
				c.checkNearest(parse(t, x, "("+text+")=>[KNN 5 @v $v AS d]", map[string]string{"v": "\x01\x02\x00"}), m.IntN(8))
			}
		}
	}
	if matching < queries/3 {
		t.Errorf("only %d of %d queries match anything", matching, queries)
	}
}

// checkExpiry checks what searches at a time leave out, and returns the oracle of the other documents.
func checkExpiry(t *testing.T, x *schema.Index, s state, now int64) *oracle {
	type summary struct {
		present, documents, failures int
		latest                       int64
		failure, changed             string
	}
	var want, got summary
	var live []*Document
	for _, d := range sorted(s.documents) {
		switch want.present++; {
		case d.ExpireAt != 0 && d.ExpireAt <= now:
			want.latest = max(want.latest, d.ExpireAt)
		case d.FieldsExpireAt != 0 && d.FieldsExpireAt <= now:
			want.latest, want.changed = max(want.latest, d.FieldsExpireAt), want.changed+d.Key
		case d.Failure != "":
			want.failures, want.failure = want.failures+1, cmp.Or(want.failure, d.Key+" "+d.Failure)
		default:
			want.documents, live = want.documents+1, append(live, d)
		}
	}
	var changed, failures []string
	for _, v := range s.views {
		search := v.Search(&testHost{}, now)
		n, key, reason := search.Failures()
		if n > 0 {
			failures = append(failures, string(key)+" "+string(reason))
		}
		for at := range search.Changed {
			changed = append(changed, at.Key)
		}
		_, at := search.LatestDue()
		got.present += v.Documents() + v.Failures()
		got.documents, got.failures, got.latest = got.documents+search.Documents(), got.failures+n, max(got.latest, at)
	}
	slices.Sort(changed)
	slices.Sort(failures)
	if got.changed, got.failure = strings.Join(changed, ""), cmp.Or(failures...); got != want {
		t.Fatalf("at %d: got %+v, want %+v", now, got, want)
	}
	return newOracle(x, live)
}

// comparison compares the views of a state with the oracle, and with one new shard of the same documents.
type comparison struct {
	t *testing.T
	state
	now    int64
	oracle *oracle
	whole  *View
}

func (c *comparison) search(v *View) *Search {
	return v.Search(&testHost{documents: c.documents}, c.now)
}

// check checks the matches of a query, their scores, and the first n in some orders. It reports whether there are any.
func (c *comparison) check(q *query.Query, n int) bool {
	var counts Counts
	for _, v := range c.views {
		counts.Add(c.search(v).Count(q))
	}
	scoresIn := func(counts *Counts, views ...*View) map[string]float64 {
		scores := map[string]float64{}
		for _, v := range views {
			s := c.search(v)
			m := s.Match(q)
			m.Score(BM25, counts)
			for document := range m.All {
				scores[string(s.Key(document))] = m.ScoreOf(document)
			}
			c.checkBest(s, m, n)
		}
		return scores
	}
	got, want := scoresIn(&counts, c.views...), map[string]float64{}
	for _, d := range c.oracle.documents {
		if c.oracle.matches(q.Filter, d) {
			want[d.Key] = c.oracle.index.Score * c.oracle.score(q.Filter, d)
		}
	}
	if !maps.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) <= 1e-12*b }) {
		c.t.Fatalf("%v:\ngot  %v\nwant %v", q, got, want)
	}
	if whole := scoresIn(nil, c.whole); !maps.Equal(got, whole) {
		c.t.Fatalf("%v: the division changes the scores:\ngot  %v\nwant %v", q, got, whole)
	}
	if ScoringOf(c.oracle.index, q) == Zero && slices.ContainsFunc(slices.Collect(maps.Values(got)), func(f float64) bool { return f != 0 }) {
		c.t.Fatalf("%v has the scoring Zero, and the scores %v", q, got)
	}
	return len(got) > 0
}

func (c *comparison) checkBest(s *Search, m *Matches, n int) {
	first := func(field int, document uint32) Value {
		switch v := c.documents[s.Place(document)].Fields[field]; {
		case len(v.Numbers) > 0:
			return NumberValue(v.Numbers[0])
		case len(v.Texts) > 0:
			return TextValue(v.Texts[0])
		}
		return Value{}
	}
	by := func(field int, descending bool) SortValue {
		return SortValue{func(document uint32) Value {
			got, want := s.Value(field, document), first(field, document)
			if Compare(&got, &want, false) != 0 {
				c.t.Fatalf("%s has the value %v in the field %d, want %v", s.Key(document), got, field, want)
			}
			return got
		}, descending}
	}
	for _, order := range []Order{{}, byScore(m), {[]SortValue{by(numberField, true), by(titleField, false)}, true}} {
		want := slices.SortedFunc(m.All, func(a, b uint32) int {
			for _, v := range order.By {
				if c := Compare(new(v.Of(a)), new(v.Of(b)), v.Descending); c != 0 {
					return c
				}
			}
			return Compare(new(TextValue(s.Key(a))), new(TextValue(s.Key(b))), order.KeysDescend)
		})
		if got := m.Best(n, order); !slices.Equal(got, want[:min(n, len(want))]) {
			c.t.Fatalf("%v: the best %d are %v, want those of %v", m.query, n, got, want)
		}
	}
}

func (c *comparison) checkNearest(q *query.Query, n int) {
	type hit struct {
		distance float64
		key      string
	}
	first := func(hits []hit) []hit {
		slices.SortFunc(hits, func(a, b hit) int { return cmp.Or(cmp.Compare(a.distance, b.distance), cmp.Compare(a.key, b.key)) })
		return hits[:min(n, len(hits))]
	}
	var got, want []hit
	for _, d := range c.oracle.documents {
		if v := d.Fields[vectorField]; v.Present && c.oracle.matches(q.Filter, d) {
			want = append(want, hit{oracleDistance(q.Nearest.Vector, v.Numbers), d.Key})
		}
	}
	withVector := 0
	for _, v := range c.views {
		s := c.search(v)
		m := s.Match(q)
		withVector += m.WithVector()
		if m.KeepNearest(n); m.Len() > n {
			c.t.Fatalf("%v: %d documents are kept, want %d", q, m.Len(), n)
		}
		for document := range m.All {
			got = append(got, hit{m.Distance("d", document).Number, string(s.Key(document))})
		}
	}
	if withVector != len(want) || !slices.Equal(first(got), first(want)) {
		c.t.Fatalf("%v: got %v of %d, want %v of %d", q, first(got), withVector, first(want), len(want))
	}
}
