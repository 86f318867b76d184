package router

import (
	"cmp"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// Short writes of different clients become one request, with one number, and so one log entry. A tablet evaluates it like the pipeline
// of one client, in every format. So does the coordinator with its requests. A retry repeats the same request.
//
// Each client gets the result that its write would have had alone. If the tablet stops within the entry, the rest returns to the backlog.
// If it refuses the entry, perhaps because of one command, each write is tried alone. A write is repeated under a new number only if it
// was certainly not executed. A coordinator that is only behind gets the same request again, because single writes would slow it further.

const (
	// maxMergedCommands and maxMergedBytes bound a merged request, which stays below a heavy write.
	maxMergedCommands = 1024
	maxMergedBytes    = 256 << 10
	// maxMergedSpan bounds the time between the first and the last write of a merged request, which has the deadline of the first.
	maxMergedSpan = 50 * time.Millisecond
	// apartFor is how long no writes are merged after a refusal.
	apartFor = time.Second
	// maxSpareMerged is the number of merged requests that are kept for reuse.
	maxSpareMerged = 16
)

// mergeable reports whether a write may share its entry. The others have properties that hold for a whole entry.
func mergeable(req *request.Request, size int) bool {
	if req.Named || req.Yields || req.Copies != 0 || req.Deadline != 0 || req.Layout == request.AnyLayout && !req.Coordinated ||
		size > maxMergedBytes/4 {
		return false
	}
	for i := range req.Commands {
		c := &req.Commands[i]
		s := c.Spec
		if s == nil || s.Blocking != nil || s.Flags&eval.Internal != 0 && s.Flags&eval.Nested == 0 && !s.IsScript() || c.ConcernsAllKeys() ||
			c.RepliesWithValue() {
			return false
		}
	}
	return true
}

// sharers returns how many of the first writes may share requests, at least one. They form one request for each way (parting.go).
func sharers(writes []queuedWrite) int {
	first := &writes[0]
	n, commands, size := 1, len(first.req.Commands), first.size
	var otherKind *request.Request // the first write that differs from the first one in Coordinated
	for ; !first.alone && n < len(writes); n++ {
		w := &writes[n]
		commands, size = commands+len(w.req.Commands), size+w.size
		like := first.req
		if w.req.Coordinated != like.Coordinated {
			otherKind = cmp.Or(otherKind, w.req)
			like = otherKind
		}
		if w.alone || w.req.Known() != like.Known() || w.req.GiveUp != like.GiveUp || w.req.Urgent != first.req.Urgent ||
			commands > maxMergedCommands || size > maxMergedBytes || (w.since-first.since).Abs() > maxMergedSpan {
			break
		}
	}
	return n
}

// merged is the request for several writes, and its owner.
type merged struct {
	request.Request
	router *Router
	route  *route
	parts  []queuedWrite
}

func (r *Router) merge(t *route, parts []queuedWrite) *request.Request {
	var m *merged
	if n := len(r.spareMerged); n > 0 {
		m, r.spareMerged = r.spareMerged[n-1], r.spareMerged[:n-1]
	} else {
		m = &merged{router: r}
	}
	first := parts[0].req
	m.Request = request.Request{
		Tablet: first.Tablet, TabletEnd: first.TabletEnd, Layout: first.Layout, Write: true, GiveUp: first.GiveUp,
		Coordinated: first.Coordinated, Urgent: first.Urgent, Owner: m, Commands: m.Commands[:0], Used: m.Used[:0],
	}
	m.route, m.parts = t, append(m.parts[:0], parts...)
	for i := range parts {
		m.Commands = append(m.Commands, parts[i].req.Commands...)
	}
	return &m.Request
}

// refusedMerge ends a merged request whose parts have to be tried alone.
var refusedMerge = &request.Failure{Outcome: request.Busy, Message: "the leader is busy; nothing was applied"}

// Ended implements request.Owner.
func (m *merged) Ended(*request.Request) {
	r, f, replies := m.router, m.Failure, m.Replies
	apart := f == refusedMerge || f != nil && (f.Outcome == request.Invalid || f.Outcome == request.DiskFull || f.Outcome == request.OutOfMemory)
	if apart && !m.Coordinated {
		m.route.backlog.apartUntil = r.now + apartFor
	}
	for _, p := range m.parts {
		switch n := min(len(p.req.Commands), len(replies)); {
		case apart:
			p.req.Deadline, p.alone = m.Deadline, true
			m.putBack(p)
		case f != nil:
			p.req.Deadline = m.Deadline
			p.req.End(nil, f)
		case n == 0:
			_, lacksScript := command.ParseMissing(m.Replies[len(m.Replies)-1])
			p.alone = lacksScript && m.Coordinated // the others may lack it too, and each would end a batch
			m.putBack(p)
		default:
			p.req.Deadline = m.Deadline
			p.req.Used = append(p.req.Used[:0], m.Used...)
			p.req.End(replies[:n:n], nil)
			replies = replies[n:]
		}
	}
	if f == nil && len(r.spareMerged) < maxSpareMerged { // the node may still read a request that has failed
		clear(m.parts)
		clear(m.Commands)
		m.Replies = nil
		r.spareMerged = append(r.spareMerged, m)
	}
}

func (m *merged) putBack(p queuedWrite) {
	m.route.backlog.returned = append(m.route.backlog.returned, p)
	m.router.noteQueued(m.route)
}
