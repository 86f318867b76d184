package server

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/front/budget"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
)

const (
	// maxRunBytes and maxRunCommands bound one request. A request that writes becomes one log entry.
	maxRunBytes    = 1 << 20
	maxRunCommands = 256
	// keepReply is the size up to which a reply buffer is kept for the next batch.
	keepReply = 16 << 10
	// scanTablets is the number of tablets in a batch up to which a linear search finds a run; above it, an index is
	// used.
	scanTablets = 8
	// firstRequests is the number of requests that are submitted together while the size of replies is unknown.
	firstRequests = 256
)

// batch holds the commands that a session executes together. Batches are pooled: an idle session has none. A batch
// belongs to the goroutine of its session; only Ended is called from others.
type batch struct {
	backend  Backend
	slots    *slot.Map       // for the whole plan
	policies policy.Policies // for the whole plan
	srv      *Server
	replies  *budget.Budget
	claim    *budget.Claim // of the session
	stopping <-chan struct{}

	calls []call
	parts []replyRef // the parts of split calls, in the order of the calls
	// partOf holds, for each key of a split call, the index of the part that contains the key.
	partOf []int32
	bytes  int                      // of all arguments
	level  request.Level            // of the next reads
	copies uint8                    // of the next writes, see session.copies
	texts  map[script.Digest][]byte // of the scripts in place of which the tablets get the SHA1

	runs  []*run // runs[:used] are in use, the rest is spare
	used  int
	waves [][]*run
	// last holds the latest run of each tablet in the batch. If there are more than scanTablets, lastOf maps the position
	// of a tablet in slots to its index in last, plus 1.
	last   []*run
	lastOf []int32

	// inline holds replies of the session itself, merged the combined reply of a split call.
	inline, merged []byte
	mark           int // start of the current call's reply in inline
	out            []byte
	largest        int           // longest reply of the batch
	held           int           // bytes of replies in memory, with the values that they refer to
	limit          int           // no new requests while held is above it, except for the reply that is due
	reserved       int           // bytes reserved for held; see replies.go
	prepaid        int           // part of reserved that is for one particular reply
	missing        int           // size of the reply that found no memory; 0 if there is none
	missingValue   budget.Wanted // value of that reply, if it refers to one
	caching        *caching      // of a session that is not told of its own changes, or nil
	requests       int           // submitted
	reads          readCount
	failed         bool // a request ended without replies

	published publications

	submit  []*request.Request
	asked   []*run // the runs of the requests in submit
	pending atomic.Int32
	done    chan struct{}
}

// call is one command of a client.
type call struct {
	entry *entry
	args  [][]byte
	// The reply is in inline, in one run, in several parts, or in a publication.
	kind     callKind
	muted    bool
	rejected bool            // refused before execution
	queued   bool            // part of a transaction, which EXEC executes
	queue    []queuedCommand // the commands that EXEC executes
	ref      replyRef
	from, to int // range in inline or in parts; or from is the index of the publication
	keys     int // start of the call's keys in partOf
}

type callKind uint8

const (
	inlineCall callKind = iota
	runCall
	splitCall
	publishCall
)

// replyRef locates the reply to one command of a run.
type replyRef struct {
	run *run
	at  int
}

// run is a sequence of commands on one tablet, all reads or all writes.
type run struct {
	request.Request // the current request: the commands without a reply so far
	commands        []request.Command
	answers         [][]byte // replies to the first commands
	values          [][]byte // if not nil, the value that follows the reply; see request.Request
	wave, bytes     int
	// own holds reply buffers of the batch that Backend.TryRead may reuse.
	own [][]byte
}

// has reports whether the command with index at has a reply or has failed.
func (r *run) has(at int) bool { return r.Failure != nil || at < len(r.answers) }

func (r *run) done() bool { return r.has(len(r.commands) - 1) }

func newBatch(s *Server) *batch {
	return &batch{
		srv: s, backend: s.backend, done: make(chan struct{}, 1),
		replies: s.replies, stopping: s.stopping.Done(), reserved: freeReplies,
		published: publications{done: make(chan struct{}, 1)},
	}
}

// Ended is called by the backend when a request of the wave has ended.
func (b *batch) Ended(*request.Request) {
	if b.pending.Add(-1) == 0 {
		b.done <- struct{}{}
	}
}

// add appends a command to the latest run of its tablet, or starts a new run. It returns a reference to the reply.
func (b *batch) add(tablet uint32, cmd request.Command, size int) replyRef {
	write := cmd.Spec.IsWrite()
	r, at := b.latest(tablet)
	if r == nil || r.Write != write || !write && r.Level != b.level || r.Copies != b.copies || r.bytes+size > maxRunBytes || len(r.commands) >= maxRunCommands {
		wave := 0
		if r != nil {
			wave = r.wave + 1
		}
		r = b.begin(b.slots, tablet, write, wave)
		if at < 0 {
			b.remember(tablet, r)
		} else {
			b.last[at] = r
		}
	}
	r.commands = append(r.commands, cmd)
	r.bytes += size
	return replyRef{run: r, at: len(r.commands) - 1}
}

