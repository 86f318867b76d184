package stream

import (
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

const errTimeoutInteger = "ERR timeout is not an integer or out of range"

// WantsLastIDs reports whether XREAD asks for entries relative to the end of a stream. A command that waits must know their IDs in
// advance: see LastIDs.
func WantsLastIDs(args [][]byte) bool {
	o, problem := parseStreamRead(eval.NewestSyntax, args)
	return problem == "" && o.group == nil && slices.ContainsFunc(o.ids, func(id []byte) bool { return string(id) == "$" || string(id) == "+" })
}

// LastIDs returns the internal command that completes an XREAD: it replies with the IDs of all its streams, with the last ID
// instead of $, and the ID before the last entry instead of +.
func LastIDs(args [][]byte) [][]byte {
	o, _ := parseStreamRead(eval.NewestSyntax, args)
	return slices.Concat([][]byte{[]byte("_lastids"), strconv.AppendInt(nil, int64(len(o.keys)), 10)}, o.keys, o.ids)
}

// WithIDs returns the arguments of XREAD with other IDs: those in the reply to LastIDs.
func WithIDs(args [][]byte, reply []byte) [][]byte {
	v, _, err := resp.Parse(reply)
	if err != nil || len(v.Elems) == 0 || len(v.Elems) > len(args) {
		return args
	}
	args = slices.Clone(args)
	for i, id := range v.Elems {
		args[len(args)-len(v.Elems)+i] = id.Text
	}
	return args
}

func evalLastIDs(v eval.View, args [][]byte, out []byte) []byte {
	n, _ := resp.ParseInt(args[1])
	if n < 1 || int(n) != (len(args)-2)/2 {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	keys, ids := args[2:2+n], args[2+n:]
	out = resp.AppendArray(out, len(ids))
	for i, id := range ids {
		if string(id) != "$" && string(id) != "+" {
			out = resp.AppendBulk(out, id)
			continue
		}
		x, _, _ := collection.OpenStream(v, keys[i])
		after := x.Last
		if string(id) == "+" {
			after = beforeLastEntry(&x)
		}
		out = appendID(out, after)
	}
	return out
}

// streamTimeout returns the Timeout of XREAD and XREADGROUP.
func streamTimeout(args [][]byte) (time.Duration, bool) {
	o, problem := parseStreamRead(eval.NewestSyntax, args)
	if problem != "" || o.block < 0 {
		return 0, false
	}
	return time.Duration(min(o.block, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond, true
}

// entriesOf is the condition of XREAD and XREADGROUP.
func entriesOf(args [][]byte) (name string, rest [][]byte) {
	o, _ := parseStreamRead(eval.NewestSyntax, args)
	rest = slices.Concat([][]byte{strconv.AppendInt(nil, int64(len(o.keys)), 10)}, o.keys, o.ids)
	if o.claims {
		return "_claimable", append(rest, strconv.AppendInt(nil, o.minIdle, 10), o.group)
	}
	if o.group != nil {
		rest = append(rest, o.group)
	}
	return "_entries", rest
}

// evalEntries tells whether XREAD or XREADGROUP would find an entry, or an error.
func evalEntries(v eval.View, args [][]byte, out []byte) []byte {
	n, _ := resp.ParseInt(args[3])
	if n < 1 || int(n) > (len(args)-4)/2 {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	return resp.AppendInt(out, int64(readyEntries(v, args[4:4+n], args[4+n:4+2*n], args[4+2*n:])))
}

// readyEntries returns the number of clients that would find an entry, or eval.ForAll. group has the name of their group, or is empty.
func readyEntries(v eval.View, keys, ids, group [][]byte) (ready int) {
	for i, key := range keys {
		x, _, ok := collection.OpenStream(v, key)
		switch {
		case !ok:
			return eval.ForAll
		case len(group) == 0:
			after, _, ok := collection.ParseStreamID(ids[i], 0)
			if !ok || hasEntryAfter(&x, after) {
				return eval.ForAll
			}
			continue
		}
		g, found := x.Group(group[0])
		if !found || string(ids[i]) != ">" {
			return eval.ForAll
		}
		ready += unread(&x, &g)
	}
	return ready
}

// hasEntryAfter reports whether a stream has an entry with a greater ID. Its last ID does not tell: that entry may have been deleted.
func hasEntryAfter(x *collection.Stream, id collection.StreamID) (found bool) {
	if from, more := id.Next(); more && x.Length > 0 && x.Last.Compare(id) > 0 {
		x.Range(from, collection.LastStreamID, func(collection.StreamID, collection.Fields) bool {
			found = true
			return false
		})
	}
	return found
}

// unread counts the entries that a group has not delivered yet. If there are many and deleted entries make their number unknown, it
// returns the length of the stream: a client too many only tries in vain.
func unread(x *collection.Stream, g *collection.Group) (n int) {
	const bound = 16
	from, more := g.Last.Next()
	if more && x.Last.Compare(g.Last) > 0 {
		x.Range(from, collection.LastStreamID, func(collection.StreamID, collection.Fields) bool {
			n++
			return n < bound
		})
	}
	if n < bound {
		return n
	}
	if all, known := lag(x, g); known {
		return max(n, int(all))
	}
	return max(n, int(x.Length))
}
