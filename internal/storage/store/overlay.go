package store

import "github.com/quorddb/quord/internal/storage/store/leaves"

// overlay holds the changes that lie above Pebble after one Write: those of the residents, and beneath them the memtables.
type overlay struct {
	window *leaves.Window // nil if the reader needs no residents
	tables memtables
	number uint64 // of the Write
}

// overlayOf returns the overlay of the latest Write for the keys in [lower, upper). The caller holds applyMu, and must close its window.
func (s *Store) overlayOf(lower, upper []byte) overlay {
	o := overlay{tables: *s.memtables.Load(), number: s.journal.Last()}
	if s.residents.Overlaps(lower, upper) {
		o.window = s.residents.Open(o.number)
	}
	return o
}

// get returns the value of key, or nil if the key was deleted. If ok is false, Pebble has the answer.
func (o *overlay) get(key []byte) (value []byte, ok bool) {
	if value, ok = o.window.Get(key); ok {
		return value, true
	}
	return o.tables.get(key, o.number)
}

// between returns the changes in [lower, upper). An empty upper means no bound. While the caller iterates, the Write must be pinned, or no
// memtable may change.
func (o *overlay) between(d direction, lower, upper []byte) *changes {
	c := &changes{direction: d, cursors: make([]cursor, o.layers())}
	for i := range c.cursors {
		o.begin(&c.cursors[i], i, d, lower, upper)
	}
	return c
}

// layers returns the number of memtables, and one more if there is a window.
func (o *overlay) layers() int {
	if o.window != nil {
		return 1 + len(o.tables)
	}
	return len(o.tables)
}

// table returns the memtable that is a layer, counted from the top. It returns nil for the window.
func (o *overlay) table(layer int) *memtable {
	if layer -= o.layers() - len(o.tables); layer >= 0 {
		return o.tables[layer]
	}
	return nil
}

// begin makes c the cursor of a layer.
func (o *overlay) begin(c *cursor, layer int, d direction, lower, upper []byte) {
	if l := o.table(layer); l != nil {
		c.begin(l, d, lower, upper, o.number)
		return
	}
	*c = cursor{residents: o.window.Cursor(bytesOf(string(lower)), bytesOf(string(upper)), d == descending)}
	c.next()
}

// updating returns a function for the keys of Pebble, which calls fn with their values in the overlay.
func (o overlay) updating(fn func(key, value []byte) bool) func(key, value []byte) bool {
	return func(key, value []byte) bool {
		if newer, changed := o.get(key); changed {
			return newer == nil || fn(key, newer)
		}
		return fn(key, value)
	}
}

// changedBytes returns about how much memory the changes take that Pebble does not have.
func (s *Store) changedBytes() int64 { return s.memtables.Load().bytes() + s.residentBatchBytes() }

// batchBytes returns about how many bytes a batch with these changes has.
func (s *Store) batchBytes() int64 { return s.memtables.Load().batchBytes() + s.residentBatchBytes() }

func (s *Store) residentBatchBytes() int64 {
	keys, bytes := s.residents.Changed()
	return bytes + keys*opOverhead
}
