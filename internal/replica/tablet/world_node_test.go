package tablet

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/due"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tabletime"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// node is one node of the world. It does the work of package core for a single tablet.
type node struct {
	noReplay bool // every start leaves it to the turns to apply the log again

	w     *world
	at    int
	id    ident.NodeID
	boot  uint64
	up    bool
	dead  bool // it never restarts
	store *memstore.Store
	group *Group
	// upper and lower are the parts of this node for the other half of a tablet that is split, or nil (world_split_test.go).
	upper, lower *node
	wall         time.Duration // offset of its wall clock
	clock        monoClock

	paused bool     // the process is paused; incoming events wait
	silent bool     // the other nodes have noticed the pause
	stuck  []func() // disk completions during the pause

	inbox []func()
	busy  bool // a turn waits for the disk
	// chunks are the sizes of the Writes with applied changes, and changes the numbers of changes in each turn.
	chunks  []int
	changes []int
	turn    Turn
	early   []parcel
	late    []parcel
	extra   kv.Write // changes of transfers and removals
	after   []func() // called when the turn is on disk

	tickAt   time.Duration
	planAt   time.Duration
	lonely   time.Duration // when this node last lost its leader
	led      bool
	checked  uint64 // index at which the head was last compared
	retired  uint64 // the last replica destroyed here, which may not be on disk yet
	replicas []ident.NodeID
	in       *incoming
	out      map[uint64]*outgoing
	step     Step
}

type parcel struct {
	to      ident.NodeID
	encoded []byte
}

func newNode(w *world, at int) *node {
	return &node{w: w, at: at, id: nodeID(at), store: memstore.New()}
}

func (n *node) String() string {
	if !n.up {
		return fmt.Sprintf("node %d: down", n.at)
	}
	if n.group == nil {
		return fmt.Sprintf("node %d: no replica", n.at)
	}
	g := n.group
	return fmt.Sprintf("node %d: replica %d term %d leader %d leading %t applied %d last %d start %d commit %d waiting %d step %s; %s",
		n.at, g.Replica(), g.Term(), g.leader, g.Leading(), g.Applied(), g.log.last, g.log.start.Index, g.log.hard.Commit,
		g.Waiting(), n.step, g.Descriptor())
}

func (n *node) must(err error) {
	if err != nil {
		n.w.fatalf("node %d: %v", n.at, err)
	}
}

func (n *node) config() Config {
	return Config{
		Tablet: n.w.tablet, Node: n.id, Store: n.store, Machine: n.w.machine(),
		Random: rand.New(rand.NewPCG(n.w.rng.Uint64(), 1)), MaxValue: 64 << 20, Timing: n.w.timing,
		Readers: func() bool { return n.w.readers[n.at] }, DueKeys: &due.Budget{Bytes: 4 << 10},
	}
}

// start starts the process with the data on its disk.
func (n *node) start() {
	n.w.logf("node %d starts", n.at)
	n.boot++
	n.up, n.busy, n.inbox, n.extra, n.after, n.early, n.late = true, false, nil, kv.Write{}, nil, nil, nil
	n.paused, n.silent, n.stuck = false, false, nil
	n.group, n.in, n.out, n.led, n.lonely, n.replicas = nil, nil, map[uint64]*outgoing{}, false, n.mono(), nil
	n.turn = Turn{Out: (*nodeOutbox)(n)}
	n.must(n.store.Groups(func(stored kv.Group) error {
		if stored.ID != n.w.tablet {
			return nil
		}
		return n.open(stored)
	}))
	n.tickAt, n.retired, n.checked = n.mono(), 0, 0
	n.beat(n.boot)
}

func (n *node) open(stored kv.Group) error {
	cfg := n.config()
	sink, err := StagedSnapshot(n.w.tablet, n.id, cfg.Machine, n.store)
	if err != nil {
		return err
	}
	for sink != nil {
		sink.moveSize = n.w.move
		w, last, err := sink.Move(stored)
		if err != nil {
			return err
		}
		n.write(w)
		n.w.moved++
		if last {
			if stored, err = LogAfter(w, stored); err != nil {
				return err
			}
			sink = nil
		}
	}
	if _, ok, err := StoredDescriptor(n.store, n.w.tablet); err != nil {
		return err
	} else if !ok {
		n.write(&kv.Write{Log: []kv.LogOp{{Group: n.w.tablet, Destroy: true}}})
		return nil
	}
	if n.boot%2 == 0 && !n.noReplay { // a replica is correct with and without it
		if r, err := Replay(cfg, stored); err == nil { // otherwise Open returns the error
			stored = r.Log
		}
	}
	g, err := Open(cfg, stored, n.mono())
	if errors.Is(err, ErrRemoved) { // it crashed between its removal and its destruction
		d, _, err := StoredDescriptor(n.store, n.w.tablet)
		if err != nil {
			return err
		}
		if err == nil {
			n.write(Erase(n.store, n.w.tablet, cfg.Machine, d.NextID-1))
		}
		return err
	}
	n.adopt(g)
	return err
}

