package sim

import "github.com/quorddb/quord/internal/replica/tablet"

// A leader serves reads alone while its lease lasts, because no other replica can be elected until then. So when a
// replica leads in a later term, no older lease may still be valid, and a deposed leader must not get a new one. The
// checks call Lease, as reads do.

// elected checks all older leaders of a group when a replica begins to lead in a new term.
func (j *watch) elected(i int, term uint64) {
	for _, m := range j.w.machines {
		if m.proc == nil {
			continue
		}
		if g := m.proc.core.Replica(j.number(i)); g != nil && g.Leading() && g.Term() < term {
			j.deposed(m, i, g)
		}
	}
}

// deposed checks that a leader of an earlier term has no lease.
func (j *watch) deposed(m *Machine, i int, g *tablet.Group) {
	now := m.now().Mono
	if end, _ := g.Lease(now); end > now {
		j.w.violateOf(i, "%s still has a lease on %s for %v in term %d, though term %d has a leader",
			m.Name(), j.name(i), end-now, g.Term(), j.groups[i].top)
	}
}
