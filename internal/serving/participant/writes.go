package participant

import (
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
)

// heldWrite is a write that may have to wait. It is the tablet.Waiter of its own attempt.
type heldWrite struct {
	tablet.Request
	all   *Participant
	group *tablet.Group
}

// Concerns reports whether Admit has to see the writes to a tablet.
func (p *Participant) Concerns(g *tablet.Group) bool {
	return len(p.tablets) > 0 && p.byID[g.Tablet()] != nil
}

// Held returns a function that tells the keys for which writes to g would wait, as far as this node knows. It returns nil if there are none.
func (p *Participant) Held(g *tablet.Group) func(database uint8, key []byte) bool {
	locks := g.Locks()
	if t := p.byID[g.Tablet()]; t != nil && t.reservation.kind != txn.Release {
		return func(database uint8, key []byte) bool {
			return t.reservation.has(database, key) || locks.Has(database, key)
		}
	}
	if locks == nil {
		return nil
	}
	return locks.Has
}

// Admit decides about a write to a tablet that g leads. If taken is false, the write can be proposed now. Otherwise o is the outcome for the
// caller: after request.Accepted, the write waits, and its waiter receives the outcome.
func (p *Participant) Admit(g *tablet.Group, r *tablet.Request) (o request.Outcome, taken bool) {
	t := p.byID[g.Tablet()]
	if t == nil || t.group != g || t.term != g.Term() {
		return request.Accepted, false
	}
	if f, ok := statemachine.IsFinish(r.Commands); ok {
		t.release(f.Batch)
		p.work = true
	}
	if statemachine.IsStep(r.Commands) {
		return request.Accepted, false
	}
	blocked, uncertain := t.blocks(r.Commands)
	if blocked {
		return p.hold(t, p.keep(g, r)), true
	}
	if uncertain || r.Held != nil {
		r.Waiter = p.keep(g, r)
	}
	return request.Accepted, false
}

// blocks reports whether commands have to wait. uncertain is set if they may meet a lock only when they are applied.
func (t *tabletState) blocks(commands []request.Command) (blocked, uncertain bool) {
	r, locks := &t.reservation, t.group.Locks()
	if r.kind == txn.Whole || locks != nil && (locks.Whole || statemachine.ConcernsAllSlots(commands) && !hint.IsMerge(commands) && !loadsScript(commands)) {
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

// loadsScript reports whether a write only stores the text of a script, which uses no key.
func loadsScript(commands []request.Command) bool {
	return len(commands) == 1 && commands[0].Spec != nil && commands[0].Spec.Name == "_loadscript"
}

// keep returns a copy of a write. Its sender may reuse the commands when it gives up.
func (p *Participant) keep(g *tablet.Group, r *tablet.Request) *heldWrite {
	w := &heldWrite{Request: *r, all: p, group: g}
	if w.Held == nil {
		w.Held = &tablet.Hold{Since: p.node.Now}
		w.Commands, w.Held.Bytes = request.Clone(r.Commands)
	}
	return w
}

// hold lets a write wait, or returns request.Locked.
func (p *Participant) hold(t *tabletState, w *heldWrite) request.Outcome {
	if t.overdue || p.node.Now >= w.Held.Since+p.maxWait() || len(t.writes) >= maxHeld || t.heldBytes >= maxHeldBytes {
		return request.Locked
	}
	t.writes = append(t.writes, w)
	t.heldBytes += w.Held.Bytes
	return request.Accepted
}

// Ended implements tablet.Waiter. A write that has met a lock in the log waits for its end.
func (w *heldWrite) Ended(o request.Outcome, replies [][]byte) {
	if g := w.group; o.Kind() == request.Busy && g.Leading() {
		if t := w.all.state(g); t != nil && w.all.hold(t, w) == request.Accepted {
			t.released = t.released || g.Locks() == nil
			return
		}
	}
	w.Waiter.Ended(o, replies)
}

// releaseWrites tries the writes again after a change of the reservation or the locks, or when the first one has waited for too long.
func (p *Participant) releaseWrites(t *tabletState) {
	if !t.released && (len(t.writes) == 0 || p.node.Now < t.writes[0].Held.Since+p.maxWait()) {
		return
	}
	id, writes := t.group.Tablet(), t.writes
	t.writes, t.heldBytes, t.released = nil, 0, false
	for _, w := range writes {
		if o := p.host.Write(id, w.Request); o != request.Accepted {
			w.Waiter.Ended(o, nil)
		}
	}
	if t.locks == nil && t.reservation.kind == txn.Release {
		p.host.Unlocked(id)
	}
}