func (n *node) adopt(g *Group) {
	if g != nil {
		g.retention.truncateAt = n.w.truncate
	}
	n.group, n.led, n.tickAt = g, false, n.mono()
}

func (n *node) write(w *kv.Write) {
	p, err := n.store.Apply(w, true)
	n.must(err)
	n.must(p.Wait())
}

func (n *node) birth() {
	n.write(Bootstrap(n.w.tablet, statemachine.SlotsOf(n.w.machine()), n.id, worldStart, format.Newest))
	n.must(n.store.Groups(n.open))
}

// crash kills the process and loses a random part of the unsynced data. The other nodes notice soon.
func (n *node) crash() { n.crashKeeping(func(unsynced int) int { return n.w.rng.IntN(unsynced + 1) }) }

func (n *node) crashKeeping(keep func(unsynced int) int) {
	if !n.up {
		return
	}
	n.w.logf("node %d crashes", n.at)
	n.up, n.group = false, nil
	n.store = n.store.Crash(keep)
	if u := n.upper; u != nil {
		u.up, u.group, u.store = false, nil, n.store
	}
	for _, other := range n.w.nodes {
		// A connection ends after all messages on it have arrived.
		end := max(n.w.now+n.w.delay(), n.w.latest[[2]int{n.at, other.at}])
		n.w.after(end-n.w.now, func() { other.disconnected(n.at) })
	}
}

// disconnected handles the end of the connection to another node.
func (n *node) disconnected(other int) {
	if n.upper != nil {
		n.upper.disconnected(other)
	}
	n.do(func() {
		if n.group != nil && n.group.NodeLost(n.mono(), nodeID(other), n.rank()) {
			n.tickAt = n.mono()
		}
	})
}

// restart starts the process again after a crash.
func (n *node) restart() {
	if !n.up && !n.dead {
		n.start()
		if n.upper != nil {
			n.upper.start()
		}
		for _, o := range n.w.nodes {
			o.connected(n.at)
		}
	}
}

// connected handles a new connection to another node.
func (n *node) connected(other int) {
	if n.upper != nil {
		n.upper.connected(other)
	}
	n.do(func() {
		if n.group != nil && n.group.NodeBack(n.mono(), nodeID(other), n.rank()) {
			n.tickAt = n.mono()
		}
	})
}

func (n *node) live(id ident.NodeID) bool {
	for _, o := range n.w.nodes {
		if o.id == id {
			return o == n || n.w.connected(n.at, o.at)
		}
	}
	return false
}

func (n *node) rank() int {
	rank := 0
	for _, r := range n.group.Descriptor().Voters() {
		if r.Node == n.id {
			return rank
		}
		if n.live(r.Node) {
			rank++
		}
	}
	return rank
}

// beat calls Tick every ten milliseconds.
func (n *node) beat(boot uint64) {
	n.w.after(10*time.Millisecond, func() {
		if n.up && n.boot == boot {
			if !n.paused {
				n.do(n.tick)
			}
			n.beat(boot)
		}
	})
}

func (n *node) tick() {
	n.tickOut()
	g := n.group
	if g == nil {
		return
	}
	now := n.mono()
	if now >= n.tickAt {
		n.tickAt = g.Tick(now, n.rank(), n.live)
		if g.Leading() {
			n.observe()
			more, err := g.Sweep(now)
			n.must(err)
			n.tickAt = min(n.tickAt, g.SweepAt(now))
			if more {
				n.tickAt = now + SweepAgain
			}
		}
	}
	if _, known := g.Leader(); known || g.Leading() {
		n.lonely = now
	} else if now > n.lonely+time.Second {
		n.lonely = now
		n.askMembership()
	}
	if n.w.targets != nil && g.Leading() && now >= n.planAt {
		n.planAt = now + 50*time.Millisecond
		var targets []ident.NodeID
		for _, t := range n.w.targets {
			targets = append(targets, nodeID(t))
		}
		before := n.step
		var why string
		n.step, why = g.Plan(now, targets, n.live, n.live, n.w.budget)
		if n.step != before {
			n.w.logf("node %d plans: %s %s", n.at, n.step, why)
		}
	}
}

