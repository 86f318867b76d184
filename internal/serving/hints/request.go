package hints

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// maxHintBytes bounds one hint, so that a merge with it fits into a request.
const maxHintBytes = 32 << 20

// job is a client's request under way.
type job struct {
	all             *Hints
	req             *request.Request
	routed          request.Request // takes the place of req in the router
	begun, deadline time.Duration
	after           uint64 // position of the latest hint when the request came

	// Without a leader (preview.go).
	replies  [][]byte
	bytes    int
	last     uint64         // position of the latest hint of the request, or 0
	replicas []ident.NodeID // the first one is asked
	streams  []hint.Stream  // whose marks it is asked for
	firsts   []*held        // the first hint of each stream in each digest
}

// Hides reports whether a read may concern a key with hints of this node's clients, which the replicas do not show.
func (h *Hints) Hides(r *request.Request) bool {
	if h.oldest.Load() == 0 {
		return false
	}
	l := h.node.Slots().Layout()
	return slices.ContainsFunc(r.Commands, func(c request.Command) bool {
		return waitsForAll(r, &c) || !c.EachKey(func(db uint8, key []byte) bool { return !l.Stamps(db, key) })
	})
}

// Concerns reports whether a request has to be passed to Submit, and not to the router.
func (h *Hints) Concerns(r *request.Request) bool {
	return answerable(h.node.Slots().Layout(), r, 0) || len(h.keys) > 0 && h.blocks(r, h.position)
}

// answerable reports whether a command of a request can do without a leader.
func answerable(l *slot.Layout, r *request.Request, i int) bool {
	c := &r.Commands[i]
	switch {
	case len(l.AllWritable()) == 0 || r.Coordinated || r.Copies > 0 || c.Spec == nil || c.Attempt != 0:
		return false
	case r.Write:
		return len(c.Args) > 1 && l.TakesHints(c.Database, c.Args[1]) && hint.KindOf(c) != hint.None && costOf(&hint.Hint{Command: *c}) <= maxHintBytes
	}
	// The other levels promise how old a reply may be.
	return r.Level.Kind == request.Leader && c.EachKey(l.Stamps) && c.Spec.Blocking == nil && statemachine.CanPreview(c)
}

// waitsForAll reports whether a client's command may use any key, and needs a leader. Other reads must go on in a partition.
func waitsForAll(r *request.Request, c *request.Command) bool {
	s := c.Spec
	if !r.Write && r.Level.Kind != request.Leader {
		return false
	}
	return (s.Flags&eval.Internal == 0 || s.IsScript() || s.Flags&eval.Nested != 0 || s.Route == eval.ToIndexes) && c.UsesOtherKeys()
}

// blocks reports whether a request has to wait for the merge of a hint up to a position.
func (h *Hints) blocks(r *request.Request, position uint64) bool {
	merged := func(db uint8, key []byte) bool {
		k := h.keys[keyName{db, string(key)}]
		return k == nil || k.hints[0].position > position
	}
	// A request needs the leader of its own tablet anyway, and that leader may be back before this node knows it.
	merging := func(q *queue) bool {
		own := h.oldestOwn(q)
		return own != 0 && own <= position && !q.noRoom && !h.atGap(q) && (!q.leaderless || q.slots.Tablet() == r.Tablet)
	}
	return slices.ContainsFunc(r.Commands, func(c request.Command) bool {
		return c.Spec != nil && (!c.EachKey(merged) || waitsForAll(r, &c) && slices.ContainsFunc(h.queues, merging))
	})
}

// Submit starts a request of a client.
func (h *Hints) Submit(r *request.Request) {
	j := &job{all: h, req: r, begun: h.node.Now, deadline: h.node.Now + h.cfg.Timeout, after: h.position}
	if r.Deadline > 0 {
		j.deadline = min(j.deadline, r.Deadline)
	}
	if h.requests() >= MaxRequests {
		j.fail(&request.Failure{Outcome: request.Busy, Message: fmt.Sprintf("this node has %d requests that wait for hints, its bound", MaxRequests)})
		return
	}
	j.advance()
}

// advance sends the request to the leader, answers it without one, or lets it wait for a merge.
func (j *job) advance() {
	h, r := j.all, j.req
	h.divide()
	if h.slots.Range(r.Tablet).End < r.TabletEnd && !r.Coordinated || h.slots.Layout().Number() > r.Layout {
		j.fail(&request.Failure{Outcome: request.Moved, Message: "the tablet was split, or the layout of the keys has changed; nothing was applied"})
		return
	}
	q, alone, late := h.find(r.Tablet), answerable(h.slots.Layout(), r, 0), h.node.Now >= j.begun+Patience
	alone = alone && !(r.Write && h.host.Role().IsStandby())
	leaderless, noRoom := q != nil && q.leaderless, q != nil && q.noRoom
	switch {
	case alone && leaderless:
		q.usedAt = h.node.Now
		j.answer()
	case !h.blocks(r, j.after):
		j.route(alone)
	case late && noRoom && r.Write:
		j.fail(&request.Failure{Outcome: request.OutOfMemory, Message: "earlier writes to this key are hints, and there is no room to merge them; nothing was applied"})
	case late && alone: // many hints take long to merge, and the key stays writable meanwhile
		j.answer()
	case h.node.Now >= j.deadline && leaderless:
		j.fail(&request.Failure{Outcome: request.NoMajority, Message: "the command needs the leader of its tablet, which is out of reach; nothing was applied"})
	case h.node.Now >= j.deadline:
		j.fail(&request.Failure{Outcome: request.Busy, Message: "earlier writes of this node's clients are hints, and not merged yet; nothing was applied"})
	default:
		h.waiting = append(h.waiting, j)
		h.wake(j.deadline)
		if !late {
			h.wake(j.begun + Patience)
		}
	}
}

// route passes the request to the router.
func (j *job) route(mayGiveUp bool) {
	j.routed = *j.req
	j.routed.Owner = j
	if mayGiveUp {
		j.routed.GiveUp = Patience
	}
	if j.routed.Write { // it waits as long as the tablet makes progress
		j.all.host.Enqueue(&j.routed, j.deadline-j.all.cfg.Timeout)
		return
	}
	j.routed.Deadline = j.deadline
	j.all.host.Submit(&j.routed)
}

// Ended implements request.Owner.
func (j *job) Ended(routed *request.Request) {
	h, r := j.all, j.req
	if routed.Failure != request.NoLeader || r.GiveUp > 0 {
		r.Deadline, r.Origin, r.Values, r.ByQuorum, r.Used = routed.Deadline, routed.Origin, routed.Values, routed.ByQuorum, routed.Used
		r.End(routed.Replies, routed.Failure)
		return
	}
	h.divide()
	j.deadline = max(j.deadline, routed.Deadline)
	q := h.queue(r.Tablet)
	q.leaderless, q.clock = true, clock{}
	h.waiting = append(h.waiting, j)
	h.wake(h.node.Now)
}

func (j *job) fail(f *request.Failure) {
	j.req.Deadline = j.deadline
	j.req.End(nil, f)
}

// finish ends the request with the replies so far, when its hints are stored.
func (j *job) finish() {
	j.all.storing = append(j.all.storing, j)
	j.all.wake(j.all.node.Now)
}

// endStored ends the requests whose hints are on the disks of their holders.
func (h *Hints) endStored() {
	stored := min(h.disk.synced, h.stream.copied)
	h.storing = slices.DeleteFunc(h.storing, func(j *job) bool {
		if j.last > stored {
			return false
		}
		j.req.Deadline, j.req.Hint = j.deadline, j.last
		j.req.End(j.replies, nil)
		return true
	})
}
