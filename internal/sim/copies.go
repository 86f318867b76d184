package sim

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// copyFaults run a node on a directory that lacks some of its writes, or run it twice. No second fault happens
// meanwhile, because the cluster tolerates one such failure at a time.
var copyFaults = []kind{
	{name: "clone", what: "a copy of a stopped node's directory starts beside the original, sometimes while a peer is down", calm: true, named: true, least: 2 * sec, most: 8 * sec, weight: 2, do: clone},
	{name: "restore", what: "an old directory is restored while only nodes run that never heard of its missing writes from the node itself", calm: true, named: true, least: 3 * sec, most: 8 * sec, weight: 2, do: restore},
	{name: "forget", what: "a disk loses power, and with it the last writes that it had reported as durable", calm: true, named: true, least: 100 * ms, most: 5 * sec, weight: 2, do: forgetful},
}

// judgedWithin is the time within which a process with an outdated directory must end, once it can reach a member that
// knows of the missing writes.
const judgedWithin = 6 * sec

func (r *run) begins(f Fault, m *Machine, format string, args ...any) {
	r.alone = true
	m.doubtful = true
	r.begin(f, format, args...)
}

// over ends a fault of this kind. A node without a running process is gone for good; its machine gets a new node.
func (r *run) over(m *Machine, id ident.NodeID) {
	r.alone = false
	m.doubtful = false
	if m.proc == nil {
		r.replaceNode(m, id)
	}
}

// replaceNode acts as an operator: it starts a new node on a machine with a useless directory, and removes the old
// node.
func (r *run) replaceNode(m *Machine, id ident.NodeID) {
	m.wipe()
	r.seed(m)
	m.Start()
	r.remove(id, nil)
}

// clone copies the directory of a stopped node and starts both copies. At most one of them may continue. Then the other
// nodes fail, one at a time: a write would be lost if only the wrong copy had acknowledged it.
func clone(r *run, f Fault) {
	m := r.victim(f)
	if m == nil || m.proc == nil || !r.spare() || r.w.network.troubled() {
		return
	}
	id, away := m.dir.id, r.bystander(m, f.Pick>>40)
	c := r.newcomer(m)
	r.begins(f, m, "the directory of %s is copied to %s, and both are started", m.Name(), c.Name())
	m.Kill()
	c.dir, c.doubtful = m.copyOf(), true
	r.w.copies = append(r.w.copies, c)
	if f.Pick>>41%2 == 0 {
		away.Kill()
	}
	first, second := m, c
	if f.Pick>>42%2 == 0 {
		first, second = c, m
	}
	gap := time.Duration(f.Size * f.Size * float64(2*sec))
	r.w.after(100*ms, first.Start)
	r.w.after(100*ms+gap, second.Start)
	r.w.after(100*ms+gap+judgedWithin, func() {
		if m.proc != nil && c.proc != nil {
			r.w.violate("%s and %s run with copies of one data directory", m.Name(), c.Name())
			return
		}
		r.restart(away)
		r.w.after(3*sec, func() { r.afterClone(f, m, c, id, away) })
	})
}

// afterClone lets one more machine fail once the absent one has returned, and frees the machine of the copy that ended.
func (r *run) afterClone(f Fault, m, c *Machine, id ident.NodeID, away *Machine) {
	w := r.w
	w.copies = nil
	if c.proc != nil { // the copy has replaced the original
		w.byID[id] = c
		c.doubtful = false
		m.wipe()
		m.retired = true
		m = c
	} else {
		c.wipe()
		c.retired = true
	}
	if o := r.third(m, away); o != nil && m.proc != nil {
		w.logf("%s dies for a while", o.Name())
		o.Kill()
		w.after(f.For, func() {
			r.restart(o)
			r.over(m, id)
		})
		return
	}
	r.over(m, id)
}

// bystander returns another machine with a running node.
func (r *run) bystander(not *Machine, pick uint64) *Machine {
	var all []*Machine
	for _, o := range r.w.Running() {
		if o != not {
			all = append(all, o)
		}
	}
	return all[pick%uint64(len(all))]
}

// third returns a machine with a running node other than these two.
func (r *run) third(a, b *Machine) *Machine {
	for _, o := range r.w.Running() {
		if o != a && o != b {
			return o
		}
	}
	return nil
}

// restore puts back an old copy of a node's directory. When that node starts, only one other node runs, which was cut
// off from it since the copy was taken: it knows only from others how much the node had written.
func restore(r *run, f Fault) {
	m := r.victim(f)
	if m == nil || m.proc == nil || !r.spare() || r.w.network.troubled() {
		return
	}
	id, ignorant := m.dir.id, r.bystander(m, f.Pick>>40)
	r.begins(f, m, "the disk of %s is copied, and %s does not reach it", m.Name(), ignorant.Name())
	old := m.copyOf()
	r.w.network.cut(m, ignorant)
	r.w.network.cut(ignorant, m)
	r.w.after(f.For, func() {
		lacks := old.written()+1 < m.dir.written()
		r.w.logf("%s gets its old disk back", m.Name())
		m.Kill()
		var others []*Machine
		for _, o := range r.w.Running() {
			if o != ignorant {
				o.Kill()
				others = append(others, o)
			}
		}
		r.w.network.uncut(m, ignorant)
		r.w.network.uncut(ignorant, m)
		if lacks {
			old.starts = m.dir.starts // otherwise the number of starts would reveal the copy
			m.dir = old
		}
		m.Start()
		r.w.after(judgedWithin, func() {
			if lacks && m.proc != nil {
				r.w.violate("%s serves with a disk that was restored from a copy", m.Name())
			}
			for _, o := range others {
				r.restart(o)
			}
			r.w.after(3*sec, func() { r.over(m, id) })
		})
	})
}

// forgetful lets a disk report writes as durable before it has written them, and cuts the power: writes that were
// acknowledged because of them may exist on one other disk only.
func forgetful(r *run, f Fault) {
	m := r.victim(f)
	if m == nil || m.proc == nil || !r.spare() || r.w.network.troubled() {
		return
	}
	id := m.dir.id
	r.begins(f, m, "the disk of %s says that it has written what is in its cache", m.Name())
	m.Memory().IgnoreSyncs(1 + int(f.Size*50))
	r.w.after(f.For, func() {
		if m.proc != nil {
			m.Cut()
		}
		r.w.after(sec+time.Duration(f.Pick>>40%uint64(2*sec)), func() {
			r.restart(m)
			r.w.after(2*sec, func() {
				// A node that knows of these writes fails, so that the others depend on the data that the disk has
				// kept.
				if o := r.third(m, m); o != nil && m.proc != nil {
					o.Kill()
					r.w.after(3*sec, func() { r.restart(o) })
				}
				r.w.after(5*sec, func() { r.over(m, id) })
			})
		})
	})
}
