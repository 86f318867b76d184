package ledger

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/mod/sumdb/tlog"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/base/textfile"
)

// receiptFormat is the format of the receipts that this version issues.
const receiptFormat = 1

// Receipt proves that a cluster has accepted a version. Its encoding is JSON, with bytes in base64. It has no field that the signatures do not
// cover, so it cannot say anything false.
type Receipt struct {
	Format int           `json:"format"`
	Ledger slot.LedgerID `json:"ledger"`
	// Size is the number of leaves under Root.
	Size int64 `json:"size"`
	Root Hash  `json:"root"`
	// Version is the version, and Writer the leaf that has allowed its writer.
	Version    Included    `json:"version"`
	Writer     Included    `json:"writer"`
	Since      *Since      `json:"since,omitempty"`
	Signatures []Signature `json:"signatures"`
}

// Included is an encoded leaf with its path to the root.
type Included struct {
	Leaf []byte `json:"leaf"`
	Path []Hash `json:"path"`
}

// Since proves that the tree continues an earlier one of some size.
type Since struct {
	Size int64  `json:"size"`
	Path []Hash `json:"path"`
}

// Signature is that of a replica, with the public key of its node.
type Signature struct {
	Key       []byte `json:"key"`
	Signature []byte `json:"signature"`
}

// SignedRoot returns the bytes that a replica signs for a ledger's root.
func SignedRoot(id slot.LedgerID, size int64, root Hash) []byte {
	return slices.Concat([]byte("quord ledger root\x00"), id[:], appendNumber(nil, size), root[:])
}

// Signer returns the node that has signed the root of a receipt. ok is false if the signature is wrong.
func (r *Receipt) Signer(s Signature) (node ident.NodeID, ok bool) {
	if len(s.Key) != ed25519.PublicKeySize || !ed25519.Verify(s.Key, SignedRoot(r.Ledger, r.Size, r.Root), s.Signature) {
		return node, false
	}
	return ident.NodeOf(s.Key), true
}

// MaxReceipt bounds the size of an encoded receipt in bytes. The key is its only long part.
const MaxReceipt = 1 << 20

// MaxKey bounds the length of a key in a ledger.
const MaxKey = 64 << 10

// ParseReceipt decodes a receipt, and checks nothing else.
func ParseReceipt(b []byte) (*Receipt, error) {
	if len(b) > MaxReceipt {
		return nil, fmt.Errorf("no receipt: it has more than %d bytes", MaxReceipt)
	}
	b = textfile.Decode(b)
	var head struct{ Format int }
	if json.Unmarshal(b, &head) == nil && head.Format > receiptFormat {
		return nil, fmt.Errorf("the receipt has format %d, which needs a newer version of Quord", head.Format)
	}
	r, d := new(Receipt), json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(r); err != nil {
		return nil, fmt.Errorf("no receipt: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) || r.Format != receiptFormat {
		return nil, errors.New("no receipt: want one JSON object with the field format")
	}
	return r, nil
}

// Proven is the leaf of a verified receipt, with its signers.
type Proven struct {
	*Leaf
	// Signers are the trusted nodes that have signed.
	Signers []ident.NodeID
}

// Verify checks a receipt, except for the value: the caller compares its SHA-256 with that of the leaf.
func (r *Receipt) Verify(t *Trust) (*Proven, error) {
	prefix, trusted := t.Ledgers[r.Ledger]
	if !trusted {
		return nil, fmt.Errorf("the cluster's file does not have the ledger %s", r.Ledger)
	}
	signers, err := r.signers(t)
	if err != nil {
		return nil, err
	}
	version, err := r.included(&r.Version, Version)
	if err != nil {
		return nil, fmt.Errorf("the version: %w", err)
	}
	allow, err := r.included(&r.Writer, Allow)
	switch {
	case err != nil:
		return nil, fmt.Errorf("the writer: %w", err)
	case allow.Writer != version.Writer || allow.Number != version.AllowedBy || allow.Number >= version.Number:
		return nil, errors.New("the receipt does not show that the writer was allowed")
	case !version.SignatureHolds():
		return nil, errors.New("the writer has not signed this version")
	case !bytes.HasPrefix(version.Key, []byte(prefix)):
		return nil, fmt.Errorf("the key does not begin with the ledger's prefix %q", prefix)
	}
	return &Proven{version, signers}, nil
}

// signers returns the trusted nodes that have signed the root, if they are enough.
func (r *Receipt) signers(t *Trust) (nodes []ident.NodeID, err error) {
	for i, s := range r.Signatures {
		node, ok := r.Signer(s)
		if !ok {
			return nil, fmt.Errorf("signature %d is not that of its node for this root", i+1)
		}
		if t.Nodes[node] && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	if len(nodes) < t.Signatures {
		return nil, fmt.Errorf("%d nodes of the cluster's file have signed, and it wants %d; `quord receipt` issues a new receipt", len(nodes), t.Signatures)
	}
	return nodes, nil
}

// included returns a leaf of a kind, if it is in the tree.
func (r *Receipt) included(in *Included, kind Kind) (*Leaf, error) {
	l, err := DecodeLeaf(in.Leaf)
	if err != nil {
		return nil, err
	}
	if l.Kind != kind || l.Ledger != r.Ledger || r.Size > maxLeaves || tlog.CheckRecord(in.Path, r.Size, r.Root, l.Number, l.Hash()) != nil {
		return nil, errors.New("its leaf is not in the signed tree")
	}
	return l, nil
}

// maxLeaves is the size of a tree up to which package tlog can calculate.
const maxLeaves = 1 << 61

// Continues returns an error unless the tree of a receipt has all leaves of an older one. Both must be verified.
func (r *Receipt) Continues(older *Receipt) error {
	switch {
	case r.Ledger != older.Ledger:
		return errors.New("the receipts are for different ledgers")
	case r.Size < older.Size:
		return fmt.Errorf("the ledger has %d leaves, and had %d in the older receipt: leaves were lost, or the receipts are exchanged", r.Size, older.Size)
	case r.Size == older.Size && r.Root == older.Root:
		return nil
	case r.Size > older.Size && (r.Since == nil || r.Since.Size != older.Size):
		return errors.New("the receipt has no proof for the older one: issue it with `quord receipt --against`")
	case r.Size == older.Size || tlog.CheckTree(r.Since.Path, r.Size, r.Root, older.Size, older.Root) != nil:
		return errors.New("the ledger does not continue that of the older receipt: leaves were lost or replaced")
	}
	return nil
}
