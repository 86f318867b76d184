package tablet

import (
	"container/heap"
	"encoding/binary"
	"flag"
	"fmt"
	"hash/crc64"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// The tests of this package share a simulated world: a few nodes with replicas of one tablet, disks that can lose
// power, and a network that loses, delays, duplicates and reorders messages. Time advances from event to event. All
// random choices come from one seed.

var verbose = flag.Bool("world", false, "print what happens in the worlds of the tests")

const (
	theTablet  = 0
	allTablets = 1024
	worldStart = 1_700_000_000_000 // wall clock time at the start, in milliseconds since 1970
)

// tag is a hash tag in a slot of theTablet.
var tag = func() string {
	for i := 0; ; i++ {
		if s := fmt.Sprintf("{%d}", i); slot.Uniform(allTablets).Tablet(slot.Of([]byte(s))) == theTablet {
			return s
		}
	}
}()

// key returns a key of theTablet.
func key(name string) string { return tag + name }

type event struct {
	at  time.Duration
	seq uint64
	fn  func()
}

type events []event

func (e events) Len() int { return len(e) }
func (e events) Less(i, j int) bool {
	return e[i].at < e[j].at || e[i].at == e[j].at && e[i].seq < e[j].seq
}
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e *events) Push(x any)   { *e = append(*e, x.(event)) }
func (e *events) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}

// world is a world with one tablet. The worlds of both halves of a tablet have the rest in common.
type world struct {
	*common
	tablet uint32
	nodes  []*node

	// The nodes that should have replicas. The leader plans towards them, unless there are none.
	targets []int
	// budget is the number of learners that a leader may add at a time.
	budget int

	// Smaller bounds than in production, so that tests are short.
	chunk    int
	move     int
	truncate uint64

	// promise, if set, is called with each message when it is sent, before or after the sync.
	promise func(n *node, m *message)
	// hold, if set, returns an additional delay for a message.
	hold func(from, to int, m *message) time.Duration
	// readers holds the nodes whose clients read at followers.
	readers map[int]bool
	// stall, if set, reports whether a node loses all chunks of snapshots.
	stall func(to *node) bool
	// altered disables the comparison of heads, because a test has changed one.
	altered bool
	// tolerant disables the check that there is no second leader during a lease.
	tolerant bool
	// longReads lets clients evaluate some reads as a LongRead.
	longReads bool

	transfers uint64
	// State for the checks after every event.
	leaders map[uint64]int    // the leader of each term
	heads   map[uint64]uint64 // checksum of the head after each entry
	times   map[uint64]int64  // the tablet time after each entry
	// Event counters, with which tests check that the tested events did happen.
	installed, moved, destroyed, snapshots, lost, sent, refused, longEnds int
}

// common is the part of a world that does not belong to a tablet.
type common struct {
	testing.TB
	seed   uint64
	rng    *rand.Rand
	now    time.Duration
	queue  events
	seq    uint64
	worlds []*world
	timing Timing

	// The network. loss and twice are the probabilities that a message is lost or duplicated; slowest is the longest
	// delay.
	loss, twice float64
	slowest     time.Duration
	cut         map[[2]int]bool          // from, to
	mute        bool                     // connections do not end when nodes are cut off
	ordered     bool                     // messages keep their order, as on TCP; an overtaken one can cost a heartbeat's time
	latest      map[[2]int]time.Duration // when the last message in flight arrives
}

// shift changes the seeds of all worlds, to find tests that pass only by luck.
var shift = flag.Uint64("shift", 0, "added to the seed of every world, times 2^32")

// newWorld returns a world with n empty nodes, all up.
func newWorld(t testing.TB, seed uint64, n int) *world {
	seed += *shift << 32
	w := (&common{
		TB: t, seed: seed, rng: rand.New(rand.NewPCG(seed, 0x9e3779b97f4a7c15)), slowest: 2 * time.Millisecond,
		cut: map[[2]int]bool{}, latest: map[[2]int]time.Duration{},
	}).newWorld(theTablet)
	for i := range n {
		w.nodes = append(w.nodes, newNode(w, i))
	}
	for _, n := range w.nodes {
		n.start()
	}
	return w
}

func (c *common) newWorld(tablet uint32) *world {
	w := &world{
		common: c, tablet: tablet, budget: 2, leaders: map[uint64]int{}, heads: map[uint64]uint64{}, times: map[uint64]int64{},
		chunk: 4 << 10, truncate: truncateThreshold, move: moveBytes,
	}
	c.worlds = append(c.worlds, w)
	return w
}

