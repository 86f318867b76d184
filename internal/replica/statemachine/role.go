package statemachine

import (
	"regexp"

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

// errUnmarked is the reply of a promoted tablet to an import or a restore without a mark. Only the programs of format 4 and earlier have
// sent those, but logs may still hold them.
const errUnmarked = "READONLY this cluster is no longer a standby, and refuses the imports and restores of earlier releases: " +
	"use the `quord` of the cluster's release"

// jobOfCopy matches the jobs of `quord import` and `quord restore`.
var jobOfCopy = regexp.MustCompile(`(?s)^(restore|import .* into -?\d+)$`)

// RefuseJob implements command.RoleKeeper.
func (v *writeView) RefuseJob(job []byte) string {
	if !v.marked && v.m.role.IsPromoted() && jobOfCopy.Match(job) && !role.IsOfRestore(string(job)) {
		return errUnmarked
	}
	return v.m.role.Refusal(string(job))
}

// RefusesWrites implements command.RoleKeeper.
func (v *writeView) RefusesWrites() bool { return v.m.role.IsStandby() && !v.copying }

// hasMark reports whether a command has the mark of a role in the place of an attempt.
func (v *writeView) hasMark(c *request.Command) bool {
	return role.IsMark(c.Attempt) && v.Format().Has(format.StandbyRole)
}

// noteSender notes whether a command is that of a restore or an import. A mark gives no rights, because any user may send it.
func (v *writeView) noteSender(c *request.Command) {
	v.marked = v.hasMark(c)
	v.copying = c.Attempt != 0 && !v.marked
}

// fenced returns the error if the attempt of a command is superseded, or if the role refuses it. Otherwise it returns "".
func (v *writeView) fenced(c *request.Command) string {
	switch {
	case v.hasMark(c):
		return v.m.role.RefusalOfMark(c.Attempt)
	case c.Attempt != 0 && v.superseded(c.Attempt):
		return command.ErrSuperseded
	case c.Attempt == 0 && v.m.role.IsStandby() && command.StandbyRefuses(c):
		return command.ErrReadOnly
	case c.Attempt == 0 && v.m.role.IsPromoted() && c.Spec != nil && c.Spec.Name == "quord.store":
		return errUnmarked
	}
	return ""
}
