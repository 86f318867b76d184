package gen

import (
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// part appends one or more arguments.
type part func(s *Sequence, args [][]byte) [][]byte

// shape describes how to generate a command: its name, its relative frequency and its arguments.
type shape struct {
	name   string
	weight int
	parts  []part
}

func one(f func(s *Sequence) []byte) part {
	return func(s *Sequence, args [][]byte) [][]byte { return append(args, f(s)) }
}

var (
	key       = one((*Sequence).key)
	value     = one((*Sequence).value)
	integer   = one((*Sequence).integer)
	float     = one((*Sequence).float)
	offset    = one((*Sequence).offset)
	bit       = one((*Sequence).bit)
	bitOffset = one((*Sequence).bitOffset)
	seconds   = one(func(s *Sequence) []byte { return s.span(1000) })
	millis    = one(func(s *Sequence) []byte { return s.span(1) })
	unix      = one(func(s *Sequence) []byte { return s.moment(1000) })
	unixMs    = one(func(s *Sequence) []byte { return s.moment(1) })
	// database is mostly one of few, so that they share keys.
	database = one(func(s *Sequence) []byte {
		if s.oneIn(30) {
			return choose(s, [][]byte{[]byte("16"), []byte("-1"), []byte("x"), []byte("15")})
		}
		return []byte{'0' + byte(s.rand.IntN(3))}
	})
)

// keys appends one to four keys, possibly with duplicates.
func keys(s *Sequence, args [][]byte) [][]byte {
	for range 1 + s.rand.IntN(4) {
		args = append(args, s.key())
	}
	return args
}

func pairs(s *Sequence, args [][]byte) [][]byte {
	for range 1 + s.rand.IntN(3) {
		args = append(args, s.key(), s.value())
	}
	return args
}

// lifetime appends an expiry in any of its forms.
func lifetime(s *Sequence, args [][]byte) [][]byte {
	switch s.rand.IntN(4) {
	case 0:
		return append(args, s.anyCase("ex"), s.span(1000))
	case 1:
		return append(args, s.anyCase("px"), s.span(1))
	case 2:
		return append(args, s.anyCase("exat"), s.moment(1000))
	}
	return append(args, s.anyCase("pxat"), s.moment(1))
}

func inDatabase(s *Sequence, args [][]byte) [][]byte {
	return database(s, append(args, s.anyCase("db")))
}

// words appends some of the given words, and occasionally an invalid one.
func words(likely int, from ...string) part {
	return func(s *Sequence, args [][]byte) [][]byte {
		for s.rand.IntN(10) < likely {
			if s.oneIn(25) {
				args = append(args, s.anyCase(choose(s, []string{"nope", "ex", "px", "nxx", ""})))
			} else {
				args = append(args, s.anyCase(choose(s, from)))
			}
		}
		return args
	}
}

// maybe applies a part with probability one half.
func maybe(p part) part {
	return func(s *Sequence, args [][]byte) [][]byte {
		if s.oneIn(2) {
			return p(s, args)
		}
		return args
	}
}

// oneWord appends one of the given words, and rarely another one.
func oneWord(from ...string) part {
	return func(s *Sequence, args [][]byte) [][]byte {
		if s.oneIn(40) {
			return append(args, []byte("nope"))
		}
		return append(args, s.anyCase(choose(s, from)))
	}
}

// bitRange appends a start, an end and a unit, or only the first of them.
func bitRange(s *Sequence, args [][]byte) [][]byte {
	args = append(args, s.offset())
	if s.oneIn(4) {
		return args
	}
	args = append(args, s.offset())
	if s.oneIn(2) {
		return args
	}
	return oneWord("bit", "byte")(s, args)
}

// fieldOps returns the part with operations of BITFIELD, of the given number of kinds: GET, SET, INCRBY, OVERFLOW.
func fieldOps(kinds int) part {
	return func(s *Sequence, args [][]byte) [][]byte {
		for range s.rand.IntN(4) {
			kind := s.rand.IntN(kinds)
			if s.oneIn(30) {
				kind = s.rand.IntN(4)
			}
			if kind == 3 {
				args = oneWord("wrap", "sat", "fail")(s, append(args, s.anyCase("overflow")))
				continue
			}
			args = append(args, s.anyCase([]string{"get", "set", "incrby"}[kind]), s.fieldType(), s.fieldOffset())
			if kind > 0 {
				args = append(args, s.fieldValue())
			}
		}
		return args
	}
}

// payload appends the payload of a string. It is not longer than an argument may be.
func payload(s *Sequence, args [][]byte) [][]byte {
	b := s.value()
	return append(args, rdb.AppendString(nil, b[:min(len(b), s.cfg.MaxValue-20)]))
}

// restoreTTL appends the TTL of a RESTORE, which restoreWords may turn into a time in the past.
func restoreTTL(s *Sequence, args [][]byte) [][]byte {
	if s.oneIn(2) {
		return append(args, []byte("0"))
	}
	return append(args, s.span(1))
}

// restoreWords appends options of RESTORE.
func restoreWords(s *Sequence, args [][]byte) [][]byte {
	args = words(4, "replace", "replace", "absttl")(s, args)
	if s.oneIn(4) {
		args = append(args, s.anyCase(choose(s, []string{"idletime", "freq"})), s.offset())
	}
	return args
}

func minMatchLen(s *Sequence, args [][]byte) [][]byte {
	return append(args, s.anyCase("minmatchlen"), s.offset())
}

func samples(s *Sequence, args [][]byte) [][]byte {
	return append(args, s.anyCase("samples"), s.offset())
}

var (
	setWords    = words(3, "nx", "xx", "get", "keepttl")
	getexWords  = words(3, "persist", "persist", "keepttl")
	expireWords = words(4, "nx", "xx", "gt", "lt")
)

// shapes lists all data commands. Numeric strings are frequent enough for counters to succeed.
var shapes []shape

func init() { // scripts contain other commands
	shapes = allShapes
}

var allShapes = []shape{
	{"get", 10, []part{key}},
	{"set", 12, []part{key, value, setWords, maybe(lifetime), setWords}},
	{"set", 6, []part{key, integer}},
	{"set", 3, []part{key, float}},
	{"setnx", 3, []part{key, value}},
	{"setex", 3, []part{key, seconds, value}},
	{"psetex", 3, []part{key, millis, value}},
	{"getset", 3, []part{key, value}},
	{"getdel", 3, []part{key}},
	{"getex", 6, []part{key, getexWords, maybe(lifetime), maybe(getexWords)}},
	{"mget", 4, []part{keys}},
	{"mset", 3, []part{pairs}},
	{"msetnx", 3, []part{pairs}},
	{"append", 5, []part{key, value}},
	{"strlen", 3, []part{key}},
	{"getrange", 5, []part{key, offset, offset}},
	{"substr", 2, []part{key, offset, offset}},
	{"setrange", 5, []part{key, offset, value}},
	{"incr", 4, []part{key}},
	{"decr", 4, []part{key}},
	{"incrby", 5, []part{key, integer}},
	{"decrby", 5, []part{key, integer}},
	{"incrbyfloat", 8, []part{key, float}},
	{"del", 4, []part{keys}},
	{"unlink", 2, []part{keys}},
	{"exists", 3, []part{keys}},
	{"touch", 2, []part{keys}},
	{"type", 3, []part{key}},
	{"expire", 5, []part{key, seconds, expireWords}},
	{"pexpire", 4, []part{key, millis, expireWords}},
	{"expireat", 5, []part{key, unix, expireWords}},
	{"pexpireat", 4, []part{key, unixMs, expireWords}},
	{"ttl", 3, []part{key}},
	{"pttl", 3, []part{key}},
	{"expiretime", 4, []part{key}},
	{"pexpiretime", 4, []part{key}},
	{"persist", 3, []part{key}},
	{"setbit", 6, []part{key, bitOffset, bit}},
	{"getbit", 4, []part{key, bitOffset}},
	{"bitcount", 5, []part{key, maybe(bitRange)}},
	{"bitpos", 6, []part{key, bit, maybe(bitRange)}},
	{"bitop", 6, []part{oneWord("and", "or", "xor", "not"), key, keys}},
	{"bitfield", 8, []part{key, fieldOps(4)}},
	{"bitfield_ro", 4, []part{key, fieldOps(1)}},
	{"lcs", 5, []part{key, key, words(4, "len", "idx", "withmatchlen"), maybe(minMatchLen)}},
	{"rename", 3, []part{key, key}},
	{"renamenx", 3, []part{key, key}},
	{"copy", 4, []part{key, key, maybe(inDatabase), words(4, "replace")}},
	{"dump", 3, []part{key}},
	{"restore", 5, []part{key, restoreTTL, value, restoreWords}},
	{"restore", 4, []part{key, restoreTTL, payload, restoreWords}},
	{"object", 4, []part{oneWord("encoding", "refcount", "idletime", "freq"), key}},
	{"memory", 3, []part{oneWord("usage"), key, maybe(samples)}},
	{"move", 2, []part{key, database}},
	{"eval", 6, []part{script(false)}},
	{"eval_ro", 2, []part{script(false)}},
	{"evalsha", 3, []part{script(true)}},
	{"evalsha_ro", 1, []part{script(true)}},
	{"fcall", 3, []part{function}},
	{"fcall_ro", 1, []part{function}},
	{"lpush", 2, []part{key, value}},
	{"select", 4, []part{database}},
}

// valkeyShapes lists the commands that format 1 adds to each group. Valkey 9 has them.
var valkeyShapes = map[string][]shape{
	"": {
		{"set", 8, []part{key, value, ifEq, setWords, maybe(lifetime)}},
		{"delifeq", 6, []part{key, integer}},
		{"delifeq", 3, []part{key, value}},
	},
	"hash": fieldExpiryShapes,
}

// ifEq appends a condition that holds only sometimes.
func ifEq(s *Sequence, args [][]byte) [][]byte { return append(args, s.anyCase("ifeq"), s.integer()) }

// Commands returns the names of all data commands in the sequences, except LPUSH.
func Commands() []string {
	var names []string
	all := slices.AppendSeq([][]shape{shapes}, maps.Values(groups))
	for _, later := range laterShapes {
		all = slices.AppendSeq(all, maps.Values(later.byGroup))
	}
	for _, shape := range slices.Concat(all...) {
		if !slices.Contains(names, shape.name) {
			names = append(names, shape.name)
		}
	}
	return names
}
