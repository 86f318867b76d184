package statemachine

import (
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/kv"
)

// ListedWithoutValue reports whether a stored pair is a record without an expiry, so that SCAN needs only its key. Tables keep the result,
// so it must never become false for a pair.
func ListedWithoutValue(key, value []byte) bool {
	area, _, ok := record.AreaOf(key)
	return ok && area == record.Head && !record.HasExpiry(value)
}

// ScanKeys implements command.KeyScanner.
func (v *readView) ScanKeys(s uint16, hash uint64, fn func(slot uint16, hash uint64, key []byte, r *record.Record) bool) {
	pairs := v.r.State.Scan
	keys, omits := v.r.State.(kv.KeyScanner)
	if omits {
		pairs = keys.ScanKeys
	}
	if err := v.scanPairs(pairs, omits, s, hash, fn); err != nil {
		v.fail(err)
	}
}
