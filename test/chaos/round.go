package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/links"
	"github.com/quorddb/quord/test/workload"
)

// Bounds on the size of a cluster, on the time to become healthy after a fault, and on the time to start.
const (
	minNodes    = 3
	maxNodes    = 7
	healWithin  = time.Minute
	startWithin = 90 * time.Second
)

// clientTimeout is the clients' timeout for a reply. It is shorter than a long pause, so that a paused node does not
// block the clients all the time.
const clientTimeout = 3 * time.Second

// round is one cluster with its clients and faults.
type round struct {
	seed    uint64
	start   time.Time
	cluster *cluster.Cluster
	net     *links.Network
	names   *nameServer     // nil with --upgrade, because the release would ask the name servers of the machine
	all     *workload.Nodes // nodes that the workloads use: all members
	calm    *workload.Nodes // nodes that the probes use: members without a fault
	batches *workload.Batches
	across  *workload.Transactions
	queues  *workload.Queues
	carts   *workload.Carts
	probes  *workload.Probes
	report  *report
	out     io.Writer
	small   map[*cluster.Node]string // nodes with a small disk, and the file that fills it
	damaged *cluster.Node            // guarded by mu: the node that was started again with an unreadable sector, or nil
	disks   []string                 // mount points of the small disks
	hostile bool                     // run hostile clients beside the others
	upgrade *fault                   // comes before all others; nil without --upgrade
	several bool                     // several faults may be active at once; set before they begin
	trimmed atomic.Bool              // a wrong clock or a full disk may have made the tablets drop their history

	mu      sync.Mutex
	members []*cluster.Node          // guarded by mu; members of the cluster, running or not
	claimed map[*cluster.Node]bool   // guarded by mu; victims of active faults
	clocks  map[*cluster.Node]string // guarded by mu; the files that shift the nodes' clocks
}

func runRound(ctx context.Context, o options, seed uint64, length time.Duration) (result *report, err error) {
	rng := rand.New(rand.NewPCG(seed, 0))
	r := &round{
		seed: seed, hostile: o.hostile, start: time.Now(), report: newReport(), out: os.Stdout, small: map[*cluster.Node]string{},
		claimed: map[*cluster.Node]bool{}, clocks: map[*cluster.Node]string{},
	}
	result = r.report
	cfg := r.draw(rng, o)
	if !o.upgrade {
		if r.names, err = startNameServer(); err != nil {
			return result, err
		}
		defer r.names.conn.Close()
		cfg.HostName = hostName
	}
	r.cluster, err = cluster.New(cfg)
	if err != nil {
		return result, err
	}
	timeline, err := os.Create(filepath.Join(r.cluster.Dir, "timeline.txt"))
	if err != nil {
		return result, err
	}
	defer timeline.Close()
	r.out = io.MultiWriter(os.Stdout, timeline)
	defer func() {
		if err != nil && o.wait && ctx.Err() == nil {
			r.say("wrong: %v\nthe nodes in %s run on until this is interrupted", err, r.cluster.Dir)
			<-ctx.Done()
		}
		if ctx.Err() != nil {
			err = errors.Join(err, context.Cause(ctx))
		}
		r.cluster.Stop()
		err = errors.Join(err, r.net.Close(), r.logs())
		err = errors.Join(err, r.unmount(err != nil || o.keep))
		if err == nil && !o.keep {
			err = r.cluster.Remove()
			return
		}
		if err != nil {
			r.say("wrong: %v", err)
		}
		r.say("directories, logs and timeline are kept in %s", r.cluster.Dir)
	}()
	r.say("%d nodes, %d tablets, a silent node is replaced after %s", cfg.Nodes, cfg.Tablets, cfg.ReplaceAfter)
	for i, n := range r.cluster.Nodes {
		if i < smallDisks && mayMount() {
			if err := r.shrink(n); err != nil {
				return result, err
			}
		}
		if err := r.equip(n); err != nil {
			return result, err
		}
	}
	if o.upgrade {
		if r.upgrade, err = r.beginWithRelease(cfg.Tags); err != nil {
			return result, err
		}
	}
	starting, cancel := context.WithTimeoutCause(ctx, startWithin, fmt.Errorf("starting took more than %s", startWithin))
	defer cancel()
	if err := r.cluster.StartAll(starting); err != nil {
		return result, err
	}
	r.members = slices.Clone(r.cluster.Nodes)
	r.say("healthy; %s of faults begin", length)
	return result, r.runLoad(ctx, rng, o.faults, length)
}

