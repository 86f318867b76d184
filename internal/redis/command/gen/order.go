package gen

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/hyperloglog"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/resp"
)

// order tells how the elements of a reply may differ between two correct servers.
type order int

const (
	exact       order = iota
	anyOrder          // the elements may come in any order
	anyPair           // pairs of elements may come in any order
	numbers           // numbers may have several texts: Redis 7.0 writes 0.1 as 0.10000000000000001
	numberPairs       // both: pairs in any order, and numbers
	times             // times differ a little; Redis 7.0 knows fewer of them, and creates consumers later
	random            // only the number of elements is the same
)

// orders lists the commands with replies in no fixed order.
var orders = map[string]order{
	"zadd": numbers, "zincrby": numbers, "zscore": numbers, "zmscore": numbers, "zpopmin": numbers, "zpopmax": numbers, "zrange": numbers,
	"bzpopmin": numbers, "bzpopmax": numbers, "bzmpop": numbers,
	"zunion": numbers, "zinter": numbers, "zdiff": numbers, "zmpop": numbers,
	"zrevrange": numbers, "zrangebyscore": numbers, "zrevrangebyscore": numbers,
	"hgetall": anyPair, "hkeys": anyOrder, "hvals": anyOrder, "hscan": anyPair, "hrandfield": random,
	"smembers": anyOrder, "spop": anyOrder, "srandmember": random, "sscan": anyOrder, "sunion": anyOrder, "sinter": anyOrder,
	"sdiff": anyOrder, "zrandmember": random, "zscan": numberPairs,
	"geosearch": anyOrder, "georadius": anyOrder, "georadius_ro": anyOrder, "georadiusbymember": anyOrder,
	"georadiusbymember_ro": anyOrder,
	"xpending":             times, "xinfo": times,
}

// sameDump reports whether two replies to DUMP hold the same value. Payloads have several encodings.
func sameDump(a, b []byte) bool {
	x, scoresX, okX := dumped(a)
	y, scoresY, okY := dumped(b)
	return okX && okY && x == y && maps.EqualFunc(scoresX, scoresY, sameScore)
}

// sameScore reports whether two scores are equal but for the last bits, in which the distances of places may differ.
func sameScore(a, b float64) bool {
	return a == b || math.Abs(a-b) <= 1e-14*min(math.Abs(a), math.Abs(b)) && !math.IsInf(a, 0)
}

// dumped describes the value in a reply to DUMP. The members of a sorted set are only in scores.
func dumped(reply []byte) (text string, scores map[string]float64, ok bool) {
	payload, rest, err := resp.BulkAt(reply)
	if err != nil || len(rest) > 0 {
		return "", nil, false
	}
	value, err := rdb.Parse(payload, len(payload)*100)
	if err != nil {
		return "", nil, false
	}
	var parts []string
	switch value.Kind {
	case rdb.List, rdb.Set:
		for e := range value.Elements() {
			parts = append(parts, strconv.Quote(string(e)))
		}
	case rdb.SortedSet:
		scores = map[string]float64{}
		for m, score := range value.Members() {
			scores[string(m)] = score
		}
	case rdb.Hash:
		for f := range value.Fields() {
			parts = append(parts, fmt.Sprintf("%q=%q, expires: %v", f.Name, f.Value, f.ExpireAt != 0))
		}
	case rdb.Stream:
		parts = dumpedStream(value)
	}
	if value.Kind != rdb.List {
		slices.Sort(parts)
	}
	return fmt.Sprint(value.Kind, withoutResult(value.Text()), parts), scores, true
}

// withoutResult describes a string. A HyperLogLog is described by its registers: Redis stores results in it.
func withoutResult(text []byte) string {
	var registers hyperloglog.Registers
	if registers.Decode(text) == nil {
		return fmt.Sprint(registers)
	}
	return string(text)
}

// sameString reports whether two replies to GET are equal but for the results in a HyperLogLog.
func sameString(a, b []byte) bool {
	x, _, errX := resp.BulkAt(a)
	y, _, errY := resp.BulkAt(b)
	return errX == nil && errY == nil && withoutResult(x) == withoutResult(y)
}

