package scratch

import (
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/types/stream"
)

// newCommand is like request.NewCommand, and also knows keycopy.DumpState.
func newCommand(args [][]byte) request.Command {
	if string(args[0]) != keycopy.DumpState {
		return request.NewCommand(args...)
	}
	args[0] = []byte("DUMP")
	c := request.NewCommand(args...)
	state := *c.Spec
	state.Eval, c.Spec = stream.DumpState, &state
	return c
}
