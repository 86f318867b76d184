package store

import (
	"bytes"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// A short-lived key costs five changes, and a list of their keys would take more memory than the residents. So for keys that may be
// resident, a note holds only the lowest and the highest one with each first byte. No other group changes a key between them (kv.Derived),
// so the overlay can tell the changes.
//
// The overlay forgets a key that comes and goes between two checkpoints. If the journal has set that key, it needs the deletion too.
//
// Invariant: a note lists every change that is made while a start would replay a change of a key that may be resident.

// keyBounds holds the lowest and the highest changed key for each first byte.
type keyBounds []keyBound

type keyBound struct{ lowest, highest []byte }

// add widens the bounds to a key that is not empty.
func (bounds *keyBounds) add(key []byte) {
	for i := range *bounds {
		b := &(*bounds)[i]
		switch {
		case b.lowest[0] != key[0]:
			continue
		case bytes.Compare(key, b.lowest) < 0:
			b.lowest = append(b.lowest[:0], key...)
		case bytes.Compare(key, b.highest) > 0:
			b.highest = append(b.highest[:0], key...)
		}
		return
	}
	*bounds = append(*bounds, keyBound{bytes.Clone(key), bytes.Clone(key)})
}

// appendRanges appends a range for each first byte.
func (bounds keyBounds) appendRanges(dst []memkey.Range) []memkey.Range {
	for _, b := range bounds {
		dst = append(dst, memkey.Range{Lower: string(b.lowest), Upper: string(b.highest) + "\x00"})
	}
	return dst
}

// noteJournaled must be called for each record of the journal, with its number.
func (s *Store) noteJournaled(w *kv.Write, number uint64) {
	for i := range w.State {
		if op := &w.State[i]; op.Kind != kv.DeleteRange && s.residents.Covers(op.Key) {
			s.derived.lastResident = number
			return
		}
	}
}

// boundsSuffice reports whether a note need not list a key that is changed now.
func (s *Store) boundsSuffice(key []byte) bool {
	return s.derived.lastResident <= s.residents.Floor() && s.residents.Covers(key)
}

// appendChanges appends the changes in some ranges that Pebble does not have, apart from the deletions of ranges.
func (s *Store) appendChanges(ops []kv.Op, ranges []memkey.Range) []kv.Op {
	if len(ranges) == 0 {
		return ops
	}
	view := s.above.View(nil, nil, s.version.Load())
	defer view.Close()
	for _, r := range ranges {
		changes := view.Between(memkey.Ascending, memkey.Bytes(r.Lower), memkey.Bytes(r.Upper))
		for key, value, ok := changes.Next(); ok; key, value, ok = changes.Next() {
			ops = append(ops, changeTo(memkey.Bytes(key), value))
		}
	}
	return ops
}

// changeTo returns the change that gives a key a value, or deletes the key if the value is nil.
func changeTo(key, value []byte) kv.Op {
	if value == nil {
		return kv.Op{Kind: kv.Delete, Key: key}
	}
	return kv.Op{Kind: kv.Set, Key: key, Value: value}
}
