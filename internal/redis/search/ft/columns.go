package ft

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/search/document"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// The names that mean the same in every index.
const (
	keyName   = document.KeyName
	scoreName = "__score"
	rootName  = "$"
)

const (
	// allMatchesDialect is the first dialect that shows all matches of a JSON path.
	allMatchesDialect = 3
	// maxPathWork bounds the work of compiling the JSON paths of a command. It is enough for a MiB of them.
	maxPathWork = 32 << 20
)

// origin tells where a leader finds the values of a column.
type origin uint8

const (
	fromStore origin = iota
	fromShard
	fromKey
	fromScore
	fromDistance
	// fromMerge is a score of FT.HYBRID, which only the client's node knows.
	fromMerge
)

// column is a value that each row has.
type column struct {
	name   string
	origin origin
	// Each of these belongs to one origin.
	stored   document.Field
	position int
	distance string
	score    hybridScore
	// sorts is set if the first step of FT.AGGREGATE sorts by the column.
	sorts bool
}

type sortColumn struct {
	column
	descending bool
}

// completeSearch sets the order and the columns of FT.SEARCH, and reports whether it uses scores.
func (p *parser) completeSearch() (usesScores bool) {
	p.rows, p.noContent = p.offset+p.count, p.noContent || p.hasReturn && len(p.named) == 0
	switch nearest := p.query.Nearest; {
	case p.sorted:
		if _, indexed := p.index.Field(p.sortBy); !indexed && !p.isDistance(p.sortBy) {
			p.fail("Property `%.64s` not loaded nor in schema", p.sortBy)
		}
		// Redis puts the newer one of two equal documents first if it sorts downwards. Keys with a time in them then have its order.
		p.order, p.keysDescend = []sortColumn{{p.operand(p.sortBy), p.descending}}, p.descending
	case nearest != nil:
		p.order = []sortColumn{{column: p.operand(nearest.Distance)}}
	case p.withScores || shard.ScoringOf(p.index, p.query) == shard.Relevant:
		p.order, usesScores = []sortColumn{{column{origin: fromScore}, true}}, true
	}
	switch {
	case p.noContent:
	case p.hasReturn:
		p.returnNamed()
	default:
		p.returnAll()
	}
	return usesScores || p.withScores
}

// returnNamed adds the columns of RETURN. As in Redis, the distances come first, and then the field of SORTBY.
func (p *parser) returnNamed() {
	distances := p.query.Distances
	ranks := make([][]namedField, len(distances)+2)
	for _, f := range p.named {
		rank := slices.Index(distances, f.name)
		switch {
		case rank >= 0:
		case p.sorted && f.name == p.sortBy:
			rank = len(distances)
		default:
			rank = len(distances) + 1
		}
		ranks[rank] = append(ranks[rank], f)
	}
	for _, f := range slices.Concat(ranks...) {
		p.addColumn(p.shown(f))
	}
}

// returnAll adds the columns of FT.SEARCH without RETURN. As in Redis, they are the distances, the field of SORTBY and the document.
func (p *parser) returnAll() {
	p.addDistances()
	if i, indexed := p.index.Field(p.sortBy); indexed && (p.index.On == schema.JSON || p.index.Fields[i].Path != p.sortBy) {
		p.addColumn(p.shown(namedField{p.sortBy, p.sortBy}))
	}
	p.addDocument()
}

func (p *parser) addDistances() {
	for _, name := range p.query.Distances {
		p.addColumn(p.operand(name))
	}
}

// addDocument lets the rows have the whole document.
func (p *parser) addDocument() {
	if p.index.On == schema.JSON {
		p.addColumn(p.shown(namedField{rootName, rootName}))
	} else {
		p.allFields = true
	}
}

