package recovery

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// Directory describes the data directory of one survivor.
type Directory struct {
	// Name is how messages call it: its path.
	Name string
	Node ident.NodeID
	// Registry is the newest one that it holds.
	Registry *registry.Registry
	// Copies are its replicas by tablet. Corrupt holds the errors of the replicas with an unreadable head.
	Copies  map[uint32]tablet.Copy
	Corrupt map[uint32]error
	// Retired is the highest replica id of each tablet that was removed from this node.
	Retired map[uint32]uint64
	// SyncedWrites counts the synced writes of this node. ReportedWrites holds the counts that other nodes once reported
	// to it: a node that has fewer than it reported was restored from an older copy.
	SyncedWrites   uint64
	ReportedWrites map[ident.NodeID]uint64
	// Boots holds the highest boot that this node knows of other nodes.
	Boots map[ident.NodeID]uint64
	// TermAt returns the term of an entry of a tablet's log, false if the log no longer holds it.
	TermAt func(tablet uint32, index uint64) (term uint64, known bool)
	// Partners are the nodes of a recovery that was interrupted in this directory.
	Partners []ident.NodeID
}

// Loss is how much may be missing from a tablet.
type Loss uint8

// The losses.
const (
	// NoLoss: a majority of the tablet's voters is among the survivors.
	NoLoss Loss = iota
	// NewestWrites: replicas that are gone may have acknowledged writes behind the last entry of the log.
	NewestWrites
	// AllData: no survivor has a copy, so the tablet begins empty.
	AllData
)

// String returns the loss as users see it.
func (l Loss) String() string {
	switch l {
	case NoLoss:
		return "nothing"
	case NewestWrites:
		return "newest writes"
	case AllData:
		return "everything"
	}
	return fmt.Sprintf("Loss(%d)", uint8(l))
}

// Tablet is the plan for one tablet of the new cluster.
type Tablet struct {
	Tablet uint32
	Slots  slot.Range
	// Dir is the index of the directory that keeps the only replica.
	Dir int
	// From is the tablet of the replica that wins, and Copy describes it; the zero value where Loss is AllData. From is
	// another tablet if that was split and no copy of the new one is left.
	From uint32
	Copy tablet.Copy
	Loss Loss
	// Diverged are the indices of directories that have applied an entry which the best log lacks, because other nodes
	// were restored from copies and went on without it. Writes that were acknowledged there are lost.
	Diverged []int
	Restart  tablet.Restart
}

// Plan is the recovery of all directories.
type Plan struct {
	// From is the cluster that lost its majority.
	From ident.ClusterID
	// Registry is that of the new cluster.
	Registry *registry.Registry
	// Tablets are in order; System is the group that keeps the registry.
	Tablets []Tablet
	System  Tablet
	// Restored are the indices of directories that were restored from an older copy.
	Restored []int
	// Time is the highest tablet time that any directory has seen, in milliseconds since 1970.
	Time int64
}

// Nodes returns the nodes of the survivors, in the order of their directories.
func Nodes(dirs []Directory) []ident.NodeID {
	nodes := make([]ident.NodeID, len(dirs))
	for i := range dirs {
		nodes[i] = dirs[i].Node
	}
	return nodes
}

// LastBoot returns the highest boot of a node that any directory knows. After a restored copy, the node must start with
// a higher one: tablets remember the boots of the nodes that wrote to them, and refuse writes of an earlier boot.
func LastBoot(dirs []Directory, node ident.NodeID) (boot uint64) {
	for i := range dirs {
		boot = max(boot, dirs[i].Boots[node])
		if dirs[i].Registry != nil {
			if m, ok := dirs[i].Registry.Member(node); ok {
				boot = max(boot, m.Boot)
			}
		}
	}
	return boot
}

// idGap is how far replica ids and epochs jump. Entries that are not applied yet may have given out some more than the
// descriptors show; a log never holds that many.
const idGap = 1 << 16

// Make plans the recovery of a cluster from all its survivors. system is the number of the system group, cluster the
// identifier of the new cluster.
func Make(dirs []Directory, system uint32, cluster ident.ClusterID) (*Plan, error) {
	newest, err := check(dirs)
	if err != nil {
		return nil, err
	}
	p := &Plan{From: newest.Cluster(), Restored: restored(dirs)}
	for i := range dirs {
		for _, c := range dirs[i].Copies {
			p.Time = max(p.Time, c.Time)
		}
	}
	survivors, err := members(dirs, newest)
	if err != nil {
		return nil, err
	}
	load := make([]int, len(dirs))
	p.System = p.choose(dirs, system, load)
	slots, err := p.divide(dirs, newest.Slots(), p.winners(dirs, system, load), load)
	if err != nil {
		return nil, err
	}
	if p.Registry, err = newest.Recover(cluster, slots, survivors, p.Time); err != nil {
		return p, err
	}
	p.shareRole()
	// No node may begin with an older layout than a tablet has: it would take writes in places that their keys have left. A registry
	// from before format 3 refuses, and package mover repeats the command after the raise.
	for i := range p.Tablets {
		if l := p.Tablets[i].Copy.Layout; l.Number() > p.Registry.Layout().Number() {
			p.Registry.Apply(registry.Command{AdoptLayout: l}, p.Time)
		}
	}
	return p, nil
}

