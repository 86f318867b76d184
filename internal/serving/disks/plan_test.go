package disks

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

const modelDisk = 1000

// model is a cluster with a real registry, whose replicas move when the test says so.
type model struct {
	*testing.T
	random  *rand.Rand
	reg     registry.Registry
	placed  *placement.Map
	zones   int
	foreign map[ident.NodeID]int // the space that other programs use
	bytes   map[uint32]int
	holders map[uint32][]ident.NodeID
	gaveUp  map[uint32][]ident.NodeID
	// returned is the memory of the Relief, which never expires here.
	returned map[replica]time.Duration
	moves    int
}

func newModel(t *testing.T, seed uint64) *model {
	r := rand.New(rand.NewPCG(seed, 1))
	m := &model{
		T: t, random: r, zones: 1 + r.IntN(5), foreign: map[ident.NodeID]int{}, bytes: map[uint32]int{},
		holders: map[uint32][]ident.NodeID{}, gaveUp: map[uint32][]ident.NodeID{}, returned: map[replica]time.Duration{},
	}
	settings := registry.DefaultSettings()
	settings.Replicas, settings.Tablets = 1+r.IntN(5), 1<<r.IntN(5)
	m.apply(registry.Command{Init: &registry.Init{Cluster: ident.ClusterID{1}, Settings: settings, First: m.joiner()}})
	for range 2 + r.IntN(7) {
		m.apply(registry.Command{Admit: &registry.Admit{Joiner: m.joiner()}})
	}
	for t := range m.reg.Slots().Tablets() {
		m.bytes[t], m.holders[t] = r.IntN(modelDisk/settings.Tablets), m.placed.Targets(t)
	}
	return m
}

func (m *model) joiner() registry.Joiner {
	key := ed25519.PublicKey(fmt.Appendf(nil, "%032d", m.random.Uint64()))
	return registry.Joiner{
		ID: ident.NodeOf(key), Key: key, Weight: 1, Tokens: []uint32{0, 16, 32}, Boot: 1, Format: registry.Format,
		Addresses: registry.Addresses{RESP: "a:1", Peer: "a:2"}, Zone: fmt.Sprint(m.random.IntN(m.zones)),
	}
}

func (m *model) zonesOf(nodes []ident.NodeID) int {
	zones := map[string]bool{}
	for _, id := range nodes {
		zones[m.reg.Zone(id)] = true
	}
	return len(zones)
}

func (m *model) members() (ids []ident.NodeID) {
	for _, member := range m.reg.Members() {
		ids = append(ids, member.ID)
	}
	return ids
}

func replaced(nodes []ident.NodeID, from, to ident.NodeID) []ident.NodeID {
	nodes = slices.Clone(nodes)
	nodes[slices.Index(nodes, from)] = to
	return nodes
}

func sorted(nodes []ident.NodeID) []ident.NodeID {
	return slices.Compact(slices.SortedFunc(slices.Values(nodes), ident.NodeID.Compare))
}

// substitutes returns the members that could take the place of a target if they had room, perhaps with the members that the tablet may return to.
func (m *model) substitutes(t uint32, from ident.NodeID, returning bool) []ident.NodeID {
	targets := m.placed.Targets(t)
	return slices.DeleteFunc(m.members(), func(id ident.NodeID) bool {
		_, again := m.returned[replica{t, id}]
		return slices.Contains(targets, id) || slices.Contains(m.gaveUp[t], id) && (again || !returning) || m.zonesOf(replaced(targets, from, id)) < m.zonesOf(targets)
	})
}

