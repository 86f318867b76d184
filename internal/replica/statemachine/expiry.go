package statemachine

import (
	"bytes"
	"errors"
	"math"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/due"
	"github.com/quorddb/quord/internal/storage/kv"
)

// KeyList lists keys as the commands of an Expiry. Each command belongs to one database, by its number in stored keys,
// and its arguments are keys.
type KeyList []request.Command

// add adds a copy of a key, unless it was the last one: a read of a hash finds the same key expired for each of its expired fields.
func (e *KeyList) add(db record.Database, key []byte) {
	if last := e.addShared(db, key); last != nil {
		*last = bytes.Clone(key)
	}
}

// addShared is like add without the copy. It returns the place of the key in the list, or nil if it has not added it.
func (e *KeyList) addShared(db record.Database, key []byte) *[]byte {
	if n := len(*e); n == 0 || (*e)[n-1].Database != uint8(db) {
		*e = append(*e, request.Command{Database: uint8(db)})
	}
	c := &(*e)[len(*e)-1]
	n := len(c.Args)
	if n > 0 && bytes.Equal(c.Args[n-1], key) {
		return nil
	}
	c.Args = append(c.Args, key)
	return &c.Args[n]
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

const (
	// scanBudget is the number of range reads that one call of FindExpired makes, approximately, if no expiries were added.
	scanBudget = 256
	// readAhead is the number of entries that one range read adds to the queue at most. More would save little.
	readAhead = 32
	// leastSkip is the number of slots that skipEmpty reads at first.
	leastSkip = 16
	// maxQueueDelay is for how many milliseconds deleted or cold keys may hold the queue up.
	maxQueueDelay = 500
)

// FindExpired implements Machine.
func (d *Data) FindExpired(r *ReadContext, s *ExpirySchedule, limit int) (KeyList, error) {
	s.begin(d)
	f := d.newExpirySearch(r, s, limit)
	err := f.returnTaken()
	if err == nil {
		err = f.takeQueued()
	}
	if err == nil {
		err = f.searchSlots()
	}
	if f.mostlyGone { // the index has no entries of deleted keys
		s.giveUpLateQueue(r.Time)
	}
	if len(s.taken) == 0 {
		s.taken = nil
	}
	if f.found > f.early {
		s.onlyEarlyAt = 0
	} else if f.found > 0 {
		s.onlyEarlyAt = r.Time
	}
	return f.keys, err
}

// expirySearch is one call of FindExpired or FindSoonest.
type expirySearch struct {
	data      *Data
	r         *ReadContext
	s         *ExpirySchedule
	databases []record.Database // those with keys
	limit     int
	budget    int // remaining range reads
	skipped   int // slots without an expiry that skipEmpty has found in a row
	found     int
	early     int // valid entries whose keys are not due yet
	bytes     int // of the keys found
	keys      KeyList
	// mostlyGone is set if most entries from the queue have given no key.
	mostlyGone bool
	// readable is how many more bytes of records it may read.
	readable int
	// If unread is not nil, it gets the stored keys of the records, which are then not read. All entries count as valid.
	unread func(stored []byte)
	stored []byte // scratch
	ahead  lookahead
}

// newExpirySearch returns a search for at most limit keys.
func (d *Data) newExpirySearch(r *ReadContext, s *ExpirySchedule, limit int) expirySearch {
	f := expirySearch{data: d, r: r, s: s, limit: limit, budget: scanBudget, readable: math.MaxInt}
	for db, n := range r.Sizes.Keys {
		if n > 0 {
			f.databases = append(f.databases, record.Database(db))
		}
	}
	return f
}

// returnTaken leaves those of the taken entries to the search that are still in the index. It asks the records, so the reason does not
// matter: a lock, the bounds of a log entry, further fields of a hash, damage, or a proposal that was refused.
func (f *expirySearch) returnTaken() error {
	s, returned := f.s, 0
	for i, e := range s.taken {
		f.prefetch(s.taken, i)
		state, err := f.check(e)
		if err != nil {
			return err
		}
		if state.valid {
			s.leaveToSearch(e)
			returned++
		}
	}
	clear(s.taken)
	s.taken, s.stalled = s.taken[:0], returned > 0 && returned == len(s.taken)
	return nil
}

// takeQueued collects the keys of the due entries in the queue. Entries that are gone count for the limit too, because each costs a read.
func (f *expirySearch) takeQueued() error {
	s, size, popped := f.s, 0, 0
	entries := s.taken // it is empty
	for share := s.queueShare(f.r.Time, f.limit); popped < share && s.queue.Next() <= f.r.Time && size < maxListedBytes; popped++ {
		if e := s.queue.Pop(); !s.isLeftToSearch(e) {
			entries, size = append(entries, e), size+len(e.Key)
		}
	}
	s.taken = entries[:0] // the valid ones move forward
	for i, e := range entries {
		f.prefetch(entries, i)
		if err := f.takeValid(e); err != nil {
			for _, e := range entries[i:] {
				s.leaveToSearch(e)
			}
			return err
		}
	}
	f.limit -= len(entries) - f.found
	f.mostlyGone = 2*f.found < popped
	return nil
}

// takeValid collects the key of a due entry if that is valid. It keeps e.Key.
func (f *expirySearch) takeValid(e due.Entry) error {
	state, err := f.check(e)
	if err != nil || !state.valid {
		return err
	}
	f.s.take(e)
	f.collect(e)
	f.early += int(one(state.early))
	return nil
}

// collect adds the key of an entry to the result. It keeps e.Key.
func (f *expirySearch) collect(e due.Entry) {
	f.keys.addShared(e.Database, e.Key)
	f.found++
	if f.bytes += len(e.Key); f.bytes >= maxListedBytes {
		f.end()
	}
}

// end ends the search.
func (f *expirySearch) end() { f.limit, f.budget = f.found, 0 }

// searchSlots collects the keys of the due entries that are not in the queue. It continues at the slot after that of the last search.
func (f *expirySearch) searchSlots() (err error) {
	s := f.s
	added := s.added
	if s.added = 0; s.next > f.r.Time {
		return nil
	}
	f.budget += min(added, f.limit-f.found)
	for n := 0; n < len(s.times) && f.found < f.limit && f.budget > 0 && err == nil; n++ {
		i := s.from
		if s.from++; s.from == len(s.times) {
			s.from = 0
		}
		if s.times[i] == unknownExpiry {
			err = f.skipEmpty(i)
		}
		if err == nil && s.times[i] <= f.r.Time {
			err = f.searchSlot(i)
		}
	}
	s.updateNext()
	return err
}

// skipEmpty looks for the first slot from index i on with an expiry, and notes that the slots before it have none. Its range doubles while it
// finds none. With the whole rest as its range, each call would pass all deleted entries of a database that has no others.
func (f *expirySearch) skipEmpty(i int) error {
	end := min(i+leastSkip+f.skipped, len(f.s.times))
	first := end
	for _, db := range f.databases {
		lower, upper := record.Range(record.Expiry, db, f.data.first+uint16(i), f.data.first+uint16(end-1))
		f.budget--
		err := f.r.State.Scan(lower, upper, func(stored, _ []byte) bool {
			first = min(first, int(record.SlotOf(stored)-f.data.first))
			return false
		})
		if err != nil {
			return err
		}
	}
	if f.skipped += first - i; first < end {
		f.skipped = 0
	}
	for ; i < first; i++ {
		if f.s.times[i] == unknownExpiry {
			f.s.times[i] = noExpiry
		}
	}
	return nil
}

// searchSlot collects the keys of the due entries in the slot at index i, and adds the next entries to the queue. It adds none while the
// queue may have some of them already.
func (f *expirySearch) searchSlot(i int) error {
	s, now, ahead := f.s, f.r.Time, 0
	if s.queued != nil && s.queued[i] <= now {
		ahead = readAhead
	}
	beyond, err := f.scan(i, func(e due.Entry) (bool, error) {
		if e.At > now {
			ahead--
			return ahead >= 0 && s.enqueue(e, now), nil
		}
		if f.found >= f.limit {
			return false, nil
		}
		e.Key = bytes.Clone(e.Key)
		return true, f.takeValid(e)
	})
	if err == nil {
		s.times[i] = beyond
	}
	return err
}

// scan offers the entries that are left to the search in the slot at index i, for each database until accept refuses one. It returns the time
// of the earliest entry that was refused. The key of an entry is valid only during the call.
func (f *expirySearch) scan(i int, accept func(due.Entry) (bool, error)) (beyond int64, err error) {
	slot := f.data.first + uint16(i)
	beyond = noExpiry
	for _, db := range f.databases {
		_, upper := record.Range(record.Expiry, db, slot, slot)
		lower := record.AppendExpiry(nil, db, slot, f.s.times[i], nil) // the store would take time to pass the deleted ones before it
		f.budget--
		var bad error
		err := f.r.State.Scan(lower, upper, func(stored, _ []byte) (accepted bool) {
			e := due.Entry{Database: db, Slot: slot}
			if e.At, e.Key, bad = record.ParseExpiry(stored); bad != nil {
				return false
			}
			if accepted, bad = accept(e); !accepted {
				beyond = min(beyond, e.At)
			}
			return accepted && bad == nil
		})
		if err = errors.Join(err, bad); err != nil {
			return 0, err
		}
	}
	return beyond, nil
}

// entryState compares an entry of the expiry index with the record of its key.
type entryState struct {
	// valid is set if the record names the entry, or is damaged. The index keeps a stale entry if a damaged record was replaced or deleted
	// without being read.
	valid bool
	early bool // the key is not due yet
	parts bool // only parts of the key expire first
}

// check reads the record of an entry. Damage to the record is noted in f.r.
func (f *expirySearch) check(e due.Entry) (entryState, error) {
	f.stored = record.AppendKey(f.stored[:0], e.Database, e.Slot, e.Key)
	if f.unread != nil {
		f.unread(f.stored)
		return entryState{valid: true}, nil
	}
	b, err := f.r.State.Get(f.stored)
	f.readable -= len(b)
	if errors.Is(err, kv.ErrNotFound) {
		return entryState{}, nil
	}
	var r record.Record
	if err == nil {
		r, err = record.Decode(f.stored, b)
	}
	if errors.Is(err, kv.ErrCorrupt) {
		f.r.Corruption = err
		return entryState{valid: true}, nil
	}
	return entryState{valid: r.IndexedAt() == e.At, early: r.DueAt() > f.r.Time, parts: r.ExpireAt != r.DueAt()}, err
}

// prefetch tells the store of the records that check will read. It is called before each entry of a list, with its position.
func (f *expirySearch) prefetch(entries []due.Entry, at int) {
	f.ahead.tell(f.r.State, len(entries), at, func(stored []byte, i int) []byte {
		if e := &entries[i]; len(e.Key) <= maxPrefetchedKey {
			return record.AppendKey(stored, e.Database, e.Slot, e.Key)
		}
		return stored
	})
}
