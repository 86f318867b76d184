package registry

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/storage/kv"
)

// Store keys of a registry. Both values are sealed (kv.Seal). A voter of the system group has both, so that it still
// starts if one is damaged.
var (
	GroupKey = []byte("r")         // the state of the system group's replica
	CopyKey  = []byte("nregistry") // the newest registry that the node has seen
)

// Stored returns the change of a store that saves the encoded registry under one of the two keys.
func Stored(key, encoded []byte) kv.Op {
	return kv.Op{Kind: kv.Set, Key: key, Value: kv.Seal(key, encoded)}
}

// Read returns the registry that is stored under a key, or nil if there is none.
func Read(r kv.Reader, key []byte) (*Registry, error) {
	b, err := r.Get(key)
	if errors.Is(err, kv.ErrNotFound) {
		return nil, nil //nolint:nilnil // a store without a registry is no error
	}
	if err == nil {
		b, err = kv.Unseal(key, b)
	}
	var reg *Registry
	if err == nil {
		reg, err = Decode(b)
	}
	if err != nil {
		return nil, fmt.Errorf("read the registry: %w", err)
	}
	return reg, nil
}

// Load returns the newest readable registry in the store, or nil if the store holds none. If all copies are damaged, it
// returns an error instead of nil: a node that forgot its cluster could create another one.
func Load(r kv.Reader) (*Registry, error) {
	own, err := Read(r, GroupKey)
	if err != nil && !errors.Is(err, kv.ErrCorrupt) {
		return nil, err
	}
	seen, seenErr := Read(r, CopyKey)
	if seenErr != nil && !errors.Is(seenErr, kv.ErrCorrupt) {
		return nil, seenErr
	}
	if err = errors.Join(err, seenErr); err != nil && own == nil && seen == nil {
		return nil, fmt.Errorf("this node no longer knows its cluster: %w", err)
	}
	if own == nil || seen != nil && seen.Revision() > own.Revision() {
		return seen, nil
	}
	return own, nil
}
