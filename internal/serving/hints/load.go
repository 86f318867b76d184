package hints

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// maxMisses is the number of positions without a hint at which the search beside a damaged block ends.
	maxMisses = 1 << 14
	// maxLost bounds the positions that cannot be read. A node never has as many hints.
	maxLost = 1 << 20
)

// loader collects the stored hints.
type loader struct {
	store kv.Reader
	hints []*held
	lost  []uint64 // positions of the hints that cannot be read
}

// load reads the stored hints. Damage costs only the hints that it covers.
func (h *Hints) load(store kv.Reader) error {
	l := loader{store: store}
	if err := l.read(); err != nil {
		return fmt.Errorf("read the stored hints: %w", err)
	}
	slices.SortFunc(l.hints, func(a, b *held) int { return cmp.Compare(a.position, b.position) })
	slices.Sort(l.lost)
	for _, e := range l.hints {
		h.position = e.position
		h.hold(e)
		h.received[e.stream.Origin] = received{stream: e.stream}
	}
	if len(l.lost) > 0 {
		h.position = max(h.position, l.lost[len(l.lost)-1])
		h.noteDamage(l.hints, l.lost)
	}
	h.disk.written, h.disk.synced = h.position, h.position
	return nil
}

// read reads all hints. A scan cannot pass a damaged block, so it then scans from the other end too, and reads the positions between
// the two one by one.
func (l *loader) read() error {
	lower, upper := kv.PrefixRange([]byte(storedPrefix))
	low, high := uint64(0), uint64(math.MaxUint64) // the positions at which the scans have ended
	until := func(last *uint64) func(key, sealed []byte) bool {
		return func(key, sealed []byte) bool {
			if len(key) == len(storedPrefix)+8 {
				*last = binary.BigEndian.Uint64(key[len(storedPrefix):])
				l.add(*last, sealed)
			}
			return true
		}
	}
	if err := l.store.Scan(lower, upper, until(&low)); !errors.Is(err, kv.ErrCorrupt) {
		return err
	}
	err := l.store.Descend(storedKey(low+1), upper, until(&high))
	if !errors.Is(err, kv.ErrCorrupt) {
		return err
	}
	if low, err = l.search(low, high); err != nil || high == math.MaxUint64 {
		return err
	}
	_, err = l.search(high, low)
	return err
}

// search reads the positions between two others, and returns the last one that it has read. It ends early where there are no hints.
func (l *loader) search(from, to uint64) (last uint64, _ error) {
	next := func(position uint64) uint64 {
		if from < to {
			return position + 1
		}
		return position - 1
	}
	last = from
	for misses := 0; next(last) != to && misses < maxMisses && len(l.lost) < maxLost; {
		last = next(last)
		switch sealed, err := l.store.Get(storedKey(last)); {
		case err == nil:
			l.add(last, sealed)
			misses = 0
		case errors.Is(err, kv.ErrNotFound):
			misses++
		case errors.Is(err, kv.ErrCorrupt):
			l.lost = append(l.lost, last)
		default:
			return 0, err
		}
	}
	return last, nil
}

func (l *loader) add(position uint64, sealed []byte) {
	value, err := kv.Unseal(storedKey(position), sealed)
	hints, damaged := decodeCopy(bytes.Clone(value))
	if err != nil || damaged != nil {
		l.lost = append(l.lost, position)
		return
	}
	hints[0].position, hints[0].loaded = position, true
	l.hints = append(l.hints, hints[0])
}
