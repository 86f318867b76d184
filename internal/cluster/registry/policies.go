package registry

import (
	"errors"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/cluster/policy"
)

// Policies returns the policies of the keyspaces for reads and writes.
func (r *Registry) Policies() policy.Policies { return r.policies }

func (r *Registry) changePolicy(c *policy.Change) *Error {
	if c.ConcernsLimit() && !r.settings.Has(format.KeyspaceLimits) {
		return refuse(ErrFormat, "limits of keyspaces need format %d, and the cluster uses format %d", format.KeyspaceLimits.Since, r.settings.Format)
	}
	next, err := r.policies.Changed(*c, r.settings.Replicas)
	if err == nil {
		err = errors.Join(next.CheckWritable(r.layout), next.CheckLedgers(r.layout))
	}
	if err != nil {
		return refuse(ErrInvalid, "%v", err)
	}
	parameters := r.withLimitChanges(r.parameters, next)
	if refusal := checkParameters(parameters); refusal != nil {
		return refusal
	}
	if !next.Equal(r.policies) {
		r.policies, r.parameters = next, parameters
		r.revision++
	}
	return nil
}