// completeAggregate is like completeSearch for FT.AGGREGATE. It adds the columns that the reply shows or the steps read.
func (p *parser) completeAggregate() (usesScores bool) {
	p.abort(p.plan.Bind(p.options.Params))
	inputs := p.plan.Inputs()
	isInput := make(map[string]bool, len(inputs))
	for _, name := range inputs {
		isInput[name] = true
	}
	p.addDistances()
	if p.addScores {
		p.addColumn(column{name: scoreName, origin: fromScore})
	}
	for _, f := range p.named {
		p.addColumn(p.loaded(f, isInput[f.name]))
	}
	if p.loadAll {
		p.addDocument()
	}
	for _, name := range inputs {
		switch _, indexed := p.index.Field(name); {
		case p.allFields:
			p.addColumn(p.loaded(namedField{name, name}, true))
		case indexed || name == keyName:
			p.addColumn(p.operand(name))
		}
	}
	if p.abort(p.plan.Check(namesOf(p.columns))); p.err != nil {
		return false
	}
	p.takeHead()
	if p.plan.Grouped() { // no column of the documents remains
		p.columns, p.allFields = slices.DeleteFunc(p.columns, func(c column) bool { return !isInput[c.name] }), false
	}
	return slices.ContainsFunc(p.columns, func(c column) bool { return c.origin == fromScore })
}

// takeHead lets the leaders send only the rows that a first SORTBY or LIMIT can keep. The rows of KNN are chosen before any step.
func (p *parser) takeHead() {
	head, ok := p.plan.Head()
	if p.rows = allRows; !ok || p.query.Nearest != nil {
		return
	}
	p.rows, p.offset = head.Rows, head.Offset
	for _, key := range head.SortBy {
		p.columns[p.positions[key.Property]].sorts = true
		p.order = append(p.order, sortColumn{p.columns[p.positions[key.Property]], key.Descending})
	}
}

// addColumn adds a column, unless there is one with its name.
func (p *parser) addColumn(c column) {
	if _, taken := p.positions[c.name]; !taken {
		p.positions[c.name], p.columns = len(p.columns), append(p.columns, c)
	}
}

func namesOf(columns []column) []string {
	names := make([]string, len(columns))
	for i := range columns {
		names[i] = columns[i].name
	}
	return names
}

func (p *parser) isDistance(name string) bool { return slices.Contains(p.query.Distances, name) }

// shown returns the column of a field that a reply shows as the document has it.
func (p *parser) shown(f namedField) column { return p.column(f, document.Matches) }

// operand returns the column of a field that is sorted by or calculated with. As in Redis, a SORTABLE field gives its sort value.
func (p *parser) operand(name string) column {
	if i, indexed := p.index.Field(name); indexed && shard.HasValues(&p.index.Fields[i]) {
		return column{name: name, origin: fromShard, position: i}
	}
	return p.column(namedField{name, name}, document.Element)
}

// loaded returns the column of a field after LOAD, which steps may read. It takes the value from the shard if that equals the stored one.
// For steps, the first number of a JSON array stands for the array.
func (p *parser) loaded(f namedField, isInput bool) column {
	if i, indexed := p.index.Field(f.field); indexed && shard.HasValues(&p.index.Fields[i]) {
		numeric, inHash := p.index.Fields[i].Type == schema.Numeric, p.index.On == schema.Hash
		if numeric && (inHash || isInput) || inHash && p.index.Fields[i].Unnormalized {
			return column{name: f.name, origin: fromShard, position: i}
		}
	}
	if isInput {
		return p.column(f, document.Element)
	}
	return p.shown(f)
}

// column returns the column of a distance, of the key, or of a field in the store. The form applies from allMatchesDialect on.
func (p *parser) column(f namedField, form document.Form) column {
	switch _, indexed := p.index.Field(f.field); {
	case p.isDistance(f.field):
		return column{name: f.name, origin: fromDistance, distance: f.field}
	case f.field == keyName && !indexed:
		return column{name: f.name, origin: fromKey}
	case f.field == scoreName && p.hybrid != nil:
		return column{name: f.name, origin: fromMerge, score: combinedScore}
	case p.err != nil:
		return column{name: f.name}
	case p.options.Dialect < allMatchesDialect:
		form = document.First
	}
	stored, err := document.NewField(p.index, f.field, form, &p.pathMeter)
	if p.pathMeter.Err() != nil {
		p.fail("The JSON paths of the command are too long or too complex")
	}
	if err != nil {
		p.fail("Invalid JSONPath '%.64s': %v", f.field, err)
	}
	return column{name: f.name, stored: stored}
}
