package gen

import (
	"math"
	"strconv"
)

// listed appends FIELDS, a number, which is mostly right, and as many of the given parts.
func listed(item part) part {
	return func(s *Sequence, args [][]byte) [][]byte {
		n := 1 + s.rand.IntN(4)
		said := n
		if s.oneIn(25) {
			said = s.rand.IntN(6) - 1
		}
		args = append(args, s.anyCase("fields"), strconv.AppendInt(nil, int64(said), 10))
		for range n {
			args = item(s, args)
		}
		return args
	}
}

// condition appends at most one condition of HEXPIRE. Redis refuses two conditions, and Valkey allows some pairs of them.
func condition(s *Sequence, args [][]byte) [][]byte {
	if s.oneIn(2) {
		return args
	}
	return oneWord("nx", "xx", "gt", "lt")(s, args)
}

func fieldPair(s *Sequence, args [][]byte) [][]byte { return number(s, element(s, args)) }

// validLifetime appends an expiry that is no error. Valkey refuses a wrong one only if the conditions of HSETEX hold.
func validLifetime(s *Sequence, args [][]byte) [][]byte {
	for {
		longer := lifetime(s, args)
		text := string(longer[len(longer)-1])
		if n, _ := strconv.ParseInt(text, 10, 64); n >= 0 && n < math.MaxInt64/1_000_000 && strconv.FormatInt(n, 10) == text {
			return longer
		}
	}
}

var (
	listedFields = listed(element)
	listedPairs  = listed(fieldPair)
	hsetexWords  = words(2, "fnx", "fxx", "nx", "xx", "keepttl")
)

// fieldExpiryShapes lists the commands for the expiry of single fields. Redis 7.0 lacks them, and Valkey 9 has them.
var fieldExpiryShapes = []shape{
	{"hexpire", 8, []part{key, seconds, condition, listedFields}},
	{"hpexpire", 8, []part{key, millis, condition, listedFields}},
	{"hexpireat", 6, []part{key, unix, condition, listedFields}},
	{"hpexpireat", 6, []part{key, unixMs, condition, listedFields}},
	{"httl", 6, []part{key, listedFields}},
	{"hpttl", 6, []part{key, listedFields}},
	{"hexpiretime", 6, []part{key, listedFields}},
	{"hpexpiretime", 6, []part{key, listedFields}},
	{"hpersist", 4, []part{key, listedFields}},
	{"hgetdel", 3, []part{key, listedFields}},
	{"hgetex", 8, []part{key, words(1, "persist", "persist", "keepttl"), maybe(lifetime), listedFields}},
	{"hsetex", 6, []part{key, maybe(lifetime), listedPairs}},
	{"hsetex", 10, []part{key, hsetexWords, maybe(validLifetime), hsetexWords, listedPairs}},
}
