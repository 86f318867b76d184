package tablet

import (
	"bytes"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// The upper half of a tablet that is split has a world of its own. Its nodes are the same: they share the store, the power
// supply and the connections with those of the first world. Each node does the work of package core for two tablets that
// are owned by two goroutines.

// upperTablet is the tablet that the upper half of theTablet becomes.
var upperTablet = func() uint32 {
	_, upper := statemachine.SlotsOf(new(world).machine()).Halves()
	return uint32(upper.First)
}()

// tags are hash tags in the lower and in the upper half of theTablet.
var tags = func() (tags [2]string) {
	lower, upper := statemachine.SlotsOf(new(world).machine()).Halves()
	for i := 0; tags[0] == "" || tags[1] == ""; i++ {
		s := fmt.Sprintf("{%d}", i)
		if at := slot.Of([]byte(s)); lower.Contains(at) {
			tags[0] = s
		} else if upper.Contains(at) {
			tags[1] = s
		}
	}
	return tags
}()

// addUpper returns the world of upperTablet, which has no replicas yet.
func (w *world) addUpper() *world {
	u := w.newWorld(upperTablet)
	for _, n := range w.nodes {
		half := newNode(u, n.at)
		half.store, half.lower, n.upper = n.store, n, half
		u.nodes = append(u.nodes, half)
	}
	for _, n := range u.nodes {
		n.start()
	}
	return u
}

// upper returns the world of upperTablet, or nil.
func (w *world) upper() *world {
	if w.nodes[0].upper == nil {
		return nil
	}
	return w.nodes[0].upper.w
}

// isSplit reports whether the upper half has a leader.
func (w *world) isSplit() bool { return w.upper().leader() != nil }

// keepSplitting has the leader take a step to split the tablet every few milliseconds, until the tablet is split.
func (w *world) keepSplitting() {
	if w.isSplit() {
		return
	}
	if l := w.leader(); l != nil {
		l.do(l.stepSplit)
	}
	w.after(7*time.Millisecond, w.keepSplitting)
}

// stepSplit proposes the next entry of a split.
func (n *node) stepSplit() {
	g := n.group
	if g == nil || !g.Serving() || g.Splitting() || g.Slots() != statemachine.SlotsOf(n.w.machine()) {
		return
	}
	c, err := g.CountUpperHalf()
	n.must(err)
	if c == nil {
		g.CountSplit(n.mono())
		return
	}
	for done := false; !done; {
		done, err = c.Next(10, 1<<20)
		n.must(err)
	}
	if o := g.Split(n.mono(), c); o == request.Accepted {
		n.w.logf("node %d splits the tablet", n.at)
		if n.hasLease() {
			n.w.fatalf("node %d uses its lease during the split", n.at)
		}
	}
	n.must(c.Close())
}

// openSplits opens the replicas that the turn has created.
func (n *node) openSplits() {
	for _, s := range n.turn.Splits {
		u := n.upper
		u.do(func() {
			if u.group != nil {
				u.group.Abandon()
			}
			g, err := s.Open(u.config(), u.mono())
			u.must(err)
			u.in = nil
			u.adopt(g)
			s.EachHeld(func(from ident.NodeID, encoded []byte) {
				if to, _, err := Destination(encoded); err == nil && to == g.Replica() {
					u.must(g.Step(u.mono(), from, encoded))
				}
			})
			u.w.logf("node %d has split the tablet", n.at)
		})
	}
}

// holdForSplit reports whether a message for the upper half came before this node has applied the split.
func (n *node) holdForSplit(from int, encoded []byte) bool {
	if n.lower == nil || !n.lower.slots().Contains(uint16(n.w.tablet)) {
		return false
	}
	if g := n.lower.group; g != nil {
		g.HoldForSplit(n.w.tablet, nodeID(from), encoded)
	}
	return true
}

// slots returns the slots of the replica, also while a snapshot is being installed.
func (n *node) slots() slot.Range {
	switch {
	case n.in != nil && n.in.installing:
		return n.in.sink.Slots()
	case n.group != nil:
		return n.group.Slots()
	}
	return slot.Range{}
}

// overlaps reports whether a snapshot has slots that this node has in the other tablet.
func (n *node) overlaps(s *IncomingSnapshot) bool {
	other := n.upper
	if other == nil {
		other = n.lower
	}
	if other == nil || !other.slots().Overlaps(s.Slots()) {
		return false
	}
	n.w.refused++
	n.w.logf("node %d refuses a snapshot of tablet %d: it has tablet %d", n.at, n.w.tablet, other.w.tablet)
	return true
}

// mustOwnAll fails if a node stores state that belongs to none of its replicas, if a replica counts its keys wrongly, or if
// a record has a version that the tablet may use again.
func (w *world) mustOwnAll() {
	w.Helper()
	for _, n := range w.nodes {
		if !n.up {
			continue
		}
		var owned [][2][]byte
		for _, half := range []*node{n, n.upper} {
			if half.group == nil || !half.group.Initialized() {
				continue
			}
			ranges := statemachine.Ranges(half.w.tablet, half.group.cfg.Machine)
			owned = append(owned, ranges...)
			keys := int64(0)
			n.must(n.store.Scan(ranges[0][0], ranges[0][1], func(k, v []byte) bool {
				r, err := record.Decode(k, v)
				if n.must(err); r.Version > half.group.Applied() {
					w.fatalf("node %d: tablet %d is at entry %d, and %q has version %d", n.at, half.w.tablet, half.group.Applied(), k, r.Version)
				}
				keys++
				return true
			}))
			if keys != half.group.Keys() {
				w.fatalf("node %d: tablet %d has %d keys and counts %d", n.at, half.w.tablet, keys, half.group.Keys())
			}
		}
		n.must(n.store.Scan(nil, nil, func(k, _ []byte) bool {
			if k[0] == prefixHead || k[0] == prefixRetired {
				return true
			}
			for _, r := range owned {
				if bytes.Compare(r[0], k) <= 0 && bytes.Compare(k, r[1]) < 0 {
					return true
				}
			}
			w.fatalf("node %d: %q belongs to no replica", n.at, k)
			return false
		}))
	}
}

// world returns the world of the tablet with the operation's key, as far as the client knows.
func (o *operation) world() *world {
	w := o.client.w
	u := w.upper()
	if u == nil || uint32(slot.Of(o.command.Args[1])) < upperTablet || !o.client.split && (o.attempt == 0 || w.rng.IntN(2) == 0) {
		return w
	}
	return u // the new tablet also has the results of writes from before the split
}
