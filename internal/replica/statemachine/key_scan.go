package statemachine

import (
	"errors"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/kv"
)

// ListedWithoutValue reports whether a stored pair is a record without an expiry, so that SCAN needs only its key. Tables keep the result,
// so it must never become false for a pair.
func ListedWithoutValue(key, value []byte) bool {
	area, _, ok := record.AreaOf(key)
	return ok && area == record.Head && !record.HasExpiry(value)
}

// longRecord is the length from which a scan of keys reads a stored record only on demand. It is part of format.MatchedScans.
const longRecord = 768

// keyScan is one call of eval.KeyScanner.ScanKeys. Each key counts as eval.RecordWork. A record that is read counts a part of its value
// only if it has an expiry: another one may stay unread on some replicas.
type keyScan struct {
	view *view
	// replicated is set if all replicas must get the same result and count the same work. The scan then verifies each record that it reads.
	replicated bool
	// adjust, if not nil, may change each record with an expiry.
	adjust func(slot uint16, r *record.Record)

	stored []byte
	value  *kv.LazyValue
	lazy   eval.LazyRecord
	record record.Record
	err    error
}

// lasting stands for each record without an expiry. Nobody changes it.
var lasting record.Record

// keyScanner is the method of a kv.KeyScanner.
type keyScanner func(lower, upper []byte, fn func(key []byte, value *kv.LazyValue) bool) error

func (s *keyScan) run(state keyScanner, slot uint16, hash uint64, fn func(slot uint16, hash uint64, key []byte, r *eval.LazyRecord) bool) error {
	v := s.view
	lower, upper, ok := v.beginScan(slot, hash)
	if !ok {
		return nil
	}
	s.lazy.Load = s.load
	err := state(lower, upper, func(stored []byte, value *kv.LazyValue) bool {
		at, h, key, err := record.ParseKey(stored)
		if err != nil {
			s.err = err
			return false
		}
		v.work += eval.RecordWork
		v.besidesWork += len(key)
		v.checkAllowance()
		s.stored, s.value, s.lazy.Record, s.lazy.Bytes = stored, value, nil, 0
		if value.Len < longRecord {
			s.load()
		} else if value.InTable && !s.replicated { // otherwise one SCAN could read gigabytes
			s.count(value.Len)
		}
		return s.err == nil && fn(at, h, key, &s.lazy) && s.err == nil
	})
	return errors.Join(err, s.err)
}

// load implements eval.LazyRecord.Load. After an error the scan ends, and the command has no result.
func (s *keyScan) load() {
	s.lazy.Record = &lasting
	if s.value.Needless || !s.replicated && s.value.Bytes != nil && !record.HasExpiry(s.value.Bytes) {
		return
	}
	b, err := s.value.Get()
	if err != nil {
		s.err = err
		return
	}
	s.record, s.err = record.Decode(s.stored, b)
	if s.err != nil || s.record.ExpireAt == 0 {
		return
	}
	if s.adjust != nil {
		s.adjust(record.SlotOf(s.stored), &s.record)
	}
	s.lazy.Record = &s.record
	if s.lazy.Bytes == 0 {
		s.count(len(s.record.Value))
	}
}

// count counts the work of reading the current value.
func (s *keyScan) count(bytes int) {
	s.lazy.Bytes = bytes
	s.view.work += bytes / 4
}

// ScanKeys implements eval.KeyScanner.
func (v *readView) ScanKeys(_ []byte, s uint16, hash uint64, fn func(slot uint16, hash uint64, key []byte, r *eval.LazyRecord) bool) {
	scan := keyScan{view: &v.view}
	if err := scan.run(v.scanState, s, hash, fn); err != nil {
		v.fail(err)
	}
}

func (v *readView) scanState(lower, upper []byte, fn func(key []byte, value *kv.LazyValue) bool) error {
	return kv.ScanKeys(v.r.State, lower, upper, fn)
}

// ScanKeys implements eval.KeyScanner.
func (v *writeView) ScanKeys(_ []byte, s uint16, hash uint64, fn func(slot uint16, hash uint64, key []byte, r *eval.LazyRecord) bool) {
	if v.m.dry != nil {
		v.m.dry.giveUp() // the keys may include expired ones
	}
	scan := keyScan{view: &v.view, replicated: true}
	v.m.Tx.fail(scan.run(v.m.Tx.ScanKeys, s, hash, fn))
}

// ScanKeys implements eval.KeyScanner.
func (v *draftView) ScanKeys(prefix []byte, s uint16, hash uint64, fn func(slot uint16, hash uint64, key []byte, r *eval.LazyRecord) bool) {
	v.draft.store.prefix = prefix
	defer func() { v.draft.store.prefix = nil }()
	scan := keyScan{view: &v.view, replicated: true, adjust: v.expireByTablet}
	v.m.Tx.fail(scan.run(v.m.Tx.ScanKeys, s, hash, fn))
}