// observe adjusts the tablet time towards the wall clocks of the nodes.
func (n *node) observe() {
	n.group.ObserveClocks(n.mono(), func(r Replica) (tabletime.Sample, bool) {
		for _, o := range n.w.nodes {
			if o.id == r.Node && n.live(o.id) {
				return tabletime.Sample{Wall: o.wallClock(), At: n.mono()}, true
			}
		}
		return tabletime.Sample{}, false
	})
}

func (n *node) wallClock() int64 {
	if n.lower != nil {
		return n.lower.wallClock()
	}
	return worldStart + (n.w.now + n.wall).Milliseconds()
}

// askMembership asks the other nodes whether this node's replica is still a member.
func (n *node) askMembership() {
	for _, o := range n.w.nodes {
		if o == n {
			continue
		}
		n.w.send(n.at, o.at, func() {
			if o.group != nil && o.group.Initialized() {
				o.sendDescriptor(n.at)
			}
		})
	}
}

// sendDescriptor sends the descriptor to another node.
func (n *node) sendDescriptor(to int) {
	encoded := n.group.Descriptor().Append(nil)
	n.w.send(n.at, to, func() { n.w.nodes[to].receiveDescriptor(encoded) })
}

// receiveDescriptor processes a descriptor from another node.
func (n *node) receiveDescriptor(encoded []byte) {
	d, rest, err := DecodeDescriptor(encoded)
	n.must(err)
	if len(rest) > 0 {
		n.w.fatalf("a descriptor has %d bytes too many", len(rest))
	}
	if g := n.group; g != nil {
		if _, named := d.Replica(g.Replica()); !named && g.Replica() < d.NextID && d.Epoch > g.Descriptor().Epoch {
			n.destroy()
		}
	}
}

func (n *node) destroy() {
	n.w.logf("node %d destroys replica %d", n.at, n.group.Replica())
	n.w.destroyed++
	w := n.group.Destroy()
	n.retired = n.group.Replica()
	n.group.Abandon()
	n.group, n.in = nil, nil
	n.extra.Log, n.extra.State = append(n.extra.Log, w.Log...), append(n.extra.State, w.State...)
}

// receive processes a raft message.
func (n *node) receive(from int, encoded []byte) {
	to, sender, err := Destination(encoded)
	n.must(err)
	if n.holdForSplit(from, encoded) {
		return
	}
	if n.group != nil && n.group.WasRemoved(sender) {
		n.sendDescriptor(from)
		return
	}
	g := n.groupFor(to)
	if g == nil {
		return
	}
	n.must(g.Step(n.mono(), nodeID(from), encoded))
}

func (n *node) groupFor(replica uint64) *Group {
	if g := n.group; g != nil {
		if g.Replica() == replica {
			return g
		}
		if g.Replica() > replica || g.Initialized() && !g.Removed() {
			return nil
		}
	}
	if n.in != nil && n.in.installing {
		return nil
	}
	retired, err := Retired(n.store, n.w.tablet)
	n.must(err)
	if replica <= max(retired, n.retired) {
		return nil
	}
	g, err := Create(n.config(), replica, n.mono())
	n.must(err)
	n.adopt(g)
	return g
}

// do runs fn on the node's worker, followed by any turns that are needed.
func (n *node) do(fn func()) {
	if !n.up {
		return
	}
	n.inbox = append(n.inbox, fn)
	n.work()
}

// work starts a turn if there is work and no turn is in progress.
func (n *node) work() {
	if n.busy || !n.up || n.paused {
		return
	}
	for i := 0; i < len(n.inbox); i++ {
		n.inbox[i]()
	}
	n.inbox = n.inbox[:0]
	if n.group != nil && n.tickAt == Never && !n.group.Quiescent() {
		n.tickAt = n.mono()
	}
	if n.group != nil {
		n.tickAt = min(n.tickAt, n.group.HandoverAt())
	}
	n.stepIncoming()
	if (n.group == nil || !n.group.HasWork()) && n.extra.Empty() && len(n.after) == 0 {
		n.checkGroup()
		if n.extra.Empty() {
			return
		}
	}
	n.turn.Reset(n.mono())
	if n.group != nil {
		n.must(n.group.Ready(&n.turn))
	}
	write := kv.Write{Log: append(n.extra.Log, n.turn.Write.Log...), State: n.extra.State}
	sync := n.turn.Sync || len(n.extra.Log) > 0 || len(n.after) > 0
	n.extra = kv.Write{}
	n.flush(&n.early)
	pending, err := n.store.Apply(&write, sync)
	n.must(err)
	n.turn.BeginSync()
	n.apply(&n.turn)
	n.w.check(n)
	n.turn.Applied()
	n.flush(&n.early)
	n.busy = true
	n.openSplits()
	boot, disk := n.boot, 20*time.Microsecond
	if sync {
		disk += 100*time.Microsecond + time.Duration(n.w.rng.Int64N(int64(2*time.Millisecond)))
	}
	n.w.after(disk, func() {
		if n.boot != boot || !n.up {
			return
		}
		n.whenRunning(func() { n.persisted(pending) })
	})
}