// latest returns the latest run of a tablet and its index in last, or nil and -1 if the tablet is new to the batch.
func (b *batch) latest(tablet uint32) (*run, int) {
	if len(b.last) > scanTablets {
		if i := *b.indexOf(tablet); i > 0 {
			return b.last[i-1], int(i - 1)
		}
		return nil, -1
	}
	for i := len(b.last) - 1; i >= 0; i-- {
		if b.last[i].Tablet == tablet {
			return b.last[i], i
		}
	}
	return nil, -1
}

// remember records the first run of a tablet.
func (b *batch) remember(tablet uint32, r *run) {
	b.last = append(b.last, r)
	switch n := len(b.last); {
	case n <= scanTablets:
	case n == scanTablets+1:
		if len(b.lastOf) < b.slots.Len() {
			b.lastOf = make([]int32, b.slots.Len())
		}
		for i, r := range b.last {
			*b.indexOf(r.Tablet) = int32(i + 1)
		}
	default:
		*b.indexOf(tablet) = int32(n)
	}
}

// indexOf returns the entry of a tablet in lastOf.
func (b *batch) indexOf(tablet uint32) *int32 {
	i, _ := b.slots.Index(tablet)
	return &b.lastOf[i]
}

// begin starts a run for a tablet. slots is the map in which the tablet was found.
func (b *batch) begin(slots *slot.Map, tablet uint32, write bool, wave int) *run {
	if b.used == len(b.runs) {
		b.runs = append(b.runs, &run{})
	}
	r := b.runs[b.used]
	b.used++
	r.Request = request.Request{
		Tablet: tablet, TabletEnd: slots.Range(tablet).End, Layout: slots.Layout().Number(), Write: write, Level: b.level, Copies: b.copies, Owner: b,
	}
	r.commands, r.answers, r.wave, r.bytes = r.commands[:0], nil, wave, 0
	for wave >= len(b.waves) {
		b.waves = append(b.waves, nil)
	}
	b.waves[wave] = append(b.waves[wave], r)
	return r
}

// execute runs the waves in order. It stops when the replies take more than limit bytes. finish executes the remaining
// commands when their replies are due and earlier replies have been written.
func (b *batch) execute(limit int) {
	b.limit = limit
	b.proceed()
}

func (b *batch) proceed() {
	for wave := range b.waves {
		if len(b.waves[wave]) == 0 {
			return
		}
		for left := true; left; {
			if b.full() {
				return
			}
			left = b.step(wave)
		}
	}
}

// full reports whether memory for replies is short, so that only the reply that is due may be requested.
func (b *batch) full() bool { return b.held > b.limit || b.missing > 0 }

// step requests all missing replies of a wave. It reports whether some are still missing, because a request may end
// with replies to its first commands only.
func (b *batch) step(wave int) (left bool) {
	at := time.Duration(-1) // one moment for the whole wave: all writes that its reads must see belong to earlier waves
	for _, r := range b.waves[wave] {
		if r.done() {
			continue
		}
		if !r.Write && at < 0 {
			at = b.backend.Now()
		}
		if r.Write || !b.tryRead(at, r) {
			b.ask(r)
		} else if b.full() {
			b.submit, b.asked = b.submit[:0], b.asked[:0]
			return true
		}
	}
	b.await()
	return slices.ContainsFunc(b.waves[wave], func(r *run) bool { return !r.done() }) // await may have added some
}

// finish executes the commands that execute left over, up to the command at p. It executes whole waves while there is
// memory for replies, and otherwise the run of p alone. It is called in the order of the commands, so all earlier
// commands on the tablet have been executed.
func (b *batch) finish(p replyRef) {
	if p.run.has(p.at) {
		return
	}
	b.missing = 0
	b.proceed()
	b.missing = 0
	for r := p.run; !r.has(p.at); {
		if b.missing > 0 {
			b.awaitMemory(r)
			continue
		}
		if r.Write || !b.tryRead(b.backend.Now(), r) {
			b.ask(r)
			b.await()
		}
	}
}

// await submits the requests in b.submit and waits until they have ended. If there are many, it starts with
// firstRequests of them, because the size of their replies is unknown. Then it submits as many at a time as fit into
// the limit if the next replies are as long. It submits at least one request and drops the rest when the memory for
// replies is full.
func (b *batch) await() {
	for n := firstRequests; len(b.submit) > 0; {
		n = min(n, len(b.submit))
		before := b.held
		b.pending.Store(int32(n))
		for _, r := range b.submit[:n] {
			r.Named = b.caching != nil && r.Write
		}
		b.backend.Submit(b.submit[:n])
		<-b.done
		b.requests += n
		for _, r := range b.asked[:n] {
			if r.Named {
				b.srv.readers.noteOwn(b.caching, r.Origin)
			}
			if !r.Write && r.Failure == nil {
				by := byLeader
				if r.ByQuorum {
					by = byQuorum
				}
				b.reads.add(&b.srv.counted.reads[r.Level.Kind][by], len(r.Replies))
			}
			b.takeReplies(r)
		}
		if n == len(b.submit) || b.full() {
			break
		}
		b.submit, b.asked = slices.Delete(b.submit, 0, n), slices.Delete(b.asked, 0, n)
		n = max(1, (b.limit-b.held)*n/max(1, b.held-before))
	}
	b.submit, b.asked = b.submit[:0], b.asked[:0]
}

