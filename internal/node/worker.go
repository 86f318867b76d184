package node

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/peer"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	tickEvery = 10 * time.Millisecond // minimum interval between ticks of the core
	// longestSleep is the maximum time that an idle worker sleeps, regardless of the core, because timers do not count
	// the time during a suspension of the machine.
	longestSleep = time.Second
)

// inbox holds the input of the worker.
type inbox struct {
	mu     sync.Mutex
	taken  sync.Cond // signalled when the worker has taken the input; uses mu
	reqs   []*request.Request
	events []event
	bytes  int
	limit  int // maximum of bytes; readers of connections wait while it is exceeded
	closed bool
	wanted int  // number of requests that wake the worker; see groupCommit
	quiet  bool // writes do not wake the worker, because it would only hold them

	wake chan struct{} // has one token while there is input
}

// event is a frame of a peer or a function for the worker. Events keep their order.
type event struct {
	from  ident.NodeID
	frame []byte
	call  func(*core.Core)
}

func (in *inbox) init(limit int) {
	in.limit = limit
	in.taken.L = &in.mu
	in.wake = make(chan struct{}, 1)
}

func (in *inbox) signal() {
	select {
	case in.wake <- struct{}{}:
	default:
	}
}

func (in *inbox) requests(reqs []*request.Request) bool {
	in.mu.Lock()
	closed := in.closed
	if !closed {
		in.reqs = append(in.reqs, reqs...)
	}
	enough := len(in.reqs) >= in.wanted && (!in.quiet || slices.ContainsFunc(reqs, isRead))
	in.mu.Unlock()
	if enough {
		in.signal()
	}
	return !closed
}

func (in *inbox) frame(from ident.NodeID, frame []byte) {
	in.mu.Lock()
	for in.bytes > in.limit && !in.closed {
		in.taken.Wait()
	}
	if !in.closed { // after close, no goroutine would take it
		in.bytes += len(frame)
		in.events = append(in.events, event{from: from, frame: frame})
	}
	in.mu.Unlock()
	in.signal()
}

// call queues fn for the worker. It returns false if the worker has ended.
func (in *inbox) call(fn func(*core.Core)) bool {
	in.mu.Lock()
	closed := in.closed
	if !closed {
		in.events = append(in.events, event{call: fn})
	}
	in.mu.Unlock()
	in.signal()
	return !closed
}

// take returns the waiting input and replaces it by the given empty slices.
func (in *inbox) take(reqs []*request.Request, events []event) ([]*request.Request, []event) {
	in.mu.Lock()
	reqs, in.reqs = in.reqs, reqs
	events, in.events = in.events, events
	in.bytes = 0
	in.mu.Unlock()
	in.taken.Broadcast()
	return reqs, events
}

func (in *inbox) close() {
	in.mu.Lock()
	in.closed = true
	in.mu.Unlock()
	in.taken.Broadcast()
	in.signal()
}

// worker owns the core.
type worker struct {
	core      *core.Core
	clock     clock
	store     kv.Store
	net       *peer.Transport
	publisher *publisher
	log       *slog.Logger
	inbox     inbox
	commits   groupCommit
	disk      diskWait
	busy      busyWorker
	reqs      []*request.Request // taken from the inbox
	events    []event
	syncs     chan kv.Pending // to the goroutine that waits for the disk
	synced    chan error
	syncTimes syncTimes
	broken    <-chan error  // the reason why the store refuses writes, even if there are none; may be nil
	asleep    time.Duration // how long the worker has waited for input or for the disk, since its start
	done      chan struct{}
	cause     error // why the worker ended by itself; set before done is closed

	revision uint64 // revision of the registry that the connections correspond to
	members  map[ident.NodeID]bool
	tokens   []registry.JoinToken           // the join tokens at that revision
	removed  map[ident.NodeID]time.Duration // nodes that may no longer connect, and when to disconnect them
	// configure passes the users and the parameters of CONFIG SET to the front end; nil before it serves.
	configure  func(*registry.Registry)
	configured *registry.Registry       // the latest argument of configure
	evaluated  func(took time.Duration) // tells the store how long it took to derive changes; may be nil
	frames     func(to ident.NodeID, frame []byte)
	unsent     uint64
	// adoptTLS passes each registry to the node's certificate. It may be nil.
	adoptTLS func(*registry.Registry)
}

// newWorker returns a worker for c. limit is the size of its inbox in bytes of frames.
func newWorker(c *core.Core, s kv.Store, limit int, log *slog.Logger) *worker {
	w := &worker{
		core: c, store: s, log: log, done: make(chan struct{}), syncs: make(chan kv.Pending), synced: make(chan error, 1),
		members: map[ident.NodeID]bool{}, removed: map[ident.NodeID]time.Duration{},
	}
	w.inbox.init(limit)
	w.frames = func(to ident.NodeID, frame []byte) {
		if err := w.send(to, frame); err != nil && !errors.Is(err, peer.ErrNoConnection) {
			w.unsent++ // Raft and the routers retry
			if w.unsent&(w.unsent-1) == 0 {
				w.log.Warn("a frame was not sent", "to", to, "bytes", len(frame), "error", err, "so_far", w.unsent)
			}
		}
	}
	return w
}

