package sim

import (
	"encoding/json"
	"math/rand/v2"
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/history"
	items "github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/cut"
	"github.com/quorddb/quord/internal/sim/mirror"
)

// seams takes backups beside a follower, and restores moments from each one and the feed. The feed does not pass through a cut, so for a
// while it mixes transactions that the backup has with those that it lacks: that stretch is the seam.
type seams struct {
	f      *follower
	chance *rand.Rand
	feed   []history.Transaction
	taken  []*backup
	// restored counts the backups that were checked.
	restored int
}

// backup is the copy of a cut.
type backup struct {
	id      uint64
	via     *Process
	over    bool
	cursor  history.Cursor
	tablets []admin.CutTablet // still to be copied
	at      items.Cursor      // in the first of them
	tries   int               // of this page
	content []byte
}

const (
	// A world takes about maxBackups. Each is given up after backupPatience, or after pageTries for one page.
	maxBackups, pageTries = 8, 24
	backupPatience        = 4 * sec
	// afterSeam is the number of transactions that are replayed beyond a seam.
	afterSeam = 100
)

// pause begins the next backup after a while, and soon after one that has failed.
func (s *seams) pause(id uint64) {
	w, longest := s.f.r.w, 2*s.f.r.opts.Length/maxBackups
	if n := len(s.taken); n == 0 || s.taken[n-1].id != id-1 {
		longest = 500 * ms
	}
	w.after(between(s.chance, 0, longest), func() {
		m := w.serving(s.chance)
		switch {
		case s.f.stopped || s.f.ended:
		case m == nil:
			s.pause(id)
		default:
			b := &backup{id: id, via: m.proc}
			w.after(backupPatience, func() { s.end(b) })
			s.askForCut(b)
		}
	})
}

// goOn calls next soon, unless the backup or its node has ended.
func (s *seams) goOn(b *backup, next func()) {
	s.f.r.w.after(between(s.chance, 0, 50*ms), func() {
		if !b.over && b.via.m.proc == b.via {
			next()
		}
	})
}

func (s *seams) askForCut(b *backup) {
	q := &request.Request{TabletEnd: b.via.core.Slots().At(0).End, Layout: request.AnyLayout, Commands: []request.Command{cut.Begin(b.id)}}
	b.via.m.submit(q, func(c *Call) {
		var moment admin.Cut
		if encoded, _, _ := resp.BulkAt([]byte(c.Reply())); json.Unmarshal(encoded, &moment) != nil {
			s.goOn(b, func() { s.askForCut(b) })
			return
		}
		b.cursor, _ = history.ParseCursor(moment.Cursor) // without one, it is of no history
		b.tablets = moment.Tablets
		s.goOn(b, func() { s.readPage(b) })
	})
}

// readPage reads the next page at any replica.
func (s *seams) readPage(b *backup) {
	if len(b.tablets) == 0 {
		s.taken = append(s.taken, b)
	}
	if b.tries++; len(b.tablets) == 0 || b.tries > pageTries {
		s.end(b)
		return
	}
	w, t := s.f.r.w, b.tablets[0]
	node := t.Nodes[s.chance.IntN(len(t.Nodes))]
	i := slices.IndexFunc(w.machines, func(m *Machine) bool { return m.Node().String() == node })
	if i < 0 {
		s.readPage(b)
		return
	}
	at, q := w.machines[i].Node(), wire.BackupRead{Backup: b.id, Tablet: uint32(t.Slots[0]), Index: uint64(t.Index), Cursor: b.at.Append(nil)}
	b.via.m.Do(func(c *core.Core) {
		c.Backups().Read(at, q, func(page *wire.BackupPage) {
			if next, err := items.DecodeCursor(page.Cursor); page.Problem == "" && err == nil {
				if b.content, b.at, b.tries = append(b.content, page.Items...), next, 0; next.Section == items.End {
					b.tablets, b.at = b.tablets[1:], items.Cursor{}
				}
			}
			s.goOn(b, func() { s.readPage(b) })
		})
	})
}

// end ends a backup, whether it is complete or not.
func (s *seams) end(b *backup) {
	if b.over {
		return
	}
	b.over = true
	if m := s.f.r.w.serving(s.chance); m != nil {
		m.Do(func(c *core.Core) { c.Backups().Announce(&wire.BackupNotice{Backup: b.id, State: wire.BackupEnded}) })
	}
	s.pause(b.id + 1)
}

// check restores moments from each backup. All of them must have whole transactions. At the end of the seam and after it, they must have the
// keys that the feed gives from the empty cluster on. The feed must be complete.
func (s *seams) check() {
	w := s.f.r.w
	whole, replayed := mirror.New(slot.All), 0
	for _, b := range s.taken {
		if b.cursor.History != s.f.cursor.History {
			w.violate("the backup %d has no cursor of the history", b.id)
			return
		}
		restored, sums := mirror.New(slot.All), balances{}
		err := restored.Load(b.content, sums.set)
		if sum := sums.sum(); err == nil && sum != 0 {
			w.violate("in the backup %d, the accounts have the sum %d", b.id, sum)
		}
		seam := len(s.feed)
		for seam > 0 && !b.cursor.Has(s.feed[seam-1].Position) {
			seam--
		}
		next := 0
		for _, end := range []int{seam, seam + afterSeam} {
			for end = min(max(end, replayed), len(s.feed)); end < len(s.feed) && end > 0 && s.feed[end-1].More; {
				end++
			}
			for ; next < end && err == nil; next++ {
				t := &s.feed[next]
				if b.cursor.Has(t.Position) {
					continue
				}
				if err = restored.Replay(t); !sums.add(t) {
					w.violate("the backup %d and the feed until %v give accounts with the sum %d", b.id, t.Position, sums.sum())
				}
			}
			for ; replayed < end && err == nil; replayed++ {
				err = whole.Replay(&s.feed[replayed])
			}
			if err == nil {
				err = whole.Compare(restored)
			}
		}
		if err != nil {
			w.violate("after the backup %d: %v", b.id, err)
			return
		}
		s.restored++
	}
}
