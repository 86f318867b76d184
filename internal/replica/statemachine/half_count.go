package statemachine

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/kv"
)

// HalfCount measures the upper half of a tablet's slots, or all of them for its tally, in a snapshot of the store. The caller must close it. One goroutine at a time
// may use it.
type HalfCount struct {
	order SplitOrder
	view  kv.Snapshot
	half  slot.Range
	db    record.Database // the database that is being counted
	lower []byte          // its next key, or nil at its beginning
}

// CountUpperHalf returns a HalfCount over view, which must show exactly this state. It returns nil if no CountSplit has
// been applied since the last split. m is the machine of the tablet.
func (s *State) CountUpperHalf(m Machine, view kv.Snapshot) *HalfCount {
	if s.upper.begun == 0 {
		return nil
	}
	_, half := SlotsOf(m).Halves()
	c := &HalfCount{order: SplitOrder{Upper: half.First, Count: s.upper.begun, Prefixes: s.tally.UpperCensus()}, view: view, half: half}
	c.order.add(&s.upper.sizes, -1)
	return c
}

// CountPrefixes is like CountUpperHalf, for all slots and the prefixes that the tally has not counted yet. Only the Prefixes of its Order
// have a meaning.
func (s *State) CountPrefixes(m Machine, view kv.Snapshot) *HalfCount {
	return &HalfCount{order: SplitOrder{Prefixes: s.tally.Census()}, view: view, half: SlotsOf(m)}
}

// Next reads stored keys until it has read limit keys or about size bytes, and reports whether all are counted.
func (c *HalfCount) Next(limit, size int) (done bool, err error) {
	for read := 0; c.db < record.Databases; c.db++ {
		lower, upper := record.Range(record.Head, c.db, c.half.First, c.half.End-1)
		if c.lower != nil {
			lower, c.lower = c.lower, nil
		}
		var bad error
		err := c.view.Scan(lower, upper, func(stored, value []byte) bool {
			if read == limit || size <= 0 {
				c.lower = bytes.Clone(stored)
				return false
			}
			read++
			size -= len(stored) + len(value)
			c.order.Keys[c.db]++
			if record.HasExpiry(value) {
				c.order.Expiring[c.db]++
			}
			occupied := int64(len(stored) + len(value))
			if record.HasElements(value) || record.HasEarlyEntry(value) {
				var r record.Record
				r, bad = record.Decode(stored, value)
				occupied = sizeOf(stored, &r)
			}
			c.order.Bytes[c.db] += occupied
			if !c.order.Prefixes.Empty() {
				_, _, key, _ := record.ParseKey(stored)
				c.order.Prefixes.Add(c.db, key, quota.Size{Keys: 1, Expiring: one(record.HasExpiry(value)), Bytes: occupied})
			}
			return bad == nil
		})
		if err = errors.Join(err, bad); err != nil {
			return false, fmt.Errorf("count the keys: %w", err)
		}
		if c.lower != nil {
			return false, nil
		}
	}
	return true, nil
}

// Order returns the order to split the tablet, after Next has returned true. The caller sets its Epoch.
func (c *HalfCount) Order() SplitOrder { return c.order }

// Close releases the snapshot. Order may still be called. Further calls of Close do nothing.
func (c *HalfCount) Close() error {
	view := c.view
	c.view = nil
	if view == nil {
		return nil
	}
	return view.Close()
}
