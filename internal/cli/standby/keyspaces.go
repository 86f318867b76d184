package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/keycopy"
)

// copyKeyspaces changes the keyspaces that differ, and ends the policies of the copied ones that the source has no more.
func (p *policies) copyKeyspaces(ctx context.Context, all []backup.Keyspace) error {
	var list admin.Keyspaces
	if err := p.cluster.Ask(ctx, &list, "QUORD.KEYSPACE", "LIST"); err != nil {
		return fmt.Errorf("read the keyspaces of the target: %w", err)
	}
	wanted, present := map[string]backup.Keyspace{}, map[string]backup.Keyspace{}
	for _, listed := range list.Keyspaces {
		k := backup.KeyspaceOf(listed)
		present[k.Name()] = k
	}
	for _, k := range all {
		wanted[k.Name()] = k
	}
	deleted, err := gone(ctx, p, keycopy.KeyspaceNames, "keyspace", wanted, present)
	if err != nil {
		return err
	}
	var order []backup.Keyspace // the deleted ones first, because they may exclude the policies of others
	for _, name := range deleted {
		order = append(order, backup.Keyspace{Prefix: present[name].Prefix, DB: present[name].DB})
	}
	var unlimited error // as in a restore, no limit is set after a failure: it might cover keys that the failed one protects
	for _, k := range slices.Concat(order, backup.MostSpecificFirst(all)) {
		old := present[k.Name()]
		if !p.last {
			k.W = min(k.W, old.W)
		}
		if unlimited == nil {
			unlimited = p.set(ctx, k, limitChange(old, k))
		}
		err = errors.Join(err, p.set(ctx, k, policyChange(old, k)))
	}
	if err != nil || unlimited != nil {
		return errors.Join(unlimited, err)
	}
	return p.copied.Remove(ctx, keycopy.KeyspaceNames, deleted)
}

func (p *policies) set(ctx context.Context, k backup.Keyspace, change []any) error {
	if len(change) == 0 {
		return nil
	}
	if _, err := p.cluster.Do(ctx, k.Set(change...)...); err != nil {
		return fmt.Errorf("the policies %v of the keyspace %s are not copied: %w", change, k.Name(), err)
	}
	return nil
}

// limitChange returns the words of QUORD.KEYSPACE SET that give old the limit of k.
func limitChange(old, k backup.Keyspace) []any {
	if old.MaxMemory == k.MaxMemory && old.Eviction == k.Eviction {
		return nil
	}
	return []any{"MAXMEMORY", k.MaxMemory, "MAXMEMORY-POLICY", cmp.Or(k.Eviction, "DEFAULT")}
}

// policyChange is like limitChange for the other policies.
func policyChange(old, k backup.Keyspace) (words []any) {
	switch {
	case k.Together && !old.Together:
		words = append(words, "TOGETHER")
	case old.Together && !k.Together:
		words = append(words, "APART")
	}
	switch {
	case k.Always && !old.Always:
		words = append(words, "WRITABLE", "ALWAYS")
	case old.Always && !k.Always:
		words = append(words, "WRITABLE", "LEADER")
	}
	if old.Read != k.Read {
		words = append(words, "READ", cmp.Or(k.Read, "DEFAULT"))
	}
	if old.W != k.W {
		words = append(words, "W", k.W)
	}
	return words
}
