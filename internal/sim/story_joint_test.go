package sim

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// In the golden story of an interrupted change of replicas, the leader's power fails. Here the power of each
// participant fails: the leader, a follower that stays, the one that is removed, the new replica, and all at once. It
// fails at the beginning and at the end of each sync in turn, until the change ends earlier. Each time the change must finish, and all acknowledged
// writes must survive.
func TestAChangeIsCutForEach(t *testing.T) {
	for _, who := range short.First(1, []string{"leader", "who stays", "who goes", "who comes", "all"}) {
		t.Run(who, func(t *testing.T) {
			t.Parallel()
			var states []string // the leader's states at the power failures
			for sync := 1; ; sync++ {
				early, cut := cutChange(t, who, sync, false)
				if !cut {
					break
				}
				late, _ := cutChange(t, who, sync, true)
				for _, state := range []string{early, late} {
					if state != "" && !slices.Contains(states, state) {
						states = append(states, state)
					}
				}
				if sync == 100 {
					t.Fatal("the change does not end without 100 syncs")
				}
			}
			all := strings.Join(states, "; ")
			t.Logf("cut at: %s", all)
			for _, step := range []string{"learner", "incoming", "former"} {
				// A removed follower has nothing to sync once it is a former voter.
				if !strings.Contains(all, step) && (step != "former" || who != "who goes") {
					t.Errorf("the power never went while the leader knew of one %s", step)
				}
			}
		})
	}
}

// changing returns a story in which a tablet of three nodes has just got a replica on a fourth node, which will replace
// another one. It also returns the participants by role, and the tablet's number.
func changing(t *testing.T) (s *Story, who map[string]*Machine, number uint32) {
	t.Helper()
	s = &Story{}
	tell(t, s, "world nodes=3 seed=7", "n0 SET c value", "join", "changing c")
	number = s.numberOf("c")
	who = map[string]*Machine{"leader": s.w.Leader(number), "who comes": s.w.machines[3]}
	for _, m := range s.w.machines[:3] {
		if m != who["leader"] {
			who["who stays"], who["who goes"] = m, who["who stays"]
		}
	}
	return s, who, number
}

// tell runs commands of a story and returns the last result.
func tell(t *testing.T, s *Story, commands ...string) (last string) {
	t.Helper()
	for _, c := range commands {
		var err error
		if last, err = s.Do(c); err != nil {
			t.Fatalf("%s: %v", c, err)
		}
	}
	return last
}

// cutChange continues the change until the victim's given sync, and then cuts the victim's power. It returns the
// leader's last known state of the change; cut is false if the change ended before.
func cutChange(t *testing.T, who string, sync int, late bool) (state string, cut bool) {
	t.Helper()
	s, parts, number := changing(t)
	// The change of voters shows which follower is removed.
	goes := func(d *tablet.Descriptor, m *Machine) bool {
		r, ok := d.Find(m.dir.id)
		return !ok || !r.Role.Stays()
	}
	whole, same, _ := changing(t)
	tell(t, whole, "settle")
	if final := whole.w.Leader(number).proc.core.Replica(number).Descriptor(); goes(final, same["who stays"]) {
		parts["who stays"], parts["who goes"] = parts["who goes"], parts["who stays"]
	} else if !goes(final, same["who goes"]) {
		t.Fatal("none of the followers goes: another seed is wanted")
	}
	victim := parts[who]
	if who == "all" {
		victim = parts["leader"]
	}
	victim.cutIn, victim.cutLate = sync, late
	over := false
	if !s.w.Until(10*sec, func() bool {
		if !victim.Running() {
			return true
		}
		if l := s.w.Leader(number); l != nil {
			d := l.proc.core.Replica(number).Descriptor()
			state = s.roles(d)
			over = !d.Joint && !d.HasFormer() && len(d.Voters()) == 3 && len(d.Replicas) == 3 && goes(d, parts["who goes"])
		}
		return over
	}) {
		t.Fatalf("sync %d of %s: neither is the change over nor has its power gone: %s", sync, who, state)
	}
	if over {
		return "", false
	}
	fallen := []*Machine{victim}
	if who == "all" {
		for _, m := range s.w.Running() {
			m.Cut()
			fallen = append(fallen, m)
		}
	}
	tell(t, s, "run 2s")
	for _, m := range fallen {
		m.Start()
	}
	tell(t, s, "settle")
	for _, c := range []struct{ ask, want string }{{"tablet c", "3 voters"}, {"n0 GET c", "value"}, {"agree", "all replicas are equal"}} {
		if got := tell(t, s, c.ask); got != c.want {
			t.Errorf("power of %s at sync %d, %s: %s: %s", who, sync, state, c.ask, got)
		}
	}
	if v := s.w.Violations(); len(v) > 0 {
		t.Errorf("power of %s at sync %d, %s: %v", who, sync, state, v)
	}
	return state, true
}
