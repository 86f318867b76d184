package shard

import (
	"math"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/geo"
	"github.com/quorddb/quord/internal/redis/search/query"
	"github.com/quorddb/quord/internal/redis/search/scan"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/text"
)

// oracle evaluates a query on each document by itself, as the comments of package query describe it.
type oracle struct {
	index     *schema.Index
	documents []*Document
	tokens    map[*Document][]token
}

// token is a word or a tag of a document.
type token struct {
	text, stem      string
	field, position int
}

func newOracle(x *schema.Index, documents []*Document) *oracle {
	o := &oracle{x, documents, map[*Document][]token{}}
	splitter, stemmer := text.NewSplitter(x), text.NewStemmer(x.Language)
	for _, d := range documents {
		var tokens []token
		for i, v := range d.Fields {
			f, first, last := &x.Fields[i], 0, 0
			for _, value := range v.Texts {
				for position, word := range splitter.Words(f, value) {
					if last = first + position; f.Type == schema.Text {
						tokens = append(tokens, token{string(word), stemmer.DocumentStem(string(word)), i, last})
					}
				}
				first = last + 100
				for tag := range splitter.Tags(f, value) {
					if t := (token{text: string(tag), field: i}); f.Type == schema.Tag && !slices.Contains(tokens, t) {
						tokens = append(tokens, t)
					}
				}
			}
		}
		o.tokens[d] = tokens
	}
	return o
}

// oracleTerm gives the weight of a token for a term, or 0. A token with a weight matches if its field is wanted.
type oracleTerm struct {
	weight  func(token) float64
	stemmed bool // only fields without NOSTEM match
}

func (o *oracle) terms(n *query.Node) []oracleTerm {
	fields := o.index.Fields
	by := func(share float64, fits func(token) bool) func(token) float64 {
		return func(t token) float64 {
			sameDictionary := t.field == n.Fields[0] || fields[t.field].Type == schema.Text && fields[n.Fields[0]].Type == schema.Text
			if !sameDictionary || !fits(t) {
				return 0
			}
			return max(1, math.Floor(share*fields[t.field].Weight))
		}
	}
	terms := []oracleTerm{{weight: by(1, func(t token) bool {
		switch n.Kind {
		case query.Prefix:
			return strings.HasPrefix(t.text, n.Text)
		case query.Suffix:
			return strings.HasSuffix(t.text, n.Text)
		case query.Infix:
			return strings.Contains(t.text, n.Text)
		case query.Fuzzy:
			return text.WithinEdits(t.text, n.Text, n.Edits)
		}
		return t.text == n.Text
	})}}
	if n.Stem == "" {
		return terms
	}
	return append(terms,
		oracleTerm{by(1, func(t token) bool { return t.text == n.Stem && n.Stem != n.Text }), true},
		oracleTerm{by(0.2, func(t token) bool { return t.stem == n.Stem && t.stem != t.text && !fields[t.field].NoStem }), true})
}

// matching returns the tokens of a document that match a term of a node.
func (o *oracle) matching(n *query.Node, term oracleTerm, d *Document) (tokens []token) {
	for _, t := range o.tokens[d] {
		if term.weight(t) > 0 && slices.Contains(n.Fields, t.field) && !(term.stemmed && o.index.Fields[t.field].NoStem) {
			tokens = append(tokens, t)
		}
	}
	return tokens
}

// positions returns those of a node in a document, or nil if it does not match.
func (o *oracle) positions(n *query.Node, d *Document) (positions []int64) {
	if hasTerms(n) {
		for _, term := range o.terms(n) {
			for _, t := range o.matching(n, term, d) {
				positions = append(positions, int64(t.field)<<40+int64(t.position))
			}
		}
	} else if o.matches(n, d) {
		for _, child := range n.Children {
			positions = append(positions, o.positions(child, d)...)
		}
	}
	return positions
}

// placed tries every choice of a position for each child of a node after the chosen ones.
func (o *oracle) placed(n *query.Node, d *Document, chosen []int64) bool {
	if len(chosen) == len(n.Children) {
		return n.Slop < 0 || slices.Max(chosen)-slices.Min(chosen)-int64(len(chosen)-1) <= int64(n.Slop)
	}
	return slices.ContainsFunc(o.positions(n.Children[len(chosen)], d), func(p int64) bool {
		return (!n.InOrder || len(chosen) == 0 || p > chosen[len(chosen)-1]) && o.placed(n, d, append(chosen, p))
	})
}

func (o *oracle) matches(n *query.Node, d *Document) bool {
	switch n.Kind {
	case query.None:
		return false
	case query.All, query.Optional:
		return true
	case query.Not:
		return !o.matches(n.Children[0], d)
	case query.Or:
		return slices.ContainsFunc(n.Children, func(child *query.Node) bool { return o.matches(child, d) })
	case query.And:
		fails := slices.ContainsFunc(n.Children, func(child *query.Node) bool { return !o.matches(child, d) })
		return !fails && (!n.Positional() || o.placed(n, d, nil))
	}
	switch v := d.Fields[n.Fields[0]]; n.Kind {
	case query.Range:
		return slices.ContainsFunc(v.Numbers, func(f float64) bool { return n.Min <= f && f <= n.Max })
	case query.Circle:
		return slices.ContainsFunc(v.Points, func(p geo.Point) bool { return geo.Distance(n.Centre, geo.Decode(geo.Encode(p))) <= n.Radius })
	case query.Missing:
		return !v.Present
	case query.VectorRange:
		return v.Present && oracleDistance(n.Vector, v.Numbers) <= n.Radius
	}
	return o.positions(n, d) != nil
}

func oracleDistance(a, b []float64) float64 { return float64(float32(scan.Distance(scan.L2, a, b))) }

func (o *oracle) sum(d *Document, weight func(token) float64) (sum float64) {
	for _, t := range o.tokens[d] {
		sum += weight(t)
	}
	return sum
}

func (o *oracle) bm25(d *Document, f float64) float64 {
	weight := func(t token) float64 {
		if field := &o.index.Fields[t.field]; field.Type == schema.Text {
			return max(1, math.Floor(field.Weight))
		}
		return 0
	}
	total, relativeLength := 0.0, 1.0
	for _, other := range o.documents {
		total += o.sum(other, weight)
	}
	if total > 0 {
		relativeLength = o.sum(d, weight) / (total / float64(len(o.documents)))
	}
	return f * 2.2 / (f + 1.2*(0.25+0.75*relativeLength))
}

// score returns that of a node without the index's SCORE.
func (o *oracle) score(n *query.Node, d *Document) (score float64) {
	switch {
	case n.Kind == query.Not || !o.matches(n, d):
	case n.Kind == query.All:
		score = o.bm25(d, 1)
	case hasTerms(n):
		for _, term := range o.terms(n) {
			if o.matching(n, term, d) == nil {
				continue
			}
			with := 0.0
			for _, other := range o.documents {
				with += min(1, o.sum(other, term.weight))
			}
			score += math.Log(1+(float64(len(o.documents))-with+0.5)/(with+0.5)) * o.bm25(d, o.sum(d, term.weight))
		}
	default:
		for _, child := range n.Children {
			score += o.score(child, d)
		}
	}
	return n.Weight * score
}
