package statemachine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// draftStore shows a Source as the store of a tablet with all slots. It implements kv.Reader.
type draftStore struct {
	source Source
	layout *slot.Layout
	local  kv.Reader // for the libraries of functions, and the attempts
	// records holds the encoded records that were read, by their stored keys.
	records map[string][]byte
	// owners holds the keys of the large collections among them. That at index i has the number firstSourceNumber+i.
	owners []txn.Key
	// peeking is set while the values of records are not needed.
	peeking bool
	// prefix is that of the current scan of keys.
	prefix []byte
}

// firstSourceNumber is above the numbers of all collections that a batch creates.
const firstSourceNumber = 1 << 40

// splitElement returns the number of the collection in the stored key of an element, and the length of the key's prefix.
func splitElement(stored []byte) (number uint64, prefix int) {
	const fixed = 1 + 2 // area and slot
	if len(stored) <= fixed {
		return 0, 0
	}
	number, n := binary.Uvarint(stored[fixed:])
	return number, fixed + n
}

// owner returns the key that had a collection before the batch. ok is false if the batch has created the collection.
func (s *draftStore) owner(number uint64) (k txn.Key, ok bool) {
	if number < firstSourceNumber {
		return k, false
	}
	return s.owners[number-firstSourceNumber], true
}

// Get implements kv.Reader.
func (s *draftStore) Get(stored []byte) ([]byte, error) {
	switch area, _, _ := record.AreaOf(stored); {
	case area == record.Head:
		return s.record(stored)
	case area == record.Element:
		number, prefix := splitElement(stored)
		if k, ok := s.owner(number); ok {
			if value, ok := s.source.Element(k, string(stored[prefix:])); ok {
				return kv.Seal(stored, value), nil
			}
		}
	case stored[0] == prefixLibrary, bytes.Equal(stored, hintPrefix(0, storedAttempts)):
		return s.local.Get(stored)
	}
	return nil, kv.ErrNotFound
}

// keyOf returns the key in the stored key of a head.
func (s *draftStore) keyOf(stored []byte) txn.Key {
	_, db, _ := record.AreaOf(stored)
	at, _, name, _ := record.ParseKey(stored) // a view has made it
	if s.layout.Strands(uint8(db), name, at) {
		return txn.Key{Database: uint8(db), Name: string(name), Stranded: at + 1}
	}
	return txn.Key{Database: uint8(db), Name: string(name), New: s.layout.HasTwoPlaces(uint8(db), name) && at != s.layout.Slot(uint8(db), name)}
}

func (s *draftStore) record(stored []byte) ([]byte, error) {
	if b, ok := s.records[string(stored)]; ok {
		return b, nil
	}
	k := s.keyOf(stored)
	found, short := s.source.Record(k, !s.peeking)
	if found == nil {
		return nil, kv.ErrNotFound
	}
	if short {
		return found.Append(nil, stored), nil
	}
	r := *found
	if r.Elements.Number != 0 {
		r.Elements = record.Elements{Slot: record.SlotOf(stored), Number: firstSourceNumber + uint64(len(s.owners))}
		s.owners = append(s.owners, k)
	}
	b := r.Append(make([]byte, 0, r.Size()), stored)
	s.records[string(stored)] = b
	return b, nil
}

// Scan implements kv.Reader. The range lies within one collection, or one database.
func (s *draftStore) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	switch area, _, _ := record.AreaOf(lower); {
	case area == record.Head:
		return s.ScanKeys(lower, upper, func(stored []byte, value *kv.LazyValue) bool {
			if value.Bytes == nil {
				return fn(stored, s.unlisted(stored))
			}
			return fn(stored, value.Bytes)
		})
	case lower[0] == prefixLibrary:
		return s.local.Scan(lower, upper, fn)
	}
	s.elements(lower, upper, false, fn)
	return nil
}

// Descend implements kv.Reader. The range lies within one collection.
func (s *draftStore) Descend(lower, upper []byte, fn func(key, value []byte) bool) error {
	s.elements(lower, upper, true, fn)
	return nil
}

// within returns a range of stored keys without their prefix, which is that of lower.
func within(prefix int, lower, upper []byte) txn.Range {
	r := txn.Range{Lower: string(lower[prefix:])}
	if bytes.HasPrefix(upper, lower[:prefix]) {
		r.Upper = string(upper[prefix:])
	}
	return r
}

func (s *draftStore) elements(lower, upper []byte, descend bool, fn func(key, value []byte) bool) {
	if area, _, _ := record.AreaOf(lower); area != record.Element || bytes.Compare(lower, upper) >= 0 {
		return
	}
	number, prefix := splitElement(lower)
	k, ok := s.owner(number)
	if !ok {
		return
	}
	stored := bytes.Clone(lower[:prefix])
	s.source.Scan(k, within(prefix, lower, upper), descend, func(name string, value []byte) bool {
		stored = append(stored[:prefix], name...)
		return fn(stored, kv.Seal(stored, value))
	})
}

// ScanKeys implements kv.KeyScanner. The range lies within one database. The records lack their values.
func (s *draftStore) ScanKeys(lower, upper []byte, fn func(key []byte, value *kv.LazyValue) bool) (err error) {
	if bytes.Compare(lower, upper) >= 0 {
		return nil
	}
	_, db, _ := record.AreaOf(lower)
	stored := []byte{lower[0]}
	lazy := kv.LazyValue{Load: func() ([]byte, error) { return s.unlisted(stored), nil }}
	s.source.List(uint8(db), s.prefix, within(1, lower, upper), func(name string, value []byte) bool {
		stored = append(stored[:1], name...)
		lazy.Len, lazy.Bytes = longRecord, nil
		if len(value) > 0 {
			var r record.Record
			if r, err = record.Decode(nil, value); err != nil {
				return false
			}
			lazy.Bytes = r.Append(nil, stored)
			lazy.Len = len(lazy.Bytes)
		}
		return fn(stored, &lazy)
	})
	return err
}

// unlisted returns a record that a listing has left out, without its value. That of a key that the Source lacks has expired.
func (s *draftStore) unlisted(stored []byte) []byte {
	k, r := s.keyOf(stored), record.Record{Kind: record.String, ExpireAt: 1}
	s.source.Use(k)
	if found, _ := s.source.Record(k, false); found != nil {
		r = *found
	}
	r.Value, r.Elements = nil, record.Elements{}
	return r.Append(nil, stored)
}

// readScript returns a script from the store of a tablet, like command.View.Script.
func (d *Data) readScript(store kv.Reader, digest script.Digest) (s Script, err error) {
	k := d.scriptKey(digest)
	b, err := store.Get(k)
	if errors.Is(err, kv.ErrNotFound) {
		return s, nil
	}
	if err == nil {
		b, err = kv.Unseal(k, b)
	}
	if err != nil {
		return s, fmt.Errorf("read a script: %w", err)
	}
	return Script{b[1:], scriptClass(b[0]) != scriptUsedOnce}, nil
}
