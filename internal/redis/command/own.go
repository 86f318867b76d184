package command

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/types/str"
)

// QUORD.GET, QUORD.PUT and QUORD.DEL work like GET, SET and DEL of one key. The option R n compares the answers of n replicas
// (Spec.WantedAnswers). The option W n makes the leader wait until n replicas have the write (Spec.WantedCopies).

func evalQuordGet(v eval.View, args [][]byte, out []byte) []byte {
	if _, problem := eval.ReplicasOption(args[2:], "r"); problem != "" {
		return resp.AppendError(out, problem)
	}
	return str.Get(v, args, out)
}

func evalQuordPut(v eval.View, args [][]byte, out []byte) []byte {
	n, problem := eval.ReplicasOption(args[3:], "w")
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	start := len(out)
	out = str.Set(v, "quord.put", args[1], args[2], &eval.SetOptions{}, out)
	if n > 0 && out[start] == '+' {
		out = resp.AppendInt(out[:start], int64(n)) // if fewer have it, the leader replaces the reply
	}
	return out
}

func evalQuordDel(v eval.View, args [][]byte, out []byte) []byte {
	if _, problem := eval.ReplicasOption(args[2:], "w"); problem != "" {
		return resp.AppendError(out, problem)
	}
	return evalDel(v, args[:2], out)
}
