package gen

import "strconv"

// SORT finds the weight of the element 7 in the key w7, and in a field of the hash h7.
var (
	digit  = one(func(s *Sequence) []byte { return strconv.AppendInt(nil, int64(s.rand.IntN(12)), 10) })
	digits = part(func(s *Sequence, args [][]byte) [][]byte {
		for range 1 + s.rand.IntN(6) {
			args = digit(s, args)
		}
		return args
	})
	// weight is a number, mostly. After one that is too large, Redis 7.0 refuses others by mistake.
	weight = one(func(s *Sequence) []byte {
		if s.oneIn(150) {
			return []byte(choose(s, []string{"", "x", " 3", "nan", "0x10", "7 "}))
		}
		return strconv.AppendFloat(nil, float64(s.rand.IntN(40)-10)/2, 'g', -1, 64)
	})
	// neverSet is the key of a list or a sorted set: the members of a set have no order of their own.
	neverSet = one(func(s *Sequence) []byte { return append(Key(s.cfg.Tag, 2), "sorted"...) })
)

// derived returns a part with a key that consists of a letter and a digit, or '*' in its place.
func derived(letter string, digit func(s *Sequence) []byte) part {
	return one(func(s *Sequence) []byte {
		prefix := ""
		if s.cfg.Tag != "" {
			prefix = "{" + s.cfg.Tag + "}"
		}
		return append([]byte(prefix+letter), digit(s)...)
	})
}

func digitOf(s *Sequence) []byte { return digit(s, nil)[0] }

func star(after ...string) func(s *Sequence) []byte {
	return func(s *Sequence) []byte { return []byte("*" + choose(s, after)) }
}

func scoredDigits(s *Sequence, args [][]byte) [][]byte {
	for range 1 + s.rand.IntN(5) {
		args = digit(s, append(args, strconv.AppendInt(nil, int64(s.rand.IntN(40)), 10)))
	}
	return args
}

func sortBy(s *Sequence, args [][]byte) [][]byte {
	args = append(args, s.anyCase("by"))
	if s.oneIn(3) {
		return derived("h", star("->f", "->f", "->none", "->"))(s, args)
	}
	return derived("w", star("", "", "", "x"))(s, args)
}

// sortWords appends options of SORT that define the order.
func sortWords(s *Sequence, args [][]byte) [][]byte {
	if s.oneIn(3) {
		args = append(args, s.anyCase("alpha"))
	} else {
		args = maybe(sortBy)(s, args)
	}
	return sortResult(s, args)
}

func sortResult(s *Sequence, args [][]byte) [][]byte {
	args = maybe(limit)(s, words(3, "asc", "desc", "desc")(s, args))
	for s.oneIn(3) {
		args = append(args, s.anyCase("get"))
		switch s.rand.IntN(4) {
		case 0:
			args = append(args, []byte(choose(s, []string{"#", "#", "constant"})))
		case 1:
			args = derived("h", star("->f", "->g"))(s, args)
		default:
			args = derived("w", star(""))(s, args)
		}
	}
	return args
}

func keepOrder(s *Sequence, args [][]byte) [][]byte {
	return sortResult(s, append(args, s.anyCase("by"), []byte("nosort")))
}

func sortStore(s *Sequence, args [][]byte) [][]byte { return append(args, s.anyCase("store"), s.key()) }

var sortShapes = []shape{
	{"rpush", 15, []part{key, digits}},
	{"sadd", 15, []part{key, digits}},
	{"zadd", 10, []part{key, scoredDigits}},
	{"set", 15, []part{derived("w", digitOf), weight}},
	{"hset", 8, []part{derived("h", digitOf), oneWord("f", "g"), weight}},
	{"sort", 30, []part{key, sortWords}},
	{"sort_ro", 8, []part{key, sortWords}},
	{"sort", 10, []part{key, sortWords, sortStore}},
	{"sort", 4, []part{key, keepOrder, sortStore}},
	{"sort", 8, []part{neverSet, keepOrder}},
	{"rpush", 3, []part{neverSet, digits}},
	{"zadd", 3, []part{neverSet, scoredDigits}},
	{"lrange", 5, []part{key, position, position}},
	{"del", 4, []part{keys}},
	{"del", 1, []part{neverSet}},
}
