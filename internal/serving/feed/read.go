package feed

import (
	"errors"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
)

const (
	// A reply ends with the transaction with which it has passed replyBytes of records, or within one at MaxReplyBytes.
	replyBytes    = 2 << 20
	MaxReplyBytes = 8 << 20
	// leastPage is the size of the first page of a tablet in a cluster with many. Each further one is twice as large.
	leastPage = 4 << 10
	// maxRounds bounds the rounds of a Read.
	maxRounds = 32
)

// Read collects the transactions after a cursor, for one reply.
type Read struct {
	history history.ID
	inside  history.Inside
	tablets []*source // in the order of their numbers
	asked   []*source // in the current round
	round   int
	output
	// passed counts the bytes of the records that the cursor has passed.
	passed int
	err    error
	done   bool
}

// source is what a Read knows of one tablet.
type source struct {
	// Position is that of the cursor.
	history.Position
	// records have not been passed yet. next asks for those after them.
	records []piece
	next    backlog.Query
	// fetches is set if records has only the head of a piece, whose turn it is.
	fetches bool
	// endedIn is the round in which the tablet had no further records, or 0 if it had some when it was asked last.
	endedIn int
	// layout is that of the next record, see oldestLayout.
	layout uint64
	// time is backlog.Page.Time if the tablet has ended, and otherwise that of the latest record.
	time int64
}

// piece is a piece of a record, with the round in which it has arrived.
type piece struct {
	backlog.Record
	round int
	// head is set while it lacks its commands. It is then the last one that has arrived.
	head bool
}

// New returns the Read after a cursor. With a pattern, it leaves out the commands whose keys do not match.
func New(from history.Cursor, pattern []byte) *Read {
	r := &Read{history: from.History, inside: from.Inside, output: output{pattern: pattern}}
	for _, p := range from.Tablets {
		s := r.newSource(p, replyBytes/len(from.Tablets))
		if !from.Whole() && p.Tablet == from.Inside.Tablet {
			s.next.Index, s.next.Piece = p.Index, from.Inside.Pieces
		}
		r.tablets = append(r.tablets, s)
	}
	return r
}

func (r *Read) newSource(p history.Position, page int) *source {
	return &source{Position: p, next: backlog.Query{
		Tablet: p.Tablet, History: r.history, Index: p.Index + 1, Bytes: uint32(min(max(page, leastPage), backlog.MaxPage)),
	}}
}

// find returns the place of a tablet in r.tablets, or the place that it would have.
func (r *Read) find(tablet uint32) (at int, found bool) {
	return slices.BinarySearchFunc(r.tablets, tablet, func(s *source, t uint32) int { return int(s.Tablet) - int(t) })
}

// Requests returns the reads of the next round for a node that knows some tablets. They have no owner. The caller executes them, and then
// calls Ended. If there are none, the Read is complete.
func (r *Read) Requests(slots *slot.Map) (reads []*request.Request) {
	if r.done {
		return nil
	}
	r.round++
	r.asked = r.asked[:0]
	for _, s := range r.tablets {
		if r.inside.Pieces > 0 && s.Tablet != r.inside.Tablet || len(s.records) > 0 && s.endedIn == 0 && !s.fetches {
			continue
		}
		s.next.Whole = s.fetches || r.inside.Pieces > 0
		// A tablet that the node does not know yet is asked through the one that it came from, whose refusal tells the node.
		known := slots.Range(slots.Tablet(uint16(s.Tablet)))
		r.asked = append(r.asked, s)
		reads = append(reads, &request.Request{
			Tablet: known.Tablet(), TabletEnd: known.End, Layout: request.AnyLayout, Commands: []request.Command{s.next.Command()},
		})
	}
	return reads
}

