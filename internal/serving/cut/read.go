package cut

import (
	"bytes"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/parts"
)

const (
	// maxReads bounds the pages that this node reads at a time, and those that it has asked for. A backup needs one.
	maxReads = 8
	// ReadTimeout is how long another node may take for a page.
	ReadTimeout = 20 * time.Second
)

// readers holds the reads of pages that are under way.
type readers struct {
	ticket uint64 // the last one issued
	asked  []askedPage
	here   int
	pace   pace
}

// askedPage is a page that another node was asked for.
type askedPage struct {
	ticket uint64
	node   ident.NodeID
	until  time.Duration
	done   func(*wire.BackupPage)
}

const tooManyReads = "too many pages are being read"

// Read reads a page at a node, which may be this one. It calls done once. After a Problem, another replica can continue at the same
// cursor.
func (n *Node) Read(at ident.NodeID, q wire.BackupRead, done func(*wire.BackupPage)) {
	r := &n.readers
	switch {
	case at == n.self:
		n.readHere(&q, done)
	case !n.host.Live(at):
		done(&wire.BackupPage{Problem: "the node is not connected"})
	case len(r.asked) >= maxReads:
		done(&wire.BackupPage{Problem: tooManyReads})
	default:
		r.ticket++
		q.Ticket = r.ticket
		r.asked = append(r.asked, askedPage{q.Ticket, at, n.now + ReadTimeout, done})
		n.out.Add(at, false, &q)
	}
}

// readHere reads a page of a snapshot on this node.
func (n *Node) readHere(q *wire.BackupRead, done func(*wire.BackupPage)) {
	page := &wire.BackupPage{Ticket: q.Ticket}
	s := n.shelf.find(q.Backup, q.Tablet, q.Index)
	at, err := parts.DecodeCursor(q.Cursor)
	switch {
	case err != nil:
		page.Problem = err.Error()
	case s == nil && n.host.DiskLow():
		page.Problem = "the node keeps no snapshots, because its disk is almost full"
	case s == nil:
		page.Problem = "the node has no snapshot of this cut"
	case n.readers.here >= maxReads:
		page.Problem = tooManyReads
	}
	if page.Problem != "" {
		done(page)
		return
	}
	n.readers.here++
	s.view.users++
	pattern := bytes.Clone(q.Pattern)
	n.readers.pace.add(n.now, func() { n.startRead(s, at, pattern, page, done) })
}

// startRead fills a page on another goroutine.
func (n *Node) startRead(s *snapshot, at parts.Cursor, pattern []byte, page *wire.BackupPage, done func(*wire.BackupPage)) {
	begun := n.now
	n.host.InBackground(func() {
		items, next, err := s.Page(s.view.Snapshot, at, pattern)
		if err != nil {
			page.Problem = err.Error()
			return
		}
		page.Cursor, page.Items = next.Append(nil), items
	}, func() {
		n.readers.here--
		s.view.release()
		if n.host.InUse() {
			n.readers.pace.rest(begun, n.now)
		}
		done(page)
	})
}

func (n *Node) handlePage(from ident.NodeID, m *wire.BackupPage) {
	n.endReads(m, func(a askedPage) bool { return a.ticket == m.Ticket && a.node == from })
}

func (n *Node) expireReads() {
	if len(n.readers.asked) > 0 {
		n.endReads(&wire.BackupPage{Problem: "the node has not answered"}, func(a askedPage) bool { return n.now >= a.until || !n.host.Live(a.node) })
	}
}

// endReads ends the reads at other nodes for which ended is true.
func (n *Node) endReads(page *wire.BackupPage, ended func(askedPage) bool) {
	for {
		i := slices.IndexFunc(n.readers.asked, ended)
		if i < 0 {
			return
		}
		done := n.readers.asked[i].done
		n.readers.asked = slices.Delete(n.readers.asked, i, i+1)
		done(page)
	}
}
