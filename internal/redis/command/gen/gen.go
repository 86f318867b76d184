// Package gen generates random sequences of commands to which two servers should give the same replies.
//
// A sequence is determined by its seed. It favours cases that reveal differences: few keys, so that commands meet the
// results of earlier ones; numbers and lengths at the limits of their ranges; wrong words, and too many or too few. It
// avoids cases in which correct servers may differ: the order of keys, words with a NUL byte in place of options, and
// expiries that depend on a difference of milliseconds. Same ignores the remaining small differences of times in
// replies.
//
// The package is independent of servers: the tests use it with in-memory evaluation and with real clusters.
package gen

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/command"
)

// Config describes the commands to generate.
type Config struct {
	// Seed determines the whole sequence.
	Seed uint64
	// Keys is the number of distinct keys; 0 means 6.
	Keys int
	// Tag, if not empty, is the hash tag of all keys, which places them in one slot.
	Tag string
	// Now is the current time in milliseconds since 1970; expiries are chosen around it.
	Now int64
	// MaxValue is the maximum length of values that both servers enforce in APPEND and SETRANGE; 0 means 1 MiB. Some
	// values have about this length.
	MaxValue int
	// Lists adds LPUSH, to create keys with another kind of value than a string, and leaves out DUMP, because the lists
	// have no elements.
	Lists bool
	// UpTo leaves out the commands and options that a server lacks. By default, the sequence has all of them.
	UpTo Limit
	// WithoutValkey leaves out the additions of format 1. They follow Valkey, which refuses some combinations that Redis 8 takes.
	WithoutValkey bool
	// Without leaves out these commands in the forms of Redis 7.0.
	Without []string
	// Databases adds SELECT, so that the sequence uses several databases.
	Databases bool
	// Group selects the commands of one type; see Groups. Some commands on all types, and some on strings, are among them. Empty
	// means strings.
	Group string
	// Large lets the sequence begin with commands that create large collections. Every sequence creates some later on.
	Large bool
	// Only, if not empty, restricts the sequence to these commands, in lower case.
	Only []string
}

// Limit is Redis70, or the number of a format. Valkey 9.1 has the commands of the formats 1 and 2, and Redis 8.8 those of format 3.
type Limit int

// Redis70 admits only what Redis 7.0 has.
const Redis70 Limit = -1

// laterShapes lists the commands and options that each format has added to those of Redis 7.0.
var laterShapes = []struct {
	since   Limit
	byGroup map[string][]shape
}{{1, valkeyShapes}, {2, format2Shapes}, {3, format3Shapes}, {6, commands6Shapes}}

// Sequence generates commands one by one. It is not safe for concurrent use.
type Sequence struct {
	cfg     Config
	rand    *rand.Rand
	first   [][][]byte // the next commands, before the random ones
	choices []shape
	total   int
	// later increases with each relative expiry, so that no two are close enough for a slow server to reverse their
	// order.
	later int64
	// entryTime is the time in the ID of the newest entry of a stream.
	entryTime int64
}

// New returns the sequence for a configuration.
func New(cfg Config) *Sequence {
	if cfg.Keys == 0 {
		cfg.Keys = 6
	}
	if cfg.MaxValue == 0 {
		cfg.MaxValue = 1 << 20
	}
	s := &Sequence{cfg: cfg, rand: rand.New(rand.NewPCG(cfg.Seed, 0x71756f7264))}
	all := shapes
	if cfg.Group != "" {
		all = slices.Concat(groups[cfg.Group], common())
	}
	all = slices.DeleteFunc(slices.Clone(all), func(s shape) bool { return slices.Contains(cfg.Without, s.name) })
	for _, later := range laterShapes {
		if (cfg.UpTo == 0 || later.since <= cfg.UpTo) && (later.since > 1 || !cfg.WithoutValkey) {
			all = slices.Concat(all, later.byGroup[cfg.Group])
		}
	}
	for _, shape := range all {
		if s.wanted(shape.name) {
			s.choices = append(s.choices, shape)
			s.total += shape.weight
		}
	}
	for i := 2; cfg.Large && i < cfg.Keys; i++ {
		s.first = append(s.first, s.largeCollection(Key(cfg.Tag, i))...)
	}
	return s
}

