package store

import "github.com/cockroachdb/pebble/v2"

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
	known, found := r.gaps.Load(), &gaps{lower: string(lower), above: make([]string, r.above.layers())}
	if known == nil || known.lower > found.lower {
		known = found
	}
	from := func(end string) []byte { return bytesOf(min(max(end, found.lower), string(upper))) }
	above := &changes{direction: ascending, cursors: make([]cursor, r.above.layers())}
	for i := range above.cursors {
		c, l := &above.cursors[i], r.above.table(i)
		r.above.begin(c, i, ascending, from(known.above[i]), upper)
		if known.above[i] > found.lower && l != nil && l.runs == nil {
			c.ranges = l.tombstones.between(found.lower, string(upper), true, r.above.number)
		}
		if found.above[i] = string(upper); c.ok {
			found.above[i] = c.key
		}
	}
	first := func() bool {
		ok := it.SeekGE(stateKey(from(known.pebble)))
		switch {
		case ok:
			found.pebble = string(it.Key()[1:])
		case it.Error() == nil:
			found.pebble = string(upper)
		}
		return ok
	}
	return scanFrom(first, ascending, above, it, n, func(key, value []byte) bool {
		more := fn(key, value)
		if !more {
			r.gaps.Store(found)
		}
		return more
	})
}