// run runs turns until ctx ends or the core fails.
func (w *worker) run(ctx context.Context) {
	defer close(w.done)
	defer w.drain()
	timer := time.NewTimer(0)
	defer timer.Stop()
	defer close(w.syncs)
	go w.waitForDisk()
	var nextTick time.Duration
	for {
		runtime.Gosched() // goroutines that are about to add input do so now, and share the sync
		w.awaitWrites()
		took := w.handleInput(false)
		at := monotonic()
		if idle := w.idle(at, nextTick); !took && idle > 0 {
			timer.Reset(idle)
			asleep := elapsed()
			select {
			case <-w.inbox.wake:
			case <-timer.C:
			case err := <-w.broken:
				w.cause = err
				return
			case <-ctx.Done():
				return
			}
			w.asleep += elapsed() - asleep
			continue
		}
		if at >= nextTick {
			nextTick, w.busy.ticked = at+tickEvery, elapsed()
			w.core.At(w.clock.now())
			w.core.Tick()
		}
		if err := w.turns(); err != nil {
			w.cause = err
			return
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// idle returns how long the worker can sleep if no input arrives: until the core needs a tick, but at least until next.
func (w *worker) idle(at, next time.Duration) time.Duration {
	if w.core.HasWork() {
		return 0
	}
	if len(w.removed) == 0 {
		next = max(next, w.core.Next())
	}
	return min(next-at, longestSleep)
}

// handleInput passes the input to the core. It returns false if there was none. If no other node takes part in the writes, those that arrive
// while the worker waits for a sync are held back.
func (w *worker) handleInput(syncing bool) bool {
	clear(w.reqs)
	clear(w.events)
	w.reqs, w.events = w.inbox.take(w.reqs[:0], w.events[:0])
	if syncing && w.holdsWrites() {
		w.reqs = w.commits.hold(w.reqs)
	} else {
		w.reqs = w.commits.release(w.reqs)
	}
	if len(w.reqs) == 0 && len(w.events) == 0 {
		return false
	}
	w.core.At(w.clock.now())
	w.handle(w.events)
	w.core.Submit(w.reqs)
	return true
}

// waitForDisk waits for the sync of each Write, so that the worker can continue in the meantime.
func (w *worker) waitForDisk() {
	for p := range w.syncs {
		begun := elapsed()
		err := p.Wait()
		w.syncTimes.add(elapsed() - begun)
		w.synced <- err
	}
}

// write passes a Write to the store. If sync is true, the caller must call awaitSync before the next one.
func (w *worker) write(changes *kv.Write, sync bool) error {
	if changes.Empty() {
		return nil
	}
	w.disk.lend(true)
	defer w.disk.lend(false)
	pending, err := w.store.Apply(changes, sync)
	if err != nil {
		return err
	}
	if sync {
		w.syncs <- pending
		return nil
	}
	return pending.Wait()
}

// awaitSync returns when the current Write is durable. Meanwhile it passes new input to the core and sends messages
// that do not depend on the disk: forwarded requests and replies to clients. It does not run a turn.
func (w *worker) awaitSync() error {
	w.disk.number.Add(1)
	defer w.disk.number.Add(1)
	w.commits.late = false
	defer w.inbox.setQuiet(false)
	begun, idle := elapsed(), time.Duration(0)
	for at := begun; ; at = elapsed() {
		w.inbox.setQuiet(w.holdsWrites())
		select {
		case err := <-w.synced:
			now := elapsed()
			w.asleep += now - at
			if w.holdsWrites() {
				w.inbox.holdWrites(&w.commits)
			}
			w.commits.ended(now, now-begun, idle+now-at)
			return err
		case <-w.inbox.wake:
			waited := elapsed() - at
			idle += waited
			w.asleep += waited
			w.handleInput(true)
			w.configureFront()
			w.core.BeforeSync(w.frames)
		}
	}
}

func (w *worker) handle(events []event) {
	for i := range events {
		e := &events[i]
		if e.call != nil {
			e.call(w.core)
			continue
		}
		if err := w.core.Receive(e.from, e.frame); err != nil {
			w.log.Error("a frame could not be read; the connection is closed", "from", e.from, "error", err)
			w.net.DropPeer(e.from)
			delete(w.members, e.from)
			w.revision = 0 // reconnects at the next call of connectMembers
		}
	}
}

// maxTurns is the maximum number of turns before the worker checks its inbox again.
const maxTurns = 8

// longTurns is the time after which the worker checks its inbox again before that.
const longTurns = 20 * time.Millisecond

// turns runs turns while the core has work. After longTurns, waiting input comes first: turns that install a snapshot take long.
func (w *worker) turns() error {
	start := elapsed()
	for range maxTurns {
		if !w.core.HasWork() || len(w.inbox.wake) > 0 && elapsed()-start > longTurns {
			break
		}
		t := w.core.Turn()
		if err := w.core.Err(); err != nil && !errors.Is(err, membership.ErrLeft) {
			w.report()
			return err
		}
		w.configureFront() // before a status tells other nodes that this one has the new users
		w.core.BeforeSync(w.frames)
		if err := w.write(&t.Write, t.Sync); err != nil {
			return err
		}
		if err := w.apply(); err != nil {
			return err
		}
		if err := w.core.Err(); err != nil && !errors.Is(err, membership.ErrLeft) {
			w.report()
			return err
		}
		if w.core.Burdened() {
			w.core.At(w.clock.now()) // the core measures how long a heavy write took
		}
		w.core.Applied()
		if messages := w.core.Published(); messages != nil {
			w.publisher.post(messages)
		}
		w.core.BeforeSync(w.frames) // replies need not wait for this disk, because their entries are durable on a majority
		if t.Sync {
			if err := w.awaitSync(); err != nil {
				return err
			}
		}
		w.core.At(w.clock.now())
		w.core.Persisted(w.frames)
	}
	w.report()
	at := monotonic()
	w.connectMembers(at)
	w.closeRemoved(at)
	w.adoptWatch()
	if err := w.core.Err(); err != nil {
		return err
	}
	return nil
}

// apply applies the committed entries of a turn, and passes their changes to the store.
func (w *worker) apply() error {
	for {
		start := elapsed()
		changes := w.core.Apply()
		if changes == nil {
			return nil
		}
		took := elapsed() - start
		if err := w.write(changes, false); err != nil {
			return err
		}
		if len(changes.Derived) > 0 && w.evaluated != nil {
			w.evaluated(took)
		}
	}
}

// report logs the events of the core.
func (w *worker) report() {
	for _, e := range w.core.Log() {
		w.log.Log(context.Background(), slog.Level(e.Level), e.Text, e.Attrs...)
	}
}

// connectMembers keeps connections to the members in the latest registry, and to no other nodes.
func (w *worker) connectMembers(at time.Duration) {
	reg := w.core.Membership().Registry()
	if reg == nil || reg.Revision() == w.revision {
		return
	}
	w.revision = reg.Revision()
	w.configureFront()
	if w.adoptTLS != nil {
		w.adoptTLS(reg)
	}
	wanted := map[ident.NodeID]bool{}
	for _, m := range reg.Members() {
		if m.ID != w.core.Membership().Self() {
			wanted[m.ID] = true
			w.net.SetPeer(m.ID, m.Addresses.Peer)
		}
	}
	for id := range w.members {
		if !wanted[id] {
			w.removed[id] = at + closeAfter
		}
	}
	w.members = wanted
	w.publisher.setMembers(slices.Collect(maps.Keys(wanted)))
	if slices.ContainsFunc(w.tokens, func(t registry.JoinToken) bool { _, valid := reg.JoinToken(t.Key); return !valid }) {
		for _, p := range w.net.Peers() { // other nodes than members have connected with a join token, perhaps this one
			if !wanted[p.ID] {
				w.removed[p.ID] = at + closeAfter
			}
		}
	}
	w.tokens = reg.JoinTokens()
}

// closeAfter is the time for which the connection to a node is kept after its removal or the end of a join token, so
// that the reply to its last request and the new registry can reach it.
const closeAfter = time.Second

// closeRemoved closes the connections to nodes that may no longer connect.
func (w *worker) closeRemoved(at time.Duration) {
	for id, until := range w.removed {
		switch {
		case w.members[id]:
			delete(w.removed, id)
		case at >= until:
			delete(w.removed, id)
			w.net.DropPeer(id)
		}
	}
}

// drain ends the remaining requests and calls.
func (w *worker) drain() {
	w.inbox.close()
	reqs, events := w.inbox.take(nil, nil)
	reqs = w.commits.release(reqs)
	for _, r := range reqs {
		r.End(nil, stopped)
	}
	w.core.Stop(stopped)
	for _, e := range events {
		if e.call != nil {
			e.call(nil)
		}
	}
}

var stopped = &request.Failure{Outcome: request.Busy, Message: "this node is stopping"}

// do runs fn on the worker and waits for it, unless ctx or the worker ends first. It returns true if fn ran. If it
// returns false, fn will never run, so fn may write to variables of the caller.
func (w *worker) do(ctx context.Context, fn func(*core.Core)) bool {
	var begun atomic.Bool // set by the worker when it starts fn, or by the caller when it gives up
	ran := make(chan bool, 1)
	if !w.inbox.call(func(c *core.Core) {
		if !begun.CompareAndSwap(false, true) {
			return
		}
		if c != nil {
			fn(c)
		}
		ran <- c != nil
	}) {
		return false
	}
	select {
	case ok := <-ran:
		return ok
	case <-ctx.Done():
		if begun.CompareAndSwap(false, true) {
			return false
		}
		return <-ran
	}
}
