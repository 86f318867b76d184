package mover

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving"
)

const (
	// maxBusy bounds the tablets with which a walk is busy at the same time.
	maxBusy = 16
	// maxLooked is about how many keys of this node's replicas a walk examines before other events have their turn.
	maxLooked = eval.ScanBound
)

// walk asks all tablets with one version of the layout for their keys in old places.
type walk struct {
	node    *serving.Host
	version uint64
	query   command.UnmovedQuery
	// listed handles an answer. It sets the cursor of the part, or calls pass. failed handles a request without one.
	listed func(p *part, u *command.Unmoved)
	failed func(p *part, err error)

	parts  []*part // that are not passed yet
	looked int64   // since the latest step
}

// part is a tablet in a walk.
type part struct {
	slots  slot.Range
	cursor []byte
	busy   bool          // a request is under way, or keys wait for one
	after  time.Duration // the next request is not before this time
	singly bool          // several keys at once could not be moved
}

// begin gives the walk all tablets with some of these slots.
func (w *walk) begin(within slot.Range) {
	for slots, i := w.node.Slots(), 0; i < slots.Len(); i++ {
		if t := slots.At(i); t.First < within.End && within.First < t.End {
			w.parts = append(w.parts, &part{slots: t})
		}
	}
}

// step asks the first tablets that have answered. Those that this node leads may answer at once.
func (w *walk) step(now time.Duration) {
	w.looked = 0
	for _, p := range slices.Clone(w.parts[:min(len(w.parts), maxBusy)]) {
		if !p.busy && now >= p.after && w.looked < maxLooked {
			w.ask(p)
		}
	}
}

func (w *walk) ask(p *part) {
	q := w.query
	q.Cursor, p.busy = p.cursor, true
	w.node.Submit(&request.Request{
		Tablet: p.slots.Tablet(), TabletEnd: p.slots.End, Layout: w.version, Commands: []request.Command{request.NewCommand(q.Command()...)},
		Owner: owner(func(r *request.Request) { w.answered(p, r) }),
	})
}

func (w *walk) answered(p *part, r *request.Request) {
	p.busy = false
	if r.Failure != nil {
		if r.Failure.Outcome != request.Moved || !w.divide(p) {
			w.failed(p, r.Failure)
		}
		return
	}
	u, err := command.ParseUnmoved(slices.Clone(r.Replies[0]))
	if err != nil {
		w.failed(p, fmt.Errorf("tablet %d has answered %.200q", p.slots.Tablet(), r.Replies[0]))
		return
	}
	w.looked += u.Looked
	w.listed(p, &u)
}

// pass goes on behind the keys of an answer.
func (w *walk) pass(p *part, u *command.Unmoved) {
	if p.cursor, p.singly = u.Next, false; len(u.Next) == 0 {
		w.parts = slices.DeleteFunc(w.parts, func(o *part) bool { return o == p })
	}
}

// divide goes on with the tablets into which one was split, in all of which the cursor holds. It reports whether it was.
func (w *walk) divide(p *part) bool {
	slots := w.node.Slots()
	if slots.Range(p.slots.Tablet()) == p.slots {
		return false
	}
	i, _ := slots.Index(p.slots.Tablet())
	end := p.slots.End
	for p.slots, i = slots.At(i), i+1; i < slots.Len() && slots.At(i).First < end; i++ {
		w.parts = append(w.parts, &part{slots: slots.At(i), cursor: p.cursor})
	}
	return true
}

// owner is a function as the request.Owner of a request.
type owner func(*request.Request)

// Ended implements request.Owner.
func (o owner) Ended(r *request.Request) { o(r) }
