package placement

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/ring"
)

const (
	// MinTokens is the minimum number of tokens of a node: the first node alone must form a ring with successor lists
	// of 16.
	MinTokens = 17
	// MaxTokens is the maximum number of tokens of a node of any weight, limited by package ring.
	MaxTokens = ring.MaxTokens
	// Candidates is the number of hashes that are tried for each token.
	Candidates = 16
	// MaxReplicas is the maximum number of replicas of a tablet.
	MaxReplicas = 7
	// MaxNodes and MaxRing are the maximum numbers of nodes and of tokens in a Map.
	MaxNodes, MaxRing = 1 << 12, 1 << 18
)

// domain separates the hashes of tokens from other hashes of a public key. It is part of a persistent format: a change
// would move every node of every cluster.
const domain = "quord token 1\x00"

// Point returns the position of a tablet on the ring: its first slot, which is its number, * 2^256 / slot.Count.
func Point(tablet uint32) (id ring.ID) {
	binary.BigEndian.PutUint16(id[:], uint16(tablet)<<slotShift)
	return id
}

// slotShift is the number of bits after the slot in the first two bytes of an identifier.
const slotShift = 2

// TokenOf returns the position of a node's token with the given index: SHA-256 over the domain, the public key and the
// index as four bytes, big-endian.
func TokenOf(pub ed25519.PublicKey, index uint32) ring.ID {
	b := make([]byte, 0, len(domain)+ed25519.PublicKeySize+4)
	b = append(b, domain...)
	b = append(b, pub...)
	b = binary.BigEndian.AppendUint32(b, index)
	return sha256.Sum256(b)
}

// Tokens returns the tokens of a node in the order of its indices.
func Tokens(pub ed25519.PublicKey, indices []uint32) []ring.Token {
	node := ident.NodeOf(pub)
	tokens := make([]ring.Token, len(indices))
	for i, index := range indices {
		tokens[i] = ring.Token{ID: TokenOf(pub, index), Node: node}
	}
	return tokens
}

// Count returns the number of tokens of a node with the given weight, if a node of weight 1 has perWeight tokens. It is
// proportional to the weight, but at least MinTokens. Errors name the invalid argument and its allowed range.
func Count(perWeight int, weight float64) (int, error) {
	if perWeight < MinTokens || perWeight > MaxTokens {
		return 0, fmt.Errorf("tokens %d: want %d to %d", perWeight, MinTokens, MaxTokens)
	}
	if !(weight > 0) || math.IsInf(weight, 0) {
		return 0, fmt.Errorf("weight %v: want a number above 0", weight)
	}
	n := math.Round(float64(perWeight) * weight)
	if n > MaxTokens {
		return 0, fmt.Errorf("weight %v: %.0f tokens at %d for a weight of 1, want at most %d", weight, n, perWeight, MaxTokens)
	}
	return max(int(n), MinTokens), nil
}

// ValidIndices returns an error unless each token index is one that Choose could pick: the k-th index, counted from 0,
// must be in [k*Candidates, (k+1)*Candidates). The indices therefore ascend without duplicates, and a node cannot
// search for a favourable position by trying more hashes.
func ValidIndices(indices []uint32) error {
	if len(indices) < 1 || len(indices) > MaxTokens {
		return fmt.Errorf("%d tokens: want 1 to %d", len(indices), MaxTokens)
	}
	for k, index := range indices {
		if low := uint32(k) * Candidates; index < low || index >= low+Candidates {
			return fmt.Errorf("token index %d at place %d: want %d to %d", index, k, low, low+Candidates-1)
		}
	}
	return nil
}

// points returns the number of tablets with their point in (a, b], clockwise; all tablets if a equals b.
func points(a, b ring.ID, slots *slot.Map) int {
	n := before(b, slots) - before(a, slots)
	if a.Compare(b) >= 0 {
		n += slots.Len()
	}
	return n
}

// before returns the index of the last tablet with its point at or before id.
func before(id ring.ID, slots *slot.Map) int {
	i, _ := slots.Index(slots.Tablet(binary.BigEndian.Uint16(id[:]) >> slotShift))
	return i
}

func checkReplicas(replicas int) error {
	if replicas < 1 || replicas > MaxReplicas {
		return fmt.Errorf("replicas %d: want 1 to %d", replicas, MaxReplicas)
	}
	return nil
}
