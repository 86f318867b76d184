package server

import (
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// selectDB implements SELECT index.
func (c *session) selectDB(args [][]byte, out []byte) []byte {
	n, problem := command.ParseDatabase(args[1])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	c.database.Store(uint32(n))
	return resp.AppendOK(out)
}

// command returns an internal command on the selected database.
func (c *session) command(args ...[]byte) request.Command {
	cmd := request.NewCommand(args...)
	cmd.Database, cmd.RESP3 = uint8(c.database.Load()), c.proto == 3
	return cmd
}
