package statemachine

import (
	"bytes"

	"github.com/quorddb/quord/internal/storage/kv"
)

// deletedRanges finds the last DeleteRange among the changes of a Tx that covers a key. The zero value is empty.
type deletedRanges struct {
	// parts are ordered and do not overlap. A range loses the part that a later one covers.
	parts tree // of deletedPart
	// changes are the positions of all DeleteRange changes.
	changes []int
}

// deletedPart is the part [lower, upper) of the range that the change at a position deletes.
type deletedPart struct {
	lower, upper []byte
	change       int
}

func (d *deletedRanges) empty() bool { return len(d.changes) == 0 }

// add adds the DeleteRange at a position, which is later than all others.
func (d *deletedRanges) add(ops []kv.Op, at int) {
	d.changes = append(d.changes, at)
	lower, upper := ops[at].Key, ops[at].Value
	if bytes.Compare(lower, upper) >= 0 {
		return
	}
	if d.parts == nil {
		d.parts = newTree(func(a, b deletedPart) bool { return bytes.Compare(a.lower, b.lower) < 0 })
	}
	parts := typed[deletedPart](d.parts)
	for {
		old, ok := d.firstAfter(lower)
		if !ok || bytes.Compare(old.lower, upper) >= 0 {
			break
		}
		parts.Delete(old)
		if bytes.Compare(old.lower, lower) < 0 {
			parts.Set(deletedPart{old.lower, lower, old.change})
		}
		if bytes.Compare(old.upper, upper) > 0 {
			parts.Set(deletedPart{upper, old.upper, old.change})
			break
		}
	}
	parts.Set(deletedPart{lower, upper, at})
}

// firstAfter returns the first part that ends after key.
func (d *deletedRanges) firstAfter(key []byte) (found deletedPart, ok bool) {
	if d.parts == nil {
		return deletedPart{}, false
	}
	typed[deletedPart](d.parts).Descend(deletedPart{lower: key}, func(p deletedPart) bool {
		found, ok = p, bytes.Compare(key, p.upper) < 0
		return false
	})
	if !ok {
		typed[deletedPart](d.parts).Ascend(deletedPart{lower: key}, func(p deletedPart) bool {
			found, ok = p, true
			return false
		})
	}
	return found, ok
}

// find returns the position of the last DeleteRange that covers key, or -1.
func (d *deletedRanges) find(key []byte) int {
	if p, ok := d.firstAfter(key); ok && bytes.Compare(p.lower, key) <= 0 {
		return p.change
	}
	return -1
}

// next returns the bounds of the first deleted part in [lower, upper), or upper twice if there is none.
func (d *deletedRanges) next(lower, upper []byte) (from, to []byte) {
	p, ok := d.firstAfter(lower)
	if !ok || bytes.Compare(p.lower, upper) >= 0 {
		return upper, upper
	}
	if bytes.Compare(p.lower, lower) < 0 {
		return lower, p.upper
	}
	return p.lower, p.upper
}

// last returns the bounds of the last deleted part in [lower, upper), or lower twice if there is none.
func (d *deletedRanges) last(lower, upper []byte) (from, to []byte) {
	var p deletedPart
	found := false
	if d.parts != nil {
		typed[deletedPart](d.parts).Descend(deletedPart{lower: upper}, func(at deletedPart) bool {
			if bytes.Equal(at.lower, upper) { // it begins after the range
				return true
			}
			p, found = at, true
			return false
		})
	}
	if !found || bytes.Compare(p.upper, lower) <= 0 {
		return lower, lower
	}
	from, to = p.lower, p.upper
	if bytes.Compare(from, lower) < 0 {
		from = lower
	}
	if bytes.Compare(to, upper) > 0 {
		to = upper
	}
	return from, to
}

// visible returns the positions of the changes that later ones do not cover completely.
func (d *deletedRanges) visible() map[int]bool {
	v := map[int]bool{}
	if d.parts != nil {
		typed[deletedPart](d.parts).Scan(func(p deletedPart) bool { v[p.change] = true; return true })
	}
	return v
}

// rollback removes the changes that are no longer in ops.
func (d *deletedRanges) rollback(ops []kv.Op) {
	if d.empty() || d.changes[len(d.changes)-1] < len(ops) {
		return
	}
	changes := d.changes
	*d = deletedRanges{}
	for _, at := range changes {
		if at < len(ops) {
			d.add(ops, at)
		}
	}
}
