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
	cause error    // of the first scan, if it has met damage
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
	} else if l.cause != nil {
		h.cfg.Log.Warn("the store is damaged beside the stored hints; all of them are intact", "error", l.cause)
	}
	h.disk.written, h.disk.synced = h.position, h.position
	return nil
}

// read reads all hints. A scan cannot pass a damaged block, so it then scans from the other end too, and reads the positions between
// the two one by one. It returns the scan's error if it cannot find the place of the damage or of the hints, because the node would then
// ignore intact ones.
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
	err := l.store.Scan(lower, upper, until(&low))
	if !errors.Is(err, kv.ErrCorrupt) {
		return err
	}
	l.cause = err
	if err := l.store.Descend(storedKey(low+1), upper, until(&high)); !errors.Is(err, kv.ErrCorrupt) {
		return err
	}
	if high == math.MaxUint64 {
		high = l.endOfDamage(low, upper)
		if high < math.MaxUint64 {
			if err := l.store.Scan(storedKey(high), upper, until(new(uint64))); err != nil {
				return err
			}
		}
	}
	if low, err = l.search(low, high); err == nil && high < math.MaxUint64 {
		high, err = l.search(high, low)
	}
	if err != nil || low+1 == high {
		return err
	}
	// A filter takes some unused positions for damaged ones, so these alone do not show where the hints are, unless they begin at 1.
	if len(l.lost) == 0 || len(l.hints) == 0 && high == math.MaxUint64 && l.lost[0] != 1 {
		return l.cause
	}
	return nil
}

// endOfDamage returns the first position above low from which a scan succeeds, or math.MaxUint64.
func (l *loader) endOfDamage(low uint64, upper []byte) uint64 {
	high := uint64(math.MaxUint64)
	for low+1 < high {
		middle := low + (high-low)/2
		if l.store.Scan(storedKey(middle), upper, func(_, _ []byte) bool { return true }) == nil {
			high = middle
		} else {
			low = middle
		}
	}
	return high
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
