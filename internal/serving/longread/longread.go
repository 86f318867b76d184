// Package longread takes reads of large collections off the worker.
//
// The worker evaluates most reads that other nodes send, because that is fastest, and the reads of this node's clients without a lease.
// But a read of a large collection may take seconds, in which the worker would send no heartbeat. So another goroutine evaluates it
// (serving.Host.Background), on a snapshot that the worker takes. The worker only does what precedes and follows the evaluation of every read:
// it confirms that this replica leads, has expired data deleted, and sends the reply.
//
// Most reads of a large collection are short nevertheless. So each begins in the class statemachine.Quick, and waits for slow reads only
// if it turns out to be one.
//
// Concurrency: Only the worker calls a Reads.
package longread

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// Limit bounds the long reads that run or wait. Others are refused as busy.
	Limit = 1 << 14
	// longElements is the number of elements from which on a collection is large. The worker visits fewer in a fraction of a millisecond.
	longElements = 4096
	// singleElements is the number from which on several replicas do not answer a read (request.Quorum), but the leader alone.
	singleElements = 1 << 17
)

// maxRunning returns the number of reads of a class at the same time. The others wait. Slow reads are bounded by the memory of their
// replies, and the others by the processors.
func (l *Reads) maxRunning(class statemachine.ReadClass) int {
	return [statemachine.ReadClasses]int{
		statemachine.Quick: max(4, l.cfg.Lanes), statemachine.Medium: max(2, l.cfg.Lanes/2), statemachine.Slow: 3, statemachine.Huge: 1,
	}[class]
}

// Host is the node whose tablets are read.
type Host interface {
	// Read passes a read to the replica, if it leads. If Read returns request.Accepted, the waiter receives the outcome.
	Read(t uint32, r tablet.Request) request.Outcome
}

// Config configures a Reads.
type Config struct {
	// Store and Long tell how large the values are.
	Store kv.Reader
	Long  *statemachine.LongValues
	// Timeout is how long a client waits for its reply.
	Timeout time.Duration
	// Lanes is half the number of processors, or 0.
	Lanes int
	// Background is set if the node has other goroutines. Otherwise the worker evaluates all reads.
	Background bool
	// Slow is localread.Reader.Slow, and may be nil. Reads of the class statemachine.Huge use it, so they also wait for those of sessions.
	Slow func(class statemachine.ReadClass, read func())
	// Search pins a search to a state of its replica's indexes, and then calls ready. Or it ends the read.
	Search func(g *tablet.Group, due *tablet.LongRead, ready func())
}

// Reads holds the reads that other goroutines evaluate.
type Reads struct {
	cfg  Config
	host Host
	node *serving.Host

	running [statemachine.ReadClasses]int
	waiting [statemachine.ReadClasses][]*longRead
	// all holds those that run or wait. A node sends a request again after a second, and wants one answer.
	all  map[longReadID]struct{}
	next uint64 // number of the next read of this node's clients
}

// New returns a Reads without reads.
func New(cfg Config, node *serving.Host, host Host) Reads {
	return Reads{cfg: cfg, node: node, host: host}
}

// Len returns the number of long reads that run or wait.
func (l *Reads) Len() int { return len(l.all) }

type longReadID struct {
	from ident.NodeID
	id   uint64
}

// longRead is the tablet.Waiter and the tablet.LongReader of a long read.
type longRead struct {
	longReadID
	reads  *Reads
	group  *tablet.Group // the replica that reads
	waiter tablet.Waiter
	begun  time.Duration
	due    *tablet.LongRead
	class  statemachine.ReadClass
}

// IsLong reports whether reads of a replica may take so long that they belong to Start.
func (l *Reads) IsLong(g *tablet.Group, commands []request.Command) bool {
	return isSearch(commands) || l.cfg.Background && l.mayTakeLong(g, commands, longElements)
}

func isSearch(commands []request.Command) bool {
	return len(commands) == 1 && commands[0].Spec != nil && commands[0].Spec.Route == eval.ToIndexes
}

// Start is like Host.Read, but lets another goroutine evaluate the commands.
func (l *Reads) Start(g *tablet.Group, r *tablet.Request) request.Outcome {
	number := longReadID{r.From, r.Ticket}
	if r.From == l.node.Self {
		l.next++
		number.id = l.next
	}
	if _, repeated := l.all[number]; repeated {
		return request.Accepted
	}
	if len(l.all) >= Limit {
		return request.QueueFull
	}
	// If the request ends before the evaluation, its sender may use the memory of the commands again.
	r.Commands, _ = request.Clone(r.Commands)
	if l.all == nil {
		l.all = map[longReadID]struct{}{}
	}
	l.all[number] = struct{}{}
	long := &longRead{longReadID: number, reads: l, group: g, waiter: r.Waiter, begun: l.node.Now, class: statemachine.Quick}
	r.Waiter, r.Long = long, long
	o := l.host.Read(g.Tablet(), *r)
	if o != request.Accepted {
		delete(l.all, number)
	}
	return o
}

// Due implements tablet.LongReader.
func (r *longRead) Due(due *tablet.LongRead) {
	r.due = due
	if isSearch(due.Commands()) {
		r.reads.cfg.Search(r.group, due, r.wait)
		return
	}
	r.wait()
}

// wait lets the read start after the others of its class.
func (r *longRead) wait() {
	l := r.reads
	l.waiting[r.class] = append(l.waiting[r.class], r)
	l.startLongReads(r.class)
}

// Ended implements tablet.Waiter.
func (r *longRead) Ended(o request.Outcome, replies [][]byte) {
	delete(r.reads.all, r.longReadID)
	r.waiter.Ended(o, replies)
}

// startLongReads starts waiting reads of a class, as many as may run.
func (l *Reads) startLongReads(class statemachine.ReadClass) {
	for l.running[class] < l.maxRunning(class) && len(l.waiting[class]) > 0 {
		queue := l.waiting[class]
		r := queue[0]
		queue[0], l.waiting[class] = nil, queue[1:]
		switch {
		case !l.node.Live(r.from) || l.node.Now >= r.begun+l.cfg.Timeout: // its client has gone, or got an error
			r.due.Release()
			delete(l.all, r.longReadID)
		case l.node.Replica(r.group.Tablet()) != r.group:
			r.due.Release()
			r.Ended(request.Unknown, nil)
		case r.due.Begin(l.node.Now, class):
			l.running[class]++
			l.node.Background(r.run, func() { l.endLongRead(r) })
		}
	}
}

// run evaluates the read, on another goroutine than the worker's.
func (r *longRead) run() {
	if slow := r.reads.cfg.Slow; slow != nil && r.class == statemachine.Huge {
		slow(r.class, r.due.Run)
		return
	}
	r.due.Run()
}

// endLongRead continues a read after its evaluation.
func (l *Reads) endLongRead(r *longRead) {
	class := r.class
	l.running[class]--
	switch {
	case l.node.Replica(r.group.Tablet()) != r.group:
		r.due.Release()
		r.Ended(request.Unknown, nil) // the replica was replaced
	case r.due.TooSlow():
		r.class = class.Next()
		r.wait()
	default:
		r.due.End(l.node.Now)
		l.node.Touch(r.group.Tablet()) // it may have proposed an entry
	}
	l.startLongReads(class)
}
