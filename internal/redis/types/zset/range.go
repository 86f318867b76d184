package zset

import (
	"bytes"
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errRangeFloat  = "ERR min or max is not a float"
	errRangeString = "ERR min or max not valid string range item"
	errRangeLimit  = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
	errRangeScores = "ERR syntax error, WITHSCORES not supported in combination with BYLEX"
)

// rangeKind is the meaning of the bounds of a range of a sorted set.
type rangeKind uint8

const (
	byRank rangeKind = iota
	byScore
	byMember
)

// sortedRange is a range of a sorted set.
type sortedRange struct {
	kind          rangeKind
	anyKind       bool // options choose the kind and the order; the older commands only have WITHSCORES and LIMIT
	reverse       bool // in descending order; the higher bound comes first unless the kind is byRank
	withScores    bool
	limited       bool  // LIMIT with a count other than -1
	offset, count int64 // LIMIT; a negative count means no limit

	first, stop        int64 // byRank: indexes, which may count from the end
	low, high          scoreBound
	lowMember, highest memberBound
}

type scoreBound struct {
	score     float64
	exclusive bool
}

// parseBounds parses the bounds according to r.kind. problem is the error text, or empty.
func (r *sortedRange) parseBounds(from, to []byte) (problem string) {
	if r.reverse && r.kind != byRank {
		from, to = to, from
	}
	var okFrom, okTo bool
	switch r.kind {
	case byRank:
		r.first, okFrom = resp.ParseInt(from)
		r.stop, okTo = resp.ParseInt(to)
		if !okFrom || !okTo {
			return eval.ErrNotInteger
		}
	case byScore:
		r.low.score, r.low.exclusive, okFrom = eval.ParseScoreBound(from)
		r.high.score, r.high.exclusive, okTo = eval.ParseScoreBound(to)
		if !okFrom || !okTo {
			return errRangeFloat
		}
	case byMember:
		r.lowMember, okFrom = parseMemberBound(from)
		r.highest, okTo = parseMemberBound(to)
		if !okFrom || !okTo {
			return errRangeString
		}
	}
	return ""
}

// parseOptions parses the options after the bounds. stores is set for ZRANGESTORE.
func (r *sortedRange) parseOptions(words [][]byte, stores bool) (problem string) {
	r.count = -1
	for i := 0; i < len(words); i++ {
		switch {
		case !stores && eval.EqualFold(words[i], "withscores"):
			r.withScores = true
		case eval.EqualFold(words[i], "limit") && i+2 < len(words):
			var okOffset, okCount bool
			r.offset, okOffset = resp.ParseInt(words[i+1])
			r.count, okCount = resp.ParseInt(words[i+2])
			if !okOffset || !okCount {
				return eval.ErrNotInteger
			}
			r.limited = r.count != -1
			i += 2
		case r.anyKind && !r.reverse && eval.EqualFold(words[i], "rev"):
			r.reverse = true
		case r.anyKind && r.kind == byRank && eval.EqualFold(words[i], "byscore"):
			r.kind = byScore
		case r.anyKind && r.kind == byRank && eval.EqualFold(words[i], "bylex"):
			r.kind = byMember
		default:
			return eval.ErrSyntax
		}
	}
	switch {
	case r.limited && r.kind == byRank:
		return errRangeLimit
	case r.withScores && r.kind == byMember:
		return errRangeScores
	case r.kind == byRank:
		r.offset = 0
	}
	return ""
}

// manySkipped is the number of members up to which an offset is skipped one by one.
const manySkipped = 256

// bounds returns the bounds of the range in a set that is not empty. from is never after to.
func (r *sortedRange) bounds(v eval.View, z *collection.SortedSet) (from, to collection.Bound) {
	switch r.kind {
	case byRank:
		first, n := eval.ClampRange(v, r.first, r.stop, z.Len())
		if r.reverse {
			first = z.Len() - first - n
		}
		from, to = z.Index(first), z.Index(first+n)
	case byScore:
		from, to = collection.BeforeScore(r.low.score), collection.AfterScore(r.high.score)
		if r.low.exclusive {
			from = collection.AfterScore(r.low.score)
		}
		if r.high.exclusive {
			to = collection.BeforeScore(r.high.score)
		}
	case byMember:
		from, to = r.memberBounds(v, z)
	}
	if bytes.Compare(from, to) > 0 {
		to = from
	}
	return from, to
}

