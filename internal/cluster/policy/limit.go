package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/base/unicode15"
	"github.com/quorddb/quord/internal/redis/eviction"
)

// Limit bounds the keys of a keyspace. Its two parts count as one policy: a key belongs to the most specific keyspace that sets either.
type Limit struct {
	// MaxMemory is the size in bytes that the keys may take; 0 means any.
	MaxMemory int64 `json:"maxmemory,omitempty"`
	// Eviction is the name of the eviction.Policy; empty if the keyspace sets none, which acts as noeviction.
	Eviction string `json:"maxmemory_policy,omitempty"`
}

// Limited reports whether any part is set.
func (l Limit) Limited() bool { return l != Limit{} }

// EvictionName returns the name of the policy that is in force.
func (l Limit) EvictionName() string { return cmp.Or(l.Eviction, "noeviction") }

// Evicts returns the policy that is in force.
func (l Limit) Evicts() eviction.Policy {
	p, _, _ := eviction.ParsePolicy(l.Eviction)
	return p
}

func (l Limit) validate() error {
	if l.MaxMemory < 0 {
		return fmt.Errorf("maxmemory %d: want a number of bytes", l.MaxMemory)
	}
	if names := eviction.PolicyNames(); l.Eviction != "" && !slices.Contains(names, l.Eviction) {
		return unicode15.Errorf("maxmemory-policy %.40q: want one of %s", l.Eviction, strings.Join(names, ", "))
	}
	return nil
}

// Promise describes the limit in a sentence.
func (l Limit) Promise() string {
	switch p := l.Evicts(); {
	case l.MaxMemory == 0:
		return "The keys are counted, and only the cluster's maxmemory limits them."
	case p.Order == eviction.Never:
		return fmt.Sprintf("Beyond %d bytes, writes that add to the keys answer OOM.", l.MaxMemory)
	case p.Volatile:
		return fmt.Sprintf("Beyond %d bytes, keys with an expiry are evicted by %s; without any, writes that add to the keys answer OOM.", l.MaxMemory, l.Eviction)
	}
	return fmt.Sprintf("Beyond %d bytes, keys are evicted by %s.", l.MaxMemory, l.Eviction)
}

// ConcernsLimit reports whether the change sets or ends a part of a Limit.
func (c *Change) ConcernsLimit() bool { return c.Limited() || c.EndMaxMemory || c.EndEviction }

// Limits returns the policies of the keyspaces that have a Limit.
func (p Policies) Limits() (limits Policies) {
	for i := range p {
		if p[i].Limited() {
			limits = append(limits, Policy{Keyspace: p[i].Keyspace, Limit: p[i].Limit})
		}
	}
	return limits
}

// CheckLedgers returns an error if a keyspace with a Limit lies within a ledger of the layout, which may be nil.
func (p Policies) CheckLedgers(l *slot.Layout) error {
	for i := 0; l != nil && i < len(p); i++ {
		for _, ledger := range l.NextLedgers() {
			if p[i].Limited() && strings.HasPrefix(p[i].Keyspace.Prefix, ledger.Prefix) {
				return unicode15.Errorf("the limit of %s would lie within the ledger %q, whose keys are neither counted nor evicted", p[i].Keyspace, ledger.Prefix)
			}
		}
	}
	return nil
}
