package node

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
)

// parametersKnown is how long SetParameters waits for nodes that do not answer. Programs send CONFIG SET, and their clients give up
// after three seconds or more.
const parametersKnown = 2 * time.Second

// SetParameters implements server.Backend.
func (b *backend) SetParameters(ctx context.Context, values map[string]string) error {
	w := b.node.worker
	progress := false
	w.do(ctx, func(c *core.Core) {
		r := c.Membership().Registry()
		progress = r != nil && isProgress(r.Parameters(), values)
	})
	err := b.changeHere(ctx, registry.Command{SetParameters: &registry.SetParameters{Values: values}}, func(r *registry.Registry) bool {
		for name, value := range values {
			if r.Parameters()[name] != value {
				return false
			}
		}
		return true
	})
	w.do(ctx, func(*core.Core) { w.configureFront() })
	if err == nil && !progress {
		ctx, cancel := context.WithTimeout(ctx, parametersKnown)
		defer cancel()
		b.awaitMembers(ctx)
	}
	return err
}

// isProgress reports whether new parameters only tell how far a restore or a standby has come. They change no node's behaviour, so the
// command need not wait until all nodes know them.
func isProgress(old, values map[string]string) bool {
	for _, name := range []string{admin.RestoreParameter, admin.StandbyParameter, admin.PromotionParameter, admin.PromotingParameter} {
		if len(values) == 1 && values[name] != "" && old[name] != "" {
			now, before := admin.BackupsOf(values), admin.BackupsOf(map[string]string{name: old[name]})
			return now.Leeway() == before.Leeway() && now.Restore.IsLoading() == before.Restore.IsLoading()
		}
	}
	return false
}

// RecordAttempt implements server.Backend. It waits for this node's copy of the registry, so that the new attempt reads all changes of the
// earlier ones.
func (b *backend) RecordAttempt(ctx context.Context, attempt uint32, reached role.Role) error {
	change := registry.RecordAttempt(attempt, reached)
	return b.changeHere(ctx, change, func(r *registry.Registry) bool {
		return r.Parameters()[registry.LatestAttempt] == change.SetParameters.Values[registry.LatestAttempt]
	})
}

// warnOfIgnored warns of each setting for a new cluster that differs from the parameter of the running one. Users of Redis
// expect a restart to apply their file. But here one node's old file would then evict the keys of all.
func (n *Node) warnOfIgnored(running map[string]string) {
	defaults := map[string]string{"maxmemory": "0", "maxmemory-policy": "noeviction"}
	for _, name := range slices.Sorted(maps.Keys(n.cfg.Parameters)) {
		if given, has := n.cfg.Parameters[name], cmp.Or(running[name], defaults[name]); given != has {
			n.log.Warn("a setting has no effect, because it counts only for a new cluster; CONFIG SET changes the running one",
				"setting", name, "given", given, "cluster", has)
		}
	}
}
