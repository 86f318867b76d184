package fanout

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

// Ask executes requests on different tablets, and returns when all have ended.
func Ask(h Host, reqs ...*request.Request) {
	var submit []*request.Request
	at := h.Now()
	for _, r := range reqs {
		if r.Write || !h.TryRead(at, r) {
			r.Replies = nil
			submit = append(submit, r)
		}
	}
	AskLeaders(h, submit...)
}

// AskLeaders is like Ask, but never answers a read from this node's store without its worker.
func AskLeaders(h Host, reqs ...*request.Request) {
	if len(reqs) == 0 {
		return
	}
	g := &group{host: h}
	g.pending.Store(int32(len(reqs)))
	for _, r := range reqs {
		r.Owner = g
	}
	h.Submit(reqs)
	for g.pending.Load() > 0 {
		h.Park()
	}
}

// group wakes a Host when its requests have ended.
type group struct {
	host    Host
	pending atomic.Int32
}

// Ended implements request.Owner.
func (g *group) Ended(*request.Request) {
	if g.pending.Add(-1) == 0 {
		g.host.Wake()
	}
}

// Aim executes the requests that build returns for the present tablets, and returns them when they have ended. If one was Redirected,
// Aim builds all of them again, with the deadline of that one unless build sets another. So at most one request may write.
func Aim(h Host, build func(*slot.Map) []*request.Request) []*request.Request {
	for deadline := time.Duration(0); ; {
		reqs := build(h.Slots())
		for _, r := range reqs {
			r.Deadline = cmp.Or(r.Deadline, deadline)
		}
		Ask(h, reqs...)
		slots := h.Slots()
		i := slices.IndexFunc(reqs, func(r *request.Request) bool { return Redirected(slots, r) })
		if i < 0 {
			return reqs
		}
		deadline = reqs[i].Deadline
	}
}

// AimOne is like Aim for one request. It returns nil if build returns nil.
func AimOne(h Host, build func(*slot.Map) *request.Request) (last *request.Request) {
	Aim(h, func(slots *slot.Map) []*request.Request {
		if last = build(slots); last == nil {
			return nil
		}
		return []*request.Request{last}
	})
	return last
}

// AskSlot executes a command without keys in the tablet that has a slot, and returns the ended request.
func AskSlot(h Host, at uint16, cmd request.Command) *request.Request {
	return AimOne(h, func(slots *slot.Map) *request.Request {
		return About(slots.Range(slots.Tablet(at)), cmd.Spec.IsWrite(), cmd)
	})
}

// AskCoordinator has the coordinator execute a command on any keys, and returns the ended request.
func AskCoordinator(h Host, cmd request.Command) *request.Request {
	return AimOne(h, func(slots *slot.Map) *request.Request { return Coordinated(slots, cmd) })
}
