package ft

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsontext"
	"github.com/quorddb/quord/internal/redis/search/query"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// unsupported lists the options of Redis that are refused by their names.
var unsupported = []string{
	"highlight", "summarize", "payload", "withpayloads", "explainscore", "expander", "withschema", "withrawids", "bm25std_tanh_factor",
}

// scorers has the scorers by their names, and the default one under "".
var scorers = map[string]shard.Scorer{
	"": shard.BM25, "BM25STD": shard.BM25, "BM25": shard.OldBM25, "TFIDF": shard.TFIDF, "TFIDF.DOCNORM": shard.TFIDFByLength,
}

// parser reads the options of FT.SEARCH or FT.AGGREGATE, which may come in any order. Then it completes the Call.
type parser struct {
	*Call
	words

	options     query.Options
	scorerName  string
	noStopWords bool
	inFields    map[string]bool // or nil
	filters     []func(*query.Query) error

	// named holds the fields after RETURN or LOAD. hasReturn is also set by RETURN 0.
	named              []namedField
	hasReturn, loadAll bool
	addScores          bool

	// Those of FT.SEARCH.
	count              int
	sortBy             string
	sorted, descending bool

	pathMeter jsontext.Meter
	positions map[string]int // of the columns, by name
}

// namedField is a field with the name that it gets in rows.
type namedField struct{ field, name string }

func (p *parser) parse(text string) (err error) {
	for p.more() {
		known := p.commonOption() || p.command == searchCommand && p.searchOption() || p.command == aggregateCommand && p.aggregateOption()
		if !known {
			p.refuseOption(p.rest[0])
		}
	}
	if p.err != nil {
		return p.err
	}
	p.query, err = query.Parse(text, p.visibleIndex(), p.options)
	if err != nil && p.options.Dialect == 0 && p.options.Params != nil { // clients of Valkey, whose default is 2, name no dialect
		p.options.Dialect = 2
		p.query, err = query.Parse(text, p.visibleIndex(), p.options)
	}
	if err != nil {
		return err
	}
	for _, add := range p.filters {
		if err := add(p.query); err != nil {
			return err
		}
	}
	p.pathMeter.Left, p.positions = maxPathWork, map[string]int{}
	var usesScores bool
	if p.command == searchCommand {
		usesScores = p.completeSearch()
	} else {
		usesScores = p.completeAggregate()
	}
	p.chooseScorer(usesScores)
	return p.err
}

func (p *parser) chooseScorer(usesScores bool) {
	p.scored = usesScores && p.rows > 0 && shard.ScoringOf(p.index, p.query) != shard.Zero
	var known bool
	if p.scorer, known = scorers[strings.ToUpper(p.scorerName)]; !known && p.scored { // any scorer passes if it has no effect
		p.fail("SCORER %.64s is not supported: use BM25STD, TFIDF or TFIDF.DOCNORM", p.scorerName)
	}
}

func (p *parser) refuseOption(word []byte) {
	if slices.ContainsFunc(unsupported, func(option string) bool { return eval.EqualFold(word, option) }) {
		p.fail("%s is not supported", strings.ToUpper(string(word)))
	}
	names := [...]string{searchCommand: "FT.SEARCH", aggregateCommand: "FT.AGGREGATE", hybridCommand: "FT.HYBRID"}
	p.fail("Unknown argument `%.64s` for %s", word, names[p.command])
}

// commonOption reads an option that both commands have, and reports whether there was one.
func (p *parser) commonOption() bool {
	switch {
	case p.accept("params"):
		p.parameters()
	case p.accept("dialect"):
		p.options.Dialect = p.integer("DIALECT", 1)
	case p.accept("timeout"):
		p.timeout = min(time.Duration(p.integer("TIMEOUT", 0))*time.Millisecond, maxTimeout)
	case p.accept("verbatim"):
		p.options.Verbatim = true
	case p.accept("language"):
		p.options.Language = p.next("LANGUAGE")
	case p.accept("slop"):
		p.options.Slop = new(p.integer("SLOP", -1))
	case p.accept("inorder"):
		p.options.InOrder = true
	case p.accept("nostopwords"):
		p.noStopWords = true
	case p.accept("scorer"):
		p.scorerName = p.next("SCORER")
	case p.accept("inkeys"):
		p.keys = setOf(p.counted("INKEYS"))
	case p.accept("infields"):
		p.inFields = setOf(p.counted("INFIELDS"))
	case p.accept("withcount"), p.accept("withoutcount"): // the count is always exact
	case p.accept("format"):
		if format := p.next("FORMAT"); !strings.EqualFold(format, "STRING") {
			p.fail("FORMAT %.64s is not supported", format)
		}
	default:
		return false
	}
	return true
}

func setOf(list [][]byte) map[string]bool {
	set := make(map[string]bool, len(list))
	for _, word := range list {
		set[string(word)] = true
	}
	return set
}

