package eviction

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Sampler finds a sample of a tablet's stored keys.
//
// Random positions in the store would not do: a slot with most of the keys would be hit no more often than any other. So
// hands go round the keys, like that of the CLOCK algorithm, and meet each key once in a round. Neighbours in the store may
// be equally hot, because they share a tag or a database. So there are several hands, and their different speeds spread
// them over the keys.
type Sampler struct {
	hands [hands][]byte // the stored key at which each goes on
}

const (
	hands = 8
	// strides is the sum of the hands' speeds, which are 1, 2, 3 and so on.
	strides = hands * (hands + 1) / 2
	// keysPerHand is the number of keys for which another hand is worth its seek.
	keysPerHand = 45
)

// Keys describes the stored keys from which a sample is taken.
type Keys struct {
	Store kv.Reader
	// Area is record.Head for all keys, or record.Expiry for those that expire.
	Area      record.Area
	Databases []record.Database // those with such keys, ascending
	Slots     slot.Range
}

// Sample calls visit with about n stored keys, or fewer if it has read size bytes. A key may come several times,
// and is valid only during the call.
func (s *Sampler) Sample(keys Keys, n, size int, random *rand.Rand, visit func(stored []byte)) error {
	if len(keys.Databases) == 0 {
		return nil
	}
	used := min(max(n/keysPerHand, 1), hands)
	speeds := used * (used + 1) / 2
	for i, at := range s.hands[:used] {
		if area, _, _ := record.AreaOf(at); area != keys.Area || !keys.Slots.Contains(record.SlotOf(at)) {
			at = keys.randomPosition(random)
		}
		var err error
		s.hands[i], err = keys.advance(at, (i+1)*((n+speeds-1)/speeds), size/used, visit)
		if err != nil {
			s.hands[i] = nil // it must not stay before damaged data
			return err
		}
	}
	return nil
}

func (k *Keys) randomPosition(random *rand.Rand) []byte {
	db, s := k.Databases[random.IntN(len(k.Databases))], k.Slots.First+uint16(random.IntN(int(k.Slots.End-k.Slots.First)))
	return binary.BigEndian.AppendUint64(record.AppendPrefix(nil, k.Area, db, s), random.Uint64())
}

// advance visits n keys or size bytes from a position on, or all if there are fewer, and returns the position after them.
func (k *Keys) advance(from []byte, n, size int, visit func(stored []byte)) (next []byte, err error) {
	for _, r := range k.round(from) {
		err := k.scan(r[0], r[1], func(stored, value []byte) bool {
			visit(stored)
			n, size = n-1, size-len(stored)-len(value)
			if n <= 0 || size <= 0 {
				next = append(bytes.Clone(stored), 0)
			}
			return next == nil
		})
		if err != nil || next != nil {
			return next, err
		}
	}
	return from, nil
}

// scan leaves out the values if the store can, because each may cost a read of the disk.
func (k *Keys) scan(lower, upper []byte, fn func(stored, value []byte) bool) error {
	if s, ok := k.Store.(kv.KeyScanner); ok {
		return s.ScanKeys(lower, upper, func(stored []byte, _ *kv.LazyValue) bool { return fn(stored, nil) })
	}
	return k.Store.Scan(lower, upper, fn)
}

// round returns the ranges of all keys, in the order in which a hand at a position meets them.
func (k *Keys) round(from []byte) (ranges [][2][]byte) {
	var behind [][2][]byte
	for _, db := range k.Databases {
		lower, upper := record.Range(k.Area, db, k.Slots.First, k.Slots.Last())
		switch {
		case bytes.Compare(from, lower) <= 0:
			ranges = append(ranges, [2][]byte{lower, upper})
		case bytes.Compare(from, upper) >= 0:
			behind = append(behind, [2][]byte{lower, upper})
		default:
			ranges, behind = append(ranges, [2][]byte{from, upper}), append(behind, [2][]byte{lower, from})
		}
	}
	return append(ranges, behind...)
}
