package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/core/driver"
)

// Options configure a run.
type Options struct {
	Config
	// Together starts the first nodes with one list of all their addresses, so that they decide which of them creates
	// the cluster, while processes and links fail. Nodes that lose their disks start in the same way.
	Together bool
	// Nodes is the initial number of nodes. Default 5.
	Nodes int
	// Length is the time during which faults happen. Default 10 minutes.
	Length time.Duration
	// Mix selects the faults.
	Mix Mix
	// Plan replaces the plan that the seed would draw, to replay a part of it.
	Plan []Fault
	// Planned makes Plan count even if it is empty.
	Planned bool
	// Clients is the number of clients, Think the mean pause of each between two commands. Default 8, 100ms.
	Clients int
	Think   time.Duration
	// ValueBytes bounds the length of a value; most are short. Default 4000.
	ValueBytes int
	// Batch bounds the number of commands in a client's request. Default 1.
	Batch int
	// Collections lets clients use hashes, sets, sorted sets, lists and streams, too; in format 3 also documents and filters.
	Collections bool
	// Copies lets clients wait until all replicas have some of their writes. It needs faults that neither change the number of
	// replicas nor lose disks.
	Copies bool
	// Pipeliners is the number of clients that send pipelines with scripts, and with commands over several tablets.
	// Default 1.
	Pipeliners int
	// Transactors is the number of clients that share keys of several tablets in transactions and scripts. Default 0.
	Transactors int
	// Shoppers is the number of clients of an always-writable keyspace. It needs format 2 from the start. Default 0.
	Shoppers int
	// Searchers is the number of clients that write indexed keys and search them, at most 15. It needs format 6 from the start. With them
	// Config.Background and Config.PendingKeys have defaults of their own. Default 0.
	Searchers int
	// Scanners is the number of clients of the commands on all keys, such as SCAN and DBSIZE. As many workers wait for jobs. Default 0.
	Scanners int
	// Feed switches history on, and adds a reader that replays all changes, also after backups. It needs format 3 from the start.
	Feed bool
	// Upgrade lets the cluster begin in format 1. An operator raises it while the faults happen.
	Upgrade bool
	// Attackers is the number of clients that send the most expensive commands. Default 0.
	Attackers int
	// Subscribers is the number of clients that subscribe to channels; half as many publish messages. Default 0.
	Subscribers int
	// Announcers is the number of clients whose scripts and transactions publish. It needs format 5 from the start. Default 0.
	Announcers int
	// Fill is the number of bytes of permanent data that are stored before any fault. Default 0.
	Fill int
	// Fleeting is the number of short records that are stored before any fault, and expire during the faults. Default
	// 0.
	Fleeting int
	// Progress, if not nil, is called every second of virtual time.
	Progress func(Progress)
	// Log, if not nil, receives each line of the event log.
	Log func(line string)
}

// Progress reports how far a run is.
type Progress struct {
	Phase string
	Now   time.Duration
	Ops   int
	Fault int
}

func (o Options) withDefaults() Options {
	if o.Upgrade {
		o.Format = 1
	}
	o.Config = o.Config.withDefaults()
	set(&o.Nodes, 5)
	set(&o.Length, 10*time.Minute)
	set(&o.Clients, 8)
	set(&o.Pipeliners, 1)
	set(&o.Think, 100*time.Millisecond)
	set(&o.ValueBytes, usualValue)
	return o
}

// Result is the outcome of a run.
type Result struct {
	Seed      uint64
	Trace     uint64
	Ops       int // finished commands of clients; OK of them had a reply
	OK        int
	Uncertain int
	Refused   int
	Direct    int // reads that a session answered without its node's worker
	Messages  int // published messages, each counted for every subscriber that received it
	Pipelines Pipelines
	// DryRuns counts the dry runs that have found no change.
	DryRuns uint64
	// Transactions counts the operations of the Transactors that had a reply, and Watches the EXECs of their watchers.
	Transactions, Watches int
	// Divided and Central are those of the Transactors.
	Divided, Central uint64
	// Followed counts the transactions that the reader of the feed has replayed, and Restored the backups from which it has restored moments.
	Followed, Restored int
	// Scans counts the checked replies of the Scanners, and ScansMoving those of them that have met a move.
	Scans, ScansMoving int
	// Announced counts the writes of the Announcers that had a reply.
	Announced int
	// Hints counts the writes of the Shoppers that became hints.
	Hints      int
	Searches   Searches
	Faults     map[string]int
	Violations []Violation
	Plan       []Fault
	Began      time.Duration // when the faults began; the plan's times count from here
	Virtual    time.Duration
	Settled    time.Duration // time from the last fault until the cluster had settled
	Frames     uint64
	Bytes      uint64
	Steps      uint64
	RingChecks int // number of successful checks of Zave's invariant
	// Account lists the events that led to the first violation.
	Account string
}

