package pipeline

import (
	"sync"
	"time"
)

// FloorLife is how long a floor holds after it was asked for. `quord recover` sets a log back, which takes longer.
const FloorLife = time.Second

// Floors holds a floor for each tablet: the applied index in the latest answer of its leader to a look. All entries up to it are
// committed, and visible to every later read. Nothing else gives a floor: a follower may apply an entry before its leader, a client's
// token may hold any number, and the halves of a split tablet have different logs. An unknown floor is 0.
//
// A node has one Floors for all its plans. The zero value is ready for use, by any goroutine.
type Floors struct {
	mu sync.Mutex
	of map[uint32]floor // by tablet
}

type floor struct {
	index uint64
	asked time.Duration // before the request was sent
}

// at returns the index, or 0 if it is too old.
func (f floor) at(now time.Duration) uint64 {
	if now-f.asked > FloorLife {
		return 0
	}
	return f.index
}

// copy returns the floors of the tablets of some commands.
func (f *Floors) copy(commands []place) []floor {
	floors := make([]floor, len(commands))
	f.mu.Lock()
	defer f.mu.Unlock()
	for i, at := range commands {
		floors[i] = f.of[at.run.request.Tablet]
	}
	return floors
}

// note records the floors in the answers to some commands.
func (f *Floors) note(commands []place, floors []floor) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.of == nil {
		f.of = map[uint32]floor{}
	}
	for i, at := range commands {
		if t := at.run.request.Tablet; floors[i].asked >= f.of[t].asked {
			f.of[t] = floors[i]
		}
	}
}
