package registry

import (
	"maps"
	"strconv"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
)

// Bounds of the parameters.
const (
	maxParameters      = 64
	maxParameterName   = 64
	maxParameterLength = 1024
)

// LatestAttempt is the parameter that changes whenever an attempt of any job begins (QUORD.ATTEMPT).
const LatestAttempt = "latest-attempt"

// SetParameters sets parameters of CONFIG SET. The registry does not check their values: the front end of the node that
// proposes the command has done so, and the front end of every node uses them.
type SetParameters struct {
	Values map[string]string `json:"values"`
}

// Parameters returns the parameters that CONFIG SET has changed. The map must not be modified.
func (r *Registry) Parameters() map[string]string { return r.parameters }

// Role returns a role that all tablets have reached. It only rises, so a stalled node cannot bring an earlier one back.
func (r *Registry) Role() role.Role { return admin.RoleIn(r.parameters) }

// RecordAttempt returns the command that follows the beginning of an attempt in all tablets, or a change of their role. r is 0 for an attempt.
func RecordAttempt(attempt uint32, r role.Role) Command {
	c := RecordRole(r)
	c.SetParameters.Values[LatestAttempt] = strconv.FormatUint(uint64(attempt), 10)
	return c
}

// RecordRole returns the command that raises Role. It changes nothing if r is 0.
func RecordRole(r role.Role) Command {
	values := map[string]string{}
	if r != 0 {
		values[admin.RoleParameter] = strconv.FormatInt(int64(r), 10)
	}
	return Command{SetParameters: &SetParameters{Values: values}}
}

func (r *Registry) setParameters(c *SetParameters) *Error {
	next := maps.Clone(r.parameters)
	if next == nil {
		next = map[string]string{}
	}
	maps.Copy(next, c.Values)
	if admin.RoleIn(next) < r.Role() {
		next[admin.RoleParameter] = r.parameters[admin.RoleParameter]
	}
	if _, set := c.Values[admin.DiscardedParameter]; set && r.settings.Has(format.StandbyRole) && admin.BackupsOf(next).Discarded < admin.BackupsOf(r.parameters).Discarded {
		return refuse(ErrInvalid, "a higher number of --discard-writes has been tried already")
	}
	if _, set := c.Values[admin.StandbyParameter]; set && admin.BackupsOf(next).Standby.Forgets(admin.BackupsOf(r.parameters).Standby) {
		return refuse(ErrInvalid, "another follower has copied a later moment meanwhile: only one follower may run")
	}
	if r.parameters[HistoryParameter] == "" {
		next = r.withNewHistory(next, r.revision+1)
	}
	next = r.withLimitChanges(next, r.policies)
	if refusal := checkParameters(next); refusal != nil {
		return refusal
	}
	if !maps.Equal(next, r.parameters) {
		r.parameters = next
		r.revision++
	}
	return nil
}

func checkParameters(all map[string]string) *Error {
	if len(all) > maxParameters {
		return refuse(ErrInvalid, "%d parameters: want at most %d", len(all), maxParameters)
	}
	for name, value := range all {
		if name == "" || len(name) > maxParameterName || !printable(name) || len(value) > maxParameterLength || !printable(value) {
			return refuse(ErrInvalid, "parameter %.64q: want a name of 1 to %d bytes, a value of at most %d, both printable", name, maxParameterName, maxParameterLength)
		}
	}
	return nil
}
