package str

import (
	"errors"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/hyperloglog"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errNoHyperLogLog      = "WRONGTYPE Key is not a valid HyperLogLog string value."
	errDamagedHyperLogLog = "INVALIDOBJ Corrupted HLL object detected"
)

// hyperLogLogAt returns the record at a key, whose value is a hyperloglog.Value. If the key does not exist, that is the empty set.
// problem is the error text, or empty.
func hyperLogLogAt(v eval.View, key []byte) (r record.Record, found bool, problem string) {
	r, found, ok := At(v, key)
	if !ok {
		return r, found, eval.ErrWrongType
	}
	if !found {
		return record.Record{Kind: record.String, Value: hyperloglog.Empty}, false, ""
	}
	switch _, err := hyperloglog.Parse(r.Value); {
	case errors.Is(err, hyperloglog.ErrOther):
		return r, true, errNoHyperLogLog
	case err != nil:
		return r, true, errDamagedHyperLogLog
	}
	return r, true, ""
}

func evalPFAdd(v eval.View, args [][]byte, out []byte) []byte {
	r, found, problem := hyperLogLogAt(v, args[1])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	add := hyperloglog.Value.AddDecoded
	if v.Format().Has(format.ShorterWays) {
		add = hyperloglog.Value.Add
	}
	value, changed := add(r.Value, args[2:])
	if found && !changed {
		return resp.AppendInt(out, 0)
	}
	r.Value = value
	v.Put(args[1], r)
	v.Notify(eval.StringEvent, "pfadd", args[1])
	return resp.AppendInt(out, 1)
}

// mergeRegisters merges the registers at several keys into merged.
func mergeRegisters(v eval.View, keys [][]byte, merged *hyperloglog.Registers) (problem string) {
	for _, key := range keys {
		r, _, problem := hyperLogLogAt(v, key)
		if problem != "" {
			return problem
		}
		hyperloglog.Value(r.Value).MergeInto(merged)
	}
	return ""
}

// recentCounts serves all tablets of the process.
var recentCounts hyperloglog.Counts

func evalPFCount(v eval.View, args [][]byte, out []byte) []byte {
	if len(args) > 2 {
		return countUnion(v, args[1:], out)
	}
	r, _, problem := hyperLogLogAt(v, args[1])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return resp.AppendInt(out, recentCounts.Of(args[1], r.Value))
}

func countUnion(v eval.View, keys [][]byte, out []byte) []byte {
	var merged hyperloglog.Registers
	if problem := mergeRegisters(v, keys, &merged); problem != "" {
		return resp.AppendError(out, problem)
	}
	return resp.AppendInt(out, merged.Count())
}

func evalPFMerge(v eval.View, args [][]byte, out []byte) []byte {
	var merged hyperloglog.Registers
	r, _, problem := hyperLogLogAt(v, args[1])
	if problem == "" {
		hyperloglog.Value(r.Value).MergeInto(&merged)
		problem = mergeRegisters(v, args[2:], &merged)
	}
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	r.Value = merged.Append(nil)
	v.Put(args[1], r)
	v.Notify(eval.StringEvent, "pfadd", args[1])
	return resp.AppendOK(out)
}
