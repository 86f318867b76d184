package bf

import (
	"fmt"

	"github.com/quorddb/quord/internal/redis/bloom"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/sketch"
	"github.com/quorddb/quord/internal/redis/types/sparse"
)

// The bounds of the options, which are those of Redis. A higher rate than maxRate counts as that.
const maxCapacity, maxExpansion, maxRate = 1 << 30, 32768, 0.25

// options describes a new filter.
type options struct {
	capacity, expansion int64
	rate                float64
	fixed               bool // NONSCALING, which the expansion 0 means too
}

var defaults = options{capacity: 100, expansion: 2, rate: 0.01}

func (o *options) validRate() bool      { return o.rate > 0 && o.rate < 1 }
func (o *options) validCapacity() bool  { return o.capacity >= 1 && o.capacity <= maxCapacity }
func (o *options) validExpansion() bool { return o.expansion >= 0 && o.expansion <= maxExpansion }

// create returns a new filter for a key that does not exist.
func (o *options) create(v eval.View, key []byte) (f *filter, problem string) {
	shape, err := bloom.New(uint64(o.capacity), min(o.rate, maxRate), uint32(o.expansion), !o.fixed && o.expansion > 0)
	if err != nil {
		return nil, sparse.ProblemOf(err, "ERR could not create filter")
	}
	return &filter{sparse.Create(v, sketch.Bloom, key, &shape), &shape}, ""
}

// parseReserve parses the arguments of BF.RESERVE after the key. Like Redis, it ignores unknown words.
func parseReserve(words [][]byte) (o options, problem string) {
	o = defaults
	var isRate, isCapacity bool
	o.rate, isRate = eval.ParseScore(words[0])
	o.capacity, isCapacity = resp.ParseInt(words[1])
	switch {
	case len(words) > 5:
		return o, eval.WrongArity("bf.reserve")
	case !isRate:
		return o, "ERR bad error rate"
	case !o.validRate():
		return o, "ERR error rate must be in the range (0.000000, 1.000000)"
	case !isCapacity:
		return o, "ERR bad capacity"
	case !o.validCapacity():
		return o, fmt.Sprintf("ERR capacity must be in the range [1, %d]", maxCapacity)
	}
	var expansion [][]byte // the words after EXPANSION
	for i := len(words) - 1; i >= 2; i-- {
		o.fixed = o.fixed || eval.EqualFold(words[i], "nonscaling")
		if eval.EqualFold(words[i], "expansion") {
			expansion = words[i+1:]
		}
	}
	switch {
	case expansion == nil:
		return o, ""
	case len(expansion) == 0:
		return o, "ERR no expansion"
	}
	var isExpansion bool
	switch o.expansion, isExpansion = resp.ParseInt(expansion[0]); {
	case !isExpansion:
		return o, "ERR bad expansion"
	case o.fixed && o.expansion != 0:
		return o, "Nonscaling filters cannot expand"
	case !o.validExpansion():
		return o, fmt.Sprintf("ERR expansion must be in the range [0, %d]", maxExpansion)
	}
	return o, ""
}

func evalReserve(v eval.View, args [][]byte, out []byte) []byte {
	o, problem := parseReserve(args[2:])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	f, problem := open(v, args[1])
	switch problem {
	case "":
		problem = "ERR item exists"
	case sparse.ErrNotFound:
		f, problem = o.create(v, args[1])
	}
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	f.Save()
	return resp.AppendOK(out)
}

// insertion holds the arguments of a command that adds items.
type insertion struct {
	options
	noCreate bool
	items    [][]byte
}

// parseInsert parses the arguments of BF.INSERT after the key. Its errors have no code in Redis.
func parseInsert(words [][]byte) (in insertion, problem string) {
	in.options = defaults
	for ; len(words) > 1; words = words[1:] {
		word, value, ok := words[0], words[1], true
		switch {
		case eval.EqualFold(word, "items"):
			in.items = words[1:]
			return in, ""
		case eval.EqualFold(word, "nocreate"):
			in.noCreate = true
			continue
		case eval.EqualFold(word, "nonscaling"):
			in.fixed = true
			continue
		case eval.EqualFold(word, "error"):
			in.rate, ok = eval.ParseScore(value)
			ok, problem = ok && in.validRate(), "Bad error rate"
		case eval.EqualFold(word, "capacity"):
			in.capacity, ok = resp.ParseInt(value)
			ok, problem = ok && in.validCapacity(), "Bad capacity"
		case eval.EqualFold(word, "expansion"):
			in.expansion, ok = resp.ParseInt(value)
			ok, problem = ok && in.validExpansion(), "Bad expansion"
		default:
			ok, problem = false, "Unknown argument received"
		}
		if !ok {
			return in, problem
		}
		words = words[1:]
	}
	return in, eval.WrongArity("bf.insert")
}

// run adds the items, and appends a reply for each up to the first one that finds the filter full. header is nil if there is one item,
// whose reply is that of the command.
func (in *insertion) run(v eval.View, key []byte, header func([]byte, int) []byte, out []byte) []byte {
	f, problem := open(v, key)
	if problem == sparse.ErrNotFound && !in.noCreate {
		f, problem = in.create(v, key)
	}
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	c := eval.Collect(v, out)
	for ; c.N < len(in.items) && problem != errFull; c.N++ {
		if problem := f.Exhausted(); problem != "" {
			return resp.AppendError(out, problem)
		}
		var added bool
		if added, problem = f.add(in.items[c.N]); problem == "" {
			c.Out = sparse.AppendAnswer(v, c.Out, added)
		} else {
			c.Out = resp.AppendError(c.Out, problem)
		}
	}
	f.Save()
	if header == nil {
		return c.Out
	}
	return c.End(header)
}

func evalAdd(v eval.View, args [][]byte, out []byte) []byte {
	return (&insertion{options: defaults, items: args[2:]}).run(v, args[1], nil, out)
}

func evalMAdd(v eval.View, args [][]byte, out []byte) []byte {
	return (&insertion{options: defaults, items: args[2:]}).run(v, args[1], resp.AppendArray, out)
}

func evalInsert(v eval.View, args [][]byte, out []byte) []byte {
	in, problem := parseInsert(args[2:])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return in.run(v, args[1], resp.AppendArray, out)
}

// appendExists appends an answer for each item. An error replaces out[start:]. As in Redis, a key of another type has no
// items, and is no error.
func appendExists(v eval.View, args [][]byte, out []byte, start int) []byte {
	f, _ := open(v, args[1])
	for _, item := range args[2:] {
		if f != nil {
			if problem := f.Exhausted(); problem != "" {
				return resp.AppendError(out[:start], problem)
			}
		}
		out = sparse.AppendAnswer(v, out, f != nil && f.contains(f.hash(item)))
	}
	return out
}

func evalExists(v eval.View, args [][]byte, out []byte) []byte {
	return appendExists(v, args, out, len(out))
}

func evalMExists(v eval.View, args [][]byte, out []byte) []byte {
	return appendExists(v, args, resp.AppendArray(out, len(args)-2), len(out))
}
