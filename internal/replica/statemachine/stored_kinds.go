package statemachine

import (
	"fmt"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/residence"
)

// storedKinds declares every kind of state that a tablet has in the store, by the first byte of its keys; for an area of
// record, by that of database 0.
var storedKinds = map[byte]storedKind{
	byte(record.Head):     {bySlot, func(key, value []byte) error { _, err := record.Decode(key, value); return err }},
	byte(record.Element):  {bySlot, func(key, value []byte) error { _, err := kv.Unseal(key, value); return err }},
	byte(record.Expiry):   {bySlot, checkEmpty},
	byte(record.Deletion): {bySlot, func(key, value []byte) error { _, err := kv.Unseal(key, value); return err }},
	byte(record.Stray):    {bySlot, checkEmpty},
	prefixScript:          {bySlot, func(key, value []byte) error { _, err := kv.Unseal(key, value); return err }},
	prefixLibrary:         {copied, func(key, value []byte) error { _, err := kv.Unseal(key, value); return err }},
	prefixBatch:           {bySlot, func(key, value []byte) error { _, err := kv.Unseal(key, value); return err }},
	prefixLedger:          {bySlot, func(key, value []byte) error { _, err := kv.Unseal(key, value); return err }},
	prefixStamp:           {bySlot, func(key, value []byte) error { _, err := kv.Unseal(key, value); return err }},
	backlog.Prefix:        {bySlot, func(key, value []byte) error { _, err := kv.Unseal(key, value); return err }},
	prefixHints:           {copied, func(key, value []byte) error { _, err := kv.Unseal(key, value); return err }},
	prefixResult:          {copied, func(key, value []byte) error { _, err := kv.Unseal(key, value); return err }},
}

// Residence returns how a store best keeps the stored keys with a first byte in memory.
func Residence(first byte) residence.Kind {
	switch record.Area(first &^ (record.Databases - 1)) {
	case record.Head:
		return residence.Kept
	case record.Deletion:
		return residence.Passing
	case record.Expiry:
		return residence.Timed
	}
	return residence.None
}

// kindOf returns the kind of a stored key.
func kindOf(key []byte) (storedKind, bool) {
	first := key[0]
	a, _, ok := record.AreaOf(key)
	if ok {
		first = byte(a)
	}
	k, ok := storedKinds[first]
	return k, ok
}

type storedKind struct {
	division division
	check    func(key, value []byte) error // verifies the checksum, with which every value ends that is not empty
}

func checkEmpty(key, value []byte) error {
	if len(value) > 0 {
		return fmt.Errorf("%w: stored key %q has a value", kv.ErrCorrupt, key)
	}
	return nil
}

// division is the way in which a split divides a kind of state.
type division uint8

const (
	// bySlot: the slot follows the first byte of the key (2 bytes, big endian), so each half has its keys already.
	bySlot division = iota + 1
	// copied: the tablet or its first slot is part of the key, and a split copies the value for the new tablet (Applier.Split).
	copied
)
