package command

import (
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// These functions evaluate commands on the whole keyspace inside a tablet that holds all keys (Spec.Inside).

func evalDBSize(v eval.View, _ [][]byte, out []byte) []byte { return resp.AppendInt(out, v.Len()) }

func evalFlushAll(v eval.View, args [][]byte, out []byte) []byte {
	if !ValidFlush(args) {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	return evalClearAll(v, args, out)
}

func evalFlushDB(v eval.View, args [][]byte, out []byte) []byte {
	if !ValidFlush(args) {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	return evalClear(v, args, out)
}

// ValidFlush reports whether the options of FLUSHALL or FLUSHDB are valid.
func ValidFlush(args [][]byte) bool {
	return len(args) == 1 || len(args) == 2 && (eval.EqualFold(args[1], "sync") || eval.EqualFold(args[1], "async"))
}

func evalSwapDB(v eval.View, args [][]byte, out []byte) []byte {
	a, b, problem := ParseSwap(args)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return swap(v, a, b, out)
}

// ParseSwap parses the arguments of SWAPDB. problem is the error text, or empty.
func ParseSwap(args [][]byte) (a, b uint8, problem string) {
	first, okA := resp.ParseInt(args[1])
	second, okB := resp.ParseInt(args[2])
	switch {
	case !okA:
		return 0, 0, "ERR invalid first DB index"
	case !okB:
		return 0, 0, "ERR invalid second DB index"
	case min(first, second) < 0 || max(first, second) >= record.Databases:
		return 0, 0, errDatabase
	}
	return uint8(first), uint8(second), ""
}

func evalRandomKey(v eval.View, _ [][]byte, out []byte) []byte {
	return evalRandom(v, RandomKey(v.Random(), int(v.Random()%RandomSpread)), out)
}

// evalKeys returns all keys that match a pattern. It stops when its transaction or script has reached its limits. Without
// format.WholeResults it stops at those of a transaction also in a script, and returns the keys that it has found.
func evalKeys(v eval.View, args [][]byte, out []byte) []byte {
	o := eval.ScanOptions{Match: args[1]}
	if len(o.Match) > eval.MaxPattern {
		return resp.AppendError(out, eval.PatternTooLong(o.Match))
	}
	var keys []byte
	found, start, now := 0, v.Spend(0), v.Now()
	memory, mostWork, whole, more := v.Memory(), maxTransactionWork(v), v.Format().Has(format.WholeResults), true
	if whole {
		mostWork = max(mostWork, v.ScriptLimits().Milliseconds*stepsPerMillisecond*workPerStep)
	}
	v.Scan(0, 0, func(_ uint16, _ uint64, key []byte, r record.Record) bool {
		accepted, work := accept(&o, key, &r, now)
		if accepted {
			keys = resp.AppendBulk(keys, key)
			found++
		}
		more = len(keys) <= memory.Reply && v.Spend(work)-start <= mostWork
		return more
	})
	if whole && !more { // with too much work, the transaction or the script ends too, and names its limit
		return resp.AppendError(out, eval.ResultTooLarge(v))
	}
	return append(resp.AppendArray(out, found), keys...)
}

// The following functions are for scripts only. In a transaction, the session executes these commands.

func evalPing(_ eval.View, args [][]byte, out []byte) []byte {
	if len(args) > 2 {
		return resp.AppendError(out, "ERR wrong number of arguments for 'ping' command")
	}
	if len(args) == 2 {
		return resp.AppendBulk(out, args[1])
	}
	return resp.AppendSimple(out, "PONG")
}

func evalEcho(_ eval.View, args [][]byte, out []byte) []byte { return resp.AppendBulk(out, args[1]) }

// evalSelect selects a database for the rest of the script.
func evalSelect(v eval.View, args [][]byte, out []byte) []byte {
	db, problem := ParseDatabase(args[1])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	v.Select(db)
	return resp.AppendOK(out)
}

// evalTime returns the time of the tablet, which does not pass during a script.
func evalTime(v eval.View, _ [][]byte, out []byte) []byte {
	now := v.Now()
	out = resp.AppendArray(out, 2)
	out = resp.AppendBulk(out, strconv.FormatInt(now/1000, 10))
	return resp.AppendBulk(out, strconv.FormatInt(now%1000*1000, 10))
}
