package collection_test

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"pgregory.net/rapid"
)

type scored struct {
	member string
	score  float64
}

func (a scored) compare(b scored) int {
	return cmp.Or(cmp.Compare(a.score, b.score), cmp.Compare(a.member, b.member))
}

func (a scored) String() string { return fmt.Sprintf("%s:%v", a.member, a.score) }

// sortedModel is a sorted set in a slice.
type sortedModel []scored

func (m sortedModel) find(member string) int {
	return slices.IndexFunc(m, func(s scored) bool { return s.member == member })
}

func (m *sortedModel) add(s scored) {
	m.remove(s.member)
	i, _ := slices.BinarySearchFunc(*m, s, scored.compare)
	*m = slices.Insert(*m, i, s)
}

func (m *sortedModel) remove(member string) bool {
	i := m.find(member)
	if i >= 0 {
		*m = slices.Delete(*m, i, i+1)
	}
	return i >= 0
}

// drawScore returns mostly one of few scores.
func drawScore(t *rapid.T) float64 {
	return rapid.OneOf(
		rapid.Custom(func(t *rapid.T) float64 { return float64(rapid.IntRange(-3, 40).Draw(t, "few")) }),
		rapid.SampledFrom([]float64{0, math.Copysign(0, -1), math.Inf(1), math.Inf(-1), 0.1, math.MaxFloat64, -math.SmallestNonzeroFloat64}),
		rapid.Float64(),
	).Filter(func(f float64) bool { return f == f }).Draw(t, "score")
}

func drawBound(t *rapid.T, m sortedModel) (b collection.Bound, before func(scored) bool) {
	score, member := drawScore(t), draw(t, "member")
	if len(m) > 0 && rapid.Bool().Draw(t, "of a member") {
		s := m[rapid.IntRange(0, len(m)-1).Draw(t, "index")]
		score, member = s.score, []byte(s.member)
	}
	switch rapid.IntRange(0, 5).Draw(t, "bound") {
	case 0:
		return collection.First, func(scored) bool { return false }
	case 1:
		return collection.Last, func(scored) bool { return true }
	case 2:
		return collection.BeforeScore(score), func(s scored) bool { return s.score < score }
	case 3:
		return collection.AfterScore(score), func(s scored) bool { return s.score <= score }
	case 4:
		return collection.BeforeMember(score, member), func(s scored) bool { return s.compare(scored{string(member), score}) < 0 }
	}
	return collection.AfterMember(score, member), func(s scored) bool { return s.compare(scored{string(member), score}) <= 0 }
}

// list collects members until there are limit.
func list(limit int) (all *[]scored, fn func(member []byte, score float64) bool) {
	all = new([]scored)
	return all, func(member []byte, score float64) bool {
		*all = append(*all, scored{string(member), score})
		return len(*all) < limit
	}
}

