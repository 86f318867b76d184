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

// A backup reads several pages at once, each straight from another node. So its rate grows with the cluster, and no node works harder
// than for one tablet. Many tablets take turns in the files, so a restore that reads these in order keeps all nodes busy too.

const (
	// maxStreams bounds the pages that are read at a time.
	maxStreams = 8
	// maxInTurns bounds the tablets that take turns. The others wait, so that the first snapshots can be closed early.
	maxInTurns = 32
	// spreadFrom is the size of the data from which a backup or a restore uses several nodes.
	spreadFrom = 4 * chunkSize
)

// schedule chooses the tablet that is read next, at a node that serves no other one.
type schedule struct {
	left []*stream
	busy map[string]*stream // by the id of a node
}

// next returns a tablet with a free node first, or nil. That node is a follower if the tablet has one.
func (s *schedule) next() *stream {
	if len(s.busy) == maxStreams {
		return nil
	}
	for i, one := range s.left[:min(len(s.left), maxInTurns-len(s.busy))] {
		nodes := one.tablet.Nodes
		if one.stays || len(nodes) == 1 {
			nodes = nodes[:1]
		} else {
			nodes = nodes[:len(nodes)-1]
		}
		if free := slices.IndexFunc(nodes, func(id string) bool { return s.busy[id] == nil }); free >= 0 {
			nodes[0], nodes[free] = nodes[free], nodes[0]
			s.left, s.busy[nodes[0]] = slices.Delete(s.left, i, i+1), one
			return one
		}
	}
	return nil
}

// free ends the turn at a node. If its tablet has more pages, it waits for another turn.
func (s *schedule) free(node string) {
	if one := s.busy[node]; one.at.Section != parts.End {
		s.left = slices.Insert(s.left, min(len(s.left), maxInTurns-len(s.busy)), one)
	}
	delete(s.busy, node)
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
	routes, s := t.cluster.Routes(reading, &ring), schedule{busy: map[string]*stream{}}
	for _, tablet := range tablets {
		s.left = append(s.left, &stream{taking: t, tablet: tablet})
	}
	connections, ended := map[string]func() *target.Quord{}, make(chan string)
	for {
		for reading.Err() == nil {
			one := s.next()
			if one == nil {
				break
			}
			node := one.tablet.Nodes[0]
			if connections[node] == nil {
				connections[node] = sync.OnceValue(func() *target.Quord { return routes.Connect(node) }) // it may take seconds
				defer func() { connections[node]().Close() }()
			}
			connection := connections[node]
			go func() {
				if err := one.takeTurn(reading, connection()); err != nil {
					cancel(err)
				}
				ended <- node
			}()
		}
		if len(s.busy) == 0 {
			break
		}
		s.free(<-ended)
	}
	if err := context.Cause(reading); err != nil {
		return err
	}
	return t.files.wait() // the end of reading would interrupt the last chunks
}

// stream passes the pages of one tablet to the files. The parts of a key have to follow each other there. So the stream keeps the first
// parts back until it has the last one. For a key that is too large for that, it keeps the other streams waiting instead.
type stream struct {
	*taking
	tablet  admin.CutTablet
	at      parts.Cursor // of the next page
	stays   bool         // a node has failed, so the tablet stays at the one that has answered
	kept    []byte       // the first parts of a key
	hasLock bool         // the stream holds taking.filesLock
}

// takeTurn copies a page, and further ones while the stream keeps the others waiting, or keeps much of a key back.
func (s *stream) takeTurn(ctx context.Context, c *target.Quord) (err error) {
	defer s.release()
	for {
		var page []byte
		asked := s.tablet.Nodes[0]
		if page, s.at, err = s.cut.ReadPage(ctx, c, &s.tablet, s.at, s.Match.Cover()); err == nil {
			err = s.add(ctx, page)
		}
		s.stays = s.stays || s.tablet.Nodes[0] != asked
		switch {
		case err != nil:
			return fmt.Errorf("tablet %d: %w", s.tablet.Slots[0], err)
		case s.at.Section == parts.End:
			return s.close(ctx, c)
		case !s.hasLock && len(s.kept) <= parts.Size:
			s.kept = append([]byte(nil), s.kept...) // frees the page
			return nil
		}
	}
}

// close closes the snapshots of a tablet after its last page.
func (s *stream) close(ctx context.Context, c *target.Quord) error {
	if s.hasLock || len(s.kept) > 0 {
		return fmt.Errorf("tablet %d: the last part of a key is missing", s.tablet.Slots[0])
	}
	_, err := c.Do(ctx, "QUORD.BACKUP", "CLOSE", s.cut.ID, s.tablet.Slots[0])
	return err
}

func (s *stream) add(ctx context.Context, page []byte) error {
	whole, err := wholeKeys(page)
	if err != nil {
		return err
	}
	if whole == 0 && !s.hasLock && len(s.kept)+len(page) <= chunkSize {
		s.kept = append(s.kept, page...)
		return nil
	}
	if !s.hasLock {
		s.filesLock.Lock()
		s.hasLock = true
	}
	if s.latest != s { // a restore begins a new pipeline at each time
		s.latest, s.files.time, s.files.noted = s, s.tablet.TimeMillis, 0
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
	if s.hasLock {
		s.hasLock = false
		s.filesLock.Unlock()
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