// When returns the time of a planned fault in the format of the account.
func (r *Result) When(f Fault) string { return strings.TrimSpace(clock(r.Began + f.At)) }

// run is a world with clients and faults.
type run struct {
	w            *World
	opts         Options
	load         *Load
	transactions *Transactions // nil without Transactors
	carts        *Carts        // nil without Shoppers
	searchers    *Searchers    // nil without Searchers
	scanners     *Scanners     // nil without Scanners
	announcers   *announcers   // nil without Announcers
	hoard        *hoard        // nil until a limit is set
	follower     *follower     // nil without Feed
	began        time.Duration // start of the faults
	faults       map[string]int
	happened     int
	ends         []*ending
	epoch        int  // incremented when all faults are ended
	alone        bool // a fault is active that excludes all others
	removing     int  // removals in progress
	clockWrong   bool
	ambushes     []Fault // ambushes that wait for a change of replicas
	leaderLoss   *loss   // waits for a change that removes a voter
	phase        string
}

// ending ends a fault, once.
type ending struct {
	over bool
	fn   func()
}

// prepare returns a run that has not begun. opts must have their defaults set.
func prepare(opts Options) *run {
	if opts.BulkBytes == 0 {
		opts.BulkBytes = int64(opts.Seed % 2)
	}
	if opts.Meanwhile == nil && opts.Nodes == 1 {
		opts.Meanwhile = []driver.Meanwhile{driver.Evaluation, driver.Evaluation, driver.Evaluation, driver.Reads, driver.Turns, driver.Messages}
	}
	if opts.Searchers > 0 {
		set(&opts.Background, 40*ms)
		set(&opts.PendingKeys, 2<<(opts.Seed%3))
	}
	r := &run{w: New(opts.Config), opts: opts, faults: map[string]int{}}
	if opts.Log != nil {
		r.w.log.sink = func(at time.Duration, text string) { opts.Log(clock(at) + "  " + text) }
	}
	return r
}

// Run runs a cluster under the faults of its seed, and checks it. It ends early, with an error, when ctx is cancelled.
func Run(ctx context.Context, opts Options) (*Result, error) {
	opts = opts.withDefaults()
	r := prepare(opts)
	defer r.w.Close()
	plan := opts.Plan
	if !opts.Planned {
		plan = Draw(opts)
	}
	var settled time.Duration
	err := r.live(ctx, plan, &settled)
	if err == nil && !r.broken() {
		r.writeAll()
	}
	if err == nil && !r.broken() {
		r.checkStatus()
	}
	res := r.result(plan, settled)
	return res, err
}

