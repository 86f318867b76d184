package statemachine

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/zeebo/xxh3"
)

// ReadSet holds the keys on which the replies to reads depend.
type ReadSet struct {
	all  bool
	keys []uint64 // hashes, sorted
}

// NewReadSet returns the keys that commands read. If these are not known beforehand, the set has all keys.
func NewReadSet(commands []request.Command) (s ReadSet) {
	for _, c := range commands {
		if c.Spec == nil || c.UsesOtherKeys() {
			return ReadSet{all: true}
		}
		c.EachKey(func(_ uint8, key []byte) bool {
			s.keys = append(s.keys, xxh3.Hash(key))
			return true
		})
	}
	slices.Sort(s.keys)
	return s
}

// MayChange reports whether an encoded entry may change the replies. A mistake is possible in one direction only: keys may count as
// changed though they are not.
func (s *ReadSet) MayChange(entry []byte, buffer *CommandBuffer) bool {
	if len(entry) == 0 {
		return false // a new leader begins its term with such an entry
	}
	e, err := DecodeEntry(entry, buffer)
	if err != nil {
		return true
	}
	defer buffer.Clear()
	switch e.Kind {
	case CountSplit, CrossSlot, MoveElements, Cut:
		return false
	case Expiry, Eviction:
		for _, list := range e.Commands {
			if slices.ContainsFunc(list.Args, s.has) {
				return true
			}
		}
		return false
	case Write:
		for _, c := range e.Commands {
			if c.Spec == nil || c.UsesOtherKeys() || !c.EachKey(func(_ uint8, key []byte) bool { return !s.has(key) }) {
				return true
			}
		}
		return s.all
	}
	return true
}

// has reports whether the set has a key, in any database.
func (s *ReadSet) has(key []byte) bool {
	if s.all {
		return true
	}
	_, found := slices.BinarySearch(s.keys, xxh3.Hash(key))
	return found
}
