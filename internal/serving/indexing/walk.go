package indexing

import (
	"math/bits"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// One step of a walk ends after stepKeys keys, or after stepDocuments keys with an indexed prefix. Either takes about 20 ms.
const stepKeys, stepDocuments = 8192, 512

// walk scans the slots that some indexes lack, in the order of the store. It first marks the shards' documents in these slots
// (Shard.Doubt). At its end it deletes the marked documents that it has not found.
type walk struct {
	indexes   []*index
	prefixes  prefixes
	slots     slotSet
	documents int      // the most that one step finds
	position  position // after the last round
}

// position is where a walk goes on.
type position struct {
	begun, atEnd bool
	slot         uint16
	hash         uint64
	// found holds the keys before the position that are not indexed yet. They are not made pending, because pending keys delay the searches
	// of all indexes.
	found []shard.Place
}

func (p *position) ended() bool { return p.atEnd && len(p.found) == 0 }

// newWalk returns the walk for the missing slots of indexes, or nil if they lack none.
func newWalk(indexes []*index, documents int) *walk {
	var w *walk
	for _, x := range indexes {
		if x.missing == nil {
			continue
		}
		if w == nil {
			w = &walk{documents: documents}
		}
		w.indexes = append(w.indexes, x)
		w.slots, x.missing = w.slots.with(x.missing), nil
	}
	if w != nil {
		w.prefixes = prefixesOf(w.indexes)
	}
	return w
}

// step scans on from a position, and returns the next position with the keys that have an indexed prefix. It stops before slot end.
func (w *walk) step(v eval.Placed, from position, end uint16) position {
	var keys []shard.Place
	next := position{begun: true, slot: from.slot, hash: from.hash}
	for looked := 0; looked < stepKeys && len(keys) < w.documents; looked++ {
		first, ok := w.slots.next(next.slot)
		if !ok || first >= end {
			return position{begun: true, atEnd: true, found: keys}
		}
		if first != next.slot {
			next.slot, next.hash = first, 0
		}
		last, paused := next, false
		v.ScanKeys(nil, next.slot, next.hash, func(s uint16, hash uint64, key []byte, _ *eval.LazyRecord) bool {
			full := looked >= stepKeys || len(keys) >= w.documents
			if paused = !w.slots.has(s) || full && (s != last.slot || hash != last.hash); paused { // keys with one hash stay together
				next.slot, next.hash = s, hash
				return false
			}
			if w.prefixes.holds(key) {
				keys = append(keys, shard.Place{Key: string(key), Slot: s})
			}
			last.slot, last.hash, looked = s, hash, looked+1
			return true
		})
		if !paused {
			return position{begun: true, atEnd: true, found: keys}
		}
	}
	next.found = keys
	return next
}

// done estimates the fraction of a tablet's slots that the walk has passed.
func (w *walk) done(of slot.Range) float64 {
	at := w.position.slot
	if found := w.position.found; len(found) > 0 {
		at = found[0].Slot
	}
	return float64(max(at, of.First)-of.First) / float64(of.End-of.First)
}

// slotSet is a set of slots. The empty one is nil.
type slotSet []uint64

// allSlots is shared. Nothing is ever added to it.
var allSlots = slices.Repeat(slotSet{^uint64(0)}, slot.Count/64)

func (s slotSet) has(at uint16) bool { return s != nil && s[at/64]&(1<<(at%64)) != 0 }

// add adds a slot, and returns the set.
func (s slotSet) add(at uint16) slotSet {
	if s == nil {
		s = make(slotSet, len(allSlots))
	}
	if !s.has(at) {
		s[at/64] |= 1 << (at % 64)
	}
	return s
}

// with returns a new set with the slots of both.
func (s slotSet) with(o slotSet) slotSet {
	if s == nil {
		return slices.Clone(o)
	}
	both := slices.Clone(s)
	for i := range o {
		both[i] |= o[i]
	}
	return both
}

// next returns the lowest slot of the set that is at least from.
func (s slotSet) next(from uint16) (at uint16, ok bool) {
	mask := ^uint64(0) << (from % 64)
	for i := int(from / 64); i < len(s); i, mask = i+1, ^uint64(0) {
		if word := s[i] & mask; word != 0 {
			return uint16(i*64 + bits.TrailingZeros64(word)), true
		}
	}
	return 0, false
}

// prefixes is a sorted list in which no prefix begins with another one.
type prefixes []string

func prefixesOf(indexes []*index) (list prefixes) {
	var all []string
	for _, x := range indexes {
		all = append(all, x.schema.Prefixes...)
	}
	slices.Sort(all)
	for _, p := range all {
		if len(list) == 0 || !strings.HasPrefix(p, list[len(list)-1]) {
			list = append(list, p)
		}
	}
	return list
}

// holds reports whether a key begins with one of the prefixes. Only the greatest prefix that is not above the key can match.
func (l prefixes) holds(key []byte) bool {
	low, high := 0, len(l)
	for low < high {
		if middle := (low + high) / 2; l[middle] <= string(key) {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low > 0 && len(key) >= len(l[low-1]) && string(key[:len(l[low-1])]) == l[low-1]
}
