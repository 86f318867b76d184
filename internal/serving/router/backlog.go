package router

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/request"
)

// The writes of clients wait in the backlog of their tablet until the next turn, so that they can share a log entry (merge.go). They wait
// longer if the tablet has enough to do. A session reads no more while its write waits, so a node that is overloaded slows its clients
// down instead of failing them. The timeout of a waiting write begins anew whenever the tablet completes another one, unless
// it is for the coordinator (progress.go).

const (
	// The backlog waits while maxAdmitted writes or maxAdmittedBytes are under way to its tablet. The rest of maxInFlight is for the
	// writes of the node itself.
	maxAdmitted      = maxInFlight - 128
	maxAdmittedBytes = 8 << 20
	// maxWeight is the most that one write counts, so that a long one which waits for a lock does not stop the others.
	maxWeight = maxAdmittedBytes / 4
	// mergedFactor is how often a merged write counts. A few full entries keep a tablet busy, and each replica holds several copies of them.
	mergedFactor = 4
	// commandWeight is what a command counts in addition to its bytes.
	commandWeight = 128
)

// backlog holds the writes to one tablet that have not begun.
type backlog struct {
	writes     []queuedWrite // oldest first
	returned   []queuedWrite // parts of merged writes that were not executed, and urgent writes; they precede the others
	bytes      int           // weight of the writes that have left the backlog and not ended
	progressAt time.Duration // when a write has last ended with replies
	apartUntil time.Duration // no writes are merged before, because the leader has refused a merged one
	listed     bool          // the route is in Router.backlogged
}

type queuedWrite struct {
	req   *request.Request
	since time.Duration // when its timeout began
	spent time.Duration // of the timeout, before the write came here; no progress gives that back
	size  int           // of the encoded commands
	alone bool          // must not be merged
	way   way
}

// Enqueue is like Submit for a write of a client, which begins with a later call of Admit.
func (r *Router) Enqueue(req *request.Request) { r.EnqueueSince(req, r.now) }

// EnqueueSince is like Enqueue for a write that has waited elsewhere. Its timeout has begun at since.
func (r *Router) EnqueueSince(req *request.Request, since time.Duration) {
	if r.Pending() >= MaxPending {
		req.End(nil, tooMany)
		return
	}
	t, size := r.routes[req.Tablet], encodedSize(req.Commands)
	alone := !mergeable(req, size) || r.delays(req) || req.Coordinated && !r.tablets.Format().Has(format.DividedBatches) // see notExecuted
	list := &t.backlog.writes
	if req.Urgent {
		list = &t.backlog.returned
	}
	*list = append(*list, queuedWrite{req: req, since: since, spent: r.now - since, size: size, alone: alone})
	r.noteQueued(t)
}

func (r *Router) noteQueued(t *route) {
	r.queued++
	if !t.backlog.listed {
		t.backlog.listed = true
		r.backlogged = append(r.backlogged, t)
	}
}

// HasWork reports whether Admit would begin a write.
func (r *Router) HasWork() bool { return slices.ContainsFunc(r.backlogged, (*route).admits) }

// admits reports whether a write of the backlog can begin.
func (t *route) admits() bool {
	return t.backlog.len() > 0 && len(t.sequence.inFlight) < maxAdmitted && t.backlog.bytes < maxAdmittedBytes
}

func (b *backlog) len() int { return len(b.writes) + len(b.returned) }

// Admit begins the writes for which their tablets have room. Unless own is set, those for this node's replicas wait: only a turn
// could write them, and more may come before it.
func (r *Router) Admit(own bool) {
	for i := 0; i < len(r.backlogged); i++ { // a write may end at once, and its owner enqueue another
		if t := r.backlogged[i]; t.admits() && (own || !r.tablets.Replica(t.tablet).Leading) {
			r.admit(t)
		}
	}
	r.backlogged = slices.DeleteFunc(r.backlogged, func(t *route) bool {
		t.backlog.listed = t.backlog.len() > 0
		return !t.backlog.listed
	})
}

func (r *Router) admit(t *route) {
	b := &t.backlog
	urgent := 0 // urgent writes that are still waiting stay in front
	for urgent < len(b.writes) && b.writes[urgent].req.Urgent {
		urgent++
	}
	b.writes, b.returned = slices.Insert(b.writes, urgent, b.returned...), nil
	taken, apart := 0, r.now < b.apartUntil
	held := r.tablets.Held(t.tablet)
	for taken < len(b.writes) && t.admits() {
		group := b.writes[taken:]
		if apart {
			group = group[:1]
		} else {
			group = group[:sharers(group)]
		}
		taken += len(group)
		r.queued -= len(group)
		for writes := range part(group, held) {
			r.beginWrites(t, writes)
		}
	}
	if b.writes = slices.Delete(b.writes, 0, taken); len(b.writes) == 0 && cap(b.writes) > maxMergedCommands {
		b.writes = nil
	}
}

// beginWrites begins one request for some writes of a backlog.
func (r *Router) beginWrites(t *route, group []queuedWrite) {
	req, deadline := group[0].req, r.deadlineOf(&t.backlog, &group[0])
	if len(group) > 1 {
		req = r.merge(t, group)
	}
	req.Deadline = deadline
	r.submit(req, admission{weight: weightOf(group), merged: len(group) > 1, queued: r.now - group[0].since})
}

// admission describes a write from a backlog, or a merged read.
type admission struct {
	weight int
	merged bool
	queued time.Duration // how long ago it has entered the backlog
}

// weightOf returns what writes count towards maxAdmittedBytes. Those that wait for further replicas count nothing, because they are
// no work for the tablet meanwhile.
func weightOf(group []queuedWrite) (n int) {
	for i := range group {
		if w := &group[i]; w.req.Copies == 0 {
			n += w.size + commandWeight*len(w.req.Commands)
		}
	}
	if len(group) > 1 {
		n *= mergedFactor
	}
	return min(n, maxWeight)
}

// deadlineOf returns when a waiting write fails unless the tablet makes progress.
func (r *Router) deadlineOf(b *backlog, w *queuedWrite) time.Duration {
	if w.req.Deadline > 0 {
		return w.req.Deadline
	}
	if w.req.Coordinated {
		return w.since + r.cfg.Timeout
	}
	return max(w.since, b.progressAt-w.spent) + r.cfg.Timeout
}

// endQueued ends the waiting writes for which failure returns one.
func (r *Router) endQueued(failure func(t *route, w *queuedWrite) *request.Failure) {
	type failed struct {
		req *request.Request
		why *request.Failure
	}
	var all []failed
	for _, t := range r.backlogged {
		fails := func(w queuedWrite) bool {
			f := failure(t, &w)
			if f != nil {
				w.req.Deadline, all = r.deadlineOf(&t.backlog, &w), append(all, failed{w.req, f})
			}
			return f != nil
		}
		t.backlog.returned, t.backlog.writes = slices.DeleteFunc(t.backlog.returned, fails), slices.DeleteFunc(t.backlog.writes, fails)
	}
	r.queued -= len(all)
	for _, f := range all {
		f.req.End(nil, f.why)
	}
}

// expired returns the failure of a waiting write that has reached its deadline, or nil.
func (r *Router) expired(t *route, w *queuedWrite) *request.Failure {
	deadline := r.deadlineOf(&t.backlog, w)
	if r.now < deadline {
		return nil
	}
	return r.notApplied(t, w.req, request.QueueFull, max(deadline-w.since, 0))
}
