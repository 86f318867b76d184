package sim

import (
	"errors"
	"time"

	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	ms  = time.Millisecond
	sec = time.Second
)

// networkFaults disturb the connections between machines.
var networkFaults = []kind{
	{name: "loss", what: "frames are lost, up to a third of them", least: 100 * ms, most: 15 * sec, weight: 3, do: func(r *run, f Fault) {
		n := &r.w.network
		rate := f.Size * f.Size / 3
		r.begin(f, "%.0f %% of all frames are lost", 100*rate)
		n.loss += rate
		r.finally(f.For, func() { n.loss = max(0, n.loss-rate) })
	}},
	{name: "delay", what: "frames take up to a second longer, everywhere or from and to one machine", least: 100 * ms, most: 20 * sec, weight: 3, do: delay},
	{name: "duplicate", what: "frames arrive twice", least: 100 * ms, most: 15 * sec, weight: 1, do: func(r *run, f Fault) {
		n := &r.w.network
		r.begin(f, "%.0f %% of all frames arrive twice", 30*f.Size)
		n.twice += 0.3 * f.Size
		r.finally(f.For, func() { n.twice = max(0, n.twice-0.3*f.Size) })
	}},
	{name: "reorder", what: "frames overtake each other", least: 100 * ms, most: 15 * sec, weight: 1, do: func(r *run, f Fault) {
		n := &r.w.network
		r.begin(f, "%.0f %% of all frames are overtaken", 30*f.Size)
		n.swap += 0.3 * f.Size
		r.finally(f.For, func() { n.swap = max(0, n.swap-0.3*f.Size) })
	}},
	{name: "isolate", what: "one machine is cut off", least: 50 * ms, most: 12 * sec, weight: 4, do: func(r *run, f Fault) {
		if m := r.victim(f); m != nil {
			r.begin(f, "%s is cut off", m.Name())
			r.finally(f.For, r.w.network.split(func(o *Machine) bool { return o == m }))
		}
	}},
	{name: "split", what: "the machines are cut into two parts", least: 50 * ms, most: 12 * sec, weight: 3, do: split},
	{name: "asymmetric", what: "one direction between two machines, or all traffic from or to one machine, is cut", least: 50 * ms, most: 12 * sec, weight: 3, do: asymmetric},
	{name: "flap", what: "one machine is cut off and reconnected again and again", least: sec, most: 15 * sec, weight: 2, do: flap},
	{name: "names", what: "the name servers are silent, and all connections break", least: 2 * sec, most: 20 * sec, weight: 2, named: true, do: silentNames},
	{name: "apart", what: "two parts for longer than the grace period: two rings form, and have to merge", least: 22 * sec, most: 60 * sec, weight: 1, do: split},
}

func delay(r *run, f Fault) {
	n := &r.w.network
	slow := time.Duration(f.Size * f.Size * f.Size * float64(sec))
	if f.Pick%2 == 0 {
		r.begin(f, "all frames are up to %v slower", slow.Round(ms))
		n.slow += slow
		r.finally(f.For, func() { n.slow = max(0, n.slow-slow) })
		return
	}
	m := r.victim(f)
	if m == nil {
		return
	}
	r.begin(f, "frames from and to %s are up to %v slower", m.Name(), slow.Round(ms))
	for _, o := range r.w.machines {
		n.slowTo[direction{m.index, o.index}] += slow
		n.slowTo[direction{o.index, m.index}] += slow
	}
	r.finally(f.For, func() {
		for d := range n.slowTo { // in any order
			if d.from == m.index || d.to == m.index {
				n.slowTo[d] -= slow
				if n.slowTo[d] <= 0 {
					delete(n.slowTo, d)
				}
			}
		}
	})
}

// silentNames leaves each process only the addresses that it has used before, like package peer. So a new process has to wait until
// others dial it.
func silentNames(r *run, f Fault) {
	n := &r.w.network
	r.begin(f, "the name servers are silent, and all connections break")
	r.w.ring.disturbed()
	n.silentNames++
	r.finally(f.For, func() { n.silentNames-- })
	for _, a := range r.w.machines {
		for _, b := range r.w.machines[:a.index] {
			r.w.Disconnect(a, b)
		}
	}
}

func split(r *run, f Fault) {
	apart := func(m *Machine) bool { return f.Pick>>(m.index%64)&1 == 1 }
	var names string
	count := 0
	for _, m := range r.w.machines {
		if apart(m) {
			names += " " + m.Name()
			count++
		}
	}
	if count == 0 || count == len(r.w.machines) {
		return
	}
	r.begin(f, "the network falls apart; on one side:%s", names)
	r.finally(f.For, r.w.network.split(apart))
}

func asymmetric(r *run, f Fault) {
	m := r.victim(f)
	if m == nil {
		return
	}
	n := &r.w.network
	var cut [][2]*Machine
	o := r.other(f, m)
	for _, x := range r.w.machines {
		switch {
		case x == m || f.Size < 0.5 && x != o:
		case f.Pick>>32%2 == 0:
			cut = append(cut, [2]*Machine{m, x})
		default:
			cut = append(cut, [2]*Machine{x, m})
		}
	}
	if len(cut) == 0 {
		return
	}
	if len(cut) == 1 {
		r.begin(f, "nothing gets from %s to %s", cut[0][0].Name(), cut[0][1].Name())
	} else if cut[0][0] == m {
		r.begin(f, "nothing gets out of %s", m.Name())
	} else {
		r.begin(f, "nothing gets to %s", m.Name())
	}
	for _, c := range cut {
		n.cut(c[0], c[1])
	}
	r.finally(f.For, func() {
		for _, c := range cut {
			n.uncut(c[0], c[1])
		}
	})
}

