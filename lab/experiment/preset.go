package experiment

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/ring"
)

// Preset selects the configuration of the measured rings.
type Preset int

// The presets, described in the package comment.
const (
	Paper Preset = iota
	Quord
)

// String returns the name of the preset on the command line.
func (p Preset) String() string {
	if p == Quord {
		return "quord"
	}
	return "paper"
}

// QuordTokens, QuordTablets and QuordReplicas are the production defaults.
const (
	QuordTokens   = 64
	QuordTablets  = 1024
	QuordReplicas = 3
)

// MaxSize is the maximum number of tokens in a world, which limits its memory to about 5 GB.
const MaxSize = 1 << 21

// config returns the ring configuration of a preset with successor lists of r entries.
func (p Preset) config(r int) ring.Config {
	if p == Quord {
		cfg := ring.LAN()
		cfg.Successors, cfg.MaxSuccessors = r, min(4*r, ring.MaxList)
		return cfg
	}
	return ring.Config{
		Bits: ring.MaxBits, Successors: r, MaxSuccessors: r, DistinctNodes: 1, Proximity: 1,
		StabilizeEvery: time.Hour, Nudge: time.Hour, MergeEvery: time.Hour, DeadFor: time.Millisecond,
		QueryTimeout: 500 * time.Millisecond, Attempts: 3, SuspectTimeout: 500 * time.Millisecond, Settle: time.Minute,
		Backoff: 100 * time.Millisecond, HopTimeout: 500 * time.Millisecond, LookupTimeout: time.Minute,
		HopLimit: 255, MaxLookups: 1 << 16,
	}
}

// standing returns the number of Chord nodes on the ring and the number of tokens of each. In the Paper preset each
// token is a Chord node of its own, like the papers' virtual nodes.
func (p Preset) standing(nodes, tokens int) (rings, each int) {
	if p == Paper {
		return nodes * tokens, 1
	}
	return nodes, tokens
}

// places returns the tokens of all nodes. They are random in the Paper preset. In the Quord preset, the nodes choose
// balanced tokens one after the other, as in production.
func (p Preset) places(nodes, tokens int, rng *rand.Rand) ([][]ring.ID, error) {
	rings, each := p.standing(nodes, tokens)
	at := make([][]ring.ID, rings)
	if p == Paper {
		flat := make([]ring.ID, rings*each)
		for i := range flat {
			flat[i] = randomID(rng)
		}
		for n := range at {
			at[n] = flat[n*each : (n+1)*each : (n+1)*each]
		}
		return at, nil
	}
	var taken []ring.Token
	shape := placement.Shape{Slots: slot.Uniform(tabletsFor(nodes)), Replicas: QuordReplicas}
	for n := range at {
		pub := publicKey(rng)
		indices, err := placement.Choose(pub, each, taken, shape)
		if err != nil {
			return nil, fmt.Errorf("tokens of node %d: %w", n, err)
		}
		for _, t := range placement.Tokens(pub, indices) {
			at[n] = append(at[n], t.ID)
			taken = append(taken, ring.Token{ID: t.ID, Node: nodeID(n)})
		}
	}
	return at, nil
}

// tabletsFor returns a number of tablets that gives each node about 64, but at least the default.
func tabletsFor(nodes int) int {
	t := QuordTablets
	for t < 64*nodes && t < 16384 {
		t *= 2
	}
	return t
}

// publicKey returns random bytes in place of a public key, because only the hash matters here.
func publicKey(rng *rand.Rand) ed25519.PublicKey {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], rng.Uint64())
	sum := sha256.Sum256(b[:])
	return sum[:]
}

// in returns an error if value is outside its range.
func in(name string, value, low, high int) error {
	if value < low || value > high {
		return fmt.Errorf("--%s %d: want %d to %d", name, value, low, high)
	}
	return nil
}

// all returns the first error.
func all(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// targets returns the nodes of each tablet. Quord bounds the load of a node; the papers take the first nodes clockwise.
func (p Preset) targets(tokens []ring.Token, tablets int) ([][]ident.NodeID, error) {
	slots, out := slot.Uniform(tablets), make([][]ident.NodeID, tablets)
	if p == Quord {
		m, err := placement.NewMap(tokens, slots, QuordReplicas, nil)
		if err != nil {
			return nil, err
		}
		for i := range out {
			out[i] = m.Targets(slots.At(i).Tablet())
		}
		return out, nil
	}
	sorted := slices.Clone(tokens)
	placement.Sort(sorted)
	for i := range out {
		point := placement.Point(slots.At(i).Tablet())
		first, _ := slices.BinarySearchFunc(sorted, point, func(t ring.Token, id ring.ID) int { return t.ID.Compare(id) })
		for k := 0; k < len(sorted) && len(out[i]) < QuordReplicas; k++ {
			if node := sorted[(first+k)%len(sorted)].Node; !slices.Contains(out[i], node) {
				out[i] = append(out[i], node)
			}
		}
	}
	return out, nil
}
