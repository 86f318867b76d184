package recovery

import (
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
	"pgregory.net/rapid"
)

const system = 1000

func joiner(i int, r *registry.Registry) registry.Joiner {
	seed := sha256.Sum256([]byte{byte(i)})
	key := ed25519.NewKeyFromSeed(seed[:]).Public().(ed25519.PublicKey)
	j := registry.Joiner{
		ID: ident.NodeOf(key), Key: key, Weight: 1, Boot: 1, Format: 1,
		Addresses: registry.Addresses{RESP: fmt.Sprintf("h:%d", i+1), Peer: fmt.Sprintf("h:%d", i+1001)},
	}
	j.Tokens, _, _ = r.Choose(key, "", 64, 1)
	return j
}

// cluster returns the registry of n nodes and their identifiers.
func cluster(t interface{ Fatal(...any) }, n, tablets int) (*registry.Registry, []ident.NodeID) {
	r := &registry.Registry{}
	var ids []ident.NodeID
	for i := range n {
		j := joiner(i, r)
		cmd := registry.Command{Admit: &registry.Admit{Joiner: j}}
		if i == 0 {
			settings := registry.Settings{Replicas: 3, Tablets: tablets, ReplaceAfter: time.Minute, Format: 1}
			cmd = registry.Command{Init: &registry.Init{Cluster: ident.ClusterID{1}, Settings: settings, First: j}}
		}
		if err := r.Apply(cmd, 1).Err(); err != nil {
			t.Fatal(err)
		}
		ids = append(ids, j.ID)
	}
	return r, ids
}

func descriptor(epoch uint64, nodes ...ident.NodeID) tablet.Descriptor {
	d := tablet.Descriptor{Epoch: epoch, NextID: uint64(len(nodes)) + 1}
	for i, n := range nodes {
		d.Replicas = append(d.Replicas, tablet.Replica{ID: uint64(i) + 1, Node: n, Role: tablet.Voter})
	}
	return d
}

// dir returns a directory. The copies get the slots that their tablets have in the registry, unless they have some.
func dir(name string, node ident.NodeID, r *registry.Registry, copies map[uint32]tablet.Copy) Directory {
	d := Directory{Name: name, Node: node, Registry: r, Copies: map[uint32]tablet.Copy{}}
	for t, c := range copies {
		if c.Slots.Empty() {
			c.Slots = r.Slots().Range(t)
		}
		d.Copies[t] = c
	}
	return d
}

func at(d tablet.Descriptor, term, index uint64) tablet.Copy {
	return tablet.Copy{Last: kv.Position{Index: index, Term: term}, Term: term, Descriptor: d}
}

// The log of a later term wins, also when it is shorter: an entry of an earlier term that it lacks was never committed.
func TestTheBestLogWins(t *testing.T) {
	reg, ids := cluster(t, 3, 2)
	d := descriptor(4, ids...)
	dirs := []Directory{
		dir("a", ids[0], reg, map[uint32]tablet.Copy{0: at(d, 3, 90), 8192: at(d, 4, 10)}),
		dir("b", ids[1], reg, map[uint32]tablet.Copy{0: at(d, 4, 50), 8192: at(d, 4, 11)}),
	}
	p, err := Make(dirs, system, ident.ClusterID{2})
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []kv.Position{{Index: 50, Term: 4}, {Index: 11, Term: 4}} {
		got := p.Tablets[i]
		if got.Copy.Last != want || got.Dir != 1 || got.Loss != NoLoss {
			t.Errorf("tablet %d: %v of directory %d, missing %v; want %v of 1, nothing missing", i, got.Copy.Last, got.Dir, got.Loss, want)
		}
	}
	if _, gone := p.Registry.Removed(ids[2]); !gone || len(p.Registry.Members()) != 2 || !p.Registry.RecoveredFrom(reg.Cluster()) {
		t.Errorf("the new registry does not name the survivors alone: %s", p.Registry.Encode())
	}
}