func flap(r *run, f Fault) {
	m := r.victim(f)
	if m == nil {
		return
	}
	end := r.w.now + f.For
	period := time.Duration(50+f.Size*2500) * ms
	r.begin(f, "%s is cut off and back, every %v", m.Name(), period)
	epoch := r.epoch
	var off func()
	off = func() {
		if r.w.now >= end || r.epoch != epoch {
			return
		}
		heal := r.w.network.split(func(o *Machine) bool { return o == m })
		r.finally(period, func() {
			heal()
			r.w.after(period/2, off)
		})
	}
	off()
}

// processFaults disturb processes and the power.
var processFaults = []kind{
	{name: "kill", what: "a process is killed and restarted", least: 0, most: 15 * sec, weight: 4, do: func(r *run, f Fault) {
		if m := r.victim(f); m != nil && m.proc != nil {
			r.count(f)
			m.Kill()
			r.finally(f.For, func() { r.restart(m) })
		}
	}},
	{name: "blink", what: "a process is killed and restarted at once", least: 0, most: 300 * ms, weight: 2, do: func(r *run, f Fault) {
		if m := r.victim(f); m != nil && m.proc != nil {
			r.count(f)
			m.Kill()
			r.finally(f.For, func() { r.restart(m) })
		}
	}},
	{name: "power", what: "a machine loses power: unsynced writes are lost, the last remaining one may be torn", least: 0, most: 15 * sec, weight: 4, do: func(r *run, f Fault) {
		if m := r.victim(f); m != nil && m.proc != nil {
			r.count(f)
			m.Cut()
			r.finally(f.For, func() { r.restart(m) })
		}
	}},
	{name: "blackout", what: "all machines lose power at once", least: 0, most: 5 * sec, weight: 1, do: func(r *run, f Fault) {
		r.begin(f, "power goes everywhere")
		chance := r.w.faultChance(f)
		for _, m := range r.w.machines {
			if m.proc != nil {
				m.Cut()
				r.finally(between(chance, 0, f.For+1), func() { r.restart(m) })
			}
		}
	}},
	{name: "pause", what: "a process is stopped by a signal and resumes later", least: 10 * ms, most: 20 * sec, weight: 4, do: func(r *run, f Fault) {
		if m := r.victim(f); m != nil && m.proc != nil && !m.proc.paused {
			r.begin(f, "%s is paused", m.Name())
			p := m.proc
			p.pause()
			r.finally(f.For, func() {
				if m.proc == p {
					r.w.logf("%s wakes", m.Name())
					p.wake()
				}
			})
		}
	}},
	{name: "stop", what: "a process transfers its leaderships, ends, and is restarted", least: 0, most: 10 * sec, weight: 2, do: func(r *run, f Fault) {
		if m := r.victim(f); m != nil && m.proc != nil && !m.proc.paused {
			r.begin(f, "%s is told to stop", m.Name())
			r.stop(m, f.For)
		}
	}},
}

// stop lets a process transfer its leaderships, for three seconds at most, and then ends it.
func (r *run) stop(m *Machine, away time.Duration) {
	p := m.proc
	until := r.w.now + 3*sec
	var again func()
	again = func() {
		if m.proc != p {
			return
		}
		left := 0
		p.post(func() { left = p.core.HandOver() })
		if m.proc == p && (p.paused || left > 0 && r.w.now < until) { // a paused process ends after its resumption
			r.w.after(20*ms, again)
			return
		}
		if m.proc == p {
			m.ends(nil)
		}
		r.finally(away, func() { r.restart(m) })
	}
	again()
}

// diskFaults disturb disks.
var diskFaults = []kind{
	{name: "slow", what: "a disk takes up to half a second to sync", least: 100 * ms, most: 15 * sec, weight: 2, do: func(r *run, f Fault) {
		if m := r.victim(f); m != nil {
			usual := m.diskLatency
			m.diskLatency = usual + time.Duration(f.Size*f.Size*float64(sec)/2)
			r.begin(f, "the disk of %s takes up to %v", m.Name(), m.diskLatency.Round(ms))
			r.finally(f.For, func() { m.diskLatency = usualLatency })
		}
	}},
	{name: "failure", what: "a disk fails to sync: the process ends, and is restarted", least: 0, most: 10 * sec, weight: 1, do: func(r *run, f Fault) {
		if m := r.victim(f); m != nil && m.proc != nil {
			r.begin(f, "the disk of %s fails", m.Name())
			m.Memory().Fail(errInjected)
			r.finally(f.For+sec, func() {
				if p := m.proc; p != nil && m.Memory().Failed() {
					m.Kill() // the process wrote nothing, so it has not noticed the failure
				}
				r.restart(m)
			})
		}
	}},
	{name: "low", what: "several disks are nearly full for a while", least: sec, most: 20 * sec, weight: 2, named: true, do: lowDisks},
	{name: "full", what: "a disk is full for a while", least: sec, most: 15 * sec, weight: 1, do: func(r *run, f Fault) {
		if m := r.victim(f); m != nil {
			room := int64(f.Size * 20_000)
			r.begin(f, "the disk of %s has room for %d bytes more", m.Name(), room)
			m.Memory().SetCapacity(m.Memory().Bytes() + room)
			r.finally(f.For, func() {
				m.Memory().SetCapacity(0)
				r.restart(m)
			})
		}
	}},
}

var errInjected = errors.New("an injected failure")

// excused reports whether an injected fault explains a failed write.
func excused(err error) bool {
	return errors.Is(err, errInjected) || errors.Is(err, kv.ErrNoSpace)
}
