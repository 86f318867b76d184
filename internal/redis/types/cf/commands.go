package cf

import (
	"bytes"
	"fmt"
	"math/bits"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

// The capacities are those of Redis.
const defaultCapacity, maxCapacity = 1024, 1 << 30

var defaults = sketch.CuckooShape{BucketSize: 2, Iterations: 20, Expansion: 1, Layers: 1}

// roundUp returns the next power of two, or 0 for 0.
func roundUp(n uint64) uint64 { return 1 << bits.Len64(n-1) }

// sized returns a shape with the buckets for a capacity.
func sized(s sketch.CuckooShape, capacity int64) (shape *sketch.CuckooShape, problem string) {
	if capacity < 2*int64(s.BucketSize) || capacity > maxCapacity {
		return nil, fmt.Sprintf("Capacity must be in the range [2 * BUCKETSIZE, %d]", maxCapacity)
	}
	s.Buckets, s.Expansion = roundUp(uint64(capacity)/s.BucketSize), roundUp(s.Expansion)
	return &s, ""
}

const errCapacity, errOption = "Bad capacity", "Unknown argument received"

// parseReserve parses the arguments of CF.RESERVE after the key.
func parseReserve(words [][]byte) (shape *sketch.CuckooShape, problem string) {
	capacity, ok := resp.ParseInt(words[0])
	switch {
	case len(words)%2 == 0:
		return nil, eval.WrongArity("cf.reserve")
	case !ok:
		return nil, errCapacity
	}
	s := defaults
	for option := range slices.Chunk(words[1:], 2) {
		var into *uint64
		var least, most int64
		switch {
		case eval.EqualFold(option[0], "bucketsize"):
			into, least, most = &s.BucketSize, 1, sketch.MaxBucketSize
		case eval.EqualFold(option[0], "maxiterations"):
			into, least, most = &s.Iterations, 1, sketch.MaxIterations
		case eval.EqualFold(option[0], "expansion"):
			into, least, most = &s.Expansion, 0, sketch.MaxExpansion
		default:
			return nil, errOption
		}
		n, ok := resp.ParseInt(option[1])
		if !ok || n < least || n > most {
			return nil, fmt.Sprintf("%s: value must be in the range [%d, %d]", bytes.ToUpper(option[0]), least, most)
		}
		*into = uint64(n)
	}
	return sized(s, capacity)
}

func evalReserve(v eval.View, args [][]byte, out []byte) []byte {
	shape, problem := parseReserve(args[2:])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return sparse.Reserve(v, sketch.Cuckoo, args[1], shape, "ERR item exists", out)
}

// insertion holds the options of a command that adds items.
type insertion struct {
	capacity           int64
	ifAbsent, noCreate bool
}

var always, ifAbsent = insertion{capacity: defaultCapacity}, insertion{capacity: defaultCapacity, ifAbsent: true}

// parse sets the options from the arguments of CF.INSERT or CF.INSERTNX.
func (in *insertion) parse(args [][]byte) (items [][]byte, problem string) {
	for words := args[2:]; len(words) > 1; words = words[1:] {
		switch {
		case eval.EqualFold(words[0], "items"):
			return words[1:], ""
		case eval.EqualFold(words[0], "nocreate"):
			in.noCreate = true
		case eval.EqualFold(words[0], "capacity"):
			words = words[1:]
			in.capacity = int64(sparse.Positive(words[0]))
			if in.capacity == 0 {
				return nil, errCapacity
			}
		default:
			return nil, errOption
		}
	}
	return nil, eval.WrongArity(string(bytes.ToLower(args[0])))
}

// open returns the filter at key, or a new one.
func (in *insertion) open(v eval.View, key []byte) (f *filter, problem string) {
	f, problem = open(v, key)
	if problem != sparse.ErrNotFound || in.noCreate {
		return f, problem
	}
	shape, problem := sized(defaults, in.capacity)
	if problem != "" {
		return nil, problem
	}
	return filterOf(sparse.Create(v, sketch.Cuckoo, key, shape)), ""
}

// The results for an item, as CF.INSERTNX returns them.
const full, known, added = -1, 0, 1

func (in *insertion) add(f *filter, item []byte) (result int64) {
	switch h := f.hash(item); {
	case in.ifAbsent && f.contains(h):
		return known
	case f.add(h):
		return added
	}
	return full
}

func evalAdd(v eval.View, args [][]byte, in insertion, out []byte) []byte {
	f, problem := in.open(v, args[1])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	result := in.add(f, args[2])
	switch {
	case result == full && f.Expansion == 0:
		return resp.AppendError(out, "Filter is full")
	case result == full:
		return resp.AppendError(out,
			fmt.Sprintf("Maximum expansions reached; a cuckoo filter has at most %d layers and %d bytes", sketch.MaxLayers, int64(sketch.MaxBytes)))
	}
	f.Save()
	return sparse.AppendAnswer(v, out, result == added)
}

// evalInsert replies with integers. Only the successes of CF.INSERT are booleans in RESP3.
func evalInsert(v eval.View, args [][]byte, in insertion, out []byte) []byte {
	items, problem := in.parse(args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	f, problem := in.open(v, args[1])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	reply := resp.AppendArray(out, len(items))
	for _, item := range items {
		if problem := f.Exhausted(); problem != "" {
			return resp.AppendError(out, problem)
		}
		result := in.add(f, item)
		if in.ifAbsent || result == full {
			reply = resp.AppendInt(reply, result)
		} else {
			reply = sparse.AppendAnswer(v, reply, true)
		}
	}
	f.Save()
	return reply
}

func evalDel(v eval.View, args [][]byte, out []byte) []byte {
	f, problem := open(v, args[1])
	if problem == sparse.ErrNotFound {
		problem = "Not found"
	}
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	removed := f.remove(f.hash(args[2]))
	f.Save()
	return sparse.AppendAnswer(v, out, removed)
}

// lookUp returns the filter at key, or nil. As in Redis, a key of another type has no items, and is no error.
func lookUp(v eval.View, key []byte) *filter {
	f, _ := open(v, key)
	return f
}

func evalExists(v eval.View, args [][]byte, out []byte) []byte {
	f := lookUp(v, args[1])
	return sparse.AppendAnswer(v, out, f != nil && f.contains(f.hash(args[2])))
}

func evalMExists(v eval.View, args [][]byte, out []byte) []byte {
	if f := lookUp(v, args[1]); f != nil {
		return f.Answer(args[2:], out, func(out, item []byte) []byte { return sparse.AppendAnswer(v, out, f.contains(f.hash(item))) })
	}
	out = resp.AppendArray(out, len(args[2:]))
	for range args[2:] {
		out = sparse.AppendAnswer(v, out, false)
	}
	return out
}

func evalCount(v eval.View, args [][]byte, out []byte) []byte {
	if f := lookUp(v, args[1]); f != nil {
		return resp.AppendInt(out, int64(f.count(f.hash(args[2]))))
	}
	return resp.AppendInt(out, 0)
}

// The size in CF.INFO includes these bytes, which Redis needs to describe a filter and each layer.
const filterOverhead, layerOverhead = 40, 16

func evalInfo(v eval.View, args [][]byte, out []byte) []byte {
	f, problem := open(v, args[1])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	out = sparse.AppendFact(resp.AppendMap(out, 8), "Size", filterOverhead+f.Layers*layerOverhead+f.Bytes())
	out = sparse.AppendFact(out, "Number of buckets", f.Buckets)
	out = sparse.AppendFact(out, "Number of filters", f.Layers)
	out = sparse.AppendFact(out, "Number of items inserted", f.Items)
	out = sparse.AppendFact(out, "Number of items deleted", f.Deleted)
	out = sparse.AppendFact(out, "Bucket size", f.BucketSize)
	out = sparse.AppendFact(out, "Expansion rate", f.Expansion)
	return sparse.AppendFact(out, "Max iterations", f.Iterations)
}
