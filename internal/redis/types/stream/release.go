package stream

import (
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A consumer that cannot finish an entry releases it with XNACK. The entry stays pending without a consumer, and any other can claim it
// at once.

// release holds the options of XNACK.
type release struct {
	// deliveries returns the number of deliveries of an entry after its release.
	deliveries func(before uint64) uint64
	// force also releases entries that are not pending.
	force bool
	ids   [][]byte
}

func parseRelease(mode []byte, words [][]byte) (o release, problem string) {
	switch {
	case eval.EqualFold(mode, "silent"): // the delivery does not count
		o.deliveries = func(before uint64) uint64 { return max(before, 1) - 1 }
	case eval.EqualFold(mode, "fail"):
		o.deliveries = func(before uint64) uint64 { return before }
	case eval.EqualFold(mode, "fatal"): // see countDelivery
		o.deliveries = func(uint64) uint64 { return math.MaxInt64 }
	default:
		return o, "ERR mode must be SILENT, FAIL, or FATAL"
	}
	for len(words) > 0 {
		switch {
		case eval.EqualFold(words[0], "force"):
			o.force, words = true, words[1:]
		case eval.EqualFold(words[0], "ids") && len(words) > 1:
			n, ok := resp.ParseInt(words[1])
			if !ok || n < 1 || n > math.MaxInt32 {
				return o, "ERR numids must be a positive integer"
			}
			if n > int64(len(words)-2) {
				return o, "ERR number of IDs doesn't match numids"
			}
			o.ids, words = words[2:2+n], words[2+n:]
		case eval.EqualFold(words[0], "retrycount") && len(words) > 1:
			n, ok := resp.ParseInt(words[1])
			if !ok {
				return o, eval.ErrNotInteger
			}
			if n < 0 {
				return o, "ERR Invalid RETRYCOUNT value, must be >= 0"
			}
			o.deliveries, words = func(uint64) uint64 { return uint64(n) }, words[2:]
		default:
			return o, fmt.Sprintf("ERR Unrecognized XNACK option '%s'", words[0])
		}
	}
	if o.ids == nil {
		return o, "ERR syntax error, expected IDS keyword"
	}
	return o, ""
}

func evalXNack(v eval.View, args [][]byte, out []byte) []byte {
	x, _, ok := collection.OpenStream(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	g, found := x.Group(args[2])
	if !found {
		return resp.AppendError(out, errNoKeyOrGroup(args[1], args[2]))
	}
	o, problem := parseRelease(args[3], args[4:])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	ids, ok := parseIDs(o.ids)
	if !ok {
		return resp.AppendError(out, errStreamID)
	}
	released := int64(0)
	for _, id := range ids {
		if o.apply(&x, &g, id) {
			released++
		}
	}
	if released > 0 {
		g.Save()
		x.Save()
	}
	return resp.AppendInt(out, released)
}

// apply releases an entry, and reports whether it could.
func (o *release) apply(x *collection.Stream, g *collection.Group, id collection.StreamID) bool {
	if p, pending := g.Entry(id); pending {
		g.Release(id, o.deliveries(p.Deliveries), &p)
		return true
	}
	if !o.force {
		return false
	}
	_, exists := x.Get(id)
	if exists {
		g.Release(id, o.deliveries(0), nil)
	}
	return exists
}
