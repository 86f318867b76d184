package promotion

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

var worlds = flag.Int("worlds", 0, "the number of seeds for TestAStandbyUnderFaults")

// stray is a write that no follower has sent. It has keys of its own, so the keys at the end tell whether it was applied.
type stray struct {
	*sim.Pipeline
	keys []string
	// forbidden tells why the cluster must not have it, or is empty.
	forbidden string
	// toStandby tells that the cluster was a standby when a client sent it.
	toStandby bool
}

func (s *stray) answers(word string) bool {
	return s.Replies != nil && strings.HasPrefix(s.Replies[0], word)
}

// storm is a world in which nodes and programs fail, while other clients write.
type storm struct {
	*world
	standby   bool // a follower has passed Become
	imports   []uint32
	strays    []*stray
	discard   Discard
	follower  *program
	promotion *program
	all       []*program
}

// every calls fn at random intervals while the world is restless.
func (w *storm) every(most time.Duration, fn func()) {
	w.spawn(nil, func() {
		for ; w.restless; w.wait(w.after(w.upTo(most))) {
			fn()
		}
	})
}

func (w *storm) disturbNodes() {
	switch n, tablet := w.anyNode(), w.anyTablet(); {
	case w.mend != nil:
		w.heal()
	case w.rng.IntN(4) == 0 && n.Core().Slots().Len() < 8:
		n.Do(func(c *core.Core) { c.Split(tablet, false, func(admin.Split, error) {}) })
	default:
		w.fail(n, w.anyFault())
	}
}

func (w *storm) disturbPrograms() {
	w.all = slices.DeleteFunc(w.all, (*program).ended)
	if len(w.all) == 0 {
		return
	}
	switch p := w.all[w.rng.IntN(len(w.all))]; w.rng.IntN(5) {
	case 0:
		p.kill()
	case 1:
		p.interrupted = true
	case 2:
		p.stall(w.upTo(20 * time.Second))
	case 3: // at a step that matters, and a supervisor takes it for dead
		p.before = func(string) {
			p.before = nil
			p.stall(w.upTo(20 * time.Second))
			w.startFollower()
		}
	default:
		w.startFollower()
	}
}

// startFollower repeats the follower's command line. Until one has succeeded, the user gives the next number of --discard-writes.
func (w *storm) startFollower() {
	if !w.standby {
		w.discard++
	}
	w.follower = w.follow(w.anyNode(), w.discard)
	w.all = append(w.all, w.follower)
}

func (w *storm) supervise() {
	w.standby = w.standby || w.follower.became
	if w.follower.dead {
		w.startFollower()
	}
}

func (w *storm) tryPromotion() {
	if w.promotion == nil || w.promotion.dead || w.rng.IntN(10) == 0 {
		w.promotion = w.promote(w.anyNode(), [][]string{nil, {"SOURCE"}, {"SOURCE"}, {"--force"}}[w.rng.IntN(4)]...)
		w.all = append(w.all, w.promotion)
	}
}

// beginImport begins an attempt of a copy that has started before the cluster became a standby.
func (w *storm) beginImport() {
	n, job := w.anyNode(), "any job"
	s := &session{w.world, n, n.Core(), role.Role(0).Mark()}
	if w.rng.IntN(2) == 0 { // of an earlier release
		s.attempt, job = 0, "import archive:1 into -1"
	}
	w.spawn(s, func() {
		if attempt, err := s.begin(job); err == nil {
			w.imports = append(w.imports, attempt)
		}
	})
}

// write sends a write of a client, of an import, or of an attempt that a stalled node has kept.
func (w *storm) write() {
	a, b, cart := fmt.Sprint("a:", len(w.strays)), fmt.Sprint("b:", len(w.strays)), fmt.Sprint(carts.Prefix, len(w.strays))
	s, words, attempt := &stray{keys: []string{a}, toStandby: w.standby}, []string{"SET", a, "1"}, uint32(0)
	switch kind := w.rng.IntN(8); {
	case kind == 0:
		s.keys, words = []string{a, b}, []string{"MSET", a, "1", b, "1"}
	case kind == 1:
		s.keys[0], words[1] = cart, cart
	case kind == 2:
		words = []string{"EVAL", "return redis.call('SET', KEYS[1], 1)", "1", a}
	case kind == 3:
		attempt = role.Role(0).Mark()
	case kind == 4 && len(w.imports) > 0:
		attempt = w.imports[len(w.imports)-1]
	case kind == 5 && w.finished():
		attempt = w.attempts[len(w.attempts)-1-w.rng.IntN(min(len(w.attempts), 3))]
	}
	if attempt != 0 && w.standby {
		s.forbidden = "a copy has written it after the last copy of the follower, or beside that"
	}
	s.Pipeline = w.anyNode().PlanAttempt(attempt, [][]string{words})
	s.Send()
	w.strays = append(w.strays, s)
	w.spawn(nil, func() {
		w.wait(s.Over)
		if s.answers("-READONLY") || s.answers("+OK") && s.toStandby && !w.promoting {
			s.forbidden = cmp.Or(s.forbidden, "a client has written it to the standby")
		}
	})
}

