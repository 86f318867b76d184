package hints

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
)

const (
	// retryAfter is the pause after a merge that has failed, or has met a locked key.
	retryAfter = 50 * time.Millisecond
	// askEvery is the interval between merges that cannot go on for a while: without room, or while they are left to the origin.
	askEvery = time.Second
	// originReports is the time within which the status of an origin tells of a new hint.
	originReports = 10 * time.Second
	// forgetAfter is how long a tablet without hints and requests is asked for a leader.
	forgetAfter = time.Minute
	// quickReply is the longest round trip after which the time in a reply is exact enough. After slowReplies, the best of them has to do.
	quickReply  = 250 * time.Millisecond
	slowReplies = 3
)

// queue holds the hints for one tablet, and what this node knows of its leader.
type queue struct {
	slots slot.Range
	parts []*part // in the order of streams

	leaderless bool
	noRoom     bool          // the hints of this node's clients wait for room
	usedAt     time.Duration // by a request without a leader

	sent    *sentMerge
	retryAt time.Duration
	clock   clock
	mayLag  bool  // no wall clock shows the leader's time, so it may leave out for how long the leader was down
	merged  int64 // time of the latest merged hint of this node's clients; those of the next stream are not earlier
}

// part holds the hints of one stream for one tablet, in order.
type part struct {
	stream hint.Stream
	hints  []*held
	sendAt time.Duration
	// takenOver is set if the other holder lacks hints of this stream or a later one, and waits for this node.
	takenOver bool
}

// clock converts this node's monotonic time to that of a tablet.
type clock struct {
	offset  int64 // in milliseconds
	replies int   // the offset is valid from slowReplies on
}

// observe takes the time in a reply that has just come. It is too early by at most the round trip.
func (c *clock) observe(tabletTime int64, now, roundTrip time.Duration) {
	offset := tabletTime - now.Milliseconds()
	switch {
	case roundTrip <= quickReply:
		*c = clock{offset, slowReplies}
	case c.replies == 0:
		*c = clock{offset, 1}
	default:
		*c = clock{max(offset, c.offset), c.replies + 1}
	}
}

// timed returns a hint with its tablet time. After a restart, and for a late copy, the origin's estimate has to do.
func (h *Hints) timed(q *queue, e *held) hint.Hint {
	one := e.Hint
	one.Time = e.takenAt.Milliseconds() + q.clock.offset
	if q.mayLag {
		one.Time = max(one.Time, e.Time)
	}
	if e.loaded || e.late() {
		one.Time = h.estimated(q, e, one.Time)
	}
	one.Time = max(one.Time, e.notBefore)
	if e.stream.Origin == h.node.Self && one.Time > 0 {
		one.Time = max(one.Time, q.merged)
	}
	return one
}

func (h *Hints) search(t uint32) (int, bool) {
	return slices.BinarySearchFunc(h.queues, t, func(q *queue, t uint32) int { return cmp.Compare(q.slots.Tablet(), t) })
}

// find returns the queue of a tablet, or nil.
func (h *Hints) find(t uint32) *queue {
	if i, ok := h.search(t); ok {
		return h.queues[i]
	}
	return nil
}

// queue returns the queue of a tablet, which may be new.
func (h *Hints) queue(t uint32) *queue {
	i, ok := h.search(t)
	if !ok {
		h.queues = slices.Insert(h.queues, i, &queue{slots: h.slots.Range(t), usedAt: h.node.Now})
	}
	return h.queues[i]
}

func (q *queue) search(s hint.Stream) (int, bool) {
	return slices.BinarySearchFunc(q.parts, s, func(p *part, s hint.Stream) int { return p.stream.Compare(s) })
}

func (h *Hints) enqueue(e *held) {
	q := h.queue(h.slots.TabletOf(e.Command.Database, e.Key()))
	i, ok := q.search(e.stream)
	if !ok {
		q.parts = slices.Insert(q.parts, i, &part{stream: e.stream})
	}
	q.parts[i].hints = append(q.parts[i].hints, e)
}

// divide sorts the hints into new queues if the node has learned of other tablets. A merge under way is then sent again, which does no harm.
func (h *Hints) divide() {
	slots := h.node.Slots()
	if slots == h.slots || slots == nil {
		return
	}
	old := h.queues
	h.slots, h.queues = slots, nil
	var all []*held
	for _, q := range old {
		for i, _ := slots.Index(q.slots.Tablet()); q.leaderless && i < slots.Len() && slots.At(i).First < q.slots.End; i++ {
			h.queue(slots.At(i).Tablet()).leaderless = true
		}
		for _, p := range q.parts {
			all = append(all, p.hints...)
		}
		h.wake(h.node.Now)
	}
	slices.SortFunc(all, func(a, b *held) int { return cmp.Compare(a.position, b.position) })
	for _, e := range all {
		h.enqueue(e)
	}
}

// oldestOwn returns the position of the oldest hint of this node's clients in a queue, or 0.
func (h *Hints) oldestOwn(q *queue) (position uint64) {
	for _, p := range q.parts {
		if first := p.hints[0].position; p.stream.Origin == h.node.Self && (position == 0 || first < position) {
			position = first
		}
	}
	return position
}

