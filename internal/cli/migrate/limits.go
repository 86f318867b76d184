package migrate

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/cli/target"
)

// Limits tells which limits of a cluster hold during a copy.
type Limits int

// A copy of the keyspaces suspends their limits, and the role of a standby suspends all.
const (
	AllLimits Limits = iota
	ClusterLimit
	NoLimits
)

// evictionDelay bounds the wait until the data fits its limits. In a busy cache, or under a volatile policy, it may never do so.
const evictionDelay = 5 * time.Second

// awaitEvictions follows the last write. Redis evicts during a write, but Quord only after its nodes have learnt of the excess.
// Without this wait, a copy could end well just before the target evicts its keys.
func (t *Target) awaitEvictions(ctx context.Context, p *Progress) {
	if len(t.evictingLimits(ctx)) == 0 {
		return
	}
	isExceeded := func(l admin.Limit) bool { return l.Bytes > l.MaxMemory }
	for begun, pause := time.Now(), target.ReportDelay; client.Pause(ctx, pause) == nil; pause = target.RetryPause {
		if !slices.ContainsFunc(t.evictingLimits(ctx), isExceeded) {
			return
		}
		if time.Since(begun) > evictionDelay {
			fmt.Fprintf(p.log, "quord: warning: %s has more data than its maxmemory or that of a keyspace, so it may evict copied keys\n", t.Name())
			return
		}
	}
}

// evictingLimits returns the limits under which a cluster of Quord may evict keys of the selection.
func (t *Target) evictingLimits(ctx context.Context) (all []admin.Limit) {
	if t.DryRun || t.Limits == NoLimits || ctx.Err() != nil {
		return nil
	}
	masters, err := t.Masters(ctx)
	if err != nil { // the copy reports it
		return nil
	}
	all = append(all, t.EvictingLimit(ctx, masters[0]))
	caches, _ := t.Caches(ctx, masters[0])
	for _, k := range caches {
		if t.Limits == AllLimits && selection.AreaOf(k.DB, k.Prefix).Overlaps(t.Only.Area()) {
			all = append(all, *k.Limit)
		}
	}
	return slices.DeleteFunc(all, func(l admin.Limit) bool { return l.MaxMemory == 0 })
}
