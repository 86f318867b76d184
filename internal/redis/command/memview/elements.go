package memview

import (
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/tidwall/btree"
)

// elements implements collection.Elements in memory.
type elements struct {
	view *View
	tree btree.Map[string, []byte]
}

// NewElements implements command.View.
func (v *View) NewElements(key []byte) record.Elements {
	v.Changes++
	v.collections++
	return record.Elements{Number: v.collections, Slot: slot.Of(key)}
}

// Elements implements command.View.
func (v *View) Elements(e record.Elements) collection.Elements {
	d := v.database()
	l := d.elements[e]
	if l == nil {
		l = &elements{view: v}
		if d.elements == nil {
			d.elements = map[record.Elements]*elements{}
		}
		d.elements[e] = l
	}
	return l
}

// clone returns a copy that belongs to v.
func (l *elements) clone(v *View) *elements { return &elements{view: v, tree: *l.tree.Copy()} }

func (l *elements) Get(key []byte) ([]byte, bool) {
	l.view.Reads++
	return l.tree.Get(string(key))
}

func (l *elements) Put(key, value []byte) {
	l.view.Changes++
	l.tree.Set(string(key), append([]byte{}, value...))
}

func (l *elements) Grow(int) {}

func (l *elements) Delete(key []byte) {
	l.view.Changes++
	l.tree.Delete(string(key))
}

func (l *elements) Scan(lower, upper []byte, fn func(key, value []byte) bool) {
	l.tree.Ascend(string(lower), func(key string, value []byte) bool {
		if upper != nil && key >= string(upper) {
			return false
		}
		l.view.Reads++
		return fn([]byte(key), value)
	})
}

func (l *elements) Descend(lower, upper []byte, fn func(key, value []byte) bool) {
	visit := func(key string, value []byte) bool {
		if upper != nil && key == string(upper) {
			return true
		}
		if key < string(lower) {
			return false
		}
		l.view.Reads++
		return fn([]byte(key), value)
	}
	if upper == nil {
		l.tree.Reverse(visit)
		return
	}
	l.tree.Descend(string(upper), visit)
}

func (l *elements) DeleteRange(lower, upper []byte) {
	l.view.Changes++
	var keys []string
	l.Scan(lower, upper, func(key, _ []byte) bool { keys = append(keys, string(key)); return true })
	for _, key := range keys {
		l.tree.Delete(key)
	}
}