// each calls fn for the members of the range, until fn returns false.
func (r *sortedRange) each(v eval.View, z *collection.SortedSet, fn func(member []byte, score float64) bool) {
	if z.Len() == 0 || r.offset < 0 || r.count == 0 {
		return
	}
	from, to := r.bounds(v, z)
	skip, left := min(r.offset, int64(z.Len())), r.count
	if left < 0 {
		left = math.MaxInt64
	}
	if skip > manySkipped { // go there by rank
		if r.reverse {
			to = z.Index(int(max(int64(z.Rank(to))-skip, 0)))
		} else {
			from = z.Index(int(min(int64(z.Rank(from))+skip, int64(z.Len()))))
		}
		skip = 0
	}
	visit := func(member []byte, score float64) bool {
		if skip > 0 {
			skip--
			return true
		}
		left--
		return fn(member, score) && left > 0
	}
	if r.reverse {
		z.Descend(from, to, visit)
	} else {
		z.Ascend(from, to, visit)
	}
}

// reply appends the members of the range.
func (r *sortedRange) reply(v eval.View, key, out []byte) []byte {
	z, ok := collection.OpenSortedSet(v, key)
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	c := eval.Collect(v, out)
	pair := r.withScores && v.RESP3()
	r.each(v, &z, func(member []byte, score float64) bool { return c.Scored(member, score, r.withScores, pair) })
	return eval.EndArray(&c)
}

// evalRange evaluates a command with a key, two bounds and options.
func evalRange(v eval.View, args [][]byte, r sortedRange, out []byte) []byte {
	problem := r.parseOptions(args[4:], false)
	if problem == "" {
		problem = r.parseBounds(args[2], args[3])
	}
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return r.reply(v, args[1], out)
}

func evalZRangeStore(v eval.View, args [][]byte, out []byte) []byte {
	r := sortedRange{anyKind: true}
	problem := r.parseOptions(args[5:], true)
	if problem == "" {
		problem = r.parseBounds(args[3], args[4])
	}
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	z, ok := collection.OpenSortedSet(v, args[2])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	result := scoredMembers{most: v.Memory().Reply}
	r.each(v, &z, result.add)
	return result.store(v, "zrangestore", args[1], out)
}

func count(v eval.View, args [][]byte, r sortedRange, out []byte) []byte {
	if problem := r.parseBounds(args[2], args[3]); problem != "" {
		return resp.AppendError(out, problem)
	}
	z, ok := collection.OpenSortedSet(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if z.Len() == 0 {
		return resp.AppendInt(out, 0)
	}
	from, to := r.bounds(v, &z)
	return resp.AppendInt(out, int64(z.Rank(to)-z.Rank(from)))
}

// The members of a range are deleted one by one, which takes seconds for millions, but all members of a set are deleted together. All
// replicas must decide alike, so these values are part of the log format.
const (
	// maxRemoved is the maximum number of members that a command removes from a larger set, with the default memory (eval.Growing).
	maxRemoved = 1 << 20
	// manyMembers is the number up to which a set is not worth the time to count the members of the range first.
	manyMembers = 1 << 16
)

func removeRange(v eval.View, args [][]byte, r sortedRange, out []byte) []byte {
	name := [...]string{byRank: "zremrangebyrank", byScore: "zremrangebyscore", byMember: "zremrangebylex"}[r.kind]
	if problem := r.parseBounds(args[2], args[3]); problem != "" {
		return resp.AppendError(out, problem)
	}
	z, ok := collection.OpenSortedSet(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if z.Len() == 0 {
		return resp.AppendInt(out, 0)
	}
	from, to := r.bounds(v, &z)
	removed := 0
	if z.Len() > manyMembers {
		removed = z.Rank(to) - z.Rank(from)
	}
	switch most, named := eval.Growing(v, maxRemoved); {
	case removed == z.Len():
		v.Delete(args[1])
		eval.NotifyRemoval(v, eval.SortedSetEvent, name, args[1], 0)
		return resp.AppendInt(out, int64(removed))
	case removed > most:
		return resp.AppendError(out, named(fmt.Sprintf("ERR at most %d members of a larger set can be removed at once, and these are %d", most, removed)))
	}
	removed = z.RemoveRange(from, to)
	z.Save()
	if removed > 0 {
		eval.NotifyRemoval(v, eval.SortedSetEvent, name, args[1], z.Len())
	}
	return resp.AppendInt(out, int64(removed))
}
