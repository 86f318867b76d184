package command

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

func evalDel(v eval.View, args [][]byte, out []byte) []byte {
	var n int64
	for _, key := range args[1:] {
		if _, found := eval.Peek(v, key); found {
			v.Delete(key)
			v.Notify(eval.GenericEvent, "del", key)
			n++
		} else {
			v.Stamp(record.KeyReplaced, key, nil)
		}
	}
	return resp.AppendInt(out, n)
}

// evalExists counts a key as many times as it occurs in args.
func evalExists(v eval.View, args [][]byte, out []byte) []byte {
	var n int64
	for _, key := range args[1:] {
		if _, found := eval.Peek(v, key); found {
			n++
		}
	}
	return resp.AppendInt(out, n)
}

func evalType(v eval.View, args [][]byte, out []byte) []byte {
	r, found := eval.Peek(v, args[1])
	if !found {
		return resp.AppendSimple(out, "none")
	}
	return resp.AppendSimple(out, typeOf[r.Kind].Name)
}