// apply applies the committed entries of a turn.
func (n *node) apply(t *Turn) {
	changes := 0
	defer func() { n.changes = append(n.changes, changes) }()
	for {
		more, err := t.Apply()
		n.must(err)
		if !more {
			return
		}
		size := 0
		for _, op := range t.State.State {
			size += len(op.Key) + len(op.Value)
		}
		n.chunks = append(n.chunks, size)
		changes += len(t.State.State)
		_, err = n.store.Apply(&t.State, false)
		n.must(err)
	}
}

// persisted ends a turn after its Write is on disk.
func (n *node) persisted(pending kv.Pending) {
	n.must(pending.Wait())
	n.busy = false
	n.turn.Persisted()
	n.checkGroup()
	after := n.after
	n.after = nil
	for _, fn := range after {
		fn()
	}
	n.flush(&n.late)
	n.work()
}

// checkGroup reacts to changes of the group after a turn.
func (n *node) checkGroup() {
	g := n.group
	if g == nil {
		return
	}
	if g.Removed() {
		n.destroy()
		return
	}
	if g.Leading() != n.led {
		n.led = g.Leading()
		n.w.logf("node %d leads: %t, term %d", n.at, n.led, g.Term())
		if n.led {
			n.observe()
			n.tickAt = n.mono()
		}
	}
	if nodes := g.Descriptor().Nodes(); !slices.Equal(nodes, n.replicas) {
		for _, id := range n.replicas {
			for _, o := range n.w.nodes {
				if o.id == id && o != n && n.led && n.live(id) && !slices.Contains(nodes, id) {
					n.sendDescriptor(o.at)
				}
			}
		}
		n.replicas = nodes
		n.w.logf("node %d: %s", n.at, g.Descriptor())
	}
	n.startTransfers()
}

func (n *node) flush(parcels *[]parcel) {
	for _, p := range *parcels {
		if n.w.promise != nil {
			m, err := decodeMessage(p.encoded)
			n.must(err)
			n.w.promise(n, m)
		}
	}
	for _, p := range *parcels {
		for _, o := range n.w.nodes {
			if o.id != p.to {
				continue
			}
			n.w.sent++
			deliver := func() { n.w.send(n.at, o.at, func() { o.receive(n.at, p.encoded) }) }
			if n.w.hold != nil {
				m, err := decodeMessage(p.encoded)
				n.must(err)
				if d := n.w.hold(n.at, o.at, m); d > 0 {
					n.w.after(d, deliver)
					continue
				}
			}
			deliver()
		}
	}
	*parcels = nil
}

type nodeOutbox node

func (n *nodeOutbox) Raft(to ident.NodeID, _ uint32, late bool, encoded []byte) {
	p := parcel{to, slices.Clone(encoded)}
	if late {
		n.late = append(n.late, p)
	} else {
		n.early = append(n.early, p)
	}
}

// dump returns the contents of a snapshot of the replica, including its head.
func (n *node) dump() string {
	var b strings.Builder
	head, err := n.store.Get(headKey(n.w.tablet))
	n.must(err)
	fmt.Fprintf(&b, "head %x\n", head)
	for _, r := range statemachine.Ranges(n.w.tablet, n.group.cfg.Machine) {
		n.must(n.store.Scan(r[0], r[1], func(k, v []byte) bool {
			fmt.Fprintf(&b, "%q %x\n", k, v)
			return true
		}))
	}
	return b.String()
}

// words returns a command with these arguments.
// longResults returns the stored keys of the results that are too long for the head.
func (n *node) longResults() (keys [][]byte) {
	lower, upper := kv.PrefixRange([]byte{'w', 0, 0, 0, theTablet})
	n.must(n.store.Scan(lower, upper, func(k, _ []byte) bool { keys = append(keys, bytes.Clone(k)); return true }))
	return keys
}

func words(args ...string) request.Command {
	c := make([][]byte, len(args))
	for i, a := range args {
		c[i] = []byte(a)
	}
	return request.NewCommand(c...)
}

func (*nodeOutbox) LongAppendWaits(ident.NodeID, uint32) bool { return false }
