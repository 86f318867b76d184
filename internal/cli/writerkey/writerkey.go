// Package writerkey reads and writes the files with the keys of a ledger's writer. They hold Ed25519 keys in PEM, like those of OpenSSL.
package writerkey

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/quorddb/quord/internal/base/durable"
	"github.com/quorddb/quord/internal/base/textfile"
)

const (
	privateBlock = "PRIVATE KEY"
	publicBlock  = "PUBLIC KEY"
	// maxFile bounds the bytes that are read of a file.
	maxFile = 64 << 10
)

// Generate writes a new key to name.key and name.pub. It overwrites neither.
func Generate(name string) (ed25519.PublicKey, error) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	shown, err2 := x509.MarshalPKIXPublicKey(public)
	if err := errors.Join(err, err2); err != nil {
		return nil, err
	}
	if err := create(name+".key", 0o600, privateBlock, secret); err != nil {
		return nil, err
	}
	if err := create(name+".pub", 0o644, publicBlock, shown); err != nil {
		return nil, errors.Join(err, os.Remove(name+".key"))
	}
	return public, nil
}

func create(name string, mode os.FileMode, block string, content []byte) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if err := errors.Join(pem.Encode(f, &pem.Block{Type: block, Bytes: content}), f.Sync(), f.Close(), durable.Sync(filepath.Dir(name))); err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}

// Private reads a private key.
func Private(name string) (ed25519.PrivateKey, error) {
	return read[ed25519.PrivateKey](name, privateBlock, x509.ParsePKCS8PrivateKey)
}

// Public reads a public key. name may also be the key itself, in hexadecimal digits.
func Public(name string) (ed25519.PublicKey, error) {
	if key, err := hex.DecodeString(name); err == nil && len(key) == ed25519.PublicKeySize {
		return key, nil
	}
	return read[ed25519.PublicKey](name, publicBlock, x509.ParsePKIXPublicKey)
}

func read[K ed25519.PrivateKey | ed25519.PublicKey](name, want string, parse func([]byte) (any, error)) (K, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFile))
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(textfile.Decode(text))
	if block == nil || block.Type != want {
		return nil, fmt.Errorf("%s has no block %q in PEM: `quord ledger keygen` makes the files of a writer", name, want)
	}
	parsed, err := parse(block.Bytes)
	key, ok := parsed.(K)
	if err != nil || !ok {
		return nil, fmt.Errorf("%s has no Ed25519 key", name)
	}
	return key, nil
}
