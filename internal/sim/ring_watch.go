package sim

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// ringWatch checks Zave's invariant on the ring while her operating assumption holds: nodes fail one at a time, so that
// every token keeps a live successor on another machine, and enough principals remain. The assumption also excludes
// that a live node is taken for dead. Cuts, losses and pauses can cause that, even some time after they end, because a
// late reply counts as missing. After such a disturbance the checks pause until the ring is whole again.
type ringWatch struct {
	w       *World
	assumed bool
	checks  int           // number of successful checks
	trouble time.Duration // when a live node could last be taken for dead
	death   time.Duration // when a process last ended, or a node last changed its tokens
	settled bool          // in a far world: the successor lists were complete at the last check
	places  map[*Process]ring.ID
}

// ringEvery is the interval between two checks; the end of a process causes one too.
const ringEvery = 250 * time.Millisecond

func (j *ringWatch) init(w *World) {
	j.w, j.places = w, map[*Process]ring.ID{}
	var again func()
	again = func() {
		j.look()
		w.after(ringEvery, again)
	}
	if !w.cfg.Unchecked {
		w.after(ringEvery, again)
	}
}

// disturbed records that a live node may be taken for dead.
func (j *ringWatch) disturbed() { j.assumed, j.trouble = false, j.w.now }

// died checks the ring after the end of a process. If the remaining ring violates the assumption, several failures have
// coincided, and the checks pause. A single failure must never break the ring.
func (j *ringWatch) died() {
	if j.w.cfg.Unchecked {
		return
	}
	j.moved()
	alone := j.w.now >= j.death+repairTime && (j.w.cfg.Paths == nil || j.settled)
	j.death = j.w.now
	if !j.assumed {
		return
	}
	if j.mostOutside() {
		j.assumed = false
	} else if why := j.broken(); why != "" {
		j.assumed = false
		if alone {
			j.w.violate("the ring: one death breaks it: %s%s", why, j.skipping())
		}
	}
}

// repairTime is the time after a failure, or an apparent one, until all successor lists are complete again: some rounds
// of stabilization.
const repairTime = 5 * time.Second

// listsComplete reports whether each successor list holds the next r members or more, and no other token. Between far nodes that takes much
// longer than repairTime: a new entry moves back by one token in each round trip.
func (j *ringWatch) listsComplete() bool {
	members, chains := j.chains()
	for _, c := range chains {
		if len(c.List) < min(ringSuccessors, len(members)-1) {
			return false
		}
		head, _ := ring.Search(members, c.Head.ID)
		for i, t := range c.List {
			if t != members[(head+1+i)%len(members)] {
				return false
			}
		}
	}
	return true
}

// mostOutside reports whether most nodes are outside the ring. Such nodes may create a new ring together (ring.Revive),
// so that two rings exist for a while.
func (j *ringWatch) mostOutside() bool {
	inside, all := 0, 0
	for _, m := range j.w.machines {
		if m.retired {
			continue
		}
		all++
		if m.proc != nil && inRing(m.proc) {
			inside++
		}
	}
	return 2*inside <= all
}

// inRing reports whether all tokens of a process are in the ring.
func inRing(p *Process) bool {
	s, ok := p.core.Membership().RingState()
	return ok && !slices.ContainsFunc(s.Tokens, func(t ring.TokenState) bool { return t.Phase != ring.Member })
}

// moved notices nodes that have changed their tokens: the old tokens vanish at once, as in a failure.
func (j *ringWatch) moved() {
	for _, m := range j.w.machines {
		if m.proc == nil {
			continue
		}
		if s, ok := m.proc.core.Membership().RingState(); ok {
			if old, seen := j.places[m.proc]; seen && old != s.Tokens[0].ID {
				j.death = j.w.now
			}
			j.places[m.proc] = s.Tokens[0].ID
		}
	}
}

func (j *ringWatch) look() {
	j.moved()
	paused := func(m *Machine) bool { return m.proc != nil && m.proc.paused }
	if j.w.network.troubled() || j.mostOutside() || slices.ContainsFunc(j.w.machines, paused) {
		j.disturbed()
	}
	j.settled = j.w.cfg.Paths != nil && j.listsComplete()
	if j.assumed {
		if why := j.broken(); why != "" {
			j.w.violate("the ring: %s%s", why, j.skipping())
		}
		j.checks++
		return
	}
	members, _ := j.chains()
	j.assumed = j.w.now >= j.trouble+repairTime && len(members) > 0 && j.broken() == "" && j.w.ringApart(members) == ""
}

// chains returns the tokens in the ring, in order, and the successor list of each.
func (j *ringWatch) chains() (members []ring.Token, chains []ring.Chain) {
	for _, m := range j.w.machines {
		if m.proc == nil {
			continue
		}
		s, ok := m.proc.core.Membership().RingState()
		if !ok {
			continue
		}
		for _, t := range s.Tokens {
			if t.Phase == ring.Member {
				head := ring.Token{ID: t.ID, Node: m.dir.id}
				members = append(members, head)
				chains = append(chains, ring.Chain{Head: head, List: t.Successors})
			}
		}
	}
	placement.Sort(members)
	return members, chains
}

func (j *ringWatch) broken() string {
	members, chains := j.chains()
	if why := ring.Violation(ringSuccessors, members, chains); why != "" {
		return why
	}
	return ring.Shape(members, chains)
}

// skipping describes the token whose successor list skips most members.
func (j *ringWatch) skipping() string {
	members, chains := j.chains()
	most, worst := 0, ring.Chain{}
	for _, c := range chains {
		if n := len(members) - len(ring.Principals(members, []ring.Chain{c})); n > most {
			most, worst = n, c
		}
	}
	if most == 0 {
		return ""
	}
	text := "; the list of " + j.w.tokenName(worst.Head) + " skips " + plural(most, "member") + ":"
	for _, t := range worst.List {
		text += " " + j.w.tokenName(t)
	}
	return text
}

func (w *World) tokenName(t ring.Token) string { return w.nameOf(t.Node) + "/" + t.ID.Short() }
