package sim

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// systemVoters is the size of the system group in a large cluster.
const systemVoters = 5

// FoundMany creates a cluster of at least five new machines, and starts them. Their disks hold the registry and the empty replicas
// as if the nodes had joined one after the other, which would take hours for hundreds. The ring is complete from the start,
// and the nodes elect their leaders themselves.
func (w *World) FoundMany(nodes int) ([]*Machine, error) {
	if nodes < systemVoters {
		return nil, fmt.Errorf("%d nodes: want at least %d", nodes, systemVoters)
	}
	machines := make([]*Machine, nodes)
	for i := range machines {
		machines[i] = w.Add()
	}
	reg, err := w.registryOf(machines)
	if err != nil {
		return nil, err
	}
	targets, err := placement.NewMap(reg.Tokens(nil), w.slots, w.cfg.Replicas, reg.Domains())
	if err != nil {
		return nil, err
	}
	if reg.Settings().Has(format.EvenLeaders) {
		targets = targets.EvenLeaders()
	}
	store := func(id ident.NodeID, write *kv.Write) {
		pending, failure := w.byID[id].dir.disk.Apply(write, true)
		if failure == nil {
			failure = pending.Wait()
		}
		err = errors.Join(err, failure)
	}
	create := func(number uint32, slots slot.Range, voters []ident.NodeID) {
		for _, id := range voters {
			store(id, tablet.BootstrapAll(number, slots, voters, w.Wall(), format.Number(w.cfg.Format)))
		}
	}
	var system []ident.NodeID
	encoded := reg.Encode()
	for i, m := range machines {
		store(m.dir.id, &kv.Write{State: []kv.Op{registry.Stored(registry.CopyKey, encoded)}})
		if i < systemVoters {
			system = append(system, m.dir.id)
			store(m.dir.id, &kv.Write{State: []kv.Op{registry.Stored(registry.GroupKey, encoded)}})
		}
	}
	create(core.System, slot.Range{}, system)
	for t := range w.slots.Tablets() {
		create(t, w.slots.Range(t), targets.Targets(t))
	}
	if err != nil {
		return nil, fmt.Errorf("write the disks: %w", err)
	}
	for _, m := range machines {
		m.startAs(firstBoot)
	}
	tokens := reg.Tokens(nil)
	placement.Sort(tokens)
	states := map[ident.NodeID][]ring.TokenState{}
	for i, t := range tokens {
		states[t.Node] = append(states[t.Node], tokenState(tokens, i))
	}
	for _, m := range machines {
		m.Do(func(c *core.Core) {
			err = errors.Join(err, c.Membership().RestoreRing(ring.Snapshot{Node: m.dir.id, Tokens: states[m.dir.id]}))
		})
	}
	return machines, err
}

// tokenState returns the state of a token on a settled ring. Stabilization extends its list of successors.
func tokenState(sorted []ring.Token, i int) ring.TokenState {
	at := func(k int) ring.Token { return sorted[k%len(sorted)] }
	s := ring.TokenState{ID: at(i).ID, Phase: ring.Member, Confirmed: true, Predecessor: at(i + len(sorted) - 1)}
	for k := range ringSuccessors {
		s.Successors = append(s.Successors, at(i+1+k))
	}
	for exponent := ring.MaxBits - 1; ; exponent-- {
		ideal := ring.Space{Bits: ring.MaxBits}.AddPower(s.ID, exponent)
		if ring.Within(s.ID, ideal, at(i+1).ID) {
			return s
		}
		owner, _ := ring.Search(sorted, ideal)
		s.Fingers = append(s.Fingers, at(owner))
	}
}

// firstBoot is the boot of the first processes of FoundMany. The registry lists it, so they need not change the registry.
const firstBoot = 1 << membership.BootBits

// registryOf returns a registry in which all machines are up. Their tokens are not chosen for balance.
func (w *World) registryOf(machines []*Machine) (*registry.Registry, error) {
	reg := &registry.Registry{}
	for i, m := range machines {
		cfg := m.config(firstBoot)
		j := cfg.Joiner()
		for k := range cfg.Tokens {
			j.Tokens = append(j.Tokens, uint32(k*placement.Candidates))
		}
		add := registry.Command{Admit: &registry.Admit{Joiner: j}}
		if i == 0 {
			add = registry.Command{Init: &registry.Init{Settings: w.settings(), Slots: w.slots, First: j}}
			binary.BigEndian.PutUint64(add.Init.Cluster[:], w.cfg.Seed+1)
		}
		up := registry.Command{SetState: &registry.SetState{ID: j.ID, State: registry.Up}}
		if err := errors.Join(reg.Apply(add, w.Wall()).Err(), reg.Apply(up, w.Wall()).Err()); err != nil {
			return nil, err
		}
	}
	return reg, nil
}
