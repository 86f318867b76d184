package store

import "testing"

// A session has to leave its loop before it waits for the disk, but not for the system's cache, which costs less than leaving.
func TestASlowReadIsAnnounced(t *testing.T) {
	WithoutResidents(t)
	s := newFiltered(t)
	s.add(1)
	announced := false
	s.cfg.BeforeSlowRead = func() { announced = true }
	for _, slow := range []bool{false, true} {
		s.lookup.took.Store(0)
		for i := 0; slow && i < 4; i++ {
			s.lookup.note(10 * slowLookup)
		}
		if s.mustHaveAll("on disk"); announced != slow {
			t.Errorf("the disk is slow: %v; the read is announced: %v", slow, announced)
		}
	}
}
