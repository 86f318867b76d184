package registry

import (
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/placement"
)

func nodeIDs(numbers ...int) (ids []ident.NodeID) {
	for _, n := range numbers {
		ids = append(ids, joiner(n, 1).ID)
	}
	return ids
}

func diversion(r *Registry, end uint16, avoid ...int) Command {
	return Command{Divert: &Divert{placement.Diversion{End: end, Avoid: nodeIDs(avoid...), Prefer: nodeIDs(2)}, r.Revision()}}
}

// newDiverted returns a cluster of five nodes, of which the first one has given all tablets to the second one.
func newDiverted(t *testing.T) *Registry {
	r := newTestRegistry(t, 5)
	refused(t, r, diversion(r, slot.Count, 1), ErrFormat, "needs format 6")
	refused(t, r, Command{SetWeight: &SetWeight{}}, ErrFormat, "needs format 6")
	for _, m := range r.Members() {
		m.Format = Format
		must(t, r, Command{Update: new(UpdateOf(m.Joiner))})
	}
	must(t, r, Command{ChangeSettings: &ChangeSettings{Format: new(Format)}})
	must(t, r, diversion(r, slot.Count, 1))
	return r
}

// A diversion from an old plan moves no data, and none keeps an operator from replacing a node or recovering the cluster.
func TestDiversionsFollowTheMembers(t *testing.T) {
	r := newDiverted(t)
	refused(t, r, diversion(r, 0, 1), ErrInvalid, "slots")
	refused(t, r, diversion(r, slot.Count+1, 1), ErrInvalid, "slots")
	refused(t, r, diversion(r, 8), ErrInvalid, "from 0 nodes")
	refused(t, r, diversion(r, 8, 9), ErrUnknown, "not a member")
	late := diversion(r, 8, 3)
	must(t, r, state(2, Down))
	refused(t, r, late, ErrStale, "planned at revision")

	before := r.Clone()
	must(t, r, Command{Replace: &Replace{Dead: joiner(2, 1).ID, By: joiner(5, 1).ID}})
	if now, then := r.Diversions()[0].Prefer, before.Diversions()[0].Prefer; !slices.Equal(now, nodeIDs(5)) || !slices.Equal(then, nodeIDs(2)) {
		t.Errorf("after a replacement the tablets prefer %v, and in an older copy %v", now, then)
	}
	survivor, _ := r.Member(joiner(3, 1).ID)
	if recovered, err := r.Recover(ident.ClusterID{9}, r.Slots(), []Member{survivor}, 0); err != nil || len(recovered.Diversions()) > 0 {
		t.Errorf("a recovery without these nodes fails, or keeps the diversion: %v", err)
	}
}

// A member keeps its tokens as far as its weight allows. An operator who lowers the weight of a full node does not send data back to it.
func TestSetWeight(t *testing.T) {
	r, id := newDiverted(t), joiner(1, 1).ID
	for _, c := range []struct {
		weight  float64
		tokens  int
		avoided bool
	}{{0.5, 17, true}, {0.1, 17, true}, {0.1, 17, false}, {2, 64, false}, {1, 32, false}} {
		old, _ := r.Member(id)
		set, err := r.ChooseWeight(&old, 32, c.weight)
		if err != nil {
			t.Fatal(err)
		}
		must(t, r, Command{SetWeight: set})
		m, _ := r.Member(id)
		common := min(len(m.Tokens), len(old.Tokens))
		if m.Weight != c.weight || len(m.Tokens) != c.tokens || !slices.Equal(m.Tokens[:common], old.Tokens[:common]) || len(r.Avoided(0)) > 0 != c.avoided {
			t.Errorf("%+v: %+v, and tablet 0 avoids %v", c, m, r.Avoided(0))
		}
	}
	refused(t, r, Command{SetWeight: &SetWeight{ID: id, Tokens: []uint32{0}}}, ErrInvalid, "weight 0")
	refused(t, r, Command{SetWeight: &SetWeight{ID: id, Weight: 1, Tokens: []uint32{99}}}, ErrInvalid, "token index 99")
}
