package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
)

// Keyspace is the body of a parts.KeyspaceItem. Its fields are those of admin.Keyspace.
type Keyspace struct {
	Prefix   string `json:"prefix"`
	DB       int    `json:"db"`
	Together bool   `json:"together"`
	Read     string `json:"read"`
	W        int    `json:"w"`
	Always   bool   `json:"always_writable,omitempty"`
	// These are those of admin.Limit.
	MaxMemory int64  `json:"maxmemory,omitempty"`
	Eviction  string `json:"maxmemory_policy,omitempty"`
}

// KeyspaceOf returns the policies of a keyspace in QUORD.KEYSPACE LIST.
func KeyspaceOf(k admin.Keyspace) Keyspace {
	saved := Keyspace{Prefix: k.Prefix, DB: k.DB, Together: k.Together, Read: k.Read, W: k.W, Always: k.Writable == "always" || k.Writable == "starting"}
	if k.Limit != nil {
		saved.MaxMemory, saved.Eviction = k.Limit.MaxMemory, k.Limit.Policy
	}
	return saved
}

// Name identifies the keyspace, also for people.
func (k *Keyspace) Name() string {
	if k.Prefix == "" {
		return fmt.Sprintf("of database %d", k.DB)
	}
	return fmt.Sprintf("%+q", k.Prefix)
}

// Set returns the command that sets policies of the keyspace.
func (k *Keyspace) Set(policies ...any) []any {
	if k.Prefix == "" {
		return append([]any{"QUORD.KEYSPACE", "SET", "DB", k.DB}, policies...)
	}
	return append([]any{"QUORD.KEYSPACE", "SET", "PREFIX", k.Prefix}, policies...)
}

// MostSpecificFirst returns keyspaces in the order in which their limits have to be set.
func MostSpecificFirst(all []Keyspace) []Keyspace {
	return slices.SortedStableFunc(slices.Values(all), func(a, b Keyspace) int { return len(b.Prefix) - len(a.Prefix) })
}

// ParsePolicies returns the keyspaces, and the users as a users.acl, from the result of Policies.
func ParsePolicies(items []byte) (keyspaces []Keyspace, users string, err error) {
	var c Content
	err = c.addChunk(items)
	return c.keyspaces, c.users, err
}

// keepTogether sets the policies that decide the slots of the keys.
func (r *restoring) keepTogether(ctx context.Context, all []Keyspace) error {
	for _, k := range all {
		if !k.Together {
			continue
		}
		if err := r.changeLayout(ctx, k.Set("TOGETHER")...); err != nil {
			return fmt.Errorf("a keyspace of the backup cannot be kept together: %w\nno key was written", err)
		}
	}
	return nil
}

// setPolicies sets the policies for reads and writes, and returns the errors of those that the cluster refuses.
func (r *restoring) setPolicies(ctx context.Context, all []Keyspace) (unset error) {
	unset = r.setLimits(ctx, all)
	for _, k := range all {
		var policies []any
		if k.Read != "" {
			policies = append(policies, "READ", k.Read)
		}
		if k.W > 0 {
			policies = append(policies, "W", k.W)
		}
		if k.Always {
			policies = append(policies, "WRITABLE", "ALWAYS")
		}
		if policies == nil {
			continue
		}
		if err := r.changeLayout(ctx, k.Set(policies...)...); err != nil {
			unset = errors.Join(unset, fmt.Errorf("the policies %v of the keyspace %v are not restored: %w", policies, k.Set()[2:], err))
		}
	}
	return unset
}

// setLimits sets the limits, each with a command that no other policy can make fail. The most specific keyspace comes first. Without its
// limit, its keys would be evicted for that of a keyspace around it, so none is set after a failure.
func (r *restoring) setLimits(ctx context.Context, all []Keyspace) (unset error) {
	for _, k := range MostSpecificFirst(all) {
		var limit []any
		if k.MaxMemory > 0 {
			limit = append(limit, "MAXMEMORY", k.MaxMemory)
		}
		if k.Eviction != "" {
			limit = append(limit, "MAXMEMORY-POLICY", k.Eviction)
		}
		if limit == nil {
			continue
		}
		err := errors.New("it might cover the keys of a keyspace above: set those limits first")
		if unset == nil {
			err = r.changeLayout(ctx, k.Set(limit...)...)
		}
		if err != nil {
			unset = errors.Join(unset, fmt.Errorf("the limit %v of the keyspace %v is not restored: %w", limit, k.Set()[2:], err))
		}
	}
	return unset
}
