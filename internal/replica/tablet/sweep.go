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
	// idleSweepScale is the least scale of CatchUp. A client that arrives waits for one sweep, so a larger one would delay it.
	idleSweepScale = 2
	// SweepAgain is the pause after which Sweep should be called again if it reports more.
	SweepAgain = 5 * time.Millisecond
	// After a sweep that took longer than quickSweep, the replicas have sweepRest times the excess for other work, but at most maxSweepRest. The
	// rest ends when the writes have set sweepLimit expiries. A sweep of fetched keys has kept no worker waiting, so it needs less.
	quickSweep                  = 20 * time.Millisecond
	sweepRest, fetchedSweepRest = 3, 1
	maxSweepRest                = time.Second
	// busySweep is the number of keys from which a sweep counts as full, although it has left none. So the keys of a steady load go in small entries.
	busySweep = sweepLimit / 8
	// overdueAfter is how many milliseconds a key has to be due until CatchUp follows the sweeps. With less, a search would find
	// only one key in each slot.
	overdueAfter = 1000
)

// sweep is the last search for expired data of this replica, and the deletion that it has proposed.
type sweep struct {
	entry kv.Position // approximate
	at    time.Duration
	cold  bool // its keys were fetched
	full  bool // it has left due entries, or there were at least busySweep keys, or sweepLimit new expiries
	// overdue is set if it has left entries that are due for overdueAfter, and the sweeps make progress.
	overdue bool
	// underWay is set until Sweep has seen that the entry is applied. The next sweep begins at restedAt or later.
	underWay bool
	restedAt time.Duration
	// fetching is set during the fetch for the next sweep. fetchedAt is the tablet time at which that has begun, or 0, and fetchedLimit its limit.
	fetching     bool
	fetchedAt    int64
	fetchedLimit int
}

// Sweep proposes to delete expired keys, if there may be any. more reports that it should be called again after SweepAgain. A new
// sweep waits until the previous one is applied; otherwise a leader without a majority would propose the same keys
// for ever.
func (g *Group) Sweep(now time.Duration) (more bool, err error) { return g.sweep(now, false) }

// Overdue reports whether this replica leads, and its last sweep has left keys that are long due.
func (g *Group) Overdue() bool { return g.clock.sweep.overdue && g.Serving() }

// MayCatchUp reports whether the tablet is Overdue, and nothing holds the next sweep up.
func (g *Group) MayCatchUp(now time.Duration) bool {
	s := &g.clock.sweep
	return g.Overdue() && now >= s.restedAt && !s.fetching && !g.awaitsSweep() && !g.clock.merges.delaySweep(now)
}

// CatchUp is like Sweep with a larger entry. A node that is nearly idle calls it whenever MayCatchUp is true. It keeps the rest after a slow
// sweep, because the other replicas may have clients.
func (g *Group) CatchUp(now time.Duration) (more bool, err error) { return g.sweep(now, true) }

// awaitsSweep reports whether the entry of the last sweep has yet to be applied.
func (g *Group) awaitsSweep() bool {
	s := &g.clock.sweep
	return s.underWay && s.entry.Term == g.term && s.entry.Index > g.head.applied.Index
}

func (g *Group) sweep(now time.Duration, idle bool) (more bool, err error) {
	s, schedule := &g.clock.sweep, g.applier.Expiries()
	if !g.Serving() {
		return false, nil
	}
	if s.underWay && s.entry.Term == g.term {
		patience, rest := g.cfg.Timing.Heartbeat, time.Duration(sweepRest)
		if s.cold {
			patience, rest = maxSweepRest, fetchedSweepRest
		}
		if g.awaitsSweep() {
			return now < s.at+patience, nil
		}
		s.underWay = false
		s.restedAt = now + min(rest*(now-s.at-quickSweep), maxSweepRest)
		if !s.full && !g.clock.moreExpired {
			return false, nil
		}
	}
	if next, _ := schedule.Next(); next > g.clock.Now(now) {
		s.overdue = false
		return false, nil
	}
	added := schedule.Added()
	if now < s.restedAt && added < sweepLimit || g.clock.merges.delaySweep(now) || s.fetching {
		return true, nil
	}
	r, limit, cold := g.readContext(now), g.sweepSize(idle), s.fetchedAt != 0
	if cold { // the keys that have expired since are not fetched
		r.Time, limit = min(r.Time, s.fetchedAt), s.fetchedLimit
	} else if g.fetchForSweep(&r, limit) {
		return true, nil
	}
	*s = sweep{at: now, cold: cold}
	keys, err := g.applier.FindExpired(&r, limit)
	if err == nil && r.Corruption != nil && !g.staysOnlyReplica() {
		err = r.Corruption // the damage must be repaired first
	}
	if err != nil {
		return false, err
	}
	if len(keys) > 0 {
		s.entry = kv.Position{Index: g.lastIndex() + 1, Term: g.term}
		if g.Expire(now, keys) != request.Accepted {
			return false, nil
		}
		s.underWay = true
	}
	s.full = schedule.Untaken() <= r.Time || keys.Len() >= busySweep || added >= sweepLimit
	s.overdue = schedule.Untaken() <= r.Time-overdueAfter && !schedule.Stalled()
	return s.full || s.underWay, nil
}

// sweepSize returns the number of keys that the next sweep expires at most.
func (g *Group) sweepSize(idle bool) int {
	if !g.clock.sweep.full {
		return sweepLimit
	}
	scale := int(min(max(g.head.state.Sizes.Bytes.Total(), 0)>>30+1, maxSweepScale))
	if idle {
		scale = max(scale, idleSweepScale)
	}
	return min(scale*sweepLimit+2*g.applier.Expiries().Added(), maxSweep)
}

// fetchForSweep begins to fetch the cold keys of the next sweep, and reports whether it did.
func (g *Group) fetchForSweep(r *statemachine.ReadContext, limit int) bool {
	s, keys := &g.clock.sweep, g.ColdKeys()
	if keys == nil {
		return false
	}
	keys.AddExpired(r, g.applier.Expiries(), limit)
	at := r.Time
	s.fetching = keys.Len() > 0 && g.cfg.Fetcher.Start(g, keys, func() { s.fetching, s.fetchedAt, s.fetchedLimit = false, at, limit })
	return s.fetching
}

// AskForRoom tells a replica that a write finds no room. It reports whether the replica leads, and the tablet may have expired keys that are
// not deleted yet. From then on the leader searches the index, because deleted keys in its queue would promise room again and again.
func (g *Group) AskForRoom(now time.Duration) (expired bool) {
	if !g.Serving() || g.head.state.Expiring.Total() == 0 || !g.applier.Expiries().MayHaveExpired(g.clock.Now(now)) {
		return false
	}
	g.applier.Expiries().SuspendQueue(g.clock.Now(now))
	return true
}

// ForgetExpiries empties the replica's schedule of expiries. The node must call it before it drops the replica, to get
// the memory of Config.DueKeys back.
func (g *Group) ForgetExpiries() { g.applier.Expiries().Forget() }
