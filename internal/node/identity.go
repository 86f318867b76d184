package node

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorddb/quord/internal/base/durable"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

const (
	keyFile  = "node.key"
	storeDir = "store"
	pemType  = "PRIVATE KEY"
)

// loadKey reads the node's key. It returns nil if there is none; fresh reports that there is no store either. The store
// is always created before the key, so a key without a store means that the node has lost all its data.
func loadKey(dir string) (key ed25519.PrivateKey, fresh bool, err error) {
	path := filepath.Join(dir, keyFile)
	_, missing := os.Stat(filepath.Join(dir, storeDir, store.FormatFile))
	b, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, missing != nil, nil
	case err != nil:
		return nil, false, fmt.Errorf("read the node's key: %w", err)
	}
	if key, err = parseKey(b); err != nil {
		return nil, false, fmt.Errorf("%s is no key: %w: put the right one back, or give a new directory to join as a new node", path, err)
	}
	if errors.Is(missing, fs.ErrNotExist) {
		return nil, false, fmt.Errorf("%s holds %s but no store: the data of the node is missing; put the directory %s back, or give a new one to join as a new node", dir, keyFile, storeDir)
	}
	return key, false, nil
}

func parseKey(b []byte) (ed25519.PrivateKey, error) {
	block, _ := pem.Decode(b)
	if block == nil || block.Type != pemType {
		return nil, fmt.Errorf("want a PEM block %q", pemType)
	}
	parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, err
	}
	key, ok := parsed.(ed25519.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("it holds a %T, want an Ed25519 private key", parsed)
	}
	return key, nil
}

// firstKey creates the key of a new node. A store without a key is valid if it was never used: an earlier start was
// interrupted, or the disk was full, before it created the key.
func firstKey(dir string, s kv.Store) (ed25519.PrivateKey, error) {
	_, err := s.Get(bootKey)
	if err == nil {
		return nil, fmt.Errorf("%s holds a store but no %s: the node's identity is lost; put that file back, or give a new directory to join as a new node", dir, keyFile)
	}
	if !errors.Is(err, kv.ErrNotFound) {
		return nil, fmt.Errorf("read the boot counter: %w", err)
	}
	return makeKey(dir)
}

// makeKey creates the node's key and writes it durably.
func makeKey(dir string) (ed25519.PrivateKey, error) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make the node's key: %w", err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("make the node's key: %w", err)
	}
	if err := durable.WriteFile(filepath.Join(dir, keyFile), pem.EncodeToMemory(&pem.Block{Type: pemType, Bytes: der})); err != nil {
		return nil, fmt.Errorf("write the node's key: %w", err)
	}
	return key, nil
}

// A start needs the stored keys with the prefixes from firstVital to lastVital: the heads of the replicas (m), the node's own keys (n), the
// registry of the system group (r), and the removed replicas (t). The scripts (p) lie between them.
const firstVital, lastVital = "m", "t"

var bootKey = []byte("nboot") // number of starts of the node (8 bytes, big endian)

// nextBoot increments the boot counter durably and returns the number of this process: the counter, followed by
// membership.BootBits random bits. A copy of the directory has the same counter but gets different random bits, so other
// nodes can distinguish the two processes.
func nextBoot(s kv.Store) (uint64, error) {
	boot, err := readBoot(s)
	if err != nil {
		return 0, err
	}
	boot++
	w := &kv.Write{State: []kv.Op{{Kind: kv.Set, Key: bootKey, Value: binary.BigEndian.AppendUint64(nil, boot)}}}
	if err := commit(s, w); err != nil {
		return 0, fmt.Errorf("write the boot counter: %w", err)
	}
	var drawn [8]byte
	rand.Read(drawn[:]) //nolint:errcheck // never fails
	return boot<<membership.BootBits | binary.LittleEndian.Uint64(drawn[:])&(1<<membership.BootBits-1), nil
}

// readBoot returns the number of starts of the node.
func readBoot(s kv.Store) (uint64, error) {
	b, err := s.Get(bootKey)
	switch {
	case errors.Is(err, kv.ErrNotFound):
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("read the boot counter: %w", err)
	case len(b) != 8:
		return 0, fmt.Errorf("the boot counter: %w", kv.ErrCorrupt)
	}
	return binary.BigEndian.Uint64(b), nil
}

func commit(s kv.Store, w *kv.Write) error {
	pending, err := s.Apply(w, true)
	if err != nil {
		return err
	}
	return pending.Wait()
}