// apply changes the registry, and checks the placement.
func (m *model) apply(c registry.Command) {
	err := m.reg.Apply(c, 0).Err()
	if err == nil {
		m.placed, err = m.reg.Place(nil)
	}
	if err != nil {
		m.Fatal(err)
	}
	all, holds := m.members(), map[ident.NodeID]int{}
	copies := min(len(all), m.reg.Settings().Replicas)
	for t := range m.reg.Slots().Tablets() {
		targets := m.placed.Targets(t)
		if len(sorted(targets)) != copies || m.zonesOf(targets) != min(copies, m.zonesOf(all)) {
			m.Fatalf("tablet %d has the targets %v in %d zones", t, targets, m.zonesOf(targets))
		}
		for _, id := range targets {
			if holds[id]++; slices.Contains(m.gaveUp[t], id) && len(m.substitutes(t, id, false)) > 0 {
				m.Fatalf("tablet %d returns to %s, although another node could have it", t, id)
			}
		}
	}
	for _, id := range all {
		if got := m.placed.Load(id).Holds; got != holds[id] {
			m.Fatalf("%s counts %d tablets, and has %d", id, got, holds[id])
		}
	}
}

// used returns the used space of a node, perhaps with the replicas that are on their way to it.
func (m *model) used(id ident.NodeID, awaited bool) int {
	n := m.foreign[id]
	for t, holders := range m.holders {
		if slices.Contains(holders, id) || awaited && slices.Contains(m.placed.Targets(t), id) {
			n += m.bytes[t]
		}
	}
	return n
}

// relieve makes the next move and checks it. It returns false if there is none.
func (m *model) relieve() bool {
	p := plan{registry: &m.reg, placed: m.placed, tablets: survey.New(m.reg.Slots(), serving.System), returned: m.returned}
	for _, id := range m.members() {
		d := wire.Disk{Size: modelDisk, Free: uint64(max(modelDisk-m.used(id, false), 0)), Declines: m.used(id, true) > modelDisk}
		p.members = append(p.members, &member{id: id, disk: d, full: IsFull(d)})
	}
	for t, holders := range m.holders {
		report := survey.Tablet{Number: t, End: m.reg.Slots().Range(t).End, Leads: true, Load: survey.Load{Bytes: uint64(m.bytes[t])}}
		for _, id := range holders {
			report.Replicas = append(report.Replicas, survey.Replica{Node: id, Role: tablet.Voter, UpToDate: true})
		}
		p.tablets.Add(holders[0], []survey.Tablet{report})
	}
	next, ok := p.next()
	if !ok {
		return false
	}
	declined := m.used(next.from, true) > modelDisk && !slices.Contains(m.holders[next.tablet], next.from)
	m.moves++
	if slices.Contains(m.gaveUp[next.tablet], next.to) {
		_, again := m.returned[replica{next.tablet, next.to}]
		fits := func(id ident.NodeID) bool { return m.used(id, true)+m.bytes[next.tablet] < 700 }
		if again || !next.returns || slices.ContainsFunc(m.substitutes(next.tablet, next.from, false), fits) {
			m.Fatalf("%+v returns a second time (%t), or although another node has room", next, again)
		}
		m.returned[replica{next.tablet, next.to}] = 0
	}
	m.gaveUp[next.tablet] = slices.DeleteFunc(append(slices.Clone(m.gaveUp[next.tablet]), next.from), func(id ident.NodeID) bool { return id == next.to })
	m.apply(p.command(next))
	if from, to := m.used(next.from, false), m.used(next.to, true); from < 800 && !declined || to > 700 {
		m.Fatalf("a replica moves from a disk with %d to one that then has %d", from, to)
	}
	for t, holders := range m.holders {
		want := p.placed.Targets(t)
		if slices.Contains(m.holders[next.tablet], next.from) && slices.Contains(holders, next.from) && !slices.Contains(want, next.from) {
			m.Fatalf("%+v begins before tablet %d has left", next, t)
		}
		if t == next.tablet {
			want = replaced(want, next.from, next.to)
		}
		if got := m.placed.Targets(t); !slices.Equal(sorted(got), sorted(want)) {
			m.Fatalf("after %+v, tablet %d has the targets %v, want %v", next, t, got, want)
		}
	}
	return true
}