// draw chooses the size and the settings of the cluster.
func (r *round) draw(rng *rand.Rand, o options) cluster.Config {
	pick := func(of ...int) int { return of[rng.IntN(len(of))] }
	cfg := cluster.Config{
		Nodes: pick(3, 4, 5, 5, 6), Tablets: pick(1, 1, 16, 64), Tags: []string{"testclock", "testdisk", "testlanes", "testleaves", "testnames", "testschedule"},
		ReplaceAfter: time.Duration(pick(3, 10, 300)) * time.Second,
	}
	if o.nodes != 0 {
		cfg.Nodes = o.nodes
	}
	// So little that the store soon flushes its memtables. With the larger size it keeps residents.
	cfg.Flags = []string{"--memory", []string{"64MiB", "65MiB"}[r.seed%2]}
	if o.debug {
		cfg.Flags = append(cfg.Flags, "--log-level", "debug")
	}
	r.net = links.New(r.seed, r.owner)
	cfg.Links = r.net
	return cfg
}

// owner returns the name of the node whose process has the given socket.
func (r *round) owner(socket uint64) (string, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.cluster.Nodes {
		if links.Owns(n.LastPID(), socket) {
			return n.Name, true
		}
	}
	return "", false
}

// equip gives a node a clock that can be shifted, and a disk with sectors that can become unreadable. Every second node gets
// several loops, and the others have one, whatever the machine. Two of three nodes get a fixed schedule of syncs, whatever the disk.
func (r *round) equip(n *cluster.Node) error {
	file := filepath.Join(r.cluster.Dir, n.Name+".clock")
	if err := os.WriteFile(file, make([]byte, 8), 0o644); err != nil {
		return err
	}
	n.Env = append(n.Env, "TESTCLOCK_SHIFT="+file, "TESTDISK_SECTORS="+sectorsOf(n))
	r.mu.Lock()
	defer r.mu.Unlock()
	n.Env = append(n.Env, [...]string{"GOMAXPROCS=8", "GOMAXPROCS=2"}[slices.Index(r.cluster.Nodes, n)%2])
	if i := uint64(slices.Index(r.cluster.Nodes, n)); i%3 > 0 {
		all := driver.Schedules()
		n.Env = append(n.Env, "TEST_SCHEDULE="+all[(r.seed+i)%uint64(len(all))].String())
	}
	r.clocks[n] = file
	return nil
}

// shift sets the offset of a node's clock.
func (r *round) shift(n *cluster.Node, by time.Duration) error {
	r.trimmed.Store(true)
	r.mu.Lock()
	name := r.clocks[n]
	r.mu.Unlock()
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(binary.NativeEndian.AppendUint64(nil, uint64(by.Milliseconds())), 0)
	return errors.Join(err, f.Close())
}

// shiftAll sets the offset of all nodes' clocks.
func (r *round) shiftAll(by time.Duration) error {
	r.mu.Lock()
	nodes := slices.Collect(maps.Keys(r.clocks))
	r.mu.Unlock()
	var errs []error
	for _, n := range nodes {
		errs = append(errs, r.shift(n, by))
	}
	return errors.Join(errs...)
}

// say writes one line of the timeline.
func (r *round) say(format string, args ...any) {
	fmt.Fprintf(r.out, "%7.1f s  %s\n", time.Since(r.start).Seconds(), fmt.Sprintf(format, args...))
}

// The load: high enough that some command is always under way when a fault begins, and low enough for two cores.
const (
	historyClients = 10
	historyKeys    = 16
	historyPause   = 20 * time.Millisecond
	ledgerClients  = 2
	ledgerPause    = 20 * time.Millisecond
	sumClients     = 2
	batchReaders   = 2
	batchPause     = 100 * time.Millisecond
	queuePrefix    = "c:queue" // so the queues move with the counters
	queueClients   = 3
	queuePause     = 30 * time.Millisecond
	acrossClients  = 4
	acrossPause    = 30 * time.Millisecond
	probeKeys      = 24
	probePause     = 40 * time.Millisecond
	judgeWithin    = 2 * time.Minute
	flushKeys      = 6 // in as many tablets, so that nearly every node holds one of them
)

