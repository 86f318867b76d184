package cms

import (
	"fmt"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

func evalInitByDim(v eval.View, args [][]byte, out []byte) []byte {
	width, depth := sparse.Positive(args[2]), sparse.Positive(args[3])
	switch {
	case width == 0:
		return resp.AppendError(out, "CMS: invalid width")
	case depth == 0:
		return resp.AppendError(out, "CMS: invalid depth")
	}
	return reserve(v, args[1], width, depth, out)
}

func evalInitByProb(v eval.View, args [][]byte, out []byte) []byte {
	share, ok := eval.ParseScore(args[2])
	if !ok || share <= 0 || share >= 1 {
		return resp.AppendError(out, "CMS: invalid overestimation value")
	}
	probability, ok := eval.ParseScore(args[3])
	if !ok || probability <= 0 || probability >= 1 {
		return resp.AppendError(out, "CMS: invalid prob value")
	}
	_, exponent := math.Frexp(probability) // unlike a logarithm, it is exact on every processor
	return reserve(v, args[1], uint64(min(math.Ceil(2/share), sketch.MaxBytes)), uint64(1-exponent), out)
}

func reserve(v eval.View, key []byte, width, depth uint64, out []byte) []byte {
	shape := &sketch.CountMinShape{Width: width, Depth: depth}
	if !shape.Valid() {
		return resp.AppendError(out,
			fmt.Sprintf("CMS: a sketch has at most %d counters, and a depth of %d", sketch.MaxBytes/sketch.CounterBytes, sketch.MaxDepth))
	}
	return sparse.Reserve(v, sketch.CountMin, key, shape, "CMS: key already exists", out)
}

func evalIncrBy(_ eval.View, args [][]byte, c counters, out []byte) []byte {
	if len(args)%2 != 0 {
		return resp.AppendError(out, eval.WrongArity("cms.incrby"))
	}
	reply := resp.AppendArray(out, len(args)/2-1)
	for pair := range slices.Chunk(args[2:], 2) {
		by, ok := resp.ParseInt(pair[1])
		switch problem := c.Exhausted(); {
		case problem != "":
			return resp.AppendError(out, problem)
		case !ok:
			return resp.AppendError(out, "CMS: Cannot parse number")
		case by < 0:
			return resp.AppendError(out, "CMS: Number cannot be negative")
		}
		estimate := c.add(pair[0], uint64(by))
		if estimate == math.MaxUint32 {
			reply = resp.AppendError(reply, "CMS: INCRBY overflow")
		} else {
			reply = resp.AppendInt(reply, int64(estimate))
		}
	}
	c.Save()
	return reply
}

func evalQuery(_ eval.View, args [][]byte, c counters, out []byte) []byte {
	return c.Answer(args[2:], out, func(out, item []byte) []byte { return resp.AppendInt(out, int64(c.add(item, 0))) })
}

func evalInfo(_ eval.View, _ [][]byte, c counters, out []byte) []byte {
	out = sparse.AppendFact(resp.AppendMap(out, 3), "width", c.Width)
	return sparse.AppendFact(sparse.AppendFact(out, "depth", c.Depth), "count", c.Count)
}
