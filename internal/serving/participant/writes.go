package participant

import (
	"time"

	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
)

// Write is a write that may have to wait. It is the tablet.Waiter of its own attempts.
type Write struct {
	Known    request.Known
	Copies   uint8
	ID       statemachine.RequestID
	Commands []request.Command

	all    *Participant
	group  *tablet.Group
	waiter tablet.Waiter
	since  time.Duration
	bytes  int
}

// Concerns reports whether Admit has to see the writes to a tablet.
func (p *Participant) Concerns(g *tablet.Group) bool {
	return len(p.tablets) > 0 && p.byID[g.Tablet()] != nil
}

// Admit decides about a write to a tablet that g leads. If the write can be proposed now, Admit returns the waiter for it. Otherwise it returns
// nil and the outcome for the caller: after request.Accepted, the write waits, and w receives its outcome.
func (p *Participant) Admit(g *tablet.Group, write Write, w tablet.Waiter) (tablet.Waiter, request.Outcome) {
	t := p.byID[g.Tablet()]
	if t == nil || t.group != g || t.term != g.Term() {
		return w, request.Accepted
	}
	if batch, ok := isFinish(write.Commands); ok {
		t.release(batch)
		p.work = true
	}
	if statemachine.IsStep(write.Commands) {
		return w, request.Accepted
	}
	blocked, uncertain := t.blocks(write.Commands)
	if !blocked && !uncertain {
		return w, request.Accepted
	}
	held, again := w.(*Write)
	if !again {
		held = p.keep(g, write, w)
	}
	if blocked {
		return nil, p.hold(t, held)
	}
	return held, request.Accepted
}

// blocks reports whether commands have to wait. uncertain is set if they may meet a lock only when they are applied.
func (t *tabletState) blocks(commands []request.Command) (blocked, uncertain bool) {
	r, locks := &t.reservation, t.group.Locks()
	if r.kind == txn.Whole || locks != nil && (locks.Whole || statemachine.ConcernsAllSlots(commands) && !hint.IsMerge(commands)) {
		return true, false
	}
	for i := range commands {
		c := &commands[i]
		if c.Spec == nil {
			continue
		}
		if !c.EachKey(func(database uint8, key []byte) bool { return !r.has(database, key) && !locks.Has(database, key) }) {
			return true, false
		}
		uncertain = uncertain || c.UsesOtherKeys()
	}
	return false, uncertain
}

// keep returns a copy of a write. Its sender may reuse the commands when it gives up.
func (p *Participant) keep(g *tablet.Group, write Write, w tablet.Waiter) *Write {
	write.Commands, write.bytes = request.Clone(write.Commands)
	write.all, write.group, write.waiter, write.since = p, g, w, p.node.Now
	return &write
}

// hold lets a write wait, or returns request.Busy.
func (p *Participant) hold(t *tabletState, w *Write) request.Outcome {
	if t.overdue || p.node.Now >= w.since+maxWait || len(t.writes) >= maxHeld || t.heldBytes >= maxHeldBytes {
		return request.Busy
	}
	t.writes = append(t.writes, w)
	t.heldBytes += w.bytes
	return request.Accepted
}

// Ended implements tablet.Waiter. A write that has met a lock in the log waits for its end.
func (w *Write) Ended(o request.Outcome, replies [][]byte) {
	if g := w.group; o == request.Busy && g.Leading() {
		if t := w.all.state(g); t != nil && w.all.hold(t, w) == request.Accepted {
			t.released = t.released || g.Locks() == nil
			return
		}
	}
	w.waiter.Ended(o, replies)
}

// releaseWrites tries the writes again after a change of the reservation or the locks, or when the first one has waited for too long.
func (p *Participant) releaseWrites(t *tabletState) {
	if !t.released && (len(t.writes) == 0 || p.node.Now < t.writes[0].since+maxWait) {
		return
	}
	id, writes := t.group.Tablet(), t.writes
	t.writes, t.heldBytes, t.released = nil, 0, false
	for _, w := range writes {
		if o := p.host.Write(id, w); o != request.Accepted {
			w.waiter.Ended(o, nil)
		}
	}
	if t.locks == nil && t.reservation.kind == txn.Release {
		p.host.Unlocked(id)
	}
}
