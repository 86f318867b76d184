package sim

import (
	"cmp"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Machine is a computer with clocks and a disk, which outlive the processes that run on it.
type Machine struct {
	w      *World
	index  int
	dir    directory
	zone   string // "" without zones
	moves  int    // number of changes of its addresses
	addrs  registry.Addresses
	clocks clocks
	chance machineChance
	// seeds are the machines that a process contacts to join the cluster.
	seeds []*Machine
	// list is the common --join list of nodes that were started together with --init, or nil.
	list []string
	proc *Process // nil if none runs

	// CommandMemory is that of membership.Config, for the next process.
	CommandMemory uint32
	// diskLatency bounds the duration of a sync. With steadyDisk, it is that duration.
	diskLatency time.Duration
	steadyDisk  bool
	// held is set by HoldSyncs. endSync then ends the current sync.
	held    bool
	endSync func()
	// retired is set when no process may run with this directory again: its node has left or was removed.
	retired bool
	// doubtful is set when the directory may lack writes that its node has reported, so that the process may end for
	// this reason.
	doubtful bool
	// leaves is set when the node was told to leave. It may learn of the end of its leave only after a restart.
	leaves bool
	// mayEnd is set when any end of a process is expected.
	mayEnd   bool
	ended    error  // why the last process ended by itself
	refused  string // the latest refusal by another node
	cutIn    int    // the power fails during this sync, counted from now; 0 means never
	cutLate  bool   // at the end of that sync, after further turns
	identity uint64 // counts the machine's directories so far
	received uint64 // bytes of frames
}

// usualLatency bounds the duration of a sync on a healthy disk.
const usualLatency = 3 * time.Millisecond

// directory is a data directory: the node's key, the number of its starts, and its store.
type directory struct {
	key    ed25519.PublicKey
	id     ident.NodeID
	starts uint64
	disk   Disk
}

// written returns the number of synced writes that the disk records for the node.
func (d *directory) written() uint64 {
	b, err := d.disk.Get([]byte("nsequence"))
	if err != nil {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}

// clocks are a machine's clocks, as functions of the world's time.
type clocks struct {
	since time.Duration // when the rates were set
	mono  time.Duration // the monotonic clock at since
	rate  float64       // its drift: 0 is exact, 0.001 gains a millisecond each second
	wall  int64         // the wall clock at since, in milliseconds since 1970
	drift float64       // the wall clock's drift
	lost  bool          // the wall clock is not synchronised
}

func (c *clocks) at(now time.Duration) core.Now {
	elapsed := now - c.since
	return core.Now{
		Mono: c.mono + elapsed + time.Duration(c.rate*float64(elapsed)),
		Wall: c.wall + elapsed.Milliseconds() + int64(c.drift*float64(elapsed.Milliseconds())), Synced: !c.lost,
	}
}

// set changes the rates from now on.
func (c *clocks) set(now time.Duration, rate, drift float64) {
	n := c.at(now)
	*c = clocks{since: now, mono: n.Mono, wall: n.Wall, rate: rate, drift: drift, lost: c.lost}
}

// Add returns a new machine with an empty directory and no process.
func (w *World) Add() *Machine {
	m := &Machine{w: w, index: len(w.machines), diskLatency: usualLatency}
	m.chance = w.newMachineChance(m.index)
	chance := w.generator("clocks of machine %d", m.index)
	m.clocks = clocks{mono: time.Hour * time.Duration(1+chance.IntN(1000)), wall: epoch + int64(chance.IntN(41)-20)}
	m.clocks.since = w.now
	m.clocks.wall += (w.now - w.behind).Milliseconds()
	m.addrs = addresses(0, m.index)
	if w.cfg.Zones > 0 {
		m.zone = zoneName(m.index % w.cfg.Zones)
	}
	m.wipe()
	w.machines = append(w.machines, m)
	return m
}

// addresses returns the addresses of a machine after a number of moves.
func addresses(moves, index int) registry.Addresses {
	host := fmt.Sprintf("10.0.%d.%d", moves, index+1)
	return registry.Addresses{RESP: host + ":6379", Peer: host + ":16379"}
}

func zoneName(i int) string { return "z" + itoa(i) }

// wipe gives the machine an empty directory, and with it a new node identity.
func (m *Machine) wipe() {
	m.identity++
	var label [32]byte
	binary.BigEndian.PutUint64(label[:], m.w.cfg.Seed)
	binary.BigEndian.PutUint64(label[8:], uint64(m.index))
	binary.BigEndian.PutUint64(label[16:], m.identity)
	seed := sha256.Sum256(label[:])
	key := ed25519.NewKeyFromSeed(seed[:]).Public().(ed25519.PublicKey)
	m.dir = directory{key: key, id: ident.NodeOf(key), disk: m.w.cfg.NewDisk()}
	m.retired, m.leaves, m.doubtful, m.refused = false, false, false, ""
	m.w.byID[m.dir.id] = m
}

// LoseDisk cuts the power, and gives the machine an empty directory. It keeps its addresses.
func (m *Machine) LoseDisk() {
	m.Cut()
	m.wipe()
}

// copyOf returns a copy of the directory like a disk backup: only durable data.
func (m *Machine) copyOf() directory {
	d := m.dir
	d.disk = memoryDisk{m.Memory().Durable()}
	return d
}

// Found creates a cluster with one node on a new machine, and starts it.
func (w *World) Found() *Machine {
	m := w.Add()
	m.dir.starts = 1
	cfg := m.config(1 << membership.BootBits)
	var cluster ident.ClusterID
	binary.BigEndian.PutUint64(cluster[:], w.cfg.Seed+1)
	write, err := cfg.NewCluster(registry.Init{Cluster: cluster, Settings: w.settings(), Slots: w.slots}, m.now().Wall)
	if err == nil {
		var p kv.Pending
		if p, err = m.dir.disk.Apply(write, true); err == nil {
			err = p.Wait()
		}
	}
	if err != nil {
		panic("sim: no cluster can be made: " + err.Error())
	}
	m.Start()
	return m
}

func (m *Machine) config(boot uint64) core.Config {
	cfg := core.Config{
		Config: membership.Config{
			Key: m.dir.key, Boot: boot, Addresses: m.addrs, Zone: m.zone, Weight: 1, Tokens: m.w.cfg.Tokens,
			Ring: ring.Local(), Seed: m.chance.starts.Uint64(), Seeded: len(m.seeds) > 0, CommandMemory: m.CommandMemory, Link: m.linkTo,
		},
		Store: m.dir.disk, MaxValue: MaxValue, RequestTimeout: m.w.cfg.RequestTimeout, Settle: 500 * time.Millisecond,
		Lanes: core.Lanes{Count: cmp.Or(m.w.cfg.Lanes, 4), Commands: 1, Run: backwards}, Background: m.background, BulkBytes: m.w.cfg.BulkBytes,
	}
	cfg.Indexing.Pending = m.w.cfg.PendingKeys
	if cfg.Tokens == 0 {
		cfg.Tokens = placement.MinTokens
	}
	if m.w.cfg.SplitAt > 0 {
		cfg.Growth = core.Growth{MaxBytes: m.w.cfg.SplitAt, PerNode: 2}
	}
	if slices.Contains(m.list, m.addrs.Peer) {
		cfg.Bootstrap = &membership.Bootstrap{List: m.list, Creates: true, Settings: m.w.settings()}
		binary.BigEndian.PutUint64(cfg.Bootstrap.Cluster[:], m.w.cfg.Seed+1)
		binary.BigEndian.PutUint64(cfg.Bootstrap.Cluster[8:], uint64(m.index)<<32|m.dir.starts)
	}
	cfg.Ring.Successors, cfg.Ring.MaxSuccessors = ringSuccessors, 4*ringSuccessors
	if m.w.cfg.Adjust != nil {
		m.w.cfg.Adjust(m, &cfg)
	}
	return cfg
}

// background evaluates a read between two events. With Config.Background, that is at any moment before done is due.
func (m *Machine) background(read func(now time.Duration), done func()) {
	p, w, r := m.proc, m.w, m.chance.background
	if w.cfg.Background == 0 {
		w.after(time.Microsecond, func() { p.post(func() { read(m.now().Mono); done() }) })
		return
	}
	lasts := time.Microsecond + between(r, 0, w.cfg.Background>>r.IntN(8))
	early := between(r, 0, lasts)
	w.after(early, func() {
		if m.proc == p {
			read(m.now().Mono)
			w.after(lasts-early, func() { p.post(done) })
		}
	})
}

// backwards runs the parts of a turn one after the other, the last one first. If they depended on each other, they would fail.
func backwards(n int, fn func(int)) {
	for n > 0 {
		n--
		fn(n)
	}
}

// ringSuccessors is the length r of successor lists, as in small rings with few tokens.
const ringSuccessors = 8

// MaxValue bounds the length of a value in bytes.
const MaxValue = 1 << 20

// requestTimeout is the time that a node holds a request that it cannot serve.
const requestTimeout = 5 * time.Second

func (m *Machine) now() core.Now { return m.clocks.at(m.w.now) }

// Name returns the machine's name in the event log.
func (m *Machine) Name() string { return fmt.Sprintf("n%d", m.index) }

// Node returns the identity of the node in the machine's directory.
func (m *Machine) Node() ident.NodeID { return m.dir.id }

// Running reports whether a process runs on the machine.
func (m *Machine) Running() bool { return m.proc != nil }

// Core returns the node that runs on the machine, or nil.
func (m *Machine) Core() *core.Core {
	if m.proc == nil {
		return nil
	}
	return m.proc.core
}

// Do runs fn as an event of the running node, which then takes its turns.
func (m *Machine) Do(fn func(*core.Core)) {
	p := m.proc
	if p == nil {
		panic("sim: no process runs on " + m.Name())
	}
	p.post(func() { fn(p.core) })
}

// Leave tells the running node to leave the cluster. See core.Core.Leave.
func (m *Machine) Leave(done func(error)) {
	m.leaves = true
	m.Do(func(c *core.Core) { c.Membership().Leave(done) })
}

// Move gives the machine new addresses, from the next start on.
func (m *Machine) Move() {
	m.moves++
	m.addrs = addresses(m.moves, m.index)
}

// MayEnd accepts that processes of the machine end by themselves or do not start, as after the removal of the node.
func (m *Machine) MayEnd() { m.mayEnd = true }

// Ended returns the error with which the last process ended by itself, or did not start.
func (m *Machine) Ended() error { return m.ended }

// Refused returns the latest reason for which another node refused a connection.
func (m *Machine) Refused() string { return m.refused }

// SlowDisk bounds the duration of a sync. Each one takes a random part of it.
func (m *Machine) SlowDisk(latency time.Duration) { m.diskLatency = latency }

// SteadyDisk makes each sync take the same time, so that a test can count them.
func (m *Machine) SteadyDisk(latency time.Duration) { m.diskLatency, m.steadyDisk = latency, true }

// Syncing reports whether the process waits for its disk.
func (m *Machine) Syncing() bool {
	return m.proc != nil && (m.proc.driver.State() == driver.Syncing || m.proc.ahead())
}

// CutAt plans a power failure during the given sync, counted from now. 0 cancels it.
func (m *Machine) CutAt(sync int) { m.cutIn, m.cutLate = sync, m.chance.pace.IntN(2) == 1 }

// Received returns the bytes of all frames that have arrived.
func (m *Machine) Received() uint64 { return m.received }

// Now returns the time of the machine's clocks.
func (m *Machine) Now() core.Now { return m.now() }

// SetClock makes the machine's wall clock deviate from the exact time. synced reports whether the kernel calls it synchronised.
func (m *Machine) SetClock(ahead time.Duration, synced bool) {
	m.clocks.set(m.w.now, m.clocks.rate, 0)
	m.clocks.wall, m.clocks.lost = epoch+(m.w.now+ahead).Milliseconds(), !synced
}

// Join starts a process that contacts the given machines to join their cluster, as do later processes.
func (m *Machine) Join(seeds ...*Machine) {
	m.seeds = seeds
	m.Start()
}

// Start starts a process on the machine.
func (m *Machine) Start() {
	m.startAs((m.dir.starts+1)<<membership.BootBits | m.chance.starts.Uint64N(1<<membership.BootBits))
}

// startAs starts a process with the given boot.
func (m *Machine) startAs(boot uint64) {
	w := m.w
	if m.proc != nil {
		panic("sim: a process runs already on " + m.Name())
	}
	m.dir.starts++
	m.ended = nil
	w.note('S', m.index, int(boot), nil)
	c, err := core.New(m.config(boot), m.now())
	if err != nil {
		m.cannotStart(err)
		return
	}
	if w.network.remembers(m) {
		w.ring.disturbed() // the others will take the new process for dead
	}
	w.logf("%s starts (boot %d, node %s)", m.Name(), m.dir.starts, m.dir.id.Short())
	p := &Process{m: m, w: w, core: c, resolved: map[string]bool{}}
	p.driver = driver.New(c, effects{p})
	m.proc = p
	w.watch.began(p)
	p.begin()
}

// hasLeft reports whether the node was told to leave and another node knows that it has left.
func (m *Machine) hasLeft() bool {
	return m.leaves && slices.ContainsFunc(m.w.Running(), func(o *Machine) bool {
		reg := o.proc.core.Membership().Registry()
		if o == m || reg == nil {
			return false
		}
		_, gone := reg.Removed(m.dir.id)
		return gone
	})
}

func (m *Machine) cannotStart(err error) {
	m.ended = err
	// A start writes when it applies entries again. A full disk ends it like a running process, and the end of that fault restarts it.
	if excused(err) {
		m.dir.disk = m.dir.disk.Tear(nothing) // the next process opens the store anew
	}
	if m.mayEnd || excused(err) || m.doubtful && errors.Is(err, membership.ErrOutdated) {
		m.w.logf("%s does not start: %v", m.Name(), err)
		return
	}
	if m.retired || m.hasLeft() {
		m.retired = true
		m.w.logf("%s does not start: %v", m.Name(), err)
		return
	}
	m.w.violate("%s does not start: %v", m.Name(), err)
}

// Kill ends the process at once. The machine keeps running: pending writes still reach the disk, and the others learn
// that the connections are closed.
func (m *Machine) Kill() {
	m.w.logf("%s is killed", m.Name())
	m.stop(func(unsynced int) (whole, logs int) { return unsynced, 0 }, true)
}

// Cut cuts the machine's power. Only a part of the unsynced writes survives, and of the last ones perhaps only the log
// entries. The others notice only the silence.
func (m *Machine) Cut() {
	r := m.chance.power
	kept, lost, torn := 0, 0, 0
	m.stop(func(unsynced int) (whole, logs int) {
		whole = r.IntN(unsynced + 1)
		logs = r.IntN(unsynced - whole + 1)
		kept, torn, lost = whole, logs, unsynced-whole
		return whole, logs
	}, false)
	m.w.logf("%s loses power (%s kept, %d lost, of %d of them the log kept)", m.Name(), plural(kept, "unsynced write"), lost, torn)
}

// stop ends the process without a shutdown.
func (m *Machine) stop(survives func(unsynced int) (whole, logs int), heard bool) {
	p := m.proc
	if p == nil {
		return
	}
	m.proc = nil
	m.w.note('K', m.index, 0, nil)
	m.dir.disk = m.dir.disk.Tear(survives)
	p.end()
	m.w.network.gone(m, heard)
}

// ends ends a process that stops by itself: it was told to stop (err is nil), it has left, or it has failed.
func (m *Machine) ends(err error) {
	p := m.proc
	m.ended, m.proc = err, nil
	m.w.note('E', m.index, 0, nil)
	if err == nil {
		m.w.logf("%s stops", m.Name())
	} else {
		m.w.logf("%s ends: %v", m.Name(), err)
	}
	if errors.Is(err, membership.ErrLeft) {
		m.retired = true
	}
	p.close()
	if err := m.dir.disk.Close(); err != nil {
		m.w.logf("%s: its store says: %v", m.Name(), err)
	}
	m.dir.disk = m.dir.disk.Tear(nothing)
	p.end()
	m.w.network.gone(m, true)
}
