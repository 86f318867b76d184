package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// evictions is the state of the evictions that this replica has proposed as the leader.
type evictions struct {
	last  kv.Position // approximate position of the last one
	freed int64       // see Group.Freed
}

// evictLimit is the number of keys that one entry evicts at most.
const evictLimit = 1024

// Evict proposes to delete some keys by a policy, to make room for others. An entry deletes at most evictLimit keys. Evict has
// no effect while the previous entry is not applied.
func (g *Group) Evict(now time.Duration, by eviction.Settings, keys int) error {
	if !g.Serving() || g.eviction.last.Term == g.term && g.eviction.last.Index > g.head.applied.Index {
		return nil
	}
	r := g.readContext(now)
	found, err := g.applier.FindEvictable(&r, by, max(1, min(keys, evictLimit)))
	if err == nil && r.Corruption != nil && !g.staysOnlyReplica() {
		err = r.Corruption // the damage must be repaired first
	}
	if err != nil || len(found) == 0 {
		return err
	}
	e := statemachine.Entry{Kind: statemachine.Eviction, Time: g.clock.Now(now), Commands: statemachine.EvictionCommands(found, g.head.applied.Index)}
	at := g.lastIndex() + 1
	g.touch(now)
	if g.propose(&e) == request.Accepted {
		g.eviction.last = kv.Position{Index: at, Term: g.term}
	}
	return nil
}

// Freed returns how many bytes evictions have freed in this replica since it was opened.
func (g *Group) Freed() int64 { return g.eviction.freed }

// Sizes tells how much the tablet stores. The caller must not modify it.
func (g *Group) Sizes() *statemachine.Sizes { return &g.head.state.Sizes }
