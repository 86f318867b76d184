package tablet

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// reads holds the pending reads of one group. One ReadIndex request serves all reads that wait when a turn begins.
// They are executed once a majority has confirmed the leader and the applied position has reached the read index.
type reads struct {
	queued  []read // reads without a ReadIndex request
	batches []readBatch
	next    uint64 // id of the latest batch
	count   int

	contexts uint64 // number of contexts so far
	// crossSlot is the log index of the latest CrossSlot that this replica has proposed.
	crossSlot uint64
	pending   statemachine.CommandBuffer // of Position
}

type read struct {
	commands []request.Command
	waiter   Waiter
	merged   bool
	long     LongReader
	notes    *ReadNotes
	// The number of splits that this replica had applied when it accepted the read, and the version of its layout.
	splits int
	layout uint64
	// expiry is the tablet time of the Expiry entry for which the read waits, or 0.
	expiry int64
	// awaitedBatch is set by LongRead.AwaitBatch.
	awaitedBatch bool
}

type readBatch struct {
	id        uint64
	confirmed bool
	index     uint64
	reads     []read
}

func (r *reads) len() int { return len(r.queued) + r.count }

func (r *reads) hasQueued() bool { return len(r.queued) > 0 }

func (r *reads) add(rd read) { r.queued = append(r.queued, rd) }

// addAt adds a read that waits until the log is applied up to an index.
func (r *reads) addAt(index uint64, rd ...read) {
	r.next++
	r.batches = append(r.batches, readBatch{id: r.next, confirmed: true, index: index, reads: rd})
	r.count += len(rd)
}

// startBatch puts all queued reads into a batch and returns the batch id as the context of a ReadIndex request.
func (r *reads) startBatch() []byte {
	r.next++
	r.batches = append(r.batches, readBatch{id: r.next, reads: r.queued})
	r.count += len(r.queued)
	r.queued = nil
	return binary.BigEndian.AppendUint64(nil, r.next)
}

// confirm records the response to a ReadIndex request.
func (r *reads) confirm(context []byte, index uint64) {
	if len(context) != 8 {
		return
	}
	id := binary.BigEndian.Uint64(context)
	for i := range r.batches {
		if r.batches[i].id == id {
			r.batches[i].confirmed, r.batches[i].index = true, index
		}
	}
}

// due reports whether a read can be executed at the applied index.
func (r *reads) due(applied uint64) bool {
	return slices.ContainsFunc(r.batches, func(b readBatch) bool { return b.due(applied) && len(b.reads) > 0 })
}

func (b *readBatch) due(applied uint64) bool { return b.confirmed && b.index <= applied }

// take removes and returns the first read that can be executed at the applied index.
func (r *reads) take(applied uint64) (rd read, ok bool) {
	for i := 0; i < len(r.batches); {
		b := &r.batches[i]
		if !b.due(applied) {
			i++
			continue
		}
		if len(b.reads) > 0 {
			rd, b.reads[0], ok = b.reads[0], read{}, true
			b.reads = b.reads[1:]
			r.count--
		}
		if len(b.reads) == 0 {
			r.batches = slices.Delete(r.batches, i, i+1)
		}
		if ok {
			break
		}
	}
	return rd, ok
}

// abandon ends all reads with request.Unknown.
func (r *reads) abandon() {
	for _, rd := range r.queued {
		rd.waiter.Ended(request.Unknown, nil)
	}
	for _, b := range r.batches {
		for _, rd := range b.reads {
			rd.waiter.Ended(request.Unknown, nil)
		}
	}
	*r = reads{next: r.next, contexts: r.contexts, crossSlot: r.crossSlot}
}

// Read executes commands over a state that includes every write acknowledged before the call. Under a read lease it
// answers within the call; otherwise a majority must first confirm that this replica still leads. now must be a time
// after the read arrived.
func (g *Group) Read(now time.Duration, r *Request) request.Outcome {
	if !g.leading {
		return request.NotLeader
	}
	end, renewAt := g.Lease(now)
	if now < end {
		if now >= renewAt {
			g.renewLease(now)
		}
		g.serveRead(now, g.newRead(r))
		return request.Accepted
	}
	if g.reads.len() >= maxWaiting {
		return request.QueueFull
	}
	if g.corruption.stuck {
		return request.Damaged
	}
	g.touch(now)
	g.reads.add(g.newRead(r))
	return request.Accepted
}

func (g *Group) newRead(r *Request) read {
	return read{commands: r.Commands, waiter: r.Waiter, merged: r.Merged, long: r.Long, notes: r.Notes, splits: g.split.applied, layout: g.Layout().Number()}
}

// Peek evaluates one read over the applied state, without asking whether this replica still leads. So the reply is only a hint.
func (g *Group) Peek(now time.Duration, commands []request.Command) (reply []byte, o request.Outcome) {
	if g.head.state.Excludes(commands) {
		return nil, request.Moved
	}
	r := g.readContext(now)
	replies, _ := g.cfg.Machine.Read(&r, commands, nil)
	if len(replies) == 0 {
		return nil, request.Locked
	}
	return replies[0], request.Done
}

