package tablet

import (
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// Room is the part of a leader with which its node keeps the limits of the data.
type Room struct{ g *Group }

// Room returns that part of the group.
func (g *Group) Room() Room { return Room{g} }

// Sizes tells how much the tablet stores. The caller must not modify it.
func (g *Group) Sizes() *statemachine.Sizes { return &g.head.state.Sizes }

// Tally is like Sizes, for the prefixes with limits.
func (r Room) Tally() *quota.Tally { return r.g.head.state.Tally() }

// Freed returns how many bytes evictions have freed in this replica since it was opened.
func (r Room) Freed() int64 { return r.g.freed }

// Soonest returns at most limit keys that expire first, with about size bytes at most. It may find none although there are some.
func (r Room) Soonest(now time.Duration, limit, size int) (statemachine.KeyList, error) {
	c := r.g.readContext(now)
	if keys := r.g.ColdKeys(); keys != nil {
		keys.AddSoonest(&c, r.g.applier.Expiries(), limit)
		r.g.cfg.Fetcher.Wait(keys)
	}
	return r.g.applier.FindSoonest(&c, limit, size)
}

// MayDrop reports whether a damaged key may be evicted. If another replica may have it, the damage must be repaired first.
func (r Room) MayDrop() bool { return r.g.staysOnlyReplica() }

// Evict proposes to delete keys of the applied state, to make room for others. Unless within is nil, only those go that still belong to its
// keyspaces. It returns about the log index of the entry, or 0 if there is none.
func (r Room) Evict(now time.Duration, keys statemachine.KeyList, within *quota.Marks) (index uint64) {
	if r.g.head.state.Role().IsStandby() { // the node may not have that role in its registry yet
		return 0
	}
	return r.propose(now, statemachine.Entry{Kind: statemachine.Eviction, Keyspaces: within, Commands: statemachine.EvictionCommands(keys, r.g.Applied())})
}

// Order proposes to change the tally. Its result is like that of Evict.
func (r Room) Order(now time.Duration, o *quota.Order) (index uint64) {
	return r.propose(now, statemachine.Entry{Kind: statemachine.CountKeyspaces, Commands: []request.Command{request.NewCommand(o.Append(nil))}})
}

func (r Room) propose(now time.Duration, e statemachine.Entry) (index uint64) {
	g := r.g
	if !g.Serving() {
		return 0
	}
	e.Time, index = g.clock.Now(now), g.lastIndex()+1
	if g.touch(now); g.propose(&e) != request.Accepted {
		return 0
	}
	return index
}

// CountPrefixes returns the count of the prefixes that the tally has not counted yet. It must be called between two turns.
func (r Room) CountPrefixes() (*statemachine.HalfCount, error) {
	view, err := r.g.cfg.Store.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("tablet %d: count the keys of keyspaces: %w", r.g.cfg.Tablet, err)
	}
	return r.g.head.state.CountPrefixes(r.g.cfg.Machine, view), nil
}
