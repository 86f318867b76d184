package sim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/zeebo/xxh3"
)

// A world has no common random generator. Each link, machine, client and fault has its own, one for each purpose, and
// the seed and a name determine it. So a change that sends one more frame on a link leaves the other links, the disks,
// the clients and the faults with the numbers that they drew before, and most of a world stays as it was.

// generator returns a new random generator that depends only on the seed and on the name.
func (w *World) generator(name string, args ...any) *rand.Rand {
	return rand.New(rand.NewPCG(w.cfg.Seed, xxh3.HashString(fmt.Sprintf(name, args...))))
}

// faultChance returns the generator for the details of one fault. It does not depend on the fault's place in the plan,
// so the fault has the same details after Shrink has removed others.
func (w *World) faultChance(f Fault) *rand.Rand {
	return w.generator("fault %s %d", f.Kind, f.Pick)
}

// machineChance holds the generators of a machine. They outlive its processes.
type machineChance struct {
	starts     *rand.Rand // the boot number and the seed of each process
	dials      *rand.Rand // the intervals at which a process looks for missing connections
	messages   *rand.Rand // the time until subscribers get a published message
	syncs      *rand.Rand // the duration of each sync
	pace       *rand.Rand // the turns before and during a sync
	power      *rand.Rand // the writes that survive a power cut
	damage     *rand.Rand // the bits that flip on the disk
	background *rand.Rand // the time that other goroutines take
}

func (w *World) newMachineChance(index int) machineChance {
	of := func(purpose string) *rand.Rand { return w.generator("%s of machine %d", purpose, index) }
	return machineChance{
		starts: of("starts"), dials: of("dials"), messages: of("messages"),
		syncs: of("syncs"), pace: of("pace"), power: of("power"), damage: of("damage"), background: of("background"),
	}
}

// linkChance holds the generators of one direction between two machines. They outlive its connections.
type linkChance struct {
	latency *rand.Rand // the usual delay of each frame
	faults  *rand.Rand // the frames that a fault loses, repeats, reorders or slows down
	closes  *rand.Rand // the time until the receiver notices the end of a connection
}

// chance returns the generators of the direction from one machine to another.
func (n *network) chance(from, to *Machine) *linkChance {
	d := direction{from.index, to.index}
	c := n.chances[d]
	if c == nil {
		of := func(purpose string) *rand.Rand { return n.w.generator("%s from %d to %d", purpose, d.from, d.to) }
		c = &linkChance{latency: of("latency"), faults: of("faults"), closes: of("closes")}
		n.chances[d] = c
	}
	return c
}

// between returns a random duration in [lo, hi), or lo if the range is empty.
func between(r *rand.Rand, lo, hi time.Duration) time.Duration {
	if hi <= lo {
		return lo
	}
	return lo + time.Duration(r.Int64N(int64(hi-lo)))
}
