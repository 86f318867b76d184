package statemachine

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// withRole is added to the encoded format if the role follows it.
const withRole = 1 << 29

// Role returns the role of the tablet.
func (s *State) Role() role.Role { return s.role }

// RecoverRole prepares a state that may have been set back, and raises its role to that of the other tablets. It returns the changes that
// supersede the attempts of a standby, because the tablet may lack some of their writes.
func (s *State) RecoverRole(to role.Role) []kv.Op {
	raises := to > s.role
	if raises {
		s.RaiseFormat(format.StandbyRole.Since)
		s.role = to
	}
	if !raises && !s.role.IsStandby() {
		return nil
	}
	return []kv.Op{{Kind: kv.Delete, Key: hintPrefix(s.slots.First, storedAttempts)}}
}

// Role implements command.RoleKeeper.
func (v *writeView) Role() role.Role { return v.m.role }

// RaiseRole implements command.RoleKeeper.
func (v *writeView) RaiseRole(to role.Role) {
	v.m.Tx.Delete(hintPrefix(v.data.first, storedAttempts))
	v.attempt, v.m.role = latestAttempt{}, to
}

// RefusesWrites implements command.RoleKeeper.
func (v *writeView) RefusesWrites() bool { return v.m.role.IsStandby() && !v.copying }

// isCopy reports whether a command is that of a restore or an import. Any user may mark a command as role.Following.
func (v *writeView) isCopy(c *request.Command) bool {
	return c.Attempt != 0 && (c.Attempt != role.Following || !v.Format().Has(format.StandbyRole))
}

// fenced returns the error if the attempt of a command is superseded, or if a standby refuses it. Otherwise it returns "".
func (v *writeView) fenced(c *request.Command) string {
	switch {
	case c.Attempt == role.Following && v.Format().Has(format.StandbyRole):
		return v.m.role.RefusalOfRestore()
	case c.Attempt != 0 && v.superseded(c.Attempt):
		return command.ErrSuperseded
	case c.Attempt == 0 && v.m.role.IsStandby() && command.StandbyRefuses(c):
		return command.ErrReadOnly
	}
	return ""
}
