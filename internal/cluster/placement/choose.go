package placement

import (
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// Shape describes the placement for which tokens are balanced.
type Shape struct {
	Slots    *slot.Map
	Replicas int
	Zone     ZoneOf // may be nil
}

// Choose picks n token indices for the node with the given key, so that load on the ring of the taken tokens becomes
// even. Load means each node's share of tablets, of first targets and of replicas, in proportion to its tokens. Each
// token is the best of Candidates hashes: the one that takes most from overloaded nodes, or, if that makes no
// difference, the one that splits the largest arc. Tokens of the node itself among the taken ones are ignored.
//
// A node calls Choose once, and the indices are recorded when it is admitted to the cluster. An incomplete view of the
// ring therefore only gives a worse choice, and differences in floating-point arithmetic do no harm.
func Choose(pub ed25519.PublicKey, n int, taken []ring.Token, shape Shape) ([]uint32, error) {
	if len(pub) != ed25519.PublicKeySize {
		return nil, fmt.Errorf("public key of %d bytes: want %d", len(pub), ed25519.PublicKeySize)
	}
	if n < 1 || n > MaxTokens {
		return nil, fmt.Errorf("%d tokens: want 1 to %d", n, MaxTokens)
	}
	if err := checkReplicas(shape.Replicas); err != nil {
		return nil, err
	}
	self := ident.NodeOf(pub)
	others := slices.DeleteFunc(slices.Clone(taken), func(t ring.Token) bool { return t.Node == self })
	sorted, err := sortedCopy(others)
	if err != nil {
		return nil, err
	}
	if len(sorted)+n > MaxRing {
		return nil, fmt.Errorf("%d tokens on the ring and %d more: want at most %d", len(sorted), n, MaxRing)
	}
	c := newChooser(sorted, self, n, shape)
	indices := make([]uint32, n)
	for k := range indices {
		indices[k], err = c.pick(pub, k)
		if err != nil {
			return nil, err
		}
	}
	return indices, nil
}

// chooser holds the ring, extended by the tokens chosen so far, and the load of each node on it.
type chooser struct {
	shape  Shape
	circle *circle
	tokens []ring.Token // in ring order, as in circle
	self   int32
	want   int // number of tokens that self will have

	first, held         []float64 // number of tablets of each node: as first target, as any target
	fairFirst, fairHeld []float64 // fair share of each node once all tokens are chosen

	// The load changes caused by a candidate; touched lists the nodes with a change.
	deltaFirst, deltaHeld []float64
	touched               []int32
}

// maxBehind is the maximum number of arcs before a candidate that are checked for changed targets. With balanced
// tokens, about as many arcs change as there are replicas. A few heavy nodes among light ones may change more; ignoring
// those makes the choice only slightly worse.
const maxBehind = 16

// evenness is the weight of the arc split relative to the change in load. Its value comes from measurements
// (TestBalance).
const evenness = 0.3

func newChooser(sorted []ring.Token, self ident.NodeID, want int, shape Shape) *chooser {
	// Reserve space for the new tokens, and number the zones of all nodes together.
	c := &chooser{shape: shape, tokens: slices.Grow(sorted, want), want: want}
	c.circle = intern(append(slices.Clip(sorted), ring.Token{Node: self}), shape.Zone)
	c.circle.at = slices.Grow(c.circle.at[:len(sorted)], want)
	c.self = int32(len(c.circle.nodes) - 1)

	nodes := len(c.circle.nodes)
	c.first, c.held = make([]float64, nodes), make([]float64, nodes)
	c.deltaFirst, c.deltaHeld = make([]float64, nodes), make([]float64, nodes)
	c.touched = make([]int32, 0, nodes)
	counts := make([]int, nodes)
	counts[c.self] = want
	for i := range sorted {
		counts[c.circle.at[i]]++
		x := float64(points(c.before(i), c.tokens[i].ID, shape.Slots))
		p := c.circle.walk(i, shape.Replicas)
		for _, node := range p.nodes[:p.n] {
			c.held[node] += x
		}
		c.first[p.nodes[0]] += x
	}
	c.fairFirst = fairShares(counts, c.circle, shape.Slots.Len(), 1)
	c.fairHeld = fairShares(counts, c.circle, shape.Slots.Len(), shape.Replicas)
	return c
}

// pick chooses and adds the k-th token, and returns its index.
func (c *chooser) pick(pub ed25519.PublicKey, k int) (uint32, error) {
	best, found := uint32(0), false
	var bestID ring.ID
	lowest := math.Inf(1)
	for index := uint32(k) * Candidates; index < uint32(k+1)*Candidates; index++ {
		id := TokenOf(pub, index)
		if i := owner(c.tokens, id); len(c.tokens) > 0 && c.tokens[i].ID == id {
			continue
		}
		c.weigh(id)
		if cost := c.cost(id, k); cost < lowest || !found {
			best, bestID, lowest, found = index, id, cost, true
		}
		c.forget()
	}
	if !found {
		return 0, fmt.Errorf("all %d candidates for token %d are taken", Candidates, k)
	}
	c.weigh(bestID)
	c.adopt(bestID)
	c.forget()
	return best, nil
}

// weigh computes the load changes that a token of self at id would cause.
func (c *chooser) weigh(id ring.ID) {
	if len(c.tokens) == 0 {
		c.move(picked{}, c.circle.solo(c.self), float64(c.shape.Slots.Len()))
		return
	}
	n := c.shape.Replicas
	i, insert := owner(c.tokens, id), c.index(id)
	// The arc that the new token splits off.
	x := points(c.before(i), id, c.shape.Slots)
	c.move(c.circle.walk(i, n), c.circle.walkWith(insert, n, insert, c.self), float64(x))
	// The arcs before it whose walks reached this position. The farther back an arc, the less likely its walk reaches.
	for back := 1; back < min(len(c.tokens), maxBehind+1); back++ {
		j := (insert - back + len(c.tokens)) % len(c.tokens)
		old := c.circle.walk(j, n)
		if old.seen <= back {
			break
		}
		x := points(c.before(j), c.tokens[j].ID, c.shape.Slots)
		if x == 0 {
			continue
		}
		at := j
		if j >= insert {
			at++
		}
		c.move(old, c.circle.walkWith(at, n, insert, c.self), float64(x))
	}
}

// move records that x tablets move from one set of targets to another.
func (c *chooser) move(from, to picked, x float64) {
	for _, node := range from.nodes[:from.n] {
		c.touch(node)
		c.deltaHeld[node] -= x
	}
	for _, node := range to.nodes[:to.n] {
		c.touch(node)
		c.deltaHeld[node] += x
	}
	if from.n > 0 {
		c.deltaFirst[from.nodes[0]] -= x
	}
	c.deltaFirst[to.nodes[0]] += x
}

func (c *chooser) touch(node int32) {
	if !slices.Contains(c.touched, node) {
		c.touched = append(c.touched, node)
	}
}

func (c *chooser) forget() {
	for _, node := range c.touched {
		c.deltaFirst[node], c.deltaHeld[node] = 0, 0
	}
	c.touched = c.touched[:0]
}

// cost returns the load imbalance that the candidate would cause: the sum of squared deviations from each node's ideal
// load, relative to that ideal, for the affected nodes. Self is compared with the share that k+1 of its tokens should
// have, so that each token takes only a little.
func (c *chooser) cost(id ring.ID, k int) float64 {
	part := float64(k+1) / float64(c.want)
	cost := 0.0
	for _, node := range c.touched {
		wantFirst, wantHeld := c.fairFirst[node], c.fairHeld[node]
		if node == c.self {
			cost += square(c.first[node]+c.deltaFirst[node]-float64(wantFirst*part)) / wantFirst
			cost += square(c.held[node]+c.deltaHeld[node]-float64(wantHeld*part)) / wantHeld
			continue
		}
		cost += (square(c.first[node]+c.deltaFirst[node]-wantFirst) - square(c.first[node]-wantFirst)) / wantFirst
		cost += (square(c.held[node]+c.deltaHeld[node]-wantHeld) - square(c.held[node]-wantHeld)) / wantHeld
	}
	if !slices.Contains(c.touched, c.self) {
		cost += square(c.first[c.self]-float64(c.fairFirst[c.self]*part)) / c.fairFirst[c.self]
		cost += square(c.held[c.self]-float64(c.fairHeld[c.self]*part)) / c.fairHeld[c.self]
	}
	return cost - float64(evenness*c.splitGain(id))
}

// splitGain returns how much the candidate evens out the arcs. It is twice the product of the two parts into which id
// splits its arc, in tablets, relative to the mean arc and to a node's share of the ring.
func (c *chooser) splitGain(id ring.ID) float64 {
	if len(c.tokens) == 0 {
		return 0
	}
	i := owner(c.tokens, id)
	a := fraction(c.before(i), id)
	b := fraction(id, c.tokens[i].ID)
	return float64(2*a) * b * float64(c.shape.Slots.Len()) * float64(len(c.circle.nodes))
}

// adopt adds the token that was weighed last.
func (c *chooser) adopt(id ring.ID) {
	for _, node := range c.touched {
		c.first[node] += c.deltaFirst[node]
		c.held[node] += c.deltaHeld[node]
	}
	i := c.index(id)
	c.tokens = slices.Insert(c.tokens, i, ring.Token{ID: id, Node: c.circle.nodes[c.self]})
	c.circle.at = slices.Insert(c.circle.at, i, c.self)
}

// index returns the index at which id belongs in tokens.
func (c *chooser) index(id ring.ID) int {
	if n := len(c.tokens); n > 0 && id.Compare(c.tokens[n-1].ID) > 0 {
		return n
	}
	return owner(c.tokens, id)
}

// before returns the identifier of the token before the one at index i.
func (c *chooser) before(i int) ring.ID {
	return c.tokens[(i+len(c.tokens)-1)%len(c.tokens)].ID
}

// solo returns the result of a walk on a ring with a single node.
func (r *circle) solo(node int32) picked {
	p := picked{n: 1}
	p.nodes[0] = node
	return p
}

// fraction returns the part of the ring from a clockwise to b, accurate enough for comparisons.
func fraction(a, b ring.ID) float64 {
	d := binary.BigEndian.Uint64(b[:]) - binary.BigEndian.Uint64(a[:])
	return float64(float64(d) / (1 << 64))
}

func square(x float64) float64 { return float64(x * x) }
