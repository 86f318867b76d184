package sim

import (
	"errors"
	"math"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// watch checks every process after each of its turns: at most one leader in a term; no lease beside a later leader; one
// descriptor for each epoch, and epochs that never decrease; the same applied entry at each index of every log; no replica
// that has found itself to differ from the others.
type watch struct {
	w *World
	// changed, if not nil, is called when a leader has applied a new descriptor.
	changed func(number uint32, d *tablet.Descriptor)
	// footprint returns a process's resource usage; tests replace it to exceed a bound.
	footprint func(*Process) []tablet.Usage
	cluster   ident.ClusterID           // the only cluster
	groups    []groupHistory            // the first tablets, the system group, the tablets that came from splits
	index     map[uint32]int            // of each group, by its number
	seen      map[*Process]*processView // the last observed state of each process
}

// groupHistory is the known committed state of one group.
type groupHistory struct {
	number      uint32
	leaders     map[uint64]ident.NodeID // by term
	top         uint64                  // the highest of these terms
	restarted   uint64                  // the epoch of the latest restart of a tablet, which may use its lost terms again
	descriptors []uint64                // hashes, by epoch
	entries     map[uint64]entryMark    // by index; a restarted tablet skips many
}

// entryMark identifies the entry at an index, as the first replica applied it; the zero value means that it is unknown.
type entryMark struct {
	term uint64
	hash uint64
}

// processView is the last observed state of a process.
type processView struct {
	slots  *slot.Map
	groups []groupView
}

type groupView struct {
	group   *tablet.Group
	slots   slot.Range
	term    uint64
	epoch   uint64
	applied uint64
	leading bool
	differs bool
}

// watchEvery is the interval between two checks of the bounds.
const watchEvery = time.Second

func (j *watch) init(w *World) {
	j.w = w
	j.seen = map[*Process]*processView{}
	j.footprint = func(p *Process) []tablet.Usage { return p.core.Footprint() }
	w.Forget()
	var again func()
	again = func() {
		j.bounds()
		w.after(watchEvery, again)
	}
	if !w.cfg.Unchecked {
		w.after(watchEvery, again)
	}
}

// Forget makes the checkers forget the committed state of all groups, before a new cluster is made of disks that lack
// some of it.
func (w *World) Forget() {
	j := &w.watch
	j.cluster = ident.ClusterID{}
	j.groups, j.index = nil, map[uint32]int{}
	for t := range w.slots.Tablets() {
		j.add(t)
	}
	j.add(core.System)
}

// add adds a group.
func (j *watch) add(number uint32) {
	j.index[number] = len(j.groups)
	j.groups = append(j.groups, groupHistory{number: number, leaders: map[uint64]ident.NodeID{}, entries: map[uint64]entryMark{}})
}

// learn adds the tablets that a node knows and that come from splits.
func (j *watch) learn(slots *slot.Map) {
	w := j.w
	w.slots = w.slots.With(slots.First()...)
	for t := range w.slots.Tablets() {
		if _, known := j.index[t]; !known {
			j.add(t)
			w.logf("there is a tablet %d", t)
		}
	}
}

// number returns the group number of an index in groups.
func (j *watch) number(i int) uint32 { return j.groups[i].number }

// nameOf is like name, for a group number.
func (j *watch) nameOf(number uint32) string { return j.name(j.index[number]) }

func (j *watch) began(p *Process) {
	j.seen[p] = &processView{groups: make([]groupView, len(j.groups))}
	j.look(p)
}

func (j *watch) ended(p *Process) {
	delete(j.seen, p)
	delete(j.w.ring.places, p)
}

// look checks the changes of a turn.
func (j *watch) look(p *Process) {
	e := j.seen[p]
	if id := p.core.Membership().Cluster(); id != j.cluster && !id.IsZero() {
		if !j.cluster.IsZero() {
			j.w.violate("%s is in a second cluster, %s: the first is %s", p.m.Name(), id, j.cluster)
		}
		j.cluster = id
	}
	if slots := p.core.Slots(); slots != nil && slots != e.slots {
		e.slots = slots
		j.learn(slots)
	}
	e.groups = append(e.groups, make([]groupView, len(j.groups)-len(e.groups))...)
	for i := range j.groups {
		g := p.core.Replica(j.number(i))
		if g == nil {
			continue
		}
		old := &e.groups[i]
		if old.group != g {
			*old = groupView{group: g}
			if g.Initialized() {
				old.applied = g.Applied() // from a snapshot, or from the disk
			}
		}
		if term := g.Term(); g.Leading() != old.leading || term != old.term {
			old.leading, old.term = g.Leading(), term
			if old.leading {
				j.leads(p, i, term)
			}
		}
		if old.leading && old.term < j.groups[i].top {
			j.deposed(p.m, i, g)
		}
		if old.leading {
			j.reads(p.m, i, g)
		}
		if differs := g.Disputed() || errors.Is(g.Corruption(), tablet.ErrDiverged); differs != old.differs {
			old.differs = differs
			if differs && !j.w.mayDiffer(p.m, g) {
				j.w.violateOf(i, "%s has other data of %s than the other replicas", p.m.Name(), j.name(i))
			}
		}
		if slots := g.Slots(); slots != old.slots {
			old.slots = slots
			j.overlaps(p, i, slots)
			j.versions(p, i, g)
		}
		if epoch := g.Descriptor().Epoch; epoch != old.epoch {
			if epoch < old.epoch {
				j.w.violateOf(i, "%s applies a change of the replicas of %s that was past: it goes back from epoch %d to %d", p.m.Name(), j.name(i), old.epoch, epoch)
			}
			old.epoch = epoch
			j.describes(p, i, g.Descriptor())
			if old.leading && j.changed != nil {
				j.changed(j.number(i), g.Descriptor())
			}
		}
		if applied := g.Applied(); applied > old.applied {
			j.applies(p, i, old.applied, applied)
			old.applied = applied
		}
	}
}

func (j *watch) leads(p *Process, i int, term uint64) {
	c := &j.groups[i]
	c.noticeRestart(p)
	first, ok := c.leaders[term]
	if !ok {
		c.leaders[term] = p.m.dir.id
		if term > c.top {
			c.top = term
			j.elected(i, term)
		}
		j.w.logGroup(i, "%s leads %s in term %d", p.m.Name(), j.name(i), term)
		return
	}
	if first != p.m.dir.id {
		j.w.violateOf(i, "two leaders of %s in term %d: %s and %s", j.name(i), term, first.Short(), p.m.Name())
	}
}

// noticeRestart forgets the leaders of a tablet if the replica of p has been restarted without them.
func (c *groupHistory) noticeRestart(p *Process) {
	reg := p.core.Membership().Registry()
	if reg == nil {
		return
	}
	for _, r := range reg.Restarts() {
		if r.Tablet == c.number && r.Epoch > c.restarted && p.core.Replica(c.number).Descriptor().Epoch >= r.Epoch {
			c.restarted, c.top = r.Epoch, 0
			clear(c.leaders)
		}
	}
}

func (j *watch) describes(p *Process, i int, d *tablet.Descriptor) {
	c := &j.groups[i]
	hash := xxh3.Hash(d.Append(nil)) | 1
	for uint64(len(c.descriptors)) <= d.Epoch {
		c.descriptors = append(c.descriptors, 0)
	}
	switch c.descriptors[d.Epoch] {
	case 0:
		c.descriptors[d.Epoch] = hash
		if d.Epoch > 0 {
			j.w.logGroup(i, "%s: %s", j.name(i), j.w.describe(d))
		}
	case hash:
	default:
		j.w.violateOf(i, "two descriptors of %s with epoch %d: %s has %s", j.name(i), d.Epoch, p.m.Name(), d)
	}
}

// applies compares newly applied entries with those that other replicas applied at the same indexes.
func (j *watch) applies(p *Process, i int, after, upto uint64) {
	c := &j.groups[i]
	entries, err := p.m.dir.disk.Entries(j.number(i), after+1, upto+1, math.MaxUint64)
	if err != nil {
		if !errors.Is(err, kv.ErrNotFound) { // the log was already truncated
			j.w.violateOf(i, "%s cannot read what it applied of %s: %v", p.m.Name(), j.name(i), err)
		}
		return
	}
	for k := range entries {
		e := &entries[k]
		mark := entryMark{e.Term, xxh3.Hash(e.Data)}
		switch c.entries[e.Index] {
		case entryMark{}:
			c.entries[e.Index] = mark
		case mark:
		default:
			j.w.violateOf(i, "%s applies another entry %d of %s (term %d) than was applied before (term %d)",
				p.m.Name(), e.Index, j.name(i), e.Term, c.entries[e.Index].term)
			return
		}
	}
}

func (j *watch) name(i int) string {
	if j.number(i) == core.System {
		return "the system group"
	}
	return "tablet " + itoa(int(j.number(i)))
}

// Leader returns the machine with a group's leader, or nil. The leader must have applied an entry of its own term; of
// several, the one with the highest term counts.
func (w *World) Leader(t uint32) *Machine {
	var found *Machine
	var term uint64
	for _, m := range w.machines {
		if m.proc == nil {
			continue
		}
		if g := m.proc.core.Replica(t); g != nil && g.Serving() && g.Term() > term {
			found, term = m, g.Term()
		}
	}
	return found
}

// Follower returns a machine with a replica of a group that its leader does not run on, or nil.
func (w *World) Follower(t uint32) *Machine {
	l := w.Leader(t)
	for _, m := range w.machines {
		if m != l && m.proc != nil && m.proc.core.Replica(t) != nil {
			return m
		}
	}
	return nil
}

// describe formats a descriptor with the names of machines.
func (w *World) describe(d *tablet.Descriptor) string {
	s := "epoch " + utoa(d.Epoch)
	if d.Joint {
		s += ", joint"
	}
	for _, r := range d.Replicas {
		s += ", " + r.Role.String() + " " + w.nameOf(r.Node)
	}
	return s
}

func (w *World) nameOf(id ident.NodeID) string {
	if m := w.byID[id]; m != nil {
		if m.dir.id == id {
			return m.Name()
		}
		return "once " + m.Name()
	}
	return id.Short()
}
