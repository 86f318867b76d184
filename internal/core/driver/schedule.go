package driver

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Schedule holds the choices for one sync.
type Schedule struct {
	// Delay is how long the sync waits for further writes. Turns go on meanwhile.
	Delay     time.Duration
	Place     Place
	Meanwhile Meanwhile
	// Pause is how long the host may wait after the sync's replies, so that the next writes of their clients share the next sync.
	Pause time.Duration
}

// Place tells the host where a sync runs.
type Place uint8

const (
	// OnLoop runs the sync on the worker's thread, when the worker has nothing more to do. That saves two changes of threads.
	OnLoop Place = iota
	// OnThread begins the sync at once, on another thread.
	OnThread
	// InQueue begins the sync at once in the kernel's queue, which saves the wake-up of a thread. Without such a queue it is OnThread.
	InQueue
)

var places = []string{"loop", "thread", "queue"}

// String returns the name of the place.
func (p Place) String() string { return places[p] }

// Meanwhile is the work of a node during a sync, apart from the entries that were committed before.
type Meanwhile uint8

const (
	// Messages lets the core take all input, and send the frames that do not depend on the disk.
	Messages Meanwhile = iota
	// Turns also runs further turns, whose writes wait for the next sync.
	Turns
	// Reads is like Messages, but holds back the writes of clients.
	Reads
	// Evaluation evaluates the entries of the sync itself, and then takes no input. It is Reads if the core cannot do that.
	Evaluation
)

var meanwhiles = []string{"messages", "turns", "reads", "evaluation"}

// String returns the name of the work.
func (m Meanwhile) String() string { return meanwhiles[m] }

// HoldsWrites reports whether the writes that arrive during the sync are held back.
func (m Meanwhile) HoldsWrites() bool { return m == Reads || m == Evaluation }

// Schedules returns each combination of a Place and a Meanwhile, for tests.
func Schedules() (all []Schedule) {
	for p := range places {
		for m := range meanwhiles {
			all = append(all, Schedule{Place: Place(p), Meanwhile: Meanwhile(m)})
		}
	}
	return all
}

// String returns the Place and the Meanwhile, such as "thread,turns".
func (s Schedule) String() string { return s.Place.String() + "," + s.Meanwhile.String() }

// Named returns the one of Schedules whose String is name.
func Named(name string) (Schedule, error) {
	all := Schedules()
	i := slices.IndexFunc(all, func(s Schedule) bool { return s.String() == name })
	if i < 0 {
		return Schedule{}, fmt.Errorf("%q is no schedule: want %s, a comma, and %s", name, strings.Join(places, "|"), strings.Join(meanwhiles, "|"))
	}
	return all[i], nil
}
