package fanout

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// InFlight is the number of tablets that a command on the whole keyspace queries in parallel.
const InFlight = 64

// Walk asks some tablets, each until its user passes it. It keeps them in the order of their slots, and follows their splits. C is what
// the user remembers of each tablet, such as a cursor. Both halves of a split tablet get a copy of it.
type Walk[C any] struct {
	open   []*Part[C]
	rest   []slot.Range // the tablets behind the open ones
	start  C            // the cursor of those
	passed int
}

// Part is a tablet in a Walk.
type Part[C any] struct {
	Slots  slot.Range
	Cursor C
	// Last is the latest request. It belongs to the node until it has ended.
	Last *request.Request

	asked    bool          // Last is under way
	deadline time.Duration // of Last if it was redirected; otherwise 0
	due      bool          // Idle was called since the end of Last
}

// NewWalk returns a Walk over tablets, which all begin at the cursor start.
func NewWalk[C any](tablets []slot.Range, start C) Walk[C] {
	return Walk[C]{rest: tablets, start: start}
}

// Left returns the number of tablets that are not passed yet.
func (w *Walk[C]) Left() int { return len(w.open) + len(w.rest) }

// First returns the first tablet that is not passed yet, or nil.
func (w *Walk[C]) First() *Part[C] {
	if w.openUpTo(1); len(w.open) == 0 {
		return nil
	}
	return w.open[0]
}

func (w *Walk[C]) openUpTo(n int) {
	for ; len(w.open) < n && len(w.rest) > 0; w.rest = w.rest[1:] {
		w.open = append(w.open, &Part[C]{Slots: w.rest[0], Cursor: w.start})
	}
}

// Idle returns those of the first width tablets that have no request under way.
func (w *Walk[C]) Idle(width int) []*Part[C] {
	w.openUpTo(width)
	for _, p := range w.open {
		if p.due { // the last call led to no request, and other tablets may have used up the time since
			p.deadline = 0
		}
		p.due = true
	}
	first := slices.Clone(w.open[:min(width, len(w.open))])
	return slices.DeleteFunc(first, func(p *Part[C]) bool { return p.asked })
}

// Request returns the next request of a tablet, with one command without keys. The tablet refuses it if it has a newer layout than the given
// one. The caller submits the request, and calls Walk.Ended after its end.
func (p *Part[C]) Request(layout uint64, cmd request.Command) *request.Request {
	p.Last, p.asked = About(p.Slots, cmd.Spec.IsWrite(), cmd), true
	p.Last.Layout, p.Last.Deadline = layout, p.deadline
	return p.Last
}

// Ended notes the end of a tablet's request, and reports whether that was Redirected. Then the walk goes on with the tablets that have these
// slots now. The first of them is p, and its next request gets the same deadline, unless it has to wait for other tablets.
func (w *Walk[C]) Ended(p *Part[C], slots *slot.Map) (redirected bool) {
	p.asked, p.due, p.deadline = false, false, 0
	if !Redirected(slots, p.Last) {
		return false
	}
	var upper []*Part[C]
	first, _ := slots.Index(p.Slots.Tablet())
	for i := first + 1; i < slots.Len() && slots.At(i).First < p.Slots.End; i++ {
		upper = append(upper, &Part[C]{Slots: slots.At(i), Cursor: p.Cursor})
	}
	p.Slots, p.deadline = slots.At(first), p.Last.Deadline
	w.open = slices.Insert(w.open, slices.Index(w.open, p)+1, upper...)
	return true
}

// Pass ends the walk through a tablet.
func (w *Walk[C]) Pass(p *Part[C]) {
	i := slices.Index(w.open, p)
	w.open = slices.Delete(w.open, i, i+1)
	w.passed++
}

// Step asks the first width tablets, and waits for them. build calls Part.Request, or returns nil to pass the tablet. ask is Ask or AskLeaders.
// Step returns the tablets whose requests were not redirected, in the order of their slots.
func (w *Walk[C]) Step(h Host, ask func(Host, ...*request.Request), width int, build func(*Part[C]) *request.Request) (answered []*Part[C]) {
	parts := w.Idle(width)
	asked, reqs := parts[:0], make([]*request.Request, 0, len(parts))
	for _, p := range parts {
		if r := build(p); r != nil {
			asked, reqs = append(asked, p), append(reqs, r)
		} else {
			w.Pass(p)
		}
	}
	ask(h, reqs...)
	slots := h.Slots()
	return slices.DeleteFunc(asked, func(p *Part[C]) bool { return w.Ended(p, slots) })
}

// Each sends the same command to each of the given tablets, InFlight at a time. It calls fn with each group of ended requests until fn returns
// false. It returns the number of tablets, because they may be split meanwhile. After a timeout, all further groups together get only
// pipeline.Grace, so that the client does not repeat the command.
//
// A tablet with a newer layout refuses a read at first, so afterwards this node knows of every move that has affected the replies.
func Each(h Host, tablets []slot.Range, cmd request.Command, fn func(ended []*request.Request) bool) int {
	w := NewWalk(tablets, struct{}{})
	var grace time.Duration // its end, after a timeout
	for more := true; more && w.Left() > 0; {
		layout := uint64(request.AnyLayout)
		if !cmd.Spec.IsWrite() {
			layout = h.Slots().Layout().Number()
		}
		answered := w.Step(h, Ask, InFlight, func(p *Part[struct{}]) *request.Request {
			r := p.Request(layout, cmd)
			r.Deadline = max(r.Deadline, grace)
			return r
		})
		var ended []*request.Request
		for _, p := range answered {
			r := p.Last
			if grace == 0 && r.Failure != nil && r.Deadline > 0 && h.Now() >= r.Deadline {
				grace = h.Now() + pipeline.Grace
			}
			ended = append(ended, r)
			w.Pass(p)
		}
		more = fn(ended)
	}
	return w.passed + w.Left()
}
