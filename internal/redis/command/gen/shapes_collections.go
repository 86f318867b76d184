package gen

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
)

// Collections have few elements, so that commands meet those of earlier ones.
var (
	element = one((*Sequence).element)
	number  = one(func(s *Sequence) []byte {
		if s.oneIn(3) {
			return s.value()
		}
		return strconv.AppendInt(nil, int64(s.rand.IntN(100)-20), 10)
	})
)

// element returns a field, a member or an element of a list.
func (s *Sequence) element() []byte {
	switch s.rand.IntN(24) {
	case 0, 1:
		return s.value()
	case 2, 3:
		return s.longElement()
	}
	return strconv.AppendInt([]byte("e"), int64(s.rand.IntN(12)), 10)
}

// elements appends one to six elements.
func elements(s *Sequence, args [][]byte) [][]byte {
	for range 1 + s.rand.IntN(6) {
		args = append(args, s.element())
	}
	return args
}

// fields appends one to four pairs of a field and a value.
func fields(s *Sequence, args [][]byte) [][]byte {
	for range 1 + s.rand.IntN(4) {
		args = number(s, element(s, args))
	}
	return args
}

// all appends a cursor and options that make a scan return all elements at once.
func all(s *Sequence, args [][]byte) [][]byte {
	args = append(args, []byte("0"), s.anyCase("count"), []byte("1000000"))
	if s.oneIn(3) {
		args = append(args, s.anyCase("match"), choose(s, [][]byte{[]byte("*"), []byte("e?"), []byte("e1*"), []byte("[^e]*")}))
	}
	return args
}

// sample appends a count with which a command on random elements returns all of them, or as many as there are.
func sample(option string) part {
	return func(s *Sequence, args [][]byte) [][]byte {
		if s.oneIn(4) {
			return args
		}
		args = append(args, choose(s, [][]byte{[]byte("1000000"), []byte("-3"), []byte("0"), []byte("x"), []byte("-9223372036854775808")}))
		if option != "" && s.oneIn(2) {
			args = append(args, s.anyCase(option))
		}
		return args
	}
}

var hashShapes = []shape{
	{"hset", 20, []part{key, fields}},
	{"hmset", 3, []part{key, fields}},
	{"hsetnx", 4, []part{key, element, number}},
	{"hget", 6, []part{key, element}},
	{"hmget", 4, []part{key, elements}},
	{"hgetall", 6, []part{key}},
	{"hkeys", 2, []part{key}},
	{"hvals", 2, []part{key}},
	{"hdel", 5, []part{key, elements}},
	{"hlen", 3, []part{key}},
	{"hstrlen", 2, []part{key, element}},
	{"hexists", 2, []part{key, element}},
	{"hincrby", 5, []part{key, element, integer}},
	{"hincrby", 5, []part{key, element, number}},
	{"hincrbyfloat", 6, []part{key, element, float}},
	{"hrandfield", 3, []part{key, sample("withvalues")}},
	{"hscan", 3, []part{key, all}},
}

var (
	position = one(func(s *Sequence) []byte {
		if s.oneIn(20) {
			return s.integer()
		}
		return strconv.AppendInt(nil, int64(s.rand.IntN(24)-12), 10)
	})
	side = oneWord("left", "right")
)

var listShapes = []shape{
	{"lpush", 12, []part{key, elements}},
	{"rpush", 12, []part{key, elements}},
	{"lpushx", 3, []part{key, elements}},
	{"rpushx", 3, []part{key, elements}},
	{"lpop", 5, []part{key, maybe(position)}},
	{"rpop", 5, []part{key, maybe(position)}},
	{"llen", 4, []part{key}},
	{"lindex", 4, []part{key, position}},
	{"lset", 5, []part{key, position, element}},
	{"lrange", 12, []part{key, position, position}},
	{"ltrim", 2, []part{key, position, position}},
	{"linsert", 6, []part{key, oneWord("before", "after"), element, element}},
	{"lrem", 4, []part{key, position, element}},
	{"lpos", 8, []part{key, element, positionWords}},
	{"lmove", 6, []part{key, key, side, side}},
	{"rpoplpush", 4, []part{key, key}},
}

