package command

import (
	"slices"

	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// ErrReadOnly is the reply to a client's write at a standby. The words are those of a replica of Redis, which clients look for.
const ErrReadOnly = "READONLY You can't write against a read only replica."

// RoleKeeper is a View that knows the role of its tablet.
type RoleKeeper interface {
	Role() role.Role
	// RaiseRole sets a higher role, and supersedes all attempts.
	RaiseRole(to role.Role)
	// RefuseJob returns the error reply if a job may not begin an attempt, or "".
	RefuseJob(job []byte) string
	// RefusesWrites reports whether the current command is that of a client at a standby.
	RefusesWrites() bool
}

// upkeep lists the writes that a standby takes from anybody. They change no key, library or index for clients.
var upkeep = []string{"_attempt", "_role", "_move", "_rescue", "_loadscript", "_flushscripts", "_setlibraries", "_adoptindexes", "_settime", "_split", "_droprejected"}

// StandbyRefuses reports whether a standby refuses the command of a client as a whole. A script runs until its first write.
func StandbyRefuses(c *eval.Command) bool {
	switch s := c.Spec; {
	case s == nil || s.Flags&eval.Write == 0 || s.IsScript():
		return false
	case s.Flags&eval.Nested != 0 && s.CheckArity(len(c.Args)):
		t, err := c.Transaction()
		return err == nil && slices.ContainsFunc(t.Commands, func(inner eval.Command) bool { return StandbyRefuses(&inner) })
	}
	return !slices.Contains(upkeep, c.Spec.Name)
}

func refusesWrites(v eval.View) bool {
	keeper, keeps := v.(RoleKeeper)
	return keeps && keeper.RefusesWrites()
}

// ParseRole parses a role.
func ParseRole(arg []byte) (r role.Role, ok bool) {
	n, ok := resp.ParseInt(arg)
	return role.Role(n), ok && n >= 0 && role.Role(n) <= role.Max
}

// evalRole implements _role role. It raises the role of the tablet unless that is as high already, and returns the present one.
func evalRole(v eval.View, args [][]byte, out []byte) []byte {
	keeper, keeps := v.(RoleKeeper)
	to, ok := ParseRole(args[1])
	if !keeps || !ok {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	if to > keeper.Role() {
		keeper.RaiseRole(to)
	}
	return resp.AppendInt(out, int64(keeper.Role()))
}
