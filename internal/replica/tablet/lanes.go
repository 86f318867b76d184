package tablet

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Lanes lets several goroutines apply the committed entries of a turn at the same time, each those of other groups. The
// zero value applies all on the caller's goroutine.
type Lanes struct {
	// Count is the maximum number of goroutines.
	Count int
	// Commands is the number of commands that is worth a goroutine.
	Commands int
	// Run calls fn(0) to fn(n-1), each perhaps on a goroutine of its own, and returns after all of them.
	Run func(n int, fn func(lane int))
	// Clock, if set, tells the lanes the time, so that they stop after maxTurnTime. A simulation has none.
	Clock func() time.Duration
}

// lane is the work of one goroutine in Turn.Apply: some groups of the turn, and the results of their entries.
type lane struct {
	now    time.Duration
	groups []*Group
	next   int // groups before this index have no entries left
	size   int // estimated work

	clock func() time.Duration // see Lanes
	until time.Duration
	late  bool // a follower's entry has ended after until

	// See large_writes.go.
	lanes     int // of the turn
	claim     func() bool
	allowance statemachine.Allowance

	// The results of one call of Turn.Apply.
	state     kv.Write
	splits    []*Split
	cuts      []*Cut
	swapped   []*Group
	abandoned []*Group // stopped groups; their requests have to end
	expired   int
	evicted   int
	err       error

	bytes    int                        // bytes written and answered in this turn
	changes  int                        // changes in this turn
	done     []finished                 // in this turn
	commands statemachine.CommandBuffer // holds the commands of the entry that is being applied
	own      []*Group                   // backing array of groups
}

// A lane that has written more than maxSpareBytes drops its list of changes, which would keep them in memory until the next large turn.
const maxSpareBytes = 1 << 20

// finished is an applied write whose waiter is called when the new state is visible.
type finished struct {
	key     waitKey
	waiter  Waiter
	outcome request.Outcome
	replies [][]byte
}

func (l *lane) reset(now time.Duration, lanes int) {
	clear(l.done)
	clear(l.own)
	clear(l.splits)
	clear(l.swapped)
	clear(l.abandoned)
	l.commands.Clear()
	if l.bytes > maxSpareBytes {
		l.state.State = nil
	}
	*l = lane{
		now: now, state: kv.Write{Log: l.state.Log[:0], State: l.state.State[:0], Derived: l.state.Derived[:0]}, done: l.done[:0], commands: l.commands, own: l.own[:0],
		splits: l.splits[:0], swapped: l.swapped[:0], abandoned: l.abandoned[:0], lanes: lanes, claim: l.claim,
	}
}

// apply applies entries until the changes of the call reach maxState bytes, or the turn is full. It
// stops when a group has entries left, or after a split: the changes must be written before the next entry of the group.
func (l *lane) apply(maxState, maxTurn int) {
	l.state.Log, l.state.State, l.splits, l.swapped, l.abandoned = l.state.Log[:0], l.state.State[:0], l.splits[:0], l.swapped[:0], l.abandoned[:0]
	l.state.Derived, l.expired, l.evicted, l.cuts = l.state.Derived[:0], 0, 0, nil
	for size := 0; l.next < len(l.groups) && size <= maxState && !l.full(maxTurn, 0) && len(l.splits) == 0; {
		g := l.groups[l.next]
		if g.corruption.stuck {
			if l.err = g.applyMembershipOnly(); l.err != nil {
				return
			}
		}
		if len(g.work.applying) == 0 {
			g.work.applying = nil
			l.next++
			continue
		}
		if g.work.postponed && !l.claim() {
			l.next++
			continue
		}
		n, err := g.apply(l, maxTurn)
		if err != nil {
			l.err = err
			return
		}
		size += n
		l.bytes += n
		if len(g.work.applying) > 0 && !g.corruption.stuck && !g.work.postponed {
			return // the next entries must see these changes in the store
		}
	}
}

// full reports whether the time of the turn has reached its limit, or its changes have, with those of a group that are pending.
func (l *lane) full(maxTurn, pending int) bool {
	return l.late || l.bytes > maxTurn || l.changes+pending >= maxTurnChanges
}

const (
	// backlog is the size of committed entries, in bytes, from which on a group lets others go first.
	backlog = 16 << 10
	// preference is the number of turns that a group with a backlog waits longer than others.
	preference = 4
)

