// Package heavy limits the heavy writes of a node: those that make each replica read or write more than 512 KiB.
//
// A command of 50 bytes (a COPY of a long value) can make every replica write 32 MiB, and all replicas apply entries
// in log order. So a leader admits only a few such heavy writes at a time and refuses the others as busy. The node that
// took a refused write from its client retries it until the request times out. A light write waits at most for the
// heavy writes that are already in the log.
//
// Concurrency: One goroutine uses a Writes.
package heavy

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

const (
	// lightWrite is how many bytes a write may cost each replica and still be proposed at once. The cost is an estimate
	// (see statemachine.LongValues).
	lightWrite = 512 << 10
	// maxHeavyBytes is how many bytes of heavy writes may be under way, over all tablets led here, before another one
	// is refused.
	maxHeavyBytes = 32 << 20
	// pausingWrite is the cost in bytes from which a pause follows the write. No heavy write is proposed during the
	// pause, which lasts as long as the write took. So short writes get half of the disk's time, however slow the disk
	// is.
	pausingWrite = 8 << 20
	// heavyWriteTimeout is how long a heavy write counts at most, even if its end is never reported.
	heavyWriteTimeout = 30 * time.Second
	// maxPause bounds the pause, so that waiting writes are proposed before they time out.
	maxPause = time.Second
	// BehindRate is how many bytes of heavy writes per second are proposed while the store is behind. They are not
	// refused altogether, because the store may stay behind for as long as others write.
	BehindRate = 8 << 20
	// longestBehind bounds the time between two heavy writes while the store is behind. It is shorter than the time
	// after which a request ends.
	longestBehind = 3 * time.Second
)

// Writes tracks the heavy writes that this node has proposed and that are not applied yet.
type Writes struct {
	Node *serving.Host
	// Long holds the sizes of long values, to estimate costs. The replicas of the node fill it.
	Long statemachine.LongValues
	// Behind reports whether the store is so far behind that long writes have to wait. It may be nil.
	Behind func() bool
	// Fits reports whether the node has memory now for writes with so many bytes of arguments. It may be nil.
	Fits func(bytes int) bool

	inFlight    map[writeKey]heavyWrite // heavy writes under way
	bytes       int                     // their total cost
	arguments   int                     // the bytes of their arguments
	pausedUntil time.Duration           // end of the pause; no heavy write is proposed before
	due         time.Duration           // when the next heavy write may be proposed while the store is behind
}

// writeKey identifies a write by its tablet and origin.
type writeKey struct {
	tablet uint32
	node   ident.NodeID
	boot   uint64
	number uint64
}

type heavyWrite struct {
	cost      int           // estimated bytes that each replica writes
	arguments int           // their bytes
	since     time.Duration // when it was proposed
}

// heavyWaiter wraps the waiter of a heavy write and ends its accounting.
type heavyWaiter struct {
	tablet.Waiter
	all *Writes
	key writeKey
}

// Ended implements tablet.Waiter.
func (w *heavyWaiter) Ended(o request.Outcome, replies [][]byte) {
	w.end()
	w.Waiter.Ended(o, replies)
}

// end removes the write from the accounting, and starts the pause after a very heavy one.
func (w *heavyWaiter) end() {
	b, now := w.all, w.all.Node.Now
	if h := b.inFlight[w.key]; h.cost >= pausingWrite {
		b.pausedUntil = now + min(now-h.since, maxPause)
	}
	b.end(w.key)
}

// Propose proposes a write to a tablet that this node leads. It returns request.HeavyWrites if the write is heavy and the
// budget of heavy writes is used up, or if the node has no memory for the copies of its arguments.
func (b *Writes) Propose(g *tablet.Group, r *tablet.Request, full tablet.Fullness) request.Outcome {
	weight := b.Long.Weight(r.Commands, g.Format())
	if weight <= lightWrite && len(b.inFlight) == 0 {
		return g.Write(b.Node.Now, r, full)
	}
	name := writeKey{g.Tablet(), r.ID.Node, r.ID.Boot, r.ID.Number}
	_, again := b.inFlight[name]
	if weight <= lightWrite && !again {
		return g.Write(b.Node.Now, r, full)
	}
	if !again && (b.full(b.Node.Now) || b.Node.Now < b.due && b.Behind != nil && b.Behind()) {
		return request.HeavyWrites
	}
	if !again {
		arguments := argumentBytes(r.Commands)
		copied := r.Commands[0].Attempt != 0 // an import or a restore would fail as a whole
		if arguments > lightWrite && !copied && b.Fits != nil && !b.Fits(b.arguments+arguments) {
			return request.HeavyWrites
		}
		b.begin(name, heavyWrite{weight, arguments, b.Node.Now})
	}
	r.Waiter = &heavyWaiter{r.Waiter, b, name}
	o := g.Write(b.Node.Now, r, full)
	if o != request.Accepted && !again {
		b.end(name)
	}
	return o
}

func argumentBytes(commands []request.Command) (n int) {
	for i := range commands {
		for _, arg := range commands[i].Args {
			n += len(arg)
		}
	}
	return n
}

// Burdened reports whether a heavy write is under way.
func (b *Writes) Burdened() bool { return len(b.inFlight) > 0 }

// full reports whether a further heavy write has to be refused.
func (b *Writes) full(now time.Duration) bool {
	if now < b.pausedUntil {
		return true
	}
	if b.bytes < maxHeavyBytes {
		return false
	}
	for name, w := range b.inFlight {
		if now-w.since > heavyWriteTimeout {
			b.end(name)
		}
	}
	return b.bytes >= maxHeavyBytes
}

func (b *Writes) begin(name writeKey, w heavyWrite) {
	if b.inFlight == nil {
		b.inFlight = map[writeKey]heavyWrite{}
	}
	b.inFlight[name] = w
	b.due = w.since + min(time.Duration(w.cost)*time.Second/BehindRate, longestBehind)
	b.bytes += w.cost
	b.arguments += w.arguments
}

func (b *Writes) end(name writeKey) {
	b.bytes -= b.inFlight[name].cost
	b.arguments -= b.inFlight[name].arguments
	delete(b.inFlight, name)
}