var setShapes = []shape{
	{"sadd", 20, []part{key, elements}},
	{"srem", 6, []part{key, elements}},
	{"scard", 3, []part{key}},
	{"sismember", 3, []part{key, element}},
	{"smismember", 3, []part{key, elements}},
	{"smembers", 4, []part{key}},
	{"smove", 4, []part{key, key, element}},
	{"spop", 1, []part{key, popAll}},
	{"srandmember", 3, []part{key, sample("")}},
	{"sscan", 3, []part{key, all}},
	{"sunion", 4, []part{keys}},
	{"sinter", 4, []part{keys}},
	{"sdiff", 4, []part{keys}},
	{"sunionstore", 3, []part{key, keys}},
	{"sinterstore", 3, []part{key, keys}},
	{"sdiffstore", 3, []part{key, keys}},
}

var (
	score = one(func(s *Sequence) []byte {
		if f := s.float(); s.oneIn(12) && !bytes.Contains(f, []byte("0x")) { // servers disagree on hexadecimal numbers that are too large
			return f
		}
		if s.oneIn(10) {
			return []byte("0.1") // the bytes of this score are no UTF-8
		}
		return strconv.AppendFloat(nil, float64(s.rand.IntN(40)-10)/2, 'g', -1, 64)
	})
	scoreBound = one(func(s *Sequence) []byte {
		b := score(s, nil)[0]
		switch {
		case s.oneIn(4):
			return append([]byte("("), b...)
		case s.oneIn(8):
			return []byte(choose(s, []string{"-inf", "+inf", "(-inf", "inf", "", "(", " 1"}))
		}
		return b
	})
	memberBound = one(func(s *Sequence) []byte {
		if s.oneIn(4) {
			return []byte(choose(s, []string{"-", "+", "", "x", "-x", "[", "("}))
		}
		return append([]byte(choose(s, []string{"[", "("})), s.element()...)
	})
)

// scored appends one to five scores with members.
func scored(s *Sequence, args [][]byte) [][]byte {
	for range 1 + s.rand.IntN(5) {
		args = element(s, score(s, args))
	}
	return args
}

// lexKey is the key of a sorted set whose members all have the score 0, and orderedKey that of one whose scores rise with the
// members. In other sets, lexicographical ranges have no defined result.
var lexKey = one(func(s *Sequence) []byte { return append(Key(s.cfg.Tag, 2), "lex"...) })

var orderedKey = one(func(s *Sequence) []byte { return append(Key(s.cfg.Tag, 2), "ordered"...) })

// keepsOrder reports whether a key is lexKey or orderedKey.
func (s *Sequence) keepsOrder(key []byte) bool {
	return string(key) == string(lexKey(s, nil)[0]) || string(key) == string(orderedKey(s, nil)[0])
}

// ordered appends a few members, or very many, whose scores have the order of their names.
func ordered(s *Sequence, args [][]byte) [][]byte {
	n := 1 + s.rand.IntN(5)
	if s.oneIn(20) {
		n = 2 * largeLength
	}
	for range n {
		digits := strconv.Itoa(s.rand.IntN(1000))
		args = append(args, []byte("0."+digits), []byte("e"+digits))
	}
	return args
}

// unscored appends one to five members with the score 0.
func unscored(s *Sequence, args [][]byte) [][]byte {
	for range 1 + s.rand.IntN(5) {
		args = element(s, append(args, []byte("0")))
	}
	return args
}

// lexWords appends the bounds and options of ZRANGE BYLEX.
func lexWords(s *Sequence, args [][]byte) [][]byte {
	args = append(memberBound(s, memberBound(s, args)), s.anyCase("bylex"))
	return words(3, "rev", "rev", "withscores")(s, maybe(limit)(s, args))
}

// limit appends an offset and a count.
func limit(s *Sequence, args [][]byte) [][]byte {
	return position(s, position(s, append(args, s.anyCase("limit"))))
}

// rangeWords appends the bounds and options of ZRANGE.
func rangeWords(s *Sequence, args [][]byte) [][]byte {
	switch s.rand.IntN(3) {
	case 0:
		args = append(scoreBound(s, scoreBound(s, args)), s.anyCase("byscore"))
	default:
		args = position(s, position(s, args))
	}
	return words(3, "rev", "rev", "withscores")(s, maybe(limit)(s, args))
}

