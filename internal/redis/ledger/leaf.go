package ledger

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
)

// Hash is a SHA-256. JSON has it in base64.
type Hash = tlog.Hash

// Kind is the kind of a leaf. The numbers are stored.
type Kind uint8

// The kinds of leaves.
const (
	Version Kind = iota + 1
	Allow
	Revoke
)

// Writer is the public key of a writer.
type Writer [ed25519.PublicKeySize]byte

// Leaf is one entry of a ledger.
type Leaf struct {
	Kind   Kind
	Ledger slot.LedgerID
	Number int64
	// Time is the tablet time in milliseconds since 1970.
	Time   int64
	Writer Writer

	// The other fields are those of a Version. AllowedBy is the number of the leaf that has allowed the writer.
	AllowedBy int64
	// Before is the number of the key's previous leaf, and Previous its hash. Both are zero for the first version: leaf 0 is always an Allow.
	Before    int64
	Previous  Hash
	Value     Hash
	Signature [ed25519.SignatureSize]byte
	Key       []byte
}

// ErrLeaf is returned for bytes that are no leaf.
var ErrLeaf = errors.New("the leaf is damaged")

// Encode returns the encoded leaf.
func (l *Leaf) Encode() []byte {
	b := appendNumber(appendNumber(append([]byte{byte(l.Kind)}, l.Ledger[:]...), l.Number), l.Time)
	if b = append(b, l.Writer[:]...); l.Kind != Version {
		return b
	}
	return slices.Concat(appendNumber(appendNumber(b, l.AllowedBy), l.Before), l.Previous[:], l.Value[:], l.Signature[:], l.Key)
}

func appendNumber(dst []byte, n int64) []byte { return binary.BigEndian.AppendUint64(dst, uint64(n)) }

// DecodeLeaf decodes the output of Encode, which it aliases.
func DecodeLeaf(b []byte) (*Leaf, error) {
	r := codec.NewReader(b)
	l := &Leaf{Kind: Kind(r.Byte())}
	r.Fill(l.Ledger[:])
	l.Number, l.Time = int64(r.Uint64()), int64(r.Uint64())
	r.Fill(l.Writer[:])
	if l.Kind == Version {
		l.AllowedBy, l.Before = int64(r.Uint64()), int64(r.Uint64())
		r.Fill(l.Previous[:])
		r.Fill(l.Value[:])
		r.Fill(l.Signature[:])
		l.Key = r.Bytes(uint64(len(r.Rest())))
	}
	if !r.Done() || l.Kind < Version || l.Kind > Revoke || min(l.Number, l.AllowedBy, l.Before) < 0 {
		return nil, ErrLeaf
	}
	return l, nil
}

// Hash returns the hash of the leaf in the tree.
func (l *Leaf) Hash() Hash { return tlog.RecordHash(l.Encode()) }

// signed returns what the writer of a version signs.
func (l *Leaf) signed() []byte {
	return slices.Concat([]byte("quord ledger version\x00"), l.Ledger[:], l.Previous[:], l.Value[:], l.Key)
}

// SignatureHolds reports whether the writer of a version has signed it.
func (l *Leaf) SignatureHolds() bool { return ed25519.Verify(l.Writer[:], l.signed(), l.Signature[:]) }

// Sign returns the signature for a version. previous is the hash of the key's latest leaf, or zero.
func Sign(writer ed25519.PrivateKey, id slot.LedgerID, key, value []byte, previous Hash) []byte {
	l := Leaf{Ledger: id, Previous: previous, Value: sha256.Sum256(value), Key: key}
	return ed25519.Sign(writer, l.signed())
}
