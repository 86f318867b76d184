package statemachine

import (
	"bytes"
	"errors"
	"math"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// KeyList lists keys as the commands of an Expiry. Each command belongs to one database, by its number in stored keys,
// and its arguments are keys.
type KeyList []request.Command

// add adds a key, unless it was the last one: a read of a hash finds the same key expired for each of its expired fields.
func (e *KeyList) add(db record.Database, key []byte) {
	if n := len(*e); n == 0 || (*e)[n-1].Database != uint8(db) {
		*e = append(*e, request.Command{Database: uint8(db)})
	}
	c := &(*e)[len(*e)-1]
	if n := len(c.Args); n == 0 || !bytes.Equal(c.Args[n-1], key) {
		c.Args = append(c.Args, bytes.Clone(key))
	}
}

// maxListedBytes is the size of the keys at which a search ends, so that their entry fits into a message.
const maxListedBytes = 16 << 20

// Len returns the number of keys.
func (e KeyList) Len() (n int) {
	for _, c := range e {
		n += len(c.Args)
	}
	return n
}

// ExpirySchedule tells for each slot of a tablet when its next key expires, so that a leader reads only the slots with
// expired keys. It is not part of the replicated state: a replica that becomes the leader reads it from the expiry index,
// some slots at a time.
type ExpirySchedule struct {
	// times holds a lower bound of the earliest expiry for each slot, from the machine's first slot on: milliseconds of
	// tablet time, unknownExpiry or noExpiry. If it is nil, all are unknown.
	times []int64
	next  int64 // a lower bound for all slots
	from  int   // index of the slot at which FindExpired continues
	added int   // see Added
	// onlyEarlyAt is the time of the latest search that has found keys, if all their entries were early; otherwise 0.
	onlyEarlyAt int64
}

const (
	unknownExpiry = 0
	noExpiry      = math.MaxInt64
)

// Next returns a lower bound for the earliest expiry in the tablet. ok is false if no key expires.
func (s *ExpirySchedule) Next() (at int64, ok bool) { return s.next, s.next != noExpiry }

// earlyTrust is for how many milliseconds a search that has found only early entries speaks for the next ones.
const earlyTrust = 1000

// MayHaveExpired reports whether keys may have expired at a time. While keys are renewed, some early entry is due at almost any moment. So
// the result is false if the latest search has just found nothing else.
func (s *ExpirySchedule) MayHaveExpired(now int64) bool {
	return s.next <= now && (s.onlyEarlyAt == 0 || now-s.onlyEarlyAt > earlyTrust)
}

// Forget makes all times unknown.
func (s *ExpirySchedule) Forget() {
	if s != nil {
		*s = ExpirySchedule{}
	}
}

// Clear notes that no key of the tablet expires.
func (s *ExpirySchedule) Clear() { *s = ExpirySchedule{next: noExpiry} }

// add notes that a key in the slot at index i expires at a time.
func (s *ExpirySchedule) add(i int, at int64) {
	if s == nil {
		return
	}
	if s.times != nil && at < s.times[i] {
		s.times[i] = at
	}
	s.next = min(s.next, at)
	s.added++
}

// Added returns how many expiries the entries have set since the last call of FindExpired.
func (s *ExpirySchedule) Added() int { return s.added }

// scanBudget is the number of range reads that one call of FindExpired makes, approximately, if no expiries were added.
const scanBudget = 256

// FindExpired implements Machine.
func (d *Data) FindExpired(r *ReadContext, s *ExpirySchedule, limit int) (KeyList, error) {
	return d.findExpired(r, s, limit, nil)
}

// findExpired is FindExpired. If unread is not nil, it gets the stored keys of the records instead, and all count as expired.
func (d *Data) findExpired(r *ReadContext, s *ExpirySchedule, limit int, unread func(stored []byte)) (keys KeyList, err error) {
	if s.times == nil {
		s.times = make([]int64, int(d.last-d.first)+1)
	}
	f := d.newExpirySearch(r, s, limit)
	f.unread = unread
	f.budget, s.added = f.budget+2*min(s.added, limit), 0 // a slot is read once more after its keys were deleted
	for n := 0; n < len(s.times) && f.found < limit && f.budget > 0 && err == nil; n++ {
		i := s.from
		s.from = (i + 1) % len(s.times)
		switch {
		case s.times[i] == unknownExpiry:
			err = f.skipEmpty(i)
			if err == nil && s.times[i] == unknownExpiry {
				_, err = f.visit(i)
			}
		case s.times[i] <= r.Time:
			_, err = f.visit(i)
		}
	}
	if f.found > f.early {
		s.onlyEarlyAt = 0
	} else if f.found > 0 {
		s.onlyEarlyAt = r.Time
	}
	s.updateNext()
	return f.keys, err
}

func (s *ExpirySchedule) updateNext() {
	s.next = noExpiry
	for _, at := range s.times {
		s.next = min(s.next, at)
	}
}

// expirySearch is one call of FindExpired.
type expirySearch struct {
	data      *Data
	r         *ReadContext
	s         *ExpirySchedule
	databases []record.Database // those with keys
	limit     int
	budget    int // remaining range reads
	found     int
	early     int // valid entries whose keys are not due yet
	bytes     int // of the keys found
	keys      KeyList
	// until is the latest expiry of the wanted keys. whole excludes hashes of which only fields expire.
	until int64
	whole bool
	// readable is how many more bytes of records it may read.
	readable int
	unread   func(stored []byte) // see findExpired
}

// newExpirySearch returns a search for at most limit expired keys.
func (d *Data) newExpirySearch(r *ReadContext, s *ExpirySchedule, limit int) expirySearch {
	f := expirySearch{data: d, r: r, s: s, limit: limit, budget: scanBudget, until: r.Time, readable: math.MaxInt}
	for db, n := range r.Sizes.Keys {
		if n > 0 {
			f.databases = append(f.databases, record.Database(db))
		}
	}
	return f
}

// skipEmpty finds the first slot from index i on with an expiry, and notes that the slots before it have none.
func (f *expirySearch) skipEmpty(i int) error {
	first := len(f.s.times)
	for _, db := range f.databases {
		lower, upper := record.Range(record.Expiry, db, f.data.first+uint16(i), f.data.last)
		f.budget--
		err := f.r.State.Scan(lower, upper, func(stored, _ []byte) bool {
			first = min(first, int(record.SlotOf(stored)-f.data.first))
			return false
		})
		if err != nil {
			return err
		}
	}
	for ; i < first; i++ {
		if f.s.times[i] == unknownExpiry {
			f.s.times[i] = noExpiry
		}
	}
	return nil
}

// visit collects the wanted keys of the slot at index i, and notes when its next key expires. It returns when the first
// key expires that it has not read.
func (f *expirySearch) visit(i int) (beyond int64, err error) {
	next := int64(noExpiry)
	beyond = noExpiry
	for _, db := range f.databases {
		at := f.data.first + uint16(i)
		_, upper := record.Range(record.Expiry, db, at, at)
		lower := record.AppendExpiry(nil, db, at, f.s.times[i], nil) // the store would take time to pass the deleted ones before it
		f.budget--
		var bad error
		err := f.r.State.Scan(lower, upper, func(stored, _ []byte) bool {
			var at int64
			var key []byte
			at, key, bad = record.ParseExpiry(stored)
			if bad != nil {
				return false
			}
			if at > f.until || f.found >= f.limit {
				beyond = min(beyond, at)
				return false
			}
			var valid, parts bool
			valid, parts, bad = f.validExpiry(db, record.SlotOf(stored), key, at)
			if valid {
				next = min(next, at) // until the key is deleted
			}
			if valid && !(parts && f.whole) {
				f.keys.add(db, key)
				f.found++
				if f.bytes += len(key); f.bytes >= maxListedBytes {
					f.limit, f.budget = f.found, 0
				}
			}
			if f.readable <= 0 {
				f.limit, f.budget = f.found, 0
			}
			return bad == nil
		})
		if err = errors.Join(err, bad); err != nil {
			return 0, err
		}
	}
	f.s.times[i] = min(next, beyond)
	return beyond, nil
}

// validExpiry reports whether an entry of the expiry index is valid, and whether only parts of the key expire first.
// An entry is stale if a damaged record was replaced or deleted without being read. Damage to the record is noted in f.r.
func (f *expirySearch) validExpiry(db record.Database, s uint16, key []byte, at int64) (valid, parts bool, err error) {
	r, stored := f.r, record.AppendKey(nil, db, s, key)
	if f.unread != nil {
		f.unread(stored)
		return true, false, nil
	}
	b, err := r.State.Get(stored)
	f.readable -= len(b)
	if errors.Is(err, kv.ErrNotFound) {
		return false, false, nil
	}
	var rec record.Record
	if err == nil {
		rec, err = record.Decode(stored, b)
	}
	if errors.Is(err, kv.ErrCorrupt) {
		r.Corruption = err
		return true, false, nil
	}
	valid = rec.IndexedAt() == at
	if valid && rec.DueAt() > r.Time {
		f.early++
	}
	return valid, rec.ExpireAt != rec.DueAt(), err
}
