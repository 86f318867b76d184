package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
)

// questionKind selects the result that a search returns for the matching articles.
type questionKind int

const (
	allRows      questionKind = iota
	cheapestRows              // SORTBY with a LIMIT
	nearestRows               // KNN
	sumsByColor               // FT.AGGREGATE with GROUPBY
	articleCount              // FT.INFO
	hybridRows                // FT.HYBRID with a window for all articles
	questionKinds
)

// question is a search, with its naive evaluation.
type question struct {
	kind    questionKind
	args    []string
	matches func(*content) bool
	// Unless limit is 0, the result has so many rows with the lowest ranks. Each shows its rank in the field rankField.
	limit     int
	rank      func(*content) int
	rankField string
}

func drawQuestion(chance *rand.Rand) *question {
	kind := questionKind(max(chance.IntN(int(questionKinds)+3)-3, 0))
	return newQuestion(chance, kind, hashArticle+source(chance.IntN(2)))
}

func newQuestion(chance *rand.Rand, kind questionKind, of source) *question {
	query, passes := drawFilter(chance)
	q := &question{kind: kind, matches: func(c *content) bool { return c.source == of && (kind == articleCount || passes(c)) }}
	index, serial := indexNames[of], "serial"
	if of == jsonArticle {
		serial = "$.serial"
	}
	var options []string
	switch kind {
	case articleCount:
		q.args = []string{"FT.INFO", index}
		return q
	case sumsByColor:
		q.args = append([]string{"FT.AGGREGATE", index, query}, strings.Fields("GROUPBY 1 @color REDUCE COUNT 0 AS count REDUCE SUM 1 @price AS sum")...)
		return q
	case hybridRows:
		nearQuery, passesNear := drawFilter(chance)
		q.matches = func(c *content) bool { return c.source == of && (passes(c) || passesNear(c)) }
		q.args = slices.Concat(
			[]string{"FT.HYBRID", index, "SEARCH", query, "VSIM", "@vector", vectorBytes(drawVector(chance)), "KNN", "2", "K", "1000", "FILTER", nearQuery},
			strings.Fields("COMBINE RRF 2 WINDOW 1000 NOSORT LOAD 6 @__key @color @price "+serial+" AS serial"))
		return q
	case cheapestRows:
		q.limit, q.rankField, q.rank = 1+chance.IntN(8), "price", func(c *content) int { return c.price }
		options = []string{"SORTBY", "price", "LIMIT", "0", itoa(q.limit)}
	case nearestRows:
		to := drawVector(chance)
		q.limit, q.rankField = 1+chance.IntN(8), "distance"
		q.rank = func(c *content) int {
			x, y := c.vector[0]-to[0], c.vector[1]-to[1]
			return x*x + y*y
		}
		query = fmt.Sprintf("(%s)=>[KNN %d @vector $to AS distance]", query, q.limit)
		options = []string{"SORTBY", "distance", "PARAMS", "2", "to", vectorBytes(to)}
	default:
		options = []string{"LIMIT", "0", "10000"}
	}
	fields := []string{serial, "AS", "serial", "color", "price"}
	if kind == nearestRows {
		fields = append(fields, "distance")
	}
	q.args = slices.Concat([]string{"FT.SEARCH", index, query, "DIALECT", "2", "RETURN", itoa(len(fields))}, fields, options)
	return q
}

// drawFilter returns a query, and its naive evaluation.
func drawFilter(chance *rand.Rand) (query string, passes func(*content) bool) {
	color, word, other := pick(chance, colors), pick(chance, articleWords), pick(chance, articleWords)
	least := chance.IntN(mostPrice)
	most := least + chance.IntN(mostPrice)
	has := func(c *content, word string) bool { return slices.Contains(c.words[:], word) }
	switch chance.IntN(7) {
	case 0:
		return fmt.Sprintf("@color:{%s}", color), func(c *content) bool { return c.color == color }
	case 1:
		return fmt.Sprintf("@price:[%d %d]", least, most), func(c *content) bool { return least <= c.price && c.price <= most }
	case 2:
		return word + "|" + other, func(c *content) bool { return has(c, word) || has(c, other) }
	case 3:
		return fmt.Sprintf("@text:(%s) -@color:{%s}", word, color), func(c *content) bool { return has(c, word) && c.color != color }
	}
	return "*", func(*content) bool { return true }
}

// sight holds the versions of an article that one search may have seen.
type sight struct {
	*article
	possible []int      // indexes of versions
	matching []*content // those of them that match
	// The search counts the article between least and most times.
	least, most int
}

// newSight returns the sight of some versions. moved is set once keys have begun to move: an article that is deleted and created again
// may then be counted in both of its places.
func newSight(a *article, possible []int, q *question, moved bool) sight {
	s, deleted := sight{article: a, possible: possible}, false
	for _, i := range possible {
		c := &a.versions[i].content
		if q.matches(c) {
			s.matching = append(s.matching, c)
		}
		deleted = deleted || c.source == noArticle
	}
	if s.most = min(len(s.matching), 1); len(s.matching) == len(possible) {
		s.least = 1
	} else if moved && deleted {
		s.most = min(len(s.matching), 2)
	}
	return s
}

