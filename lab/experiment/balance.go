package experiment

import (
	"fmt"
	"math/rand/v2"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// Balance measures how evenly tablets are distributed over nodes: Dynamo (SOSP 2007), figure 8. Both presets use
// partitions of equal size. Paper places tokens at random, which is Dynamo's strategy 2. With Quord, the nodes choose
// balanced tokens one after the other.
//
// The load of a node is its number of tablets as first target, or of replicas (3 per tablet), relative to the ideal for
// its weight. Efficiency is defined as in Dynamo: the mean load divided by that of the fullest node, in replicas,
// averaged over all rings. MaxOverMean is the worst ratio over all nodes and rings, of first targets or replicas.
type Balance struct {
	Preset  Preset
	Nodes   int
	Tokens  int // for a node of weight 1
	Tablets int
	Weights []float64 // assigned to the nodes in turn; empty: all 1
	Seed    uint64
}

// BalanceResult is the JSON output of Balance.
type BalanceResult struct {
	MaxOverMean float64 `json:"max_over_mean"`
	Efficiency  float64 `json:"efficiency"`
}

// BalanceRing is the result of one ring: the maximum ratio of a node's load to its ideal load.
type BalanceRing struct {
	First, Copies float64
}

// Validate returns an error for the first invalid parameter.
func (b Balance) Validate() error {
	sum, most := 0.0, 0.0
	for i := range b.Nodes {
		sum += b.weight(i)
		most = max(most, b.weight(i))
	}
	for _, w := range b.Weights {
		if !(w > 0) {
			return fmt.Errorf("--weights %v: want numbers above 0", w)
		}
	}
	if err := in("nodes", b.Nodes, 1, MaxBalanced); err != nil {
		return err
	}
	if len(b.Weights) > b.Nodes {
		return fmt.Errorf("--weights: %d of them for %d nodes", len(b.Weights), b.Nodes)
	}
	if b.Nodes >= QuordReplicas && most/sum*QuordReplicas > 1 {
		return fmt.Errorf("--weights: the heaviest of %d nodes would have to hold more than one copy of a tablet", b.Nodes)
	}
	for i := range b.Nodes {
		if _, err := b.count(i); err != nil {
			return err
		}
	}
	if !slot.ValidTablets(b.Tablets) {
		return fmt.Errorf("--tablets %d: want a power of two from 1 to %d", b.Tablets, slot.Count)
	}
	return nil
}

func (b Balance) weight(i int) float64 {
	if len(b.Weights) == 0 {
		return 1
	}
	return b.Weights[i%len(b.Weights)]
}

// count returns the number of tokens of the i-th node.
func (b Balance) count(i int) (int, error) {
	if b.Preset == Quord {
		return placement.Count(b.Tokens, b.weight(i))
	}
	n := int(float64(b.Tokens)*b.weight(i) + 0.5)
	return max(n, 1), in("tokens", n, 1, placement.MaxTokens)
}

// join returns the tokens of the next node.
func (b Balance) join(taken []ring.Token, i int, rng *rand.Rand) ([]ring.Token, error) {
	n, err := b.count(i)
	if err != nil {
		return nil, err
	}
	tokens := make([]ring.Token, n)
	if b.Preset == Paper {
		for k := range tokens {
			tokens[k] = ring.Token{ID: randomID(rng), Node: nodeID(i)}
		}
		return tokens, nil
	}
	pub := publicKey(rng)
	indices, err := placement.Choose(pub, n, taken, placement.Shape{Slots: slot.Uniform(b.Tablets), Replicas: QuordReplicas})
	if err != nil {
		return nil, err
	}
	for k, t := range placement.Tokens(pub, indices) {
		tokens[k] = ring.Token{ID: t.ID, Node: nodeID(i)}
	}
	return tokens, nil
}

// Run measures one ring.
func (b Balance) Run(n int) (BalanceRing, error) {
	rng := random(b.Seed, n)
	var tokens []ring.Token
	for i := range b.Nodes {
		more, err := b.join(tokens, i, rng)
		if err != nil {
			return BalanceRing{}, err
		}
		tokens = append(tokens, more...)
	}
	targets, err := b.Preset.targets(tokens, b.Tablets)
	if err != nil {
		return BalanceRing{}, err
	}
	load := map[ident.NodeID]placement.Load{}
	count := func(id ident.NodeID, l placement.Load) {
		sum := load[id]
		load[id] = placement.Load{Tokens: sum.Tokens + l.Tokens, First: sum.First + l.First, Holds: sum.Holds + l.Holds}
	}
	for _, t := range tokens {
		count(t.Node, placement.Load{Tokens: 1})
	}
	for _, nodes := range targets {
		count(nodes[0], placement.Load{First: 1})
		for _, id := range nodes {
			count(id, placement.Load{Holds: 1})
		}
	}
	var out BalanceRing
	for _, l := range load {
		part := float64(l.Tokens) / float64(len(tokens)) * float64(b.Tablets)
		out.First = max(out.First, float64(l.First)/part)
		out.Copies = max(out.Copies, float64(l.Holds)/part/float64(min(QuordReplicas, b.Nodes)))
	}
	return out, nil
}

// Result combines the results of several rings.
func (b Balance) Result(rings []BalanceRing) BalanceResult {
	var res BalanceResult
	for _, r := range rings {
		res.MaxOverMean = max(res.MaxOverMean, r.First, r.Copies)
		res.Efficiency += 1 / r.Copies / float64(len(rings))
	}
	return BalanceResult{round(res.MaxOverMean, 4), round(res.Efficiency, 4)}
}

// Metadata returns the number of entries that a node must store: all tokens of the ring.
func (b Balance) Metadata() (n int) {
	for i := range b.Nodes {
		k, err := b.count(i)
		if err != nil {
			return 0
		}
		n += k
	}
	return n
}
