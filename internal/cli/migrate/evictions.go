package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/client"
	"github.com/quorddb/quord/internal/cli/deployment"
	"github.com/quorddb/quord/internal/cli/selection"
	"github.com/quorddb/quord/internal/cli/target"
)

// An eviction is no error of a write. So a copy waits until the data fits the limits of the target, and compares the servers' counters
// of evictions with those at its start. A missing counter is a failure only if the data may have reached a limit. That is so if it ends
// above half of one, if a limit was raised or ended meanwhile, or if the target is a Redis that can evict.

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
	// startPatience bounds the wait for the limits at the start. Without them, all earlier changes of limits count as made during the copy.
	startPatience = 5 * time.Second
	// sizePatience bounds the wait for a node that does not answer, for a leader, and for the count of a keyspace.
	sizePatience = time.Minute
)

// watched runs a copy, and tells p if the target may have evicted keys during it, or may do so after it.
func (t *Target) watched(ctx context.Context, p *Progress, run func() error) error {
	w, err := t.watchEvictions(ctx)
	if err != nil {
		return err
	}
	if err := run(); err != nil {
		w.report(ctx, p)
		return err
	}
	w.conclude(context.WithoutCancel(ctx), p) // Ctrl-C must not turn an eviction into a success
	return nil
}

// evictionWatch compares the counters of a target with those at the start of a copy.
type evictionWatch struct {
	to     *Target
	start  limitView
	before deployment.Evictions

	unlimited bool                 // the start has shown the limits of Quord, and none so far could evict the copied keys
	limited   bool                 // the latest limits that were shown could evict them
	ended     bool                 // a limit has ended since the start, and may have covered any key
	maybeFull bool                 // the present limits cannot prove that the data has always had room
	evicted   []deployment.Counter // the servers that have evicted keys; a later look without any keeps them
	gap       error                // why the latest look may have missed evictions, or nil
}

// watchEvictions fails if the user could not see evictions. The copy itself reports other errors.
func (t *Target) watchEvictions(ctx context.Context) (*evictionWatch, error) {
	w := &evictionWatch{to: t}
	err := target.Retry(ctx, startPatience, func() (again bool, err error) {
		w.start, err = t.viewLimits(ctx)
		return err != nil && !errors.Is(err, deployment.ErrHiddenLimits) && target.MayPass(err), err
	})
	if errors.Is(err, deployment.ErrHiddenLimits) {
		return nil, fmt.Errorf("%s: %w", t.Name(), err)
	}
	if w.unlimited = err == nil; err == nil {
		w.noteLimits(w.start)
	}
	if !t.DryRun {
		w.before = t.Evictions(ctx, deployment.Evictions{})
	}
	w.maybeFull = w.before.RedisEvicts
	return w, nil
}

// noteLimits remembers how the limits have changed.
// Before format 8 a cluster records no changes, so the watch also compares its own looks.
func (w *evictionWatch) noteLimits(now limitView) {
	limited := len(now.evicting) > 0
	w.ended = w.ended || now.Changes.Ended > w.start.Changes.Ended || w.limited && !limited
	w.maybeFull = w.maybeFull || w.ended || now.Changes.Raised > w.start.Changes.Raised
	w.limited, w.unlimited = limited, w.unlimited && !limited
}

// look asks for the counters, and reports whether keys were evicted since the start.
func (w *evictionWatch) look(ctx context.Context) bool {
	if w.gap = nil; w.to.DryRun || ctx.Err() != nil {
		return len(w.evicted) > 0
	}
	limits, err := w.to.viewLimits(ctx)
	if err == nil {
		w.noteLimits(limits)
	}
	onlyOthers := w.start.onlyOthers && limits.onlyOthers
	if onlyOthers && !w.ended {
		return len(w.evicted) > 0
	}
	now := w.to.Evictions(ctx, w.before)
	evicted, gap := now.Since(w.before)
	if !w.start.Any() && (limits.Any() || w.ended) && !limits.OneNode() { // the other nodes were not asked at the start
		gap = cmp.Or(gap, errors.New("a policy of eviction was set meanwhile"))
	}
	if len(evicted) > 0 && onlyOthers {
		gap = errors.New("it has evicted keys, and a limit that may have covered the copied ones has ended meanwhile")
	} else if len(evicted) > 0 {
		w.evicted = evicted
	}
	w.gap, w.maybeFull = gap, w.maybeFull || now.RedisEvicts
	return len(w.evicted) > 0
}

// settle follows the last write: it waits for the limits, and asks for the counters. It returns an error if the target may evict keys
// later. full tells that the data may have reached a limit.
func (w *evictionWatch) settle(ctx context.Context, log io.Writer) (full bool, err error) {
	full, err = w.awaitLimits(ctx, log)
	w.look(ctx)
	return full || w.maybeFull, err
}

// report is like look, and tells p of the evictions.
func (w *evictionWatch) report(ctx context.Context, p *Progress) bool {
	defer w.tell(p)
	return w.look(ctx)
}

