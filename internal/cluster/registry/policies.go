package registry

import "github.com/quorddb/quord/internal/cluster/policy"

// Policies returns the policies of the keyspaces for reads and writes.
func (r *Registry) Policies() policy.Policies { return r.policies }

func (r *Registry) changePolicy(c *policy.Change) *Error {
	next, err := r.policies.Changed(*c, r.settings.Replicas)
	if err == nil {
		err = next.CheckWritable(r.layout)
	}
	if err != nil {
		return refuse(ErrInvalid, "%v", err)
	}
	if !next.Equal(r.policies) {
		r.policies = next
		r.revision++
	}
	return nil
}