// machine returns the machine with the slots with which theTablet was created.
func (w *world) machine() statemachine.Machine {
	return statemachine.NewData(slot.Uniform(allTablets).Range(theTablet))
}

// born returns a world with n nodes and a tablet that was created on the first one.
func born(t testing.TB, seed uint64, n int) *world {
	w := newWorld(t, seed, n)
	w.nodes[0].birth()
	return w
}

// grown returns a world with n nodes. The first ones have the replicas of the tablet, and node 0 leads.
func grown(t testing.TB, seed uint64, n, replicas int) *world {
	t.Helper()
	return born(t, seed, n).grow(replicas)
}

// grow gives the first nodes a replica.
func (w *world) grow(replicas int) *world {
	w.Helper()
	for i := range replicas {
		w.targets = append(w.targets, i)
	}
	w.until("the tablet has its replicas", func() bool { return w.settled() })
	return w
}

func (w *world) logf(format string, args ...any) {
	if *verbose {
		w.Logf("%12v  %s", w.now, fmt.Sprintf(format, args...))
	}
}

func (w *world) fatalf(format string, args ...any) {
	w.Helper()
	for _, n := range w.nodes {
		w.Logf("%s", n)
	}
	w.Fatalf("seed %d at %v: %s", w.seed, w.now, fmt.Sprintf(format, args...))
}

// after calls fn after d.
func (w *world) after(d time.Duration, fn func()) {
	w.seq++
	heap.Push(&w.queue, event{w.now + d, w.seq, fn})
}

// step executes the next event.
func (w *world) step() {
	e := heap.Pop(&w.queue).(event)
	w.now = e.at
	e.fn()
	for _, w := range w.worlds {
		w.checkLease()
	}
}

// checkLease fails if a node has a lease while another one leads in a later term.
func (w *world) checkLease() {
	if old, other := w.leaseViolation(); old != nil && !w.tolerant {
		w.fatalf("node %d has a lease of term %d until %v on its clock, which shows %v; node %d leads in term %d",
			old.at, old.group.Term(), old.leaseEnd(), old.mono(), other.at, other.group.Term())
	}
}

// pass advances the time by d.
func (w *world) pass(d time.Duration) {
	end := w.now + d
	for w.queue[0].at <= end {
		w.step()
	}
	w.now = end
}

// until executes events until holds returns true. It fails after a minute.
func (w *world) until(what string, holds func() bool) {
	w.Helper()
	end := w.now + time.Minute
	for !holds() {
		if w.now > end {
			w.fatalf("still not true after a minute: %s", what)
		}
		w.step()
	}
}

// send delivers a message by calling fn on the receiving node, unless the network loses it.
func (w *world) send(from, to int, fn func()) {
	if w.cut[[2]int{from, to}] || w.rng.Float64() < w.loss {
		return
	}
	times := 1
	if w.rng.Float64() < w.twice {
		times = 2
	}
	boot := w.nodes[to].boot
	for range times {
		delay := w.delay()
		if w.ordered {
			delay = max(delay, w.latest[[2]int{from, to}]-w.now)
		}
		w.latest[[2]int{from, to}] = max(w.latest[[2]int{from, to}], w.now+delay)
		w.after(delay, func() {
			// The connection ends with the receiving process, and all messages on it are lost.
			if n := w.nodes[to]; n.up && n.boot == boot && !w.cut[[2]int{from, to}] {
				n.do(fn)
			}
		})
	}
}

func (w *world) delay() time.Duration {
	d := 50*time.Microsecond + time.Duration(w.rng.Int64N(int64(w.slowest)))
	if w.twice > 0 && w.rng.IntN(20) == 0 {
		d *= 20
	}
	return d
}

// connected reports whether two nodes are up and have a connection in both directions.
func (w *world) connected(a, b int) bool {
	return w.nodes[a].up && w.nodes[b].up && !w.nodes[a].silent && !w.nodes[b].silent && (w.mute || !w.cut[[2]int{a, b}] && !w.cut[[2]int{b, a}])
}

// partition cuts the network between two groups of nodes. The connections end after a second.
func (w *world) partition(these, those []int) {
	for _, a := range these {
		for _, b := range those {
			w.cutOff(a, b)
			w.cutOff(b, a)
		}
	}
}