func (r *round) runLoad(ctx context.Context, rng *rand.Rand, kinds []*fault, length time.Duration) error {
	r.all, r.calm = workload.NewNodesWithin(clientTimeout), workload.NewNodesWithin(clientTimeout)
	for _, n := range r.members {
		r.all.Add(n.Addr)
		r.calm.Add(n.Addr)
	}
	defer r.all.Close()
	defer r.calm.Close()
	history := workload.NewHistory(r.all, "h:", historyKeys)
	history.Pause, history.Start = historyPause, r.start
	ledger, sums := workload.NewLedger(r.all, "l:"), workload.NewCounters(r.all, "c:", 4)
	sums.Pause, sums.Levels = historyPause, workload.AllLevels
	r.batches = workload.NewBatches(r.all, "b:")
	r.batches.Pause = batchPause
	r.across = workload.NewTransactions(r.all, "t")
	r.across.Pause = acrossPause
	r.queues = workload.NewQueues(r.all, queuePrefix, 2)
	r.queues.Pause = queuePause
	var err, missed error
	if r.carts, err = r.newCarts(ctx); err != nil {
		return err
	}
	var changes *feed
	if r.seed%2 == 1 { // not drawn, because that would change the plan of every seed
		if changes, err = r.newFeed(ctx); err != nil {
			return err
		}
	}
	scans, err := r.newScans(ctx)
	if err != nil {
		return err
	}
	var keys []string
	for i := range probeKeys {
		keys = append(keys, fmt.Sprintf("p:%d", i))
	}
	r.probes = workload.NewProbes(r.calm, probePause, keys...)

	using, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { _ = history.Run(using, historyClients) }) // the errors are checked at the end
	wg.Go(func() { ledger.Run(using, ledgerClients, ledgerPause) })
	wg.Go(func() { _ = sums.Run(using, sumClients) })        // the errors are checked by Verify
	wg.Go(func() { _ = r.batches.Run(using, batchReaders) }) // the errors are checked at the end
	wg.Go(func() { r.across.Run(using, acrossClients) })
	wg.Go(func() { r.queues.Run(using, queueClients) })
	wg.Go(func() { r.carts.Run(using, cartClients) })
	wg.Go(func() { r.probes.Run(using) })
	wg.Go(func() { missed = r.scan(using, scans) })
	if changes != nil {
		wg.Go(func() { changes.follow(using) })
	}
	if r.hostile {
		wg.Go(func() { workload.RunHostile(using, r.all) })
	}
	harming, end := r.watchProcesses(ctx)
	err = r.injectFaults(harming, rng, kinds, length)
	if err == nil {
		err = r.awaitHealthy(harming)
	}
	if ctx.Err() == nil && harming.Err() != nil {
		err = context.Cause(harming) // the other errors follow from it
	}
	end(nil)
	stop()
	wg.Wait()
	if err != nil {
		// The results are still checked: a cluster that does not recover may also have lost writes.
		r.net.Heal()
	}
	if err = errors.Join(err, missed, r.judge(ctx, history, ledger, sums)); err == nil && changes != nil {
		err = r.judgeFeed(ctx, changes)
	}
	if err == nil {
		err = r.writeAll(ctx)
	}
	if err == nil {
		err = r.compare(ctx)
	}
	if err != nil {
		err = errors.Join(err, history.Keep(filepath.Join(r.cluster.Dir, "history.txt")))
	}
	return err
}

// compare stops all nodes, some time after the last write, and compares their replicas.
func (r *round) compare(ctx context.Context) error {
	if err := workload.Sleep(ctx, quiet); err != nil {
		return err
	}
	// A synced write makes all earlier writes of the node durable, whatever their tablet.
	for i := range flushKeys {
		client, addr := r.all.At(i)
		if err := client.Set(ctx, fmt.Sprintf("f:%d", i), "x", 0).Err(); err != nil {
			return fmt.Errorf("a last write through %s: %w", addr, err)
		}
	}
	slots, err := r.slots(ctx)
	if err == nil {
		err = workload.Sleep(ctx, quiet) // until the followers have applied those writes too
	}
	if err != nil {
		return err
	}
	// Only an orderly stop stores the state that a node would otherwise derive from its log again.
	members := r.others(nil)
	stopped := make([]error, len(members))
	var wg sync.WaitGroup
	for i, n := range members {
		wg.Go(func() { stopped[i] = n.Terminate(ctx) })
	}
	wg.Wait()
	if err := errors.Join(stopped...); err != nil {
		return err
	}
	compared, err := compare(members, slots)
	if err == nil && compared == 0 {
		err = errors.New("no two replicas have applied the same entries, so none were compared")
	}
	r.report.compared = compared
	r.say("%d replicas compared, byte by byte", compared)
	return err
}

