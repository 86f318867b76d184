package zset

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/geo"
	"github.com/quorddb/quord/internal/redis/resp"
)

// geoSearch holds the arguments of GEOSEARCH and of its predecessor GEORADIUS.
type geoSearch struct {
	area geo.Area
	// polygon takes the place of area, unless it is nil.
	polygon *polygonSearch
	// unit is the unit of lengths in metres.
	unit  float64
	order placeOrder // 0: none
	count int        // 0: all
	any   bool

	withDistance, withCell, withPoint bool
	// stores is set if the result is stored at the key target. The scores are distances if storeDistance is set.
	stores, storeDistance bool
	target                []byte
	event                 string // of the stored result

	fromMember, fromPoint, byRadius, byBox bool
}

// geoForm describes the arguments that a command accepts.
type geoForm uint8

const (
	geoSearchForm geoForm = iota // GEOSEARCH
	geoStoreForm                 // GEOSEARCHSTORE
	geoRadiusForm                // GEORADIUS
	geoReadForm                  // GEORADIUS_RO
)

// parse parses the options in words. name is the command as the client wrote it.
func (s *geoSearch) parse(v eval.View, z *collection.SortedSet, form geoForm, name []byte, words [][]byte) (problem string) {
	searches := form == geoSearchForm || form == geoStoreForm
	for len(words) > 0 {
		used := 1
		switch more := len(words) - 1; {
		case eval.EqualFold(words[0], "withdist"):
			s.withDistance = true
		case eval.EqualFold(words[0], "withhash"):
			s.withCell = true
		case eval.EqualFold(words[0], "withcoord"):
			s.withPoint = true
		case eval.EqualFold(words[0], "any"):
			s.any = true
		case eval.EqualFold(words[0], "asc"):
			s.order = 1
		case eval.EqualFold(words[0], "desc"):
			s.order = -1
		case eval.EqualFold(words[0], "count") && more > 0:
			n, ok := resp.ParseInt(words[1])
			if !ok {
				return eval.ErrNotInteger
			}
			if n <= 0 {
				return "ERR COUNT must be > 0"
			}
			s.count, used = int(min(n, eval.MaxCount)), 2
		case form == geoRadiusForm && (eval.EqualFold(words[0], "store") || eval.EqualFold(words[0], "storedist")) && more > 0:
			s.stores, s.target, s.storeDistance, used = true, words[1], eval.EqualFold(words[0], "storedist"), 2
		case form == geoStoreForm && eval.EqualFold(words[0], "storedist"):
			s.storeDistance = true
		case searches:
			used, problem = s.parseArea(v, z, words)
			if problem != "" {
				return problem
			}
		default:
			return eval.ErrSyntax
		}
		words = words[used:]
	}
	return s.check(form, name)
}

// parseArea parses a word that describes the area, with its arguments.
func (s *geoSearch) parseArea(v eval.View, z *collection.SortedSet, words [][]byte) (used int, problem string) {
	switch more := len(words) - 1; {
	case eval.EqualFold(words[0], "bypolygon") && more > 1 && v.Format().Has(format.SortedSets3):
		if s.fromMember || s.fromPoint || s.byRadius || s.byBox {
			break
		}
		s.unit = 1
		s.polygon, used, problem = parsePolygon(v, words[1:])
		return 1 + used, problem
	case s.polygon != nil: // it has neither a centre nor a size
	case eval.EqualFold(words[0], "frommember") && more > 0 && !s.fromPoint:
		s.fromMember = true
		return 2, s.around(z, words[1])
	case eval.EqualFold(words[0], "fromlonlat") && more > 1 && !s.fromMember:
		s.fromPoint = true
		s.area.Centre, problem = parsePoint(words[1], words[2])
		return 3, problem
	case eval.EqualFold(words[0], "byradius") && more > 1 && !s.byBox:
		s.byRadius = true
		return 3, s.parseRadius(words[1], words[2])
	case eval.EqualFold(words[0], "bybox") && more > 2 && !s.byRadius:
		s.byBox, s.area.Box = true, true
		width, ok := eval.ParseScore(words[1])
		if !ok {
			return 0, "ERR need numeric width"
		}
		height, ok := eval.ParseScore(words[2])
		if !ok {
			return 0, "ERR need numeric height"
		}
		if width < 0 || height < 0 {
			return 0, "ERR height or width cannot be negative"
		}
		s.unit, ok = parseLength(words[3])
		if !ok {
			return 0, errGeoUnit
		}
		s.area.Width, s.area.Height = width*s.unit, height*s.unit
		return 4, ""
	}
	return 0, eval.ErrSyntax
}

func (s *geoSearch) parseRadius(length, unit []byte) (problem string) {
	radius, ok := eval.ParseScore(length)
	if !ok {
		return "ERR need numeric radius"
	}
	if radius < 0 {
		return "ERR radius cannot be negative"
	}
	s.unit, ok = parseLength(unit)
	if !ok {
		return errGeoUnit
	}
	s.area.Radius = radius * s.unit
	return ""
}

// around puts the centre at a member. In an empty set there is nothing to find, so it does not matter.
func (s *geoSearch) around(z *collection.SortedSet, member []byte) (problem string) {
	cell, found := placeOf(z, member)
	if !found && z.Len() > 0 {
		return errGeoPlace
	}
	s.area.Centre = geo.Decode(cell)
	return ""
}