func (r *run) result(plan []Fault, settled time.Duration) *Result {
	w, l := r.w, r.load
	res := &Result{
		Seed: w.cfg.Seed, Trace: w.Trace(), Faults: r.faults, Violations: w.violations, Plan: plan, Began: r.began,
		Virtual: w.now, Settled: settled, Frames: w.network.traffic.Frames, Bytes: w.network.traffic.Bytes, Steps: w.steps, RingChecks: w.ring.checks,
	}
	res.DryRuns = w.dryRuns
	for _, m := range w.Running() {
		res.DryRuns += m.Core().DryRuns()
	}
	if l != nil {
		res.Ops, res.OK, res.Uncertain, res.Refused, res.Direct = l.ops, l.OK, l.Uncertain, l.Refused, l.direct
		res.Pipelines = l.pipelines
	}
	if r.transactions != nil {
		res.Transactions, res.Watches = r.transactions.History.Done, r.transactions.Watches
		res.Divided, res.Central = r.transactions.Divided, r.transactions.Central
	}
	if r.carts != nil {
		res.Hints = r.carts.Hinted
	}
	if r.searchers != nil {
		res.Searches = r.searchers.Searches
	}
	if r.scanners != nil {
		res.Scans, res.ScansMoving = r.scanners.Checked, r.scanners.Moving
	}
	if r.announcers != nil {
		res.Announced = r.announcers.announced
	}
	if r.follower != nil {
		res.Followed, res.Restored = r.follower.transactions, r.follower.seams.restored
	}
	if w.levels != nil {
		res.Direct += w.levels.Direct
	}
	if w.audience != nil {
		res.Messages = w.audience.received
	}
	if len(w.violations) > 0 {
		res.Account = r.account()
	}
	return res
}

// live performs a whole run.
func (r *run) live(ctx context.Context, plan []Fault, settled *time.Duration) error {
	w := r.w
	r.awaitNight()
	if err := r.createCluster(ctx); err != nil || r.broken() {
		return err
	}
	if r.opts.Feed {
		r.follower = r.follow()
	}
	if r.opts.Shoppers > 0 {
		r.carts = w.Carts(r.opts.Shoppers, r.opts.Think)
	}
	collections := 0
	if r.opts.Collections {
		collections = collectionsInUse
		if w.settings().Has(format.JSON) {
			collections += keysOfFormat3
		}
		if w.settings().Has(format.Sketches) {
			collections += sketchKeys
		}
	}
	r.load = w.newLoad(r.opts.Clients, r.opts.Think, keysInUse, collections)
	r.load.ValueBytes, r.load.batch = r.opts.ValueBytes, r.opts.Batch
	r.load.clockBehind = w.behind > 0
	r.load.moments = slices.Contains(r.opts.Mix.Kinds, "clocks") || slices.Contains(r.opts.Mix.Kinds, "jump")
	if r.opts.Copies {
		r.load.copies = uint8(w.cfg.Replicas)
	}
	r.load.attack(r.opts.Attackers)
	r.load.pipeline(r.opts.Pipeliners)
	if r.opts.Transactors > 0 {
		r.transactions = w.Transactions(r.opts.Transactors, r.opts.Think)
	}
	if r.opts.Searchers > 0 {
		r.searchers = w.Searchers(r.opts.Searchers, r.opts.Think/2)
		r.searchers.clockBehind = func() bool { return r.load.clockBehind }
	}
	if r.opts.Scanners > 0 {
		r.scanners = w.Scanners(r.opts.Scanners, r.opts.Think/2, func() int { return r.happened })
	}
	if r.opts.Announcers > 0 {
		r.announcers = w.announce(r.opts.Announcers, r.opts.Think, r.opts.Mix.Kinds)
	}
	w.ReadLevels()
	r.phase = "filling"
	filled := r.load.fill(r.opts.Fill, r.opts.Fleeting, r.opts.Length)
	for !filled() {
		if err := r.pass(ctx, 50*ms); err != nil || r.broken() {
			return err
		}
	}
	r.phase, r.began = "faults", w.now
	w.watch.changed = r.midway
	if r.opts.Upgrade {
		r.raiseFormat()
	}
	for _, f := range plan {
		w.queue.add(r.began+f.At, func() { r.due(f, 40*sec) })
	}
	if err := r.pass(ctx, r.opts.Length); err != nil || r.broken() {
		return err
	}
	for r.alone { // the effects of this fault must be checked
		if err := r.pass(ctx, 50*ms); err != nil || r.broken() {
			return err
		}
	}
	return r.conclude(ctx, settled)
}

// conclude ends all faults, waits until the cluster has settled, and checks it.
func (r *run) conclude(ctx context.Context, settled *time.Duration) error {
	w := r.w
	r.endFaults()
	last := w.now
	r.phase = "settling"
	for why := r.unsettled(); why != ""; why = r.unsettled() {
		if w.now-last > w.settleLimit() {
			w.violate("not settled %v after the last fault: %s", w.settleLimit(), why)
			w.logf("%s", w.Standing())
			return nil
		}
		if err := r.pass(ctx, 50*ms); err != nil || r.broken() {
			return err
		}
	}
	*settled = w.now - last
	r.phase = "judging"
	return r.judge(ctx)
}

