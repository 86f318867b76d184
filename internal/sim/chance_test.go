package sim

import (
	"reflect"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/core/driver"
)

// fate is what chance has decided in a world.
type fate struct {
	Frames map[direction][]time.Duration // the delay of each frame that was not lost
	Closes []time.Duration               // the time until a machine notices the silence of another
	Boots  []uint64
	Clocks []clocks
}

// fateOf sends frames on all links between three machines, over a lossy and slow network. It calls also before each
// round. The machines run no nodes, so that one frame never causes another.
func fateOf(also func(w *World, send func(from, to *Machine))) fate {
	w := New(Config{Seed: 1, Quiet: true})
	n := &w.network
	n.loss, n.twice, n.swap, n.slow = 0.2, 0.2, 0.2, ms
	for range 3 {
		m := w.Add()
		m.proc = &Process{m: m, w: w, driver: new(driver.Driver)}
	}
	f := fate{Frames: map[direction][]time.Duration{}}
	send := func(from, to *Machine) {
		n.connect(from.proc, to.proc)
		n.send(from.proc, to.dir.id, []byte("frame"))
		d := direction{from.index, to.index}
		for e, ok := w.queue.next(time.Hour); ok; e, ok = w.queue.next(time.Hour) {
			f.Frames[d] = append(f.Frames[d], e.at)
		}
	}
	three := w.machines
	for range 50 {
		also(w, send)
		for _, from := range three {
			for _, to := range three {
				if from != to {
					send(from, to)
					f.Closes = append(f.Closes, n.silenceDelay(from, to))
				}
			}
			f.Boots = append(f.Boots, from.config(1).Seed)
		}
	}
	for _, m := range three {
		f.Clocks = append(f.Clocks, m.clocks)
	}
	return f
}

// More frames in one direction of one link, and more machines, leave all other links and machines with their fate.
// Otherwise any change of the product would turn each world into an unrelated one.
func TestOneBusyLinkLeavesTheOthersAlone(t *testing.T) {
	quiet := fateOf(func(*World, func(from, to *Machine)) {})
	busy := fateOf(func(w *World, send func(from, to *Machine)) {
		send(w.machines[0], w.machines[1])
		w.Add().config(1)
	})
	changed := direction{0, 1}
	if len(busy.Frames[changed]) <= len(quiet.Frames[changed]) {
		t.Fatal("the busy link has carried no more frames")
	}
	if reflect.DeepEqual(quiet.Frames[direction{0, 2}], quiet.Frames[direction{2, 0}]) {
		t.Error("two directions have the same delays")
	}
	delete(quiet.Frames, changed)
	delete(busy.Frames, changed)
	if len(quiet.Frames) != 5 || !reflect.DeepEqual(quiet, busy) {
		t.Errorf("without the additional frames:\n%v\nwith them:\n%v", quiet, busy)
	}
}

// More clients change neither the plan of faults nor the commands of the first client.
func TestMoreClientsLeaveFaultsAndCommandsAlone(t *testing.T) {
	type command struct {
		verb verb
		ttl  time.Duration
	}
	world := func(clients int) (plan []Fault, commands []command) {
		opts := Options{Config: Config{Seed: 1, Tablets: 4, Quiet: true}, Nodes: 3, Clients: clients, Length: 5 * sec, Mix: newMix(t, "slow,duplicate")}.withDefaults()
		r := prepare(opts)
		if err := r.createCluster(t.Context()); err != nil {
			t.Fatal(err)
		}
		l := r.w.newLoad(clients, opts.Think, keysInUse, 0)
		l.noted = func(o *op, _ *Call) {
			if o.client == 0 {
				commands = append(commands, command{o.verb, o.ttl})
			}
		}
		if !r.w.Until(time.Minute, func() bool { return len(commands) >= 30 }) {
			t.Fatalf("the first client has sent %d commands: %v", len(commands), r.w.violations)
		}
		return Draw(opts), commands
	}
	plan, commands := world(1)
	morePlan, moreCommands := world(4)
	if len(plan) == 0 || !reflect.DeepEqual(plan, morePlan) {
		t.Errorf("the plan %v becomes %v", plan, morePlan)
	}
	if !reflect.DeepEqual(commands, moreCommands) {
		t.Errorf("the commands %v become %v", commands, moreCommands)
	}
}