func (s *geoSearch) check(form geoForm, name []byte) (problem string) {
	searches := form == geoSearchForm || form == geoStoreForm
	switch {
	case s.stores && (s.withDistance || s.withCell || s.withPoint):
		option := "STORE option in GEORADIUS"
		if searches {
			option = "GEOSEARCHSTORE"
		}
		return "ERR " + option + " is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
	case searches && s.polygon == nil && !s.fromMember && !s.fromPoint:
		return fmt.Sprintf("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for %s", name)
	case searches && s.polygon == nil && !s.byRadius && !s.byBox:
		return fmt.Sprintf("ERR exactly one of BYRADIUS and BYBOX can be specified for %s", name)
	case s.any && s.count == 0:
		return "ERR the ANY argument requires COUNT argument"
	}
	if s.count > 0 && !s.any && s.order == 0 {
		s.order = 1 // the nearest
	}
	return ""
}

// foundPlace is a member in the area.
type foundPlace struct {
	member   []byte
	score    float64 // its whole part is the cell
	distance float64 // in metres
}

// search returns the places in the area.
func (s *geoSearch) search(v eval.View, z *collection.SortedSet) (places []foundPlace, problem string) {
	var c eval.Copies
	size, most, enough := 0, v.Memory().Reply, false
	sieve := s.area.Sieve(s.withDistance || s.storeDistance || s.order != 0)
	cover, contains := s.area.Cover, sieve.Contains
	switch {
	case s.polygon != nil:
		cover, contains = s.polygon.Cover, s.polygon.contains
	case !v.Format().Has(format.PortablePlaces):
		cover = s.area.CoverFormat1
	}
	for _, r := range cover() {
		if enough || s.polygon.exhausted() || z.Len() == 0 {
			break
		}
		from, to := collection.BeforeScore(float64(r.Start)), collection.BeforeScore(float64(r.End))
		z.Ascend(from, to, func(member []byte, score float64) bool {
			distance, inside := contains(geo.Decode(cellOf(score)))
			if !inside {
				return !s.polygon.exhausted()
			}
			places = eval.AppendDoubling(places, foundPlace{c.Add(member), score, distance})
			size += len(member) + eval.ElementCost
			enough = size > most || s.any && len(places) == s.count
			return !enough && !s.polygon.exhausted()
		})
	}
	switch {
	case s.polygon.exhausted():
		return nil, s.polygon.problem()
	case size > most:
		return nil, eval.ResultTooLarge(v)
	}
	switch {
	case s.order == 0:
	case 0 < s.count && s.count < len(places) && v.Format().Has(format.TiedPlaces):
		s.order.sortFirst(places, s.count)
	default:
		slices.SortStableFunc(places, s.order.compare)
	}
	if s.count > 0 {
		places = places[:min(s.count, len(places))]
	}
	return places, ""
}

// run searches, and replies with the places or stores them.
func (s *geoSearch) run(v eval.View, z *collection.SortedSet, out []byte) []byte {
	places, problem := s.search(v, z)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	if s.stores {
		return s.store(v, places, out)
	}
	extra := 0
	for _, with := range []bool{s.withDistance, s.withCell, s.withPoint} {
		if with {
			extra++
		}
	}
	v.Hold(len(places) * extra * eval.ElementCost)
	out = resp.AppendArray(out, len(places))
	for _, p := range places {
		if extra > 0 {
			out = resp.AppendArray(out, 1+extra)
		}
		out = resp.AppendBulk(out, p.member)
		if s.withDistance {
			out = appendDistance(out, p.distance/s.unit)
		}
		if s.withCell {
			out = resp.AppendInt(out, int64(cellOf(p.score)))
		}
		if s.withPoint {
			out = appendPoint(out, geo.Decode(cellOf(p.score)))
		}
	}
	return out
}

func (s *geoSearch) store(v eval.View, places []foundPlace, out []byte) []byte {
	result := scoredMembers{list: make([]collection.Scored, len(places))}
	for i, p := range places {
		score := p.score
		switch {
		case s.storeDistance:
			score = p.distance / s.unit
		case !v.Format().Has(format.PlaceFractions):
			score = float64(cellOf(score))
		}
		result.list[i] = collection.Scored{Member: p.member, Score: score}
	}
	return result.store(v, s.event, s.target, out)
}

func evalGeoSearch(v eval.View, args [][]byte, out []byte) []byte {
	return searchPlaces(v, geoSearchForm, nil, args, args[1:], out)
}

func evalGeoSearchStore(v eval.View, args [][]byte, out []byte) []byte {
	return searchPlaces(v, geoStoreForm, args[1], args, args[2:], out)
}

// searchPlaces executes GEOSEARCH. words begins with the key.
func searchPlaces(v eval.View, form geoForm, target []byte, args, words [][]byte, out []byte) []byte {
	z, ok := collection.OpenSortedSet(v, words[0])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	s := geoSearch{stores: form == geoStoreForm, target: target, event: "geosearchstore"}
	if problem := s.parse(v, &z, form, args[0], words[1:]); problem != "" {
		return resp.AppendError(out, problem)
	}
	return s.run(v, &z, out)
}

// radiusCommand is GEORADIUS, or GEORADIUSBYMEMBER if byMember is set.
type radiusCommand struct {
	form     geoForm
	byMember bool
}

func searchRadius(v eval.View, args [][]byte, c radiusCommand, out []byte) []byte {
	z, ok := collection.OpenSortedSet(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	s := geoSearch{event: "georadiusstore"}
	var problem string
	words := args[3:]
	if c.byMember {
		problem = s.around(&z, args[2])
	} else {
		s.area.Centre, problem = parsePoint(args[2], args[3])
		words = args[4:]
	}
	if problem == "" && (!c.byMember || z.Len() > 0) {
		problem = s.parseRadius(words[0], words[1])
	}
	if problem == "" {
		problem = s.parse(v, &z, c.form, args[0], words[2:])
	}
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return s.run(v, &z, out)
}
