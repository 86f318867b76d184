package statemachine

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// maxAnswer is the size in bytes after which a txn.Answer leaves the other wants for the next Fetch. Each key and element counts
// changeOverhead more.
const maxAnswer = 2 << 20

// Fetch reads what the coordinator of transactions wants from the applied state, which r describes. It leaves Applied and Room
// to the caller.
func (a *Applier) Fetch(r *ReadContext, f *txn.Fetch) (answer txn.Answer, err error) {
	d, ok := a.machine.(*Data)
	if !ok {
		return answer, txn.ErrDamaged
	}
	answer = txn.Answer{Basis: a.state.basis(), Time: r.Time, Finished: a.state.batch.finished}
	if f := a.state.Format(); f.Has(format.BatchFormats) {
		answer.Format, answer.Micros = f, a.state.Micros
	}
	for db := uint8(0); db < record.Databases && f.Reserve == txn.Whole; db++ {
		stored := r.Databases.Stored(db)
		answer.Sizes = append(answer.Sizes, txn.Size{Keys: uint64(r.Sizes.Keys[stored]), Expiring: uint64(r.Sizes.Expiring[stored])})
	}
	v := &readView{view: view{data: d, now: r.Time, touches: touches{table: r.Accesses, seed: r.Seed}}, r: r}
	defer func() {
		if v.err != nil {
			_ = recover() // of the panic in fail
			err = fmt.Errorf("read for a transaction: %w", v.err)
		}
	}()
	for i := 0; i < len(f.Wants) && v.read < maxAnswer; i++ {
		answer.Found = append(answer.Found, v.find(&f.Wants[i]))
	}
	return answer, nil
}

// find answers a want.
func (v *readView) find(w *txn.Want) (f txn.Found) {
	v.Select(w.Key.Database)
	v.newPlace, v.stranded = w.Key.New, w.Key.Stranded
	if w.Kind == txn.Listing {
		f.Range, f.Elements = page(w, func(lower, upper []byte, fn func(key, value []byte) bool) {
			v.list([]byte(w.Key.Name), lower, upper, fn)
		})
		return f
	}
	key := []byte(w.Key.Name)
	r := v.evenExpired(key)
	if r != nil && w.Kind == txn.Record {
		v.touch(key, false)
	}
	switch {
	case r != nil:
		f.Version = max(r.Version, v.r.Swaps.at(v.selected))
		if r.Watched != 0 {
			r.Watched = watchedVersion(r, v.r.Swaps.at(v.selected))
		}
	case w.Kind == txn.Version || w.Kind == txn.Watch:
		f.Version = v.Version(key)
	}
	if w.Kind == txn.Watch {
		f.Elements = v.findWatched(w, r != nil)
	}
	switch {
	case w.Kind == txn.Record || w.Kind == txn.Version || w.Kind == txn.Watch:
		f.Record = r
		if r != nil && w.Bytes > 0 && len(r.Value) > int(w.Bytes) && r.Elements.Number == 0 {
			r.Value, f.Short = nil, true
		}
	case r == nil || r.Elements.Number == 0: // the version tells the coordinator that the key has changed
	case w.Range.IsPoint():
		f.Range = w.Range
		if value, ok := v.Elements(r.Elements).Get([]byte(w.Range.Lower)); ok {
			f.Elements = []txn.Element{{Key: []byte(w.Range.Lower), Value: value}}
		}
	case w.Descend:
		f.Range, f.Elements = page(w, v.Elements(r.Elements).Descend)
	default:
		f.Range, f.Elements = page(w, v.Elements(r.Elements).Scan)
	}
	return f
}

// evenExpired returns the stored record of a key, or nil.
func (v *readView) evenExpired(key []byte) *record.Record {
	if l := v.data.layout.LedgerOf(key); l != nil {
		if r, found := latestVersion(v.openLedger(l), key); found {
			return &r
		}
		return nil
	}
	v.key = record.AppendKey(v.key[:0], v.db, v.slotOf(key), key)
	b, err := v.r.State.Get(v.key)
	v.CountRead(len(b))
	if errors.Is(err, kv.ErrNotFound) {
		return nil
	}
	var r record.Record
	if err == nil {
		r, err = record.Decode(v.key, b)
	}
	if err != nil {
		v.fail(fmt.Errorf("key %q: %w", key, err))
	}
	return &r
}

// list scans the keys of the selected database in ascending order, as the elements of a txn.Listing with a prefix.
func (v *readView) list(prefix, lower, upper []byte, fn func(key, value []byte) bool) {
	from, to := record.Range(record.Head, v.db, v.data.first, v.data.last)
	if k := append(from[:1:1], lower...); bytes.Compare(k, from) > 0 {
		from = k
	}
	if k := append(from[:1:1], upper...); upper != nil && bytes.Compare(k, to) < 0 {
		to = k
	}
	var bad error
	err := v.scanState(from, to, func(stored []byte, lazy *kv.LazyValue) bool {
		v.CountRead(len(stored))
		if _, _, key, err := record.ParseKey(stored); err == nil && lazy.Len >= longRecord && !bytes.HasPrefix(key, prefix) {
			return fn(stored[1:], nil)
		}
		var value []byte
		var r record.Record
		if value, bad = lazy.Get(); bad != nil {
			return false
		}
		if r, bad = record.Decode(stored, value); bad != nil {
			return false
		}
		r.Value, r.Elements = nil, record.Elements{}
		return fn(stored[1:], r.Append(nil, nil))
	})
	if err = errors.Join(err, bad); err != nil {
		v.fail(err)
	}
}

// page returns the elements of a want, and the range of which they are all elements. scan has the direction of the want.
func page(w *txn.Want, scan func(lower, upper []byte, fn func(key, value []byte) bool)) (covered txn.Range, list []txn.Element) {
	var upper []byte
	if w.Range.Upper != "" {
		upper = []byte(w.Range.Upper)
	}
	covered, left := w.Range, int(min(w.Bytes, maxAnswer))
	scan([]byte(w.Range.Lower), upper, func(key, value []byte) bool {
		left -= len(key) + len(value) + pageOverhead
		switch {
		case left >= 0 || len(list) == 0 && w.Kind != txn.Neighbours || len(key) == 0: // the empty key cannot be an upper bound
			list = append(list, txn.Element{Key: bytes.Clone(key), Value: bytes.Clone(value)})
			return true
		case w.Descend:
			covered.Lower = txn.Point(string(key)).Upper
		default:
			covered.Upper = string(key)
		}
		return false
	})
	if w.Descend {
		slices.Reverse(list)
	}
	return covered, list
}

// pageOverhead is what an element counts in a page, besides its key and its value.
const pageOverhead = 16
