// Package request defines the requests that the front end sends to the node, and their outcomes.
//
// A Request is a sequence of commands on one tablet, executed in order: either reads, or writes that may enclose short
// reads. A request that writes forms one entry of the tablet's log.
//
// A request ends exactly once, with a Failure or with replies. A Failure holds for all its commands; its Outcome says
// whether they may have been executed. Replies may cover only the first commands, at least one, if those took too long
// or changed too much; the remaining commands were not executed and need another request.
//
// The package is pure.
package request

import (
	"math"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
)

// Command is one command for a tablet.
type Command = eval.Command

// NewCommand returns the command with this name and these arguments.
func NewCommand(args ...[]byte) Command {
	c := Command{Args: args, Spec: command.Resolve(args)}
	c.Decode()
	return c
}

// Request is one sequence of commands. The front end sets the first group of fields. Until Owner is notified, it must
// not modify them or the bytes that Commands refers to.
type Request struct {
	Tablet uint32
	// TabletEnd is the slot after the last one of the tablet, as the front end knows it. The tablet may have been split
	// since. A command without keys, such as the count of a tablet's keys, then ends with Moved, because it concerns all
	// slots up to TabletEnd.
	TabletEnd uint16
	// Layout is the version of the layout in which the front end has found the slots of the keys, or AnyLayout for a command
	// without keys. The request ends with Moved if the tablet has a newer one.
	Layout uint64
	// Deadline is when the request ends at the latest, on the clock of the node, which sets it to its timeout unless it is
	// earlier. A request in place of one that has ended with Moved gets its Deadline, so that the client does not wait longer.
	Deadline time.Duration
	Write    bool
	Level    Level // of a read
	// Copies is the number of replicas that must have a write on disk before the request ends; 0 means a majority. If fewer
	// have it after a while, the write stands, and the replies are errors with the word of NoQuorum.
	Copies uint8
	// Yields is set for the first attempt of a command that waits for data (eval.Blocking). If other clients have waited longer, or
	// if the leader is busy, the command is not executed, and the reply is NoData. A request with further commands ends with Busy instead.
	Yields bool
	// Coordinated is set for a request to the coordinator of transactions (package coordinator), which needs format 2. It is a Write to
	// tablet 0 with AnyLayout. Its commands may read or write any keys, and it never ends with Moved.
	Coordinated bool
	// Urgent is set for a write after a long wait of its pipeline. It passes the other writes that wait at its node or at the coordinator.
	Urgent bool
	// Spread is set for reads of keys in any tablets (package spread), which need format 6. After any failure they are divided by tablets.
	Spread bool
	// GiveUp, if not 0, ends the request with NoLeader after this time without a leader, unless it is a write that may have been executed.
	GiveUp   time.Duration
	Commands []Command
	// Named asks the node to set Origin, which identifies this write in messages about changed keys (pubsub.ChangedKeys).
	Named  bool
	Origin uint64
	// Owner is notified once, when the request has ended, from any goroutine.
	Owner Owner

	// Replies holds one reply per command as RESP3 bytes, for at least the first command. It is valid if Failure is
	// nil.
	Replies [][]byte
	// Values avoids copying long values: if Values[i] is not nil, the reply is that bulk string, and Replies[i] has only its header.
	// Values may be shorter than Replies. The values are read-only.
	Values [][]byte
	// ByQuorum is set if several replicas have answered the read, and not the leader.
	ByQuorum bool
	// Used lists the tablets whose keys a Coordinated request has read or written.
	Used []uint32
	// Hint is not 0 if the writes have become hints. It is the position of the last one among the hints of this node.
	Hint uint64
	// Failure is the reason why there are no replies, or nil.
	Failure *Failure
}

// NoData is the reply to a request that yields.
const NoData = "_\r\n"

// Skipped is the reply to an enclosed read that is not short, and to the commands behind it. They were not executed. The tablet does
// not simply stop there, because the entry may go on with the writes of other clients.
const Skipped = "-SKIPPED\r\n"

// Executed returns how many commands of an ended request were executed, and how many of these are enclosed reads.
func (r *Request) Executed() (commands, enclosed int) {
	for ; commands < min(len(r.Replies), len(r.Commands)); commands++ {
		if r.Commands[commands].Enclosed == 0 {
			continue
		}
		if string(r.Replies[commands]) == Skipped {
			break
		}
		enclosed++
	}
	return commands, enclosed
}

// AnyLayout is the Layout of commands that do not depend on it.
const AnyLayout = math.MaxUint64

// Known is the knowledge of a request's sender about the tablet: TabletEnd and Layout of the Request.
type Known struct {
	End    uint16
	Layout uint64
	// Coordinated is that of the Request. The other fields then have no meaning.
	Coordinated bool
}

// Known returns what the front end knows about the tablet.
func (r *Request) Known() Known { return Known{r.TabletEnd, r.Layout, r.Coordinated} }

// Owner is notified of the end of its requests. Ended must not block.
type Owner interface{ Ended(*Request) }

// End sets the outcome and notifies the owner.
func (r *Request) End(replies [][]byte, f *Failure) {
	r.Replies, r.Failure = replies, f
	r.Owner.Ended(r)
}
