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

// lazyValues turns a scan into one of keys: it leaves the values in blob files unread until the caller loads them.
type lazyValues struct {
	fn func(key []byte, value *kv.LazyValue) bool
	// it is at the key that fn gets next, unless that is a change above Pebble.
	it    *pebble.Iterator
	value kv.LazyValue
}

func newLazyValues(fn func(key []byte, value *kv.LazyValue) bool) *lazyValues {
	l := &lazyValues{fn: fn}
	l.value.Load = l.load
	return l
}

// read returns the value at an iterator, or nil if it lies in a blob file. A nil lazyValues reads all values.
func (l *lazyValues) read(it *pebble.Iterator) ([]byte, error) {
	if l == nil {
		return it.ValueAndErr()
	}
	l.it = it
	lazy := it.LazyValue()
	bits, separated := lazy.TryGetShortAttribute()
	if !separated {
		l.value.InTable = true
		return it.ValueAndErr()
	}
	l.value.Len, l.value.Needless = lazy.Len(), bits&needlessBit != 0
	return nil, nil
}

// pass is the function of the scan.
func (l *lazyValues) pass(key, value []byte) bool {
	v := &l.value
	if v.Bytes = value; value != nil {
		v.Len = len(value)
	}
	more := l.fn(key, v)
	v.Len, v.Needless, v.InTable = 0, false, false
	return more
}

func (l *lazyValues) load() ([]byte, error) {
	value, err := l.it.ValueAndErr()
	if err != nil {
		return nil, readError("scan", err)
	}
	return value, nil
}

// ScanKeys implements kv.KeyScanner.
func (s *Store) ScanKeys(lower, upper []byte, fn func(key []byte, value *kv.LazyValue) bool) error {
	l := newLazyValues(fn)
	return s.scan(scanMode{direction: memkey.Ascending, lazy: l}, lower, upper, l.pass)
}

// ScanKeysAt implements kv.VersionKeyScanner.
func (s *Store) ScanKeysAt(version uint64, lower, upper []byte, fn func(key []byte, value *kv.LazyValue) bool) error {
	l := newLazyValues(fn)
	return s.scan(scanMode{direction: memkey.Ascending, version: &version, lazy: l}, lower, upper, l.pass)
}

// ScanKeys implements kv.KeyScanner.
func (r *snapshot) ScanKeys(lower, upper []byte, fn func(key []byte, value *kv.LazyValue) bool) error {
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
	l := newLazyValues(fn)
	return scan(memkey.Ascending, l, r.above.Between(memkey.Ascending, lower, upper), it, &n, l.pass)
}
