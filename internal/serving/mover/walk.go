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
	"github.com/quorddb/quord/internal/serving/fanout"
)

const (
	// maxBusy bounds the tablets with which a walk is busy at the same time.
	maxBusy = 16
	// maxLooked is about how many keys of this node's replicas a walk examines before other events have their turn.
	maxLooked = eval.ScanBound
)

// walk asks all tablets with one version of the layout for their keys in old places.
type walk struct {
	fanout.Walk[progress]
	node    *serving.Host
	version uint64
	query   command.UnmovedQuery
	// listed handles an answer. It sets the cursor of the part, or calls pass. failed handles a request without one.
	listed func(p *part, u *command.Unmoved)
	failed func(p *part, err error)

	looked int64 // since the latest step
}

// part is a tablet in a walk.
type part = fanout.Part[progress]

// progress is the state of a part. It holds in both halves after a split.
type progress struct {
	next   []byte        // the cursor of the next request
	busy   bool          // keys wait for the coordinator
	after  time.Duration // the next request is not before this time
	singly bool          // several keys at once could not be moved
}

// begin starts the walk anew, with all tablets that have some of these slots.
func (w *walk) begin(within slot.Range) {
	tablets := slices.DeleteFunc(fanout.Tablets(w.node.Slots()), func(t slot.Range) bool { return !t.Overlaps(within) })
	w.Walk = fanout.NewWalk(tablets, progress{})
}

// step asks the first tablets that have answered. Those that this node leads may answer at once.
func (w *walk) step(now time.Duration) {
	w.looked = 0
	for _, p := range w.Idle(maxBusy) {
		if !p.Cursor.busy && now >= p.Cursor.after && w.looked < maxLooked {
			w.ask(p)
		}
	}
}

func (w *walk) ask(p *part) {
	q := w.query
	q.Cursor = p.Cursor.next
	r := p.Request(w.version, request.NewCommand(q.Command()...))
	r.Owner = owner(func(r *request.Request) { w.answered(p, r) })
	w.node.Submit(r)
}

func (w *walk) answered(p *part, r *request.Request) {
	w.Ended(p, w.node.Slots())
	if p.Slots.End != r.TabletEnd { // the tablet was split. A newer layout alone is a failure, because the walk is for one version
		return
	}
	if r.Failure != nil {
		w.failed(p, r.Failure)
		return
	}
	u, err := command.ParseUnmoved(slices.Clone(r.Replies[0]))
	if err != nil {
		w.failed(p, fmt.Errorf("tablet %d has answered %.200q", p.Slots.Tablet(), r.Replies[0]))
		return
	}
	w.looked += u.Looked
	w.listed(p, &u)
}

// pass goes on behind the keys of an answer.
func (w *walk) pass(p *part, u *command.Unmoved) {
	if p.Cursor.next, p.Cursor.singly = u.Next, false; len(u.Next) == 0 {
		w.Pass(p)
	}
}

// owner is a function as the request.Owner of a request.
type owner func(*request.Request)

// Ended implements request.Owner.
func (o owner) Ended(r *request.Request) { o(r) }
