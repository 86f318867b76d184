// Package ident defines the persistent identifiers of nodes and clusters, which outlive processes and addresses.
//
// A node identifier is derived from the Ed25519 public key in the node's data directory. It therefore cannot be chosen,
// and stays the same if the node's address changes. A cluster identifier is drawn at random when the cluster is
// created. Both are comparable values and printed in hexadecimal. The package is pure and holds no state.
package ident

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
)

// Size is the length of an identifier in bytes.
const Size = 16

// NodeID identifies a node: the first 16 bytes of SHA-256 over its Ed25519 public key. The zero value means no node.
type NodeID [Size]byte

// ClusterID identifies a cluster: 16 random bytes. The zero value means no cluster.
type ClusterID [Size]byte

// NodeOf returns the identifier of the node with the given public key.
func NodeOf(key ed25519.PublicKey) NodeID {
	sum := sha256.Sum256(key)
	return NodeID(sum[:Size])
}

// ParseNode parses the output of NodeID.String.
func ParseNode(s string) (NodeID, error) {
	var id NodeID
	err := parse(id[:], s, "node")
	return id, err
}

// ParseCluster parses the output of ClusterID.String.
func ParseCluster(s string) (ClusterID, error) {
	var id ClusterID
	err := parse(id[:], s, "cluster")
	return id, err
}

func parse(into []byte, s, what string) error {
	b, err := hex.DecodeString(s)
	if err != nil || len(b) != Size {
		return fmt.Errorf("%s id %q: want %d hexadecimal digits", what, s, 2*Size)
	}
	copy(into, b)
	return nil
}

// String returns the 32 hexadecimal digits of the identifier.
func (id NodeID) String() string { return hex.EncodeToString(id[:]) }

// Short returns the first 8 hexadecimal digits, for logs.
func (id NodeID) Short() string { return hex.EncodeToString(id[:4]) }

// IsZero reports whether id is the zero value.
func (id NodeID) IsZero() bool { return id == NodeID{} }

// Compare orders identifiers as byte strings.
func (id NodeID) Compare(other NodeID) int { return bytes.Compare(id[:], other[:]) }

// MarshalText returns the output of String.
func (id NodeID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText parses the output of MarshalText.
func (id *NodeID) UnmarshalText(b []byte) (err error) { *id, err = ParseNode(string(b)); return err }

// String returns the 32 hexadecimal digits of the identifier.
func (id ClusterID) String() string { return hex.EncodeToString(id[:]) }

// IsZero reports whether id is the zero value.
func (id ClusterID) IsZero() bool { return id == ClusterID{} }

// MarshalText returns the output of String.
func (id ClusterID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText parses the output of MarshalText.
func (id *ClusterID) UnmarshalText(b []byte) (err error) {
	*id, err = ParseCluster(string(b))
	return err
}
