package command

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// evalSplit is never reached: the leader answers the request without its state (package core).
func evalSplit(_ eval.View, _ [][]byte, out []byte) []byte {
	return resp.AppendError(out, "ERR only the leader of a tablet can split it")
}

// evalStored is evaluated to confirm the leader, which replaces the reply (package core).
func evalStored(_ eval.View, _ [][]byte, out []byte) []byte { return resp.AppendNull(out) }

// evalSetTime returns the number of milliseconds by which the tablet's time was ahead of the clocks. The leader has
// already set the time and added this argument; without it the time could not be set.
func evalSetTime(_ eval.View, args [][]byte, out []byte) []byte {
	if len(args) != 2 {
		return resp.AppendError(out, "ERR the clocks of a majority of its replicas do not agree within an hour; its time stays as it is")
	}
	ahead, ok := resp.ParseInt(args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	return resp.AppendInt(out, ahead)
}
