package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// sweepLimit is the number of keys that one entry expires at most.
	sweepLimit = 256
	// SweepAgain is the pause after which Sweep should be called again if it reports more.
	SweepAgain = 20 * time.Millisecond
	// After a sweep that took long, because the replicas had to read the expired data from their disks, they have sweepRest times as long
	// for other work, but at most maxSweepRest.
	sweepRest    = 3
	maxSweepRest = time.Second
)

// sweep is the last deletion of expired data that this replica has proposed without a read.
type sweep struct {
	entry kv.Position // approximate
	at    time.Duration
	full  bool // there were sweepLimit keys
	// underWay is set until Sweep has seen that the entry is applied. The next sweep begins at restedAt or later.
	underWay bool
	restedAt time.Duration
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
		if s.entry.Index > g.head.applied.Index {
			return now < s.at+g.cfg.Timing.Heartbeat, nil
		}
		s.underWay = false
		s.restedAt = now + min(sweepRest*(now-s.at-SweepAgain), maxSweepRest)
		if !s.full && !g.clock.moreExpired {
			return false, nil
		}
	}
	next, _ := g.applier.Expiries().Next()
	if next > g.clock.Now(now) {
		return false, nil
	}
	if now < s.restedAt {
		return true, nil
	}
	r := g.readContext(now)
	keys, err := g.applier.FindExpired(&r, sweepLimit)
	if err == nil && r.Corruption != nil && !g.staysOnlyReplica() {
		err = r.Corruption // the damage must be repaired first
	}
	if err != nil || len(keys) == 0 {
		return false, err
	}
	at := g.lastIndex() + 1
	if g.Expire(now, keys) != request.Accepted {
		return false, nil
	}
	*s = sweep{entry: kv.Position{Index: at, Term: g.term}, at: now, full: keys.Len() >= sweepLimit, underWay: true}
	return true, nil
}
