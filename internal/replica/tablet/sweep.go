package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// sweepLimit is the number of keys that one entry expires at most, unless the one before was full. Then it expires so many for
	// each GiB of the tablet, up to maxSweepScale, so that a few large tablets are as fast as many small ones. It also expires twice as
	// many as the writes have set expiries meanwhile, up to maxSweep. So expiry keeps up with any rate of writes.
	sweepLimit    = 256
	maxSweepScale = 8
	maxSweep      = 8192
	// SweepAgain is the pause after which Sweep should be called again if it reports more.
	SweepAgain = 20 * time.Millisecond
	// After a sweep that took long, the replicas have sweepRest times as long for other work, but at most maxSweepRest. The rest ends when
	// the writes have set sweepLimit expiries. A sweep of fetched keys has kept no worker waiting, so it needs less.
	sweepRest, fetchedSweepRest = 3, 1
	maxSweepRest                = time.Second
	// scatteredSweep is the number of keys from which a sweep counts as full. A search ends early if each slot has few.
	scatteredSweep = sweepLimit / 8
)

// sweep is the last deletion of expired data that this replica has proposed without a read.
type sweep struct {
	entry kv.Position // approximate
	at    time.Duration
	cold  bool // its keys were fetched
	full  bool // there were at least scatteredSweep keys, or sweepLimit new expiries
	// underWay is set until Sweep has seen that the entry is applied. The next sweep begins at restedAt or later.
	underWay bool
	restedAt time.Duration
	// fetching is set during the fetch for the next sweep. fetchedAt is the tablet time at which that has begun, or 0.
	fetching  bool
	fetchedAt int64
}

// Sweep proposes to delete expired keys, if there may be any. more reports that it should be called again after SweepAgain. A new
// sweep waits until the previous one is applied; otherwise a leader without a majority would propose the same keys
// for ever.
func (g *Group) Sweep(now time.Duration) (more bool, err error) {
	s := &g.clock.sweep
	if !g.Serving() {
		return false, nil
	}
	if s.underWay && s.entry.Term == g.term {
		patience, rest := g.cfg.Timing.Heartbeat, time.Duration(sweepRest)
		if s.cold {
			patience, rest = maxSweepRest, fetchedSweepRest
		}
		if s.entry.Index > g.head.applied.Index {
			return now < s.at+patience, nil
		}
		s.underWay = false
		s.restedAt = now + min(rest*(now-s.at-SweepAgain), maxSweepRest)
		if !s.full && !g.clock.moreExpired {
			return false, nil
		}
	}
	next, _ := g.applier.Expiries().Next()
	if next > g.clock.Now(now) {
		return false, nil
	}
	added := g.applier.Expiries().Added()
	if now < s.restedAt && added < sweepLimit || g.clock.merges.delaySweep(now) {
		return true, nil
	}
	r := g.readContext(now)
	limit := sweepLimit
	if s.full {
		scale := int(min(max(g.head.state.Sizes.Bytes.Total(), 0)>>30+1, maxSweepScale))
		limit = min(scale*sweepLimit+2*added, maxSweep)
	}
	cold := s.fetchedAt != 0
	if g.fetchesForSweep(&r, limit) {
		return true, nil
	}
	keys, err := g.applier.FindExpired(&r, limit)
	if err == nil && r.Corruption != nil && !g.staysOnlyReplica() {
		err = r.Corruption // the damage must be repaired first
	}
	if err != nil || len(keys) == 0 {
		return err == nil && added >= sweepLimit, err
	}
	at := g.lastIndex() + 1
	if g.Expire(now, keys) != request.Accepted {
		return false, nil
	}
	full := added >= sweepLimit || keys.Len() >= scatteredSweep
	*s = sweep{entry: kv.Position{Index: at, Term: g.term}, at: now, cold: cold, full: full, underWay: true}
	return true, nil
}

// fetchesForSweep reports whether a search for expired keys has to wait for a fetch, which it begins if necessary. After the fetch it
// sets r back to its time, because the keys that have expired since are still cold.
func (g *Group) fetchesForSweep(r *statemachine.ReadContext, limit int) bool {
	s := &g.clock.sweep
	if s.fetching {
		return true
	}
	if s.fetchedAt != 0 {
		r.Time, s.fetchedAt = min(r.Time, s.fetchedAt), 0
		return false
	}
	if keys := g.ColdKeys(); keys != nil {
		keys.AddExpired(r, g.applier.Expiries(), limit)
		at := r.Time
		s.fetching = g.cfg.Fetcher.Start(g, keys, func() { s.fetching, s.fetchedAt = false, at })
	}
	return s.fetching
}

// HasExpired reports whether this replica leads, and the tablet may have expired keys that are not deleted yet.
func (g *Group) HasExpired(now time.Duration) bool {
	return g.Serving() && g.head.state.Expiring.Total() > 0 && g.applier.Expiries().MayHaveExpired(g.clock.Now(now))
}