// finished reports whether a program has seen all tablets promoted.
func (w *storm) finished() bool {
	return slices.ContainsFunc(w.reports, func(r Result) bool { return r.Promoted })
}

func (w *storm) checkStrays() {
	refused, taken := 0, 0
	for _, s := range w.strays {
		for _, key := range s.keys {
			switch present := w.read(key) != 0; {
			case present && s.forbidden != "":
				w.t.Errorf("the key %s: %s", key, s.forbidden)
			case !present && s.answers("+OK") && !strings.HasPrefix(key, carts.Prefix): // a hint may be rejected
				w.t.Errorf("the key %s is lost", key)
			case present && s.toStandby:
				taken++
			case s.answers("-READONLY"):
				refused++
			}
		}
	}
	if refused == 0 || taken == 0 {
		w.t.Errorf("%d writes were refused, and %d have succeeded after the promotion", refused, taken)
	}
}

// calm ends all faults, and waits for the commands that they have held up.
func (w *storm) calm() {
	w.restless = false
	for _, p := range w.all {
		p.before, p.resumeAt = nil, 0
	}
	w.run(time.Second)
	w.settle()
	w.run(2 * replyTimeout)
}

// When this test fails, a stray write at a standby survives into production, a follower undoes writes, a promotion reports keys that the
// cluster lacks, or only --force gets the user out.
func TestAStandbyUnderFaults(t *testing.T) {
	mixed := false
	for seed := 0; seed < cmp.Or(*worlds, short.Choose(8, 1)) || !mixed && seed < 20; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &storm{world: newWorld(t, uint64(seed), 4)}
			if !w.MakeWritable(carts) {
				t.Fatal("the carts are not always writable")
			}
			w.restless = true
			w.every(5*time.Second, w.disturbNodes)
			w.every(4*time.Second, w.beginImport)
			w.every(400*time.Millisecond, w.write)
			w.startFollower()
			w.every(2*time.Second, w.supervise)
			w.until(5*time.Minute, "a standby", func() bool { return w.standby && w.recorded.Period == w.highest.Period() })
			w.every(10*time.Second, w.disturbPrograms)
			w.run(w.upTo(40 * time.Second))
			w.every(4*time.Second, w.tryPromotion)
			enough := w.after(w.upTo(2 * time.Minute))
			w.until(time.Hour, "the end of the faults", func() bool { return enough() || w.highest.IsPromoted() })
			final, keys := w.highest.IsPromoted(), w.copies()
			w.run(w.upTo(5 * time.Second))

			w.calm()
			w.until(2*time.Minute, "the end of the promotions", func() bool {
				return !slices.ContainsFunc(w.all, func(p *program) bool { return !p.dead && strings.HasPrefix(p.name, "promotion") })
			})
			if w.highest.IsPromoted() {
				w.wantSuccess(w.promote(w.anyNode()))
			} else {
				w.wantPromotion(w.anyNode(), "SOURCE")
			}
			w.startFollower()
			for range 40 {
				w.beginImport()
				w.write()
				w.run(50 * time.Millisecond)
			}
			w.until(time.Minute, "the end of all programs and hints", func() bool {
				return len(w.tasks) == 0 && !slices.ContainsFunc(w.nodes, func(n *sim.Machine) bool { return n.Core().Hints().Held() > 0 })
			})
			if now := w.copies(); final && now != keys {
				t.Errorf("the keys have changed from %v to %v after the last copy", keys, now)
			}
			w.checkReports()
			w.checkStrays()
			mixed = mixed || w.mixed
		})
	}
	if !mixed {
		t.Error("no useful run: no promotion has reached only some tablets")
	}
}
