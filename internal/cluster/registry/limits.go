package registry

import (
	"maps"
	"strconv"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/redis/eviction"
)

// The registry sets these parameters. They hold the revisions of admin.LimitChanges.
const (
	limitEnded  = "limit-ended"
	limitRaised = "limit-raised"
)

// LimitChanges returns when limits that evict keys were last ended or raised.
func (r *Registry) LimitChanges() (c admin.LimitChanges) {
	// Parsing fails only if a parameter is absent, and then returns 0.
	c.Ended, _ = strconv.ParseUint(r.parameters[limitEnded], 10, 64)
	c.Raised, _ = strconv.ParseUint(r.parameters[limitRaised], 10, 64)
	return c
}

// withLimitChanges takes the parameters and policies of the next revision. It returns the parameters with that revision's LimitChanges.
func (r *Registry) withLimitChanges(parameters map[string]string, policies policy.Policies) map[string]string {
	if !r.settings.Has(format.LimitChanges) {
		return parameters
	}
	all, next := map[string]string{}, evictingLimits(parameters, policies)
	maps.Copy(all, parameters)
	for scope, before := range evictingLimits(r.parameters, r.policies) {
		if after, evicts := next[scope]; !evicts {
			all[limitEnded] = strconv.FormatUint(r.revision+1, 10)
		} else if after > before {
			all[limitRaised] = strconv.FormatUint(r.revision+1, 10)
		}
	}
	if len(all) == 0 {
		return parameters
	}
	return all
}

// limitScope is a keyspace, or the whole cluster.
type limitScope struct {
	whole    bool
	keyspace slot.Keyspace
}

// evictingLimits returns the bytes of all limits that have a policy of eviction.
func evictingLimits(parameters map[string]string, policies policy.Policies) map[limitScope]int64 {
	limits := map[limitScope]int64{}
	add := func(s limitScope, bytes int64, by eviction.Policy) {
		if bytes > 0 && by.Order != eviction.Never {
			limits[s] = bytes
		}
	}
	bytes, _ := strconv.ParseInt(parameters["maxmemory"], 10, 64) // 0 without the parameter
	add(limitScope{whole: true}, bytes, eviction.SettingsOf(parameters).Policy)
	for _, p := range policies {
		add(limitScope{keyspace: p.Keyspace}, p.MaxMemory, p.Evicts())
	}
	return limits
}
