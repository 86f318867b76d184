package server

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/resp"
)

// This file keeps followers, imports and restores from undoing the writes after a promotion. Package role has the rules.

// knownRole returns the role that this node's registry has. The tablets may have a higher one.
func (s *Server) knownRole() role.Role { return s.params.Load().backups.Role }

// quordFollow implements QUORD.FOLLOW [role]. It gives the connection the mark of a role, by default of the present one, and returns that
// role. Every user may send it, because it gives no rights to keys.
func quordFollow(c *session, args [][]byte, out []byte) []byte {
	if !c.authenticated {
		return resp.AppendError(out, "NOAUTH Authentication required.")
	}
	known := c.srv.knownRole()
	wanted, ok := known, len(args) == 1
	if len(args) == 2 {
		wanted, ok = command.ParseRole(args[1])
	}
	if !ok {
		return resp.AppendError(out, errSyntax+": QUORD.FOLLOW [role]")
	}
	c.mark = wanted.Mark()
	c.fenceFollower()
	if refusal := max(known, wanted).RefusalOfMark(c.mark); refusal != "" {
		return resp.AppendError(out, refusal)
	}
	return resp.AppendInt(out, int64(wanted))
}

// fenceFollower lets the tablets refuse the writes of a connection with QUORD.FOLLOW. It runs before each batch, because the connection
// may be older than the format.
func (c *session) fenceFollower() {
	if c.mark != 0 && (c.pipeline.Attempt == 0 || role.IsMark(c.pipeline.Attempt)) && c.srv.backend.Format().Has(format.StandbyRole) {
		c.joinAttempt(c.mark)
	}
}
