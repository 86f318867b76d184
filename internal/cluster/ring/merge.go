package ring

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// Merging of rings after a partition.
//
// A long partition leaves a ring on each side, and every pointer of a ring leads to a token of the same ring. So each
// node asks the nodes named by its caller, one after the other, where they would place one of its own tokens. A node of
// the same ring finds the token itself. A node of another ring finds the successor that the token would have there.
// That successor is offered to the token, which treats it like its successor's predecessor: it adopts the offered token
// if it answers and lies in between. Then all tokens of the node are placed through the same node, a few per interval.
//
// Adoption only ever moves a successor closer, so the lookups of one side are enough to merge the rings. A token whose
// true successor is in the other ring is offered that successor, or learns of it from its present successor, whose
// predecessor the new token has become. The same process repairs a ring that winds around more than once.
//
// Departs from the papers, in which separated rings stay separate. Zave's invariant cannot hold while there are two
// rings, and holds again once there is one. In between, every member has a live successor and every list is in order.

const (
	// maxMergeContacts is the maximum number of nodes to search for other rings.
	maxMergeContacts = 1024
	// mergeWidth is the number of tokens that a node places in another ring per stabilization interval. Each placement
	// may lead to one more query to the token found, so a node sends at most mergeWidth * (HopLimit + 1) queries in an
	// interval. Typical is mergeWidth times half the logarithm of the ring's size. While there is only one ring, the
	// cost is one lookup per MergeEvery.
	mergeWidth = 8
)

// merging is the state of a node's search for other rings.
type merging struct {
	contacts []ident.NodeID // ascending
	last     ident.NodeID   // the node asked last; the next one is its successor in contacts
	due      time.Duration
	through  ident.NodeID // a node of another ring; zero: none has been found
	left     int          // number of this node's tokens still to be placed there
	turn     int          // index of the token placed last
}

// SetMergeContacts sets the nodes that may be in another ring; they should be believed to be alive. The list replaces
// the previous one. At most 1024 nodes are kept, the first ones by identifier. An empty list ends the search.
func (r *Ring) SetMergeContacts(now time.Duration, nodes []ident.NodeID) {
	r.now = now
	g := &r.merge
	first := len(g.contacts) == 0
	g.contacts = append(g.contacts[:0], nodes...)
	slices.SortFunc(g.contacts, ident.NodeID.Compare)
	g.contacts = slices.Compact(g.contacts)
	g.contacts = slices.DeleteFunc(g.contacts, func(n ident.NodeID) bool { return n == r.self || n.IsZero() })
	g.contacts = g.contacts[:min(len(g.contacts), maxMergeContacts)]
	if !first || len(g.contacts) == 0 {
		return
	}
	// Each node starts at a random position, or all would ask the same node at the same time.
	g.last = g.contacts[r.rand.Uint64()%uint64(len(g.contacts))]
	g.due = now + r.random(r.cfg.MergeEvery)
}

// nextMerge returns the time at which tickMerge is due.
func (r *Ring) nextMerge() time.Duration {
	if len(r.merge.contacts) == 0 {
		return 1<<63 - 1
	}
	return r.merge.due
}

// tickMerge asks the next node, or continues placing tokens in another ring.
func (r *Ring) tickMerge() {
	g := &r.merge
	if len(g.contacts) == 0 || g.due > r.now {
		return
	}
	if g.left > 0 {
		g.due = r.now + r.cfg.StabilizeEvery
		n := min(g.left, mergeWidth)
		g.left -= n
		for range n {
			r.placeNext(g.through)
		}
		return
	}
	g.through = ident.NodeID{}
	g.due = r.now + r.cfg.MergeEvery - r.cfg.MergeEvery/4 + r.random(r.cfg.MergeEvery/2)
	i, found := slices.BinarySearchFunc(g.contacts, g.last, ident.NodeID.Compare)
	if found {
		i++
	}
	g.last = g.contacts[i%len(g.contacts)]
	r.placeNext(g.last)
}

// placeNext looks up the next of this node's tokens through another node.
func (r *Ring) placeNext(through ident.NodeID) {
	for range r.members {
		r.merge.turn = (r.merge.turn + 1) % len(r.members)
		if m := r.members[r.merge.turn]; m.phase == Member {
			r.findThrough(m, through)
			return
		}
	}
}

// placed handles the token that another node found at m's place.
func (r *Ring) placed(m *member, t Token, through ident.NodeID, err error) {
	g := &r.merge
	if err != nil {
		if through == g.through {
			g.left = 0 // that node is in no ring, or unreachable again
		}
		return
	}
	s := r.successor(m)
	if m.phase != Member || t.ID == m.id || t == s {
		return
	}
	if g.through.IsZero() {
		g.through, g.left = through, len(r.members)
		g.due = r.now
		r.emit(Event{Kind: OtherRing, Token: r.token(m), Peer: t})
	}
	if Between(m.id, t.ID, s.ID) {
		m.offered, m.due = t, r.now
	}
}

// askOffered queries the token that was offered to m if it still lies between m and its successor. It reports whether
// it did.
func (r *Ring) askOffered(m *member) bool {
	t := m.offered
	if t.IsZero() {
		return false
	}
	if !Between(m.id, t.ID, r.successor(m).ID) {
		m.offered = Token{}
		return false
	}
	r.ask(m, fromPredecessor, t)
	return true
}
