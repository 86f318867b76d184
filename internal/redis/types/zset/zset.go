package zset

import (
	"math"
	"strings"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errZAddNXXX = "ERR XX and NX options at the same time are not compatible"
	errZAddGTLT = "ERR GT, LT, and/or NX options at the same time are not compatible"
	errZAddIncr = "ERR INCR option supports a single increment-element pair"
	errScoreNaN = "ERR resulting score is not a number (NaN)"
)

var onSortedSet = eval.Opening(collection.OpenSortedSet)

// scoreOptions holds the options of ZADD.
type scoreOptions struct{ nx, xx, gt, lt, ch, incr bool }

// parse parses the options and returns the rest of the words.
func (o *scoreOptions) parse(words [][]byte) [][]byte {
	for ; len(words) > 0; words = words[1:] {
		switch {
		case eval.EqualFold(words[0], "nx"):
			o.nx = true
		case eval.EqualFold(words[0], "xx"):
			o.xx = true
		case eval.EqualFold(words[0], "gt"):
			o.gt = true
		case eval.EqualFold(words[0], "lt"):
			o.lt = true
		case eval.EqualFold(words[0], "ch"):
			o.ch = true
		case eval.EqualFold(words[0], "incr"):
			o.incr = true
		default:
			return words
		}
	}
	return words
}

// check returns the error for the options and the pairs of scores and members, or "".
func (o *scoreOptions) check(pairs [][]byte) (problem string) {
	switch {
	case len(pairs) == 0 || len(pairs)%2 != 0:
		return eval.ErrSyntax
	case o.nx && o.xx:
		return errZAddNXXX
	case o.gt && o.lt || o.nx && (o.gt || o.lt):
		return errZAddGTLT
	case o.incr && len(pairs) > 2:
		return errZAddIncr
	}
	return ""
}

func evalZAdd(v eval.View, args [][]byte, out []byte) []byte {
	var o scoreOptions
	pairs := o.parse(args[2:])
	if problem := o.check(pairs); problem != "" {
		return resp.AppendError(out, problem)
	}
	return o.add(v, args[1], pairs, out)
}

func evalZIncrBy(v eval.View, args [][]byte, out []byte) []byte {
	o := scoreOptions{incr: true}
	return o.add(v, args[1], args[2:], out)
}

// add adds members with their scores, which precede them, and replies to ZADD.
func (o *scoreOptions) add(v eval.View, key []byte, pairs [][]byte, out []byte) []byte {
	scores := make([]float64, len(pairs)/2)
	for i := range scores {
		var ok bool
		scores[i], ok = eval.ParseScore(pairs[2*i])
		if !ok {
			return resp.AppendError(out, eval.ErrNotFloat)
		}
	}
	z, ok := collection.OpenSortedSet(v, key)
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	added, changed := int64(0), int64(0)
	if !o.xx && !o.incr && z.Create(len(scores), func(i int) collection.Scored { return collection.Scored{Member: pairs[2*i+1], Score: scores[i]} }) {
		added, scores = int64(len(scores)), nil
	}
	for i, score := range scores {
		member := pairs[2*i+1]
		old, found := z.Score(member)
		if o.incr && found {
			score += old
			if math.IsNaN(score) {
				return resp.AppendError(out, errScoreNaN)
			}
		}
		if found && o.nx || !found && o.xx || found && (o.gt && score <= old || o.lt && score >= old) {
			if o.incr {
				return resp.AppendNull(out)
			}
			continue
		}
		scores[i] = score
		switch {
		case !found:
			added++
			z.Add(member, score)
		case score != old:
			changed++
			z.Add(member, score)
		}
	}
	z.Save()
	if added+changed > 0 {
		v.Notify(eval.SortedSetEvent, o.event(), key)
	}
	switch {
	case o.incr:
		return eval.AppendDouble(v.Format(), out, scores[0])
	case o.ch:
		return resp.AppendInt(out, added+changed)
	}
	return resp.AppendInt(out, added)
}

func (o *scoreOptions) event() string {
	if o.incr {
		return "zincr"
	}
	return "zadd"
}

func evalZCard(_ eval.View, _ [][]byte, z collection.SortedSet, out []byte) []byte {
	return resp.AppendInt(out, int64(z.Len()))
}

func evalZScore(v eval.View, args [][]byte, z collection.SortedSet, out []byte) []byte {
	score, found := z.Score(args[2])
	return appendScore(v, out, score, found)
}

func evalZMScore(v eval.View, args [][]byte, z collection.SortedSet, out []byte) []byte {
	out = resp.AppendArray(out, len(args)-2)
	members := z.Members()
	members.GetMany(args[2:], func(value []byte, found bool) bool {
		out = appendScore(v, out, collection.DecodeScore(value), found)
		return true
	})
	return out
}