func (s *Sequence) wanted(name string) bool {
	if name == "select" && !s.cfg.Databases {
		return false
	}
	for _, only := range s.cfg.Only {
		if only == name {
			return true
		}
	}
	return len(s.cfg.Only) == 0
}

// Next returns the next command.
func (s *Sequence) Next() [][]byte {
	if len(s.first) == 0 && len(s.cfg.Only) == 0 && s.cfg.Group != "" && s.oneIn(largeEvery) {
		s.first = s.largeCollection(s.key())
	}
	if len(s.first) > 0 {
		args := s.first[0]
		s.first = s.first[1:]
		return args
	}
	n := s.rand.IntN(s.total)
	i := 0
	for ; n >= s.choices[i].weight; i++ {
		n -= s.choices[i].weight
	}
	args := [][]byte{s.anyCase(s.choices[i].name)}
	for _, part := range s.choices[i].parts {
		args = part(s, args)
	}
	if s.oneIn(40) {
		args = s.spoil(args)
	}
	if s.choices[i].name == "lpos" {
		avoidLeastRank(args)
	}
	if orders[s.choices[i].name] == random {
		avoidHugeSample(args)
	}
	return args
}

// avoidLeastRank replaces the rank -2⁶³, which overflows in Redis 7.0.
func avoidLeastRank(args [][]byte) {
	for i := 1; i < len(args); i++ {
		if lower(args[i-1]) == "rank" && string(args[i]) == "-9223372036854775808" {
			args[i] = []byte("-9223372036854775807")
		}
	}
}

// avoidHugeSample replaces a count for which Redis would repeat random elements until its machine has no memory left.
func avoidHugeSample(args [][]byte) {
	if len(args) > 2 {
		if n, err := strconv.ParseInt(string(args[2]), 10, 64); err == nil && n < -1000 && n != math.MinInt64 {
			args[2] = []byte("-1000")
		}
	}
}

// spoil drops, adds or swaps arguments, but never the name. Commands with a relative expiry only lose or gain a word. A
// swapped number could become an expiry of a few milliseconds, and whether the key still exists afterwards would depend
// on the speed of the servers.
func (s *Sequence) spoil(args [][]byte) [][]byte {
	last := len(args) - 1
	if spec := command.Lookup(args[0]); spec != nil && spec.Blocking != nil {
		return args // another timeout could be 0, which means forever
	}
	name := lower(args[0])
	if expiresFields(name) {
		name = "expire"
	}
	switch name {
	case "restore", "set", "msetex", "increx", "setex", "psetex", "getex", "expire", "pexpire", "expireat", "pexpireat":
		if s.oneIn(2) || last == 0 {
			return append(args, []byte("extra"))
		}
		return args[:last]
	case "bitop": // a further argument would be a key without the tag, and a swapped one too
		return args[:last]
	case "zrank", "zrevrank": // Redis 7.0 accepts no further argument
		return args[:last]
	}
	switch {
	case s.oneIn(3) || last == 0 || name == "spop": // without a count its effect is random
		return append(args, s.value())
	case s.oneIn(2):
		return args[:last]
	default:
		i := 1 + s.rand.IntN(last)
		if name != "zadd" || !s.keepsOrder(args[1]) {
			args[i], args[last] = args[last], args[i]
		}
		return args
	}
}

func (s *Sequence) oneIn(n int) bool { return s.rand.IntN(n) == 0 }

func choose[T any](s *Sequence, from []T) T { return from[s.rand.IntN(len(from))] }

// anyCase returns word in lower, upper or mixed case.
func (s *Sequence) anyCase(word string) []byte {
	b := []byte(word)
	switch s.rand.IntN(4) {
	case 0:
		return bytes.ToUpper(b)
	case 1:
		for i := range b {
			if s.oneIn(2) {
				b[i] = bytes.ToUpper(b[i : i+1])[0]
			}
		}
	}
	return b
}

// key returns a random key. Key 0 is empty if there is no tag, and key 1 contains bytes that need quoting.
func (s *Sequence) key() []byte { return Key(s.cfg.Tag, s.rand.IntN(s.cfg.Keys)) }

