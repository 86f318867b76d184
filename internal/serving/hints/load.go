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
	store kv.Salvager
	hints []*held
	lost  []uint64 // positions of the hints that cannot be read
	cause error    // of the first scan, if it has met damage
	// uncounted is set if more hints may be lost than lost has positions.
	uncounted bool
}

// load reads the stored hints. Damage costs only the hints that it covers.
func (h *Hints) load(store kv.Salvager) error {
	l := loader{store: store}
	if err := cmp.Or(l.read(), h.loadGuess(store)); err != nil {
		return fmt.Errorf("read the stored hints: %w", err)
	}
	slices.SortFunc(l.hints, func(a, b *held) int { return cmp.Compare(a.position, b.position) })
	slices.Sort(l.lost)
	for _, e := range l.hints {
		h.position, e.takenAt = e.position, h.node.Now
		h.hold(e)
		h.received[e.stream.Origin] = received{stream: e.stream}
	}
	if len(l.lost) > 0 {
		h.position = max(h.position, l.lost[len(l.lost)-1])
		h.noteDamage(l.hints, l.lost, l.uncounted)
	} else if l.cause != nil {
		h.cfg.Log.Warn("the store is damaged beside the stored hints; all of them are intact", "error", l.cause)
	}
	h.disk.written, h.disk.synced = h.position, h.position
	return nil
}

// read reads all hints. A scan cannot pass a damaged block, so it then scans from the other end too, and salvages what lies between.
func (l *loader) read() error {
	lower, upper := kv.PrefixRange([]byte(storedPrefix))
	low, high := uint64(0), uint64(math.MaxUint64) // the positions at which the scans have ended
	until := func(last *uint64) func(key, sealed []byte) bool {
		return func(key, sealed []byte) bool {
			if position, ok := positionOf(key); ok {
				*last = position
				l.add(position, sealed)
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
	return l.salvage(low, high)
}

func positionOf(key []byte) (uint64, bool) {
	if len(key) != len(storedPrefix)+8 {
		return 0, false
	}
	return binary.BigEndian.Uint64(key[len(storedPrefix):]), true
}

// salvage reads the hints between two positions one by one: those of which the store has a trace, and their neighbours, which may
// be the damaged ones.
func (l *loader) salvage(low, high uint64) error {
	traces := []uint64{high}
	err := l.store.Traces(storedKey(low+1), storedKey(high), func(key []byte) {
		if position, ok := positionOf(key); ok {
			traces = append(traces, position)
		}
	})
	if err != nil {
		return err
	}
	slices.Sort(traces)
	for _, next := range slices.Compact(traces) {
		if err := l.between(low, next); err != nil || next == high {
			return err
		}
		if _, err := l.get(next); err != nil {
			return err
		}
		low = next
	}
	return nil
}

// between searches the positions between two others from both ends. If the searches do not meet, nothing proves that the rest is unused,
// so its first position counts as lost.
func (l *loader) between(low, high uint64) (err error) {
	if low, err = l.search(low, high); err == nil && high < math.MaxUint64 {
		high, err = l.search(high, low)
	}
	if err == nil && low+1 < high {
		l.lost, l.uncounted = append(l.lost, low+1), true
	}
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
		switch found, err := l.get(last); {
		case err != nil:
			return 0, err
		case found == intact:
			misses = 0
		case found == absent:
			misses++
		}
	}
	return last, nil
}

// finding is the content of a position.
type finding uint8

const (
	absent finding = iota
	intact
	unreadable
)

func (l *loader) get(position uint64) (finding, error) {
	switch sealed, err := l.store.Get(storedKey(position)); {
	case err == nil:
		l.add(position, sealed)
		return intact, nil
	case errors.Is(err, kv.ErrNotFound):
		return absent, nil
	case errors.Is(err, kv.ErrCorrupt):
		l.lost = append(l.lost, position)
		return unreadable, nil
	default:
		return absent, err
	}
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