// createCluster creates the cluster.
func (r *run) createCluster(ctx context.Context) error {
	w := r.w
	r.phase = "joining"
	if r.opts.Subscribers+r.opts.Announcers > 0 {
		w.gather(r.opts.Subscribers)
	}
	if r.opts.Together {
		if err := r.together(ctx); err != nil || r.broken() {
			return err
		}
	} else {
		first := w.Found()
		for range r.opts.Nodes - 1 {
			m := w.Add()
			m.seeds = []*Machine{first}
			m.Start()
		}
	}
	for w.Unsettled() != "" {
		if w.now > 3*time.Minute {
			w.violate("%d nodes have not become a cluster: %s", r.opts.Nodes, w.Unsettled())
			return nil
		}
		if err := r.pass(ctx, 50*ms); err != nil || r.broken() {
			return err
		}
	}
	for _, m := range w.machines {
		r.seed(m)
	}
	w.logf("%d nodes are a cluster", r.opts.Nodes)
	return nil
}

// pass advances the virtual time and reports progress.
func (r *run) pass(ctx context.Context, d time.Duration) error {
	end := r.w.now + d
	for r.w.now < end && !r.broken() {
		r.w.Run(min(sec, end-r.w.now))
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("stopped after %v of virtual time: %w", r.w.now.Round(ms), err)
		}
		if r.opts.Progress != nil && (d > sec || r.w.now%sec < 50*ms) {
			p := Progress{Phase: r.phase, Now: r.w.now, Fault: r.happened}
			if r.load != nil {
				p.Ops = r.load.ops
			}
			r.opts.Progress(p)
		}
	}
	return nil
}

func (r *run) broken() bool { return len(r.w.violations) > 0 }

// due starts a fault. A calm fault waits until the cluster has settled, and is skipped if that takes too long.
func (r *run) due(f Fault, patience time.Duration) {
	k := find(f.Kind)
	if r.phase != "faults" {
		return
	}
	if r.alone || k.calm && r.unsettled() != "" {
		if patience > 0 {
			r.w.after(200*ms, func() { r.due(f, patience-200*ms) })
		}
		return
	}
	k.do(r, f)
}

// begin counts a fault and logs it.
func (r *run) begin(f Fault, format string, args ...any) {
	r.count(f)
	r.w.logf("FAULT %s: %s", f.Kind, fmt.Sprintf(format, args...))
}

func (r *run) count(f Fault) {
	r.faults[f.Kind]++
	r.happened++
	r.w.note('X', len(f.Kind), int(f.For), []byte(f.Kind))
}

// finally calls fn after the given time, or earlier when all faults end.
func (r *run) finally(after time.Duration, fn func()) {
	e := &ending{fn: fn}
	r.ends = append(r.ends, e)
	r.w.after(after, func() { e.end() })
	if len(r.ends) > 256 {
		kept := r.ends[:0]
		for _, e := range r.ends {
			if !e.over {
				kept = append(kept, e)
			}
		}
		r.ends = kept
	}
}

func (e *ending) end() {
	if !e.over {
		e.over = true
		e.fn()
	}
}

// endFaults ends all faults and starts all processes that may run.
func (r *run) endFaults() {
	r.phase = "settling"
	r.epoch++
	r.w.logf("all faults end")
	for len(r.ends) > 0 { // an ending may add another one
		ends := r.ends
		r.ends = nil
		for _, e := range ends {
			e.end()
		}
	}
	r.w.network.heal()
	for _, m := range r.w.machines {
		if d, ok := m.dir.disk.(memoryDisk); ok {
			d.SetCapacity(0)
		}
		r.restart(m)
		if m.proc != nil && m.proc.paused {
			m.proc.wake()
		}
	}
}

// restart starts a machine's process unless one runs or the machine is retired.
func (r *run) restart(m *Machine) {
	if m.proc == nil && !m.retired {
		m.Start()
	}
}

