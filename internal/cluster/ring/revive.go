package ring

import (
	"bytes"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// revival is the state of the vote by which nodes outside any ring elect the one that recreates the ring.
type revival struct {
	on       bool
	members  []ident.NodeID // the voters, including this node
	doubtful int            // number of members that are believed to be dead and have no vote
	hold     time.Duration  // until then doubtful members have time to report an existing ring
	votes    []vote         // votes granted to this node
	// began is the time at which this node began to look for a ring. searched is set once it has asked all connected
	// contacts and one other without success; it cannot wait for all contacts, because some may be gone for good.
	began    time.Duration
	searched bool
	// The candidate that this node has voted for, and the time until which that vote binds.
	promised ident.NodeID
	until    time.Duration
	// The other candidate with the smallest identifier that asked recently, and the time until which it counts.
	rival      ident.NodeID
	rivalUntil time.Duration
}

// vote is a node's promise. It expires no later than the voter's own record of it.
type vote struct {
	from  ident.NodeID
	until time.Duration
}

// Revive is Join for a node that was in the ring before it restarted; members are all nodes that may be in the ring. If
// all of them have lost the ring, as after a power failure, one of the returning nodes recreates it: the one with the
// smallest identifier, once a majority of the members has voted for it. A vote is a promise not to create a ring for
// three stabilization intervals. A node votes only after it has looked for the ring itself. Otherwise two nodes that
// start together, one of which remembers too few members, could create a second ring beside the existing one.
//
// doubtful are members that this node believes to be dead. They have no vote, or the live nodes could not recreate the
// ring without them. But this belief may be outdated, so they are asked like the others. For the duration of one
// promise they still count towards the required majority.
//
// A second call while Reviving replaces the members; votes of nodes that have left are dropped.
//
// A Find with Joining and Claim requests a vote, and a Route with Outside and Claim grants it.
//
// Revive returns ErrMember as Join does, and ErrTokens as Create does.
//
// Departs from the papers, which do not cover this case. Clocks only limit the duration of a promise. If they fail, two
// rings may arise, which costs availability but no data.
func (r *Ring) Revive(now time.Duration, members, doubtful []ident.NodeID) error {
	if len(r.members) < r.cfg.Successors+1 {
		return ErrTokens
	}
	promised, until := r.revive.promised, r.revive.until // the vote binds, even if this node restarts its search
	if err := r.Join(now, members); err != nil {
		return err
	}
	v := &r.revive
	v.on, v.promised, v.until = true, promised, until
	v.members = append(slices.Clone(r.contacts), r.self)
	v.votes = slices.DeleteFunc(v.votes, func(old vote) bool { return !slices.Contains(v.members, old.from) })
	v.doubtful = len(doubtful)
	if v.doubtful > 0 {
		r.setContacts(slices.Concat(members, doubtful))
		v.hold = now + r.promiseFor()
	}
	r.elect()
	r.deliverLocal()
	return nil
}

// Abstain tells this node that a ring may exist although the node is in none. For the duration of a promise it neither
// creates a ring nor votes for one. A node that has just left a ring to rejoin at another position must call it before
// Revive.
func (r *Ring) Abstain(now time.Duration) {
	r.revive.promised, r.revive.until = ident.NodeID{}, now+r.promiseFor()
}

// Reviving reports whether this node is still waiting to find the ring or to recreate it with others.
func (r *Ring) Reviving() bool { return r.revive.on && !r.inRing() }

// promiseFor returns the duration of a promise.
func (r *Ring) promiseFor() time.Duration { return 3 * r.cfg.StabilizeEvery }

// grant decides whether this node votes for a candidate, and reports whether it does.
func (r *Ring) grant(candidate ident.NodeID) bool {
	v := &r.revive
	if r.inRing() || !r.active() {
		return false // a node that has left the ring on purpose does not know whether the ring still exists
	}
	if v.rivalUntil <= r.now || candidate.Compare(v.rival) <= 0 {
		v.rival, v.rivalUntil = candidate, r.now+r.promiseFor()
	}
	if v.on && bytes.Compare(r.self[:], candidate[:]) < 0 || candidate != v.rival {
		return false
	}
	if !v.searched && r.now < v.began+r.promiseFor() {
		return false // this node may still find the ring through members that the candidate does not remember
	}
	return r.promise(candidate)
}

// promise gives this node's vote to a candidate unless another one still holds it, and reports whether it did.
func (r *Ring) promise(candidate ident.NodeID) bool {
	v := &r.revive
	if v.promised != candidate && v.until > r.now {
		return false
	}
	v.promised, v.until = candidate, r.now+r.promiseFor()
	return true
}

// onOutside handles the answer of a node that is in no ring. granted is its vote, and sent is the time of the query. It
// reports whether this node has now created the ring.
func (r *Ring) onOutside(from ident.NodeID, granted bool, sent time.Duration) bool {
	v := &r.revive
	// Other nodes may still list this node's tokens from before its restart, so a lookup can lead back to this node.
	if !v.on || !granted || from == r.self || !slices.Contains(v.members, from) {
		return false
	}
	v.votes = slices.DeleteFunc(v.votes, func(old vote) bool { return old.from == from })
	v.votes = append(v.votes, vote{from: from, until: sent + r.promiseFor()})
	return r.elect()
}

// elect creates the ring if a majority has voted for this node, and reports whether it did.
func (r *Ring) elect() bool {
	v := &r.revive
	if !v.on || r.inRing() || v.rivalUntil > r.now && v.rival.Compare(r.self) < 0 {
		return false
	}
	v.votes = slices.DeleteFunc(v.votes, func(old vote) bool { return old.until <= r.now })
	of := len(v.members)
	if r.now < v.hold {
		of += v.doubtful
	}
	if 2*(len(v.votes)+1) <= of || !r.promise(r.self) {
		return false
	}
	r.create()
	r.abandonLookups(ErrOutside)
	return true
}
