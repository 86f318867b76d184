package cut

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Host is the node on which a Node runs.
type Host interface {
	// PauseBatches keeps the coordinator of transactions on this node from beginning a batch until a time. BetweenBatches reports
	// whether none is under way.
	PauseBatches(until time.Duration)
	BetweenBatches() bool
	// Load returns how much clients use the node and its replicas.
	Load() Load
}

// Node is one node's part in backups.
type Node struct {
	host Host
	node *serving.Host

	maker *maker   // the latest cut that this node has begun, or nil
	marks []*maker // the latest cuts for cursors, the oldest first
	// doubtUntil is the end of the wait for word that the running backup has ended.
	doubtUntil time.Duration
	holds      holds
	shelf      shelf
	readers    readers
}

// New returns the Node of a host.
func New(node *serving.Host, host Host, store kv.Store) *Node {
	return &Node{
		node: node, host: host, holds: holds{}, shelf: shelf{store: store, tablets: map[uint32][]*snapshot{}},
		readers: readers{ticket: serving.FirstTicket(node.Boot), asked: serving.Calls[func(*wire.BackupPage)]{Timeout: ReadTimeout}},
	}
}

// Tick ends the holds, snapshots and reads whose time is over.
func (n *Node) Tick() {
	n.holds.expire(n.node.Now)
	n.shelf.expire(n.node.Now, n.node.DiskLow)
	for _, done := range n.readers.asked.Expired(n.node.Now) {
		done(&wire.BackupPage{Problem: "the node has not answered"})
	}
	n.readers.pace.resume(n.node.Now)
}

// Next returns the present time if Tick has to be called without a pause. Otherwise every few seconds is enough.
func (n *Node) Next() time.Duration {
	if len(n.holds)+n.readers.asked.Len()+len(n.readers.pace.waiting) > 0 || n.current().running() {
		return n.node.Now
	}
	return tablet.Never
}

// NodeDown implements serving.Service.
func (n *Node) NodeDown(node ident.NodeID) { n.readers.asked.NodeDown(node) }

// HasWork reports whether Step has something to do.
func (n *Node) HasWork() bool { return n.current().due(n.node.Now) }

// current returns the cut whose turn it is, or nil. Two at a time would spoil each other.
func (n *Node) current() *maker {
	for _, m := range n.marks {
		if m.running() && (m.attempt > 0 || !n.maker.running()) {
			return m
		}
	}
	return n.maker
}

// Step sends the next requests of the cut that this node makes.
func (n *Node) Step() {
	if n.HasWork() {
		n.current().step(n.node.Now)
	}
}

// Open opens the snapshots of Cuts. The store must show the Write that they have ended, and no later one.
func (n *Node) Open(cuts []*tablet.Cut) {
	if len(cuts) > 0 && !n.node.DiskLow {
		n.shelf.open(n.node.Now, cuts)
	}
}

// Snapshots returns the number of tablets with an open snapshot.
func (n *Node) Snapshots() int { return len(n.shelf.tablets) }

// Announce tells all connected members, and this node, about the progress of a backup.
func (n *Node) Announce(m *wire.BackupNotice) {
	for _, id := range n.node.Members.Others() {
		n.node.Out.Add(id, false, m)
	}
	n.shelf.note(n.node.Now, m)
}

// Receive handles a message about a backup from another member.
func (n *Node) Receive(from ident.NodeID, m any) {
	switch m := m.(type) {
	case *wire.BackupNotice:
		n.shelf.note(n.node.Now, m)
		if m.State == wire.BackupInDoubt && slices.Contains(n.shelf.ended, m.Backup) {
			n.node.Out.Add(from, false, &wire.BackupNotice{Backup: m.Backup, State: wire.BackupEnded})
		}
	case *wire.BackupRead:
		n.readHere(m, func(page *wire.BackupPage) { n.node.Out.Add(from, false, page) })
	case *wire.BackupPage:
		if done, ok := n.readers.asked.Take(m.Ticket, from); ok {
			done(m)
		}
	}
}
