package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/cli/target"
)

// An eviction is no error of a write. So a copy succeeds only after it has seen that the data fits the limits of the target, and that
// no key was evicted on the way. If it cannot see that, it fails.

// Limits tells which limits of a cluster hold during a copy.
type Limits int

// A copy of the keyspaces suspends their limits, and the role of a standby suspends all.
const (
	AllLimits Limits = iota
	ClusterLimit
	NoLimits
)

const (
	// excessPatience bounds the wait until the data fits its limits. In a busy cache, or under a volatile policy, it may never do so.
	excessPatience = 5 * time.Second
	// sizePatience bounds the wait for a node that does not answer, and for the count of a keyspace.
	sizePatience = time.Minute
)

// watched runs a copy, and tells p if the target may have evicted keys during it, or may do so after it.
func (t *Target) watched(ctx context.Context, p *Progress, run func() error) error {
	if err := t.checkLimitsVisible(ctx); err != nil {
		return err
	}
	w := t.watchEvictions(ctx)
	if err := run(); err != nil {
		w.report(ctx, p)
		return err
	}
	w.conclude(context.WithoutCancel(ctx), p) // Ctrl-C must not turn an eviction into a success
	return nil
}

// checkLimitsVisible returns an error if the user could not see evictions. The copy itself reports other errors.
func (t *Target) checkLimitsVisible(ctx context.Context) error {
	if _, err := t.evictingLimits(ctx); errors.Is(err, deployment.ErrHiddenLimits) {
		return fmt.Errorf("%s: %w", t.Name(), err)
	}
	return nil
}

// awaitLimits follows the last write. Redis evicts during a write, but Quord only after its nodes have learnt of the excess. So it waits
// until the data fits all limits, and otherwise returns an error. full tells that the data may have reached one of them before.
func (t *Target) awaitLimits(ctx context.Context) (full bool, err error) {
	if limits, err := t.evictingLimits(ctx); err == nil && len(limits) == 0 {
		return false, nil
	}
	for begun, pause := time.Now(), target.ReportDelay; ; pause = target.RetryPause {
		if err := client.Pause(ctx, pause); err != nil {
			return true, err
		}
		limits, err := t.evictingLimits(ctx)
		patience := sizePatience
		if i := slices.IndexFunc(limits, func(l admin.Limit) bool { return l.Bytes > l.MaxMemory }); i >= 0 {
			err = fmt.Errorf("it has %d bytes under a maxmemory of %d: raise that, and repeat the command with --replace", limits[i].Bytes, limits[i].MaxMemory)
			patience = excessPatience
		} else if slices.ContainsFunc(limits, func(l admin.Limit) bool { return l.Counted < 100 }) {
			err = errors.New("a keyspace is not counted yet: see `quord keyspace list`, and then repeat the command with --replace")
		}
		if err == nil {
			return slices.ContainsFunc(limits, t.mayHaveFilled), nil
		}
		if time.Since(begun) > patience || errors.Is(err, deployment.ErrHiddenLimits) {
			return true, fmt.Errorf("%s may still evict copied keys: %w", t.Name(), err)
		}
	}
}

// mayHaveFilled reports whether a limit may have evicted keys. Evictions end near the limit, unless they have taken a huge key.
func (t *Target) mayHaveFilled(l admin.Limit) bool {
	return l.Bytes > l.MaxMemory/2 || l.Bytes+t.sentBytes.Load() > l.MaxMemory
}

// isQuord reports whether the target is known to be a cluster of Quord.
func (t *Target) isQuord(ctx context.Context) bool {
	_, quord, _ := t.quordNode(ctx)
	return quord
}

// quordNode returns the first master, and whether it is Quord.
func (t *Target) quordNode(ctx context.Context) (m deployment.Master, quord bool, err error) {
	masters, err := t.Masters(ctx)
	if err != nil {
		return m, false, err
	}
	quord, err = masters[0].IsQuord(ctx)
	return masters[0], quord, err
}

