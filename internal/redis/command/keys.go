package command

import (
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

func evalDel(v View, args [][]byte, out []byte) []byte {
	var n int64
	for _, key := range args[1:] {
		if _, found := v.Get(key); found {
			v.Delete(key)
			v.Notify(GenericEvent, "del", key)
			n++
		} else {
			v.Stamp(record.KeyReplaced, key, nil)
		}
	}
	return resp.AppendInt(out, n)
}

// evalDelIfEq removes a string if it has the given value. Programs release a lock with it only if they still hold it.
func evalDelIfEq(v View, args [][]byte, out []byte) []byte {
	r, found := v.Get(args[1])
	switch {
	case found && r.Kind != record.String:
		return resp.AppendError(out, errWrongType)
	case !found || !stringEquals(v, args[1], &r, args[2]):
		return resp.AppendInt(out, 0)
	}
	v.Delete(args[1])
	v.Notify(GenericEvent, "del", args[1])
	return resp.AppendInt(out, 1)
}

// evalExists counts a key as many times as it occurs in args.
func evalExists(v View, args [][]byte, out []byte) []byte {
	var n int64
	for _, key := range args[1:] {
		if _, found := v.Get(key); found {
			n++
		}
	}
	return resp.AppendInt(out, n)
}

func evalType(v View, args [][]byte, out []byte) []byte {
	r, found := v.Get(args[1])
	if !found {
		return resp.AppendSimple(out, "none")
	}
	return resp.AppendSimple(out, typeOf[r.Kind].Name)
}
