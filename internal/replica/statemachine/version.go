package statemachine

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A key that does not exist has a version too: the log position of the latest deletion near it, or of a deletion of all keys.
// So WATCH notices a key that was created and deleted meanwhile. Keys are near each other if they have the same slot and the
// same first 8 bits of their hash. A deletion of another such key makes a transaction fail for no reason, which is rare.

// noteDeletion records the deletion of the key with the stored key v.key.
func (v *writeView) noteDeletion() {
	b := record.AppendDeletion(make([]byte, 0, 16), v.key)
	stored := b[:len(b):len(b)]
	b = binary.BigEndian.AppendUint64(b, v.m.Index)
	b = binary.BigEndian.AppendUint32(b, codec.Checksum(b))
	v.m.Tx.Set(stored, b[len(stored):])
}

// Version implements command.View.
func (v *writeView) Version(key []byte) uint64 {
	r, found := v.stored(key)
	switch {
	case found && r.Expired(v.now):
		return math.MaxUint64 // it has changed since every WATCH, which sees no expired key
	case found:
		return max(r.Version, v.m.Swaps.at(v.selected))
	}
	stored := record.AppendDeletion(nil, v.key)
	b := v.m.Tx.Get(stored)
	if b == nil {
		return v.m.Removed
	}
	at, err := deletedAt(stored, b)
	if err != nil {
		v.m.Tx.fail(err)
	}
	return max(at, v.m.Removed)
}

// Version implements command.View.
func (v *readView) Version(key []byte) uint64 {
	lookedUp, missed, off := v.lookedUp, v.missed, v.touches.off
	v.touches.off = true
	r, found := v.Get(key)
	v.lookedUp, v.missed, v.touches.off = lookedUp, missed, off // no client has read the key
	if found {
		return max(r.Version, v.r.Swaps.at(v.selected))
	}
	if v.r.Sizes == nil { // the version of an absent key needs State.Removed
		v.fail(errNoSizes)
	}
	stored := record.AppendDeletion(nil, v.key)
	b, err := v.r.State.Get(stored)
	if errors.Is(err, kv.ErrNotFound) {
		return v.r.Removed
	}
	var at uint64
	if err == nil {
		at, err = deletedAt(stored, b)
	}
	if err != nil {
		v.fail(err)
	}
	return max(at, v.r.Removed)
}

// deletedAt decodes the value of a record.Deletion.
func deletedAt(stored, b []byte) (uint64, error) {
	value, err := kv.Unseal(stored, b)
	if err != nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, kv.ErrCorrupt
	}
	return binary.BigEndian.Uint64(value), nil
}
