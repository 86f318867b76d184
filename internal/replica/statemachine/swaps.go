package statemachine

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/record"
)

// Swaps holds, for each database of clients, the log index of the latest SWAPDB that has exchanged it, or with format.ExactWatches
// of a later flush. It is a lower bound for the versions of its keys, also of absent ones. Otherwise WATCH would miss the exchange of two
// keys that one entry has written. Swaps is immutable, and nil means that there was none.
type Swaps [record.Databases]uint64

// at returns the log index of the latest exchange of a database, or 0.
func (s *Swaps) at(database uint8) uint64 {
	if s == nil {
		return 0
	}
	return s[database]
}

// latest returns the highest index of all databases.
func (s *Swaps) latest() uint64 {
	if s == nil {
		return 0
	}
	return slices.Max(s[:])
}

// with returns the Swaps after an exchange of two databases.
func (s *Swaps) with(a, b uint8, index uint64) *Swaps {
	next := new(Swaps)
	if s != nil {
		*next = *s
	}
	next[a], next[b] = index, index
	return next
}

// append appends the encoded Swaps: a set of databases as in Counts, and the index for each of them (uvarint).
func (s *Swaps) append(dst []byte) []byte {
	set := uint64(0)
	for db := range uint8(record.Databases) {
		if s.at(db) != 0 {
			set |= 1 << db
		}
	}
	dst = binary.AppendUvarint(dst, set)
	for db := range uint8(record.Databases) {
		if s.at(db) != 0 {
			dst = binary.AppendUvarint(dst, s[db])
		}
	}
	return dst
}

func decodeSwaps(r *codec.Reader) *Swaps {
	set := r.Uvarint()
	if set >= 1<<record.Databases {
		r.Fail()
	}
	if set == 0 {
		return nil
	}
	s := new(Swaps)
	for db := range s {
		if set&(1<<db) != 0 {
			s[db] = r.Uvarint()
		}
	}
	return s
}

// swappedDatabases has bit i set if database i was exchanged at least once, or at least twice.
type swappedDatabases struct{ once, twice uint16 }

func (s *swappedDatabases) add(a, b uint8) {
	both := uint16(1)<<a | 1<<b
	s.once, s.twice = s.once|both, s.twice|s.once&both
}
