package list

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

func evalLMPop(v eval.View, args [][]byte, out []byte) []byte {
	var p eval.PopFirst
	if problem := p.Parse(args[1:], "left", "right"); problem != "" {
		return resp.AppendError(out, problem)
	}
	for _, key := range p.Keys {
		l, ok := collection.OpenList(v, key)
		if !ok {
			return resp.AppendError(out, eval.ErrWrongType)
		}
		if l.Len() == 0 {
			continue
		}
		undo, c := v.Savepoint(), eval.Collect(v, resp.AppendBulk(resp.AppendArray(out, 2), key))
		take(&l, !p.Far, p.Count, c.Bulk)
		l.Save()
		eval.NotifyRemoval(v, eval.ListEvent, popEvent(!p.Far), key, l.Len())
		return c.EndRemoved(undo, len(out))
	}
	return eval.AppendNone(v, out)
}

func firstKey(args [][]byte) [][]byte { return args[1:2] }

// popFirstList removes an element of the first list that has one, and returns it with the key.
func popFirstList(v eval.View, args [][]byte, left bool, out []byte) []byte {
	for _, key := range args[1:] {
		l, ok := collection.OpenList(v, key)
		if !ok {
			return resp.AppendError(out, eval.ErrWrongType)
		}
		if l.Len() == 0 {
			continue
		}
		out = resp.AppendBulk(resp.AppendArray(out, 2), key)
		take(&l, left, 1, func(value []byte) bool {
			out = resp.AppendBulk(out, value)
			return true
		})
		l.Save()
		eval.NotifyRemoval(v, eval.ListEvent, popEvent(left), key, l.Len())
		return out
	}
	return eval.AppendNone(v, out)
}

// checkEnds checks the ends in the arguments of BLMOVE.
func checkEnds(args [][]byte) (problem string) {
	_, okFrom := parseEnd(args[3])
	_, okTo := parseEnd(args[4])
	if !okFrom || !okTo {
		return eval.ErrSyntax
	}
	return ""
}
