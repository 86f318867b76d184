package core

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/mover"
)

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

// layoutChanges is this node's part in changes of the layout.
type layoutChanges struct {
	mover    *mover.Mover
	counts   []*keyCount
	writable writableKeyspaces
	settles  bool          // this node counts the keys for the change that is under way, or ends it
	again    time.Duration // when it tries again after it could not
	heard    uint64        // the highest version for which hear has acted
}

// hear is called with the version of the layout in which the coordinator has executed a request of this node's clients. If this node lacks
// it, the request may have used a key in a place that the node does not know. So the next session read of each tablet asks its leader.
// Once for each version suffices: a tablet that a key has left knows of that move.
func (l *layoutChanges) hear(c *Core, version uint64) {
	if version <= max(l.heard, c.Slots().Layout().Number()) {
		return
	}
	l.heard = version
	for _, p := range c.tablets {
		p.reads.Require(0, c.now.Mono)
	}
}

// learnLayout adopts a layout if it is newer than that which this node knows.
func (c *Core) learnLayout(l *slot.Layout) {
	slots := c.Slots()
	if slots == nil || l.Number() <= slots.Layout().Number() {
		return
	}
	c.slots.Store(slots.WithLayout(l))
	for _, p := range c.tablets {
		c.updateLayout(p)
	}
}

// proposeLayoutEvery is the interval at which a leader proposes the same layout again.
const proposeLayoutEvery = time.Second

// updateLayout proposes the layout that this node knows to a tablet with an older one, if this node leads it.
func (c *Core) updateLayout(p *tabletState) {
	if p.id == System || !p.led {
		return
	}
	l := c.Slots().Layout()
	if p.group.Layout().Number() >= l.Number() || p.layoutAt > 0 && c.now.Mono < p.layoutAt+proposeLayoutEvery {
		return
	}
	if p.group.SetLayout(c.now.Mono, l) == request.Accepted {
		p.layoutAt = c.now.Mono
		c.touch(p)
	}
}

// publishLayout makes reads use the layout that a replica has now, and tells this node of it. It is called before any request is
// answered that was executed with this layout.
func (c *Core) publishLayout(p *tabletState) {
	if p.reads == nil || !p.group.Initialized() || !p.reads.LayoutDiffers(p.group) {
		return
	}
	c.publishSlots(p)
	p.layoutAt = 0
	c.waits.EndTablet(p.id, request.Moved)
}

// checkLayout compares the layout of a tablet led here with the version that the sender of a request knows. It returns
// request.Accepted if the commands can be executed.
func (c *Core) checkLayout(p *tabletState, known uint64, commands []request.Command) request.Outcome {
	l := p.group.Layout()
	switch newest := c.Slots().Layout(); {
	case known < l.Number():
		return request.Moved
	case known > l.Number() && (string(commands[0].Args[0]) == misplacedCommand || string(commands[0].Args[0]) == unmovedCommand || hint.IsMerge(commands)):
		return request.Busy
	case l != nil && l.Changing && p.group.Moves(commands):
		return request.Busy
	case l.Number() < newest.Number() && differ(l, newest, commands): // a recovery has set the tablet back, or created it without data
		return request.Busy
	}
	return request.Accepted
}

// differ reports whether a key of the commands has different slots in two layouts, or may have had another one in between.
func differ(a, b *slot.Layout, commands []request.Command) bool {
	for _, cmd := range commands {
		if cmd.Spec != nil && !cmd.EachKey(func(db uint8, key []byte) bool {
			return b.MovesBegun() <= a.MovesBegun()+1 && a.Slot(db, key) == b.Slot(db, key) && !b.HasTwoPlaces(db, key) && (a.LedgerOf(key) == nil) == (b.LedgerOf(key) == nil)
		}) {
			return true
		}
	}
	return false
}

// misplacedCommand counts keys that would be in a wrong slot, and unmovedCommand lists them. Only a tablet with the version of the request
// answers.
const misplacedCommand, unmovedCommand = "_misplaced", "_unmoved"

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
	core    *Core
	version uint64 // the tablets must have this layout, or a newer one
	next    []slot.Keyspace
	ledger  *slot.Ledger // all its keys count; may be nil
	parts   []*countPart
	asked   int
	live    int64 // keys
	expired int64 // keys that have expired, and are not deleted yet
	looked  int64 // keys that were examined since the last call of ask
	done    func(live, expired int64, err error)
	ended   bool
}

// countPart is a tablet that is still to be counted.
type countPart struct {
	count  *keyCount
	slots  slot.Range
	cursor []byte // where to continue
	asked  bool
}

// CountMisplaced counts the keys whose slot would be wrong if the given keyspaces were kept together, and those with the prefix of a
// new ledger, which may be nil. It calls done once.
func (c *Core) CountMisplaced(next []slot.Keyspace, ledger *slot.Ledger, done func(live, expired int64, err error)) {
	c.countMisplaced(0, next, ledger, nil, done)
}

// countMisplaced is like CountMisplaced for tablets that have a version of the layout. It begins at a cursor of _misplaced.
func (c *Core) countMisplaced(version uint64, next []slot.Keyspace, ledger *slot.Ledger, cursor []byte, done func(live, expired int64, err error)) {
	n := &keyCount{core: c, version: version, next: next, ledger: ledger, done: done}
	slots := c.Slots()
	switch {
	case slots == nil:
		done(0, 0, errNoRing)
		return
	case len(c.layouts.counts) >= maxCounts:
		done(0, 0, errCounts)
		return
	}
	for i := range slots.Len() {
		n.parts = append(n.parts, &countPart{count: n, slots: slots.At(i), cursor: cursor})
	}
	c.layouts.counts = append(c.layouts.counts, n)
}

