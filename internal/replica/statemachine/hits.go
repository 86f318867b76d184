package statemachine

import (
	"bytes"

	"github.com/quorddb/quord/internal/redis/eval"
)

// Hits counts keys that were looked up, and that existed or did not.
type Hits struct{ Found, Missed uint64 }

// Add adds other counts.
func (h *Hits) Add(other Hits) { h.Found, h.Missed = h.Found+other.Found, h.Missed+other.Missed }

// counting tells which lookups of a write count as hits and misses. The view only watches them: a further lookup could meet a lock or
// damage on one replica alone.
type counting struct {
	all     bool
	sources [][]byte // that were not looked up yet
}

// CountHits implements command.HitCounter.
func (v *writeView) CountHits(s *eval.Spec, all bool, sources [][]byte) {
	if v.m.Leads {
		v.counting, v.scoped.spec = counting{all, sources}, s
	}
}

// noteLookup counts a lookup of the current command, if it has to.
func (v *writeView) noteLookup(key []byte, found bool) {
	switch c := &v.counting; {
	case len(c.sources) > 0 && bytes.Equal(key, c.sources[0]):
		c.sources = c.sources[1:]
	case !c.all:
		return
	}
	v.countLookup(key)
	v.missed += uint64(one(!found))
}

// beginHits forgets the lookups of the command before.
func (v *writeView) beginHits() {
	v.counting, v.lookedUp, v.missed, v.scoped = counting{}, 0, 0, scopedLookups{on: v.m.Leads && v.m.Accesses.HasScopes()}
}

// endHits returns the lookups of a command that gets its reply, and adds them to their keyspaces.
func (v *writeView) endHits() Hits {
	v.enterScope(nil)
	return Hits{v.lookedUp - v.missed, v.missed}
}

// Hits returns the lookups of the latest command.
func (d *Draft) Hits() Hits { return d.hits }