// cutOff drops all messages from a to b.
func (w *world) cutOff(a, b int) {
	if a == b {
		return
	}
	w.logf("cut %d -> %d", a, b)
	w.cut[[2]int{a, b}] = true
	w.after(time.Second, func() {
		if w.cut[[2]int{a, b}] {
			w.nodes[b].disconnected(a)
			w.nodes[a].disconnected(b)
		}
	})
}

// isolate cuts the network between a node and all others.
func (w *world) isolate(a int) {
	for b := range w.nodes {
		w.partition([]int{a}, []int{b})
	}
}

func (w *world) heal() {
	w.logf("heal")
	cut := w.cut
	w.cut, w.loss, w.twice, w.slowest = map[[2]int]bool{}, 0, 0, 2*time.Millisecond
	for a := range w.nodes {
		for b := range w.nodes {
			if cut[[2]int{a, b}] || cut[[2]int{b, a}] {
				w.nodes[a].connected(b)
			}
		}
	}
}

// truncateAt sets the number of applied entries after which logs are truncated. A small number makes snapshots
// common.
func (w *world) truncateAt(entries uint64) {
	w.truncate = entries
	for _, n := range w.nodes {
		if n.group != nil {
			n.group.retention.truncateAt = entries
		}
	}
}

// leader returns the serving node with the highest term, or nil.
func (w *world) leader() *node {
	var found *node
	for _, n := range w.nodes {
		if n.up && n.group != nil && n.group.Serving() && (found == nil || n.group.Term() > found.group.Term()) {
			found = n
		}
	}
	return found
}

// settled reports whether the replicas are exactly the targets, all of them are voters, and the first target leads.
func (w *world) settled() bool {
	l := w.leader()
	if l == nil || l.at != w.targets[0] {
		return false
	}
	d := l.group.Descriptor()
	if d.Joint || len(d.Replicas) != len(w.targets) {
		return false
	}
	for _, i := range w.targets {
		if r, ok := d.Find(w.nodes[i].id); !ok || r.Role != Voter {
			return false
		}
	}
	return true
}

// replicasEqual reports whether there are live replicas and all of them have applied the same entries.
func (w *world) replicasEqual() bool {
	var at uint64
	for _, n := range w.nodes {
		if n.up && n.in != nil && n.in.installing {
			return false
		}
		if !n.up || n.group == nil {
			continue
		}
		if at == 0 {
			at = n.group.Applied()
		}
		if n.group.Applied() != at || n.busy {
			return false
		}
	}
	return at > 0
}

// mustAgree checks that all live replicas have identical data.
func (w *world) mustAgree() {
	w.Helper()
	w.until("all replicas have applied the same entries", w.replicasEqual)
	var first string
	var whose int
	for _, n := range w.nodes {
		if !n.up || n.group == nil {
			continue
		}
		dump := n.dump()
		if first == "" {
			first, whose = dump, n.at
		} else if dump != first {
			w.fatalf("nodes %d and %d hold different bytes:\n%s\n%s", whose, n.at, first, dump)
		}
	}
}

// check records the leader and the head of a node after a turn, and compares them with those of other nodes at the
// same term and index.
func (w *world) check(n *node) {
	g := n.group
	if g == nil {
		return
	}
	if g.Leading() {
		if other, ok := w.leaders[g.Term()]; ok && other != n.at {
			w.fatalf("nodes %d and %d both led in term %d", other, n.at, g.Term())
		}
		w.leaders[g.Term()] = n.at
	}
	b, err := n.store.Get(headKey(n.w.tablet))
	if err != nil || g.Applied() == n.checked {
		return
	}
	n.checked = g.Applied()
	h, err := decodeHead(b)
	if err != nil {
		w.fatalf("node %d: %v", n.at, err)
	}
	sum := crc64.Checksum(b, crc64.MakeTable(crc64.ECMA))
	if other, ok := w.heads[h.applied.Index]; ok && other != sum && !w.altered {
		w.fatalf("node %d: after entry %d its head differs from that of another node", n.at, h.applied.Index)
	}
	w.heads[h.applied.Index], w.times[h.applied.Index] = sum, h.state.Time
}

func nodeID(i int) ident.NodeID {
	var id ident.NodeID
	binary.BigEndian.PutUint64(id[:], uint64(i+1)*0x0101010101010101)
	return id
}
