package kv

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

// ErrNoRoom is returned by a Bulk that would leave too little of the disk free. The store continues to work.
var ErrNoRoom = errors.New("kv: too little space is left on the disk")

// Bulk collects the new content of some ranges of keys, for Store.Ingest. That costs much less than Writes of the same pairs. Until
// then no reader sees them, and a crash or Close discards them.
//
// Its methods may wait for the disk. One goroutine at a time calls them. After an error only Discard is left.
type Bulk interface {
	// Add adds a copy of a pair. The pairs come range by range, in the order of the ranges, and ascend within each. Otherwise the error
	// wraps ErrInvalid.
	Add(key, value []byte) error
	// Finish follows the last pair. The error wraps ErrCorrupt if the disk has damaged one of them.
	Finish() error
	// Discard frees the space of a Bulk that was not ingested. Further calls do nothing.
	Discard()
}

// BulkOrder checks the order of the keys of a Bulk.
type BulkOrder struct {
	Ranges [][2][]byte
	index  int
	last   []byte // nil before the first key of a range
}

// Next returns the index of the range with the next key, or an error that wraps ErrInvalid.
func (o *BulkOrder) Next(key []byte) (int, error) {
	for o.index < len(o.Ranges) && !contains(o.Ranges[o.index], key) {
		o.index, o.last = o.index+1, nil
	}
	if o.index == len(o.Ranges) || len(key) == 0 || bytes.Compare(key, o.last) <= 0 {
		return 0, fmt.Errorf("%w: the key %.40q is out of order, or in none of the ranges", ErrInvalid, key)
	}
	o.last = append(o.last[:0], key...)
	return o.index, nil
}

func contains(r [2][]byte, key []byte) bool {
	return bytes.Compare(key, r[0]) >= 0 && bytes.Compare(key, r[1]) < 0
}

// CheckIngest returns an error that wraps ErrInvalid if Store.Ingest does not take w together with Bulks of these ranges.
func (w *Write) CheckIngest(ranges [][2][]byte) error {
	apart := slices.Clone(ranges)
	for i := range w.State {
		op := &w.State[i]
		if err := op.Check(); err != nil {
			return err
		}
		switch op.Kind {
		case Delete:
			return fmt.Errorf("%w: an ingestion deletes only ranges", ErrInvalid)
		case Set:
			apart = append(apart, [2][]byte{op.Key, append(slices.Clip(op.Key), 0)})
		}
	}
	slices.SortFunc(apart, func(a, b [2][]byte) int { return bytes.Compare(a[0], b[0]) })
	for i, r := range apart {
		if bytes.Compare(r[0], r[1]) >= 0 || i > 0 && bytes.Compare(r[0], apart[i-1][1]) < 0 {
			return fmt.Errorf("%w: the range from %.40q on is empty, or an ingestion sets a part of it twice", ErrInvalid, r[0])
		}
	}
	for i, op := range w.Log {
		if op.Destroy || len(op.Append) > 0 || slices.ContainsFunc(w.Log[:i], func(o LogOp) bool { return o.Group == op.Group }) {
			return fmt.Errorf("%w: group %d: an ingestion changes a log once, and neither appends to it nor destroys it", ErrInvalid, op.Group)
		}
	}
	if len(w.Derived) > 0 {
		return fmt.Errorf("%w: an ingestion has no derived parts", ErrInvalid)
	}
	return nil
}
