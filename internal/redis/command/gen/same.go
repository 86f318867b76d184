package gen

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/resp"
)

// slack is the maximum difference of two servers' times in milliseconds. They read their clocks one after the other,
// possibly on a slow machine. It is much smaller than the distance between two expiries.
const slack = 20_000

// timed maps the commands that return times to the milliseconds in one of their units.
var timed = map[string]int64{
	"ttl": 1000, "pttl": 1, "expiretime": 1000, "pexpiretime": 1, "httl": 1000, "hpttl": 1, "hexpiretime": 1000, "hpexpiretime": 1,
}

// namedLimit matches the words that Quord adds to an error of Redis.
var namedLimit = regexp.MustCompile(`; the limit of a string is \d+ bytes \(--max-value\)`)

// Same reports whether two replies to a command are equal, except for small differences of times, and the order of elements
// that have none.
func Same(args [][]byte, a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	for _, start := range []string{"-NOGROUP ", "-ERR Unrecognized XCLAIM option", "-ERR Unrecognized XNACK option"} {
		if bytes.HasPrefix(a, []byte(start)) && bytes.HasPrefix(b, []byte(start)) {
			return true // Redis repeats a name only up to its first NUL byte
		}
	}
	if namedLimit.Match(b) {
		x, _, errX := resp.Parse(a)
		y, _, errY := resp.Parse(b)
		return errX == nil && errY == nil && namedLimit.ReplaceAllString(x.String(), "") == namedLimit.ReplaceAllString(y.String(), "")
	}
	name := lower(args[0])
	if (name == "object" || name == "memory") && len(args) > 1 {
		return sameObject(lower(args[1]), a, b)
	}
	switch name {
	case "dump":
		return sameDump(a, b)
	case "blmove", "brpoplpush": // after a wait, Redis replies with another null than at once
		none := map[string]bool{"*-1\r\n": true, "$-1\r\n": true}
		return none[string(a)] && none[string(b)]
	case "xreadgroup":
		return slices.ContainsFunc(args, func(word []byte) bool { return lower(word) == "claim" }) && sameOrder(times, a, b)
	case "get":
		return sameString(a, b)
	case "sort", "sort_ro":
		return slices.ContainsFunc(args, func(word []byte) bool { return lower(word) == "alpha" }) && sameUpToNUL(a, b)
	}
	if last := lower(args[len(args)-1]); last == "novalues" || last == "noscores" {
		name = "sscan"
	}
	if o, ok := orders[name]; ok {
		return sameOrder(o, a, b)
	}
	if a[0] == '-' && b[0] == '-' && expiresFields(name) {
		return true // Quord has the texts of Redis 7.4. Valkey has others, and may report another one of two mistakes.
	}
	if name == "hsetex" && string(a) == ":0\r\n" && wrongExpiry.Match(b) {
		return true // Valkey looks at the expiry only if the conditions hold
	}
	unit, ok := timed[name]
	return ok && sameTimes(unit, a, b)
}

var wrongExpiry = regexp.MustCompile(`^-ERR (value is not an integer|invalid expire time)`)

func expiresFields(name string) bool {
	return slices.ContainsFunc(fieldExpiryShapes, func(s shape) bool { return s.name == name })
}

// sameTimes reports whether two times, or two lists of times, are equal but for the slack. Negative numbers are no times.
func sameTimes(unit int64, a, b []byte) bool {
	x, _, errX := resp.Parse(a)
	y, _, errY := resp.Parse(b)
	if errX != nil || errY != nil || x.Kind != y.Kind {
		return false
	}
	if x.Kind != '*' {
		x.Elems, y.Elems = []resp.Value{x}, []resp.Value{y}
	}
	return slices.EqualFunc(x.Elems, y.Elems, func(x, y resp.Value) bool {
		m, errX := strconv.ParseInt(string(x.Text), 10, 64)
		n, errY := strconv.ParseInt(string(y.Text), 10, 64)
		return errX == nil && errY == nil && (m == n || m >= 0 && n >= 0 && max(m-n, n-m) <= slack/unit)
	})
}

// sameObject is Same for the subcommands of OBJECT and MEMORY. Redis gives a string another encoding after APPEND, SETRANGE
// or SETBIT than after SET. Servers need different amounts of memory, and Redis also returns that of an expired key.
func sameObject(subcommand string, a, b []byte) bool {
	switch subcommand {
	case "encoding":
		return stringEncoding(a) && stringEncoding(b)
	case "usage":
		return a[0] != '-' && b[0] != '-'
	}
	_, okA := integerReply(a)
	_, okB := integerReply(b)
	return okA && okB
}

func stringEncoding(reply []byte) bool {
	switch string(reply) {
	case "$3\r\nint\r\n", "$6\r\nembstr\r\n", "$3\r\nraw\r\n":
		return true
	}
	return false
}

func integerReply(b []byte) (int64, bool) {
	if len(b) < 4 || b[0] != ':' || !bytes.HasSuffix(b, []byte("\r\n")) {
		return 0, false
	}
	n, err := strconv.ParseInt(string(b[1:len(b)-2]), 10, 64)
	return n, err == nil
}

// Format returns a command with quoted arguments, with long ones shortened.
func Format(args [][]byte) string {
	var b []byte
	for i, a := range args {
		if i > 0 {
			b = append(b, ' ')
		}
		if len(a) > 60 {
			b = strconv.AppendQuote(b, string(a[:60]))
			b = append(b, "...("...)
			b = strconv.AppendInt(b, int64(len(a)), 10)
			b = append(b, " bytes)"...)
			continue
		}
		b = strconv.AppendQuote(b, string(a))
	}
	return string(b)
}

func lower(b []byte) string { return string(bytes.ToLower(b)) }
