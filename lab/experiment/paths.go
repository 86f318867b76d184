package experiment

import (
	"fmt"
	"math/bits"

	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// Paths measures the number of nodes that a lookup asks in a converged ring: SIGCOMM 2001, figure 10; theorem 2.
//
// Paper without successor lists: a lookup ends at the first node with the owner in its finger table. The count includes
// this node and the asking node but not the owner, so it is at least 1. This reproduces the published figure in small
// rings too. In SIGCOMM, finger[k] stands for all keys of the interval [n+2^k, n+2^(k+1)), so a node knows the owner of
// a key if no node precedes the key in this interval. Production does not rely on this, because a finger may be stale,
// and also queries the predecessor. In large rings, the mean equals that of the nodes between the asking node and the
// owner. In the paper a node also does not check its own arc first. A key of the asking node is therefore looked up
// from an additional node with the same fingers that owns nothing.
//
// Paper with successor lists, and Quord: the count includes every other node asked and the owner, as in ToN's tables,
// which matches the latency for a client. A key of the asking node counts 0.
type Paths struct {
	Preset     Preset
	Nodes      int
	Lookups    int // per ring
	Tokens     int // per node
	Successors int // 1 means no successor list
	Mode       ring.Mode
	Seed       uint64
}

// PathsResult is the JSON output of Paths.
type PathsResult struct {
	Nodes int    `json:"nodes"`
	Hops  Spread `json:"hops"`

	Known float64 `json:"-"` // mean number of other nodes that a node knows
}

// PathsRing is the result of one ring.
type PathsRing struct {
	Hops  Counts
	Known Counts // number of other nodes known to each node of a sample
}

// knownSample is the number of nodes in the sample for Known.
const knownSample = 500

// Validate returns an error for the first invalid parameter.
func (p Paths) Validate() error {
	if err := all(
		in("nodes", p.Nodes, 2, MaxSize), in("lookups", p.Lookups, 1, 1<<30),
		in("tokens", p.Tokens, 1, ring.MaxTokens), in("successors", p.Successors, 1, ring.MaxList),
	); err != nil {
		return err
	}
	return worldSize(p.Preset, p.Nodes, p.Tokens, p.Successors)
}

// worldSize returns an error for worlds that are too large or too small.
func worldSize(p Preset, nodes, tokens, successors int) error {
	switch all := nodes * tokens; {
	case all > MaxSize:
		return fmt.Errorf("--nodes %d with --tokens %d: %d tokens on the ring, want at most %d", nodes, tokens, all, MaxSize)
	case p == Quord && nodes > MaxBalanced:
		return fmt.Errorf("--nodes %d: with --preset quord, whose tokens are chosen for balance, want at most %d", nodes, MaxBalanced)
	case p == Quord && tokens < placement.MinTokens:
		return fmt.Errorf("--tokens %d: with --preset quord, whose tokens are chosen for balance, want %d or more", tokens, placement.MinTokens)
	case successors >= all && successors > 1:
		return fmt.Errorf("--successors %d: a ring of %d tokens has no lists that long", successors, all)
	}
	return nil
}

// MaxBalanced is the maximum number of nodes that choose their tokens one after the other, which takes quadratic time.
const MaxBalanced = 1024

// fig10 reports whether path lengths are counted as in figure 10.
func (p Paths) fig10() bool { return p.Preset == Paper && p.Successors == 1 }

// Counted describes the counting of path lengths in one line.
func (p Paths) Counted() string {
	if p.fig10() {
		return "nodes up to the first whose fingers name the owner, the asker included, the owner not"
	}
	return "nodes asked other than the asker, the owner included"
}

// Run measures one ring.
func (p Paths) Run(n int) (PathsRing, error) {
	var out PathsRing
	rng := random(p.Seed, n)
	at, err := p.Preset.places(p.Nodes, p.Tokens, rng)
	if err != nil {
		return out, err
	}
	w, standing := &world{}, len(at)
	c, err := w.settle(p.Preset.config(p.Successors), at, rng, nil)
	if err != nil {
		return out, err
	}
	var asked []int
	w.spied = func(_, to int, m *ring.Message) {
		if m.Kind == ring.Find || m.Kind == ring.Forward {
			asked = append(asked, to)
		}
	}
	for range p.Lookups {
		asker := rng.IntN(standing)
		target := randomID(rng)
		want := c.owner(target)
		asked = append(asked[:0], asker)
		if p.fig10() && want.Node == nodeID(asker) {
			if asker, err = w.stranger(asker, p.Preset.config(p.Successors)); err != nil {
				return out, err
			}
		}
		res, err := w.lookup(asker, target, p.Mode)
		if err != nil {
			return out, err
		}
		if res.Err != nil || res.Owner != want {
			return out, fmt.Errorf("the lookup of %v ended at %v (%w), the owner is %v", target.Short(), res.Owner, res.Err, want)
		}
		if p.fig10() {
			out.Hops.Add(w.traversed(at, asked, target, want))
		} else {
			out.Hops.Add(res.Hops)
		}
	}
	for range min(knownSample, standing) {
		out.Known.Add(len(w.rings[rng.IntN(standing)].Known()))
	}
	return out, nil
}

// traversed returns the number of asked nodes up to the first with the owner of target in its finger table. Each of
// these nodes holds one token, at[n][0].
func (w *world) traversed(at [][]ring.ID, asked []int, target ring.ID, owner ring.Token) int {
	space := ring.Space{Bits: ring.MaxBits}
	for i, n := range asked {
		id := at[n][0]
		e := max(bitLen(space.Distance(id, target))-1, 0)
		if target == id {
			e = space.Bits - 1 // the distance is the whole ring
		}
		finger, known := w.rings[n].Finger(id, e)
		if finger == owner || !known && owner.ID == id { // a finger that would be the node itself is not stored
			return i + 1
		}
	}
	return len(asked)
}

// bitLen returns the number of significant bits.
func bitLen(id ring.ID) int {
	for i, b := range id {
		if b != 0 {
			return 8*(len(id)-i-1) + bits.Len8(b)
		}
	}
	return 0
}

// stranger adds a node with the pointers of node n, which holds one token, but without any arc, and returns its number.
func (w *world) stranger(n int, cfg ring.Config) (int, error) {
	s := w.rings[n].State()
	at := len(w.rings)
	s.Node = nodeID(at)
	s.Tokens[0].Predecessor, s.Tokens[0].Confirmed = ring.Token{}, false
	r, err := ring.New(cfg, s.Node, []ring.ID{s.Tokens[0].ID}, uint64(at))
	if err != nil {
		return 0, err
	}
	if err := r.Restore(w.now, s); err != nil {
		return 0, err
	}
	w.put(at, r)
	return at, nil
}

// Result combines the results of several rings.
func (p Paths) Result(rings []PathsRing) PathsResult {
	var sum PathsRing
	for _, r := range rings {
		sum.Hops.Merge(r.Hops)
		sum.Known.Merge(r.Known)
	}
	return PathsResult{Nodes: p.Nodes, Hops: sum.Hops.Spread(), Known: sum.Known.Mean()}
}
