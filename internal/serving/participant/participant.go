// Package participant is the part that the leader of a tablet plays in transactions over several tablets (package coordinator).
//
// The leader answers the coordinator's fetches, and reserves the fetched keys: it holds back writes that name them, so that the batch
// will still be valid when it is prepared. Then it holds back the writes to the locked keys. Once the keys are unlocked, all requests
// that have waited go first, and only then the next fetch. So neither side starves. In a divided batch, the leader also evaluates
// the commands on its keys, and proposes their Prepare (share.go).
//
// A reservation is only in the leader's memory, and ends by itself. Locks are in the log, and only the coordinator's decision ends them. A
// leader whose locks have become old asks tablet 0 for this decision (decision.go), and proposes Finish itself.
//
// # A share behind a Finish
//
// A share need not wait until the last batch's Finish is applied, since the log orders its Prepare behind that. The invariants:
//
//   - The Finish is in the log of this leader. So each replica applies it first, and a Prepare never outlives it in a change of the leader.
//   - The share uses no locked key, and the log has no other entry that is not applied. So it reads what it would read after the Finish.
//   - No write, read, cut, split or layout waits for the locks. Otherwise one batch after the other could keep it waiting for ever.
//
// The log is the same as if the share had waited, so this needs no rule of the format. Nor does safety depend on it: a Prepare is refused
// if it finds other locks, or a key that has changed.
//
// Concurrency: One goroutine uses a Participant. The package is pure.
package participant

import (
	"errors"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// These times are for nodes without distance; see Participant.reserveFor and the like.
	//
	// ReserveFor is how long a reservation lasts after its latest fetch.
	ReserveFor = 250 * time.Millisecond
	// askAfter is the age of locks at which the leader asks for the decision.
	askAfter = 300 * time.Millisecond
	// maxWait is how long a request waits here, and the age of locks from which none begins to. It then ends with request.Locked, which
	// tells its node that nothing was applied.
	maxWait = 500 * time.Millisecond
	// maxHeld and maxHeldBytes bound the requests that wait for one tablet.
	maxHeld      = 1 << 14
	maxHeldBytes = 64 << 20
)

// A batch locks the keys of a tablet for up to four round trips: for the rest of the slowest Prepare, the decision and the Finish. A write
// may have waited for the reservation before.
func (p *Participant) reserveFor() time.Duration { return p.node.Links.Wait(ReserveFor, 3) }
func (p *Participant) askAfter() time.Duration   { return p.node.Links.Wait(askAfter, 5) }
func (p *Participant) maxWait() time.Duration    { return p.node.Links.Wait(maxWait, 7) }

// Host is the node that leads the tablets.
type Host interface {
	// Write serves a write that has waited, like a new one.
	Write(t uint32, r tablet.Request) request.Outcome
	// Room returns the outcome that a write to the tablet would get if it needed space.
	Room(t uint32) request.Outcome
	// Unlocked tells the node that a split or a layout that has waited can be proposed now.
	Unlocked(t uint32)
	// Wrote counts the writes of clients in a share whose Prepare is proposed.
	Wrote(t uint32, writes int)
	// Submit gives a request to the router.
	Submit(r *request.Request)
}

// Participant holds the state of the tablets that this node leads and that are reserved or locked.
type Participant struct {
	serving.Passive
	host    Host
	node    *serving.Host
	tablets []*tabletState // in no particular order
	byID    map[uint32]*tabletState
	work    bool // Step has something to do now
}

// tabletState is the state of one of these tablets, in one term.
type tabletState struct {
	group *tablet.Group
	term  uint64

	reservation reservation
	locks       *txn.Locks    // as of the latest Step
	lockedAt    time.Duration // when this leader first saw them
	overdue     bool          // the locks are older than maxWait
	decision    decision

	// Requests that wait, in the order of their arrival. released is set if some writes may go on.
	writes    []*heldWrite
	heldBytes int
	released  bool
	fetches   []*fetch
}

