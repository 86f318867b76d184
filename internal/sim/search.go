package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/schema"
	"github.com/quorddb/quord/internal/serving/definitions"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/gather"
)

// searchRoom is the memory for the rows of a search, in bytes.
const searchRoom = 64 << 20

// Search is an FT.SEARCH, FT.AGGREGATE or FT.INFO that a client has sent to one process.
type Search struct {
	// Reply has the structure of RESP2. It is empty until the search has ended, and if its process has ended first.
	Reply       string
	Begun, Took time.Duration
	// Steps counts how often the search has sent requests or paused.
	Steps int
	// GaveWay counts how often the search has offered its memory to others.
	GaveWay int

	p    *Process
	host *host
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
	s := &Search{p: p, Begun: w.now}
	search := gather.Search{
		Known: &p.indexes, Args: toBytes(args), Ticket: fmt.Sprint(w.tickets), Room: room,
		Reserve: func(int) error { return nil }, Allow: func(*schema.Index) error { return nil },
		GiveWay: func() error { s.GaveWay++; return nil },
	}
	s.host = m.execute(func(c *fanout.Client) {
		if err := search.Run(c.Host); err != nil {
			s.Reply = string(resp.AppendError(nil, err.Error()))
		} else {
			s.Reply = string(search.Result.Append(nil, false))
		}
		s.Took, s.Steps = w.now-s.Begun, c.Host.(*host).waits
		w.note('A', m.index, 0, []byte(s.Reply))
	}, func(bool) {
		if s.Took = w.now - s.Begun; then != nil {
			then(s)
		}
	})
	return s
}

// Over reports whether the search has its reply, or its process has ended.
func (s *Search) Over() bool { return s.host.over }

// ChangeIndexes sends a command that changes the definitions of the indexes, such as FT.CREATE.
func (m *Machine) ChangeIndexes(args ...string) *Call {
	return m.call(&Call{}, args, func(c *fanout.Client) ([]byte, error) { return definitions.ChangeIndexes(c, toBytes(args)) })
}

// ChangeTogether sends a write without keys that changes all tablets in one step.
func (m *Machine) ChangeTogether(cmd request.Command) *Call {
	return m.call(&Call{}, []string{cmd.Spec.Name}, func(c *fanout.Client) ([]byte, error) { return fanout.ChangeTogether(c.Host, cmd) })
}

func toBytes(args []string) [][]byte {
	words := make([][]byte, len(args))
	for i, a := range args {
		words[i] = []byte(a)
	}
	return words
}
