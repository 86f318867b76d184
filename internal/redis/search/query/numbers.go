package query

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/geo"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// A number with many digits or a long exponent adds slowNumberLength to the length of a query, since it may take 20 µs to convert.
const slowNumberLength = 256

// metres holds the length of each unit, as Redis has it.
var metres = map[string]float64{"m": 1, "km": 1000, "mi": 1609.34, "ft": 0.3048}

// bound is an end of a range.
type bound struct {
	value    float64
	excluded bool
}

// parseBound parses a number, which may be infinite, and may follow a ( that excludes it.
func parseBound(s string) (b bound, ok bool) {
	s, b.excluded = strings.CutPrefix(s, "(")
	value, err := strconv.ParseFloat(s, 64)
	b.value = value
	return b, (err == nil || errors.Is(err, strconv.ErrRange)) && !math.IsNaN(value)
}

// setRange makes a node of the kind None a Range, unless no number lies between the bounds.
func (n *Node) setRange(low, high bound) {
	if low.value > high.value || low.value == high.value && (low.excluded || high.excluded) {
		return
	}
	if low.excluded {
		low.value = math.Nextafter(low.value, math.Inf(1))
	}
	if high.excluded {
		high.value = math.Nextafter(high.value, math.Inf(-1))
	}
	if low.value <= high.value {
		n.Kind, n.Min, n.Max = Range, low.value, high.value
	}
}

// setCircle makes the node a Circle. It returns the text of an error, or "".
func (n *Node) setCircle(longitude, latitude, radius bound, unit string) (problem string) {
	n.Kind, n.Centre = Circle, geo.Point{Longitude: longitude.value, Latitude: latitude.value}
	factor, ok := metres[strings.ToLower(unit)]
	n.Radius = radius.value * factor
	switch {
	case !ok:
		return "Invalid GeoFilter unit; use m, km, mi or ft"
	case !n.Centre.Valid() || longitude.excluded || latitude.excluded:
		return "Invalid GeoFilter lat/lon; the longitude comes first, and the latitude must be within 85.05 degrees of the equator"
	case n.Radius <= 0 || math.IsInf(n.Radius, 0) || radius.excluded:
		return "Invalid GeoFilter radius; it must be finite and above 0"
	}
	return ""
}

// convert returns the number that s, the text or the value of a token, stands for.
func (p *parser) convert(at token, s string) (b bound, ok bool) {
	if e := strings.IndexAny(s, "eE"); len(s) > 24 || e >= 0 && len(strings.TrimLeft(s[e+1:], "+-")) > 2 {
		p.lengthen(at, slowNumberLength)
	}
	return parseBound(s)
}

// bound reads a number or a parameter, with any ( and minus signs before it.
func (p *parser) bound() bound {
	excluded, sign := p.accept('('), 1.0
	for p.accept('-') {
		sign = -sign
	}
	if p.token.kind != numberToken && p.token.kind != paramToken {
		p.expected("a number")
	}
	t := p.advance()
	s := p.literal(t)
	b, ok := p.convert(t, s)
	if !ok {
		p.fail("Invalid numeric value", t, "`%.64s` is no number", s)
	}
	return bound{sign * b.value, excluded || b.excluded}
}

// rangeOrCircle reads the numbers after an opening bracket, and the closing one.
func (p *parser) rangeOrCircle(s *scope) *Node {
	n, start := p.node(None), p.token
	first := p.bound()
	second := first
	if p.token.kind == ']' && !first.excluded {
		p.needDialect2(p.token, "a range with one number")
	} else {
		second = p.bound()
	}
	if p.token.kind == ']' || p.token.kind == noToken {
		p.expect(']', "']'")
		n.setRange(first, second)
		return p.inField(s, schema.Numeric, n)
	}
	radius, unit := p.bound(), p.value("a unit")
	p.expect(']', "']'")
	if problem := n.setCircle(first, second, radius, unit); problem != "" {
		p.fail(syntaxError, start, "%s", problem)
	}
	return p.inField(s, schema.Geo, n)
}

// comparison reads the operator and the number after a field.
func (p *parser) comparison(s *scope) *Node {
	operator := p.advance()
	p.needDialect2(operator, "a comparison")
	start := p.token
	low := p.bound()
	if low.excluded {
		p.fail(syntaxError, start, "expected a number")
	}
	high := low
	switch operator.source {
	case "<", "<=":
		low.value, high.excluded = math.Inf(-1), operator.source == "<"
	case ">", ">=":
		high.value, low.excluded = math.Inf(1), operator.source == ">"
	}
	n := p.node(None)
	n.setRange(low, high)
	if n = p.inField(s, schema.Numeric, n); operator.source == "!=" {
		return p.not(n)
	}
	return n
}
