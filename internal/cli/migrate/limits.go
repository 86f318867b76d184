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

// watched runs a copy, and tells p if the target has evicted keys during it or just after it.
func (t *Target) watched(ctx context.Context, p *Progress, run func() error) error {
	report := t.watchEvictions(ctx)
	err := run()
	if err == nil {
		ctx = context.WithoutCancel(ctx) // Ctrl-C must not turn an eviction into a success
		t.awaitEvictions(ctx, p)
	}
	report(ctx, p)
	return err
}

// awaitEvictions follows the last write. Redis evicts during a write, but Quord only after its nodes have learnt of the excess.
// Without this wait, a copy could end well just before the target evicts its keys.
func (t *Target) awaitEvictions(ctx context.Context, p *Progress) {
	first, hidden := t.evictingLimits(ctx)
	if len(first) == 0 && !hidden {
		return
	}
	mayEvict := func(l admin.Limit) bool { return l.Bytes > l.MaxMemory || l.Counted < 100 }
	for begun, pause := time.Now(), target.ReportDelay; client.Pause(ctx, pause) == nil; pause = target.RetryPause {
		// If a request fails, limits are missing from the list, and the wait goes on.
		if now, _ := t.evictingLimits(ctx); len(now) >= len(first) && !slices.ContainsFunc(now, mayEvict) {
			return
		}
		if time.Since(begun) > evictionDelay {
			fmt.Fprintf(p.log, "quord: warning: %s may still evict copied keys: compare its maxmemory and `quord keyspace list` with the data\n", t.Name())
			return
		}
	}
}

// evictingLimits returns the limits under which a cluster of Quord may evict keys of the selection.
// hidden is set if the list may be incomplete, for example because the user may not list the keyspaces.
func (t *Target) evictingLimits(ctx context.Context) (all []admin.Limit, hidden bool) {
	if t.DryRun || t.Limits == NoLimits {
		return nil, false
	}
	masters, err := t.Masters(ctx)
	if err != nil {
		return nil, true
	}
	if quord, _ := masters[0].IsQuord(ctx); !quord { // it fails only without INFO, and then no eviction could be seen
		return nil, false
	}
	all = append(all, t.EvictingLimit(ctx, masters[0]))
	caches, known := t.Caches(ctx, masters[0])
	for _, k := range caches {
		if t.Limits == AllLimits && selection.AreaOf(k.DB, k.Prefix).Overlaps(t.Only.Area()) {
			all = append(all, *k.Limit)
		}
	}
	return slices.DeleteFunc(all, func(l admin.Limit) bool { return l.MaxMemory == 0 }), !known
}