// sameUpToNUL reports whether two lists are equal if each element ends at its first NUL byte. SORT with ALPHA ignores the rest in
// Redis, which gives no order to equal elements.
func sameUpToNUL(a, b []byte) bool {
	x, _, errX := resp.Parse(a)
	y, _, errY := resp.Parse(b)
	return errX == nil && errY == nil && x.Kind == '*' && y.Kind == '*' && slices.EqualFunc(x.Elems, y.Elems, func(x, y resp.Value) bool {
		m, _, _ := strings.Cut(string(x.Text), "\x00")
		n, _, _ := strings.Cut(string(y.Text), "\x00")
		return x.Kind == y.Kind && m == n
	})
}

// dumpedStream describes a stream without times, and without consumers that have no pending entries (see streamShapes).
func dumpedStream(value *rdb.Value) (parts []string) {
	for e := range value.Entries() {
		parts = append(parts, fmt.Sprintf("%v %q", e.ID, e.Fields))
	}
	s := value.Stream()
	parts = append(parts, fmt.Sprint(s.Last, s.Deleted, s.Added))
	for _, g := range s.Groups {
		parts = append(parts, fmt.Sprintf("%q %v %v", g.Name, g.Last, g.Read))
		for _, p := range g.Pending {
			if p.Consumer >= 0 {
				parts = append(parts, fmt.Sprintf("%v of %q, %d times", p.ID, g.Consumers[p.Consumer].Name, p.Deliveries))
			}
		}
		for i, p := range g.Released() {
			parts = append(parts, fmt.Sprintf("%v is release %d of %q, %d times", p.ID, i, g.Name, p.Deliveries))
		}
	}
	return parts
}

// sameOrder reports whether two replies are equal but for the order of their elements.
func sameOrder(o order, a, b []byte) bool {
	x, restX, errX := resp.Parse(a)
	y, restY, errY := resp.Parse(b)
	return errX == nil && errY == nil && len(restX)+len(restY) == 0 && canonical(x, o) == canonical(y, o)
}

// canonical formats a value. Lists that may have another order are sorted.
func canonical(v resp.Value, o order) string {
	if o == times {
		v = withoutTimes(v)
	}
	if len(v.Elems) == 0 {
		if f, err := strconv.ParseFloat(string(v.Text), 64); (o == numbers || o == numberPairs) && err == nil {
			return fmt.Sprint(f + 0) // not -0
		}
		if o == random && (v.Kind == '$' || v.Kind == ',') {
			return "an element"
		}
		return string(v.Kind) + v.String()
	}
	var parts []string
	for _, e := range v.Elems {
		parts = append(parts, canonical(e, o))
	}
	if (o == anyPair || o == numberPairs || v.Kind == '%') && len(parts)%2 == 0 && len(v.Elems[0].Elems) == 0 && len(v.Elems[len(parts)-1].Elems) == 0 {
		var pairs []string
		for i := 0; i < len(parts); i += 2 {
			pairs = append(pairs, parts[i]+" "+parts[i+1])
		}
		parts = pairs
	}
	if o != exact && o != numbers && o != times {
		slices.Sort(parts)
	}
	return string(v.Kind) + "[" + strings.Join(parts, ", ") + "]"
}

// withoutTimes removes the times from a reply about a stream, and what describes the storage of the server.
func withoutTimes(v resp.Value) resp.Value {
	var kept []resp.Value
	for i := 0; i < len(v.Elems); i++ {
		switch e := v.Elems[i]; {
		case slices.Contains([]string{"radix-tree-keys", "radix-tree-nodes", "seen-time", "active-time", "idle", "inactive", "consumers"}, string(e.Text)):
			i++ // and its value
		case e.Kind == ':' && i == len(v.Elems)-2 && len(v.Elems) < 5: // of a pending entry, before the number of deliveries
		default:
			kept = append(kept, e)
		}
	}
	v.Elems = kept
	return v
}