func (w *evictionWatch) tell(p *Progress) {
	for _, c := range w.evicted {
		when := "during the import"
		if c.Late {
			when = "before or during the import"
		}
		p.lack(fmt.Errorf("%s has evicted %s %s, so some may be missing: raise maxmemory, and repeat it with --replace",
			c.Addr, plural(c.Keys, "key"), when))
	}
}

// conclude ends an import. It tells p if keys were evicted, or may be.
func (w *evictionWatch) conclude(ctx context.Context, p *Progress) {
	switch full, err := w.settle(ctx, p.log); {
	case len(w.evicted) > 0:
		w.tell(p)
	case err != nil:
		p.lack(err)
	case w.gap != nil && full:
		p.lack(fmt.Errorf("%s may have evicted copied keys, which --dry-run would name: %w", w.to.Name(), w.gap))
	}
}

// awaitLimits waits until the data fits all limits, and otherwise returns an error. Redis evicts during a write, but Quord only after
// its nodes have learnt of the excess. full tells that the data may have reached a limit before.
func (w *evictionWatch) awaitLimits(ctx context.Context, log io.Writer) (full bool, err error) {
	t := w.to
	if v, err := t.viewLimits(ctx); len(v.evicting) == 0 && (err == nil || w.unlimited && !errors.Is(err, deployment.ErrHiddenLimits)) {
		return false, nil
	}
	explain := sync.OnceFunc(func() { fmt.Fprintf(log, "quord: waiting to see whether %s evicts copied keys\n", t.Name()) })
	for begun, pause := time.Now(), target.ReportDelay; ; pause = target.RetryPause {
		if err := client.Pause(ctx, pause); err != nil {
			return true, err
		}
		v, err := t.viewLimits(ctx)
		limits, patience := v.evicting, sizePatience
		if i := slices.IndexFunc(limits, func(l admin.Limit) bool { return l.Bytes > l.MaxMemory }); i >= 0 {
			err = fmt.Errorf("it has %d bytes under a maxmemory of %d: raise that, and repeat the command with --replace", limits[i].Bytes, limits[i].MaxMemory)
			patience = excessPatience
		} else if slices.ContainsFunc(limits, func(l admin.Limit) bool { return l.Counted < 100 }) {
			err = errors.New("a keyspace is not counted yet: see `quord keyspace list`, and then repeat the command with --replace")
		} else if len(limits) > 0 && v.Unreported {
			err = errors.New("a tablet has no leader: see `quord status`, and then repeat the command with --replace")
		}
		if err == nil {
			// Evictions end near the limit, unless they have taken a huge key.
			return slices.ContainsFunc(limits, func(l admin.Limit) bool { return l.Bytes+t.sizes.largestKey() > l.MaxMemory/2 }), nil
		}
		if time.Since(begun) > patience || errors.Is(err, deployment.ErrHiddenLimits) {
			return true, fmt.Errorf("%s may still evict copied keys: %w", t.Name(), err)
		}
		explain()
	}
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

// limitView holds the limits of a cluster of Quord, and how they concern a copy. It is empty for other servers, in a dry run,
// and for a standby.
type limitView struct {
	deployment.Limits
	evicting   []admin.Limit // the limits that may evict copied keys
	onlyOthers bool          // no policy of eviction covers the selection
}

// viewLimits asks for the limits. It returns deployment.ErrHiddenLimits if the user cannot see evictions, also at a Redis.
func (t *Target) viewLimits(ctx context.Context) (v limitView, err error) {
	if t.DryRun || t.Limits == NoLimits {
		return v, nil
	}
	m, quord, err := t.quordNode(ctx)
	if err != nil {
		return v, err
	}
	if !quord {
		return v, t.CheckCounters(ctx)
	}
	v.Limits, err = t.EvictingLimits(ctx, m)
	if v.Whole != nil {
		v.evicting = append(v.evicting, *v.Whole)
	}
	for _, k := range v.Caches {
		if t.Limits == AllLimits && t.overlaps(k) {
			v.evicting = append(v.evicting, *k.Limit)
		}
	}
	v.evicting = slices.DeleteFunc(v.evicting, func(l admin.Limit) bool { return l.MaxMemory == 0 })
	v.onlyOthers = err == nil && !t.Only.All() && v.Whole == nil && !slices.ContainsFunc(v.Caches, t.overlaps)
	return v, err
}

func (t *Target) overlaps(k admin.Keyspace) bool {
	return selection.AreaOf(k.DB, k.Prefix).Overlaps(t.Only.Area())
}

// keySizes estimates the size of the largest key from the commands that write. The parts of a key follow each other.
type keySizes struct {
	mu              sync.Mutex
	name            string
	latest, largest int64
}

func (s *keySizes) add(commands [][]any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, command := range commands {
		if len(command) < 3 {
			continue
		}
		if name, _ := command[1].(string); name != s.name {
			s.name, s.latest = name, 0
		}
		for _, word := range command[2:] {
			switch word := word.(type) {
			case string:
				s.latest += int64(len(word))
			case []byte:
				s.latest += int64(len(word))
			}
		}
		s.largest = max(s.largest, s.latest)
	}
}

func (s *keySizes) largestKey() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.largest
}
