package main

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/quorddb/quord/examples/internal/app"
)

// ledger is the prefix of the roots. Quord keeps all versions of its keys, and takes only signed ones.
const ledger = "root:"

// The offsets of two fields in a leaf of a ledger. Quord's package ledger describes the format.
const previousAt, signatureAt = 81, 145

func rootKey(publisher []byte) string { return fmt.Sprintf("%s%x", ledger, publisher) }

// signed returns the bytes that a writer signs for a version of a key.
func signed(ledgerID string, previous []byte, key, value string) []byte {
	hash := sha256.Sum256([]byte(value))
	return slices.Concat([]byte("quord ledger version\x00"), []byte(ledgerID), previous, hash[:], []byte(key))
}

// version is a publisher's entry in the ledger. Before the first one, root and leafHash are zero.
type version struct {
	ledgerID, root string
	leafHash       [32]byte
}

// latest returns a publisher's latest version, after checking its signature.
func (s store) latest(ctx context.Context, publisher ed25519.PublicKey) (v version, err error) {
	var reply []string
	key := rootKey(publisher)
	err = app.Retry(ctx, func() error {
		reply, err = s.db.Do(ctx, "QUORD.HISTORY", key, "COUNT", 1, "WITHVALUES").StringSlice()
		return err
	})
	switch {
	case err != nil:
		return v, err
	case len(reply) == 1:
		return version{ledgerID: reply[0]}, nil
	case len(reply) == 3 && len(reply[1]) >= signatureAt+ed25519.SignatureSize:
		id, leaf, root := reply[0], []byte(reply[1]), reply[2]
		if ed25519.Verify(publisher, signed(id, leaf[previousAt:][:32], key, root), leaf[signatureAt:][:ed25519.SignatureSize]) {
			return version{id, root, sha256.Sum256(append([]byte{0}, leaf...))}, nil
		}
	}
	return v, errors.New("the root does not have the publisher's signature")
}

// signRoot appends a version. Its signature covers the previous one, so repeating the command changes nothing.
func (s store) signRoot(ctx context.Context, private ed25519.PrivateKey, root string) error {
	do := func(args ...any) error { return app.Retry(ctx, func() error { return s.db.Do(ctx, args...).Err() }) }
	if err := do("QUORD.LEDGER", "ADD", ledger); err != nil {
		return err
	}
	public := []byte(private[ed25519.SeedSize:])
	v, err := s.latest(ctx, public)
	if err == nil && v.root == "" { // only once, so that a revoked publisher stays revoked
		err = do("QUORD.WRITER", ledger, "ALLOW", public)
	}
	if err != nil {
		return err
	}
	key, previous := rootKey(public), v.leafHash[:]
	return do("QUORD.APPEND", key, root, public, previous, ed25519.Sign(private, signed(v.ledgerID, previous, key, root)))
}

// loadKey reads a private key like those of `quord ledger keygen`. It creates the file if that is missing.
func loadKey(name string) (ed25519.PrivateKey, error) {
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		_, key, _ := ed25519.GenerateKey(nil)      // the system's random source never fails
		der, _ := x509.MarshalPKCS8PrivateKey(key) // it knows Ed25519
		return key, os.WriteFile(name, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600)
	}
	if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(text); block != nil {
		parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes) // nil after an error
		if key, ok := parsed.(ed25519.PrivateKey); ok {
			return key, nil
		}
	}
	return nil, fmt.Errorf("%s has no private Ed25519 key in PEM", name)
}
