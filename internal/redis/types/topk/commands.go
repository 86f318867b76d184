package topk

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

// list is the top-k list of a key while a command uses it.
type list struct {
	*sparse.Value
	*sketch.TopKShape
}

func open(v eval.View, key []byte) (l list, problem string) {
	switch value, problem := sparse.Open(v, sketch.TopK, key); problem {
	case "":
		return list{value, value.Shape.(*sketch.TopKShape)}, "" //nolint:forcetypeassert // the kind decides it
	case sparse.ErrNotFound:
		return l, "TopK: key does not exist"
	default:
		return l, problem
	}
}

// opening makes a command that begins by opening its key.
var opening = sparse.Opening(open)

// parseReserve parses the arguments of TOPK.RESERVE after the key. The defaults are those of Redis.
func parseReserve(words [][]byte) (s *sketch.TopKShape, problem string) {
	k, isDecay := sparse.Positive(words[0]), true
	s = &sketch.TopKShape{K: k, Width: 8, Depth: 7, Decay: 0.9, Room: k * firstRoom}
	if len(words) == 4 {
		s.Width, s.Depth = sparse.Positive(words[1]), sparse.Positive(words[2])
		s.Decay, isDecay = eval.ParseScore(words[3])
	}
	switch {
	case len(words) != 1 && len(words) != 4:
		return nil, eval.WrongArity("topk.reserve")
	case s.K == 0:
		return nil, "TopK: invalid k"
	case s.Width == 0:
		return nil, "TopK: invalid width"
	case s.Depth == 0:
		return nil, "TopK: invalid depth"
	case !isDecay || s.Decay <= 0 || s.Decay > 1:
		return nil, "TopK: invalid decay value. must be '<= 1' & '> 0'"
	case !s.Valid():
		return nil, fmt.Sprintf("TopK: a list has at most %d items, a depth of %d, and %d bytes", sketch.MaxK, sketch.MaxDepth, int64(sketch.MaxBytes))
	}
	return s, ""
}

func evalReserve(v eval.View, args [][]byte, out []byte) []byte {
	shape, problem := parseReserve(args[2:])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return sparse.Reserve(v, sketch.TopK, args[1], shape, "TopK: key already exists", out)
}

func evalAdd(_ eval.View, args [][]byte, l list, out []byte) []byte {
	return l.addAll(args[2:], 1, out)
}

func evalIncrBy(_ eval.View, args [][]byte, l list, out []byte) []byte {
	if len(args)%2 != 0 {
		return resp.AppendError(out, eval.WrongArity("topk.incrby"))
	}
	return l.addAll(args[2:], 2, out)
}

// addAll adds items that have one or two words each. After an error it saves nothing.
func (l list) addAll(words [][]byte, each int, out []byte) []byte {
	c := eval.Collect(l.View(), out)
	for item := range slices.Chunk(words, each) {
		switch expelled, problem := l.add(item); {
		case problem != "":
			return resp.AppendError(out, problem)
		case expelled == nil:
			c.Out, c.N = resp.AppendNull(c.Out), c.N+1
		case !c.Bulk(expelled):
			return eval.EndArray(&c)
		}
	}
	l.Save()
	return eval.EndArray(&c)
}

// maxIncrement is that of Redis.
const maxIncrement = 100_000

// add counts an item, which an increment may follow. It returns the results of rank.
func (l list) add(words [][]byte) (expelled []byte, problem string) {
	times, ok := int64(1), true
	if len(words) > 1 {
		times, ok = resp.ParseInt(words[1])
	}
	switch {
	case !ok || times < 0 || times > maxIncrement:
		return nil, fmt.Sprintf("TopK: increment must be an integer from 0 to %d", maxIncrement)
	case times == 0:
		return nil, ""
	}
	h := l.hash(words[0])
	estimate := l.count(h, uint64(times))
	if problem := l.Exhausted(); problem != "" {
		return nil, problem
	}
	return l.rank(h, estimate)
}

func evalQuery(v eval.View, args [][]byte, l list, out []byte) []byte {
	return l.Answer(args[2:], out, func(out, item []byte) []byte {
		_, found := l.find(l.hash(item))
		return sparse.AppendAnswer(v, out, found)
	})
}

func evalCount(_ eval.View, args [][]byte, l list, out []byte) []byte {
	return l.Answer(args[2:], out, func(out, item []byte) []byte { return resp.AppendInt(out, int64(l.count(l.hash(item), 0))) })
}

// evalList replies with a flat array, also in RESP3.
func evalList(v eval.View, args [][]byte, l list, out []byte) []byte {
	withCount := len(args) == 3
	switch {
	case len(args) > 3:
		return resp.AppendError(out, eval.WrongArity("topk.list"))
	case withCount && !eval.EqualFold(args[2], "withcount"):
		return resp.AppendError(out, "WITHCOUNT keyword expected")
	}
	v.Hold(int(l.K) * sketch.EntryBytes)
	all := make([]entry, 0, l.K)
	for _, e := range l.entries {
		all = append(all, e)
	}
	l.Probed(len(all) * bits.Len(uint(len(all))))
	slices.SortStableFunc(all, func(a, b entry) int { return cmp.Compare(b.count, a.count) })
	c := eval.Collect(v, out)
	for _, e := range all {
		if !c.Bulk(l.name(e)) {
			break
		}
		if withCount {
			c.Out, c.N = resp.AppendInt(c.Out, int64(e.count)), c.N+1
		}
	}
	return eval.EndArray(&c)
}

func evalInfo(_ eval.View, _ [][]byte, l list, out []byte) []byte {
	out = sparse.AppendFact(resp.AppendMap(out, 4), "k", l.K)
	out = sparse.AppendFact(sparse.AppendFact(out, "width", l.Width), "depth", l.Depth)
	return resp.AppendDouble(resp.AppendSimple(out, "decay"), l.Decay)
}
