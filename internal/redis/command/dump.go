package command

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/types/str"
)

const (
	errBusyKey  = "BUSYKEY Target key name already exists."
	errTTL      = "ERR Invalid TTL value, must be >= 0"
	errIdleTime = "ERR Invalid IDLETIME value, must be >= 0"
	errFreq     = "ERR Invalid FREQ value, must be >= 0 and <= 255"
	errChecksum = "ERR DUMP payload version or checksum are wrong"
	errFormat   = eval.ErrPayload
)

// evalDump returns a value in the format of Redis, without its expiry.
func evalDump(v eval.View, args [][]byte, out []byte) []byte {
	r, found := v.Get(args[1])
	if !found {
		return resp.AppendNull(out)
	}
	if problem := str.CheckReply(v, longstring.Len(&r)); problem != "" && r.Kind == record.String {
		return resp.AppendError(out, problem)
	}
	start, t, m := len(out), typeOf[r.Kind], v.Memory()
	tooLarge := t.LeastDump != nil && t.LeastDump(&r) > int64(m.Reply)
	if !tooLarge {
		m.Need(int(collection.ElementBytes(&r)))
		out = t.Dump(v, args[1], &r, slices.Grow(out, len(r.Value)+64))
	}
	if tooLarge || len(out)-start > m.Reply {
		return resp.AppendError(out[:start], m.Named(fmt.Sprintf("ERR the value takes more than %d bytes", m.Reply)))
	}
	out = slices.Insert(out, start, resp.AppendBulkHeader(nil, len(out)-start)...)
	return append(out, '\r', '\n')
}

// restoreOptions holds the options of RESTORE.
type restoreOptions struct{ replace, absolute bool }

// parseRestore parses the options of RESTORE. IDLETIME and FREQ are checked but have no effect.
func parseRestore(words [][]byte) (o restoreOptions, problem string) {
	idle, freq := false, false
	for i := 0; i < len(words); i++ {
		switch {
		case eval.EqualFold(words[i], "replace"):
			o.replace = true
		case eval.EqualFold(words[i], "absttl"):
			o.absolute = true
		case eval.EqualFold(words[i], "idletime") && i+1 < len(words) && !freq:
			i++
			n, ok := resp.ParseInt(words[i])
			if !ok {
				return o, eval.ErrNotInteger
			}
			if n < 0 {
				return o, errIdleTime
			}
			idle = true
		case eval.EqualFold(words[i], "freq") && i+1 < len(words) && !idle:
			i++
			n, ok := resp.ParseInt(words[i])
			if !ok {
				return o, eval.ErrNotInteger
			}
			if n < 0 || n > 255 {
				return o, errFreq
			}
			freq = true
		default:
			return o, eval.ErrSyntax
		}
	}
	return o, ""
}

// decodedBytes is the memory for an element of a payload or of a part, without its bytes. Storing the element counts more than that, so
// no value is refused for it that would fit. It is part of the format.
const decodedBytes = 64

// evalRestore stores a value that DUMP of any Redis has returned.
func evalRestore(v eval.View, args [][]byte, out []byte) []byte {
	o, problem := parseRestore(args[4:])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	if _, taken := v.Get(args[1]); taken && !o.replace {
		return resp.AppendError(out, errBusyKey)
	}
	at, ok := resp.ParseInt(args[2])
	switch {
	case !ok:
		return resp.AppendError(out, eval.ErrNotInteger)
	case at < 0:
		return resp.AppendError(out, errTTL)
	case at > 0 && !o.absolute:
		at += v.Now() // beyond the largest number lies the past, as in Redis
	}
	newest := uint16(rdb.Redis88)
	switch {
	case v.Format().Has(format.Payloads17):
		newest = rdb.Redis812
	case v.Format().Has(format.Payloads15):
		newest = rdb.Redis810
	}
	// A collection may take as much as DUMP returns. A string stays a value.
	limit, memory := v.MaxValue(), v.Memory()
	grown := v.Format().Has(format.GrowingBounds) && memory.Reply > limit && rdb.StringLen(args[3]) == 0
	if grown {
		limit = memory.Reply
	}
	value, err := rdb.ParseUpTo(newest, args[3], limit, v.Hold)
	switch {
	case errors.Is(err, rdb.ErrChecksum):
		return resp.AppendError(out, errChecksum)
	case formatOfRestore(args) > v.Format():
		return resp.AppendError(out, errFormat)
	case errors.Is(err, rdb.ErrTooLarge) && grown:
		return resp.AppendError(out, memory.Named(fmt.Sprintf("ERR the value takes more than %d bytes", limit)))
	case errors.Is(err, rdb.ErrTooLarge):
		return resp.AppendError(out, eval.WithMaxValue(v, eval.ErrTooLong))
	case err != nil:
		return resp.AppendError(out, errFormat)
	case grown && value.HasElementAbove(maxElement-len(args[1])):
		return resp.AppendError(out, errLongElement)
	}
	t := findType(func(t *eval.Type) bool { return t.Payload == value.Kind })
	if t == nil {
		return resp.AppendError(out, errFormat)
	}
	var undo func()
	if t.Module != nil {
		undo = v.Savepoint()
	}
	existed := eval.Remove(v, args[1])
	if at != 0 && at <= v.Now() {
		eval.NotifyStored(v, eval.GenericEvent, "restore", args[1], 0, existed)
		return resp.AppendOK(out)
	}
	if t.Module == nil {
		if value.Kind != rdb.String {
			v.Hold(value.Len * decodedBytes)
		}
		t.Restore(v, args[1], value)
	} else if problem = t.Module.Load(v, args[1], value.Module()); problem != "" {
		undo()
		return resp.AppendError(out, problem)
	}
	if at != 0 {
		r, _ := v.Get(args[1])
		r.ExpireAt = at
		v.Put(args[1], r)
	}
	v.Notify(eval.GenericEvent, "restore", args[1])
	return resp.AppendOK(out)
}

// reachOfRestore is the Reach of RESTORE, because a payload may be compressed.
func reachOfRestore(args [][]byte, _ format.Number) int { return rdb.StringLen(args[3]) }
