package core_test

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/allkeys"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/fencing"
	"github.com/quorddb/quord/internal/sim"
)

// restlessWorld lets a test send commands on many tablets one after the other. While the test waits, tablets are split, and their leaders
// die, stall or are cut off.
type restlessWorld struct {
	*world
	calm   bool   // no further fault begins
	mend   func() // ends the present fault; nil without one
	mendAt time.Duration
}

// The faults of a node.
const (
	killed = iota
	stalled
	cutOff
)

// anyNode returns a running node.
func (w *restlessWorld) anyNode() *sim.Machine {
	running := slices.DeleteFunc(w.Running(), func(n *sim.Machine) bool { return n.Core().Slots() == nil })
	return running[w.rng.IntN(len(running))]
}

func (w *restlessWorld) anyTablet() uint32 {
	slots := w.anyNode().Core().Slots()
	return slots.At(w.rng.IntN(slots.Len())).Tablet()
}

// fail ends the present fault, and begins another one for a while. n may be nil.
func (w *restlessWorld) fail(n *sim.Machine, fault int) {
	if w.heal(); n == nil || !n.Running() {
		return
	}
	switch w.mendAt = w.Now() + time.Duration(500+w.rng.IntN(5000))*time.Millisecond; fault {
	case killed:
		n.Kill()
		w.mend = n.Start
	case stalled:
		w.mend = n.Pause()
	case cutOff:
		w.Split(n)
		w.mend = w.Heal
	}
}

func (w *restlessWorld) failLeader() { w.fail(w.Leader(w.anyTablet()), w.rng.IntN(cutOff+1)) }

func (w *restlessWorld) heal() {
	if w.mend != nil {
		w.mend()
		w.mend = nil
	}
}

// outlastRequests waits without faults until no request can be applied any more.
func (w *restlessWorld) outlastRequests() {
	w.heal()
	w.run(10 * time.Second)
}

func (w *restlessWorld) splitAny() {
	if t := w.anyTablet(); w.anyNode().Core().Slots().Len() < 12 {
		w.anyNode().Do(func(c *core.Core) { c.Split(t, false, func(admin.Split, error) {}) })
	}
}

// step lets about 10 ms pass.
func (w *restlessWorld) step() {
	switch n := w.rng.IntN(200); {
	case w.mend != nil && w.Now() >= w.mendAt:
		w.heal()
	case n < 6 && w.mend == nil && !w.calm:
		w.failLeader()
	case n == 6:
		w.splitAny()
	}
	w.run(time.Duration(w.rng.IntN(20)) * time.Millisecond)
	if w.Now() > 10*time.Minute {
		w.t.Fatalf("the test makes no progress:\n%s", w.Standing())
	}
}

func (w *restlessWorld) steps(n int) {
	for range n {
		w.step()
	}
}

func (w *restlessWorld) await(over func() bool) {
	for !over() {
		w.step()
	}
}

// try executes a command through any node, and reports whether it has succeeded.
func (w *restlessWorld) try(attempt uint32, command func(*fanout.Client) error) bool {
	c := w.anyNode().Execute(attempt, command)
	w.await(c.Over)
	return c.Reply() == "+OK\r\n"
}

func (w *restlessWorld) repeat(command func(*fanout.Client) error) {
	for !w.try(0, command) {
		w.step()
	}
}

// beginning returns the command that begins an attempt, and stores it after a success.
func beginning(job string, attempt *uint32) func(*fanout.Client) error {
	return func(c *fanout.Client) error {
		begun, err := fencing.BeginAttempt(c, []byte(job))
		if err == nil {
			*attempt = begun
		}
		return err
	}
}

// keysOf returns the sorted keys of a database.
func (w *restlessWorld) keysOf(database uint8) (keys []string) {
	w.repeat(func(c *fanout.Client) error {
		c.Database, keys = database, nil
		list, err := allkeys.Keys(c, []byte("*"), 1<<20)
		for rest := list.Bulks; err == nil && len(rest) > 0; {
			var key []byte
			key, rest, err = resp.BulkAt(rest)
			keys = append(keys, string(key))
		}
		return err
	})
	return slices.Sorted(slices.Values(keys))
}
