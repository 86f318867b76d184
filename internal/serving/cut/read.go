package cut

import (
	"bytes"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/serving"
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
	asked  serving.Calls[func(*wire.BackupPage)]
	here   int
	pace   pace
}

const tooManyReads = "too many pages are being read"

// Read reads a page at a node, which may be this one. It calls done once. After a Problem, another replica can continue at the same
// cursor.
func (n *Node) Read(at ident.NodeID, q wire.BackupRead, done func(*wire.BackupPage)) {
	r := &n.readers
	switch {
	case at == n.node.Self:
		n.readHere(&q, done)
	case !n.node.Live(at):
		done(&wire.BackupPage{Problem: "the node is not connected"})
	case r.asked.Len() >= maxReads:
		done(&wire.BackupPage{Problem: tooManyReads})
	default:
		r.ticket++
		q.Ticket = r.ticket
		r.asked.Add(n.node.Now, q.Ticket, at, done)
		n.node.Out.Add(at, false, &q)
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
	case s == nil && n.node.DiskLow:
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
	n.readers.pace.add(n.node.Now, func() { n.startRead(s, at, pattern, page, done) })
}

// startRead fills a page on another goroutine.
func (n *Node) startRead(s *snapshot, at parts.Cursor, pattern []byte, page *wire.BackupPage, done func(*wire.BackupPage)) {
	begun := n.node.Now
	n.node.Background(func() {
		items, next, err := s.Page(s.view.Snapshot, at, pattern)
		if err != nil {
			page.Problem = err.Error()
			return
		}
		page.Cursor, page.Items = next.Append(nil), items
	}, func() {
		n.readers.here--
		s.view.release()
		n.readers.pace.rest(begun, n.node.Now, n.host.Load())
		done(page)
	})
}