// Key returns the i-th key with the tag.
func Key(tag string, i int) []byte {
	var b []byte
	if tag != "" {
		b = append(append(append(b, '{'), tag...), '}')
	}
	switch i {
	case 0:
		return b
	case 1:
		return append(b, "\x00\r\n\xff key"...)
	}
	return strconv.AppendInt(append(b, 'k'), int64(i), 10)
}

// value returns a typical or unusual value: text, binary data, valid and invalid numbers, and sometimes a long value.
func (s *Sequence) value() []byte {
	switch s.rand.IntN(12) {
	case 0:
		return nil
	case 1, 2, 3:
		return s.integer()
	case 4, 5:
		return s.float()
	case 6:
		return []byte("\x00\r\n$-1\r\n\xfe\xff")
	case 7:
		return bytes.Repeat([]byte{byte('a' + s.rand.IntN(26))}, s.rand.IntN(1000))
	case 8:
		if s.cfg.Group == "" && s.oneIn(50) {
			return bytes.Repeat([]byte("q"), s.cfg.MaxValue-s.rand.IntN(3))
		}
	}
	b := make([]byte, s.rand.IntN(12))
	for i := range b {
		b[i] = byte(' ' + s.rand.IntN(95))
	}
	return b
}

var edges = []string{
	"0", "1", "-1", "2", "10", "-10", "9223372036854775807", "9223372036854775806", "-9223372036854775808",
	"-9223372036854775807", "9223372036854775808", "-9223372036854775809", "18446744073709551616",
	"99999999999999999999999", "4611686018427387904", "-0", "+1", "01", " 1", "1 ", "", "-", "abc", "1.0", "1e3", "0x10",
}

func (s *Sequence) integer() []byte {
	if s.oneIn(2) {
		return []byte(choose(s, edges))
	}
	n := s.rand.Int64() >> s.rand.IntN(63)
	if s.oneIn(2) {
		n = -n
	}
	return strconv.AppendInt(nil, n, 10)
}

var floatEdges = []string{
	"0", "-0", "0.0", "1", "-1", "0.1", "-0.1", "3.0e3", "1e17", "1e-17", "5e-18", "4.9e-18", "-4e-18", "1.5", ".5", "5.", ".",
	"123456789.123456789", "0.00000000000000001", "99999999999999999999.5", "18446744073709551615",
	"18446744073709551616", "18446744073709551617", "9223372036854775807.5", "1e300", "1e400", "1e4932", "-1e4932",
	"1.18973149535723176502e+4932", "1.18973149535723176503e+4932", "1.19e4932", "1e4933", "1e99999999999999999999", "0e999999999999",
	"1e-4931", "1e-4950", "1.9e-4951", "1.7e-4951", "1e-4960", "1e-99999999", "inf", "-inf", "+INF", "Infinity", "infinit", "nan", "-nan",
	"nan(1)", "0x10", "0x1.8p3", "0x.8", "0x", "0x1p", "-0x1P-2", "0x1p16383", "0x1p16384", "0xffffffffffffffff.8",
	"1e", "1e+", "e1", "+1", "++1", "+-1", " 1", "1 ", "", "1,5", "1_000", "abc", "1.2.3",
}

// longestNumber is the maximum length in bytes of a number in Redis.
const longestNumber = 5*1024 - 1

func (s *Sequence) float() []byte {
	switch s.rand.IntN(4) {
	case 0, 1:
		return []byte(choose(s, floatEdges))
	case 2:
		return strconv.AppendFloat(nil, s.rand.NormFloat64()*math.Pow(10, float64(s.rand.IntN(40)-20)), 'g', -1, 64)
	}
	b := []byte{'-'}[:s.rand.IntN(2)]
	digits := 1 + s.rand.IntN(30)
	point := s.rand.IntN(digits + 1)
	for i := range digits {
		if i == point {
			b = append(b, '.')
		}
		b = append(b, byte('0'+s.rand.IntN(10)))
	}
	if s.oneIn(60) { // around the maximum length
		b = append(b, bytes.Repeat([]byte("7"), longestNumber-len(b)+s.rand.IntN(3)-1)...)
	}
	return b
}