// readContext returns the context of a read of the applied state.
func (g *Group) readContext(now time.Duration) statemachine.ReadContext {
	g.reads.contexts++
	return statemachine.ReadContext{
		State: g.cfg.Store, Time: g.clock.Now(now), Recorded: g.head.state.Time, Seed: uint64(now) ^ g.reads.contexts<<40, MaxValue: g.cfg.MaxValue,
		Databases: g.head.state.Databases, Sizes: &g.head.state.Sizes, Removed: g.head.state.Removed, Swaps: g.Swaps(), Format: g.Format(),
		Locks: g.Locks(), Lookups: g.cfg.Lookups, Known: g.cfg.Long, Accesses: g.cfg.Accesses.Accesses(), Micros: g.head.state.Micros,
	}
}

// needsReadIndex reports whether a majority must confirm that this replica still leads.
func (g *Group) needsReadIndex() bool { return (g.reads.hasQueued() || g.lease.renew) && g.Serving() }

// serveRead executes a read over the current state and returns the size of its replies. If the read finds an expired
// key or field, it is answered only after an Expiry entry, which deletes expired data. The read is then executed at the
// time that the log has recorded: for every later leader, the same data has expired, even if the entry has not deleted all.
func (g *Group) serveRead(now time.Duration, rd read) (size int) {
	if rd.long != nil {
		rd.long.Due(&LongRead{group: g, read: rd})
		return 0
	}
	if !g.mayEvaluate(&rd) {
		return 0
	}
	if len(rd.commands) == 0 { // it only confirms the leader after a dry run
		rd.waiter.Ended(request.Done, nil)
		return 0
	}
	e := g.newEvaluation(now, &rd)
	e.run(g.cfg.Machine, rd.commands)
	return g.endRead(now, rd, &e)
}

// mayEvaluate reports whether the tablet still has the keys of a read, in the same slots. Otherwise it ends the read.
func (g *Group) mayEvaluate(rd *read) bool {
	if rd.layout != g.Layout().Number() {
		rd.waiter.Ended(request.LayoutChanging, nil) // the next attempt finds out what the change means for the read
		return false
	}
	if g.head.state.Excludes(rd.commands) || rd.splits != g.split.applied && statemachine.ConcernsAllSlots(rd.commands) {
		rd.waiter.Ended(request.Moved, nil)
		return false
	}
	return true
}

// evaluation is the evaluation of a read over one state.
type evaluation struct {
	context *statemachine.ReadContext

	replies [][]byte
	expired statemachine.KeyList
}

func (g *Group) newEvaluation(now time.Duration, rd *read) evaluation {
	r := g.readContext(now)
	if g.Serving() { // a follower may apply an entry before its leader
		r.Applied = g.Applied()
	}
	if g.cfg.Sharing != nil {
		r.Shared = g.cfg.Sharing(g)
	}
	if rd.expiry != 0 && rd.expiry <= g.head.state.Time {
		r.Time, r.AfterExpiry = g.head.state.Time, true
	}
	return evaluation{context: &r}
}

func (e *evaluation) run(m statemachine.Machine, commands []request.Command) {
	e.replies, e.expired = m.Read(e.context, commands, nil)
}

// endRead answers a read after its evaluation, or proposes the Expiry entry for which the read has to wait.
func (g *Group) endRead(now time.Duration, rd read, e *evaluation) (size int) {
	for _, reply := range e.replies {
		size += len(reply)
	}
	if e.context.Locked {
		g.awaitUnlock(rd, e.context.Locks)
		return size
	}
	if rd.notes != nil {
		rd.notes.Found += e.context.Found
		rd.notes.Missed += e.context.Missed
	}
	if e.context.CrossSlot {
		g.RecordCrossSlot(now)
	}
	if e.context.Corruption != nil {
		g.NoteCorruption(e.context.Corruption)
		if !g.OnlyReplica() {
			rd.waiter.Ended(request.Unknown, nil) // the caller retries with the next leader
			return size
		}
	}
	if len(e.expired) == 0 || e.context.AfterExpiry {
		rd.waiter.Ended(request.Done, e.replies)
		return size
	}
	if !g.leading {
		rd.waiter.Ended(request.NotLeader, nil)
		return size
	}
	if g.Expire(now, e.expired) != request.Accepted {
		rd.waiter.Ended(request.Unknown, nil)
		return size
	}
	rd.expiry = e.context.Time
	g.reads.addAt(g.lastIndex(), rd)
	return size
}

// CrossSlotEvery is the interval at which the log records that reads use keys of several slots together. Later leaders then know
// it too.
const CrossSlotEvery = time.Hour

// CrossSlot returns the tablet time at which a command last used keys of several slots together, in milliseconds since 1970; 0
// means never. That of a read may be up to CrossSlotEvery ago.
func (g *Group) CrossSlot() int64 { return g.head.state.CrossSlot }

// RecordCrossSlot proposes a CrossSlot if the last one is long ago, and reports whether it has tried that.
func (g *Group) RecordCrossSlot(now time.Duration) bool {
	if !g.Serving() || g.reads.crossSlot > g.head.applied.Index || g.clock.Now(now)-g.CrossSlot() < CrossSlotEvery.Milliseconds() {
		return false
	}
	at := g.lastIndex() + 1
	g.touch(now)
	if g.propose(&statemachine.Entry{Kind: statemachine.CrossSlot, Time: g.clock.Now(now)}) == request.Accepted {
		g.reads.crossSlot = at
	}
	return true
}