// disturb changes a disk, a tablet, the members or the number of replicas.
func (m *model) disturb() {
	all, slots := m.members(), m.reg.Slots().At(m.random.IntN(m.reg.Slots().Len()))
	id, t := all[m.random.IntN(len(all))], slots.Tablet()
	switch event := m.random.IntN(12); {
	case event == 0 && len(all) < 12:
		m.apply(registry.Command{Admit: &registry.Admit{Joiner: m.joiner()}})
	case event == 1 && len(all) > 1:
		m.apply(registry.Command{Remove: &registry.Remove{ID: id, Force: true}})
	case event == 2:
		m.apply(registry.Command{ChangeSettings: &registry.ChangeSettings{Replicas: new(1 + m.random.IntN(5))}})
	case event == 3 && slots.End-slots.First > 1:
		_, upper := slots.Halves()
		m.bytes[t] /= 2
		m.bytes[upper.Tablet()], m.holders[upper.Tablet()], m.gaveUp[upper.Tablet()] = m.bytes[t], m.holders[t], m.gaveUp[t]
		m.apply(registry.Command{AddTablets: &registry.AddTablets{First: []uint16{upper.First}}})
	case event < 8:
		m.foreign[id] = m.random.IntN(2) * m.random.IntN(modelDisk)
	default:
		m.holders[t] = m.placed.Targets(t)
	}
}

// After any change of disks, tablets and members, each tablet keeps its copies and zones, no disk is filled to relieve another one, and
// data returns to a node that has given it up only once, as the last resort. In the end, a disk is full only if none of its replicas fits elsewhere.
func TestFullDisksAreRelieved(t *testing.T) {
	seeds, moves := short.Choose(500, 100), 0
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newModel(t, uint64(seed))
			for range 40 {
				m.disturb()
				m.relieve()
			}
			for again := true; again; again = m.relieve() {
				for number := range m.holders {
					m.holders[number] = m.placed.Targets(number)
				}
			}
			for number, holders := range m.holders {
				fits := func(id ident.NodeID) bool { return m.used(id, false)+m.bytes[number] < 700 }
				for _, id := range holders {
					if m.used(id, false) >= 800 && slices.ContainsFunc(m.substitutes(number, id, true), fits) {
						t.Errorf("%s keeps tablet %d, although another node has room", id, number)
					}
				}
			}
			decoded, err := registry.Decode(m.reg.Encode())
			if err != nil || !bytes.Equal(decoded.Encode(), m.reg.Encode()) || !maps.Equal(decoded.GivenUp(), m.reg.GivenUp()) {
				t.Errorf("the stored registry differs: %v", err)
			}
			moves += m.moves
		})
	}
	if t.Logf("%d moves", moves); moves < seeds {
		t.Errorf("only %d moves were checked", moves)
	}
}

// A small store stays on a large disk that other programs have mostly used, and a tablet is not expected to shrink on its new disk.
func TestSpace(t *testing.T) {
	const gib = 1 << 30
	for d, want := range map[wire.Disk]bool{
		{}: false, {Size: 100}: true, {Size: 100, Free: 20}: true, {Size: 100, Free: 21}: false,
		{Size: 1000 * gib, Free: 100 * gib, Stored: gib}: false, {Size: 1000 * gib, Free: 100 * gib, Stored: 50 * gib}: true,
	} {
		if IsFull(d) != want {
			t.Errorf("%+v is full: want %t", d, want)
		}
	}
	for stored, want := range map[uint64]int64{0: 10, 20: 10, 150: 15, 9000: 30} {
		var s Scale
		if s.Add(wire.Disk{Stored: stored, Data: 100}); s.Needs(10) != want {
			t.Errorf("with %d bytes for 100, 10 need %d, want %d", stored, s.Needs(10), want)
		}
	}
}

// Nobody is called for a few slow syncs, or for those of long ago.
func TestUsualSync(t *testing.T) {
	var s SyncTimes
	for _, c := range []struct {
		count      int
		took, want time.Duration
	}{{31, time.Second, 0}, {32, time.Millisecond, time.Millisecond}, {23, time.Second, time.Millisecond}, {1, time.Second, time.Second}} {
		for range c.count {
			s.Add(0, c.took)
		}
		if got := s.Usual(time.Minute); got != c.want {
			t.Errorf("after %+v: %v", c, got)
		}
	}
	if got := s.Usual(time.Hour); got != 0 {
		t.Errorf("after an hour: %v", got)
	}
}
