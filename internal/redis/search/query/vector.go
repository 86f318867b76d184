package query

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/search/schema"
)

// badVector begins the errors for the values in a clause on vectors.
const badVector = "Error parsing vector similarity query"

const badSize = badVector + ": query vector blob size (%d) does not match index's expected size (%d)"

func isNotFinite(f float64) bool { return math.IsNaN(f) || math.IsInf(f, 0) }

// AddNearest gives a query the KNN clause for the VSIM of FT.HYBRID. Its distance has the empty name. The text of an error is the whole
// error reply.
func (q *Query) AddNearest(field, blob string, k int) error {
	position, known := q.index.Field(field)
	f := &q.index.Fields[position]
	switch {
	case !known || f.Type != schema.Vector:
		return refuse("Expected a VECTOR field in VSIM, got `%.64s`", field)
	case len(blob) != f.Vector.Size():
		return refuse(badSize, len(blob), f.Vector.Size())
	}
	vector := f.Vector.Type.Decode(nil, []byte(blob))
	if i := slices.IndexFunc(vector, isNotFinite); i >= 0 {
		return refuse("%s: element %d of the vector is not finite", badVector, i)
	}
	q.Nearest = &Nearest{K: k, Field: position, Vector: vector}
	return nil
}

// nearest reads =>[KNN ...] and its attributes.
func (p *parser) nearest() *Nearest {
	p.advance()
	p.expect('[', "'{' or '['")
	command := p.token
	if !strings.EqualFold(command.source, "KNN") {
		p.expected("KNN")
	}
	p.needDialect2(p.advance(), "KNN")
	n := &Nearest{K: p.count()}
	s := p.named(p.expect(fieldToken, "a field"))
	n.Vector = p.vector(s)
	for p.token.kind == wordToken {
		name := p.advance()
		if strings.EqualFold(name.text, "AS") {
			p.nameDistance(&n.Distance, p.attribute(name))
		} else {
			p.tuning(p.attribute(name))
		}
	}
	p.expect(']', "']'")
	if p.token.kind == arrowToken {
		for a := range p.attributeList {
			if !p.commonAttribute(newNode(None), a) {
				p.vectorAttribute(&n.Distance, a)
			}
		}
	}
	if p.err != nil {
		return nil
	}
	n.Field = s.positions[0]
	if n.Distance == "" {
		p.nameDistance(&n.Distance, attribute{at: command, value: "__" + s.field.Name + "_score"})
	}
	return n
}

// count reads the k of KNN.
func (p *parser) count() int {
	if p.token.kind != numberToken && p.token.kind != paramToken {
		p.expected("the number of vectors")
	}
	t := p.advance()
	s := p.literal(t)
	k, err := strconv.Atoi(s)
	if err != nil || k < 0 {
		p.fail(syntaxError, t, "`%.64s` is no number of vectors", s)
	}
	return k
}

// vectorRange reads the brackets after a field if they begin with a word.
func (p *parser) vectorRange(s *scope) *Node {
	switch strings.ToUpper(p.token.text) {
	case "VECTOR_RANGE":
		p.needDialect2(p.advance(), "VECTOR_RANGE")
	case "WITHIN", "CONTAINS", "INTERSECTS", "DISJOINT":
		p.fail(unsupported, p.token, "queries on a GEOSHAPE are not supported")
	default:
		p.expected("a number or VECTOR_RANGE")
	}
	n, start := p.node(VectorRange), p.token
	radius := p.bound()
	if radius.excluded {
		p.fail(syntaxError, start, "expected a number")
	}
	if radius.value < 0 {
		p.fail(badVector+": negative radius", start, "the radius is %g", radius.value)
	}
	n.Fields, n.Radius, n.Vector = s.positions, radius.value, p.vector(s)
	p.expect(']', "']'")
	return n
}

// vector reads a parameter that holds a vector for the field of a scope.
func (p *parser) vector(s *scope) []float64 {
	p.need(s, schema.Vector)
	t := p.expect(paramToken, "a parameter that holds the vector")
	blob, v := p.param(t), &s.field.Vector
	if len(blob) != v.Size() {
		p.fail(fmt.Sprintf(badSize, len(blob), v.Size()), t, "the field has %d numbers of the type %s", v.Dimensions, v.Type)
	}
	if !p.lengthen(t, 8*v.Dimensions) {
		return nil
	}
	vector := v.Type.Decode(nil, []byte(blob))
	if i := slices.IndexFunc(vector, isNotFinite); i >= 0 {
		p.fail(badVector, t, "element %d of the vector is not finite", i)
	}
	return vector
}

// vectorAttribute applies an attribute that only clauses on vectors have.
func (p *parser) vectorAttribute(distance *string, a attribute) {
	if a.name == "yield_distance_as" {
		p.nameDistance(distance, a)
	} else {
		p.tuning(a)
	}
}

// nameDistance sets the name of a clause's distance.
func (p *parser) nameDistance(distance *string, a attribute) {
	_, isField := p.index.Field(a.value)
	switch {
	case *distance != "":
		p.fail("Distance field was specified twice for vector query", a.at, "%.64s and %.64s", *distance, a.value)
	case isField:
		p.fail(fmt.Sprintf("Property `%.64s` already exists in schema", a.value), a.at, "a distance needs a name of its own")
	case slices.Contains(p.Distances, a.value):
		p.fail(fmt.Sprintf("Property `%.64s` specified more than once", a.value), a.at, "a distance needs a name of its own")
	case len(p.Distances) == MaxDistances:
		p.fail(tooLarge, a.at, "a query may name at most %d distances", MaxDistances)
	}
	*distance, p.Distances = a.value, append(p.Distances, a.value)
}

// tuning checks an option that tunes the search in Redis's indexes. It has no effect on a scan.
func (p *parser) tuning(a attribute) {
	switch a.name {
	case "ef_runtime", "batch_size":
		n, err := strconv.Atoi(a.value)
		p.check(a, err == nil && n > 0)
	case "epsilon", "shard_k_ratio":
		p.check(a, p.amount(a) > 0)
	case "hybrid_policy":
		p.check(a, strings.EqualFold(a.value, "BATCHES") || strings.EqualFold(a.value, "ADHOC_BF"))
	default:
		p.unknown(a)
	}
}
