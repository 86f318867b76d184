package backup

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/target"
	"github.com/quorddb/quord/internal/redis/parts"
)

// A backup reads several tablets at once, each straight from another node. So its rate grows with the cluster, and no node works harder
// than for one tablet.

const (
	// maxStreams bounds the tablets that are read at a time.
	maxStreams = 8
	// spreadFrom is the size of the data from which a backup or a restore uses several nodes.
	spreadFrom = 4 * chunkSize
)

// schedule gives each stream a tablet whose node serves no other one.
type schedule struct {
	mu   sync.Mutex
	left []admin.CutTablet
	busy map[string]bool // by the id of a node
}

// next ends the work at a node, and returns another tablet, with its node first. That is a follower if the tablet has one. If all nodes of
// the remaining tablets are busy, it finds none, and the streams of these nodes do the rest.
func (s *schedule) next(done string) (_ admin.CutTablet, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.busy, done)
	for i, t := range s.left {
		followers := t.Nodes[:max(len(t.Nodes)-1, 1)]
		if free := slices.IndexFunc(followers, func(id string) bool { return !s.busy[id] }); free >= 0 {
			t.Nodes[0], t.Nodes[free] = t.Nodes[free], t.Nodes[0]
			s.left, s.busy[t.Nodes[0]] = slices.Delete(s.left, i, i+1), true
			return t, true
		}
	}
	return admin.CutTablet{}, false
}

// copyTablets copies all tablets of a backup.
func (t *taking) copyTablets(ctx context.Context, b *Backup) error {
	tablets := slices.Clone(b.Tablets)
	for i := range b.Tablets {
		if b.Tablets[i].Nodes = nil; len(tablets[i].Nodes) == 0 {
			return fmt.Errorf("tablet %d: %w", tablets[i].Slots[0], target.ErrCutLost)
		}
	}
	inNode := t.cluster.Login().Through != nil // BGSAVE has no memory to spare
	if _, size := b.data(); size >= spreadFrom && len(tablets) > 1 && !inNode {
		return t.copyAtOnce(ctx, tablets)
	}
	for _, tablet := range tablets {
		if err := t.copyTablet(ctx, t.cluster, tablet); err != nil {
			return err
		}
	}
	return nil
}

func (t *taking) copyAtOnce(ctx context.Context, tablets []admin.CutTablet) error {
	var ring admin.Ring
	if err := t.cluster.Ask(ctx, &ring, "QUORD.RING"); err != nil {
		return err
	}
	streams := min(max(len(ring.Nodes), 1), maxStreams)
	t.files.further = (streams - 1) / 2
	reading, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	routes, s := t.cluster.Routes(reading, &ring), schedule{left: tablets, busy: map[string]bool{}}
	var running sync.WaitGroup
	for range streams {
		running.Go(func() {
			for tablet, found := s.next(""); found && reading.Err() == nil; tablet, found = s.next(tablet.Nodes[0]) {
				c := routes.Connect(tablet.Nodes[0])
				if err := t.copyTablet(reading, c, tablet); err != nil {
					cancel(err)
				}
				c.Close()
			}
		})
	}
	running.Wait()
	if err := context.Cause(reading); err != nil {
		return err
	}
	return t.files.wait() // the end of reading would interrupt the last chunks
}

// stream passes the pages of one tablet to the files. The parts of a key have to follow each other there. So the stream keeps the first
// parts back until it has the last one. For a key that is too large for that, it keeps the other streams waiting instead.
type stream struct {
	*taking
	time    int64  // of the tablet
	kept    []byte // the first parts of a key
	hasTurn bool   // it holds taking.turn
}

func (s *stream) add(ctx context.Context, page []byte) error {
	whole, err := wholeKeys(page)
	if err != nil {
		return err
	}
	if whole == 0 && !s.hasTurn && len(s.kept)+len(page) <= chunkSize {
		s.kept = append(s.kept, page...)
		return nil
	}
	if !s.hasTurn {
		s.turn.Lock()
		s.hasTurn = true
	}
	if s.latest != s { // a restore begins a new pipeline at each time
		s.latest, s.files.time, s.files.noted = s, s.time, 0
	}
	end := len(page)
	if whole > 0 {
		end = whole
		defer s.release()
	}
	if err = s.addItems(ctx, s.kept); err == nil {
		err = s.addItems(ctx, page[:end])
	}
	s.meter.note(s.files.backup.Keys, len(s.kept)+end)
	s.kept = page[end:]
	return err
}

func (s *stream) release() {
	if s.hasTurn {
		s.hasTurn = false
		s.turn.Unlock()
	}
}

// wholeKeys returns the length of a page without the parts of a key that goes on in the next one.
func wholeKeys(page []byte) (length int, err error) {
	for rest := page; len(rest) > 0; {
		var item parts.Item
		if item, rest, err = parts.Cut(rest); err != nil {
			return 0, err
		}
		if item.Kind == parts.KeyItem {
			_, h, err := headOf(item)
			if err != nil {
				return 0, err
			}
			if !h.Last {
				continue
			}
		}
		length = len(page) - len(rest)
	}
	return length, nil
}
