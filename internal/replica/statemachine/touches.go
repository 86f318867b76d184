package statemachine

import (
	"github.com/quorddb/quord/internal/redis/eviction"
)

// touches is a view's part in the notes of accesses. The effect of an entry must not depend on it.
type touches struct {
	table *eviction.Accesses // nil unless the policy is LRU or LFU
	off   bool
	seed  uint64       // changes with each access
	last  eviction.Key // the latest key of this command, which may look it up several times
}

// SetTouching implements command.Toucher.
func (v *view) SetTouching(on bool) { v.touches.off = !on }

// touch notes an access of a key that exists, or that the command has created.
func (v *view) touch(key []byte, created bool) {
	if v.touches.table != nil {
		v.noteAccess(key, created)
	}
}

func (v *view) noteAccess(key []byte, created bool) {
	t, k := &v.touches, eviction.KeyOf(v.db, key)
	switch {
	case t.off:
		return
	case created:
		t.table.Add(k, v.now)
	case k != t.last:
		t.seed++
		t.table.Touch(k, v.now, t.seed)
	}
	t.last = k
}

// Use implements command.Observer.
func (v *readView) Use(key []byte) (eviction.Use, eviction.Order) {
	table := v.touches.table
	if table == nil {
		return eviction.Use{}, eviction.Never
	}
	return table.Use(eviction.KeyOf(v.db, key), v.now), table.Order()
}