// A sorted set has the order, the ranks and the ranges of a sorted list, whether it is small or large.
func TestSortedSet(t *testing.T) {
	short.AllCases(t)
	large := 0
	rapid.Check(t, func(t *rapid.T) {
		v, model := &memview.View{Rules: drawFormat(t)}, sortedModel{}
		open := func() collection.SortedSet {
			z, ok := collection.OpenSortedSet(v, key)
			if !ok {
				t.Fatal("the key holds another kind of value")
			}
			return z
		}
		z := open()
		add := func(member []byte, score float64) {
			z.Add(member, score)
			model.add(scored{string(member), score})
		}
		n := drawFill(t)
		if rapid.IntRange(0, 9).Draw(t, "full") == 0 { // next to a size at which the tree gets another stretch or another level
			n = rapid.SampledFrom([]int{255, 256, 257, 512, 16*256 - 1, 16 * 256, 16*256 + 1, 17*256 + 1}).Draw(t, "fill")
		}
		if n > 0 {
			var members []collection.Scored
			for i := range n + n/10 { // some members twice
				m := collection.Scored{Member: fmt.Append(nil, "m", i*7919%n), Score: float64(i % 100)}
				members = append(members, m)
				if i >= n/10 {
					model = append(model, scored{string(m.Member), m.Score})
				}
			}
			slices.SortFunc(model, scored.compare)
			z.Fill(members)
		}
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) { add(draw(t, "member"), drawScore(t)) },
			"add many": func(t *rapid.T) { // in ascending, descending or random order
				way, from := rapid.IntRange(0, 2).Draw(t, "order"), rapid.IntRange(0, 3000).Draw(t, "from")
				for i := range rapid.IntRange(1, 600).Draw(t, "count") {
					at := []int{i, 3000 - i, i * 7919 % 3001}[way]
					add(fmt.Append(nil, "m", from+at), float64(from+at))
				}
			},
			"remove": func(t *rapid.T) {
				m := draw(t, "member")
				if len(model) > 0 && rapid.Bool().Draw(t, "there") {
					m = []byte(model[rapid.IntRange(0, len(model)-1).Draw(t, "index")].member)
				}
				if z.Remove(m) != model.remove(string(m)) {
					t.Fatalf("remove %q", m)
				}
			},
			"remove a range": func(t *rapid.T) {
				from, beforeFrom := drawBound(t, model)
				to, beforeTo := drawBound(t, model)
				if bytes.Compare(from, to) > 0 {
					return
				}
				n := len(model)
				model = slices.DeleteFunc(model, func(s scored) bool { return !beforeFrom(s) && beforeTo(s) })
				if got := z.RemoveRange(from, to); got != n-len(model) {
					t.Fatalf("%d of %d members were removed between %x and %x, want %d", got, n, from, to, n-len(model))
				}
			},
			"save": func(t *rapid.T) {
				z.Save()
				if r, _ := v.Get(key); r.Elements.Number > 0 {
					large++
				}
				mustKnowSize(t, v)
				z = open()
			},
			"": func(t *rapid.T) {
				if z.Len() != len(model) {
					t.Fatalf("%d members, want %d", z.Len(), len(model))
				}
				b, before := drawBound(t, model)
				rank := 0
				for rank < len(model) && before(model[rank]) {
					rank++
				}
				if got := z.Rank(b); got != rank {
					t.Fatalf("%d of %d members are before %x, want %d", got, len(model), b, rank)
				}
				limit := rapid.IntRange(1, 300).Draw(t, "limit")
				up, fn := list(limit)
				z.Ascend(b, collection.Last, fn)
				if want := model[rank:min(rank+limit, len(model))]; !slices.Equal(*up, want) {
					t.Fatalf("from %x: %v, want %v", b, *up, want)
				}
				down, fn := list(limit)
				z.Descend(collection.First, b, fn)
				want := slices.Clone(model[max(rank-limit, 0):rank])
				slices.Reverse(want)
				if !slices.Equal(*down, want) {
					t.Fatalf("down from %x: %v, want %v", b, *down, want)
				}
				end, beforeEnd := drawBound(t, model)
				between := 0
				z.Ascend(b, end, func(member []byte, score float64) bool {
					if s := (scored{string(member), score}); before(s) || !beforeEnd(s) {
						t.Fatalf("%v is not between %x and %x", s, b, end)
					}
					between++
					return true
				})
				z.Descend(b, end, func(_ []byte, _ float64) bool { between--; return true })
				if want := max(z.Rank(end)-rank, 0); between != 0 {
					t.Fatalf("%d more members in ascending than in descending order, want %d", between, want)
				}
				i := rapid.IntRange(0, len(model)).Draw(t, "index")
				if got := z.Rank(z.Index(i)); got != i {
					t.Fatalf("the bound at index %d of %d has rank %d", i, len(model), got)
				}
				if i < len(model) {
					if score, ok := z.Score([]byte(model[i].member)); !ok || score != model[i].score {
						t.Fatalf("%v has the score %v, %t", model[i], score, ok)
					}
				}
				seen := 0
				z.From(0, func(_ uint64, member []byte, _ float64) bool { seen++; return true })
				if seen != len(model) {
					t.Fatalf("%d of %d members were visited", seen, len(model))
				}
			},
		})
	})
	if large < 20 {
		t.Errorf("%d large sets were stored: the test checks too little", large)
	}
}
