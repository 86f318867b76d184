package sim

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// overlaps checks that a process has no other replica with one of the slots of a replica. Both would write the same keys.
func (j *watch) overlaps(p *Process, i int, slots slot.Range) {
	for t := range j.w.slots.Tablets() {
		if g := p.core.Replica(t); t != j.number(i) && g != nil && g.Slots().Overlaps(slots) {
			j.w.violateOf(i, "%s has both %s with slots %d to %d and tablet %d with slots %d to %d", p.m.Name(), j.name(i),
				slots.First, slots.Last(), t, g.Slots().First, g.Slots().Last())
		}
	}
}

// reads checks a leader that has not applied a split yet: it must not read the slots of a new tablet under its own lease
// once that has a leader, which may have acknowledged writes.
func (j *watch) reads(m *Machine, i int, g *tablet.Group) {
	slots := g.Slots()
	if slots.Empty() || j.w.slots.Range(slots.Tablet()).End == slots.End {
		return
	}
	now := m.now().Mono
	if end, _ := g.Lease(now); end <= now {
		return
	}
	for t := range j.w.slots.Tablets() {
		if t != slots.Tablet() && slots.Contains(uint16(t)) && j.groups[j.index[t]].top > 0 {
			j.w.violateOf(i, "%s has a lease on %s with slots %d to %d, though tablet %d has a leader", m.Name(), j.name(i), slots.First, slots.Last(), t)
			return
		}
	}
}

// checkedVersions bounds the records whose versions are checked when a replica begins or its slots change.
const checkedVersions = 100

// versions checks that records have no versions that the tablet could give again: they are positions of its log.
func (j *watch) versions(p *Process, i int, g *tablet.Group) {
	slots := g.Slots()
	if slots.Empty() {
		return
	}
	read := 0
	lower, upper := record.Range(record.Head, 0, slots.First, slots.Last())
	_ = p.m.dir.disk.Scan(lower, upper, func(stored, value []byte) bool { // other checks notice a disk that cannot be read
		if r, err := record.Decode(stored, value); err == nil && r.Version > g.Applied() {
			j.w.violateOf(i, "%s has applied %s up to entry %d, and has a record of version %d", p.m.Name(), j.name(i), g.Applied(), r.Version)
			return false
		}
		read++
		return read < checkedVersions
	})
}
