package statemachine

import (
	"bytes"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/tidwall/btree"
)

// orderedKeys holds the keys that the changes of a Tx set or delete, in order. Only Scan needs it and adds changes to
// it, so an entry that reads no range does not pay for it.
type orderedKeys struct {
	keys  tree // of []byte
	added int  // number of changes that were added
}

// changedKeys adds the changes that were not added yet, and returns a cursor over the changed keys in [lower, upper).
func changedKeys(o *orderedKeys, ops []kv.Op, d direction, lower, upper []byte) keyCursor {
	for ; o.added < len(ops); o.added++ {
		if op := &ops[o.added]; op.Kind != kv.DeleteRange {
			if o.keys == nil {
				o.keys = newTree(func(a, b []byte) bool { return bytes.Compare(a, b) < 0 })
			}
			typed[[]byte](o.keys).Set(op.Key)
		}
	}
	if o.keys == nil {
		return keyCursor{}
	}
	c := keyCursor{at: typed[[]byte](o.keys).Iter(), direction: d, lower: lower, upper: upper}
	switch {
	case d == ascending:
		c.ok = c.at.Seek(lower)
	case c.at.Seek(upper):
		c.ok = c.at.Prev()
	default:
		c.ok = c.at.Last()
	}
	c.bound()
	return c
}

func (o *orderedKeys) remove(key []byte) { typed[[]byte](o.keys).Delete(key) }

// direction is the order of a scan.
type direction bool

const (
	ascending  direction = false
	descending direction = true
)

// keyCursor is a position in orderedKeys within a range.
type keyCursor struct {
	at           btree.IterG[[]byte]
	direction    direction
	lower, upper []byte
	ok           bool // false after the last key
}

func (c *keyCursor) key() []byte { return c.at.Item() }

func (c *keyCursor) next() {
	if c.direction == ascending {
		c.ok = c.at.Next()
	} else {
		c.ok = c.at.Prev()
	}
	c.bound()
}

// bound ends the iteration if the cursor has left the range.
func (c *keyCursor) bound() {
	c.ok = c.ok && (c.direction == ascending && bytes.Compare(c.key(), c.upper) < 0 ||
		c.direction == descending && bytes.Compare(c.key(), c.lower) >= 0)
}

// before reports whether the scan passes the cursor's key before the given one.
func (c *keyCursor) before(key []byte) bool {
	n := bytes.Compare(c.key(), key)
	return n < 0 && c.direction == ascending || n > 0 && c.direction == descending
}

// tree is a *btree.BTreeG, or nil. If the fields or methods of a Tx named that generic type, each package above this one would compile all
// its methods again, which takes longer than most of these packages themselves.
type tree any

func typed[T any](t tree) *btree.BTreeG[T] { return t.(*btree.BTreeG[T]) }

// newTree returns a tree for one goroutine.
func newTree[T any](less func(a, b T) bool) tree {
	return btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})
}