// fetch is a txn.Fetch that waits for locks to go, and then for the writes before it.
type fetch struct {
	txn.Fetch
	known  request.Known
	waiter tablet.Waiter
	since  time.Duration
	// reserved is set once its keys are reserved. It is answered when the log is applied up to after.
	reserved bool
	after    uint64
	// commands are those of its share. Once preparation is set, that ends the fetch.
	commands    []txn.Shared
	preparation *preparation
}

// New returns a Participant without reservations.
func New(node *serving.Host, host Host) *Participant {
	return &Participant{node: node, host: host, byID: map[uint32]*tabletState{}}
}

// state returns the state of a tablet that g leads. It returns nil until Step has dropped that of an earlier leadership.
func (p *Participant) state(g *tablet.Group) *tabletState {
	t := p.byID[g.Tablet()]
	if t == nil {
		t = &tabletState{group: g, term: g.Term()}
		p.byID[g.Tablet()], p.tablets = t, append(p.tablets, t)
	}
	p.work = true
	if t.group != g || t.term != g.Term() {
		return nil
	}
	return t
}

// Observe is called after each turn of a replica.
func (p *Participant) Observe(g *tablet.Group) {
	if g.Locks() != nil && g.Leading() || len(p.tablets) > 0 && p.byID[g.Tablet()] != nil {
		p.state(g)
	}
}

// Fetch takes an encoded txn.Fetch for a tablet that g leads. known is the coordinator's knowledge of the tablet. If Fetch returns
// request.Accepted, w receives the outcome.
func (p *Participant) Fetch(g *tablet.Group, known request.Known, message []byte, w tablet.Waiter) request.Outcome {
	f, err := txn.DecodeFetch(message)
	var commands []txn.Shared
	if err == nil && f.Share != nil {
		commands, err = f.Share.Decode()
	}
	if err != nil {
		return request.Invalid
	}
	t := p.state(g)
	switch {
	case t == nil:
		return request.LeaderChanging
	case !g.Format().Has(format.Transactions):
		return request.FormatRising
	case len(t.fetches) >= maxHeld:
		return request.QueueFull
	}
	if f.Reserve == txn.Release {
		t.release(f.Batch)
	}
	t.fetches = append(t.fetches, &fetch{Fetch: f, known: known, waiter: w, since: p.node.Now, commands: commands})
	return request.Accepted
}

// HasWork reports whether Step has something to do now.
func (p *Participant) HasWork() bool { return p.work }

// Next returns when Step has something to do at the latest.
func (p *Participant) Next() time.Duration {
	if len(p.tablets) == 0 {
		return tablet.Never
	}
	return p.node.Now
}

// Tick is like Step, and also ends what has lasted too long.
func (p *Participant) Tick() {
	p.work = len(p.tablets) > 0
	p.Step()
}

// Step lets all requests go on that need not wait any longer.
func (p *Participant) Step() {
	if !p.work {
		return
	}
	p.work = false
	for i := 0; i < len(p.tablets); i++ { // a step may add tablets
		t := p.tablets[i]
		if !p.step(t) {
			delete(p.byID, t.group.Tablet())
			p.tablets = slices.Delete(p.tablets, i, i+1)
			i--
		}
	}
}

// step is Step for one tablet. It reports whether the tablet's state is still needed.
func (p *Participant) step(t *tabletState) bool {
	g := t.group
	if p.node.Replica(g.Tablet()) != g || !g.Leading() || g.Term() != t.term {
		t.abandon()
		return false
	}
	if l := g.Locks(); l != t.locks {
		t.locks, t.lockedAt, t.overdue, t.released = l, p.node.Now, false, true
		if l != nil {
			t.release(l.Batch)
		}
	}
	if t.reservation.kind != txn.Release && p.node.Now >= t.reservation.until {
		t.release(t.reservation.batch)
	}
	if t.locks != nil && !t.overdue && p.node.Now >= t.lockedAt+p.maxWait() {
		t.overdue, t.released = true, true
		g.RefuseLockedReads()
	}
	p.releaseWrites(t)
	for len(t.fetches) > 0 && p.stepFetch(t, t.fetches[0]) {
		t.fetches = slices.Delete(t.fetches, 0, 1)
	}
	p.decide(t)
	return t.locks != nil || t.reservation.kind != txn.Release || len(t.writes)+len(t.fetches) > 0
}

