// Package fanout sends requests to tablets outside of a connection's pipeline, and waits for them: to one tablet, to several at once,
// or to all. It follows tablets that are split meanwhile.
//
// The commands on many tablets are sequential code that waits only through a Host. The server and the simulator each have one, so both
// run the same code. Packages allkeys, blocking, watching, definitions and gather have these commands.
//
// There are two ways to address tablets. Aim builds requests from keys or slots, and builds them again after a split. A Walk covers
// ranges of slots, and goes on in both halves of a tablet that was split. A service of the node uses a Walk without a Host.
//
// The text of every error of these packages is a whole error reply. A request may refer to its arguments after it has failed, so the
// caller must not reuse them.
//
// Concurrency: One command at a time uses a Host. The package is pure.
package fanout

import (
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Host is the connection, real or simulated, for which a command runs.
type Host interface {
	// Now returns the time on the node's clock, which is that of request.Request.Deadline.
	Now() time.Duration
	Random() uint64
	Slots() *slot.Map
	Rules() pipeline.Rules
	Format() format.Number

	// TryRead answers the reads of r at once where a lease permits, and reports whether it did. at is a moment after they arrived.
	TryRead(at time.Duration, r *request.Request) bool
	// Submit passes requests to the node's worker, which tells their Owner of the end. Any goroutine may call it, also after the
	// command has ended.
	Submit(reqs []*request.Request)

	// Park returns after a call of Wake. That call may have been meant for an earlier wait, so the caller checks its condition in a loop.
	Park()
	// Wait is like Park, but returns at the given time at the latest. It returns ErrGone if the client has gone, and another error if
	// the client was unblocked.
	Wait(until time.Duration) error
	// Wake ends the current or the next Park or Wait. Any goroutine may call it.
	Wake()
	// Gone reports whether the client has gone, or the node stops. A long command checks it between its steps.
	Gone() bool
	// Leave announces much work before the next wait, so that the other clients of an event loop need not wait for it.
	Leave()
}

// ErrGone is returned when a command gives up because Host.Gone is true.
const ErrGone = Refusal("TRYAGAIN the connection or the node is closing")

// Sleep waits until the given time. Its errors are those of Host.Wait.
func Sleep(h Host, until time.Duration) error {
	for h.Now() < until {
		if err := h.Wait(until); err != nil {
			return err
		}
	}
	return nil
}

// Client is a Host with the settings of its connection.
type Client struct {
	Host
	Database uint8
	RESP3    bool
	// Attempt is that of the connection's writes (eval.Command.Attempt), or 0.
	Attempt uint32
	// Shard returns the tablets of this node's shard, in the order of their slots. It is nil unless the client is cluster-aware. Such a
	// client sends a command on all keys to one node of every shard, and adds up the replies.
	Shard func() []slot.Range
	// Patience is how long ChangeEach goes on with further tablets after one has failed.
	Patience time.Duration
	// RequestTimeout is that of the node.
	RequestTimeout time.Duration
}

// Command returns a command on the client's database.
func (c *Client) Command(args [][]byte) request.Command {
	cmd := request.NewCommand(args...)
	cmd.Database, cmd.RESP3 = c.Database, c.RESP3
	return cmd
}

// Tablets returns the tablets that the client's commands on all keys cover, in the order of their slots.
func (c *Client) Tablets() []slot.Range {
	if c.Shard != nil {
		return c.Shard()
	}
	return Tablets(c.Slots())
}

// Tablets returns all tablets, in the order of their slots.
func Tablets(slots *slot.Map) []slot.Range {
	all := make([]slot.Range, slots.Len())
	for i := range all {
		all[i] = slots.At(i)
	}
	return all
}
