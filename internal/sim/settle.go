package sim

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

func itoa(n int) string    { return strconv.Itoa(n) }
func utoa(n uint64) string { return strconv.FormatUint(n, 10) }

// Running returns the machines with a running process.
func (w *World) Running() []*Machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(m *Machine) bool { return m.proc == nil })
}

// Unsettled describes a difference from the expected final state, or returns "". In that state every running node is
// up, there is one ordered ring, and each tablet lies exactly where that ring places it, with its first target as the
// leader. Members that do not run keep the places for which no other node is left.
func (w *World) Unsettled() string {
	machines := w.Running()
	if len(machines) == 0 {
		return "nothing runs"
	}
	members := machines[0].proc.core.Membership().Registry()
	if members == nil {
		return machines[0].Name() + " is in no cluster"
	}
	var tokens []ring.Token
	for _, m := range machines {
		if m.proc.paused {
			return m.Name() + " is paused"
		}
		if err := m.proc.core.Ready(); err != nil {
			return fmt.Sprintf("%s: %v", m.Name(), err)
		}
		reg := m.proc.core.Membership().Registry()
		if reg.Revision() != members.Revision() {
			return fmt.Sprintf("%s knows another registry than %s", m.Name(), machines[0].Name())
		}
		self, ok := reg.Member(m.dir.id)
		if !ok || self.State != registry.Up {
			return fmt.Sprintf("the registry does not call %s up", m.Name())
		}
		tokens = append(tokens, self.RingTokens()...)
	}
	placement.Sort(tokens)
	if why := w.ringApart(tokens); why != "" {
		return why
	}
	if why := w.waitingHints(); why != "" {
		return why
	}
	if l := members.Layout(); l != nil && l.Changing {
		return fmt.Sprintf("the keyspaces are being changed to version %d", l.Version)
	}
	targets, err := placement.NewMap(tokens, w.slots, w.cfg.Replicas, w.zoneOf)
	if err != nil {
		return err.Error()
	}
	targets = targets.Divert(members.Diversions())
	if members.Settings().Has(format.EvenLeaders) {
		targets = targets.EvenLeaders().PreferLeaders(members.InLeaderZone)
	}
	for t := range w.slots.Tablets() {
		if why := w.misplaced(t, machines, targets.Targets(t)); why != "" {
			return why
		}
	}
	if why := w.systemMisplaced(machines); why != "" {
		return why
	}
	return w.Damaged()
}

// misplaced describes a difference between a tablet's replicas and the wanted ones.
func (w *World) misplaced(t uint32, machines []*Machine, want []ident.NodeID) string {
	l := w.Leader(t)
	if l == nil {
		return fmt.Sprintf("tablet %d has no leader", t)
	}
	if l.dir.id != want[0] {
		return fmt.Sprintf("tablet %d is led by %s, not by its first target %s", t, l.Name(), w.nameOf(want[0]))
	}
	g := l.proc.core.Replica(t)
	d := g.Descriptor()
	if absent := w.absentVoters(l, d); len(want)+len(absent) > w.cfg.Replicas || !sameVoters(d, slices.Concat(want, absent)) {
		return fmt.Sprintf("tablet %d has %s", t, w.describe(d))
	}
	for _, m := range machines {
		r := m.proc.core.Replica(t)
		if wanted := slices.Contains(want, m.dir.id); (r != nil) != wanted {
			return fmt.Sprintf("%s holds tablet %d: %t", m.Name(), t, r != nil)
		}
		if r == nil {
			continue
		}
		if reg := m.proc.core.Membership().Registry(); r.Layout().Number() != reg.Layout().Number() {
			return fmt.Sprintf("%s has version %d of the layout in tablet %d", m.Name(), r.Layout().Number(), t)
		}
		if known, ok := r.Leader(); !ok || known != l.dir.id {
			return fmt.Sprintf("%s does not know that %s leads tablet %d", m.Name(), l.Name(), t)
		}
	}
	return ""
}

// absentVoters returns the voters of a group that are members, but do not run. They stay while no other node can take their place.
func (w *World) absentVoters(leader *Machine, d *tablet.Descriptor) (absent []ident.NodeID) {
	for _, r := range d.Voters() {
		if m := w.holder(r.Node); (m == nil || m.proc == nil) && leader.proc.core.Membership().IsMember(r.Node) {
			absent = append(absent, r.Node)
		}
	}
	return absent
}

