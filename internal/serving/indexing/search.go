package indexing

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/exchange"
	"github.com/quorddb/quord/internal/redis/search/ft"
	"github.com/quorddb/quord/internal/redis/search/scan"
	"github.com/quorddb/quord/internal/redis/search/shard"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// patience is how long a search waits for its index. Then the replica answers exchange.Building, and the client's node asks again.
const patience = 500 * time.Millisecond

// search is a question that waits for its index. Package longread bounds the number of such searches.
type search struct {
	exchange.Question
	read    *tablet.LongRead
	ready   func()
	since   time.Duration
	command *ft.Command // see Replica.commandOf
	pool    *scan.Pool  // or nil
	tablet  uint32
	// fields is ft.Call.Fields, or 0 if that is unknown. It is needed only after FT.ALTER; see Replica.examine.
	fields   int
	examined bool
	// Set by pin: the index that answers, and the layout and catalog of the tablet at the pinned state.
	index  *index
	header exchange.Answer
}

// Search implements longread.Config.Search. It pins the read to a snapshot that the index matches and calls ready, or it ends the read.
func (r *Replica) Search(read *tablet.LongRead, ready func()) {
	if r == nil {
		read.Refuse(request.Unknown)
		return
	}
	if read.AwaitBatch() {
		return
	}
	q, err := exchange.ParseQuestion(read.Commands()[0].Args)
	if err != nil {
		read.Answer(resp.AppendError(nil, err.Error()))
		return
	}
	s := r.service
	r.waiting = append(r.waiting, &search{Question: q, read: read, ready: ready, since: s.node.Now, pool: s.pools.get(q.Pool), tablet: r.group.Tablet()})
	s.enqueue(r)
	s.Step()
}

// serveWaiting serves the searches that need no round.
func (r *Replica) serveWaiting() {
	if r.behind() {
		return
	}
	waiting := r.waiting
	r.waiting = nil
	waiting = slices.DeleteFunc(waiting, r.serve)
	r.waiting = append(waiting, r.waiting...)
}

// serve answers a search or lets it be evaluated. It returns false if the search has to wait for a round.
func (r *Replica) serve(q *search) bool {
	if r.problem != nil {
		r.refuse(q)
		return true
	}
	a, x := r.header(), r.find(q.Index)
	if q.Kind == exchange.Probe || q.Catalog != a.Catalog || x == nil {
		q.read.Answer(a.Append(nil))
		return true
	}
	if x = r.indexFor(q); x.content == nil && q.Kind != exchange.Info {
		x = r.reviveFor(x)
	}
	switch {
	case x.content == nil && q.Kind != exchange.Info:
		q.read.Answer(resp.AppendError(nil, r.tooLarge(x)))
	case x.content == nil || r.running == nil && len(r.pending) == 0 && !r.narrowed && !r.lacksSlots(x):
		r.evaluateNow(q, x)
	case r.service.node.Now >= q.since+patience:
		a.Status, a.Number = exchange.Building, r.service.progress
		q.read.Answer(a.Append(nil))
	default:
		return false
	}
	return true
}

// commandOf returns the command of a search that has the replica's catalog.
func (r *Replica) commandOf(q *search) *ft.Command {
	if q.command == nil {
		q.command = r.service.cfg.Commands.Get(r.find(q.Index).definition, q.Args)
	}
	return q.command
}

// header returns an answer that only describes the tablet.
func (r *Replica) header() exchange.Answer {
	return exchange.Answer{Layout: r.layout, Version: r.catalog.Version, Catalog: r.catalog.Digest}
}

// refuse ends a search because the store cannot be read. If the tablet has other replicas, one of them takes over.
func (r *Replica) refuse(q *search) {
	if !r.group.OnlyReplica() {
		q.read.Refuse(request.Damaged)
		return
	}
	q.read.Answer(resp.AppendError(nil, fmt.Sprintf(
		"ERR the keys of tablet %d cannot be indexed, and there is no other replica (SET replaces a damaged key): %v", r.group.Tablet(), r.problem)))
}

// evaluateNow lets a search read the present state.
func (r *Replica) evaluateNow(q *search, x *index) {
	taken, err := r.service.newSnapshot()
	if err != nil {
		q.read.Refuse(request.Unknown)
		return
	}
	if r.pin(q, x, taken) {
		q.evaluate(x.view, taken)
	}
	taken.release()
}

// pin ties a search to a snapshot. It returns false if the search has ended instead.
func (r *Replica) pin(q *search, x *index, taken *snapshot) bool {
	q.index, q.command, q.header = x, r.commandOf(q), r.header()
	return q.read.Pin(r.service.node.Now, taken.Snapshot)
}

// pinWaiting lets the waiting searches join a round.
func (r *Replica) pinWaiting(d *round) {
	waiting := r.waiting
	r.waiting = nil
	for _, q := range waiting {
		switch {
		case r.find(q.Index) == nil || q.Catalog != r.catalog.Digest:
			r.waiting = append(r.waiting, q)
		case r.pin(q, r.indexFor(q), d.snapshot):
			d.searches = append(d.searches, q)
		}
	}
}

// endSearches starts the evaluation of each search for which the round has completed the index. The others wait for the next round.
func (r *Replica) endSearches(d *round) {
	var again []*search
	for _, q := range d.searches {
		i := slices.IndexFunc(d.parts, func(p *part) bool { return p.index == q.index })
		switch {
		case r.stopped:
			q.read.Refuse(request.Unknown)
		case i >= 0 && d.completes(d.parts[i]):
			q.evaluate(d.parts[i].view, d.snapshot)
		default:
			again = append(again, q)
		}
	}
	r.waiting = append(again, r.waiting...)
}

// evaluate passes a pinned search on to another goroutine. view is nil if the index does not fit into memory.
func (q *search) evaluate(view *shard.View, taken *snapshot) {
	taken.users++
	q.read.Attach(func(v eval.Placed, _ [][]byte, out []byte) []byte {
		a, err := q.answer(v, view)
		if err != nil {
			return resp.AppendError(out, err.Error())
		}
		return a.Append(out)
	}, taken.release)
	q.ready()
}

// answer is the evaluation of a search, on any goroutine.
func (q *search) answer(v eval.Placed, view *shard.View) (exchange.Answer, error) {
	a := q.header
	call, err := q.command.Parse()
	if err != nil {
		return a, err
	}
	if q.Kind == exchange.Counts {
		a.Body, err = call.Counts(v, view)
		return a, err
	}
	needs, content := 0, ft.AllRows
	if q.Kind == exchange.Page {
		content = ft.Window{First: q.First, End: q.End}
	}
	share := q.pool.Share(q.tablet)
	if q.pool != nil && call.Pooled() {
		call = call.With(share)
	}
	a.Body, needs, err = call.Part(v, view, q.Counts, content, q.Room)
	a.SetLimit(share.Limit)
	if needs > 0 {
		a.Status, a.Number = exchange.NeedsRoom, uint64(needs)
	}
	return a, err
}