func (p *parser) parameters() {
	list := p.counted("PARAMS")
	switch {
	case p.options.Params != nil:
		p.fail("Multiple PARAMS are not allowed. Parameters can be defined only once")
	case len(list)%2 != 0:
		p.fail("Parameters must be specified in PARAM VALUE pairs")
	}
	p.options.Params = map[string]string{}
	for ; len(list) >= 2 && p.err == nil; list = list[2:] {
		name := string(list[0])
		if _, repeated := p.options.Params[name]; repeated {
			p.fail("Duplicate parameter `%.64s`", name)
		}
		p.options.Params[name] = string(list[1])
	}
}

// visibleIndex returns the definition against which the query is parsed. It has the effects of NOSTOPWORDS and INFIELDS.
func (p *parser) visibleIndex() *schema.Index {
	x := *p.index
	if p.noStopWords {
		x.StopWords = []string{}
	}
	if len(p.inFields) > 0 {
		x.Fields = slices.Clone(x.Fields)
		for i := range x.Fields {
			f := &x.Fields[i]
			f.NoIndex = f.NoIndex || f.Type == schema.Text && !p.inFields[f.Name]
		}
	}
	return &x
}

// searchOption is like commonOption for the options of FT.SEARCH.
func (p *parser) searchOption() bool {
	switch {
	case p.accept("limit"):
		p.limit()
	case p.accept("sortby"):
		if p.sorted {
			p.fail("Multiple SORTBY steps are not allowed")
		}
		p.sorted, p.sortBy = true, p.next("SORTBY")
		p.descending = !p.accept("asc") && p.accept("desc")
	case p.accept("return"):
		p.hasReturn, p.named = true, nil
		p.namedFields("RETURN", "")
	case p.accept("nocontent"):
		p.noContent = true
	case p.accept("withscores"):
		p.withScores = true
	case p.accept("withsortkeys"):
		p.withSortKeys = true
	case p.accept("filter"):
		field, lowest, highest := p.next("FILTER"), p.next("FILTER"), p.next("FILTER")
		p.addFilter(func(q *query.Query) error { return q.AddFilter(field, lowest, highest) })
	case p.accept("geofilter"):
		var a [5]string
		for i := range a {
			a[i] = p.next("GEOFILTER")
		}
		p.addFilter(func(q *query.Query) error { return q.AddGeoFilter(a[0], a[1], a[2], a[3], a[4]) })
	default:
		return false
	}
	return true
}

// addFilter notes a filter until the query is parsed. That refuses more than query.MaxNodes.
func (p *parser) addFilter(add func(*query.Query) error) {
	if len(p.filters) <= query.MaxNodes {
		p.filters = append(p.filters, add)
	}
}

func (p *parser) limit() {
	p.offset, p.count = p.integer("LIMIT", 0), p.integer("LIMIT", 0)
	switch {
	case p.count == 0 && p.offset != 0:
		p.fail("The `offset` of the LIMIT must be 0 when `num` is 0")
	case p.count > MaxResults:
		p.fail("LIMIT exceeds maximum of %d", MaxResults)
	case p.offset > MaxResults:
		p.fail("OFFSET exceeds maximum of %d", MaxResults)
	}
}

// namedFields reads the fields after RETURN or LOAD, each of which may have AS and a name. It drops a prefix of a field.
func (p *parser) namedFields(option, prefix string) {
	list := words{rest: p.counted(option)}
	for list.more() {
		f := namedField{field: strings.TrimPrefix(list.next(option), prefix)}
		switch f.name = f.field; {
		case !list.accept("as"):
		case list.more():
			f.name = list.next(option)
		default:
			list.fail("%s path AS name - must be accompanied with NAME", option)
		}
		if p.named = append(p.named, f); len(p.named) > MaxColumns {
			list.fail("%s may name at most %d fields", option, MaxColumns)
		}
	}
	p.abort(list.err)
}

// aggregateOption is like commonOption for the options and steps of FT.AGGREGATE.
func (p *parser) aggregateOption() bool {
	switch {
	case p.accept("load"):
		if p.plan.Grouped() {
			p.fail("LOAD cannot be applied after projectors or reducers")
		}
		if p.accept("*") {
			p.loadAll = true
		} else {
			p.namedFields("LOAD", "@")
		}
	case p.accept("addscores"):
		p.addScores = true
	case p.accept("withcursor"):
		p.cursor()
	default:
		used, err := p.plan.Add(p.rest)
		p.rest = p.rest[used:]
		p.abort(err)
		return used > 0 || err != nil
	}
	return true
}

func (p *parser) cursor() {
	p.cursorRows, p.cursorIdle = cmp.Or(p.cursorRows, defaultCursorRows), cmp.Or(p.cursorIdle, MaxIdle)
	for {
		switch {
		case p.accept("count"):
			p.cursorRows = p.integer("COUNT", 1)
		case p.accept("maxidle"):
			p.cursorIdle = min(time.Duration(p.integer("MAXIDLE", 1))*time.Millisecond, MaxIdle)
		default:
			return
		}
	}
}