// evictingLimits returns the limits under which a cluster of Quord may evict keys of the selection.
func (t *Target) evictingLimits(ctx context.Context) (all []admin.Limit, err error) {
	if t.DryRun || t.Limits == NoLimits {
		return nil, nil
	}
	m, quord, err := t.quordNode(ctx)
	if !quord {
		return nil, err
	}
	limits, err := t.EvictingLimits(ctx, m)
	if limits.Whole != nil {
		all = append(all, *limits.Whole)
	}
	for _, k := range limits.Caches {
		if t.Limits == AllLimits && t.overlaps(k) {
			all = append(all, *k.Limit)
		}
	}
	return slices.DeleteFunc(all, func(l admin.Limit) bool { return l.MaxMemory == 0 }), err
}

func (t *Target) overlaps(k admin.Keyspace) bool {
	return selection.AreaOf(k.DB, k.Prefix).Overlaps(t.Only.Area())
}

// evictsOnlyOthers reports whether the target is a cluster of Quord in which no policy of eviction covers a key of the selection.
func (t *Target) evictsOnlyOthers(ctx context.Context) bool {
	if t.Only.All() || t.DryRun {
		return false
	}
	m, quord, _ := t.quordNode(ctx)
	if !quord {
		return false
	}
	limits, err := t.EvictingLimits(ctx, m)
	return err == nil && limits.Whole == nil && !slices.ContainsFunc(limits.Caches, t.overlaps)
}

// evicted returns the present counts of the target.
func (t *Target) evicted(ctx context.Context) deployment.Evictions {
	if t.DryRun || ctx.Err() != nil {
		return deployment.Evictions{}
	}
	return t.Evictions(ctx)
}

// evictionWatch compares the counts of a target with those at the start of an import.
type evictionWatch struct {
	to      *Target
	before  deployment.Evictions
	wasSafe bool // see Target.evictsOnlyOthers
}

func (t *Target) watchEvictions(ctx context.Context) *evictionWatch {
	return &evictionWatch{to: t, before: t.evicted(ctx), wasSafe: t.evictsOnlyOthers(ctx)}
}

// report tells p if the target has evicted keys. unseen is the reason why the counts may lack some evictions, or nil.
func (w *evictionWatch) report(ctx context.Context, p *Progress) (evicted bool, unseen error) {
	if w.wasSafe && w.to.evictsOnlyOthers(ctx) {
		return false, nil
	}
	now := w.to.evicted(ctx)
	for addr, n := range now.Keys {
		earlier, known := w.before.Keys[addr]
		if n < earlier || known && now.Runs[addr] != w.before.Runs[addr] { // the server has restarted
			earlier = 0
		}
		if known && n > earlier {
			evicted = true
			p.lack(fmt.Errorf("%s has evicted %s during the import, so some may be missing: raise maxmemory, and repeat it with --replace",
				addr, plural(n-earlier, "key")))
		}
	}
	if unasked := cmp.Or(now.Unasked, w.before.Unasked); unasked != nil {
		return evicted, fmt.Errorf("a server has not told its evictions: %w", unasked)
	}
	if now.Runs != nil && w.to.isQuord(ctx) && !maps.Equal(now.Runs, w.before.Runs) {
		return evicted, errors.New("a node has come, gone or restarted during the import")
	}
	return evicted, nil
}

// conclude follows the last write. It tells p if keys were evicted, or may be.
func (w *evictionWatch) conclude(ctx context.Context, p *Progress) {
	full, unsettled := w.to.awaitLimits(ctx)
	switch evicted, unseen := w.report(ctx, p); {
	case evicted:
	case unsettled != nil:
		p.lack(unsettled)
	case unseen != nil && (full || !w.to.isQuord(ctx)):
		p.lack(fmt.Errorf("%s may have evicted copied keys, which --dry-run would name: %w", w.to.Name(), unseen))
	}
}