// The possible loss is never understated.
func TestLoss(t *testing.T) {
	reg, ids := cluster(t, 3, 1)
	whole := map[uint32]tablet.Copy{0: at(descriptor(4, ids...), 3, 90)}
	a, b := dir("a", ids[0], reg, whole), dir("b", ids[1], reg, whole)
	old := b
	old.SyncedWrites = 5
	knows := a
	knows.ReportedWrites = map[ident.NodeID]uint64{ids[1]: 6}
	torn := dir("b", ids[1], reg, map[uint32]tablet.Copy{0: {Last: whole[0].Last, Descriptor: whole[0].Descriptor, CorruptTail: true}})
	for _, c := range []struct {
		name string
		dirs []Directory
		want Loss
	}{
		{"a majority survives", []Directory{a, b}, NoLoss},
		{"one of three survives", []Directory{a}, NewestWrites},
		{"the second one was restored from an older copy", []Directory{knows, old}, NewestWrites},
		{"the second one cannot read the end of its log", []Directory{a, torn}, NewestWrites},
		{"no copy", []Directory{dir("a", ids[0], reg, nil)}, AllData},
	} {
		p, err := Make(c.dirs, system, ident.ClusterID{2})
		if err != nil {
			t.Fatal(err)
		}
		if p.Tablets[0].Loss != c.want {
			t.Errorf("%s: missing %q, want %q", c.name, p.Tablets[0].Loss, c.want)
		}
	}
}

// Two nodes were restored from copies, started, and went on without the newest writes of the third one. The third one's
// log wins, and the plan reports the loss.
func TestAppliedEntriesThatTheWinnerLacks(t *testing.T) {
	reg, ids := cluster(t, 3, 1)
	d := descriptor(4, ids...)
	for _, c := range []struct {
		applied kv.Position
		want    []int
	}{{kv.Position{Index: 30, Term: 3}, []int{1}}, {kv.Position{Index: 15, Term: 3}, []int{1}}, {kv.Position{Index: 9, Term: 3}, nil}} {
		winner := dir("a", ids[0], reg, map[uint32]tablet.Copy{0: at(d, 4, 20)})
		winner.TermAt = func(_ uint32, index uint64) (uint64, bool) { // term 4 began with entry 10
			if index < 10 {
				return 3, true
			}
			return 4, true
		}
		other := at(d, 3, 30)
		other.Applied = c.applied
		p, err := Make([]Directory{winner, dir("b", ids[1], reg, map[uint32]tablet.Copy{0: other})}, system, ident.ClusterID{2})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Tablets[0]; got.Dir != 0 || !slices.Equal(got.Diverged, c.want) || (got.Loss == NewestWrites) != (c.want != nil) {
			t.Errorf("applied up to %v: astray %v, missing %v; want %v", c.applied, got.Diverged, got.Loss, c.want)
		}
	}
}

