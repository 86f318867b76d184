package gen

import "strconv"

// Places lie in a few regions, one of them at the date line. Distances are short enough for Redis to search correctly.
var (
	regions     = [][2]float64{{13, 38}, {-122, 37}, {0, 0}, {151, -33}}
	coordinates = part(func(s *Sequence, args [][]byte) [][]byte {
		if s.oneIn(60) {
			return float(s, float(s, args))
		}
		region := choose(s, regions)
		for _, degrees := range region {
			args = append(args, strconv.AppendFloat(nil, degrees+float64(s.rand.IntN(2000)-1000)/1000, 'f', -1, 64))
		}
		return args
	})
	places = part(func(s *Sequence, args [][]byte) [][]byte {
		for range 1 + s.rand.IntN(4) {
			args = element(s, coordinates(s, args))
		}
		return args
	})
	length = one(func(s *Sequence) []byte {
		if s.oneIn(30) {
			return choose(s, [][]byte{[]byte("-1"), []byte("x"), []byte("0")})
		}
		return strconv.AppendInt(nil, int64(s.rand.IntN(150)), 10)
	})
	unit = part(func(s *Sequence, args [][]byte) [][]byte {
		if s.oneIn(40) {
			return append(args, []byte("ly"))
		}
		return append(args, s.anyCase(choose(s, []string{"km", "km", "mi", "m", "ft"})))
	})
	circle = part(func(s *Sequence, args [][]byte) [][]byte {
		return unit(s, length(s, append(args, s.anyCase("byradius"))))
	})
	box = part(func(s *Sequence, args [][]byte) [][]byte {
		return unit(s, length(s, length(s, append(args, s.anyCase("bybox")))))
	})
	geoWords = part(func(s *Sequence, args [][]byte) [][]byte {
		for s.oneIn(2) {
			args = append(args, s.anyCase(choose(s, []string{"withdist", "withcoord", "withhash", "asc", "desc"})))
		}
		if s.oneIn(4) {
			args = few(s, append(args, s.anyCase("count")))
		}
		return args
	})
)

// areaWords appends the centre and the size of an area.
func areaWords(s *Sequence, args [][]byte) [][]byte {
	if s.oneIn(3) {
		args = element(s, append(args, s.anyCase("frommember")))
	} else {
		args = coordinates(s, append(args, s.anyCase("fromlonlat")))
	}
	if s.oneIn(2) {
		return circle(s, args)
	}
	return box(s, args)
}

func storeWords(s *Sequence, args [][]byte) [][]byte {
	return append(args, s.anyCase(choose(s, []string{"store", "storedist"})), s.key())
}

var geoShapes = []shape{
	{"geoadd", 30, []part{key, places}},
	{"geoadd", 5, []part{key, words(5, "nx", "xx", "ch"), places}},
	{"geopos", 5, []part{key, elements}},
	{"geohash", 5, []part{key, elements}},
	{"geodist", 8, []part{key, element, element, maybe(unit)}},
	{"geosearch", 15, []part{key, areaWords, geoWords}},
	{"geosearchstore", 5, []part{key, key, areaWords, words(2, "storedist")}},
	{"georadius", 5, []part{key, coordinates, length, unit, geoWords}},
	{"georadius", 2, []part{key, coordinates, length, unit, storeWords}},
	{"georadius_ro", 3, []part{key, coordinates, length, unit, geoWords}},
	{"georadiusbymember", 5, []part{key, element, length, unit, geoWords}},
	{"georadiusbymember", 2, []part{key, element, length, unit, storeWords}},
	{"georadiusbymember_ro", 3, []part{key, element, length, unit, geoWords}},
	{"zrange", 5, []part{key, position, position}},
	{"zrem", 3, []part{key, elements}},
}