// offset returns an index into a value, usually a small one.
func (s *Sequence) offset() []byte {
	switch s.rand.IntN(12) {
	case 0:
		return []byte(choose(s, edges))
	case 1:
		if s.oneIn(20) {
			return strconv.AppendInt(nil, int64(s.cfg.MaxValue-s.rand.IntN(10)), 10)
		}
		return strconv.AppendInt(nil, int64(s.cfg.MaxValue+s.rand.IntN(10)), 10)
	}
	return strconv.AppendInt(nil, int64(s.rand.IntN(40)-12), 10)
}

// bitOffset returns the position of a bit, usually a small one. No field at it ends between MaxValue and 2³² bits, because a low
// limit of values bounds only the bitmaps of Redis.
func (s *Sequence) bitOffset() []byte {
	switch s.rand.IntN(14) {
	case 0:
		return []byte(choose(s, edges))
	case 1:
		if s.oneIn(10) {
			return strconv.AppendInt(nil, int64(8*s.cfg.MaxValue-64-s.rand.IntN(20)), 10)
		}
		return strconv.AppendInt(nil, 1<<32+int64(s.rand.IntN(20)), 10)
	}
	return strconv.AppendInt(nil, int64(s.rand.IntN(200)), 10)
}

func (s *Sequence) bit() []byte {
	if s.oneIn(20) {
		return []byte(choose(s, edges))
	}
	return []byte{byte('0' + s.rand.IntN(2))}
}

// fieldType returns the type of an integer for BITFIELD.
func (s *Sequence) fieldType() []byte {
	if s.oneIn(25) {
		return []byte(choose(s, []string{"", "i", "u", "i0", "u64", "i65", "u-1", "x8", "8", "i08", "u99999999999999999999"}))
	}
	if s.oneIn(3) {
		return []byte(choose(s, []string{"u8", "i8", "u16", "i16", "i32", "u32", "i64", "u63"}))
	}
	if s.oneIn(2) {
		return strconv.AppendInt([]byte{'u'}, int64(1+s.rand.IntN(63)), 10)
	}
	return strconv.AppendInt([]byte{'i'}, int64(1+s.rand.IntN(64)), 10)
}

// fieldOffset returns the position of an integer for BITFIELD, in bits or in integers.
func (s *Sequence) fieldOffset() []byte {
	if s.oneIn(3) {
		return strconv.AppendInt([]byte{'#'}, int64(s.rand.IntN(6)-s.rand.IntN(20)/19), 10)
	}
	return s.bitOffset()
}

// fieldValue returns a number for BITFIELD. It avoids the smallest ones, with which Redis overflows.
func (s *Sequence) fieldValue() []byte {
	for {
		if n := s.integer(); len(n) < len("-1000000000000000000") || n[0] != '-' {
			return n
		}
	}
}

var badTimes = []string{
	"0", "-1", "-100000", "9223372036854775807", "-9223372036854775808", "9223372036854775", "9223372036854776",
	"-9223372036854776", "9223372036854775808", "", "abc", "1.5", "010",
}

// step is the minimum distance between two expiries in milliseconds; it exceeds the duration of any test.
const step = 100_000

// span returns a unique relative expiry, in units of the given number of milliseconds.
func (s *Sequence) span(unit int64) []byte {
	if s.oneIn(8) {
		return []byte(choose(s, badTimes))
	}
	s.later++
	return strconv.AppendInt(nil, (10+s.later)*step/unit, 10)
}

// moment returns an absolute expiry, in units of the given number of milliseconds, in the past or well in the future.
// Some are equal.
func (s *Sequence) moment(unit int64) []byte {
	switch s.rand.IntN(8) {
	case 0:
		return []byte(choose(s, badTimes))
	case 1:
		return strconv.AppendInt(nil, (s.cfg.Now-s.rand.Int64N(1_000_000))/unit, 10)
	}
	ahead := s.rand.Int64N(4) // often equal
	if s.oneIn(2) {
		ahead = s.rand.Int64N(s.later + 10)
	}
	at := s.cfg.Now + (10+ahead)*step + step/2
	return strconv.AppendInt(nil, at/unit, 10)
}
