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
	if len(args) != 3 || c.mark != 0 {
		return denial
	}
	switch known, job := c.srv.knownRole(), string(args[2]); {
	case role.IsOfRestore(job):
		return cmp.Or(known.Refusal(job), denial)
	case known.IsPromoted() && role.MayFollow(job):
		return role.ErrEarlierTool
	}
	return denial
}

// answersEarlierTool answers a command with which a tool of an earlier release that has no attempt uses its set of copied keys in a promoted
// cluster. It reports whether the command is one.
func (c *session) answersEarlierTool(b *batch, k *call, cmd resp.Command) bool {
	if c.pipeline.Attempt != 0 || len(cmd.Args) < 2 || !bytes.HasPrefix(cmd.Args[1], []byte(role.CopiedPrefix)) {
		return false
	}
	switch k.entry.name {
	case "sadd", "persist", "pexpire":
	case "sismember": // a dry run also asks, and a follower deletes only members
		k = c.finishEarlier(b)
		lookup := c.command(cmd.Args...)
		planned, _ := b.plan.Add(&lookup, cmd.Size, c.options(b, &lookup)) // it has one key
		if reply := b.answer(planned, nil); string(reply) != ":1\r\n" {
			b.inline = append(b.inline, reply...)
			return true
		}
	default:
		return false
	}
	k.rejected = true
	b.inline = resp.AppendError(b.inline, role.ErrEarlierTool)
	return true
}
