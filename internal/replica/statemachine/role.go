package statemachine

import (
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
)

// withRole is added to the encoded format if the role follows it.
const withRole = 1 << 29

// Role returns the role of the tablet.
func (s *State) Role() role.Role { return s.role }

// Role implements command.RoleKeeper.
func (v *writeView) Role() role.Role { return v.m.role }

// RaiseRole implements command.RoleKeeper.
func (v *writeView) RaiseRole(to role.Role) {
	v.m.Tx.Delete(hintPrefix(v.data.first, storedAttempts))
	v.attempt, v.m.role = latestAttempt{}, to
}

// RefusesWrites implements command.RoleKeeper.
func (v *writeView) RefusesWrites() bool { return v.m.role.IsStandby() && !v.copying }

// fenced returns the error if the attempt of a command is superseded, or if a standby refuses it. Otherwise it returns "".
func (v *writeView) fenced(c *request.Command) string {
	switch {
	case c.Attempt != 0 && v.superseded(c.Attempt):
		return command.ErrSuperseded
	case c.Attempt == 0 && v.m.role.IsStandby() && command.StandbyRefuses(c):
		return command.ErrReadOnly
	}
	return ""
}
