package growth

import (
	"time"

	"github.com/quorddb/quord/internal/base/slot"
)

// Limits determine when a tablet needs a split. The zero value never splits any.
type Limits struct {
	// MaxBytes is the largest size of a tablet, without its other replicas. It also bounds the size of snapshots. 0 means no bound.
	MaxBytes int64
	// SmallBytes replaces MaxBytes in a cluster with SmallTablets, unless it is 0.
	SmallBytes int64
	// CrowdedBytes replaces MaxBytes if a split lets an empty disk relieve a full one. 0 means that disks do not matter.
	CrowdedBytes int64
	// PerNode is how many tablets there are at least for each node, once the cluster has more nodes than replicas of a tablet. Without
	// them, some nodes would have nothing to do. 0 means any number.
	PerNode int
	// ShareBytes and ShareRate are the data, and the reads and writes per second, of which a cluster needs either before it is split for
	// PerNode. A tablet needs the part of them that corresponds to its slots, and the rate for the time Busy. If ShareBytes is 0, even an
	// empty one is split.
	ShareBytes int64
	ShareRate  uint64
	// Probation is how long the newest node does not count, because it may replace another one.
	Probation time.Duration
	// Busy is how long a tablet with little data has ShareRate, or takes most of a processor, before it is split for PerNode. 0 means never.
	Busy time.Duration
	// Lasting is how long a tablet takes most of a processor before that alone splits it. 0 means never. Load alone never
	// makes more tablets than all nodes have lanes, and only while a processor is idle.
	Lasting time.Duration
}

const (
	// MostBusy is the part of one processor from which a tablet counts as busy.
	MostBusy = 0.7
	// mostIdle is how much of a processor must be idle on some node for a split by load.
	mostIdle = 0.5
)

// Cluster is what a leader knows of all nodes.
type Cluster struct {
	// Nodes counts the members that are neither down nor leaving. Grown is the time since their number last rose, and the moves after that ended.
	Nodes int
	Grown time.Duration
	// Replicas is the setting, and Tablets the current number.
	Replicas, Tablets int
	// Lanes is the number of goroutines that apply entries, on all nodes. Idle is the most idle processors of any node.
	Lanes int
	Idle  float64
	// Pipelined is the sum of Pipelines.Rate.
	Pipelined uint64
	// Never is the setting `split never`. Coordinator is false in format 1, in which a split makes spanning commands fail.
	Never, Coordinator bool
	// LowerLimits is set in a format in which a command may use less data across tablets than in one. No log records such a command.
	LowerLimits bool
	// SmallTablets is set in a format whose releases copy a whole tablet after a short absence.
	SmallTablets bool
	// Diverts is set in a format in which full disks give up replicas.
	Diverts bool
}

// Tablet is what a leader knows of its tablet.
type Tablet struct {
	Slots int
	Bytes int64
	// FullestDisk is the used part of the fullest disk with a replica, and EmptiestDisk that of the emptiest one without, in percent.
	// Both are 0 if they are unknown.
	FullestDisk, EmptiestDisk int
	// Unwieldy: a full disk has to give up replicas, and no node has room for this one as a whole.
	Unwieldy bool
	// Strain counts the load since the last write of an import or a restore.
	Strain Strain
	// Busy is for how long the tablet has taken MostBusy of a processor, and Loaded for how long Limits.Loads has been true.
	Busy, Loaded time.Duration
	// Spanned: a command has spanned within the last day. Huge: one that is too large for the coordinator.
	Spanned, Huge bool
	Recent        Counts
	// Rate counts its reads and writes per second.
	Rate uint64
}

// Need is a reason to split a tablet. Statuses carry the numbers, so they never change.
type Need uint8

// The values of Need.
const (
	NoNeed Need = iota
	// LaterShare becomes Share when the probation of the newest node ends. Until then the tablet is not split.
	LaterShare
	Share
	Load
	Size
)

// Reason describes the need of a tablet that is split. Without a need, only an operator splits it.
func (n Need) Reason() string {
	switch n {
	case Share:
		return "further nodes need a share of the data"
	case Load:
		return "it keeps a processor busy"
	case Size:
		return "it is too large for a copy or for its disks"
	}
	return "an operator has asked for it"
}

// Veto is a reason not to split a tablet. Statuses carry the numbers, so they never change.
type Veto uint8

// The values of Veto.
const (
	NoVeto Veto = iota
	Setting
	Spanned
	MostlySpanning
	OneSlot
	Huge
	Small
	Pipelined
)

// Decision tells whether a tablet is split, and why or why not. It has no Veto without a Need.
type Decision struct {
	Need Need
	Veto Veto
}

// Splits reports whether the tablet is split now.
func (d Decision) Splits() bool { return d.Need > LaterShare && d.Veto == NoVeto }

// Hindered reports whether the tablet would be split now if no command spanned.
func (d Decision) Hindered() bool {
	return d.Need > LaterShare && (d.Veto == Spanned || d.Veto == MostlySpanning)
}