// order sorts the groups of the turn by the number of turns since their last entry was applied. Groups with few entries come before
// those with a backlog, unless some of them were applied in an earlier turn. So a group whose entries take many turns keeps no other one
// waiting.
func (t *Turn) order() {
	uneven := false
	for _, g := range t.Groups {
		w := &g.work
		if len(w.applying) == 0 {
			w.priority = 0
			continue
		}
		w.waited++ // until apply
		w.priority = w.waited
		if len(w.applying) == w.committed && !w.hasBacklog() {
			w.priority += preference
		}
		uneven = uneven || w.priority != 1+preference
	}
	if uneven {
		slices.SortStableFunc(t.Groups, func(a, b *Group) int { return b.work.priority - a.work.priority })
	}
}

func (w *work) hasBacklog() bool {
	size := 0
	for _, e := range w.applying {
		if size += len(e.GetData()) + entryOverhead; size >= backlog {
			return true
		}
	}
	return false
}

// share is the work of a group in a turn.
type share struct {
	group int // index in Turn.Groups
	size  int // in commands
	lane  *lane
}

const (
	// groupCommands is the number of short commands that cost as much as a group's entry, head and flush.
	groupCommands = 2
	// commandBytes is the number of bytes that cost as much as a short command.
	commandBytes = 4 << 10
)

// size estimates the work of the entries, in short commands.
func (w *work) size() (n int) {
	for _, e := range w.applying {
		n += max(statemachine.CountCommands(e.GetData()), 1) + len(e.GetData())/commandBytes
	}
	return n + min(n, 1)*groupCommands
}

// distribute gives each group of the turn to one of the lanes. It depends only on the groups and their entries, so that a
// run of the simulator can be repeated.
func (t *Turn) distribute() {
	t.order()
	n, commands, busy := 1, 0, 0
	if t.shares = t.shares[:0]; t.Lanes.Count > 1 {
		for i, g := range t.Groups {
			size := g.work.size()
			t.shares, commands, busy = append(t.shares, share{group: i, size: size}), commands+size, busy+min(size, 1)
		}
		n = max(1, min(t.Lanes.Count, busy, commands/max(1, t.Lanes.Commands)))
	}
	for len(t.lanes) < n {
		t.lanes = append(t.lanes, t.newLane())
	}
	for _, l := range t.lanes {
		l.reset(t.Now, n)
		if l.clock = t.Lanes.Clock; l.clock != nil {
			l.until = l.clock() + maxTurnTime
		}
	}
	t.large.Store(nil)
	t.active = t.lanes[:n]
	if n == 1 {
		t.active[0].groups = t.Groups
		return
	}
	// The turn lasts as long as its longest lane, so the large groups are placed first. Each lane keeps the order of the turn.
	slices.SortStableFunc(t.shares, func(a, b share) int { return b.size - a.size })
	for i := range t.shares {
		s := &t.shares[i]
		s.lane = slices.MinFunc(t.active, func(a, b *lane) int { return a.size - b.size })
		s.lane.size += s.size
	}
	slices.SortFunc(t.shares, func(a, b share) int { return a.group - b.group })
	for _, s := range t.shares {
		s.lane.own = append(s.lane.own, t.Groups[s.group])
		if t.Groups[s.group].work.postponed {
			s.lane.claim() // the group that has waited longest wins
		}
	}
	for _, l := range t.active {
		l.groups = l.own
	}
}

// Apply applies committed entries and puts their changes and the new heads into State. It returns true if State has
// changes, which must be written before the next call. Errors are as for Ready.
func (t *Turn) Apply() (bool, error) {
	if t.active == nil {
		t.distribute()
	}
	n := len(t.active)
	if n == 1 {
		t.active[0].apply(maxStateBytes, maxTurnBytes)
	} else {
		t.Lanes.Run(n, func(i int) { t.active[i].apply(maxStateBytes/n, maxTurnBytes/n) })
	}
	t.Swapped, t.Cuts = t.Swapped[:0], nil
	for i, l := range t.active {
		if l.err != nil {
			return false, l.err
		}
		if i == 0 {
			t.State = l.state
		} else {
			for _, d := range l.state.Derived {
				t.State.Derived = append(t.State.Derived, kv.Derived{Group: d.Group, From: len(t.State.State) + d.From, To: len(t.State.State) + d.To})
			}
			t.State.Log, t.State.State = append(t.State.Log, l.state.Log...), append(t.State.State, l.state.State...)
		}
		t.Splits = append(t.Splits, l.splits...)
		t.Swapped = append(t.Swapped, l.swapped...)
		t.Cuts = append(t.Cuts, l.cuts...)
		t.Expired += l.expired
		t.Evicted += l.evicted
		for _, g := range l.abandoned {
			g.Abandon()
		}
	}
	t.active[0].state = t.State // keeps the larger arrays
	return !t.State.Empty(), nil
}
