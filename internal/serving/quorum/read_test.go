package quorum

import (
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/replica/tablet"
	"pgregory.net/rapid"
)

func node(i int) ident.NodeID { return ident.NodeID{byte(i + 1)} }

// replicas returns a descriptor with n voters.
func replicas(n int) *tablet.Descriptor {
	d := &tablet.Descriptor{Epoch: 1, NextID: uint64(n + 1)}
	for i := range n {
		d.Replicas = append(d.Replicas, tablet.Replica{ID: uint64(i + 1), Node: node(i), Role: tablet.Voter})
	}
	return d
}

// stored is the position of a replica whose log ends with an entry for the key, which it has applied or not.
func stored(i int, index uint64, applied bool) tablet.Position {
	p := tablet.Position{Replica: uint64(i + 1), Epoch: 1, Applied: index}
	if !applied {
		p.Applied, p.Pending = index-1, index
	}
	return p
}

// N = 3, W = 2, R = 2: the put fails at the third replica. Whichever two replicas answer, the value is in the state of the replies.
func TestEveryTwoAnswersContainTheValue(t *testing.T) {
	d := replicas(3)
	for self := range 3 {
		for other := range 3 {
			if self == other {
				continue
			}
			at := func(i int) tablet.Position {
				if i == 2 {
					return stored(i, 4, true) // it has not received entry 5, the put
				}
				return stored(i, 5, i == 0)
			}
			var r Read
			r.Add(node(other), at(other), []byte("replies"))
			decision := r.Decide(node(self), at(self), d)
			if decision.Step != Reply && decision.Step != Execute || decision.Index < 5 {
				t.Errorf("the answers of %d and %d lead to %+v", self, other, decision)
			}
		}
	}
}

// Two concurrent puts that both become version 14 are entries of one log. So replicas that have both cannot end with different values, and a read of two
// replicas returns the later one, even if only one of them has it.
func TestTwoPutsHaveOneOrder(t *testing.T) {
	var r Read
	r.Add(node(1), stored(1, 6, true), []byte("the later put"))
	if d := r.Decide(node(0), stored(0, 5, true), replicas(3)); d.Step != Reply || string(d.Replies) != "the later put" {
		t.Errorf("%+v", d)
	}
}

// If W + R > N + 1, the answers contain the value even after one of the replicas that had it was lost.
func TestOneMoreReplicaSurvivesOneMoreLoss(t *testing.T) {
	d := replicas(3) // W = 2, R = 3: the value was on the first two replicas, and the first one has lost its disk
	r := Read{Replicas: 3}
	r.Add(node(1), stored(1, 5, true), []byte("the value"))
	if got := r.Decide(node(2), stored(2, 4, true), d); got.Step != Ask {
		t.Fatalf("two answers are enough: %+v", got)
	}
	r.Add(node(0), stored(0, 4, true), nil)
	if got := r.Decide(node(2), stored(2, 4, true), d); string(got.Replies) != "the value" {
		t.Errorf("%+v", got)
	}
}

// The replies come from a state with all entries that any of the replicas had applied or, for the keys, received.
func TestRepliesHaveAllKnownEntries(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 7).Draw(t, "replicas")
		d, r := replicas(n), Read{Replicas: rapid.IntRange(0, n).Draw(t, "wanted")}
		position := func(i int) tablet.Position {
			p := tablet.Position{Replica: uint64(i + 1), Epoch: uint64(rapid.IntRange(1, 2).Draw(t, "epoch")), Applied: uint64(rapid.IntRange(1, 9).Draw(t, "applied"))}
			if rapid.Bool().Draw(t, "has pending") {
				p.Pending = p.Applied + uint64(rapid.IntRange(1, 3).Draw(t, "pending"))
			}
			return p
		}
		own := position(0)
		d.Epoch = own.Epoch
		answers := []tablet.Position{own}
		for i := range rapid.IntRange(0, n-1).Draw(t, "answers") {
			p := position(i + 1)
			answers = append(answers, p)
			r.Add(node(i+1), p, []byte{byte(p.Applied)})
		}
		wanted := r.Replicas
		if wanted == 0 {
			wanted = n/2 + 1
		}
		got := r.Decide(node(0), own, d)
		if (got.Step == Ask) != (len(answers) < wanted) {
			t.Fatalf("%d of %d answers lead to %+v", len(answers), wanted, got)
		}
		if got.Step == Ask || got.Step == GiveUp {
			return
		}
		for _, p := range answers {
			if got.Index < max(p.Applied, p.Pending) {
				t.Fatalf("the replies have the entries up to %d, but not those of %+v", got.Index, p)
			}
			if p.Replica == uint64(1+nodeIndex(got.Node)) && (p.Epoch != d.Epoch || got.Step == Reply && (p.Applied != got.Index || got.Replies[0] != byte(p.Applied))) {
				t.Fatalf("%+v after %+v", got, p)
			}
		}
	})
}

func nodeIndex(id ident.NodeID) int { return int(id[0]) - 1 }