func (b *batch) ask(r *run) {
	r.Commands, r.Replies, r.Values = r.commands[len(r.answers):], nil, nil
	b.submit = append(b.submit, &r.Request)
	b.asked = append(b.asked, r)
}

// tryRead offers a run of reads to the backend. at is a moment after the reads arrived.
func (b *batch) tryRead(at time.Duration, r *run) bool {
	first := len(r.answers) == 0
	r.Commands, r.Replies, r.Values = r.commands[len(r.answers):], nil, nil
	if first {
		r.Replies = r.own[:0]
	}
	if !b.backend.TryRead(at, &r.Request) {
		r.Replies, r.Values = nil, nil
		return false
	}
	if first && r.Failure == nil {
		r.own = r.Replies
	}
	if r.Failure == nil {
		b.reads.add(&b.srv.counted.reads[r.Level.Kind][byReplica], len(r.Replies))
	}
	b.takeReplies(r)
	return true
}

// takeReplies takes over the replies of an ended request. A command that the tablet has refused gets no reply yet. If their number does not fit the commands, the run fails, so
// that no client gets the reply to another command.
func (b *batch) takeReplies(r *run) {
	if n := len(r.Replies); r.Failure == nil && (n == 0 || n > len(r.Commands)) {
		r.Failure = &request.Failure{Outcome: request.Invalid, Message: "internal error: the replies do not fit the commands"}
		if r.Write {
			r.Failure.Outcome = request.Unknown
		}
	}
	if r.Failure != nil {
		b.failed = true
		if r.Failure.Outcome == request.Moved {
			b.redirect(r)
		}
		return
	}
	r.Deadline = 0 // the rest of the commands has its own
	b.resolve(r)
	for i, reply := range r.Replies {
		if b.held+len(reply) <= b.reserved && i >= len(r.Values) {
			b.held += len(reply)
			b.largest = max(b.largest, len(reply))
			continue
		}
		var value []byte
		if i < len(r.Values) {
			value = r.Values[i]
		}
		if !b.reserve(len(reply), value, r.Write) {
			clear(r.Replies[i:])
			r.Replies = r.Replies[:i]
			break
		}
		b.largest = max(b.largest, len(reply)+len(value))
	}
	if len(r.Replies) == 0 {
		r.Replies, r.Values = nil, nil
		return
	}
	if r.Values != nil {
		r.values = slices.Grow(r.values, len(r.answers)+len(r.Replies))[:len(r.answers)+len(r.Replies)]
		copy(r.values[len(r.answers):], r.Values)
		r.Values = nil
	}
	if r.answers == nil {
		r.answers = r.Replies
	} else {
		r.answers = append(slices.Clip(r.answers), r.Replies...) // the space behind the first replies may be reused
		r.own = nil                                              // no second reference to a long reply
	}
	r.Replies = nil
}

// clear resets the batch for reuse. It keeps out.
func (b *batch) clear() {
	b.reads.end()
	b.published.clear()
	clear(b.calls)
	b.calls, b.parts, b.partOf, b.bytes = b.calls[:0], b.parts[:0], b.partOf[:0], 0
	if len(b.last) > scanTablets {
		for _, r := range b.last {
			*b.indexOf(r.Tablet) = 0
		}
	}
	b.last, b.texts, b.caching = b.last[:0], nil, nil
	for i, r := range b.runs[:b.used] {
		if r.values != nil {
			b.releaseValues(r)
		}
		if r.Failure != nil {
			b.runs[i] = &run{} // the node may still read a failed request; see session.done
			continue
		}
		clear(r.commands)
		r.Commands, r.answers = nil, nil
		for i := range r.own {
			if cap(r.own[i]) > keepReply {
				r.own[i] = nil
			}
		}
	}
	b.releaseRest()
	b.used = 0
	for w := range b.waves {
		if len(b.waves[w]) == 0 {
			break
		}
		b.waves[w] = b.waves[w][:0]
	}
	b.inline, b.merged = shrink(b.inline), shrink(b.merged)
	b.largest, b.requests, b.failed = 0, 0, false
}

// drop frees a long reply after it was written.
func (b *batch) drop(p replyRef) {
	r := p.run
	if value := p.value(); value != nil || p.at < len(r.answers) && len(r.answers[p.at]) > keepReply {
		b.release(len(r.answers[p.at]), value)
		r.answers[p.at] = nil
		if value != nil {
			r.values[p.at] = nil
		}
	}
}

// shrink empties a buffer, or drops it if it is large.
func shrink(b []byte) []byte {
	if cap(b) > 4*keepReply {
		return nil
	}
	return b[:0]
}
