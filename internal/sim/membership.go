package sim

import (
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// memberFaults change the cluster's members. Each begins while the cluster is settled, so that a tablet loses at most
// one replica for good at a time: no store survives more.
var memberFaults = []kind{
	{name: "join", what: "a new node joins", calm: true, weight: 3, do: func(r *run, f Fault) { r.join(f) }},
	{name: "leave", what: "a node leaves", calm: true, weight: 3, do: func(r *run, f Fault) {
		m := r.victim(f)
		if m == nil || m.proc == nil || !r.enough() && len(r.w.Running()) <= r.opts.Nodes {
			r.join(f)
			return
		}
		r.begin(f, "%s leaves", m.Name())
		m.Leave(func(err error) { r.w.logf("%s has left: %v", m.Name(), orYes(err)) })
	}},
	{name: "remove", what: "a dead node is removed by an operator", calm: true, least: 2 * sec, most: 10 * sec, weight: 2, do: func(r *run, f Fault) {
		m := r.victim(f)
		if m == nil || m.proc == nil || !r.enough() || !r.spare() {
			r.join(f)
			return
		}
		r.begin(f, "%s dies for good and is removed", m.Name())
		r.retire(m)
		r.w.after(f.For, func() { r.remove(m.dir.id, nil) })
	}},
	{name: "replace", what: "a new node replaces a dead one", calm: true, least: 2 * sec, most: 10 * sec, weight: 2, do: func(r *run, f Fault) {
		m := r.victim(f)
		if m == nil || m.proc == nil || !r.spare() {
			return
		}
		r.begin(f, "%s dies for good and is replaced", m.Name())
		r.retire(m)
		n := r.newcomer(m)
		n.Start()
		r.w.after(f.For, func() { r.remove(m.dir.id, n) })
	}},
	{name: "wipe", what: "a node loses its disk, and returns as a new one", calm: true, least: 0, most: 10 * sec, weight: 2, do: func(r *run, f Fault) {
		m := r.victim(f)
		if m == nil || m.proc == nil || !r.spare() {
			return
		}
		r.begin(f, "%s loses its disk", m.Name())
		old := m.dir.id
		m.Cut()
		m.retired = true
		r.w.after(f.For, func() {
			m.wipe()
			r.seed(m)
			m.Start()
		})
		r.w.after(f.For+2*sec, func() { r.remove(old, nil) })
	}},
	{name: "rollback", what: "a data directory is restored from an earlier copy: the others refuse the node, and it returns as a new one", calm: true, least: 5 * sec, most: 20 * sec, weight: 2, do: rollback},
	{name: "recover", what: "after a power failure everywhere, all disks but one are recovered as a new cluster", calm: true, named: true, least: 0, most: 5 * sec, weight: 4, do: rescue},
}

// enough reports whether a node may leave: the run keeps its configured number of nodes, and as many as there are
// replicas.
func (r *run) enough() bool {
	n := len(r.w.Running())
	return n > r.w.cfg.Replicas && n >= r.opts.Nodes
}

// spare reports whether each tablet can lose a replica: with two replicas, the remaining one is no majority.
func (r *run) spare() bool { return min(r.w.cfg.Replicas, len(r.w.Running())) >= 3 }

// join lets a new node join, unless there are many already.
func (r *run) join(f Fault) {
	if len(r.w.Running()) >= r.opts.Nodes+2 {
		return
	}
	m := r.newcomer(nil)
	r.begin(Fault{Kind: "join", At: f.At}, "%s joins", m.Name())
	m.Start()
}

// newcomer returns a machine with an empty directory: one whose node is gone for good, or a new machine.
func (r *run) newcomer(not *Machine) *Machine {
	for _, m := range r.w.machines {
		if m.retired && m != not && m.proc == nil {
			m.wipe()
			r.seed(m)
			return m
		}
	}
	m := r.w.Add()
	r.seed(m)
	return m
}

// seed gives a machine the addresses of all others for joining, like a list that operators share.
func (r *run) seed(m *Machine) {
	m.seeds = slices.DeleteFunc(slices.Clone(r.w.machines), func(o *Machine) bool { return o == m })
}

// retire ends a machine's node for good.
func (r *run) retire(m *Machine) {
	m.Cut()
	m.retired = true
}

// remove acts as an operator who removes a dead node from the registry, and retries until the removal is done. If by is
// not nil, that node replaces the dead one, unless it is lost meanwhile.
func (r *run) remove(id ident.NodeID, by *Machine) {
	r.removing++
	patience, chance := 30, r.w.generator("removal of %s", id)
	var again func()
	again = func() {
		var via *Machine
		for _, m := range r.w.Running() {
			reg := m.proc.core.Membership().Registry()
			if reg == nil || m.proc.paused {
				continue
			}
			if _, gone := reg.Removed(id); gone {
				r.removing--
				return
			}
			if _, ok := reg.Member(m.dir.id); ok && via == nil || chance.IntN(3) == 0 {
				via = m
			}
		}
		r.w.after(sec, again)
		patience--
		replace := by != nil && !by.retired && patience > 0
		if replace {
			via = by
		}
		if via == nil || via.proc == nil || via.proc.paused {
			return
		}
		p := via.proc
		p.post(func() {
			p.core.Remedies().Remove(core.Removal{Node: id.String(), Replace: replace}, func(_ string, err error) {
				if err == nil {
					r.w.logf("%s is removed", r.w.nameOf(id))
				}
			})
		})
	}
	again()
}

// rollback restores a directory from an old copy. A node that knows of newer writes must refuse it, because the
// restored node has forgotten votes and entries.
func rollback(r *run, f Fault) {
	m := r.victim(f)
	if m == nil || m.proc == nil || !r.spare() {
		return
	}
	r.begin(f, "the disk of %s is copied", m.Name())
	copied, id := m.copyOf(), m.dir.id
	if f.Pick>>40%2 == 0 {
		copied.starts-- // the copy is older than the present process
	}
	// news is the time at which the node first wrote more than the copy holds.
	news := r.w.now
	var look func()
	look = func() {
		if m.dir.id == id && m.dir.written() == copied.written() {
			news = r.w.now
			r.w.after(500*ms, look)
		}
	}
	look()
	var restore func()
	// Before the restore, all other nodes must have heard from the node itself how much it has written; a node that was
	// down all the while would accept the copy. The node must have written something since the copy, and the others
	// must have heard of it. And no tablet may need its replicas or its hints, because writes since the copy are lost for good.
	patience := 60
	restore = func() {
		if m.dir.id != id || m.retired || r.phase != "faults" {
			return
		}
		if r.w.now < news+3*sec || !r.w.acquainted(m) || !r.w.dispensable(m) || r.carts != nil && mayHoldHints(m) {
			patience--
			if patience > 0 {
				r.w.after(sec, restore)
			}
			return
		}
		m.Kill()
		m.dir, m.retired = copied, true // its data must not count any more
		m.refused = ""
		r.w.logf("%s gets its old disk back", m.Name())
		m.Start()
		r.w.after(8*sec, func() {
			if m.dir.id != id {
				return
			}
			if m.proc != nil && m.proc.core.Ready() == nil {
				r.w.violate("%s serves with a disk that was restored from a copy", m.Name())
			}
			if m.proc != nil {
				m.Kill()
			}
			m.wipe()
			r.seed(m)
			m.Start()
			r.remove(id, nil)
		})
	}
	r.w.after(f.For, restore)
}

// dispensable reports whether every tablet, and the system group, keeps a majority of voters with intact disks without
// the given machine. It skips the known tablets, for which the caller has checked this.
func (w *World) dispensable(m *Machine, known ...uint32) bool {
	if w.Damaged() != "" {
		return false
	}
	for i := range w.watch.groups {
		t := w.watch.number(i)
		if slices.Contains(known, t) {
			continue
		}
		l := w.Leader(t)
		if l == nil {
			return false
		}
		// A removed voter may be needed until it is dismissed, and the descriptor no longer tells its half of the joint
		// configuration.
		if d := l.proc.core.Replica(t).Descriptor(); d.HasFormer() || !w.keeps(d, m) {
			return false
		}
	}
	return true
}

// keeps reports whether a majority of voters, of both halves in a joint configuration, has intact disks without the
// given machine.
func (w *World) keeps(d *tablet.Descriptor, without *Machine) bool {
	return d.Majority(func(r tablet.Replica) bool {
		o := w.byID[r.Node]
		return o != nil && o != without && !o.retired && o.dir.id == r.Node
	})
}

// acquainted reports whether every other node has been connected to a machine's node for long enough to have heard from
// it.
func (w *World) acquainted(m *Machine) bool {
	for _, o := range w.machines {
		if o == m || o.retired {
			continue
		}
		l := w.network.link(m, o)
		if m.proc == nil || m.proc.paused || o.proc == nil || o.proc.paused || l == nil || l.since > w.now-3*sec {
			return false
		}
	}
	return true
}
