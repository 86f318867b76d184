package sim

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// ambushFaults strike at critical moments: during a change of replicas, or again before the cluster has recovered.
var ambushFaults = []kind{
	{name: "midway", what: "during a change of replicas, the leader fails, or is cut off with the new replicas, or all others fail, or the new replicas", least: 3 * sec, most: 10 * sec, weight: 3, do: func(r *run, f Fault) {
		r.ambushes = append(r.ambushes, f)
	}},
	{name: "bereave", what: "a new node joins, and during the change of replicas that follows a leader fails for good", calm: true, least: 2 * sec, most: 10 * sec, weight: 2, do: bereave},
	{name: "stumble", what: "a process is killed, and killed again soon after its restart", least: stumbleAfter, most: 2 * stumbleAfter, weight: 2, do: stumble},
	{name: "recant", what: "a leader and a follower lose each other, while another voter restarts again and again", least: 2 * sec, most: 8 * sec, weight: 2, do: recant},
}

// midway starts a planned ambush if the tablet's replicas are changing. The tablet's leader has just applied d.
func (r *run) midway(number uint32, d *tablet.Descriptor) {
	r.killLeader(number, d)
	if len(r.ambushes) == 0 || r.phase != "faults" || !d.Joint && len(d.Voters()) == len(d.Replicas) {
		return
	}
	f := r.ambushes[0]
	r.ambushes = r.ambushes[1:]
	after := time.Duration(f.Size * f.Size * float64(100*ms))
	r.w.after(after, func() { r.strike(f, number, d.Clone()) })
}

func (r *run) strike(f Fault, number uint32, d tablet.Descriptor) {
	l := r.w.Leader(number)
	if l == nil || r.phase != "faults" {
		return
	}
	newcomer := func(m *Machine) bool {
		x, ok := d.Find(m.dir.id)
		return ok && (x.Role == tablet.Learner || x.Role == tablet.Incoming)
	}
	old := func(m *Machine) bool {
		x, ok := d.Find(m.dir.id)
		return ok && m != l && (x.Role == tablet.Voter || x.Role == tablet.Outgoing)
	}
	only := func(m *Machine) bool { return m == l }
	what := r.w.watch.nameOf(number)
	switch f.Pick >> 48 % 4 {
	case 0:
		r.begin(f, "midway in a change of %s, its leader dies", what)
		r.killFor(f.For/4, only)
	case 1:
		r.begin(f, "midway in a change of %s, its leader and the newcomers are cut off", what)
		r.finally(f.For, r.w.network.split(func(m *Machine) bool { return m == l || newcomer(m) }))
	case 2:
		r.begin(f, "midway in a change of %s, all others die", what)
		r.killFor(f.For, old)
	default:
		r.begin(f, "midway in a change of %s, the newcomers die", what)
		r.killFor(f.For/4, newcomer)
	}
}

func bereave(r *run, f Fault) {
	if !r.spare() || len(r.w.Running()) >= r.opts.Nodes+2 {
		return
	}
	m := r.newcomer(nil)
	r.w.logf("%s joins", m.Name())
	m.Start()
	b := &loss{Fault: f}
	r.leaderLoss = b
	r.finally(bereaveWithin, func() {
		if r.leaderLoss == b {
			r.leaderLoss = nil
		}
	})
}

// loss is a permanent failure that waits for a change of replicas.
type loss struct {
	Fault
	number uint32
	midst  tablet.Descriptor // of the tablet whose replicas change; empty until the change begins
}

const (
	// bereaveWithin bounds the wait for a change of replicas.
	bereaveWithin = 15 * sec
	// bereaveAfter is roughly the duration of such a change; bereaveSoon is the time until the other replicas hear of
	// its end.
	bereaveAfter = 20 * ms
	bereaveSoon  = 2 * ms
)

