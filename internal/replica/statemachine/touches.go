package statemachine

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/eviction"
)

// touches is a view's part in the notes of accesses. The effect of an entry must not depend on it.
type touches struct {
	table *eviction.Accesses // nil unless the policy is LRU or LFU, or a keyspace has a limit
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
	t := &v.touches
	if t.off || t.table.OrderOf(v.selected, key) == eviction.Never {
		return
	}
	k := eviction.KeyOf(v.db, key)
	switch {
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
	if table == nil || table.OrderOf(v.selected, key) == eviction.Never {
		return eviction.Use{}, eviction.Never
	}
	return table.Use(eviction.KeyOf(v.db, key), v.now), table.OrderOf(v.selected, key)
}

// scopedLookups counts the lookups of a read by keyspace. Those in a row mostly belong to one, and are added to its shared counts together.
type scopedLookups struct {
	on               bool
	spec             *eval.Spec      // of the command
	scope            *eviction.Scope // of the latest lookup, or nil
	lookedUp, missed uint64          // those of the view before the row
}

// countLookup counts a lookup of a read. The caller then counts a miss.
func (v *view) countLookup(key []byte) {
	if v.scoped.on {
		v.enterScope(v.countingScope(key))
	}
	v.lookedUp++
}

// countingScope returns the scope in which a lookup counts, or nil. Commands that only describe a key, such as TYPE and MEMORY USAGE,
// count in none: tools send them for many keys. Programs ask a cache with EXISTS, and with scripts.
func (v *view) countingScope(key []byte) *eviction.Scope {
	if spec := v.scoped.spec; v.touches.off && spec != nil && spec.Name != "exists" && !spec.IsScript() {
		return nil
	}
	return v.touches.table.ScopeOf(v.selected, key)
}

// enterScope is called before a lookup with the scope of its key, and with nil after the last one.
func (v *view) enterScope(next *eviction.Scope) {
	s := &v.scoped
	if next == s.scope {
		return
	}
	if s.scope != nil {
		missed := v.missed - s.missed
		if hits := v.lookedUp - s.lookedUp - missed; hits > 0 {
			s.scope.Counts.Hits.Add(hits)
		}
		if missed > 0 {
			s.scope.Counts.Misses.Add(missed)
		}
	}
	s.scope, s.lookedUp, s.missed = next, v.lookedUp, v.missed
}
