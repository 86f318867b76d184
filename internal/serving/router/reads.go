package router

import (
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
)

// Short reads that arrive together and go to the same tablet on another node become one request. Its leader evaluates it like the
// pipeline of one client. No read waits for others to arrive.
//
// Such a request has one attempt. Unless that brings the replies, each read is tried alone. The request yields (wire.Request.Yields):
// a leader refuses it if a key is locked or a value is large, so that no read waits for another one.

// maxMergedWords bounds the names and keys in a merged read, so that the leader's worker evaluates it at once.
const maxMergedWords = 128

// maxMergedReplies bounds the bytes of the replies to a merged read. They share their memory, which stays until the last one is sent.
const maxMergedReplies = 256 << 10

// FitMergedRead reports whether a leader may answer a merged read with these replies.
func FitMergedRead(replies [][]byte) bool {
	size := 0
	for _, reply := range replies {
		size += len(reply)
	}
	return size <= maxMergedReplies
}

// gathered holds the reads of one tablet during Together.
type gathered struct {
	reads      []*request.Request
	words      int
	apartUntil time.Duration // no reads are merged before, because a merged one has failed
}

// Together calls submit. If merge is true, it merges the reads that this passes to Submit.
func (r *Router) Together(merge bool, submit func()) {
	r.gathers = merge
	submit()
	r.gathers = false
	for _, t := range r.gathering {
		r.sendGathered(t)
	}
	r.gathering = r.gathering[:0]
}

// gather keeps a read until the end of Together, and reports whether it has done so.
func (r *Router) gather(req *request.Request) bool {
	if !r.gathers || req.Write || req.Level.Kind != request.Leader || req.Yields || req.Deadline != 0 || req.GiveUp != 0 {
		return false
	}
	t, words := r.routes[req.Tablet], 0
	for i := range req.Commands {
		if words += len(req.Commands[i].Args); !isShortRead(&req.Commands[i]) || words > maxMergedWords/2 {
			return false
		}
	}
	g := &t.gathered
	if len(g.reads) == 0 && (r.now < g.apartUntil || !r.ledElsewhere(t)) || encodedSize(req.Commands) > maxMergedBytes/4 {
		return false
	}
	if len(g.reads) == 0 {
		r.gathering = append(r.gathering, t)
	} else if g.words+words > maxMergedWords || g.reads[0].Known() != req.Known() {
		r.sendGathered(t)
	}
	g.reads, g.words = append(g.reads, req), g.words+words
	return true
}

// isShortRead reports whether a command only looks up its keys.
func isShortRead(c *request.Command) bool {
	if c.Spec == nil {
		return false
	}
	switch c.Spec.Name {
	case "get", "mget", "exists", "hget", "hmget", "sismember", "zscore", "ttl", "pttl", "_look":
		return true
	}
	return false
}

// IsMergedRead reports whether a request of another node has the reads of several clients.
func IsMergedRead(m *wire.Request, commands []request.Command) bool {
	return m.Yields && isShortRead(&commands[0])
}

// ledElsewhere reports whether the known leader of a tablet is another node that is connected.
func (r *Router) ledElsewhere(t *route) bool {
	replica := r.tablets.Replica(t.tablet)
	leader, _ := t.knownLeader(&replica)
	return !replica.Leading && !leader.IsZero() && leader != r.cfg.Self && r.members.Live(leader)
}

// sendGathered begins the reads that a route holds.
func (r *Router) sendGathered(t *route) {
	g := &t.gathered
	reads := g.reads
	g.reads, g.words = nil, 0
	switch len(reads) {
	case 0:
	case 1:
		r.submit(reads[0], admission{})
	default:
		first, commands := reads[0], 0
		for _, req := range reads {
			commands += len(req.Commands)
		}
		m := &mergedReads{router: r, parts: reads}
		m.Request = request.Request{
			Tablet: first.Tablet, TabletEnd: first.TabletEnd, Layout: first.Layout, Yields: true, Owner: m, Commands: make([]request.Command, 0, commands),
		}
		for _, req := range reads {
			m.Commands = append(m.Commands, req.Commands...)
		}
		r.submit(&m.Request, admission{merged: true})
	}
}

// mergedReads is the request for several reads, and its owner.
type mergedReads struct {
	request.Request
	router *Router
	parts  []*request.Request
}

// isMergedRead reports whether the owner is mergedReads.
func (q *pendingRequest) isMergedRead() bool { return q.merged && !q.req.Write }

// Ended implements request.Owner.
func (m *mergedReads) Ended(*request.Request) {
	r, f, replies := m.router, m.Failure, m.Replies
	if f == refusedMerge {
		r.routes[m.Tablet].gathered.apartUntil, f = r.now+apartFor, nil
	}
	for _, req := range m.parts {
		req.Deadline = m.Deadline
		switch n := min(len(req.Commands), len(replies)); {
		case f != nil:
			req.End(nil, f)
		case n == 0:
			r.submit(req, admission{})
		default:
			req.End(replies[:n:n], nil)
			replies = replies[n:]
		}
	}
}
