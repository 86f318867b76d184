package store

import (
	"github.com/cockroachdb/pebble/v2"

	"github.com/quorddb/quord/internal/storage/kv"
)

// The reference to a value in a blob file has the length of the value, and one of its bits holds the result of Config.Plain. So a fetch for
// a caller that only replaces the value need not read that file. It leaves the length in the cache of values, where the caller finds it.
const plainBit pebble.ShortAttribute = 2

var _, _ kv.LengthReader = (*Store)(nil), (*fetch)(nil)

// MarkPlainValues makes the tables that are written from now on keep the results of Config.Plain.
func (s *Store) MarkPlainValues() { s.separation.marksPlain.Store(true) }

// isPlain reports whether a value is in a blob file, and is marked as plain.
func isPlain(v *pebble.LazyValue) bool {
	bits, ok := v.TryGetShortAttribute()
	return ok && bits&plainBit != 0
}

// GetOrLength implements kv.LengthReader. While the store is not cold, it mostly reads the value: a lookup that can find a length costs more.
func (s *Store) GetOrLength(key []byte) (value []byte, length int, err error) {
	return s.get(key, wantLength)
}

// GetOrLength implements kv.LengthReader.
func (f *fetch) GetOrLength(key []byte) (value []byte, length int, err error) {
	return f.get(key, wantLength)
}

// need is what a caller needs of a plain value.
type need uint8

const (
	wantValue need = iota
	wantLength
)