// zoneOf returns the zone of a node's machine.
func (w *World) zoneOf(id ident.NodeID) string {
	if m := w.byID[id]; m != nil {
		return m.zone
	}
	return ""
}

// systemMisplaced describes a difference between the system group and its expected state: five voters, or three, or all
// nodes, spread over the zones as evenly as possible.
func (w *World) systemMisplaced(machines []*Machine) string {
	l := w.Leader(core.System)
	if l == nil {
		return "the system group has no leader"
	}
	d := l.proc.core.Replica(core.System).Descriptor()
	absent := w.absentVoters(l, d)
	size := len(machines) + len(absent)
	switch {
	case size >= 5:
		size = 5
	case size == 4:
		size = 3
	}
	if d.Joint || len(d.Voters()) != size || len(d.Replicas) != size {
		return fmt.Sprintf("the system group has %s, want %d voters", w.describe(d), size)
	}
	for _, r := range d.Replicas {
		if m := w.holder(r.Node); (m == nil || m.proc == nil) && (len(machines)+len(absent) > size || !slices.Contains(absent, r.Node)) {
			return fmt.Sprintf("the system group has %s, of whom %s is gone", w.describe(d), w.nameOf(r.Node))
		}
	}
	taken, spare := map[string]int{}, map[string]bool{}
	for _, m := range machines {
		if _, ok := d.Find(m.dir.id); ok {
			taken[m.zone]++
		} else {
			spare[m.zone] = true
		}
	}
	for full := range taken { // in any order: all cases give the same text
		for other := range spare {
			if taken[full] > taken[other]+1 {
				return fmt.Sprintf("the system group has %s, unevenly over the zones", w.describe(d))
			}
		}
	}
	return ""
}

func sameVoters(d *tablet.Descriptor, want []ident.NodeID) bool {
	if d.Joint || len(d.Replicas) != len(want) || len(d.Voters()) != len(want) {
		return false
	}
	for _, n := range want {
		if _, ok := d.Find(n); !ok {
			return false
		}
	}
	return true
}

// ringApart describes a difference between the nodes' ring state and the ring that their tokens form.
func (w *World) ringApart(tokens []ring.Token) string {
	at := map[ring.ID]int{}
	for i, t := range tokens {
		at[t.ID] = i
	}
	for _, m := range w.Running() {
		s, ok := m.proc.core.Membership().RingState()
		if !ok {
			return m.Name() + " has no tokens"
		}
		for _, t := range s.Tokens {
			i, known := at[t.ID]
			switch {
			case t.Phase != ring.Member:
				return fmt.Sprintf("a token of %s is not in the ring", m.Name())
			case !known:
				return fmt.Sprintf("%s has a token that the registry does not name", m.Name())
			case len(tokens) > 1 && (len(t.Successors) == 0 || t.Successors[0] != tokens[(i+1)%len(tokens)]):
				return fmt.Sprintf("the ring is not one: a token of %s has a successor other than the next one", m.Name())
			}
		}
	}
	return ""
}

// Apart describes how the running nodes differ from one ring with all their tokens, or returns "".
func (w *World) Apart() string {
	var tokens []ring.Token
	for _, m := range w.Running() {
		if reg := m.proc.core.Membership().Registry(); reg != nil {
			self, _ := reg.Member(m.dir.id)
			tokens = append(tokens, self.RingTokens()...)
		}
	}
	placement.Sort(tokens)
	return w.ringApart(tokens)
}

// Rings counts the rings among the running nodes. It follows each token's first successor until a token repeats.
func (w *World) Rings() int {
	next := map[ring.ID]ring.ID{}
	for _, m := range w.Running() {
		s, _ := m.proc.core.Membership().RingState()
		for _, t := range s.Tokens {
			if t.Phase == ring.Member && len(t.Successors) > 0 {
				next[t.ID] = t.Successors[0].ID
			}
		}
	}
	round := map[ring.ID]int{} // the walk that visited a token
	rings, walk := 0, 0
	for id := range next { // in any order
		walk++
		for ; round[id] == 0; id = next[id] {
			if _, known := next[id]; !known {
				break
			}
			round[id] = walk
		}
		if round[id] == walk {
			rings++
		}
	}
	return rings
}