// injectFaults injects faults in random order until the time is over. Splits come first: even a short round has some, and the
// other faults meet several tablets.
func (r *round) injectFaults(ctx context.Context, rng *rand.Rand, kinds []*fault, length time.Duration) error {
	if r.upgrade != nil {
		if err := r.inject(ctx, r.upgrade, rng); err != nil {
			return fmt.Errorf("upgrade: %w", err)
		}
	}
	end := time.Now().Add(length)
	var deck []*fault
	for first := true; time.Now().Before(end); first = false {
		if len(deck) == 0 {
			deck = slices.Clone(kinds)
			rng.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
			if at := slices.IndexFunc(deck, func(f *fault) bool { return f.name == "divide" }); first && at > 0 {
				deck[0], deck[at] = deck[at], deck[0]
			}
		}
		f := deck[0]
		deck = deck[1:]
		if err := r.inject(ctx, f, rng); err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
		if err := ctx.Err(); err != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

// inject runs one fault, waits until the cluster is healthy, and records the effect on the probes.
func (r *round) inject(ctx context.Context, f *fault, rng *rand.Rand) error {
	begun := time.Now()
	err := f.run(ctx, r, rng)
	if errors.Is(err, errNotNow) {
		return nil
	}
	if err != nil {
		return err
	}
	undone := time.Now()
	if err := r.awaitHealthy(ctx); err != nil {
		return err
	}
	e := r.effect(f.name, begun, undone, time.Now())
	r.report.note(e)
	r.say("%-10s %s", f.name, e)
	return nil
}

// awaitHealthy waits until the cluster is healthy with all members up. It returns an error if a member's process has
// ended.
func (r *round) awaitHealthy(ctx context.Context) error {
	cause := fmt.Errorf("the cluster is not healthy %s after the fault was undone", healWithin)
	within, cancel := context.WithTimeoutCause(ctx, healWithin, cause)
	defer cancel()
	r.mu.Lock()
	members := slices.Clone(r.members)
	r.mu.Unlock()
	for _, n := range members {
		if !n.Running() {
			return fmt.Errorf("%s has ended by itself\n%s", n.Name, n.Tail(30))
		}
	}
	for _, n := range members {
		if err := n.WaitReady(within); err != nil {
			return err
		}
	}
	// Every member is asked, because the failure detector of some may not have noticed the fault yet.
	var err error
	for _, n := range members {
		if err == nil {
			_, err = r.cluster.WaitHealthy(within, n, func(s admin.Status) bool { return s.Nodes.Up == len(members) })
		}
	}
	if err != nil {
		var tails strings.Builder
		for _, n := range members {
			s, asked := r.cluster.Status(ctx, n)
			fmt.Fprintf(&tails, "%s says: %+v %v\n%s\n", n.Name, s, asked, n.Tail(5))
		}
		return fmt.Errorf("%w\n%s", err, tails.String())
	}
	return nil
}

// judge reads all keys once more and checks all results.
func (r *round) judge(ctx context.Context, history *workload.History, ledger *workload.Ledger, sums *workload.Counters) error {
	within, cancel := context.WithTimeoutCause(ctx, judgeWithin, fmt.Errorf("reading everything back took more than %s", judgeWithin))
	defer cancel()
	errs := []error{history.ReadAll(within, historyClients), r.batches.Err(), r.across.Check(within), r.judgeCarts(within)}
	r.mu.Lock()
	members := slices.Clone(r.members)
	r.mu.Unlock()
	for _, n := range members[:min(2, len(members))] {
		errs = append(errs, ledger.Verify(within, n.Addr), sums.Verify(within, n.Addr), r.queues.Verify(within, n.Addr))
	}
	errs = append(errs, history.Wrong(), history.Check(judgeWithin, filepath.Join(r.cluster.Dir, "history.html")))
	r.report.count(history, ledger, sums, r.net.Stats())
	r.say("judged: %s; %d keys of the ledger; %s; %d reads of keys that are written together; %s; %s", history.Summary(), ledger.Count(), sums.Tally(),
		r.batches.Reads(), r.across, r.queues)
	return errors.Join(errs...)
}

// logs returns an error for each log with a line that is always a bug.
func (r *round) logs() error {
	var errs []error
	for _, n := range r.cluster.Nodes {
		if line := n.Broken(); line != "" {
			errs = append(errs, fmt.Errorf("%s: its log says: %s", n.Name, line))
		}
	}
	return errors.Join(errs...)
}