// judge returns the fault of a result that has arrived now, or "".
func (q *question) judge(reply string, sights []sight, now time.Duration) string {
	v, _, err := resp.Parse([]byte(reply))
	if err != nil || len(v.Elems) == 0 {
		return fmt.Sprintf("the reply is %.200q", reply)
	}
	least, most := 0, 0
	for _, s := range sights {
		least, most = least+s.least, most+s.most
	}
	total, rows, why := string(v.Elems[0].Text), v.Elems[1:], ""
	switch q.kind {
	case sumsByColor:
		return judgeSums(rows, sights)
	case articleCount:
		total = fieldsOf(v)["num_docs"]
	case hybridRows:
		total, rows = fieldsOf(v)["total_results"], nil
		for _, row := range v.Elems[3].Elems {
			rows = append(rows, row.Elems[1], row) // the first field is the key
		}
		fallthrough
	case allRows, nearestRows:
		least, most = len(rows)/2, len(rows)/2
		fallthrough
	default:
		why = q.judgeRows(rows, sights, now)
	}
	if why == "" && !isBetween(total, least, most) {
		why = fmt.Sprintf("the total is %q, want %d to %d", total, least, most)
	}
	return why
}

// judgeRows is judge for the keys and the fields of a result, in turn.
func (q *question) judgeRows(rows []resp.Value, sights []sight, now time.Duration) string {
	returned, lastRank := map[string]bool{}, 0
	for row := range slices.Chunk(rows, 2) {
		key, fields := string(row[0].Text), fieldsOf(row[len(row)-1])
		i := slices.IndexFunc(sights, func(s sight) bool { return s.key == key })
		if i < 0 || returned[key] {
			return fmt.Sprintf("%.64q is unknown, or is returned twice", key)
		}
		returned[key] = true
		shown := slices.IndexFunc(sights[i].matching, func(c *content) bool {
			return fields["serial"] == itoa(c.serial) && fields["color"] == c.color && fields["price"] == itoa(c.price) &&
				(q.limit == 0 || fields[q.rankField] == itoa(q.rank(c)))
		})
		if shown < 0 {
			return fmt.Sprintf("%s is returned with %v, but %s", key, fields, sights[i].describe())
		}
		if q.limit == 0 {
			continue
		}
		rank := q.rank(sights[i].matching[shown])
		if rank < lastRank || len(returned) > q.limit {
			return key + " is out of order, or beyond the limit"
		}
		lastRank = rank
	}
	for _, s := range sights {
		outranked := q.limit > 0 && len(returned) == q.limit && slices.ContainsFunc(s.matching, func(c *content) bool { return q.rank(c) >= lastRank })
		switch {
		case returned[s.key] || outranked:
		case s.least > 0:
			return fmt.Sprintf("%s is missing, but %s", s.key, s.describe())
		case len(s.possible) == 2 && len(s.matching) == 1 && s.versions[s.possible[1]].expired:
			if before := &s.versions[s.possible[0]]; q.matches(&before.content) { // an expired article stays expired
				before.until = min(before.until, now)
			}
		}
	}
	return ""
}

// judgeSums is judge for the groups of a result.
func judgeSums(groups []resp.Value, sights []sight) string {
	byColor := map[string]map[string]string{}
	for _, g := range groups {
		fields := fieldsOf(g)
		byColor[fields["color"]] = fields
	}
	if len(byColor) < len(groups) {
		return "a group is returned twice"
	}
	for _, color := range append([]string{""}, colors...) {
		var counts, sums [2]int // at least, and at most
		for _, s := range sights {
			var prices []int
			for _, c := range s.matching {
				if c.color == color {
					prices = append(prices, c.price)
				}
			}
			if len(prices) == len(s.possible) {
				counts[0], sums[0] = counts[0]+1, sums[0]+slices.Min(prices)
			}
			if len(prices) > 0 {
				counts[1], sums[1] = counts[1]+1, sums[1]+slices.Max(prices)
			}
		}
		g := byColor[color]
		if g == nil {
			g = map[string]string{"count": "0", "sum": "0"}
		}
		if !isBetween(g["count"], counts[0], counts[1]) || !isBetween(g["sum"], sums[0], sums[1]) {
			return fmt.Sprintf("the color %q has %v, want a count in %v and a sum in %v", color, g, counts, sums)
		}
	}
	return ""
}

func (s *sight) describe() string {
	text := "its versions are"
	for _, i := range s.possible {
		v := &s.versions[i]
		text += fmt.Sprintf(" %+v from %v", v.content, v.from)
	}
	return text
}

// fieldsOf returns the texts of a map, or of an array of names and values.
func fieldsOf(v resp.Value) map[string]string {
	fields := map[string]string{}
	for pair := range slices.Chunk(v.Elems, 2) {
		fields[string(pair[0].Text)] = string(pair[len(pair)-1].Text)
	}
	return fields
}

func isBetween(number string, least, most int) bool {
	n, err := strconv.Atoi(number)
	return err == nil && least <= n && n <= most
}
