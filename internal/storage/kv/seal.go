package kv

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
)

// Seal returns value with a checksum over the stored key and the value appended.
func Seal(key, value []byte) []byte { return SealOwned(key, slices.Clip(value)) }

// SealOwned is like Seal, but may use the memory of value and the room after it.
func SealOwned(key, value []byte) []byte {
	return binary.BigEndian.AppendUint32(value, codec.KeyedChecksum(key, value))
}

// Unseal verifies and removes the checksum that Seal appended. The error wraps ErrCorrupt.
func Unseal(key, sealed []byte) ([]byte, error) {
	value, ok := codec.CutChecksum(key, sealed)
	if !ok {
		return nil, fmt.Errorf("the value of stored key %q: %w", key, ErrCorrupt)
	}
	return value, nil
}