// abandon ends the requests that wait for a leadership that has ended.
func (t *tabletState) abandon() {
	t.release(t.reservation.batch)
	writes, fetches := t.writes, t.fetches
	t.writes, t.fetches = nil, nil
	for _, w := range writes {
		w.Waiter.Ended(request.NotLeader, nil)
	}
	for _, f := range fetches {
		if f.preparation == nil {
			f.waiter.Ended(request.NotLeader, nil)
		}
	}
}

// stepFetch takes the next step of a fetch, and reports whether it has ended.
func (p *Participant) stepFetch(t *tabletState, f *fetch) bool {
	g := t.group
	if f.preparation != nil {
		return f.preparation.ended
	}
	if o := compare(f.known, g); o != request.Accepted {
		f.waiter.Ended(o, nil)
		return true
	}
	late := f.Batch.Serial <= g.Finished() || t.locks != nil && t.locks.Batch == f.Batch || t.reservation.follows(f.Batch)
	switch {
	case g.Serving() && (late || f.Reserve == txn.Release):
	case p.node.Now >= f.since+p.maxWait() || t.overdue:
		f.waiter.Ended(request.Locked, nil)
		return true
	case !g.Serving() || t.locks != nil && !t.mayFollowFinish(f):
		return false
	case !f.reserved:
		if t.reservation.batch != f.Batch {
			t.release(t.reservation.batch)
			p.releaseWrites(t)
		}
		t.reserve(f, p.node.Now+p.reserveFor())
		f.reserved, f.after = true, g.LastIndex()
	}
	if t.locks == nil && g.Applied() < f.after { // with locks, only their Finish is not applied
		return false
	}
	if f.Share != nil {
		return p.prepare(t, f, late)
	}
	p.answer(t, f)
	return true
}

// compare returns request.Accepted if a tablet has the slots and the layout that the coordinator knows.
func compare(known request.Known, g *tablet.Group) request.Outcome {
	end, layout := g.Slots().End, g.Layout().Number()
	switch {
	case known.Layout == request.AnyLayout:
	case known.End > end || known.Layout < layout:
		return request.Moved
	case known.End < end:
		return request.Splitting
	case known.Layout > layout:
		return request.LayoutChanging
	}
	return request.Accepted
}

func (p *Participant) answer(t *tabletState, f *fetch) {
	g, found := t.group, t.group.CorruptCount()
	a, err := g.Fetch(p.node.Now, &f.Fetch)
	if g.CorruptCount() != found { // the node reports the damage in the tablet's next turn
		p.node.Touch(g.Tablet())
	}
	if err != nil {
		p.fail(g, f, err)
		return
	}
	if f.reserved && t.reservation.batch == f.Batch {
		t.reservation.until = p.node.Now + p.reserveFor()
	}
	a.Room = p.host.Room(g.Tablet())
	f.waiter.Ended(request.Done, [][]byte{a.Append(nil)})
}

// fail ends a fetch after an error of the store.
func (p *Participant) fail(g *tablet.Group, f *fetch, err error) {
	if errors.Is(err, kv.ErrCorrupt) {
		g.NoteCorruption(err)
		p.node.Touch(g.Tablet())
		if g.OnlyReplica() {
			f.waiter.Ended(request.Invalid, nil)
			return
		}
	}
	f.waiter.Ended(request.Unknown, nil) // another replica takes over
}

// OldestLock returns for how long the oldest locks of the tablets led here have lasted, or 0.
func (p *Participant) OldestLock() (age time.Duration) {
	for _, t := range p.tablets {
		if t.locks != nil {
			age = max(age, p.node.Now-t.lockedAt)
		}
	}
	return age
}

// Footprint returns the size and the limit of the queues.
func (p *Participant) Footprint() []tablet.Usage {
	writes, fetches := 0, 0
	for _, t := range p.tablets {
		writes, fetches = max(writes, len(t.writes)), max(fetches, len(t.fetches))
	}
	return []tablet.Usage{
		{Name: "writes that wait for a transaction", Size: writes, Limit: maxHeld},
		{Name: "fetches that wait in one tablet", Size: fetches, Limit: maxHeld},
	}
}
