// Package links describes the connections of a node to the others, so that the node does not take distance for failure.
//
// The owner of a connection (package peer, or the simulator) feeds a Meter, which gives a Link. The node keeps a Table of all links.
// Every wait for another node comes from Table.Wait: the time that suits one machine, plus the round trips that the answer needs.
//
// Concurrency: Any goroutine may use a Meter, and call Table.Longest and Table.Wait. The package is pure.
package links

import (
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

const (
	// MaxRoundTrip and MinRate, in bytes a second, are the limits of a link that the manual states. The status warns beyond them.
	MaxRoundTrip = 500 * time.Millisecond
	MinRate      = 20_000_000 / 8
	// Far is the round trip from which a link is expected to be slow.
	Far = 5 * time.Millisecond
	// maxCounted bounds the round trip from which waits are derived.
	maxCounted = 2 * time.Second
	// LongMessage is the size from which a message takes the lane Long.
	LongMessage = 64 << 10
	// Piece is the number of bytes that the lanes Long and Copy send at a time.
	Piece = 64 << 10
	// MaxUnsent bounds the bytes that wait in the socket of a far or slow link. A short message waits for them.
	MaxUnsent = 128 << 10
)

// Lane is a queue of a connection. The frames of one lane arrive in order. All waiting frames of Short go first, and then a Piece of
// each other lane.
type Lane uint8

// The lanes. The numbers are on the wire.
const (
	Short Lane = iota
	Long       // long requests, replies and log entries
	Copy       // snapshots and backups
	Lanes      // the number of lanes
)

// Link describes the connection to another node. It is zero if there is none.
type Link struct {
	// RoundTrip is the shortest one of the latest pings, so a busy machine does not look far away. 0 means unknown.
	RoundTrip time.Duration
	// Rate is the number of bytes a second at which long frames have lately arrived. 0 means unknown.
	Rate int64
	// Occupied is true while a long message takes long to cross the link, in either direction, and for a moment afterwards.
	Occupied bool
	// Queued counts the bytes that this node has put into the lane Long of this connection, and Written those that have left it.
	Queued, Written uint64
}

// Sending reports whether frames wait in this node's lane Long.
func (l Link) Sending() bool { return l.Written < l.Queued }

// Table holds the links of a node. A nil Table stands for nodes without distance.
type Table struct {
	// Measure returns the link to a node. It may be nil.
	Measure func(ident.NodeID) Link
	longest atomic.Int64
}

// To returns the link to a node.
func (t *Table) To(node ident.NodeID) Link {
	if t == nil || t.Measure == nil {
		return Link{}
	}
	return t.Measure(node)
}

// SetLongest sets the longest round trip between any two members.
func (t *Table) SetLongest(roundTrip time.Duration) {
	t.longest.Store(int64(min(roundTrip, maxCounted)))
}

// Longest returns the longest round trip between any two members.
func (t *Table) Longest() time.Duration {
	if t == nil {
		return 0
	}
	return time.Duration(t.longest.Load())
}

// Wait returns how long to wait for an answer that takes up to least on one machine, and needs so many round trips. It counts the
// longest round trip, because the node that is asked mostly has to ask others.
func (t *Table) Wait(least time.Duration, roundTrips int) time.Duration {
	return least + time.Duration(roundTrips)*t.Longest()
}

// Crossing returns how long a message may take to cross the slowest link that Quord supports, apart from the distance.
func Crossing(bytes int) time.Duration {
	if bytes < LongMessage {
		return 0
	}
	return time.Duration(bytes) * time.Second / MinRate
}
