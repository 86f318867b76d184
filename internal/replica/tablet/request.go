package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// Request is an attempt to read or write, at the node that serves it. It is the same for this node's clients and for those of others. A step
// that has to see the outcome wraps the Waiter. A function that gets a *Request may change it, but keeps only copies.
type Request struct {
	Commands []request.Command
	// Waiter receives the outcome, if the request is accepted.
	Waiter Waiter
	// Known is the sender's knowledge of the tablet.
	Known request.Known
	// From is the node that waits for the answer, perhaps this one. Ticket is another node's number for the request.
	From   ident.NodeID
	Ticket uint64

	// ID identifies a write in all its attempts. Copies is that of the request.Request.
	ID     statemachine.RequestID
	Copies uint8
	// First is set for a write if its sender knows of no earlier attempt or write that may still be executed.
	First bool
	// seed is that of the write's dry run, or 0.
	seed uint64
	// Deadline is when the node of the client stops waiting, on this node's clock, or 0 if that is unknown. Only the coordinator heeds it.
	Deadline time.Duration
	// Urgent lets a request pass the queue of the coordinator; see request.Request.Urgent.
	Urgent bool
	// Held is not nil if the write has already waited for a transaction. Commands is then a copy.
	Held *Hold
	// Publishing goes into the entry of a write.
	Publishing statemachine.Publishing

	// Merged says that a read has the commands of several clients. It waits for no lock, but ends with request.Locked.
	Merged bool
	// Fetched is set if the read has already waited for its cold keys.
	Fetched bool
	// Long, if not nil, evaluates the read instead of the group.
	Long LongReader
	// Notes, if not nil, is filled before a read ends.
	Notes *ReadNotes
}

// Hold tells since when a write waits for a transaction, and the size of its commands.
type Hold struct {
	Since time.Duration
	Bytes int
}

// ReadNotes holds the facts about a read that another node gets with the replies.
type ReadNotes struct {
	// Found and Missed count the keys that all evaluations of the read have looked up.
	Found, Missed uint64
	// Applied is the position of another replica that has given the replies to a quorum read, or 0.
	Applied uint64
	// Dry is set if a dry run has answered a write.
	Dry bool
}