// killLeader lets a leader fail for good when it has just begun to replace a voter, or has just committed the end of
// that change. It does so only if the remaining replicas are a majority in both halves of the joint configuration.
func (r *run) killLeader(number uint32, d *tablet.Descriptor) {
	b := r.leaderLoss
	if b == nil || r.phase != "faults" {
		return
	}
	goes := func(x tablet.Replica) bool { return x.Role == tablet.Outgoing }
	l, within := r.w.Leader(number), bereaveSoon
	switch {
	case l == nil:
		return
	case b.midst.Joint && b.number == number && !d.Joint: // the end is committed
	case !b.midst.Joint && d.Joint && slices.ContainsFunc(d.Replicas, goes) && r.w.keeps(d, l):
		b.number, b.midst = number, d.Clone()
		if b.Pick%4 != 0 {
			return // wait for the end
		}
		within = bereaveAfter
	default:
		return
	}
	r.leaderLoss = nil
	r.w.after(time.Duration(b.Size*float64(within)), func() {
		if l.proc == nil || l.retired || !r.w.keeps(&b.midst, l) || !r.w.dispensable(l, number) {
			return
		}
		r.begin(b.Fault, "midway in a change of %s, its leader %s dies for good", r.w.watch.nameOf(number), l.Name())
		id := l.dir.id
		r.retire(l)
		r.w.after(b.For, func() { r.remove(id, nil) })
	})
}

// killFor kills the processes of the selected machines and restarts them after the given time.
func (r *run) killFor(away time.Duration, which func(*Machine) bool) {
	for _, m := range r.w.machines {
		if m.proc != nil && !m.retired && which(m) {
			m.Kill()
			r.finally(away, func() { r.restart(m) })
		}
	}
}

// stumbleAfter is the minimum wait between a restart and the next fault: the ring has recovered by then.
const stumbleAfter = 6 * sec

func stumble(r *run, f Fault) {
	m := r.victim(f)
	if m == nil || m.proc == nil {
		return
	}
	r.count(f)
	m.Kill()
	again := 100*ms + time.Duration(f.Size*float64(1400*ms))
	r.finally(f.For, func() {
		r.restart(m)
		p := m.proc
		r.w.after(again, func() {
			if p != nil && m.proc == p && r.phase == "faults" {
				m.Kill()
				r.finally(2*sec, func() { r.restart(m) })
			}
		})
	})
}

// recant restarts a voter again and again while a leader and another candidate compete for its vote. A voter that
// forgets its vote over a restart would elect two leaders.
func recant(r *run, f Fault) {
	number := r.w.pickTablet(f)
	l := r.w.Leader(number)
	if l == nil {
		return
	}
	var others []*Machine
	for _, x := range l.proc.core.Replica(number).Descriptor().Voters() {
		if m := r.w.holder(x.Node); m != nil && m != l {
			others = append(others, m)
		}
	}
	if len(others) < 2 {
		return
	}
	i := int(f.Pick % uint64(len(others)))
	a, b := others[i], others[(i+1)%len(others)]
	r.begin(f, "%s and %s lose each other, and %s restarts again and again", l.Name(), a.Name(), b.Name())
	n := &r.w.network
	n.cut(l, a)
	n.cut(a, l)
	end, epoch := r.w.now+f.For, r.epoch
	r.finally(f.For, func() {
		n.uncut(l, a)
		n.uncut(a, l)
	})
	chance := r.w.faultChance(f)
	var again func()
	again = func() {
		if r.epoch != epoch || r.w.now >= end {
			return
		}
		if b.proc != nil && !b.retired {
			b.Kill()
			r.finally(between(chance, 0, 40*ms), func() { r.restart(b) })
		}
		r.w.after(between(chance, 300*ms, 900*ms), again)
	}
	r.w.after(silence+silence/2, again)
}

// holder returns the machine with a node's directory, or nil if the directory is gone.
func (w *World) holder(id ident.NodeID) *Machine {
	if m := w.byID[id]; m != nil && m.dir.id == id && !m.retired {
		return m
	}
	return nil
}
