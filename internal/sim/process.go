package sim

import (
	"errors"
	"time"

	"github.com/quorddb/quord/internal/base/eventlog"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/allkeys"
	"github.com/quorddb/quord/internal/serving/gather"
	"github.com/quorddb/quord/internal/serving/notices"
	"github.com/quorddb/quord/internal/serving/pipeline"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Process is a node that runs on a machine. Its driver is that of a real node, but draws its schedules at random.
type Process struct {
	m      *Machine
	w      *World
	core   *core.Core
	driver *driver.Driver
	// messages is nil in a world without subscribers.
	messages  *messaging
	posted    []*notices.Batch // not yet published
	scripts   pipeline.Uses
	floors    pipeline.Floors
	verdicts  pipeline.Verdicts
	indexes   gather.Known
	keyCounts allkeys.Recent
	hosts     []*host // of the running commands on many tablets

	resolved   map[string]bool // the peer addresses that the process has looked up
	keepalives keepalives
	busy       bool // has had an event since its last tick

	occupied  bool // see Machine.Occupy
	paused    bool // stopped by a signal, without noticing
	woke      time.Duration
	syncEnded func()   // not nil if a sync has ended during a pause, while the core is ahead of the disk
	inbox     []func() // events that arrived during a pause, or meanwhile
	calls     []*Call  // accepted requests that have not ended
}

const (
	// dialEvery is the interval at which a process looks for missing connections.
	dialEvery = 100 * time.Millisecond
	// maxTurns bounds the turns that follow from one event; correct code stays below it.
	maxTurns = 1000
)

// begin starts the process's periodic tasks.
func (p *Process) begin() {
	p.every(p.core.TickPause, p.tick)
	p.beginMessaging()
	var dial func()
	dial = func() {
		if p.m.proc == p {
			if !p.paused {
				p.w.network.dial(p)
			}
			p.w.after(between(p.m.chance.dials, dialEvery/2, dialEvery), dial)
		}
	}
	dial()
}

// tick ticks the core. In an unchecked world it does so only when the worker of package node would.
func (p *Process) tick() {
	if !p.w.cfg.Unchecked || p.busy || p.core.Next() <= p.m.now().Mono {
		p.w.ticks++
		p.core.Tick()
	}
	p.busy = false
}

// every runs fn again after each pause. A paused process runs it once when it resumes.
func (p *Process) every(pause func() time.Duration, fn func()) {
	due := false
	var again func()
	again = func() {
		if p.m.proc != p {
			return
		}
		if !due {
			due = true
			p.post(func() { due = false; fn() })
		}
		p.w.after(pause(), again)
	}
	again()
}

// post delivers an event to the process: now, or when it resumes.
func (p *Process) post(fn func()) {
	if p.m.proc != p {
		return
	}
	if p.paused || p.ahead() {
		p.inbox = append(p.inbox, fn)
		return
	}
	p.core.At(p.m.now())
	fn()
	p.turns()
}

// pause stops the process like SIGSTOP.
func (p *Process) pause() {
	p.paused = true
	p.w.ring.disturbed()
	p.w.network.silent(p)
}

// Pause stops the machine's process, as SIGSTOP does, until resume is called.
func (m *Machine) Pause() (resume func()) {
	m.proc.pause()
	return m.proc.wake
}

// wake resumes the process. It handles all events that have arrived before it takes a turn.
func (p *Process) wake() {
	if p.m.proc != p || !p.paused {
		return
	}
	p.paused, p.woke = false, p.w.now
	if end := p.syncEnded; end != nil {
		p.syncEnded = nil
		end()
	}
	p.catchUp()
}

// catchUp handles the events that have waited.
func (p *Process) catchUp() {
	if p.m.proc != p || p.ahead() {
		return
	}
	inbox := p.inbox
	p.inbox = nil
	p.core.At(p.m.now())
	for i, fn := range inbox {
		if p.ahead() { // an event has caused a turn
			p.inbox = append(inbox[i:], p.inbox...)
			return
		}
		if fn(); p.m.proc != p {
			return
		}
	}
	p.turns()
}

// ahead reports whether the core is ahead of the disk, so that it takes no input.
func (p *Process) ahead() bool { return p.driver.State() == driver.Ahead }

// turns lets the driver go on until it waits.
func (p *Process) turns() {
	d, swept := p.driver, false
	for i, more := 0, true; more && p.m.proc == p && !p.ahead(); i++ {
		switch {
		case i == maxTurns:
			p.w.violate("%s takes turns without end", p.m.Name())
			return
		case p.occupied:
			p.core.BeforeSync(p.send)
			more = false
		case d.ReleasesWrites() && !d.HasWork():
			d.Submit(nil)
		case !swept && d.State() == driver.Ready && !d.HasWork() && p.core.Overdue(): // once, because turns take no time here
			p.core.CatchUp()
			swept = true
		default:
			more = d.HasWork()
			p.check(d.Step())
		}
	}
	if p.m.proc == p && !p.ahead() {
		p.adoptWatch()
		p.logEvents()
	}
}

// check ends the process after an error of its driver. An error of the disk has already ended it.
func (p *Process) check(err error) {
	if err != nil && p.m.proc == p {
		p.logEvents()
	}
}

// write passes a Write to the disk. After an error the process has ended.
func (p *Process) write(w *kv.Write, sync bool) error {
	pending, err := p.m.dir.disk.Apply(w, sync)
	if err != nil {
		p.diskRefuses(err)
	} else if sync {
		p.beginSync(pending)
	}
	return err
}

// beginSync lets the disk sync. The power may fail at the beginning of that time, or at its end, after further turns.
func (p *Process) beginSync(pending kv.Pending) {
	m := p.m
	lasts := between(m.chance.syncs, 50*time.Microsecond, m.diskLatency)
	if m.steadyDisk {
		lasts = m.diskLatency
	}
	if m.cutIn > 0 {
		if m.cutIn--; m.cutIn == 0 {
			at := usualLatency / 100
			if m.cutLate {
				at = lasts - 1
			}
			p.w.after(at, m.Cut)
		}
	}
	if m.held {
		m.endSync = func() { p.synced(pending) }
		return
	}
	p.core.Syncs().Took(lasts)
	p.w.after(lasts, func() { p.synced(pending) })
}

// HoldSyncs makes each further sync of the machine last until EndSync, or until release is called. Its process takes turns meanwhile.
func (m *Machine) HoldSyncs() (release func()) {
	m.held = true
	return func() {
		m.held = false
		m.EndSync()
	}
}

// Occupy makes the machine's process take no further turn, as in a script that never ends. Its connections stay.
func (m *Machine) Occupy() { m.proc.occupied = true }

// EndSync ends the sync that HoldSyncs holds, if there is one.
func (m *Machine) EndSync() {
	if end := m.endSync; end != nil {
		m.endSync = nil
		end()
	}
}

// synced ends a sync.
func (p *Process) synced(pending kv.Pending) {
	if p.m.proc != p {
		return
	}
	if p.paused && p.ahead() {
		p.syncEnded = func() { p.synced(pending) }
		return
	}
	if p.paused { // the process learns of the sync when it resumes
		p.inbox = append(p.inbox, func() { p.synced(pending) })
		return
	}
	if err := pending.Wait(); err != nil {
		p.diskRefuses(err)
		return
	}
	ahead := p.ahead()
	p.check(p.driver.Synced())
	if ahead {
		p.catchUp()
	} else {
		p.turns()
	}
}

// logEvents logs the node's events, and ends the process if the node has failed.
func (p *Process) logEvents() {
	err := p.core.Err()
	for _, e := range p.core.Log() {
		if e.Level >= eventlog.Info {
			p.w.logf("%s: %s%s", p.m.Name(), e.Text, attributes(e.Attrs))
		}
	}
	if err == nil {
		return
	}
	if !errors.Is(err, membership.ErrLeft) && !p.m.retired && !p.m.mayEnd && !(p.m.doubtful && errors.Is(err, membership.ErrOutdated)) {
		p.w.violate("%s ends: %v", p.m.Name(), err)
	}
	p.m.ends(err)
}

// diskRefuses ends a process whose disk has failed a write.
func (p *Process) diskRefuses(err error) {
	if !excused(err) {
		p.w.violate("the disk of %s refuses a write: %v", p.m.Name(), err)
	}
	p.m.ends(err)
}

// close ends the accepted requests, like a node that stops by itself.
func (p *Process) close() {
	stopped := &request.Failure{Outcome: request.Busy, Message: "this node is stopping"}
	for _, r := range p.driver.TakeHeld() {
		r.End(nil, stopped)
	}
	p.core.Stop(stopped)
}

// end breaks the clients' connections to a process that has ended.
func (p *Process) end() {
	p.w.dryRuns += p.core.DryRuns()
	p.w.watch.ended(p)
	p.w.ring.died()
	calls := p.calls
	p.calls = nil
	for _, c := range calls {
		c.broken()
	}
	p.endCommands()
}

// send passes a frame to the network.
func (p *Process) send(to ident.NodeID, frame []byte) {
	p.noteSent(to, frame)
	p.w.network.send(p, to, frame)
}
