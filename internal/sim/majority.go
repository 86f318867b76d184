package sim

import (
	"time"

	"github.com/quorddb/quord/internal/replica/tablet"
)

// majorities records, for each group, whether a majority of its voters is up and whether it has a leader.
type majorities struct {
	w      *World
	groups []voters // as in watch.groups
	since  time.Duration
	until  time.Duration

	departed map[*Machine]time.Duration // when the node of a machine went down
	replaced []time.Duration            // times until a tablet replaced a voter whose node was down
}

// voters is the record of one group.
type voters struct {
	newest tablet.Descriptor
	dead   spells // no majority of voters is up
	idle   spells // a majority is up, but there is no leader
}

// spells adds up the periods during which a condition held.
type spells struct {
	n              int
	total, longest time.Duration
	present        time.Duration // length of the current period so far
}

const (
	// majorityEvery is the interval between two samples.
	majorityEvery = 100 * time.Millisecond
	// mostIdle bounds the time without a leader while a majority of a group's voters is up: the followers notice the
	// failure, the old lease expires, restarted voters may vote again, and some campaigns fail.
	mostIdle = 10 * time.Second
)

// Downtime reports how long groups had no majority or no leader.
type Downtime struct {
	// Dead is the share of the time, in percent, during which a group had no majority of its voters up. Spells counts
	// these periods, Longest is the longest one.
	Dead    float64
	Spells  int
	Longest time.Duration
	// Idle is the share during which a majority was up without a leader, IdleLongest the longest such period.
	Idle        float64
	IdleLongest time.Duration
}

func (j *majorities) init(w *World) {
	j.w = w
	j.groups = make([]voters, len(w.watch.groups))
	j.departed = map[*Machine]time.Duration{}
}

// watch samples the groups from now until the given time.
func (j *majorities) watch(until time.Duration) {
	j.since, j.until = j.w.now, until
	j.look()
}

func (j *majorities) look() {
	w := j.w
	for i := range j.groups {
		v, t := &j.groups[i], w.watch.number(i)
		led := false
		for _, m := range w.machines {
			if m.proc == nil {
				continue
			}
			g := m.proc.core.Replica(t)
			if g == nil || !g.Initialized() {
				continue
			}
			if d := g.Descriptor(); d.Epoch > v.newest.Epoch || len(v.newest.Replicas) == 0 {
				j.follows(&v.newest, d)
				v.newest = d.Clone()
			}
			led = led || g.Serving()
		}
		lives := v.newest.Majority(func(r tablet.Replica) bool {
			m := w.byID[r.Node]
			return m != nil && m.proc != nil && m.dir.id == r.Node
		})
		v.dead.add(!lives)
		v.idle.add(lives && !led)
		if v.idle.present > mostIdle {
			w.violate("%s has no leader for %v although a majority of its voters lives: %s", w.watch.name(i), v.idle.present, w.describe(&v.newest))
			return
		}
	}
	if next := w.now + majorityEvery; next < j.until {
		w.queue.add(next, j.look)
	}
}

// follows records the departed voters that a new descriptor has replaced.
func (j *majorities) follows(old, next *tablet.Descriptor) {
	for _, r := range old.Replicas {
		if _, stays := next.Replica(r.ID); stays || r.Role == tablet.Learner {
			continue
		}
		if at, away := j.departed[j.w.byID[r.Node]]; away {
			j.replaced = append(j.replaced, j.w.now-at)
		}
	}
}

func (s *spells) add(so bool) {
	if !so {
		s.present = 0
		return
	}
	if s.present == 0 {
		s.n++
	}
	s.present += majorityEvery
	s.total += majorityEvery
	s.longest = max(s.longest, s.present)
}

// result returns the sums up to the given time, for all tablets together and for the system group.
func (j *majorities) result(until time.Duration) (tablets, system Downtime) {
	last := len(j.groups) - 1
	j.until = until
	return j.sum(j.groups[:last]), j.sum(j.groups[last:])
}

func (j *majorities) sum(groups []voters) (u Downtime) {
	all := (j.until - j.since).Seconds() * float64(len(groups))
	for i := range groups {
		dead, idle := &groups[i].dead, &groups[i].idle
		u.Dead += 100 * dead.total.Seconds() / all
		u.Idle += 100 * idle.total.Seconds() / all
		u.Spells += dead.n
		u.Longest, u.IdleLongest = max(u.Longest, dead.longest), max(u.IdleLongest, idle.longest)
	}
	return u
}
