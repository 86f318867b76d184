package zset

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

func evalZMPop(v eval.View, args [][]byte, out []byte) []byte {
	var p eval.PopFirst
	if problem := p.Parse(args[1:], "min", "max"); problem != "" {
		return resp.AppendError(out, problem)
	}
	for _, key := range p.Keys {
		z, ok := collection.OpenSortedSet(v, key)
		if !ok {
			return resp.AppendError(out, eval.ErrWrongType)
		}
		if z.Len() == 0 {
			continue
		}
		undo, c := v.Savepoint(), eval.Collect(v, resp.AppendBulk(resp.AppendArray(out, 2), key))
		takeScored(&z, p.Far, p.Count, func(member []byte, score float64) bool { return c.Scored(member, score, true, true) })
		z.Save()
		eval.NotifyRemoval(v, eval.SortedSetEvent, popScoredEvent(p.Far), key, z.Len())
		return c.EndRemoved(undo, len(out))
	}
	return eval.AppendNone(v, out)
}

// popFirstScored removes a member of the first sorted set that has one, and returns it with the key and its score.
func popFirstScored(v eval.View, args [][]byte, highest bool, out []byte) []byte {
	for _, key := range args[1:] {
		z, ok := collection.OpenSortedSet(v, key)
		if !ok {
			return resp.AppendError(out, eval.ErrWrongType)
		}
		if z.Len() == 0 {
			continue
		}
		out = resp.AppendBulk(resp.AppendArray(out, 3), key)
		takeScored(&z, highest, 1, func(member []byte, score float64) bool {
			out = eval.AppendDouble(v.Format(), resp.AppendBulk(out, member), score)
			return true
		})
		z.Save()
		eval.NotifyRemoval(v, eval.SortedSetEvent, popScoredEvent(highest), key, z.Len())
		return out
	}
	return eval.AppendNone(v, out)
}
