package gather

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/search/exchange"
	"github.com/quorddb/quord/internal/redis/search/ft"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

const (
	// inFlight is the number of tablets that are asked at the same time.
	inFlight = 64
	// At first the tablets' answers share firstRoom bytes. Each gets at least leastRoom, if Search.Room allows it.
	firstRoom, leastRoom = 4 << 20, 256 << 10
)

// asked is the state of one tablet during a question to all.
type asked struct {
	position int // among the tablets
	room     int
	content  ft.Window // of an exchange.Page
	answer   exchange.Answer
}

// allTablets returns the tablets before their first answers.
func (a *attempt) allTablets() []*asked {
	n := a.slots.Len()
	all := make([]*asked, n)
	for i := range all {
		all[i] = &asked{position: i, room: min(max(firstRoom/n, leastRoom), a.Room/n)}
	}
	return all
}

// askAll asks all tablets until each has answered, and returns the bodies of the answers.
func (a *attempt) askAll(q exchange.Question) (bodies [][]byte, err error) {
	all := a.allTablets()
	return a.askOpen(all, slices.Clone(all), q)
}

// askForPage is like askAll, but the rows outside of the result mostly come without their content. It first asks for no content, and then
// asks the tablets again that have rows in the result. Their new answers replace the old ones whole, so a row and its content come from one
// snapshot. Writes may have shifted the rows meanwhile, so each further question asks for more rows on both sides.
func (a *attempt) askForPage(q exchange.Question) (bodies [][]byte, err error) {
	q.Kind = exchange.Page
	all := a.allTablets()
	open, content := slices.Clone(all), make([]ft.Window, len(all))
	for margin := 0; len(open) > 0; margin = min(4*margin+4, ft.AllRows.End) {
		if bodies, err = a.askOpen(all, open, q); err != nil {
			return nil, err
		}
		lacking, err := a.Call.Lacking(bodies, content, a.Room)
		if err != nil {
			return nil, err
		}
		open = nil
		for i, w := range lacking {
			if w.End > w.First {
				content[i] = ft.Window{First: max(w.First-margin, 0), End: min(w.End+margin, ft.AllRows.End)}
				all[i].content, open = content[i], append(open, all[i])
			}
		}
		if len(open) > 0 && margin > 0 {
			if err := a.checkTime("the rows keep changing"); err != nil {
				return nil, err
			}
		}
	}
	return bodies, nil
}

// askOpen asks the open tablets until each has answered, and returns the bodies of the answers of all. It overwrites open.
func (a *attempt) askOpen(all, open []*asked, q exchange.Question) (bodies [][]byte, err error) {
	q.Catalog = a.catalog.Digest
	if q.Args == nil {
		q.Args = a.Args[:1]
	}
	for {
		for some := range slices.Chunk(open, inFlight) {
			if err := a.askSome(some, q); err != nil {
				return nil, err
			}
			if err := a.reserve(all); err != nil {
				return nil, err
			}
		}
		if err := a.agree(all); err != nil {
			return nil, err
		}
		if open = slices.DeleteFunc(open, func(t *asked) bool { return t.answer.Status == exchange.Done }); len(open) == 0 {
			break
		}
		if err := a.checkTime("an index is being built, without progress"); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(open, func(t *asked) bool { return t.answer.Status == exchange.Building }) {
			if err := a.giveWay(); err != nil {
				return nil, err
			}
		}
	}
	a.limit = math.Inf(1)
	for _, t := range all {
		bodies, a.limit = append(bodies, t.answer.Body), min(a.limit, t.answer.Limit())
	}
	return bodies, nil
}

// giveWay calls GiveWay. The parsed command is part of the search's Memory, so it is dropped meanwhile.
func (a *attempt) giveWay() error {
	if a.GiveWay == nil || a.Call == nil {
		return nil
	}
	a.command, a.Call = nil, nil
	if err := a.GiveWay(); err != nil {
		return err
	}
	_, err := a.prepare()
	return err
}

// askSome asks some tablets once.
func (a *attempt) askSome(tablets []*asked, q exchange.Question) error {
	requests := make([]*request.Request, len(tablets))
	for i, t := range tablets {
		q.Room, q.First, q.End = t.room, t.content.First, t.content.End
		requests[i] = a.request(t.position, q.Command())
		requests[i].Layout = a.slots.Layout().Number()
	}
	if err := a.wait(requests...); err != nil {
		return err
	}
	for i, t := range tablets {
		reply, err := a.replyOf(requests[i])
		if err != nil {
			return err
		}
		before := t.answer
		if t.answer, err = exchange.ParseAnswer(reply); err != nil {
			return err
		}
		switch now := t.answer; {
		case now.Status == exchange.NeedsRoom:
			t.room = int(min(now.Number+now.Number/8, uint64(a.Room))) // the data may grow until it is asked again
		case now.Status == exchange.Building && (before.Status != exchange.Building || before.Number != now.Number):
			a.progressAt = a.host.Now()
		}
	}
	return nil
}

// reserve reserves memory for the answers received so far, and for the sizes that NeedsRoom answers have announced.
func (a *attempt) reserve(all []*asked) error {
	total := uint64(0)
	for _, t := range all {
		total += uint64(len(t.answer.Body))
		if t.answer.Status == exchange.NeedsRoom {
			total += min(t.answer.Number, eval.MaxMemory+1)
		}
	}
	if total > uint64(a.Room) {
		return problem(fmt.Sprintf("ERR the rows of all tablets would take more than %d bytes: ask for fewer rows or fields (CONFIG SET %s)", a.Room, eval.MemoryLimit))
	}
	if more := int(total) - a.reserved; more > 0 {
		if err := a.Reserve(more); err != nil {
			return err
		}
		a.reserved += more
	}
	return nil
}

// request returns the request for a read of the tablet at a position.
func (a *attempt) request(position int, args [][]byte) *request.Request {
	tablet := a.slots.At(position)
	r := &request.Request{Tablet: tablet.Tablet(), TabletEnd: tablet.End, Layout: request.AnyLayout, Commands: []request.Command{request.NewCommand(args...)}}
	if a.timeout > 0 {
		r.Deadline = max(a.begun+a.timeout, a.host.Now()+time.Millisecond)
	}
	return r
}

// askTablet sends a command to the tablet at a position, or to the coordinator if coordinated is set. It returns the reply.
func (a *attempt) askTablet(position int, coordinated bool, words ...string) ([]byte, error) {
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	r := a.request(position, args)
	if coordinated {
		pipeline.AimAtCoordinator(r, a.slots)
	}
	if err := a.wait(r); err != nil {
		return nil, err
	}
	return a.replyOf(r)
}

// replyOf returns the reply of a finished request. A failure or an error reply becomes an error.
func (a *attempt) replyOf(r *request.Request) ([]byte, error) {
	switch f := pipeline.OfRead(r.Failure); {
	case f != nil && f.Outcome == request.Moved:
		return nil, again("tablets were split, or keys were given other slots")
	case f != nil && a.timeout > 0 && a.host.Now() >= a.begun+a.timeout:
		return nil, errTimeout
	case f != nil:
		return nil, f
	case len(r.Replies) != 1 || len(r.Replies[0]) < len("-\r\n"):
		return nil, exchange.ErrDamaged
	case r.Replies[0][0] == '-':
		return nil, problem(r.Replies[0][1 : len(r.Replies[0])-2])
	}
	return r.Replies[0], nil
}
