package eval

import "github.com/quorddb/quord/internal/redis/record"

// Placed is a View that finds keys in the slot where they are stored, regardless of the layout. Search needs it: while a key moves, Get
// would only look in its old place.
type Placed interface {
	View
	// LookIn makes Get look for keys in a slot.
	LookIn(slot uint16)
	// SetTouching says whether Get counts as an access of its key, for eviction.
	SetTouching(on bool)
	// ScanKeys is like Scan, but the record of a key without an expiry may be the zero value. A record is valid during the call.
	ScanKeys(slot uint16, hash uint64, fn func(slot uint16, hash uint64, key []byte, r *record.Record) bool)
}