// stepQueues sends the next merge of each tablet, and drops the queues that are no longer needed.
func (h *Hints) stepQueues() {
	if h.node.Slots() == nil {
		h.wake(h.node.Now + retryAfter)
		return
	}
	h.divide()
	h.queues = slices.DeleteFunc(h.queues, func(q *queue) bool {
		return len(q.parts) == 0 && (!q.leaderless || h.node.Now >= q.usedAt+forgetAfter)
	})
	oldest := uint64(0)
	for _, q := range h.queues {
		if own := h.oldestOwn(q); own != 0 && (oldest == 0 || own < oldest) {
			oldest = own
		}
		switch {
		case q.sent != nil:
		case h.node.Now < q.retryAt:
			h.wake(q.retryAt)
		default:
			h.sendMerge(q)
		}
	}
	h.oldest.Store(oldest)
}

// next returns the part whose turn it is, or nil if there are none. The streams of one origin are merged one after the other.
func (q *queue) next() (next *part) {
	for i, p := range q.parts {
		if (i == 0 || q.parts[i-1].stream.Origin != p.stream.Origin) && (next == nil || p.sendAt < next.sendAt) {
			next = p
		}
	}
	return next
}

// leftToOrigin reports whether a part holds copies that their origin is going to merge.
func (h *Hints) leftToOrigin(p *part) bool {
	if p.stream.Origin == h.node.Self || p.takenOver {
		return false
	}
	live, merges := h.host.Origin(p.stream.Origin)
	return merges || live && !p.hints[0].loaded && h.node.Now < p.hints[0].takenAt+originReports
}

// sendMerge sends the next hints of a queue. Without them, a merge asks for a leader, its time and a mark.
func (h *Hints) sendMerge(q *queue) {
	m := hint.Merge{Slots: q.slots, Run: hint.Run{Stream: h.stream.name}}
	p := q.next()
	if p != nil {
		m.Stream = p.stream
	}
	switch {
	case p == nil, q.leaderless:
	case h.node.Now < p.sendAt:
		h.wake(p.sendAt)
		return
	case h.leftToOrigin(p), h.behindGap(p.hints[0]):
		p.sendAt = h.node.Now + askEvery
	case q.clock.replies >= slowReplies:
		p.sendAt = h.node.Now
		for _, e := range p.hints {
			if h.behindGap(e) || !m.Add(h.timed(q, e)) {
				break
			}
		}
	}
	q.sent = &sentMerge{all: h, queue: q, part: p, stream: m.Stream, hints: m.Hints, at: h.node.Now}
	r := m.Request(h.slots.Layout().Number())
	r.Owner, r.GiveUp = q.sent, Patience
	h.host.Submit(r)
}

// sentMerge is a merge under way. Its queue and part may have been replaced since.
type sentMerge struct {
	all    *Hints
	queue  *queue
	part   *part // may be nil
	stream hint.Stream
	hints  []hint.Hint
	at     time.Duration
}

// Ended implements request.Owner.
func (s *sentMerge) Ended(r *request.Request) {
	h, q := s.all, s.queue
	q.sent = nil
	h.wake(h.node.Now)
	if r.Failure != nil {
		s.failed(r.Failure)
		return
	}
	q.leaderless = false
	m, err := hint.ParseMerged(r.Replies[0])
	if err != nil {
		h.cfg.Log.Warn("hints were not merged", "tablet", r.Tablet, "error", err)
		q.retryAt = h.node.Now + askEvery
		return
	}
	q.clock.observe(m.Time, h.node.Now, h.node.Now-s.at)
	q.mayLag = !h.host.ClocksShow(h.node.Now.Milliseconds()+q.clock.offset, 1)
	h.cover(q.slots, s.stream, m.Mark)
	if len(s.hints) == 0 {
		return
	}
	if s.stream.Origin == h.node.Self {
		q.noRoom = m.Stop == hint.NoRoom
		if m.Stop == hint.Complete {
			q.merged = s.hints[len(s.hints)-1].TimeIn(q.merged, m.Time)
		}
	}
	switch m.Stop {
	case hint.Locked:
		s.part.sendAt = h.node.Now + retryAfter
	case hint.NoRoom:
		s.part.sendAt = h.node.Now + askEvery
	}
}

func (s *sentMerge) failed(f *request.Failure) {
	h, q := s.all, s.queue
	switch {
	case f == request.NoLeader:
		q.leaderless, q.clock = true, clock{}
	case f.Outcome == request.OutOfMemory || f.Outcome == request.DiskFull:
		q.leaderless, q.noRoom, q.retryAt = false, true, h.node.Now+askEvery
	default:
		q.retryAt = h.node.Now + retryAfter
	}
}

// cover deletes the hints of a stream up to the committed mark of the tablet with these slots.
func (h *Hints) cover(slots slot.Range, s hint.Stream, mark uint64) {
	first, _ := h.search(slots.Tablet())
	for _, q := range h.queues[first:] {
		if q.slots.End > slots.End {
			return
		}
		i, ok := q.search(s)
		if !ok {
			continue
		}
		p := q.parts[i]
		for len(p.hints) > 0 && p.hints[0].Number <= mark {
			h.release(p.hints[0])
			p.hints[0], p.hints = nil, p.hints[1:]
		}
		if len(p.hints) == 0 {
			q.parts = slices.Delete(q.parts, i, i+1)
		}
	}
}
