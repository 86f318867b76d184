package statemachine

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The value of storedEarlierJobs is a list like that of storedAttempts. It has the jobs that have begun before the latest change of the role,
// and the imports that a standby has refused. Its attempts have no meaning.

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
	if ended := v.attempts(); len(ended) > 0 {
		v.addJobs(storedEarlierJobs, ended)
	}
	v.m.Tx.Delete(hintPrefix(v.data.first, storedAttempts))
	v.attempt, v.m.role = latestAttempt{}, to
}

// RefuseJob implements command.RoleKeeper. An import without a mark is one of an earlier release. If the tablet knows its job from before
// the promotion, it may be a follower that has stalled, or that a supervisor starts again.
func (v *writeView) RefuseJob(job []byte) string {
	switch r := v.m.role; {
	case r == 0 || v.marked || !role.MayFollow(string(job)):
	case r.IsStandby():
		v.addJobs(storedEarlierJobs, jobEntry(job, 0))
	case hasJob(v.jobs(storedEarlierJobs), jobEntry(job, 0)):
		return role.ErrEarlierTool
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

// fenced returns the error if the attempt of a command is superseded, or if a standby refuses it. Otherwise it returns "".
func (v *writeView) fenced(c *request.Command) string {
	switch {
	case v.hasMark(c):
		return v.m.role.RefusalOfMark(c.Attempt)
	case c.Attempt != 0 && v.superseded(c.Attempt):
		return command.ErrSuperseded
	case c.Attempt == 0 && v.m.role.IsStandby() && command.StandbyRefuses(c):
		return command.ErrReadOnly
	}
	return ""
}
