package pages

import (
	"fmt"
	"testing"
)

// coldDisk counts how often a walk waits: once for each fetch, and for each load of a page that was not fetched.
type coldDisk struct {
	*disk
	fetched map[uint64]bool
	waits   int
}

func (d *coldDisk) Load(number uint64) []byte {
	if !d.fetched[number] {
		d.waits++
	}
	return d.disk.Load(number)
}

func (d *coldDisk) Fetch(numbers [Together]uint64) {
	d.waits++
	for _, number := range numbers {
		d.fetched[number] = true
	}
}

// A long walk waits for many leaves at once, in both directions, and a short one reads nothing in vain. Otherwise HGETALL and the backup of
// a large collection do what one thread can read.
func TestAWalkFetchesItsNextLeaves(t *testing.T) {
	r := newReplica(Shape{Leaf: 256})
	for i := range 10_000 {
		r.Put(fmt.Appendf(nil, "%05d", i*7919%10_000), []byte("value"))
	}
	r.flush()
	for name, walk := range map[string]func(lower, upper []byte, fn func(key, value []byte) bool){"Scan": r.Scan, "Descend": r.Descend} {
		for _, elements := range []int{10, 200, 10_000} {
			d, left := &coldDisk{disk: &r.disk, fetched: map[uint64]bool{}}, elements
			r.Space.File, r.Space.Home, d.loads = new(File), d, 0
			walk(nil, nil, func(_, _ []byte) bool { left--; return left > 0 })
			switch delete(d.fetched, 0); {
			case left != 0:
				t.Errorf("%s has missed %d elements", name, left)
			case elements == 10 && len(d.fetched) > 0, len(d.fetched) > 2*d.loads:
				t.Errorf("%s of %d elements has fetched %d leaves for %d pages", name, elements, len(d.fetched), d.loads)
			case elements == 10_000 && d.waits > d.loads/8:
				t.Errorf("%s has waited %d times for %d pages", name, d.waits, d.loads)
			}
		}
	}
}
