package sim

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
)

// Config configures a world. The zero value of a field means its default.
type Config struct {
	// Seed determines all random choices.
	Seed uint64
	// Tablets and Replicas are settings of the cluster: a power of two, default 16; and 1 to 7, default 3.
	Tablets, Replicas int
	// Format is the format with which the cluster begins. Default: the newest one.
	Format uint32
	// Unequal gives the tablets different sizes, as after splits.
	Unequal bool
	// SplitAt is the size in bytes at which leaders split their tablets. They also do so while there are fewer than two for
	// each node. Default 0: only operators split tablets.
	SplitAt int64
	// BulkBytes is that of core.Config. In a Run with an odd seed the default is 1, so that all snapshots with keys come in bulk.
	BulkBytes int64
	// Lanes is the number of lanes in which a node applies entries. Default 4.
	Lanes int
	// ReplaceAfter is the grace period before a silent node's replicas are copied to other nodes. Default 20s.
	ReplaceAfter time.Duration
	// Tokens is the number of tokens of a node. Default placement.MinTokens.
	Tokens int
	// Zones is the number of zones, to which machines are assigned in turn. Default 0: machines have no zone.
	Zones int
	// Bandwidth limits each direction between two machines, in bytes a second. Default 0: unlimited.
	Bandwidth int64
	// Paths returns the path between two machines by their indexes, the lower one first. Default: all are in one room.
	Paths func(a, b int) Path
	// RequestTimeout is that of the nodes. Default 5s.
	RequestTimeout time.Duration
	// Background bounds the time that the work of a node's other goroutines takes, such as a round of indexing or a long read. Most takes a
	// small part of it. Default 0: all takes a microsecond.
	Background time.Duration
	// PendingKeys is indexing.Config.Pending.
	PendingKeys int
	// Adjust changes the configuration of each process before it starts. It may be nil.
	Adjust func(*Machine, *core.Config)
	// NewDisk creates the disk of a new machine. Default: a store in memory.
	NewDisk func() Disk
	// Meanwhile lists the kinds of work during a sync from which each sync draws one. The default is Turns or Messages, as in a cluster.
	// A Run with one node draws from all kinds.
	Meanwhile []driver.Meanwhile
	// Quiet disables the event log, for long runs that are repeated on failure.
	Quiet bool
	// Unchecked disables the checkers, whose work grows with the world, for measurements.
	Unchecked bool
}

func (c Config) withDefaults() Config {
	set(&c.Tablets, 16)
	set(&c.Replicas, 3)
	set(&c.Format, registry.Format)
	set(&c.ReplaceAfter, 20*time.Second)
	set(&c.RequestTimeout, requestTimeout)
	if c.NewDisk == nil {
		c.NewDisk = NewDisk
	}
	return c
}

