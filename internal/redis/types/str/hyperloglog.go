package str

import (
	"errors"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/hyperloglog"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errNoHyperLogLog      = "WRONGTYPE Key is not a valid HyperLogLog string value."
	errDamagedHyperLogLog = "INVALIDOBJ Corrupted HLL object detected"
)

// registersAt decodes the registers at a key, which are 0 if the key does not exist. problem is the error text, or empty.
func registersAt(v eval.View, key []byte, registers *hyperloglog.Registers) (r record.Record, found bool, problem string) {
	r, found, ok := At(v, key)
	if !ok {
		return r, found, eval.ErrWrongType
	}
	if !found {
		*registers = hyperloglog.Registers{}
		return record.Record{Kind: record.String}, false, ""
	}
	switch err := registers.Decode(r.Value); {
	case errors.Is(err, hyperloglog.ErrOther):
		return r, true, errNoHyperLogLog
	case err != nil:
		return r, true, errDamagedHyperLogLog
	}
	return r, true, ""
}

func evalPFAdd(v eval.View, args [][]byte, out []byte) []byte {
	var registers hyperloglog.Registers
	r, found, problem := registersAt(v, args[1], &registers)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	changed := !found
	for _, element := range args[2:] {
		changed = registers.Add(element) || changed
	}
	if !changed {
		return resp.AppendInt(out, 0)
	}
	r.Value = registers.Append(nil)
	v.Put(args[1], r)
	v.Notify(eval.StringEvent, "pfadd", args[1])
	return resp.AppendInt(out, 1)
}

// mergeRegisters merges the registers at several keys into merged.
func mergeRegisters(v eval.View, keys [][]byte, merged *hyperloglog.Registers) (problem string) {
	var registers hyperloglog.Registers
	for _, key := range keys {
		if _, _, problem := registersAt(v, key, &registers); problem != "" {
			return problem
		}
		merged.Merge(&registers)
	}
	return ""
}

func evalPFCount(v eval.View, args [][]byte, out []byte) []byte {
	var merged hyperloglog.Registers
	if problem := mergeRegisters(v, args[1:], &merged); problem != "" {
		return resp.AppendError(out, problem)
	}
	return resp.AppendInt(out, merged.Count())
}

func evalPFMerge(v eval.View, args [][]byte, out []byte) []byte {
	var merged hyperloglog.Registers
	r, _, problem := registersAt(v, args[1], &merged)
	if problem == "" {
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