// Ended takes the ended reads of a round, in the order of Requests.
func (r *Read) Ended(reads []*request.Request) {
	var again error
	for i, q := range reads {
		err := r.asked[i].take(q, r.round)
		switch {
		case err == nil:
		case q.Failure != nil && q.Failure.Outcome == request.Moved, err.Error() == backlog.ErrOtherTablet:
			again = errors.New(backlog.ErrOtherTablet)
		case r.err == nil || history.IsGap(err.Error()):
			r.err = err
		}
	}
	if r.err == nil {
		r.merge()
	}
	idle := again == nil && !slices.ContainsFunc(r.tablets, func(s *source) bool { return s.goesOn(r.round) })
	whole := r.inside.Pieces == 0
	// Once every tablet has ended or waits, one more round has confirmed their records. What is left has just been written, or waits for a batch.
	idle = idle && (r.round > 1 && r.passed > 0 || !slices.ContainsFunc(r.tablets, func(s *source) bool { return s.awaitsRound(r.round) }))
	r.done = r.err != nil || r.round == maxRounds || r.passed >= MaxReplyBytes || whole && (idle || r.passed >= replyBytes)
	if r.done && r.err == nil {
		r.err = again
	}
}

// goesOn reports whether the tablet has further records, and another round may bring it on. One that waits for a batch does not.
func (s *source) goesOn(round int) bool {
	return s.endedIn == 0 && (len(s.records) == 0 || s.fetches || s.awaitsRound(round))
}

// awaitsRound reports whether the next record has arrived in this round.
func (s *source) awaitsRound(round int) bool {
	return len(s.records) > 0 && s.records[0].round == round
}

// take adds the answer of a tablet.
func (s *source) take(q *request.Request, round int) error {
	switch {
	case q.Failure != nil:
		return q.Failure
	case len(q.Replies) != 1 || len(q.Replies[0]) < 3:
		return backlog.ErrPage
	case q.Replies[0][0] == '-':
		return errors.New(string(q.Replies[0][1 : len(q.Replies[0])-2]))
	}
	page, err := backlog.ParsePage(q.Replies[0])
	if err != nil {
		return err
	}
	arrived := round
	if s.fetches { // the piece has been known since its head arrived
		arrived, s.records, s.fetches = s.records[0].round, nil, false
	}
	for i, p := range page.Records {
		head := page.Head && i == len(page.Records)-1
		s.records, s.time, arrived = append(s.records, piece{p, arrived, head}), min(p.Earliest(), page.Time), round
		switch {
		case head:
			s.next.Index, s.next.Piece = p.Index, p.Piece
		case p.More:
			s.next.Index, s.next.Piece = p.Index, p.Piece+1
		default:
			s.next.Index, s.next.Piece = p.Index+1, 0
		}
	}
	if page.More {
		s.endedIn, s.next.Bytes = 0, min(2*s.next.Bytes, backlog.MaxPage)
	} else {
		s.endedIn, s.time = round, page.Time
	}
	return nil
}

// Reply returns the result of a complete Read. The text of the error is that of an error reply. An error that follows some progress is
// left to the next Read.
func (r *Read) Reply() (history.Reply, error) {
	if r.err != nil && r.passed == 0 {
		return history.Reply{}, r.err
	}
	cursor, until := r.Cursor(), int64(math.MaxInt64)
	for _, s := range r.tablets {
		until = min(until, s.time)
		if len(s.records) > 0 {
			until = min(until, s.records[0].Earliest())
		}
	}
	if !cursor.Whole() {
		until = min(until, r.inside.Time)
	}
	return history.Reply{Cursor: cursor.String(), Until: until, Transactions: r.transactions}, nil
}

// Cursor returns the cursor after the transactions so far.
func (r *Read) Cursor() history.Cursor {
	c := history.Cursor{History: r.history, Inside: r.inside, Tablets: make([]history.Position, len(r.tablets))}
	for i, s := range r.tablets {
		c.Tablets[i] = s.Position
	}
	return c
}

// Passed reports whether the cursor has moved.
func (r *Read) Passed() bool { return r.passed > 0 }