func set[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// epoch is the exact wall time at the start of a world, in milliseconds since 1970.
const epoch = int64(1_700_000_000_000)

// World is a set of machines and the network between them.
type World struct {
	cfg       Config
	slots     *slot.Map
	now       time.Duration
	behind    time.Duration // how far all wall clocks are behind the exact time, until the fault "night"
	queue     eventQueue
	steps     uint64
	ticks     uint64 // of all cores
	dryRuns   uint64 // Core.DryRuns of the processes that have ended
	tickets   uint64 // of all searches
	hosts     int    // commands on many tablets so far
	pipelines int    // that the drawn clients have sent
	machines  []*Machine
	byID      map[ident.NodeID]*Machine // the machine with a node's directory
	copies    []*Machine                // machines with a copy of another machine's directory
	flips     []flipped                 // damage that was not repaired at the last check
	forged    []forged                  // wrong records that no checksum reveals
	network   network
	watch     watch
	ring      ringWatch
	audience  *audience  // nil without subscribers
	residents *residents // nil until keys move
	levels    *Levels
	trace     *xxh3.Hasher
	scratch   []byte

	log        eventLog
	violations []Violation

	// OnPublish, if set, gets the messages that log entries publish at any node, without those that a node would drop as seen.
	OnPublish func(pubsub.Message)
	shown     pubsub.Seen // by OnPublish
	// PublishLag bounds the time for which a node keeps such messages before it publishes them. Default 0.
	PublishLag time.Duration
}

// Violation is a broken guarantee.
type Violation struct {
	At   time.Duration
	Text string
	// Key is the key whose history shows the violation, or "".
	Key string
	// about is the index of the group concerned, or -1.
	about int
}

func (v Violation) String() string { return fmt.Sprintf("%v: %s", v.At, v.Text) }

// New returns a world without machines.
func New(cfg Config) *World {
	cfg = cfg.withDefaults()
	w := &World{cfg: cfg, slots: slot.Uniform(cfg.Tablets), byID: map[ident.NodeID]*Machine{}, trace: xxh3.New()}
	if cfg.Unequal {
		w.slots = w.unequal()
	}
	w.network.init(w)
	w.watch.init(w)
	w.ring.init(w)
	return w
}

// unequal returns tablets that come from one by random splits.
func (w *World) unequal() *slot.Map {
	m, random := slot.Uniform(1), w.generator("slots")
	for m.Len() < w.cfg.Tablets {
		m = m.Split(m.At(random.IntN(m.Len())).Tablet())
	}
	return m
}

func (w *World) settings() registry.Settings {
	return registry.Settings{
		Replicas: w.cfg.Replicas, Tablets: w.cfg.Tablets, ReplaceAfter: w.cfg.ReplaceAfter, Format: w.cfg.Format,
	}
}

// Now returns the virtual time since the world's start.
func (w *World) Now() time.Duration { return w.now }

// Wall returns the exact wall time, in milliseconds since 1970.
func (w *World) Wall() int64 { return epoch + w.now.Milliseconds() }

// Trace returns the hash of the run: of each frame as it arrived, each fault, and each request's end.
func (w *World) Trace() uint64 { return w.trace.Sum64() }

// note adds an event to the trace.
func (w *World) note(kind byte, a, b int, data []byte) {
	s := append(w.scratch[:0], kind)
	s = binary.AppendUvarint(s, uint64(w.now))
	s = binary.AppendUvarint(s, uint64(a))
	s = binary.AppendUvarint(s, uint64(b))
	s = binary.AppendUvarint(s, uint64(len(data)))
	w.scratch = s
	_, _ = w.trace.Write(s)    // it never fails
	_, _ = w.trace.Write(data) // nor does this
}

// after schedules fn.
func (w *World) after(d time.Duration, fn func()) { w.queue.add(w.now+d, fn) }

// Run advances the time. It ends early at a violation, because later events would mean nothing.
func (w *World) Run(d time.Duration) {
	end := w.now + d
	for len(w.violations) == 0 {
		p, ok := w.queue.next(end)
		if !ok {
			w.now = end
			return
		}
		w.step(p)
	}
}

// Until advances the time until cond holds, and reports whether that happened within the limit.
func (w *World) Until(limit time.Duration, cond func() bool) bool {
	end := w.now + limit
	for len(w.violations) == 0 {
		if cond() {
			return true
		}
		p, ok := w.queue.next(end)
		if !ok {
			w.now = end
			return cond()
		}
		w.step(p)
	}
	return false
}

func (w *World) step(p queuedEvent) {
	w.now = max(w.now, p.at)
	w.steps++
	p.fn()
}

// violate records a violation.
func (w *World) violate(format string, args ...any) { w.violateKey("", format, args...) }

func (w *World) violateKey(key, format string, args ...any) {
	about := -1
	if key != "" {
		about = w.watch.index[w.slots.Tablet(slot.Of([]byte(key)))]
	}
	w.addViolation(Violation{Text: fmt.Sprintf(format, args...), Key: key, about: about})
}

// violateOf records a violation that concerns a group.
func (w *World) violateOf(group int, format string, args ...any) {
	w.addViolation(Violation{Text: fmt.Sprintf(format, args...), about: group})
}

func (w *World) addViolation(v Violation) {
	v.At = w.now
	w.violations = append(w.violations, v)
	w.logGroup(v.about, "VIOLATION: %s", v.Text)
}

// Violations returns all violations so far.
func (w *World) Violations() []Violation { return w.violations }
