// Package layouts takes the steps of changes of keyspaces, and describes keyspaces to operators.
//
// The layout tells the slot of every key. It changes when the keys of a keyspace are to be kept together, or no longer. Package mover
// describes how keys get to their new slots. Before format 3, and for a new ledger, no key may be stored in its old slot. Such a change has two steps, each with a version:
//
//	the registry has                  the tablets
//	version v: old                    find all keys by the old layout
//	version v+1: old, changing to new do not serve the keys whose slot would change; the others as before
//	version v+2: new, or old again    find all keys by the layout of this version
//
// The leader of each tablet puts the layout of the registry into the tablet's log. The leader of the system group asks all
// tablets how many keys would be in a wrong slot. A tablet answers only when it has version v+1, so the number can only decrease
// from then on. If all answer 0, the new layout becomes version v+2, otherwise the old one. So no two tablets ever serve the same
// key. If the node that counts stops, the next leader of the system group counts again.
//
// A request states the version in which its sender has found the slots. A tablet with a newer one refuses it for good
// (request.Moved) and sends its layout, and the front end looks again. A tablet with an older one accepts it: all tablets have at
// least the version before, in which the keys whose slot differs are not served.
//
// Concurrency: One goroutine uses a Changes. The package is pure.
package layouts

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/mover"
)

// Changes is a node's part in changes of the layout.
type Changes struct {
	Mover    *mover.Mover
	node     *serving.Host
	status   func(ident.NodeID) wire.NodeStatus
	counts   []*keyCount
	writable writableKeyspaces
	settles  bool          // this node counts the keys for the change that is under way, or ends it
	again    time.Duration // when it tries again after it could not
}

// New returns a Changes without work. status returns the latest status of a member, which may be the node itself.
func New(node *serving.Host, status func(ident.NodeID) wire.NodeStatus) *Changes {
	return &Changes{Mover: mover.New(node), node: node, status: status}
}

// Busy reports whether Tick has short-lived work.
func (c *Changes) Busy() bool { return c.Mover.Busy() || len(c.counts) > 0 }

// Misplaced counts keys that would be in a wrong slot, and Unmoved lists them. Only a tablet with the version of the request
// answers.
const Misplaced, Unmoved = "_misplaced", "_unmoved"

const (
	// maxCounts bounds the counts at the same time, and maxAsked the tablets that each of them asks.
	maxCounts = 8
	maxAsked  = 16
	// maxCountedHere is how many keys of its own replicas a node counts for all of them before other events have their turn,
	// approximately.
	maxCountedHere = eval.ScanBound
)

var errCounts = errors.New("too many keyspaces are being changed: try again in a moment")

// keyCount counts the keys of all tablets whose slot would be wrong if other keyspaces were kept together.
type keyCount struct {
	node    *serving.Host
	version uint64 // the tablets must have this layout, or a newer one
	next    []slot.Keyspace
	ledger  *slot.Ledger        // all its keys count; may be nil
	walk    fanout.Walk[[]byte] // with cursors of _misplaced
	live    int64               // keys
	expired int64               // keys that have expired, and are not deleted yet
	looked  int64               // keys that were examined since the last call of ask
	done    func(live, expired int64, err error)
	ended   bool
}

// countPart is a tablet that is still to be counted.
type countPart struct {
	*fanout.Part[[]byte]
	count *keyCount
}

// CountMisplaced counts the keys whose slot would be wrong if the given keyspaces were kept together, and those with the prefix of a
// new ledger, which may be nil. It calls done once.
func (c *Changes) CountMisplaced(next []slot.Keyspace, ledger *slot.Ledger, done func(live, expired int64, err error)) {
	c.countMisplaced(0, next, ledger, nil, done)
}