// settleLayoutAgain is the pause before the leader of the system group tries again to end a change.
const settleLayoutAgain = time.Second / 2

// tickLayout takes the next step of each count, and begins to end a change of the layout if this node leads the system group.
func (c *Core) tickLayout() {
	c.layouts.writable.tick(c)
	c.layouts.mover.Tick(c.now.Mono)
	budget := int64(maxCountedHere)
	for _, n := range slices.Clone(c.layouts.counts) {
		budget -= n.ask(budget)
	}
	c.layouts.counts = slices.DeleteFunc(c.layouts.counts, func(n *keyCount) bool { return n.ended })
	l, g := c.members.Registry().Layout(), c.system.group
	if c.layouts.settles || l == nil || !l.Changing || l.Moving || g == nil || !g.Serving() || c.now.Mono < c.layouts.again {
		return
	}
	c.layouts.settles = true
	end := func(error) { c.layouts.settles, c.layouts.again = false, c.now.Mono+settleLayoutAgain }
	c.countMisplaced(l.Version, l.Next, l.Adding, nil, func(live, expired int64, err error) {
		if err != nil || live == 0 && expired > 0 {
			end(err) // the expired keys will have gone soon
			return
		}
		c.log.Info("a change of the keyspaces ends", "version", l.Version, "keys_in_the_way", live)
		c.Change(registry.Command{EndLayout: &registry.EndLayout{Version: l.Version, Misplaced: live}}, end)
	})
}

// ask asks some tablets to continue the count. If this node leads them, they answer at once. Beyond about limit keys, they wait for
// the next call. It returns the number of these keys.
func (n *keyCount) ask(limit int64) int64 {
	n.looked = 0
	for _, p := range slices.Clone(n.parts) { // an answer may come at once
		if n.ended || n.asked >= maxAsked || n.looked >= limit {
			break
		}
		if p.asked {
			continue
		}
		p.asked = true
		n.asked++
		args := [][]byte{[]byte(misplacedCommand), slot.AppendKept(nil, n.next), p.cursor}
		if n.ledger != nil {
			args[1] = append(args[1], n.ledger.Prefix...)
		}
		n.core.submit(&request.Request{
			Tablet: p.slots.Tablet(), TabletEnd: p.slots.End, Layout: max(n.version, n.core.Slots().Layout().Number()),
			Commands: []request.Command{request.NewCommand(args...)}, Owner: p,
		})
	}
	return n.looked
}

// Ended implements request.Owner.
func (p *countPart) Ended(r *request.Request) {
	n := p.count
	n.asked--
	p.asked = false
	switch {
	case n.ended:
		return
	case r.Failure == nil:
		if err := n.add(p, r.Replies[0]); err != nil {
			n.end(err)
		}
	case r.Failure.Outcome == request.Moved:
		n.divide(p)
	case n.version == 0:
		n.end(r.Failure)
	}
	if len(n.parts) == 0 {
		n.end(nil)
	}
}

// add adds the numbers in a reply of _misplaced.
func (n *keyCount) add(p *countPart, reply []byte) error {
	_, rest, err := resp.Elements(reply)
	live, rest, err2 := resp.IntAt(rest)
	expired, rest, err3 := resp.IntAt(rest)
	looked, rest, err4 := resp.IntAt(rest)
	cursor, _, err5 := resp.BulkAt(rest)
	if err := errors.Join(err, err2, err3, err4, err5); err != nil {
		return fmt.Errorf("tablet %d has answered %.64q: %w", p.slots.Tablet(), reply, err)
	}
	n.live, n.expired, n.looked, p.cursor = n.live+live, n.expired+expired, n.looked+looked, slices.Clone(cursor)
	if len(cursor) == 0 {
		n.parts = slices.DeleteFunc(n.parts, func(o *countPart) bool { return o == p })
	}
	return nil
}

// divide continues with the tablets into which one was split. The cursor is valid in both.
func (n *keyCount) divide(p *countPart) {
	n.parts = slices.DeleteFunc(n.parts, func(o *countPart) bool { return o == p })
	slots := n.core.Slots()
	for i, _ := slots.Index(p.slots.Tablet()); i < slots.Len() && slots.At(i).First < p.slots.End; i++ {
		n.parts = append(n.parts, &countPart{count: n, slots: slots.At(i), cursor: p.cursor})
	}
}

func (n *keyCount) end(err error) {
	n.ended = true
	n.done(n.live, n.expired, err)
}

// describeKept describes a slot in which keys are kept together.
func (c *Core) describeKept(k wire.KeptSlot) *admin.KeptSlot {
	out := &admin.KeptSlot{
		Slot: int(k.Slot), Tablet: int(c.Slots().Tablet(uint16(k.Slot))), Keyspaces: []admin.KeyspaceName{}, Keys: int64(k.Keys), Bytes: int64(k.Bytes),
	}
	for _, s := range c.Keyspaces().Keyspaces {
		if s.Slot == out.Slot {
			out.Keyspaces = append(out.Keyspaces, admin.KeyspaceName{Prefix: s.Prefix, DB: s.DB})
		}
	}
	return out
}