// Directories that do not belong together are refused before anything is written, and the message says which and why.
func TestRefusals(t *testing.T) {
	reg, ids := cluster(t, 3, 1)
	other, err := reg.Recover(ident.ClusterID{9}, reg.Slots(), reg.Members()[:1], 1)
	if err != nil {
		t.Fatal(err)
	}
	in, out := reg.Members()[0].ID, reg.Members()[1].ID
	third, err := reg.Recover(ident.ClusterID{8}, reg.Slots(), reg.Members()[1:2], 1)
	if err != nil {
		t.Fatal(err)
	}
	half := dir("a", ids[0], reg, nil)
	half.Partners = []ident.NodeID{ids[0], ids[1]}
	for _, c := range []struct {
		dirs []Directory
		want string
	}{
		{nil, "no data directory"},
		{[]Directory{dir("a", ids[0], reg, nil), dir("b", ids[0], reg, nil)}, "a and b are copies of the same node"},
		{[]Directory{dir("a", ids[0], nil, nil)}, "none of the directories knows its cluster"},
		{[]Directory{dir("a", in, other, nil), dir("b", out, third, nil)}, "give the directories of one cluster"},
		{[]Directory{dir("a", in, other, nil), dir("b", out, reg, nil)}, "was recovered without b"},
		{[]Directory{half}, "give the directory of node"},
	} {
		if _, err := Make(c.dirs, system, ident.ClusterID{2}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
	if _, err := Make([]Directory{half}, system, ident.ClusterID{2}); !errors.Is(err, ErrPartner) {
		t.Errorf("%v does not say that a recovery was interrupted", err)
	}
}

// For any survivors, the winner has the best log, the new numbers are above all known ones, and the order of the
// directories does not change the result.
func TestPlanProperties(t *testing.T) {
	reg, ids := cluster(t, 5, 4)
	rapid.Check(t, func(rt *rapid.T) {
		small := rapid.Uint64Range(1, 5)
		var dirs []Directory
		for i := range rapid.IntRange(1, 5).Draw(rt, "survivors") {
			d := dir(fmt.Sprint(i), ids[i], reg, map[uint32]tablet.Copy{})
			d.Retired = map[uint32]uint64{0: small.Draw(rt, "spent")}
			for tab := range reg.Slots().Tablets() {
				if rapid.Bool().Draw(rt, "copy") {
					c := at(descriptor(small.Draw(rt, "epoch"), ids[:3]...), small.Draw(rt, "term"), small.Draw(rt, "index"))
					c.Slots = reg.Slots().Range(tab)
					d.Copies[tab] = c
				}
			}
			dirs = append(dirs, d)
		}
		p, err := Make(dirs, system, ident.ClusterID{2})
		if err != nil {
			rt.Fatal(err)
		}
		reversed := slices.Clone(dirs)
		slices.Reverse(reversed)
		q, err := Make(reversed, system, ident.ClusterID{2})
		if err != nil {
			rt.Fatal(err)
		}
		for i, got := range p.Tablets {
			tab := got.Tablet
			if got.Copy.Last != q.Tablets[i].Copy.Last || got.Loss != q.Tablets[i].Loss {
				rt.Errorf("tablet %d depends on the order of the directories", i)
			}
			if got.Restart.Node != dirs[got.Dir].Node {
				rt.Errorf("tablet %d: %v is not the node of directory %d", i, got.Restart.Node, got.Dir)
			}
			for _, d := range dirs {
				c, ok := d.Copies[tab]
				if !ok {
					continue
				}
				best := got.Copy.Last
				if c.Last.Term > best.Term || c.Last.Term == best.Term && c.Last.Index > best.Index {
					rt.Errorf("tablet %d: %v wins over %v", i, best, c.Last)
				}
				r := got.Restart
				if r.Term <= c.Term || r.Epoch <= c.Descriptor.Epoch || r.Replica < c.Descriptor.NextID || r.Replica <= d.Retired[tab] {
					rt.Errorf("tablet %d: %+v is not above %+v", i, r, c)
				}
			}
		}
	})
}

// Clients could write to a tablet of a standby that begins empty, or with a copy from before it got its role.
func TestAllTabletsGetTheHighestRole(t *testing.T) {
	reg, ids := cluster(t, 3, 4)
	lagging := at(descriptor(4, ids...), 3, 90)
	standby := lagging
	standby.Role = 3
	p, err := Make([]Directory{dir("a", ids[0], reg, map[uint32]tablet.Copy{4096: lagging, 8192: standby})}, system, ident.ClusterID{2})
	if err != nil {
		t.Fatal(err)
	}
	if r := p.Registry.Role(); r != 3 {
		t.Errorf("the registry has the role %d, so the tablets would reject all hints", r)
	}
	for _, x := range p.Tablets {
		store, w := memstore.New(), x.Restart.CreateEmpty(1)
		if x.Loss != AllData {
			if _, err = store.Apply(tablet.Bootstrap(x.Tablet, x.Slots, ids[0], 1, 4), true); err == nil {
				w, err = x.Copy.Restart(store, x.Tablet, x.Restart)
			}
		}
		if err == nil {
			_, err = store.Apply(w, true)
		}
		if err != nil {
			t.Fatal(err)
		}
		if c, _, err := tablet.Inspect(store, kv.Group{ID: x.Tablet}); err != nil || c.Role != 3 {
			t.Errorf("tablet %d has the role %d: %v", x.Tablet, c.Role, err)
		}
	}
}
