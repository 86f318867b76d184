package statemachine

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/record"
)

// causeOf returns the cause that the history notes if the view replaces or deletes a record. unexpired is that for a live one.
//
// A Draft gets only the keys that are live in their tablets, and perhaps without their values. The tablets record the expiries of the others
// when they prepare the batch (bury). So a Draft records only the expiries of keys that it has written itself.
func (v *writeView) causeOf(old *record.Record, unexpired history.Cause) history.Cause {
	switch {
	case !v.Format().Has(format.CausesOfRemovals), v.m.Index == draftVersion && old.Version != draftVersion:
		return history.NoCause
	case old.Expired(v.now):
		return history.Expired
	}
	return unexpired
}
