package ft

import (
	"math"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/query"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// hybridParser reads FT.HYBRID. doc/queries.md#hybrid-queries has the grammar.
type hybridParser struct {
	parser
	text, filter  string // the two queries
	field, vector string
	k, window     int
	unsorted      bool
}

// parseHybrid returns the Call of FT.HYBRID for the words after the index. The defaults are those of Redis.
func parseHybrid(x *schema.Index, args [][]byte) (*Call, error) {
	h := &hybrid{radius: math.Inf(1), constant: 60, weights: [...]float64{0.3, 0.7}}
	c := &Call{command: hybridCommand, index: x, hybrid: h}
	p := hybridParser{parser: parser{Call: c, words: words{rest: args}}, filter: "*", k: defaultResults, window: 20}
	p.accept("2") // the number of the queries
	p.searchClause()
	p.vectorClause()
	for p.more() {
		switch {
		case p.accept("combine"):
			p.combineClause()
		case p.accept("nosort"):
			p.unsorted = true
		case p.nextIs("params", "timeout", "dialect", "format"):
			p.commonOption()
		case p.nextIs("withcursor", "addscores"):
			p.fail("%s is not supported in FT.HYBRID", strings.ToUpper(string(p.rest[0])))
		case !p.aggregateOption():
			p.refuseOption(p.rest[0])
		}
	}
	if p.err == nil {
		p.complete()
	}
	if p.err != nil {
		return nil, p.err
	}
	return c, nil
}

func (p *hybridParser) searchClause() {
	if !p.accept("search") {
		p.fail("SEARCH keyword is required")
	}
	p.text = p.next("SEARCH")
	for p.more() && !p.nextIs("vsim") {
		if p.accept("scorer") {
			p.scorerName = p.next("SCORER")
		} else if !p.scoreName(&p.words, textScore) {
			p.fail("Unknown argument `%.64s` in SEARCH", p.rest[0])
		}
	}
}

// scoreName reads YIELD_SCORE_AS and a name, and reports whether they were next.
func (p *hybridParser) scoreName(w *words, of hybridScore) bool {
	if !w.accept("yield_score_as") {
		return false
	}
	name := w.next("YIELD_SCORE_AS")
	if name == keyName || name == scoreName && of != combinedScore || name == "" || slices.Contains(p.hybrid.names[:], name) {
		w.fail("Bad arguments for YIELD_SCORE_AS: the name `%.64s` is empty, or already exists in the query", name)
	}
	p.hybrid.names[of] = name
	return true
}

func (p *hybridParser) vectorClause() {
	if !p.accept("vsim") {
		p.fail("VSIM argument is required")
	}
	field, isField := strings.CutPrefix(p.next("VSIM"), "@")
	if !isField {
		p.fail("Missing @ prefix for vector field name")
	}
	p.field, p.vector = field, p.next("VSIM")
	if p.accept("knn") {
		p.method("KNN", "K", func(w *words) { p.k = w.integer("K", 1) })
	} else if p.accept("range") {
		p.method("RANGE", "RADIUS", func(w *words) { p.k, p.hybrid.radius = allRows, w.number("RADIUS", 0) })
	}
	if p.accept("filter") {
		p.filterClause()
	}
	p.scoreName(&p.words, vectorScore)
}

// method reads the counted options of KNN or RANGE. read reads the value of the required one.
func (p *hybridParser) method(clause, required string, read func(*words)) {
	w, found := &words{rest: p.counted(clause)}, false
	for w.more() {
		if w.accept(strings.ToLower(required)) {
			read(w)
			found = true
		} else if !p.scoreName(w, vectorScore) {
			skipTuning(w, clause)
		}
	}
	if !found {
		w.fail("Missing required argument %s", required)
	}
	p.abort(w.err)
}

// skipTuning reads an option that tunes the search in Redis's indexes. It has no effect on a scan.
func skipTuning(w *words, clause string) {
	switch {
	case w.nextIs("ef_runtime", "batch_size"):
		w.integer(w.next(clause), 1)
	case w.nextIs("epsilon", "shard_k_ratio"):
		w.number(w.next(clause), 0)
	case !w.accept("policy"):
		w.fail("Unknown argument `%.64s` in %s", w.rest[0], clause)
	case !w.accept("adhoc") && !w.accept("batches"):
		w.fail("Bad arguments for POLICY: expected ADHOC or BATCHES")
	}
}

// filterClause reads the query after the FILTER of VSIM. Only newer clients send a count before it.
func (p *hybridParser) filterClause() {
	isCounted := false
	if p.more() {
		_, isCounted = resp.ParseInt(p.rest[0])
	}
	if !isCounted {
		p.filter = p.next("FILTER")
		return
	}
	w := &words{rest: p.counted("FILTER")}
	p.filter = w.next("FILTER")
	for w.more() {
		skipTuning(w, "FILTER")
	}
	p.abort(w.err)
}

func (p *hybridParser) combineClause() {
	h := p.hybrid
	h.linear = p.accept("linear")
	if !h.linear && !p.accept("rrf") {
		p.fail("Unknown COMBINE method `%.64s`: use RRF or LINEAR", p.next("COMBINE"))
	}
	var hasAlpha, hasBeta bool
	w := &words{rest: p.counted("COMBINE")}
	for w.more() {
		switch {
		case w.accept("window"):
			p.window = w.integer("WINDOW", 1)
		case !h.linear && w.accept("constant"):
			h.constant = w.number("CONSTANT", 0)
		case h.linear && w.accept("alpha"):
			h.weights[textScore], hasAlpha = w.number("ALPHA", -maxNumber), true
		case h.linear && w.accept("beta"):
			h.weights[vectorScore], hasBeta = w.number("BETA", -maxNumber), true
		case !p.scoreName(w, combinedScore):
			w.fail("Unknown argument `%.64s` in COMBINE", w.rest[0])
		}
	}
	if hasAlpha != hasBeta {
		w.fail("Missing value for ALPHA or BETA: give both or neither")
	}
	if p.window > MaxResults {
		w.fail("WINDOW exceeds maximum of %d", MaxResults)
	}
	p.abort(w.err)
	p.scoreName(&p.words, combinedScore) // redis-py counts it among the options, and Jedis does not
}

// complete parses both queries, and sets the columns and the two searches.
func (p *hybridParser) complete() {
	p.options.Dialect = max(p.options.Dialect, 2)
	p.query = p.subquery("SEARCH", p.text)
	nearest := p.subquery("FILTER", p.filter)
	if p.err == nil {
		p.abort(nearest.AddNearest(p.field, p.blob(), min(p.k, p.window)))
	}
	if p.err != nil {
		return
	}
	p.completeColumns()
	p.rows, p.offset, p.order = allRows, 0, nil // the steps get all rows of both searches
	p.chooseScorer(true)
	p.hybrid.searches = [...]*Call{
		textScore:   p.ranking(p.query, p.window, sortColumn{column{origin: fromScore}, true}),
		vectorScore: p.ranking(nearest, nearest.Nearest.K, sortColumn{column: column{origin: fromDistance}}),
	}
}

func (p *hybridParser) subquery(clause, text string) *query.Query {
	q, err := query.Parse(text, p.index, p.options)
	if p.abort(err); err == nil && len(q.Distances) > 0 {
		p.fail("Vector expressions are not allowed in FT.HYBRID %s", clause)
	}
	return q
}

// blob returns the bytes of the vector. Older clients send them in the place of the parameter, and they may begin with $ too.
func (p *hybridParser) blob() string {
	name, isName := strings.CutPrefix(p.vector, "$")
	if value, given := p.options.Params[name]; isName && given {
		return value
	}
	if i, known := p.index.Field(p.field); isName && known && len(p.vector) != p.index.Fields[i].Vector.Size() {
		p.fail("No such parameter `%.64s`", name)
	}
	return p.vector
}

// completeColumns is like completeAggregate. As in Redis, rows without LOAD have the key and the combined score, and there are ten.
func (p *hybridParser) completeColumns() {
	p.pathMeter.Left, p.positions = maxPathWork, map[string]int{}
	loads := p.loadAll || len(p.named) > 0
	if !loads {
		p.addColumn(column{name: keyName, origin: fromKey})
	}
	if !loads && p.hybrid.names[combinedScore] == "" || slices.Contains(p.plan.Inputs(), scoreName) {
		p.addColumn(column{name: scoreName, origin: fromMerge, score: combinedScore})
	}
	for score, name := range p.hybrid.names {
		if name != "" {
			p.addColumn(column{name: name, origin: fromMerge, score: hybridScore(score)})
		}
	}
	if !p.unsorted {
		p.plan.LimitByDefault()
	}
	p.completeAggregate()
}

// isQuery reports whether the argument of a command at a position may be a query. It parses nothing.
func isQuery(args [][]byte, i int) bool {
	if i < 2 || !eval.EqualFold(args[0], "ft.hybrid") {
		return i == 2
	}
	return eval.EqualFold(args[i-1], "search") || eval.EqualFold(args[i-1], "filter") || eval.EqualFold(args[i-2], "filter")
}
