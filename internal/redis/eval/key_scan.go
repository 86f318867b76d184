package eval

import "github.com/quorddb/quord/internal/redis/record"

// KeyScanner is a View that lists keys without reading their long records.
type KeyScanner interface {
	// ScanKeys is like Scan for a caller that needs only the expiries of records. prefix is a hint, which may be empty: the caller will
	// probably not ask for the records of keys without it. In a log entry, the counted work does not depend on where the records lie.
	ScanKeys(prefix []byte, slot uint16, hash uint64, fn func(slot uint16, hash uint64, key []byte, r *LazyRecord) bool)
}

// LazyRecord is the record of a key in a scan of keys. It is valid during the call that gets it.
type LazyRecord struct {
	// Record is nil while a long record is not read. That of a key without an expiry may be the zero value.
	Record *record.Record
	// Load sets Record.
	Load func()
	// Bytes is the length of the value if reading it counts as work, and otherwise 0.
	Bytes int
}

// Get returns the record, and reads it if necessary.
func (r *LazyRecord) Get() *record.Record {
	if r.Record == nil {
		r.Load()
	}
	return r.Record
}

// ScanRecords is like KeyScanner.ScanKeys for any View. It reads all records, and passes them whole.
func ScanRecords(v View, slot uint16, hash uint64, fn func(slot uint16, hash uint64, key []byte, r *LazyRecord) bool) {
	lazy := LazyRecord{Record: new(record.Record)}
	v.Scan(slot, hash, func(slot uint16, hash uint64, key []byte, r record.Record) bool {
		*lazy.Record, lazy.Bytes = r, len(r.Value)
		return fn(slot, hash, key, &lazy)
	})
}
