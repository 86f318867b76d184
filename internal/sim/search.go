package sim

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/serving/gather"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// searchRoom is the memory for the rows of a search, in bytes.
const searchRoom = 64 << 20

// Search is an FT.SEARCH, FT.AGGREGATE or FT.INFO that a client has sent to one process. It carries out the steps of package gather, like a
// session of the server.
//
// The steps come from a coroutine, which runs only while the world's goroutine waits for it. It ends with the search, with the process, or
// with World.Close.
type Search struct {
	// Reply has the structure of RESP2. It is empty until the search has ended, and if its process has ended first.
	Reply       string
	Begun, Took time.Duration
	// Steps counts how often the search has sent requests or paused.
	Steps int

	p      *Process
	search gather.Search
	next   func() (gather.Step, bool)
	stop   func()
	open   int // requests without an end
	over   bool
	then   func(*Search)
}

// Search sends a command to the machine's node, which must be running and in a cluster.
func (m *Machine) Search(args ...string) *Search { return m.search(searchRoom, nil, args) }

// SearchWithin is like Search, with so many bytes for the rows of all tablets.
func (m *Machine) SearchWithin(room int, args ...string) *Search { return m.search(room, nil, args) }

// search is like SearchWithin, and calls then at the end unless it is nil.
func (m *Machine) search(room int, then func(*Search), args []string) *Search {
	p, w := m.proc, m.w
	w.note('F', m.index, len(args), []byte(strings.Join(args, " ")))
	w.tickets++
	s := &Search{p: p, Begun: w.now, then: then}
	s.search = gather.Search{
		Node: searchingNode{p}, Known: &p.indexes, Args: toBytes(args), Ticket: fmt.Sprint(w.tickets), Room: room,
		Reserve: func(int) error { return nil }, Allow: func(*schema.Index) error { return nil },
	}
	s.next, s.stop = iter.Pull(s.search.Steps())
	p.searches = append(p.searches, s)
	p.post(s.step)
	return s
}

// searchingNode implements gather.Node.
type searchingNode struct{ p *Process }

func (n searchingNode) Now() time.Duration { return n.p.m.now().Mono }

func (n searchingNode) Slots() *slot.Map { return n.p.core.Slots() }

// step carries out the next step.
func (s *Search) step() {
	step, more := s.next()
	switch {
	case !more && s.search.Err != nil:
		s.end(resp.AppendError(nil, s.search.Err.Error()))
	case !more:
		s.end(s.search.Result.Append(nil, false))
	case len(step.Requests) == 0:
		s.stepAfter(step.Pause)
	default:
		s.open = len(step.Requests)
		for _, r := range step.Requests {
			r.Owner = s
		}
		s.p.driver.Submit(slices.Clone(step.Requests))
	}
}

func (s *Search) stepAfter(pause time.Duration) {
	s.Steps++
	s.p.w.after(pause, func() { s.p.post(s.step) }) // not during a turn
}

// Ended implements request.Owner.
func (s *Search) Ended(*request.Request) {
	if s.open--; s.open == 0 {
		s.stepAfter(0)
	}
}

// end ends the search with a reply, or with nil if the connection breaks.
func (s *Search) end(reply []byte) {
	p, w := s.p, s.p.w
	s.stop()
	s.Reply, s.Took, s.over = string(reply), w.now-s.Begun, true
	p.searches = slices.DeleteFunc(p.searches, func(o *Search) bool { return o == s })
	w.note('A', p.m.index, 0, reply)
	if s.then != nil {
		w.after(0, func() { s.then(s) })
	}
}

// Over reports whether the search has its reply, or its process has ended.
func (s *Search) Over() bool { return s.over }

// endSearches breaks the connections of the clients that search.
func (p *Process) endSearches() {
	for len(p.searches) > 0 {
		p.searches[0].end(nil)
	}
}

// Close ends the coroutines of the searches that are under way. The world must not run afterwards.
func (w *World) Close() {
	for _, m := range w.Running() {
		m.proc.endSearches()
	}
}

// ChangeIndexes sends a command that changes the definitions of the indexes, such as FT.CREATE.
func (m *Machine) ChangeIndexes(args ...string) *Call {
	return m.ChangeTogether(request.NewCommand(toBytes(append([]string{"_index"}, args...))...))
}

// ChangeTogether sends a write without keys that changes all tablets in one step, like a session. It is not sent again after request.Moved.
func (m *Machine) ChangeTogether(cmd request.Command) *Call {
	r := &request.Request{TabletEnd: slot.Count, Layout: request.AnyLayout, Write: true, Commands: []request.Command{cmd}}
	if slots := m.proc.core.Slots(); slots.Len() > 1 {
		pipeline.AimAtCoordinator(r, slots)
	}
	return m.Submit(r)
}

func toBytes(args []string) [][]byte {
	words := make([][]byte, len(args))
	for i, a := range args {
		words[i] = []byte(a)
	}
	return words
}
