package placement

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// Map holds the targets of all tablets on one ring. The reconcile loop compares them with the descriptors, and the
// display of the ring counts them. A Map takes 32 bits per target and is immutable.
type Map struct {
	slots   *slot.Map
	width   int // number of targets of each tablet
	circle  *circle
	targets []int32 // node numbers, width for each tablet, by its index in slots
	load    []Load  // of each node
	start   []int32 // for each tablet, by its index in slots: the first token at or after its point
}

// Load is a node's share of the tablets.
type Load struct {
	Tokens int // number of tokens on the ring
	First  int // number of tablets with this node as first target
	Holds  int // number of tablets with this node among their targets
}

// NewMap computes the targets of all tablets on the ring of the given tokens, which may be in any order. It returns an
// error for an invalid shape, for too large a ring, and for an identifier that occurs twice. On a ring without tokens
// the tablets have no targets.
func NewMap(tokens []ring.Token, slots *slot.Map, replicas int, zone ZoneOf) (*Map, error) {
	if err := checkReplicas(replicas); err != nil {
		return nil, err
	}
	sorted, err := sortedCopy(tokens)
	if err != nil {
		return nil, err
	}
	c := intern(sorted, zone)
	if len(c.nodes) > MaxNodes {
		return nil, fmt.Errorf("%d nodes on the ring: want at most %d", len(c.nodes), MaxNodes)
	}
	m := &Map{
		slots: slots, width: min(replicas, len(c.nodes)), circle: c, load: make([]Load, len(c.nodes)),
	}
	m.targets = make([]int32, slots.Len()*m.width)
	m.start = make([]int32, slots.Len())
	for i, t := range sorted {
		m.load[c.at[i]].Tokens++
		previous := sorted[(i+len(sorted)-1)%len(sorted)].ID
		after := before(previous, slots)
		for k := range points(previous, t.ID, slots) {
			m.start[(after+1+k)%slots.Len()] = int32(i)
		}
	}
	if len(sorted) > 0 {
		m.spread()
	}
	return m, nil
}

// Targets returns the targets of a tablet, beginning with the preferred leader.
func (m *Map) Targets(tablet uint32) []ident.NodeID {
	return m.AppendTargets(make([]ident.NodeID, 0, m.width), tablet)
}

// AppendTargets is like Targets but appends to into; it does not allocate if into has room. A tablet that does not
// exist has no targets.
func (m *Map) AppendTargets(into []ident.NodeID, tablet uint32) []ident.NodeID {
	i, ok := m.slots.Index(tablet)
	if !ok {
		return into
	}
	for _, n := range m.targets[i*m.width : (i+1)*m.width] {
		into = append(into, m.circle.nodes[n])
	}
	return into
}

// Load returns a node's share of the tablets; it is zero for a node that is not on the ring.
func (m *Map) Load(node ident.NodeID) Load {
	if i := slices.Index(m.circle.nodes, node); i >= 0 {
		return m.load[i]
	}
	return Load{}
}

// Share returns the fraction of tablets with the node as first target. The shares of all nodes sum to 1.
func (m *Map) Share(node ident.NodeID) float64 {
	return float64(m.Load(node).First) / float64(m.slots.Len())
}

// sortedCopy returns the tokens in ring order, or an error if an identifier occurs twice.
func sortedCopy(tokens []ring.Token) ([]ring.Token, error) {
	if len(tokens) > MaxRing {
		return nil, fmt.Errorf("%d tokens on the ring: want at most %d", len(tokens), MaxRing)
	}
	sorted := slices.Clone(tokens)
	Sort(sorted)
	for i := 1; i < len(sorted); i++ {
		if a, b := sorted[i-1], sorted[i]; a.ID == b.ID {
			return nil, fmt.Errorf("token %s is held by %s and by %s", a.ID.Short(), a.Node, b.Node)
		}
	}
	return sorted, nil
}
