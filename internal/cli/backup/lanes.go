package backup

import (
	"context"
	"slices"

	"github.com/quorddb/quord/internal/cli/client"
)

// A node executes one pipeline of a connection at a time. So that it reads, syncs and evaluates at once, a restore sends the pipelines
// of whole keys on further connections of its attempt. If one fails, a new attempt supersedes them all, and the first connection repeats it.

// maxLanes bounds the pipelines under way.
const maxLanes = 4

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
	ordered := slices.ContainsFunc(s.batch, func(w write) bool { return w.key.Part == nil || w.head.Number > 0 || !w.head.Last })
	if !ordered && len(s.flights) == maxLanes {
		if err := s.land(ctx); err != nil {
			return err
		}
	}
	first := s.cluster.client
	if ordered || first == nil || first.Attempt == 0 {
		return s.flush(ctx)
	}
	f := &flight{batch: s.batch, bytes: s.bytes, ended: make(chan struct{})}
	s.batch, s.bytes = make([]write, 0, len(f.batch)), 0
	if n := len(s.idle) - 1; n >= 0 {
		f.lane, s.idle = s.idle[n], s.idle[:n]
	} else {
		f.lane = client.New(first.Login, replyTimeout)
	}
	s.flights = append(s.flights, f)
	go f.run(ctx)
	return nil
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
			f.batch[i].count(&s.done, f.replies[i])
		}
		s.note(ctx, f.bytes)
		return nil
	}
	again, next, bytes := s.flights, s.batch, s.bytes
	s.closeLanes()
	s.cluster.close()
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
