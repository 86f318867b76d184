package driver

import (
	"errors"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/notices"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Host carries out the effects of a Driver. After an error, the node has to stop.
type Host interface {
	// Now reads the clocks.
	Now() core.Now
	// Schedule returns the schedule of a sync that is due. If it has a Delay, the host calls Resume after that time, and is asked again.
	Schedule() Schedule
	// Begin shows the host a turn before its effects.
	Begin(t *core.Turn)
	// Send sends a frame, which it must not retain.
	Send(to ident.NodeID, frame []byte)
	// Write passes the Write of a turn to the store. If sync is true, it begins a sync, and the host calls Synced when that has succeeded.
	Write(w *kv.Write, sync bool) error
	// Evaluate returns the result of Core.Apply. The host may measure how long that takes.
	Evaluate() *kv.Write
	// Store passes a result of Evaluate to the store, without a sync.
	Store(changes *kv.Write) error
	// Applied reports that the entries of a turn are applied, with their messages for subscribers, or nil. It is called once for each batch.
	Applied(messages *notices.Batch)
}

// State tells what a Driver waits for. The package comment has a table.
type State uint8

// The states of a Driver.
const (
	Ready State = iota
	Delaying
	Syncing
	Ahead
)

// Driver runs the turns of a core.
type Driver struct {
	core *core.Core
	host Host
	send func(to ident.NodeID, frame []byte) // host.Send

	state    State
	schedule Schedule  // of the latest sync
	overdue  bool      // that sync seems to hang
	changes  *kv.Write // in the state Ahead: those of the evaluated entries
	// held has the writes that have arrived during a sync. Each session has one batch under way, which bounds them.
	held []*request.Request
	// alone is set if the latest Submit with requests has passed one write to the core. dryRuns is Core.DryRuns before that.
	alone   bool
	dryRuns uint64
}

// New returns a Driver in the state Ready.
func New(c *core.Core, h Host) *Driver { return &Driver{core: c, host: h, send: h.Send} }

// State returns the state.
func (d *Driver) State() State { return d.state }

// Schedule returns the latest result of Host.Schedule.
func (d *Driver) Schedule() Schedule { return d.schedule }

// HasWork reports whether Step would run a turn or begin a sync.
func (d *Driver) HasWork() bool {
	switch d.state {
	case Ready:
		return d.core.HasWork() || d.core.Syncs().Needed()
	case Delaying, Syncing:
		return d.RunsTurns() && d.core.HasWork()
	}
	return false
}

// RunsTurns reports whether a turn may begin in this state.
func (d *Driver) RunsTurns() bool {
	return !d.syncs() || d.state == Syncing && d.schedule.Meanwhile == Turns && !d.overdue
}

// syncs reports whether a sync is under way.
func (d *Driver) syncs() bool { return d.state == Syncing || d.state == Ahead }

// Step runs a turn, or begins the sync that earlier turns need. While it can do neither, it sends the frames that do not depend on the disk,
// such as forwarded requests. It returns the error of the host or of the core.
func (d *Driver) Step() error {
	switch {
	case d.RunsTurns() && d.core.HasWork():
		return d.turn()
	case d.state == Ready && d.core.Syncs().Needed():
		_, err := d.write(&kv.Write{})
		return err
	case d.state == Delaying || d.state == Syncing:
		d.core.BeforeSync(d.send)
	}
	return nil
}

// Resume ends the state Delaying.
func (d *Driver) Resume() {
	if d.state != Delaying {
		panic("driver: Resume without a delay")
	}
	d.state = Ready
}

// Overdue reports that the current sync seems to hang. Until its end the disk gets no further turns. No write is held any more, so that
// the core can let them time out.
func (d *Driver) Overdue() { d.overdue = true }

// Synced reports that the current sync has succeeded.
func (d *Driver) Synced() error {
	if !d.syncs() {
		panic("driver: Synced without a sync")
	}
	ahead, changes := d.state == Ahead, d.changes
	d.state, d.changes = Ready, nil
	if ahead {
		return d.finishTurn(changes)
	}
	d.persisted()
	return nil
}

// turn runs the steps of a turn as far as the disk allows.
func (d *Driver) turn() error {
	t := d.core.Turn()
	if err := d.failure(); err != nil {
		return err
	}
	d.host.Begin(t)
	d.core.BeforeSync(d.send)
	ownSync, err := d.write(&t.Write)
	if err != nil {
		return err
	}
	if ownSync && d.schedule.Meanwhile == Evaluation && d.core.Syncs().Anticipate() {
		d.state, d.changes = Ahead, d.host.Evaluate()
		return nil
	}
	return d.finishTurn(d.host.Evaluate())
}

// write passes a Write to the host, and reports whether it has begun a sync.
func (d *Driver) write(w *kv.Write) (sync bool, err error) {
	if d.state == Ready && d.core.Syncs().Needed() {
		d.schedule = d.host.Schedule()
		if d.schedule.Delay > 0 {
			d.state = Delaying
		}
		sync = d.state == Ready
	}
	if err := d.host.Write(w, sync); err != nil {
		return false, err
	}
	if sync {
		d.core.Syncs().Begin()
		d.state, d.overdue = Syncing, false
	}
	return sync, nil
}

// finishTurn runs the rest of a turn, from the first result of Host.Evaluate on.
func (d *Driver) finishTurn(changes *kv.Write) error {
	for ; changes != nil; changes = d.host.Evaluate() {
		if err := d.host.Store(changes); err != nil {
			return err
		}
	}
	if err := d.failure(); err != nil {
		return err
	}
	if d.core.Burdened() {
		d.core.At(d.host.Now()) // the core measures a heavy write from its proposal on, with its sync
	}
	d.core.Applied()
	for more := true; more; more = d.core.Notices().HasWork() {
		d.host.Applied(d.core.Notices().Published())
	}
	d.core.BeforeSync(d.send) // replies need not wait for this disk, because their entries are durable on a majority
	if d.state == Ready {
		d.persisted()
	}
	return nil
}

// persisted sends the frames that have waited for turns that are now on disk.
func (d *Driver) persisted() {
	d.core.At(d.host.Now())
	d.core.Syncs().Persisted(d.send)
}

// failure returns the error of a core that cannot go on. A node that has left the cluster still finishes its turn.
func (d *Driver) failure() error {
	if err := d.core.Err(); !errors.Is(err, membership.ErrLeft) {
		return err
	}
	return nil
}
