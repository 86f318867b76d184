package ring

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/ident"
)

// Kind is the kind of a message. The numbers are part of the wire format.
type Kind uint8

// Kinds 1 to 8 and Nudge go between tokens; those of lookups go from node to node.
const (
	Query   Kind = 1  // token From asks token To for its predecessor and successor list
	State   Kind = 2  // the answer
	Busy    Kind = 3  // token From is alive but cannot show its state: it is between a query and its result
	Gone    Kind = 4  // the node is alive, but token From is not a member of the ring
	Ping    Kind = 5  // token From asks whether token To is a member; answered at once, even during a step
	Pong    Kind = 6  // the answer: token From is a member
	Notify  Kind = 7  // token From tells token To: I believe that I am your predecessor
	Leave   Kind = 8  // token From tells a neighbour that it leaves; List holds its successors
	Find    Kind = 9  // iterative lookup: which tokens that you know are closest to Target?
	Route   Kind = 10 // the answer
	Forward Kind = 11 // recursive lookup: forward it to the owner
	Found   Kind = 12 // the answer to Forward, sent to the node that started the lookup
	Nudge   Kind = 13 // token From tells its predecessor To: my successor list or predecessor changed, stabilize soon
)

// Verdict is the outcome in an answer to Find or Forward.
type Verdict uint8

// The numbers are part of the wire format.
const (
	Closer   Verdict = 1 // List: tokens that precede the target, in ring order, the closest one last
	Final    Verdict = 2 // List: a successor list that covers the target
	Owner    Verdict = 3 // From owns the target; List: its successors
	Before   Verdict = 4 // From is the target's predecessor, through which the target joins; List: its successors
	Refused  Verdict = 5 // the token asked does not own the target; Pred: its predecessor, if that one may own it
	Outside  Verdict = 6 // the node asked is in no ring; Claim: it votes for the asker to create one (see Revive)
	TooFar   Verdict = 7 // the hop limit was reached
	lastKind         = Nudge
	lastVerd         = TooFar
)

// Message is one message of the ring protocol. The used fields depend on the kind; the package comment gives the
// format. Pred and List may share memory with the sending Ring and must not be changed; the Ring never changes them
// either.
type Message struct {
	Kind    Kind
	Verdict Verdict // Route, Found
	Claim   bool    // Find, Forward: To is believed to own Target; with Joining or Outside: see Revive
	Ceded   bool    // State: To may own (Floor, To], an empty arc if Floor is To; Leave: To inherits (Floor, From]
	Joining bool    // Query, Find: the asker is not a member yet; Find then looks for the predecessor
	Hops    uint8   // Forward, Found: number of messages between nodes so far
	Limit   uint8   // Forward: maximum of Hops
	Seq     uint64  // matches an answer to its query
	Epoch   uint64  // Query, State, Notify, Leave: random number of From's incarnation, drawn when it joined
	To      ID
	From    ID
	Target  ID
	Floor   ID
	Origin  ident.NodeID // Forward: the node that started the lookup
	Pred    Token        // State: From's predecessor; Route with Refused: the token to ask instead, if any
	List    []Token
}

// Envelope is a message with its destination node.
type Envelope struct {
	To  ident.NodeID
	Msg Message
}

// String returns the message for display.
func (m Message) String() string {
	switch m.Kind {
	case Find, Forward, Route, Found:
		return fmt.Sprintf("%v #%d target %s from %s to %s claim %t verdict %d hops %d %v",
			m.Kind, m.Seq, m.Target.Short(), m.From.Short(), m.To.Short(), m.Claim, m.Verdict, m.Hops, m.List)
	default:
		return fmt.Sprintf("%v #%d from %s to %s pred %v %v", m.Kind, m.Seq, m.From.Short(), m.To.Short(), m.Pred, m.List)
	}
}

// String returns the name of the kind.
func (k Kind) String() string {
	if k >= 1 && k <= lastKind {
		return kindNames[k]
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

var kindNames = [lastKind + 1]string{
	Query: "query", State: "state", Busy: "busy", Gone: "gone", Ping: "ping", Pong: "pong", Notify: "notify",
	Leave: "leave", Find: "find", Route: "route", Forward: "forward", Found: "found",
	Nudge: "nudge",
}