// shareRole gives all tablets and the registry the highest role among them. Otherwise clients could write to a lost or lagging tablet of
// a standby, and tablets would reject the hints of nodes that know an earlier role.
func (p *Plan) shareRole() {
	highest := slices.MaxFunc(p.Tablets, func(a, b Tablet) int { return cmp.Compare(a.Copy.Role, b.Copy.Role) }).Copy.Role
	if highest > p.Registry.Role() {
		p.Registry.Apply(registry.RecordRole(highest), p.Time)
	}
	for i := range p.Tablets {
		p.Tablets[i].Restart.Role = max(highest, p.Registry.Role())
	}
}

// CountLoss counts the tablets with the loss l.
func (p *Plan) CountLoss(l Loss) (n int) {
	for i := range p.Tablets {
		if p.Tablets[i].Loss == l {
			n++
		}
	}
	return n
}

// choose finds the best copy of a tablet. Among equal ones, the directory that has won the fewest tablets so far gets
// it.
func (p *Plan) choose(dirs []Directory, t uint32, load []int) Tablet {
	out := Tablet{Tablet: t, From: t, Dir: -1, Loss: AllData}
	best := func(i int) bool {
		c, ok := dirs[i].Copies[t]
		if !ok || out.Dir < 0 {
			return ok
		}
		return cmp.Or(cmp.Compare(c.Last.Term, out.Copy.Last.Term), cmp.Compare(c.Last.Index, out.Copy.Last.Index),
			cmp.Compare(load[out.Dir], load[i])) > 0
	}
	r := &out.Restart
	for i := range dirs {
		if best(i) {
			out.Dir, out.Copy, out.Loss = i, dirs[i].Copies[t], NewestWrites
		}
		c := dirs[i].Copies[t]
		r.Term = max(r.Term, c.Term, c.Last.Term)
		r.Epoch = max(r.Epoch, c.Descriptor.Epoch)
		r.Replica = max(r.Replica, c.Descriptor.NextID, dirs[i].Retired[t]+1)
	}
	if out.Dir < 0 {
		out.Dir = slices.Index(load, slices.Min(load))
	} else {
		out.Slots = out.Copy.Slots
		out.Diverged = diverged(dirs, t, &out)
		hasLog := func(r tablet.Replica) bool { return p.hasWholeLog(dirs, &out, r.Node) }
		if len(out.Diverged) == 0 && !out.Copy.CorruptTail && out.Copy.Descriptor.Majority(hasLog) {
			out.Loss = NoLoss
		}
	}
	load[out.Dir]++
	r.Tablet, r.Node, r.Term, r.Epoch, r.Replica = t, dirs[out.Dir].Node, r.Term+1, r.Epoch+idGap, r.Replica+idGap
	return out
}

// hasWholeLog reports whether the log of a node is among the survivors, with all that the node has acknowledged.
func (p *Plan) hasWholeLog(dirs []Directory, t *Tablet, node ident.NodeID) bool {
	i := slices.IndexFunc(dirs, func(d Directory) bool { return d.Node == node })
	if i < 0 || slices.Contains(p.Restored, i) {
		return false
	}
	d := &dirs[i]
	if c, ok := d.Copies[t.Tablet]; ok {
		return !c.CorruptTail
	}
	if d.Corrupt[t.Tablet] != nil || d.Retired[t.Tablet] > 0 {
		return false
	}
	// A node that has not applied the split which created the tablet has acknowledged nothing in it.
	for _, c := range d.Copies {
		if c.Slots.Contains(t.Slots.First) {
			return true
		}
	}
	return false
}

// restored returns the directories that hold fewer writes than another directory has recorded for their node.
func restored(dirs []Directory) (old []int) {
	for i := range dirs {
		if slices.ContainsFunc(dirs, func(d Directory) bool { return d.ReportedWrites[dirs[i].Node] > dirs[i].SyncedWrites }) {
			old = append(old, i)
		}
	}
	return old
}

// diverged returns the directories that have applied an entry which the winner's log does not hold.
func diverged(dirs []Directory, t uint32, winner *Tablet) (out []int) {
	for i := range dirs {
		c, ok := dirs[i].Copies[t]
		if !ok || i == winner.Dir {
			continue
		}
		applied := c.Applied
		if c.Committed.Index > applied.Index { // a crash has taken back their changes
			applied = c.Committed
		}
		lacks := applied.Index > winner.Copy.Last.Index
		if termAt := dirs[winner.Dir].TermAt; !lacks && termAt != nil {
			term, known := termAt(t, applied.Index)
			lacks = known && term != applied.Term
		}
		if lacks {
			out = append(out, i)
		}
	}
	return out
}