var sortedSetShapes = []shape{
	{"zadd", 25, []part{key, scored}},
	{"zadd", 12, []part{key, words(5, "nx", "xx", "gt", "lt", "ch", "incr"), scored}},
	{"zadd", 6, []part{key, words(5, "nx", "xx", "gt", "lt", "incr"), score, element}},
	{"zincrby", 6, []part{key, score, element}},
	{"zcard", 3, []part{key}},
	{"zscore", 3, []part{key, element}},
	{"zmscore", 3, []part{key, elements}},
	{"zrem", 5, []part{key, elements}},
	{"zrank", 4, []part{key, element}},
	{"zrevrank", 4, []part{key, element}},
	{"zcount", 4, []part{key, scoreBound, scoreBound}},
	{"zlexcount", 3, []part{lexKey, memberBound, memberBound}},
	{"zpopmin", 3, []part{key, maybe(position)}},
	{"zpopmax", 3, []part{key, maybe(position)}},
	{"zrange", 14, []part{key, rangeWords}},
	{"zrangestore", 6, []part{key, key, rangeWords}},
	{"zrevrange", 5, []part{key, position, position, words(3, "withscores")}},
	{"zrangebyscore", 6, []part{key, scoreBound, scoreBound, words(3, "withscores"), maybe(limit)}},
	{"zrevrangebyscore", 6, []part{key, scoreBound, scoreBound, maybe(limit), words(3, "withscores")}},
	{"zrange", 4, []part{lexKey, lexWords}},
	{"zrangestore", 2, []part{key, lexKey, lexWords}},
	{"zadd", 5, []part{lexKey, unscored}},
	{"zrem", 2, []part{lexKey, elements}},
	{"zadd", 3, []part{orderedKey, ordered}},
	{"zrange", 3, []part{orderedKey, lexWords}},
	{"zlexcount", 1, []part{orderedKey, memberBound, memberBound}},
	{"zremrangebylex", 1, []part{orderedKey, memberBound, memberBound}},
	{"zrangebylex", 4, []part{lexKey, memberBound, memberBound, maybe(limit)}},
	{"zrevrangebylex", 4, []part{lexKey, memberBound, memberBound, maybe(limit)}},
	{"zremrangebyrank", 1, []part{key, position, position}},
	{"zremrangebyscore", 1, []part{key, scoreBound, scoreBound}},
	{"zremrangebylex", 1, []part{lexKey, memberBound, memberBound}},
	{"zrandmember", 3, []part{key, sample("withscores")}},
	{"zscan", 3, []part{key, all}},
}

// popAll appends a count with which all elements are removed, none, or an invalid one.
func popAll(s *Sequence, args [][]byte) [][]byte {
	return append(args, choose(s, [][]byte{[]byte("1000000"), []byte("0"), []byte("-1"), []byte("x")}))
}

// positionWords appends options of LPOS.
func positionWords(s *Sequence, args [][]byte) [][]byte {
	for s.oneIn(2) {
		args = position(s, append(args, s.anyCase(choose(s, []string{"rank", "count", "maxlen"}))))
	}
	return args
}

// groups lists the commands of each type.
var groups = map[string][]shape{
	"hash": hashShapes, "list": slices.Concat(listShapes, countedListShapes, blockingListShapes), "set": slices.Concat(setShapes, countedSetShapes),
	"hyperloglog": hyperLogLogShapes, "geo": geoShapes, "sort": sortShapes,
	"sorted-set": slices.Concat(sortedSetShapes, countedSortedShapes, blockingSortedShapes), "stream": slices.Concat(streamShapes, blockingStreamShapes),
}

// Collections returns the groups that Redis 7.0 has besides strings.
func Collections() []string { return slices.Sorted(maps.Keys(groups)) }

// Groups returns the names of all groups.
func Groups() []string {
	return slices.Concat([]string{""}, Collections(), []string{"bloom", "json", SketchGroup})
}

// common returns the commands that sequences of all groups have.
func common() (list []shape) {
	for _, s := range shapes {
		switch s.name {
		case "del", "exists", "type", "expire", "pexpireat", "persist", "ttl", "rename", "renamenx", "copy", "move", "select", "dump":
			s.weight = 1
			list = append(list, s)
		case "set":
			list = append(list, shape{s.name, 1, []part{key, value}})
		case "get":
			list = append(list, shape{s.name, 1, []part{key}})
		}
	}
	return list
}
