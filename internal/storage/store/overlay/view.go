package overlay

import (
	"github.com/quorddb/quord/internal/storage/store/leaves"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// View shows the changes that lie above Pebble after one Write: those of the residents, and beneath them the memtables.
type View struct {
	window *leaves.Window // nil if the reader needs no residents
	tables memtables
	number uint64 // of the Write
	pins   *pins
}

// View returns the view of the keys in [lower, upper) after the latest Write, which has this number. The caller must close it.
func (o *Overlay) View(lower, upper []byte, number uint64) View {
	o.pins.add(number)
	v := View{tables: *o.memtables.Load(), number: number, pins: &o.pins}
	if o.residents.Overlaps(lower, upper) {
		v.window = o.residents.Open(number)
	}
	return v
}

// Close lets later Writes drop the values that the view shows. It must be called once.
func (v *View) Close() {
	v.window.Close()
	v.pins.remove(v.number)
}

// Number returns the number of the Write.
func (v *View) Number() uint64 { return v.number }

// Get returns the value of key, or nil if the key was deleted. If ok is false, Pebble has the answer.
func (v *View) Get(key []byte) (value []byte, ok bool) {
	if value, ok = v.window.Get(key); ok {
		return value, true
	}
	return v.tables.get(key, v.number)
}

// Between returns the changes in [lower, upper). An empty upper means no bound.
func (v *View) Between(d memkey.Direction, lower, upper []byte) *Changes {
	c := &Changes{direction: d, cursors: make([]cursor, v.layers())}
	for i := range c.cursors {
		v.begin(&c.cursors[i], i, d, lower, upper)
	}
	return c
}

// layers returns the number of memtables, and one more if there is a window.
func (v *View) layers() int {
	if v.window != nil {
		return 1 + len(v.tables)
	}
	return len(v.tables)
}

// table returns the memtable that is a layer, counted from the top. It returns nil for the window.
func (v *View) table(layer int) *memtable {
	if layer -= v.layers() - len(v.tables); layer >= 0 {
		return v.tables[layer]
	}
	return nil
}

// begin makes c the cursor of a layer.
func (v *View) begin(c *cursor, layer int, d memkey.Direction, lower, upper []byte) {
	if l := v.table(layer); l != nil {
		c.begin(l, d, lower, upper, v.number)
		return
	}
	*c = cursor{residents: v.window.Cursor(memkey.Bytes(string(lower)), memkey.Bytes(string(upper)), d == memkey.Descending)}
	c.next()
}

// Updating returns a function for the keys of Pebble, which calls fn with their values in the view.
func (v View) Updating(fn func(key, value []byte) bool) func(key, value []byte) bool {
	return func(key, value []byte) bool {
		if newer, changed := v.Get(key); changed {
			return newer == nil || fn(key, newer)
		}
		return fn(key, value)
	}
}

// RangesBetween is like Between in ascending order, with the deleted ranges alone.
func (v *View) RangesBetween(lower, upper []byte) *Changes {
	c := &Changes{direction: memkey.Ascending, cursors: make([]cursor, len(v.tables))}
	for i, l := range v.tables {
		c.cursors[i].ranges = l.tombstones.between(string(lower), string(upper), len(upper) > 0, v.number)
	}
	return c
}

// Page is like Between in ascending order, with an upper bound. It also returns the first key of each layer, or upper if the layer has none.
// known is nil, or that result of a page that began at or before lower. Then no layer looks again at the keys before its first one.
func (v *View) Page(lower string, upper []byte, known []string) (c Changes, first []string) {
	c, first = Changes{direction: memkey.Ascending, cursors: make([]cursor, v.layers())}, make([]string, v.layers())
	for i := range c.cursors {
		cur, l, from := &c.cursors[i], v.table(i), lower
		if known != nil {
			from = max(from, known[i])
		}
		v.begin(cur, i, memkey.Ascending, memkey.Bytes(min(from, string(upper))), upper)
		if from > lower && l != nil && l.runs == nil {
			cur.ranges = l.tombstones.between(lower, string(upper), true, v.number)
		}
		if first[i] = string(upper); cur.ok {
			first[i] = cur.key
		}
	}
	return c, first
}
