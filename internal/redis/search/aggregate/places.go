package aggregate

import (
	"math"
	"strings"

	"github.com/quorddb/quord/internal/redis/geo"
)

// geoDistance gives the distance between two places in metres, rounded to centimetres. As in Redis, it gives NaN for other arguments.
func geoDistance(b *budget, args []Value) Value {
	const distanceWork = 16
	from, args, hasFrom := cutPlace(b, args)
	to, args, hasTo := cutPlace(b, args)
	if !hasFrom || !hasTo || len(args) > 0 || !b.spend(distanceWork) {
		return Number(math.NaN())
	}
	return Number(math.Round(geo.Distance(from, to)*100) / 100)
}

// cutPlace returns the place with which some arguments begin. That is a string like the value of a GEO field, or two numbers.
func cutPlace(b *budget, args []Value) (p geo.Point, rest []Value, ok bool) {
	if len(args) == 0 || !b.read(len(args[0].text)) {
		return p, nil, false
	}
	var x, y Value
	s := textOrEmpty(args[0])
	switch i := strings.IndexAny(s, ", "); {
	case i >= 0:
		x, y, rest = Text(s[:i]), Text(strings.TrimLeft(s[i+1:], " ")), args[1:]
	case len(args) > 1:
		x, y, rest = args[0], args[1], args[2:]
	}
	longitude, hasLongitude := toNumber(b, x)
	latitude, hasLatitude := toNumber(b, y)
	ok = hasLongitude && hasLatitude && math.Abs(longitude) <= 180 && math.Abs(latitude) <= 90
	return geo.Point{Longitude: longitude, Latitude: latitude}, rest, ok
}
