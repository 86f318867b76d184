package ring

import (
	"errors"
	"fmt"
	"time"
)

// Errors of lookups.
var (
	// ErrOutside is returned when this node is not in a ring, or has left it.
	ErrOutside = errors.New("this node is in no ring")
	// ErrDeadline is returned when the lookup got no answer before its deadline.
	ErrDeadline = errors.New("the lookup got no answer in time")
	// ErrNoOwner is returned when no token confirmed before the deadline that it owns the identifier: the ring is
	// changing there.
	ErrNoOwner = errors.New("no token owned the identifier in time: the ring is changing there")
	// ErrHopLimit is returned when the lookup took more hops than the limit.
	ErrHopLimit = errors.New("the lookup took too many hops")
	// ErrTooManyLookups is returned when as many lookups are in flight as the configuration allows.
	ErrTooManyLookups = errors.New("too many lookups in flight")
)

// Errors of the calls that create, join, leave or restore a ring.
var (
	// ErrTokens is returned when a node's tokens are invalid: none, too many, duplicates, or outside the identifier
	// space. Create and Revive also return it for fewer than r+1 tokens.
	ErrTokens = errors.New("these tokens cannot be used")
	// ErrMember is returned by Create while this node is in a ring or joining one, and by Join while it is in a ring.
	ErrMember = errors.New("this node already is in a ring, or joining one")
	// ErrState is returned when a state cannot be restored: it has other tokens, or pointers out of ring order.
	ErrState = errors.New("this state does not fit the ring")
)

// Mode selects how a lookup travels.
type Mode uint8

const (
	// In an Iterative lookup the asking node contacts each hop itself, and so can avoid dead ones.
	Iterative Mode = iota
	// In a Recursive lookup each node forwards the request to the next, and the owner answers the asking node. It takes
	// about half the latency, but only the first hop can be avoided if it is dead.
	Recursive
)

// String returns the name of the mode on the command line.
func (m Mode) String() string {
	if m == Recursive {
		return "recursive"
	}
	return "iterative"
}

// Hop is one node that a lookup asked. RTT is zero if the node did not answer. A recursive lookup records only the
// owner, with the total time.
type Hop struct {
	Token    Token // the token asked; only Node is set for a contact
	RTT      time.Duration
	TimedOut bool
}

// Result is the outcome of a lookup. If Err is nil, Owner has confirmed that it owns Target, and Successors are the
// tokens after it.
type Result struct {
	Ticket     uint64
	Target     ID
	Mode       Mode
	Owner      Token
	Successors []Token
	Hops       int // nodes that answered, including the owner but not this node
	Timeouts   int // nodes that did not answer
	Path       []Hop
	Took       time.Duration
	Err        error
}

// EventKind is the kind of an Event.
type EventKind uint8

// Events for the log. An alarm means that the ring violates, or has violated, an assumption of its proof.
const (
	Created           EventKind = iota + 1 // Token is one of the first tokens of a new ring
	Joined                                 // Token joined after its predecessor Peer
	JoinFailed                             // Token could not join and will retry; Err gives the reason
	SuccessorChanged                       // Peer is Token's new successor
	SuccessorLost                          // Peer, Token's successor, is dead
	PredecessorChange                      // Peer is Token's new predecessor
	Left                                   // Token left
	NodeDead                               // Peer.Node did not answer and counts as dead for a while
	OtherRing                              // Peer, of another ring, has Token's place there: the rings are merging
	AlarmIsolated                          // every successor of Token is dead; it turns to other known nodes
	AlarmOneMachine                        // Token's successors are all on this node although the ring has others
	AlarmDisorder                          // Peer sent a successor list out of ring order; it was ignored
)

// Event reports a change of one of this node's tokens.
type Event struct {
	Kind  EventKind
	Token Token
	Peer  Token
	Err   error
}

// Alarm reports whether the event means that an assumption of the ring's proof is violated.
func (e Event) Alarm() bool { return e.Kind >= AlarmIsolated }

// String returns the event for display.
func (e Event) String() string {
	if e.Err != nil {
		return fmt.Sprintf("%v: token %v: %v", e.Kind, e.Token, e.Err)
	}
	return fmt.Sprintf("%v: token %v, peer %v", e.Kind, e.Token, e.Peer)
}

// String returns the name of the event in words.
func (k EventKind) String() string {
	if int(k) < len(eventNames) && eventNames[k] != "" {
		return eventNames[k]
	}
	return fmt.Sprintf("event %d", uint8(k))
}

var eventNames = [...]string{
	Created: "ring created", Joined: "joined", JoinFailed: "join failed", SuccessorChanged: "successor changed",
	SuccessorLost: "successor lost", PredecessorChange: "predecessor changed", Left: "left", NodeDead: "node dead",
	OtherRing: "another ring found", AlarmIsolated: "alarm: no live successor", AlarmOneMachine: "alarm: all successors on one machine",
	AlarmDisorder: "alarm: successor list out of order",
}
