package promotion

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/sim"
)

// world is a simulated cluster with the programs around it. Each program and each of its commands is a task.
type world struct {
	*sim.World
	t     *testing.T
	rng   *rand.Rand
	nodes []*sim.Machine
	tasks []*task
	now   *task // the one that runs
	log   strings.Builder

	restless bool   // commands are held up, and changes of the role are interrupted
	mend     func() // ends the fault of a node; nil without one
	frozenAt int64  // the end of an archive that does not grow, or 0
	programs int

	// These are the facts that the commands have shown so far.
	attempts  []uint32
	highest   role.Role
	mixed     bool // the tablets have had different roles
	promoting bool // a promotion was sent
	reports   []Result
	recorded  admin.Standby // the latest record, from the revision of the registry
	revision  uint64
}

var carts = slot.Keyspace{Prefix: "cart:"}

func newWorld(t *testing.T, seed uint64, nodes int) *world {
	w := &world{World: sim.New(sim.Config{Seed: seed, Tablets: 2, ReplaceAfter: time.Hour}), t: t, rng: rand.New(rand.NewPCG(seed, 1))}
	w.nodes = []*sim.Machine{w.Found()}
	for len(w.nodes) < nodes {
		n := w.Add()
		n.Join(w.nodes...)
		w.nodes = append(w.nodes, n)
	}
	t.Cleanup(func() {
		for _, task := range w.tasks {
			task.stop()
		}
		w.Close()
		if t.Failed() {
			t.Log("\n", &w.log)
		}
	})
	w.settle()
	return w
}

func (w *world) settle() {
	w.heal()
	for end := w.Now() + 2*time.Minute; w.Unsettled() != ""; w.run(100 * time.Millisecond) {
		if w.Now() > end {
			w.t.Fatal(w.Unsettled())
		}
	}
}

func (w *world) logf(format string, args ...any) {
	fmt.Fprintf(&w.log, "%8.3f %s\n", w.Now().Seconds(), fmt.Sprintf(format, args...))
}

// life tells whether the tasks of a process may run.
type life interface {
	ended() bool
	stalls() bool
}

// task is a coroutine.
type task struct {
	life  life // nil for a task of the test itself
	ready func() bool
	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool
	over  bool
}

// killed unwinds a task whose process has ended.
type killed struct{}

func (w *world) spawn(l life, fn func()) *task {
	t := &task{life: l, ready: func() bool { return true }}
	t.next, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if cause := recover(); cause != nil && cause != (killed{}) {
				panic(cause)
			}
		}()
		t.yield = yield
		fn()
	})
	stop := t.stop
	t.stop = func() {
		t.over, w.now = true, t
		stop()
	}
	w.tasks = append(w.tasks, t)
	return t
}

// wait suspends the running task until a condition holds.
func (w *world) wait(ready func() bool) {
	w.now.ready = ready
	if !w.now.yield(struct{}{}) {
		panic(killed{})
	}
}

func (w *world) after(d time.Duration) func() bool {
	end := w.Now() + d
	return func() bool { return w.Now() >= end }
}

func (w *world) upTo(d time.Duration) time.Duration { return time.Duration(w.rng.Int64N(int64(d))) }

// step runs each task that is ready, and lets a few milliseconds pass.
func (w *world) step() {
	for i := 0; i < len(w.tasks); i++ {
		switch t := w.tasks[i]; {
		case t.life != nil && t.life.ended():
			t.stop()
		case (t.life == nil || !t.life.stalls()) && t.ready():
			w.now = t
			_, waits := t.next()
			t.over = !waits
		}
	}
	w.tasks = slices.DeleteFunc(w.tasks, func(t *task) bool { return t.over })
	w.Run(w.upTo(10 * time.Millisecond))
	w.watchRecord()
	if v := w.Violations(); len(v) > 0 {
		w.t.Fatal(v[0])
	}
}

// watchRecord demands that the record neither goes back, nor returns to an earlier follower.
func (w *world) watchRecord() {
	for _, n := range w.Running() {
		r := n.Core().Membership().Registry()
		if r == nil || r.Revision() <= w.revision {
			continue
		}
		w.revision = r.Revision()
		now := admin.BackupsOf(r.Parameters()).Standby
		if now == nil {
			continue
		}
		if was := w.recorded; now.Period == was.Period && (now.Latest() < was.Latest() || now.StartedMillis < was.StartedMillis) {
			w.t.Fatalf("the record goes back from %+v to %+v", was, *now)
		}
		w.recorded = *now
	}
}

func (w *world) until(limit time.Duration, what string, holds func() bool) {
	w.t.Helper()
	for late := w.after(limit); !holds(); w.step() {
		if late() {
			w.t.Fatalf("no progress: want %s within %v", what, limit)
		}
	}
}

func (w *world) run(d time.Duration) { w.until(d, "the time to pass", w.after(d)) }

func (w *world) anyNode() *sim.Machine {
	running := slices.DeleteFunc(w.Running(), func(n *sim.Machine) bool { return n.Core().Slots() == nil })
	return running[w.rng.IntN(len(running))]
}

func (w *world) anyTablet() uint32 {
	slots := w.anyNode().Core().Slots()
	return slots.At(w.rng.IntN(slots.Len())).Tablet()
}

var nodeFaults = []string{"killed", "stalled", "cut off"}

func (w *world) anyFault() string { return nodeFaults[w.rng.IntN(len(nodeFaults))] }

// fail ends the present fault of a node, and begins another one. n may be nil.
func (w *world) fail(n *sim.Machine, fault string) {
	if w.heal(); n == nil {
		return
	}
	w.logf("%s is %s", n.Name(), fault)
	switch fault {
	case "killed":
		n.Kill()
		w.mend = n.Start
	case "stalled":
		w.mend = n.Pause()
	default:
		w.Split(n)
		w.mend = w.Heal
	}
}

func (w *world) heal() {
	if w.mend != nil {
		w.logf("the node is back")
		w.mend()
		w.mend = nil
	}
}
