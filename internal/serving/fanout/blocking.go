package fanout

import (
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Node is the part of server.Backend that executes requests.
type Node interface {
	Submit(reqs []*request.Request)
	Now() time.Duration
	TryRead(at time.Duration, r *request.Request) bool
	Slots() *slot.Map
}

// Fanout sends requests through a node.
type Fanout struct{ node Node }

// New returns the Fanout of a node.
func New(node Node) Fanout { return Fanout{node} }

// requestGroup waits for several requests.
type requestGroup struct {
	pending atomic.Int32
	done    chan struct{}
}

func (q *requestGroup) Ended(*request.Request) {
	if q.pending.Add(-1) == 0 {
		close(q.done)
	}
}

// Ask executes requests on different tablets and returns when all have ended.
func (f Fanout) Ask(reqs []*request.Request) {
	var submit []*request.Request
	at := f.node.Now()
	for _, r := range reqs {
		if r.Write || !f.node.TryRead(at, r) {
			r.Replies = nil
			submit = append(submit, r)
		}
	}
	f.AskLeaders(submit)
}

// AskOne executes the request that build returns for the present tablets. If its tablet was split meanwhile, nothing was
// executed, and AskOne builds another one, with the deadline of the first. It returns the ended request, or nil if build
// returns nil.
func (f Fanout) AskOne(build func(*slot.Map) *request.Request) *request.Request {
	for until := time.Duration(0); ; {
		r := build(f.node.Slots())
		if r == nil {
			return nil
		}
		r.Deadline = until
		f.Ask([]*request.Request{r})
		if r.Coordinated && !r.Commands[0].Spec.IsWrite() {
			ended := *r // the node may still read a failed request
			ended.Failure = pipeline.OfRead(r.Failure)
			return &ended
		}
		if f.Divided(r) == nil {
			return r
		}
		until = r.Deadline
	}
}

// AskLeaders is like Ask, but never answers a read from this node's store without its worker.
func (f Fanout) AskLeaders(reqs []*request.Request) {
	if len(reqs) == 0 {
		return
	}
	q := &requestGroup{done: make(chan struct{})}
	q.pending.Store(int32(len(reqs)))
	for _, r := range reqs {
		r.Owner = q
	}
	f.node.Submit(reqs)
	<-q.done
}

// Answer returns the only reply of an ended request, or the text of an error.
func Answer(r *request.Request) (reply []byte, problem string) {
	switch {
	case r.Failure != nil:
		return nil, r.Failure.Error()
	case len(r.Replies) != 1:
		return nil, "ERR internal error: a tablet gave no reply"
	case len(r.Replies[0]) > 0 && (r.Replies[0][0] == '-' || r.Replies[0][0] == '!'):
		return nil, string(r.Replies[0][1:max(1, len(r.Replies[0])-2)])
	}
	return r.Replies[0], ""
}

// ChangeTogether executes a write without keys on all tablets as one step, and returns the ended request. Several tablets need the
// coordinator.
func (f Fanout) ChangeTogether(cmd request.Command) *request.Request {
	return f.AskOne(func(slots *slot.Map) *request.Request {
		if slots.Len() == 1 {
			return About(slot.All, true, cmd)
		}
		return Coordinated(slots, cmd)
	})
}

// Divided returns the tablets that have the slots of an ended request now, if it has failed because its sender did not know of a
// split or of a newer layout. Otherwise it returns nil.
func (f Fanout) Divided(r *request.Request) (now []slot.Range) {
	if r.Failure == nil || r.Failure.Outcome != request.Moved {
		return nil
	}
	slots := f.node.Slots()
	if !pipeline.Outdated(slots, r) {
		return nil // this node does not know the change
	}
	for i, _ := slots.Index(r.Tablet); i < slots.Len() && slots.At(i).First < r.TabletEnd; i++ {
		now = append(now, slots.At(i))
	}
	return now
}

// EachTablet sends the same command to each of the tablets in next, InFlight at a time. It calls fn with each group of ended
// requests until fn returns false. It returns the number of tablets, because they may be split meanwhile. After a
// timeout, all further groups together get only pipeline.Grace, so that the client does not repeat the command.
// A tablet with a newer layout refuses a read at first, so afterwards this node knows of every move that has affected the replies.
func (f Fanout) EachTablet(next []slot.Range, write bool, cmd request.Command, fn func(ended []*request.Request) bool) (tablets int) {
	tablets = len(next)
	var deadline time.Duration
	for len(next) > 0 {
		var reqs, ended []*request.Request
		for _, t := range next[:min(InFlight, len(next))] {
			r := About(t, write, cmd)
			r.Deadline = deadline
			if !write {
				r.Layout = f.node.Slots().Layout().Number()
			}
			reqs = append(reqs, r)
		}
		next = next[len(reqs):]
		f.Ask(reqs)
		for _, r := range reqs {
			if deadline == 0 && r.Failure != nil && r.Deadline > 0 && f.node.Now() >= r.Deadline {
				deadline = f.node.Now() + pipeline.Grace
			}
			if now := f.Divided(r); now != nil {
				next = append(next, now...)
				tablets += len(now) - 1
			} else {
				ended = append(ended, r)
			}
		}
		if !fn(ended) {
			break
		}
	}
	return tablets
}

// Slots returns the tablets that the node knows.
func (f Fanout) Slots() *slot.Map { return f.node.Slots() }

// Tablets returns all tablets, in the order of their slots.
func (f Fanout) Tablets() []slot.Range {
	slots := f.node.Slots()
	all := make([]slot.Range, slots.Len())
	for i := range all {
		all[i] = slots.At(i)
	}
	return all
}
