package backup

import (
	"cmp"
	"context"
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cli/client"
)

// A node executes one pipeline of a connection at a time. So that it reads, syncs and evaluates at once, a restore sends the pipelines
// of whole keys on further connections of its attempt. If one fails, a new attempt supersedes them all, and the first connection repeats it.

// maxLanes bounds the pipelines under way to one node. Several leaders get up to maxSpreadLanes, until these have maxSpreadBytes.
const (
	maxLanes       = 4
	maxSpreadLanes = 32
	maxSpreadBytes = 16 * batchBytes
)

// flight is a pipeline under way.
type flight struct {
	lane  *client.Client
	batch []write
	bytes int
	ended chan struct{}
	// replies has one for each write, or is nil after any failure. It is set when ended is closed.
	replies []any
}

// dispatch begins to execute the batch, or executes it if its order matters.
func (s *storer) dispatch(ctx context.Context) error {
	ordered := slices.ContainsFunc(s.batch, func(w write) bool { return w.key.Part == nil })
	s.sortBySlot()
	for !ordered && s.isFull(s.destination()) {
		if err := s.land(ctx); err != nil {
			return err
		}
	}
	if ordered || !s.cluster.HasAttempt() {
		return s.flush(ctx)
	}
	f := &flight{lane: s.laneTo(s.destination()), batch: s.batch, bytes: s.bytes, ended: make(chan struct{})}
	s.batch, s.bytes = make([]write, 0, len(f.batch)), 0
	s.flights = append(s.flights, f)
	go f.run(ctx)
	return nil
}

// sortBySlot puts the keys of each tablet next to each other again, after a prefix has changed their slots. A node waits for the writes to
// one tablet before it sends those to the next. All keys of the batch then count as one position of the backup.
func (s *storer) sortBySlot() {
	if s.Only.IntoPrefix == "" || len(s.batch) == 0 {
		return
	}
	last := s.batch[len(s.batch)-1]
	for i := range s.batch {
		w := &s.batch[i]
		w.chunk, w.item, w.slot = last.chunk, last.item, int(slot.Of(w.key.Name))
	}
	slices.SortFunc(s.batch, func(a, b write) int { return cmp.Or(cmp.Compare(a.key.Database, b.key.Database), a.slot-b.slot) })
}

// destination returns the address to which the batch goes.
func (s *storer) destination() string {
	return cmp.Or(s.leaders.of(s.batch[0].key.Name), s.cluster.Login().Addr)
}

// isFull reports whether the next pipeline for a node has to wait for the oldest one. With a longer queue, the commands of a slow leader
// would time out.
func (s *storer) isFull(addr string) bool {
	bytes, waiting := 0, 0
	for _, f := range s.flights {
		bytes += f.bytes
		if f.lane.Addr == addr && !f.hasEnded() {
			waiting++
		}
	}
	if len(s.flights) < maxLanes {
		return false
	}
	return !s.leaders.spread() || waiting >= maxLanes || len(s.flights) >= maxSpreadLanes || bytes >= maxSpreadBytes
}

func (f *flight) hasEnded() bool {
	select {
	case <-f.ended:
		return true
	default:
		return false
	}
}

// laneTo returns an idle connection to a node, or a new one.
func (s *storer) laneTo(addr string) *client.Client {
	if i := slices.IndexFunc(s.idle, func(c *client.Client) bool { return c.Addr == addr }); i >= 0 {
		lane := s.idle[i]
		s.idle = slices.Delete(s.idle, i, i+1)
		return lane
	}
	if len(s.idle) >= maxSpreadLanes {
		s.idle[0].Close()
		s.idle = s.idle[1:]
	}
	return s.cluster.Lane(addr)
}

// endTurn sends the batch if the next keys may belong to another tablet. A pipeline for one tablet needs no coordinator.
func (s *storer) endTurn(ctx context.Context) error {
	if len(s.backup.Chunks)*chunkSize < spreadFrom {
		return nil
	}
	s.leaders.refresh(ctx, s.cluster)
	if len(s.leaders.tablets) <= 1 || len(s.batch) == 0 {
		return nil
	}
	return s.dispatch(ctx)
}

func (f *flight) run(ctx context.Context) {
	defer close(f.ended)
	commands, writes := pipeline(f.batch)
	replies, err := f.lane.Exchange(ctx, commands)
	if err != nil {
		return
	}
	own := replies[:0]
	for i, reply := range replies {
		if _, refused := reply.(client.ReplyError); refused {
			return
		}
		if writes[i] != nil {
			own = append(own, reply)
		}
	}
	f.replies = own
}

// land waits for the oldest pipeline. If that has failed, it executes all that were under way again.
func (s *storer) land(ctx context.Context) error {
	f := s.flights[0]
	<-f.ended
	if f.replies != nil {
		s.flights, s.idle = s.flights[1:], append(s.idle, f.lane)
		for i := range f.batch {
			s.count(&f.batch[i], f.replies[i])
		}
		s.note(ctx, f.bytes)
		return nil
	}
	again, next, bytes := s.flights, s.batch, s.bytes
	s.closeLanes()
	s.cluster.Close()
	s.leaders = leaders{} // one of them may have failed
	for _, f := range again {
		s.batch, s.bytes = f.batch, f.bytes
		if err := s.flush(ctx); err != nil {
			return err
		}
	}
	s.batch, s.bytes = next, bytes
	return nil
}

// closeLanes ends the pipelines under way, whose outcome is then unknown.
func (s *storer) closeLanes() {
	for _, f := range s.flights {
		f.lane.Close()
		<-f.ended
	}
	for _, lane := range s.idle {
		lane.Close()
	}
	s.flights, s.idle = nil, nil
}
