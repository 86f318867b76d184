package sim

import (
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// operatorFaults simulate operators who run each command as soon as the product allows it. They happen only if named,
// so that the traces of recorded seeds stay the same.
var operatorFaults = []kind{
	{name: "discard", what: "most replicas of a tablet go down, with intact disks, and an operator tries to remove their nodes", calm: true, named: true, least: 4 * sec, most: 20 * sec, weight: 3, do: discard},
	{name: "divide", what: "an operator splits a tablet, or several at once", named: true, weight: 3, do: divide},
	{name: "gather", what: "an operator keeps the keys with a prefix together in one slot, or ends that", named: true, weight: 3, do: keepTogether},
	{name: "ration", what: "an operator sets, changes and ends limits of keyspaces, which a client overflows beside the keys of all others", named: true, weight: 3, do: ration},
	{name: "relocate", what: "keys move to another slot while clients use and scan them, and some moves are cancelled", named: true, weight: 3, do: relocate},
	{name: "renew", what: "an operator replaces nodes one by one, each as soon as the last new one is ready and the next is expendable", calm: true, named: true, least: 2 * sec, most: 10 * sec, weight: 3, do: renew},
}

// mostTablets bounds the number of tablets that a world gets by splits.
const mostTablets = 64

// divide splits one tablet, or up to four. If the contacted node fails, the split may still happen, or not.
func divide(r *run, f Fault) {
	chance := r.w.faultChance(f)
	for n := range 1 + int(f.Size*f.Size*4) {
		p := r.w.serving(chance)
		if p == nil || r.w.slots.Len() >= mostTablets {
			return
		}
		t := r.w.pickTablet(Fault{Pick: f.Pick + uint64(n)<<20})
		if n == 0 {
			r.begin(f, "an operator splits tablet %d", t)
		} else {
			r.w.logf("and tablet %d", t)
		}
		p.Do(func(c *core.Core) {
			c.Split(t, false, func(s admin.Split, err error) { r.w.logf("the split of tablet %d: %s%v", t, s.Answer, orYes(err)) })
		})
	}
}

// discard kills a majority of the voters of a tablet, or one of them. Their disks are intact, so no data may be lost:
// the cluster must refuse each removal while the tablet needs the node.
func discard(r *run, f Fault) {
	number := r.w.pickTablet(f)
	l := r.w.Leader(number)
	if l == nil || !r.spare() {
		return
	}
	voters := l.proc.core.Replica(number).Descriptor().Voters()
	r.begin(f, "most replicas of tablet %d go down, and an operator removes their nodes", number)
	r.removing++
	r.finally(f.For+removeWithin, func() { r.removing-- })
	down := len(voters)/2 + 1
	if f.Pick>>40%4 == 0 {
		down = 1 // the cluster tolerates one failure: the removal succeeds
	}
	for i := range down {
		m := r.w.holder(voters[(uint64(i)+f.Pick)%uint64(len(voters))].Node)
		if m == nil || m.proc == nil {
			continue
		}
		m.Kill()
		id := m.dir.id
		r.finally(f.For, func() {
			if m.dir.id == id && !m.retired {
				r.restart(m)
			}
		})
		r.tryRemoving(m, r.w.now+f.For)
	}
}

// removeWithin bounds the time for which a removal may continue after its node has returned.
const removeWithin = 15 * sec

// tryRemoving requests the removal of a node that is down, again and again until the given time. A removed node returns
// as a new one.
func (r *run) tryRemoving(m *Machine, until time.Duration) {
	id, epoch := m.dir.id, r.epoch
	chance := r.w.generator("attempts to remove %s until %v", id, until)
	var again func()
	again = func() {
		if r.w.now >= until || r.epoch != epoch || m.dir.id != id || m.retired {
			return
		}
		via := r.w.Running()
		if len(via) == 0 {
			r.w.after(sec, again)
			return
		}
		p := via[chance.IntN(len(via))].proc
		answered := false
		p.post(func() {
			p.core.Remedies().Remove(core.Removal{Node: id.String()}, func(_ string, err error) {
				answered = true
				if err != nil {
					r.w.after(sec, again)
					return
				}
				r.removed(m, id)
			})
		})
		r.w.after(removeWithin, func() {
			if !answered { // the contacted node has died
				again()
			}
		})
	}
	again()
}

// removed checks a removal without force: no group may lose its last majority of disks by it.
func (r *run) removed(m *Machine, id ident.NodeID) {
	r.w.logf("%s is removed, with a whole disk", m.Name())
	r.judgeLoss(m, "its removal")
	if m.dir.id != id {
		return
	}
	if m.proc != nil {
		m.Kill()
	}
	m.wipe()
	r.seed(m)
	r.finally(sec, func() { r.restart(m) })
}

// judgeLoss reports a violation if a group loses its last majority of disks with the given machine.
func (r *run) judgeLoss(m *Machine, by string) {
	for i := range r.w.watch.groups {
		d := r.w.newest(r.w.watch.number(i))
		if d != nil && r.w.keeps(d, nil) && !r.w.keeps(d, m) {
			r.w.violateOf(i, "%s loses its last majority by the loss of %s, which the cluster allowed: %s has %s", r.w.watch.name(i), m.Name(), by, r.w.describe(d))
			return
		}
	}
}

// newest returns the newest descriptor of a group on any running process.
func (w *World) newest(number uint32) (newest *tablet.Descriptor) {
	for _, m := range w.Running() {
		if g := m.proc.core.Replica(number); g != nil && g.Initialized() {
			if d := g.Descriptor(); newest == nil || d.Epoch > newest.Epoch {
				newest = d
			}
		}
	}
	return newest
}

// renew replaces some nodes, one after the other, by the steps of doc/members.md and as fast as they allow.
func renew(r *run, f Fault) {
	if !r.spare() {
		return
	}
	left := 1 + int(f.Pick>>40%3)
	r.begin(f, "an operator replaces %s one by one", plural(left, "node"))
	r.removing++
	epoch, chance := r.epoch, r.w.faultChance(f)
	end := func() { r.removing-- }
	var next func()
	// await polls until a new node is ready.
	var await func(n *Machine)
	await = func(n *Machine) {
		switch {
		case n.proc != nil && n.proc.core.Ready() == nil, r.epoch != epoch:
			next()
		default:
			r.w.after(200*ms, func() { await(n) })
		}
	}
	next = func() {
		if left == 0 || r.epoch != epoch {
			end()
			return
		}
		old := r.victim(Fault{Pick: chance.Uint64()})
		if old == nil || old.proc == nil || old.proc.paused {
			r.w.after(200*ms, next)
			return
		}
		p, id, answered := old.proc, old.dir.id, false
		p.post(func() {
			p.core.Expendable(func(_ string, err error) {
				answered = true
				if err != nil || r.epoch != epoch || old.proc != p {
					r.w.after(200*ms, next)
					return
				}
				r.w.after(0, func() { // not during a turn of the process that ends
					left--
					r.judgeLoss(old, "/expendable")
					r.w.logf("%s is expendable, and dies for good", old.Name())
					r.retire(old)
					fresh := r.newcomer(old)
					fresh.Start()
					r.remove(id, nil)
					await(fresh)
				})
			})
		})
		r.w.after(5*sec, func() {
			if !answered { // its process has died
				next()
			}
		})
	}
	next()
}