// countMisplaced is like CountMisplaced for tablets that have a version of the layout. It begins at a cursor of _misplaced.
func (c *Changes) countMisplaced(version uint64, next []slot.Keyspace, ledger *slot.Ledger, cursor []byte, done func(live, expired int64, err error)) {
	n := &keyCount{node: c.node, version: version, next: next, ledger: ledger, done: done}
	slots := c.node.Slots()
	switch {
	case slots == nil:
		done(0, 0, serving.ErrNoRing)
		return
	case len(c.counts) >= maxCounts:
		done(0, 0, errCounts)
		return
	}
	n.walk = fanout.NewWalk(fanout.Tablets(slots), cursor)
	c.counts = append(c.counts, n)
}

// settleLayoutAgain is the pause before the leader of the system group tries again to end a change.
const settleLayoutAgain = time.Second / 2

// Tick takes the next step of each count, and begins to end a change of the layout if this node leads the system group.
func (c *Changes) Tick() {
	c.tickWritable()
	c.Mover.Tick(c.node.Now)
	budget := int64(maxCountedHere)
	for _, n := range slices.Clone(c.counts) {
		budget -= n.ask(budget)
	}
	c.counts = slices.DeleteFunc(c.counts, func(n *keyCount) bool { return n.ended })
	l := c.node.Members.Registry().Layout()
	if c.settles || l == nil || !l.Changing || l.Moving || !c.node.LeadsSystem() || c.node.Now < c.again {
		return
	}
	c.settles = true
	end := func(error) { c.settles, c.again = false, c.node.Now+settleLayoutAgain }
	c.countMisplaced(l.Version, l.Next, l.Adding, nil, func(live, expired int64, err error) {
		if err != nil || live == 0 && expired > 0 {
			end(err) // the expired keys will have gone soon
			return
		}
		c.node.Log.Info("a change of the keyspaces ends", "version", l.Version, "keys_in_the_way", live)
		c.node.Change(registry.Command{EndLayout: &registry.EndLayout{Version: l.Version, Misplaced: live}}, end)
	})
}

// ask asks some tablets to continue the count. If this node leads them, they answer at once. Beyond about limit keys, they wait for
// the next call. It returns the number of these keys.
func (n *keyCount) ask(limit int64) int64 {
	n.looked = 0
	for _, p := range n.walk.Idle(maxAsked) {
		if n.ended || n.looked >= limit {
			break
		}
		args := [][]byte{[]byte(Misplaced), slot.AppendKept(nil, n.next), p.Cursor}
		if n.ledger != nil {
			args[1] = append(args[1], n.ledger.Prefix...)
		}
		r := p.Request(max(n.version, n.node.Slots().Layout().Number()), request.NewCommand(args...))
		r.Owner = countPart{p, n}
		n.node.Submit(r)
	}
	return n.looked
}

// Ended implements request.Owner.
func (p countPart) Ended(r *request.Request) {
	n := p.count
	n.walk.Ended(p.Part, n.node.Slots())
	switch {
	case n.ended:
		return
	case r.Failure == nil:
		if err := n.add(p, r.Replies[0]); err != nil {
			n.end(err)
		}
	case r.Failure.Outcome != request.Moved && n.version == 0:
		n.end(r.Failure)
	}
	if n.walk.Left() == 0 {
		n.end(nil)
	}
}

// add adds the numbers in a reply of _misplaced.
func (n *keyCount) add(p countPart, reply []byte) error {
	_, rest, err := resp.Elements(reply)
	live, rest, err2 := resp.IntAt(rest)
	expired, rest, err3 := resp.IntAt(rest)
	looked, rest, err4 := resp.IntAt(rest)
	cursor, _, err5 := resp.BulkAt(rest)
	if err := errors.Join(err, err2, err3, err4, err5); err != nil {
		return fmt.Errorf("tablet %d has answered %.64q: %w", p.Slots.Tablet(), reply, err)
	}
	n.live, n.expired, n.looked, p.Cursor = n.live+live, n.expired+expired, n.looked+looked, slices.Clone(cursor)
	if len(cursor) == 0 {
		n.walk.Pass(p.Part)
	}
	return nil
}

func (n *keyCount) end(err error) {
	n.ended = true
	n.done(n.live, n.expired, err)
}
