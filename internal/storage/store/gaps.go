package store

import (
	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/store/memkey"
	"github.com/quorddb/quord/internal/storage/store/overlay"
)

// A scan of a snapshot steps over the keys that were written later, up to the next one that it shows: in Pebble, and in each memtable. If
// one of these has only such keys, each page of a long read would step over all of them again. So a snapshot remembers where they were.

// gaps tells where each source of a snapshot has its first key from lower on. Those without one have the upper bound of that scan.
type gaps struct {
	lower  string
	pebble string
	above  []string // for each layer of the overlay
}

// scanPage is an ascending scan with an upper bound. It closes the iterator.
func (r *snapshot) scanPage(it *pebble.Iterator, lower, upper []byte, n *steps, fn func(key, value []byte) bool) error {
	known, found := r.gaps.Load(), &gaps{lower: string(lower)}
	if known == nil || known.lower > found.lower {
		known = found
	}
	var above overlay.Changes
	above, found.above = r.above.Page(found.lower, upper, known.above)
	first := func() bool {
		ok := it.SeekGE(stateKey(memkey.Bytes(min(max(known.pebble, found.lower), string(upper)))))
		switch {
		case ok:
			found.pebble = string(it.Key()[1:])
		case it.Error() == nil:
			found.pebble = string(upper)
		}
		return ok
	}
	return scanFrom(first, memkey.Ascending, nil, &above, it, n, func(key, value []byte) bool {
		more := fn(key, value)
		if !more {
			r.gaps.Store(found)
		}
		return more
	})
}