// Why returns why the tablet stays whole despite a need, as the words after "because". Otherwise it returns "".
func (d Decision) Why() string {
	switch d.Veto {
	case NoVeto:
	case Setting:
		return "of `quord set split never`"
	case Spanned:
		return "commands use keys of several of its slots together"
	case MostlySpanning:
		return "over a fifth of its commands use keys of several of its slots together"
	case OneSlot:
		return "four fifths of its commands use one slot"
	case Huge:
		return "a command has used over 64 MiB in several of its slots together"
	case Small:
		return "it has too little data and load to spread"
	case Pipelined:
		return "over a fifth of its commands are writes in long pipelines, which would need the coordinator for their order"
	default:
		return "of a reason that only a newer version knows"
	}
	if d.Need == LaterShare {
		return "the newest node may replace another one, and counts only after ten minutes"
	}
	return ""
}

// Decide returns the first need of a tablet that nothing vetoes, or else the most urgent one with its veto. A single slot has no need.
func (l Limits) Decide(c *Cluster, t *Tablet) (d Decision) {
	if t.Slots < 2 {
		return d
	}
	for _, n := range [...]Need{Share, Size, Load, LaterShare} {
		if !l.has(n, c, t) {
			continue
		}
		next := Decision{n, l.veto(n, c, t)}
		if next.Splits() {
			return next
		}
		if d.Need == NoNeed {
			d = next
		}
	}
	return d
}

// has reports whether a tablet has a need.
func (l Limits) has(n Need, c *Cluster, t *Tablet) bool {
	switch n {
	case Share:
		return l.tooWide(t, l.counted(c), c.Replicas)
	case LaterShare:
		return l.tooWide(t, c.Nodes, c.Replicas)
	case Size:
		return l.TooLarge(c, t.Bytes) || l.crowded(c, t)
	default:
		return l.Lasting > 0 && t.Strain >= Strain(l.Lasting) && c.Tablets < c.Lanes && c.Idle >= mostIdle
	}
}

// crowded reports whether a split lets an empty disk relieve one that is twice as full. The empty disk of a new node does not count, because
// that node may be about to get the whole tablet in the place of another one.
func (l Limits) crowded(c *Cluster, t *Tablet) bool {
	if l.CrowdedBytes == 0 || t.Bytes <= l.CrowdedBytes || c.Nodes <= c.Replicas || c.Grown < l.Probation || c.Diverts && !t.Unwieldy {
		return false
	}
	return t.FullestDisk >= 50 && t.EmptiestDisk > 0 && 2*t.EmptiestDisk <= t.FullestDisk
}

// counted returns the number of nodes, without the newest one during its probation.
func (l Limits) counted(c *Cluster) int {
	if c.Grown < l.Probation {
		return c.Nodes - 1
	}
	return c.Nodes
}

// TooLarge reports whether a tablet of this size exceeds MaxBytes, or SmallBytes where that applies.
func (l Limits) TooLarge(c *Cluster, bytes int64) bool {
	if c.SmallTablets && l.SmallBytes > 0 {
		return bytes > l.SmallBytes
	}
	return l.MaxBytes > 0 && bytes > l.MaxBytes
}

// tooWide reports whether a tablet has so many slots that there are too few tablets for all nodes.
func (l Limits) tooWide(t *Tablet, nodes, replicas int) bool {
	return l.PerNode > 0 && nodes > replicas && t.Slots > slot.Count/(nodes*l.PerNode)
}

// Loads reports whether a tablet's reads and writes per second reach its part of ShareRate.
func (l Limits) Loads(slots int, rate uint64) bool {
	return rate*slot.Count >= l.ShareRate*uint64(slots)
}

func (l Limits) veto(n Need, c *Cluster, t *Tablet) Veto {
	shares := n == Share || n == LaterShare
	littleData := t.Bytes < l.ShareBytes*int64(t.Slots)/slot.Count
	switch {
	case c.Never:
		return Setting
	case shares && littleData && (l.Busy == 0 || max(t.Loaded, t.Busy) < l.Busy):
		return Small
	case t.Huge:
		return Huge
	case t.Spanned && (!c.Coordinator || shares || (n == Size || c.LowerLimits) && l.counted(c) <= c.Replicas):
		return Spanned
	case n == Size, shares && !littleData: // the others spread load
		return NoVeto
	case 5*t.Recent.Spanning > t.Recent.Commands:
		return MostlySpanning
	case c.Tablets == 1 && 5*c.Pipelined > t.Rate: // after the first split, they need the coordinator anyway
		return Pipelined
	case t.Recent.OneSlot > 0 && 5*t.Recent.OneSlot >= 4*t.Recent.Commands:
		return OneSlot
	}
	return NoVeto
}

// Census knows when the number of nodes last rose. A node that starts takes that for a rise, so it never splits too early.
type Census struct {
	nodes int
	rose  time.Duration
}

// Prolong begins the probation anew, unless it has ended. It is called while replicas move: a node replaces none before it has its data.
func (c *Census) Prolong(now, probation time.Duration) {
	if now-c.rose < probation {
		c.rose = now
	}
}

// Count takes the current number of nodes, and returns Cluster.Grown.
func (c *Census) Count(now time.Duration, nodes int) time.Duration {
	if nodes > c.nodes {
		c.rose = now
	}
	c.nodes = nodes
	return now - c.rose
}
