package bf

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

func evalCard(v eval.View, args [][]byte, out []byte) []byte {
	switch f, problem := open(v, args[1]); problem {
	case "":
		return resp.AppendInt(out, int64(f.Items()))
	case sparse.ErrNotFound:
		return resp.AppendInt(out, 0)
	default:
		return resp.AppendError(out, problem)
	}
}

// The size in BF.INFO includes these bytes, which Redis needs to describe a filter and each layer.
const filterOverhead, layerOverhead = 32, 64

// fact is a field of the reply to BF.INFO. A negative value is null.
type fact struct {
	option, name string
	value        int64
}

func (f *filter) facts() []fact {
	layers, expansion := int64(len(f.Layers)), int64(-1)
	if f.Grows() {
		expansion = int64(f.Expansion)
	}
	return []fact{
		{"capacity", "Capacity", int64(f.Capacity())},
		{"size", "Size", filterOverhead + layers*layerOverhead + int64(f.Bytes())},
		{"filters", "Number of filters", layers},
		{"items", "Number of items inserted", int64(f.Items())},
		{"expansion", "Expansion rate", expansion},
	}
}

func (c fact) appendValue(out []byte) []byte {
	if c.value < 0 {
		return resp.AppendNull(out)
	}
	return resp.AppendInt(out, c.value)
}

// evalInfo replies with a map. In RESP2, a single fact comes without its name.
func evalInfo(v eval.View, args [][]byte, out []byte) []byte {
	if len(args) > 3 {
		return resp.AppendError(out, eval.WrongArity("bf.info"))
	}
	f, problem := open(v, args[1])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	facts := f.facts()
	if len(args) == 3 {
		facts = slices.DeleteFunc(facts, func(c fact) bool { return !eval.EqualFold(args[2], c.option) })
	}
	switch {
	case len(facts) == 0:
		return resp.AppendError(out, "Invalid information value")
	case len(facts) == 1 && !v.RESP3():
		return facts[0].appendValue(resp.AppendArray(out, 1))
	}
	out = resp.AppendMap(out, len(facts))
	for _, c := range facts {
		out = c.appendValue(resp.AppendSimple(out, c.name))
	}
	return out
}

// evalDebug replies with a line for the filter, and one for each layer.
func evalDebug(v eval.View, args [][]byte, out []byte) []byte {
	f, problem := open(v, args[1])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	out = resp.AppendBulk(resp.AppendArray(out, 1+len(f.Layers)), fmt.Sprint("size:", f.Items()))
	for _, l := range f.Layers {
		out = resp.AppendBulk(out, fmt.Sprintf("bytes:%d bits:%d hashes:%d hashwidth:64 capacity:%d size:%d ratio:%.6g",
			l.Bytes, 8*l.Bytes, l.Hashes, l.Capacity, l.Items, l.Rate))
	}
	return out
}
