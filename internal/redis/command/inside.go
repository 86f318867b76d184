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
	if len(args[1]) > eval.MaxPattern {
		return resp.AppendError(out, eval.PatternTooLong(args[1]))
	}
	return scanKeys(v, args[1], out, func(uint16, []byte, bool) {})
}

// scanKeys appends the reply to KEYS with a valid pattern. It calls found for each key that is not known to have expired, whether that
// matches or not. unread tells that its record was not read.
func scanKeys(v eval.View, pattern, out []byte, found func(slot uint16, key []byte, unread bool)) []byte {
	o, reply, now := eval.ScanOptions{Match: pattern}, newKeysReply(v), v.Now()
	eachKey(v, &o, 0, 0, func(slot uint16, _ uint64, key []byte, r *eval.LazyRecord) bool {
		accepted, work := accept(v, &o, key, r, now)
		if r.Record == nil || !r.Record.Expired(now) {
			found(slot, key, r.Record == nil)
		}
		reply.add(key, accepted, work)
		return !reply.stopped
	})
	return reply.append(out)
}

// keysReply collects the reply to KEYS, until it is stopped by a limit.
type keysReply struct {
	view               eval.View
	keys               []byte
	found              int
	maxBytes, lastWork int
	stopped            bool
}

func newKeysReply(v eval.View) *keysReply {
	mostWork := maxTransactionWork(v)
	if v.Format().Has(format.WholeResults) {
		mostWork = max(mostWork, v.ScriptLimits().Milliseconds*stepsPerMillisecond*workPerStep)
	}
	return &keysReply{view: v, maxBytes: v.Memory().Reply, lastWork: v.Spend(0) + mostWork}
}

// add counts the work of checking a key, and adds the key if it is accepted.
func (r *keysReply) add(key []byte, accepted bool, work int) {
	if accepted {
		r.keys = resp.AppendBulk(r.keys, key)
		r.found++
	}
	r.stopped = len(r.keys) > r.maxBytes || r.view.Spend(work) > r.lastWork
}

func (r *keysReply) append(out []byte) []byte {
	if r.stopped && r.view.Format().Has(format.WholeResults) { // with too much work, the transaction or the script ends too, and names its limit
		return resp.AppendError(out, eval.ResultTooLarge(r.view))
	}
	return append(resp.AppendArray(out, r.found), r.keys...)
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

// Timekeeper is a View whose TIME has microseconds.
type Timekeeper interface {
	// Micros returns the reply to TIME in microseconds since 1970.
	Micros() int64
	// NextScript lets that time pass. It stands still within a script.
	NextScript()
}

// evalTime returns the time of the tablet, which does not pass during a script.
func evalTime(v eval.View, _ [][]byte, out []byte) []byte {
	now := v.Now() * 1000
	if t, ok := v.(Timekeeper); ok && v.Format().Has(format.RisingTimes) {
		now = t.Micros()
	}
	out = resp.AppendArray(out, 2)
	out = resp.AppendBulk(out, strconv.FormatInt(now/1e6, 10))
	return resp.AppendBulk(out, strconv.FormatInt(now%1e6, 10))
}
