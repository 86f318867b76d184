package placement

import (
	"cmp"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// ZoneOf returns the failure domain of a node. Nodes with the zone "" count as one zone, because they may be in the
// same place. With a nil ZoneOf all nodes are in one zone.
type ZoneOf func(ident.NodeID) string

// Sort sorts tokens by identifier, and tokens with the same identifier by node.
func Sort(tokens []ring.Token) {
	slices.SortFunc(tokens, func(a, b ring.Token) int {
		return cmp.Or(a.ID.Compare(b.ID), a.Node.Compare(b.Node))
	})
}

// owner returns the index of the first token at or after id, wrapping around the ring; 0 if there are no tokens.
func owner(tokens []ring.Token, id ring.ID) int {
	i, _ := ring.Search(tokens, id)
	if i == len(tokens) {
		return 0
	}
	return i
}

// circle is a compact form of the ring, with numbers for nodes and zones.
type circle struct {
	at    []int32 // node of each token
	nodes []ident.NodeID
	zone  []int32 // zone of each node
	zones int
}

func intern(tokens []ring.Token, zone ZoneOf) *circle {
	r := &circle{at: make([]int32, len(tokens))}
	var nodes interner[ident.NodeID]
	var zones interner[string]
	for i := range tokens {
		n, first := nodes.number(tokens[i].Node)
		if first {
			name := ""
			if zone != nil {
				name = zone(tokens[i].Node)
			}
			z, _ := zones.number(name)
			r.zone = append(r.zone, z)
		}
		r.at[i] = n
	}
	r.nodes, r.zones = nodes.all, len(zones.all)
	return r
}

// interner assigns consecutive numbers to distinct values. It searches linearly for a few values and uses a map for
// more.
type interner[T comparable] struct {
	all  []T
	many map[T]int32
}

// maxLinear is the maximum number of values that are searched linearly.
const maxLinear = 16

func (s *interner[T]) number(v T) (n int32, first bool) {
	if s.many == nil {
		if i := slices.Index(s.all, v); i >= 0 {
			return int32(i), false
		}
	} else if n, ok := s.many[v]; ok {
		return n, false
	}
	n = int32(len(s.all))
	s.all = append(s.all, v)
	switch {
	case s.many != nil:
		s.many[v] = n
	case len(s.all) > maxLinear:
		s.many = make(map[T]int32, 4*maxLinear)
		for i, v := range s.all {
			s.many[v] = int32(i)
		}
	}
	return n, true
}

// picked is the result of a walk.
type picked struct {
	nodes [MaxReplicas]int32
	n     int
	// seen is the number of tokens that the walk examined; later tokens did not affect the result.
	seen int
}

func (p *picked) has(node int32) bool { return slices.Contains(p.nodes[:p.n], node) }

// walk returns the first n distinct nodes clockwise from the token at index first. It first takes nodes in new zones, in
// ring order. If these are fewer than n, it adds the skipped nodes, in ring order. If there are fewer than n nodes, it
// returns all of them. It does not allocate.
func (r *circle) walk(first, n int) picked { return r.walkWith(first, n, -1, 0) }

// walkWith is like walk on a ring with an additional token of node extra, inserted before index insert; first counts
// that token. With a negative insert there is no additional token.
func (r *circle) walkWith(first, n, insert int, extra int32) picked {
	size := len(r.at)
	if insert >= 0 {
		size++
	}
	n = min(n, MaxReplicas, len(r.nodes))
	zones := min(n, r.zones)
	var p picked
	// The nodes that were skipped because their zone was taken; at most n are needed.
	var over [MaxReplicas]int32
	passed := 0
	for ; p.seen < size; p.seen++ {
		if p.n == n || (p.n == zones && p.n+passed >= n) {
			break
		}
		i := first + p.seen
		if i >= size {
			i -= size
		}
		node := extra
		switch {
		case insert < 0 || i < insert:
			node = r.at[i]
		case i > insert:
			node = r.at[i-1]
		}
		switch {
		case p.has(node):
		case !r.zoneTaken(&p, node):
			p.nodes[p.n] = node
			p.n++
		case passed < n && !slices.Contains(over[:passed], node):
			over[passed] = node
			passed++
		}
	}
	for _, node := range over[:passed] {
		if p.n == n {
			break
		}
		p.nodes[p.n] = node
		p.n++
	}
	return p
}

func (r *circle) zoneTaken(p *picked, node int32) bool {
	for _, taken := range p.nodes[:p.n] {
		if r.zone[taken] == r.zone[node] {
			return true
		}
	}
	return false
}