// Disagreement compares the replicas of every tablet, byte for byte, and returns "" if all are equal. It is valid only
// while no write is in flight.
func (w *World) Disagreement() string {
	for t := range w.slots.Tablets() {
		var first *Machine
		var digest, applied uint64
		for _, m := range w.Running() {
			g := m.proc.core.Replica(t)
			if g == nil {
				continue
			}
			d, err := w.digest(m, t)
			if err != nil {
				return fmt.Sprintf("%s cannot read tablet %d: %v", m.Name(), t, err)
			}
			if first == nil {
				first, digest, applied = m, d, g.Applied()
			} else if d != digest || g.Applied() != applied {
				return fmt.Sprintf("%s and %s hold different data of tablet %d (applied up to %d and %d)", first.Name(), m.Name(), t, applied, g.Applied())
			}
		}
	}
	return ""
}

func (w *World) digest(m *Machine, t uint32) (uint64, error) {
	h := xxh3.New()
	for _, r := range statemachine.NewData(w.slots.Range(t)).Ranges() {
		if err := m.dir.disk.Scan(r[0], r[1], func(k, v []byte) bool {
			_, _ = h.Write(k)
			_, _ = h.Write([]byte{0, byte(len(v)), byte(len(v) >> 8)})
			_, _ = h.Write(v)
			return true
		}); err != nil {
			return 0, err
		}
	}
	return h.Sum64(), nil
}

// leftovers describes temporary state that remains although the cluster is idle.
func (w *World) leftovers() string {
	for _, m := range w.Running() {
		f := m.proc.core.Metrics()
		if f.Pending+f.Sending+f.Receiving > 0 {
			return fmt.Sprintf("%s has %d requests, %d outgoing and %d incoming snapshots under way", m.Name(), f.Pending, f.Sending, f.Receiving)
		}
		if staged := m.staged(); staged > 0 {
			return fmt.Sprintf("%s keeps %s of snapshots that never arrived", m.Name(), plural(staged, "key"))
		}
		var unknown []uint32
		if err := m.dir.disk.Groups(func(g kv.Group) error {
			if m.proc.core.Replica(g.ID) == nil {
				unknown = append(unknown, g.ID)
			}
			return nil
		}); err != nil && !errors.Is(err, kv.ErrClosed) {
			return fmt.Sprintf("%s: %v", m.Name(), err)
		}
		if len(unknown) > 0 {
			return fmt.Sprintf("%s keeps logs of groups that it has no replica of: %v", m.Name(), unknown)
		}
	}
	return ""
}

// staged counts the keys of incomplete snapshots on a machine's disk. Those in bulk count as one each, once one of them has a key.
func (m *Machine) staged() int {
	n := 0
	if d, ok := m.dir.disk.(memoryDisk); ok {
		if open, size := d.Bulks(); size > 0 {
			n = open
		}
	}
	lower, upper := tablet.AllStagesRange()
	_ = m.dir.disk.Scan(lower, upper, func(_, _ []byte) bool { n++; return true }) // a failed disk has none
	return n
}

// Standing describes the state of every node and tablet in readable form.
func (w *World) Standing() string {
	var b bytes.Buffer
	for _, m := range w.machines {
		if m.proc == nil {
			fmt.Fprintf(&b, "%s does not run; ended: %v\n", m.Name(), m.ended)
			continue
		}
		c := m.proc.core
		f := c.Metrics()
		state := "no member"
		if reg := c.Membership().Registry(); reg != nil {
			if self, ok := reg.Member(m.dir.id); ok {
				state = self.State.String()
			}
		}
		fmt.Fprintf(&b, "%s (%s) is %s, ready: %v; connected to %d, leads %d, holds %d, lacks %d, moves %d", m.Name(), m.dir.id.Short(),
			state, orYes(c.Ready()), f.Members, f.Leads, f.Holds, f.UnderReplicated, f.Moving)
		if m.proc.paused {
			b.WriteString("; paused")
		}
		if m.refused != "" {
			fmt.Fprintf(&b, "; refused: %s", m.refused)
		}
		b.WriteByte('\n')
	}
	for t := range w.slots.Tablets() {
		if l := w.Leader(t); l != nil {
			fmt.Fprintf(&b, "tablet %d is led by %s: %s\n", t, l.Name(), w.describe(l.proc.core.Replica(t).Descriptor()))
		} else {
			fmt.Fprintf(&b, "tablet %d has no leader\n", t)
		}
	}
	return b.String()
}

func orYes(err error) string {
	if err == nil {
		return "yes"
	}
	return err.Error()
}

// settleLimit bounds the time from the last fault until the cluster has settled: the grace period, and time to copy
// replicas and to agree.
func (w *World) settleLimit() time.Duration { return w.cfg.ReplaceAfter + 100*time.Second }