func appendScore(v eval.View, out []byte, score float64, found bool) []byte {
	if !found {
		return resp.AppendNull(out)
	}
	return eval.AppendDouble(v.Format(), out, score)
}

func evalZRem(v eval.View, args [][]byte, z collection.SortedSet, out []byte) []byte {
	removed := int64(0)
	for _, member := range args[2:] {
		if z.Remove(member) {
			removed++
		}
	}
	z.Save()
	if removed > 0 {
		eval.NotifyRemoval(v, eval.SortedSetEvent, "zrem", args[1], z.Len())
	}
	return resp.AppendInt(out, removed)
}

func rank(v eval.View, args [][]byte, reverse bool, out []byte) []byte {
	withScore := len(args) == 4 && eval.EqualFold(args[3], "withscore")
	switch {
	case len(args) > 4:
		return resp.AppendError(out, eval.WrongArity(strings.ToLower(string(args[0]))))
	case len(args) > 3 && !withScore:
		return resp.AppendError(out, eval.ErrSyntax)
	}
	z, ok := collection.OpenSortedSet(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	score, found := z.Score(args[2])
	if !found && withScore {
		return resp.AppendNullArray(out)
	}
	if !found {
		return resp.AppendNull(out)
	}
	n := z.Rank(collection.BeforeMember(score, args[2]))
	if reverse {
		n = z.Len() - 1 - n
	}
	if withScore {
		return eval.AppendDouble(v.Format(), resp.AppendInt(resp.AppendArray(out, 2), int64(n)), score)
	}
	return resp.AppendInt(out, int64(n))
}

// popScored removes and returns the members with the lowest or the highest scores.
func popScored(v eval.View, args [][]byte, highest bool, out []byte) []byte {
	count := 1
	if len(args) > 3 {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	if len(args) == 3 {
		n, ok := resp.ParseInt(args[2])
		if !ok || n < 0 {
			return resp.AppendError(out, eval.ErrPositive)
		}
		count = int(min(n, eval.MaxCount))
	}
	z, ok := collection.OpenSortedSet(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	undo, c := v.Savepoint(), eval.Collect(v, out)
	if len(args) == 2 && z.Len() > 0 {
		member, score := z.Pop(highest)
		c.Scored(member, score, true, false)
	} else {
		all, pairs := c, len(args) == 3 && v.RESP3() // the function moves its collector to the heap
		takeScored(&z, highest, count, func(member []byte, score float64) bool { return all.Scored(member, score, true, pairs) })
		c = all
	}
	z.Save()
	if c.N > 0 {
		eval.NotifyRemoval(v, eval.SortedSetEvent, popScoredEvent(highest), args[1], z.Len())
	}
	return c.EndRemoved(undo, len(out))
}

func popScoredEvent(highest bool) string {
	if highest {
		return "zpopmax"
	}
	return "zpopmin"
}

// takeScored removes up to n members with the lowest or the highest scores, and calls fn for each before, until fn returns
// false.
func takeScored(z *collection.SortedSet, highest bool, n int, fn func(member []byte, score float64) bool) {
	n = min(n, z.Len())
	if n == 0 {
		return
	}
	left := n
	visit := func(member []byte, score float64) bool {
		left--
		return fn(member, score) && left > 0
	}
	if highest {
		z.Descend(collection.First, collection.Last, visit)
		z.RemoveRange(z.Index(z.Len()-n), collection.Last)
		return
	}
	z.Ascend(collection.First, collection.Last, visit)
	z.RemoveRange(collection.First, z.Index(n))
}

func evalZRandMember(v eval.View, args [][]byte, out []byte) []byte {
	c, problem := eval.ParseSample(v, args, "withscores")
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	z, ok := collection.OpenSortedSet(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	return c.Reply(v, out, eval.Population{
		Length: z.Len(),
		Random: func() (member, score []byte) {
			z.Ascend(z.Index(int(v.Random()%uint64(z.Len()))), collection.Last, func(m []byte, s float64) bool {
				member, score = append([]byte(nil), m...), eval.AppendDouble(v.Format(), nil, s)
				return false
			})
			return member, score
		},
		Each: func(fn func(member, score []byte) bool) {
			z.Ascend(collection.First, collection.Last, func(m []byte, s float64) bool { return fn(m, eval.AppendDouble(v.Format(), nil, s)) })
		},
		Value: func(dst, score []byte) []byte { return append(dst, score...) },
	})
}

func evalZScan(v eval.View, args [][]byte, out []byte) []byte {
	z, ok := collection.OpenSortedSet(v, args[1])
	s, problem := eval.BeginScan(v, args, ok, z.Len())
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	var text []byte
	z.From(s.From, func(position uint64, member []byte, score float64) bool {
		text = eval.AppendDouble(v.Format(), text[:0], score)
		return s.Visit(position, member, text[1:len(text)-2])
	})
	return s.Reply(out)
}