// pickTablet returns the tablet that a fault selects.
func (w *World) pickTablet(f Fault) uint32 {
	return w.slots.At(int(f.Pick >> 20 % uint64(w.slots.Len()))).Tablet()
}

// victim chooses a machine, with a preference for leaders, because their failures do more harm.
func (r *run) victim(f Fault) *Machine {
	if f.Pick>>16%3 == 0 {
		if l := r.w.Leader(r.w.pickTablet(f)); l != nil && !l.retired {
			return l
		}
	}
	var all []*Machine
	for _, m := range r.w.machines {
		if !m.retired {
			all = append(all, m)
		}
	}
	if len(all) == 0 {
		return nil
	}
	return all[f.Pick%uint64(len(all))]
}

// other chooses another machine.
func (r *run) other(f Fault, not *Machine) *Machine {
	n := uint64(len(r.w.machines))
	for i := range n {
		if m := r.w.machines[(f.Pick>>8+i)%n]; m != not {
			return m
		}
	}
	return nil
}

// unsettled describes a difference from the expected final state, or returns "".
func (r *run) unsettled() string {
	if r.opts.Upgrade && r.phase == "settling" && !r.raised() {
		return "the format is still to be raised"
	}
	if r.removing > 0 {
		return "a dead node is still to be removed"
	}
	for _, m := range r.w.machines {
		if m.proc == nil && !m.retired {
			return m.Name() + " does not run"
		}
		if m.proc != nil && m.retired {
			return m.Name() + " runs, and should not"
		}
	}
	return r.w.Unsettled()
}

// judge runs the checks that need a quiet cluster.
func (r *run) judge(ctx context.Context) error {
	w, l := r.w, r.load
	// From now on all requests must succeed.
	l.since, l.failed = w.now, 0
	if r.transactions != nil {
		r.transactions.Settled()
	}
	if r.searchers != nil {
		r.searchers.Settled()
	}
	if r.scanners != nil {
		r.scanners.Settled()
	}
	if err := r.pass(ctx, 5*sec); err != nil || r.broken() {
		return err
	}
	l.Stop()
	if r.announcers != nil {
		r.announcers.check()
		l.unjudged += counters
	}
	if r.scanners != nil {
		l.unjudged += r.scanners.Check()
	}
	if r.transactions != nil {
		r.transactions.Check()
		l.unjudged += r.transactions.History.Keys() + r.transactions.watchedKeys
	}
	if r.carts != nil {
		r.carts.Check()
		l.unjudged += len(r.carts.History.Audits())
	}
	if r.searchers != nil {
		r.searchers.Check()
		l.unjudged += len(r.searchers.articles)
	}
	if r.follower != nil {
		r.follower.check()
	}
	if w.residents != nil {
		w.residents.check()
		l.unjudged += w.residents.count
	}
	if r.hoard != nil {
		l.unjudged += r.hoard.check()
	}
	w.disperse()
	if r.broken() {
		return nil
	}
	if l.failed > 0 {
		w.violate("%s failed after the cluster had settled", plural(l.failed, "request"))
		return nil
	}
	if !l.readAll() {
		return nil
	}
	ended := r.within(20*sec, func() string {
		why := r.unsettled()
		if why == "" {
			why = w.leftovers()
		}
		if why == "" && r.searchers != nil && r.follower == nil { // a backup keeps its snapshots for longer
			why = w.openSnapshots()
		}
		if why == "" {
			why = w.Disagreement()
		}
		return why
	})
	if !ended {
		return nil
	}
	if err := l.checkHistories(ctx); err != nil || r.broken() {
		return err
	}
	r.within(20*sec, r.miscounted)
	return nil
}

// within advances the time until wrong returns "". If that takes longer than limit, it reports a violation and returns
// false.
func (r *run) within(limit time.Duration, wrong func() string) bool {
	w := r.w
	for end := w.now + limit; ; w.Run(100 * ms) {
		why := wrong()
		if why == "" {
			return true
		}
		if w.now > end || len(w.violations) > 0 { // a violation stops the time
			w.violate("when all was quiet: %s", why)
			return false
		}
	}
}
