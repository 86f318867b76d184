package cut

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Host is the node on which a Node runs.
type Host interface {
	// Slots returns the tablets that the node knows.
	Slots() *slot.Map
	// Submit sends a request to the leader of its tablet.
	Submit(r *request.Request)
	// Others returns the connected members, and Live reports whether a node is one of them.
	Others() []ident.NodeID
	Live(node ident.NodeID) bool
	// PauseBatches keeps the coordinator of transactions on this node from beginning a batch until a time. BetweenBatches reports
	// whether none is under way.
	PauseBatches(until time.Duration)
	BetweenBatches() bool
	// DiskLow reports whether the node's disk is almost full.
	DiskLow() bool
	// InUse reports whether clients have used the node or its replicas recently.
	InUse() bool
	// InBackground lets another goroutine read, and then calls done on that of the Node.
	InBackground(read, done func())
}

// Node is one node's part in backups.
type Node struct {
	self ident.NodeID
	host Host
	out  *wire.Outbox
	now  time.Duration

	maker *maker   // the latest cut that this node has begun, or nil
	marks []*maker // the latest cuts for cursors, the oldest first
	// doubtUntil is the end of the wait for word that the running backup has ended.
	doubtUntil time.Duration
	holds      holds
	shelf      shelf
	readers    readers
}

// New returns the Node of a host. boot tells its processes apart.
func New(self ident.NodeID, boot uint64, store kv.Store, host Host, out *wire.Outbox) *Node {
	return &Node{
		self: self, host: host, out: out,
		holds: holds{}, shelf: shelf{store: store, tablets: map[uint32][]*snapshot{}}, readers: readers{ticket: boot << 40},
	}
}

// At sets the time of the calls that follow.
func (n *Node) At(now time.Duration) { n.now = now }

// Tick ends the holds, snapshots and reads whose time is over.
func (n *Node) Tick() {
	n.holds.expire(n.now)
	n.shelf.expire(n.now, n.host.DiskLow())
	n.expireReads()
	n.readers.pace.resume(n.now)
}

// Busy reports whether Tick has to be called without a pause. Otherwise every few seconds is enough.
func (n *Node) Busy() bool {
	return len(n.holds)+len(n.readers.asked)+len(n.readers.pace.waiting) > 0 || n.current().running()
}

// HasWork reports whether Step has something to do.
func (n *Node) HasWork() bool { return n.current().due(n.now) }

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
		n.current().step(n.now)
	}
}

// Open opens the snapshots of Cuts. The store must show the Write that they have ended, and no later one.
func (n *Node) Open(cuts []*tablet.Cut) {
	if len(cuts) > 0 && !n.host.DiskLow() {
		n.shelf.open(n.now, cuts)
	}
}

// Snapshots returns the number of tablets with an open snapshot.
func (n *Node) Snapshots() int { return len(n.shelf.tablets) }

// Announce tells all connected members, and this node, about the progress of a backup.
func (n *Node) Announce(m *wire.BackupNotice) {
	for _, id := range n.host.Others() {
		n.out.Add(id, false, m)
	}
	n.shelf.note(n.now, m)
}

// Receive handles a message about a backup from another member.
func (n *Node) Receive(from ident.NodeID, m any) {
	switch m := m.(type) {
	case *wire.BackupNotice:
		n.shelf.note(n.now, m)
		if m.State == wire.BackupInDoubt && slices.Contains(n.shelf.ended, m.Backup) {
			n.out.Add(from, false, &wire.BackupNotice{Backup: m.Backup, State: wire.BackupEnded})
		}
	case *wire.BackupRead:
		n.readHere(m, func(page *wire.BackupPage) { n.out.Add(from, false, page) })
	case *wire.BackupPage:
		n.handlePage(from, m)
	}
}
