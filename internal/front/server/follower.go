package server

import (
	"bytes"
	"cmp"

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

// refuseFollower returns the error for a denied QUORD.ATTEMPT. The tools of earlier releases go on after NOPERM.
func (c *session) refuseFollower(args [][]byte, denial string) string {
	if len(args) != 3 || c.mark != 0 || !role.IsOfCopy(string(args[2])) {
		return denial
	}
	known := c.srv.knownRole()
	if c.admitEarlierTool(known) {
		return denial
	}
	return cmp.Or(known.RefusalWithoutMark(string(args[2])), denial)
}

// isOfEarlierTool reports whether a command is that of an import or a restore with neither a mark nor an attempt. A promoted cluster
// refuses it. The tablets refuse QUORD.STORE themselves.
func (c *session) isOfEarlierTool(name string, args [][]byte) bool {
	if c.pipeline.Attempt != 0 || len(args) < 2 {
		return false
	}
	switch name {
	case "sadd", "persist", "pexpire", "sismember": // after SISMEMBER, a follower deletes members, and with --delete-surplus the other keys
		return bytes.HasPrefix(args[1], []byte(role.CopiedPrefix))
	case "quord.backup": // the record of an unfinished restore would stop all backups
		return len(args) > 2 && bytes.EqualFold(args[1], []byte("record")) && bytes.EqualFold(args[2], []byte("restore"))
	}
	return false
}

// admitEarlierTool reports whether the cluster takes such a command. Only one that was never a standby does. It names the connection, so
// that `quord standby follow` finds the tool by QUORD.CLIENTS.
func (c *session) admitEarlierTool(known role.Role) bool {
	if known != 0 {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mark == 0 && c.name == "" {
		c.name = role.EarlierToolName
	}
	return true
}

// refusalOfEarlierTool returns the error for such a command. A node that takes the cluster for a standby refuses it too, because the tablets
// may have been promoted since.
func refusalOfEarlierTool(known role.Role) string {
	if known.IsStandby() {
		return command.ErrReadOnly
	}
	return role.ErrEarlierTool
}
