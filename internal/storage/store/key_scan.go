package store

import (
	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// A table keeps three bits beside its reference to a value in a blob file. One of them holds the result of Config.Needless, so a scan of
// keys need not read that file. A table without the bit only costs time.
const needlessBit pebble.ShortAttribute = 1

// attribute is Pebble's ShortAttributeExtractor.
func (s *Store) attribute(key []byte, _ int, value []byte) (bits pebble.ShortAttribute, err error) {
	if len(key) == 0 || key[0] != statePrefix {
		return 0, nil
	}
	if s.cfg.Needless != nil && s.cfg.Needless(key[1:], value) {
		bits |= needlessBit
	}
	if s.cfg.Plain != nil && s.separation.marksPlain.Load() && s.cfg.Plain(key[1:], value) {
		bits |= plainBit
	}
	return bits, nil
}

// omission tells which values a scan need not read.
type omission uint8

const (
	omitNone omission = iota
	omitNeedless
	omitAll
)

// valueOf returns the value at an iterator, or nil in place of one that is omitted. A needless value is omitted only in a blob file.
func valueOf(it *pebble.Iterator, omit omission) ([]byte, error) {
	switch omit {
	case omitAll:
		return nil, nil
	case omitNeedless:
		lazy := it.LazyValue()
		if bits, ok := lazy.TryGetShortAttribute(); ok && bits&needlessBit != 0 {
			return nil, nil
		}
	}
	return it.ValueAndErr()
}

// omitting returns a function that calls fn with nil in place of each short needless value. A long one that was read nevertheless
// stays, so that the caller can count its cost.
func (c *Config) omitting(fn func(key, value []byte) bool) func(key, value []byte) bool {
	if c.Needless == nil {
		return fn
	}
	return func(key, value []byte) bool {
		if value != nil && len(value) < minSeparatedValue && c.Needless(key, value) {
			value = nil
		}
		return fn(key, value)
	}
}

// ScanKeys implements kv.KeyScanner.
func (s *Store) ScanKeys(lower, upper []byte, fn func(key, value []byte) bool) error {
	return s.scan(scanMode{direction: memkey.Ascending, omit: omitNeedless}, lower, upper, s.cfg.omitting(fn))
}

// ListKeys implements kv.KeyLister.
func (s *Store) ListKeys(lower, upper []byte, fn func(key []byte) bool) error {
	return s.scan(scanMode{direction: memkey.Ascending, omit: omitAll}, lower, upper, func(key, _ []byte) bool { return fn(key) })
}

// ScanKeysAt implements kv.VersionKeyScanner.
func (s *Store) ScanKeysAt(version uint64, lower, upper []byte, fn func(key, value []byte) bool) error {
	return s.scan(scanMode{direction: memkey.Ascending, version: &version, omit: omitNeedless}, lower, upper, s.cfg.omitting(fn))
}

// ScanKeys implements kv.KeyScanner.
func (r *snapshot) ScanKeys(lower, upper []byte, fn func(key, value []byte) bool) error {
	if !r.enter() {
		return kv.ErrClosed
	}
	defer r.store.reads.leave()
	it, err := newIter(r.snap, lower, upper)
	if err != nil {
		return err
	}
	var n steps
	defer r.store.wasted.note(lower, upper, &n)
	return scan(memkey.Ascending, omitNeedless, r.above.Between(memkey.Ascending, lower, upper), it, &n, r.store.cfg.omitting(fn))
}
