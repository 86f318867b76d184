package eviction

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Pool holds the latest sample of the keys that one limit covers on a node. One sample serves many small evictions, because each costs
// several seeks in the store. The zero value is empty. All calls must have the same Settings.
type Pool struct {
	samplers map[uint32]*Sampler // by tablet

	candidates []Candidate // those that were not offered, the coldest first
	size, used int         // the keys of the sample, and those that have had their turn
	ranks      []Rank      // of its Profile

	// The next sample, while it is too small.
	next   []Candidate
	seen   map[Key]bool
	passed int64 // stored keys
}

// Candidate is a key that may be evicted.
type Candidate struct {
	Tablet   uint32
	Database record.Database
	Slot     uint16
	Key      []byte
	// Bytes is the size of the key with its value, or Damage the reason why that is unknown. Take sets them.
	Bytes  int64
	Damage error

	id      Key
	rank    Rank
	sampled int64 // the time of its tablet
	// due is the time by which the order Soonest has ranked it. In the index of expiries, that may be the time of a field, or an early one.
	due    int64
	length int  // of its record, once that is read
	early  bool // its entry in that index is early; known once the record is read
}

// Search tells how keys are ranked.
type Search struct {
	Settings
	// Accesses is needed for the orders LeastRecent and LeastFrequent.
	Accesses *Accesses
	Random   *rand.Rand
}

// Source is a tablet with keys to evict.
type Source struct {
	Tablet uint32
	// Keys are the stored keys among which they lie. The pool sets their Area.
	Keys Keys
	// Stored is the number of these, and Own that of those that the limit covers. For a volatile policy both count keys with an expiry.
	Stored, Own int64
	// Covers reports whether the limit covers a key; nil stands for all keys.
	Covers func(db record.Database, key []byte) bool
	// Soonest visits about n keys or size bytes whose entries in the index of expiries come first. If it is not nil, they stand in for the
	// sample of the order Soonest, unless some of these entries are early.
	Soonest func(n, size int, visit func(db record.Database, slot uint16, key []byte)) error
	// Now is the time of the tablet.
	Now int64
	// Failed is told when its store cannot be read.
	Failed func(error)
}

const (
	// minSample and maxSample bound the number of keys that Fill looks for. A sample with less than fewest keys is no basis for a
	// choice, unless there are no more.
	minSample, maxSample = 10 * strides, 8192
	fewest               = 64
	// maxPassed and maxPassedBytes bound what one call of Fill reads, because the worker waits for it.
	maxPassed, maxPassedBytes = 16384, 8 << 20
	// rankedAgainBytes is the least that a candidate counts for in Take if it gets another rank. All may have early entries in the index.
	rankedAgainBytes = 16 << 10
	// maxSeeks is about the number of tablets that it reads at most.
	maxSeeks = 32
)

// Fill samples the keys of all sources, for about wanted evictions. Each key has the same chance. It reports whether it has replaced
// the candidates. If the limit covers few of the stored keys, that takes several calls.
func (p *Pool) Fill(s *Search, sources []Source, wanted int) (complete bool) {
	var stored, own int64
	for i := range sources {
		stored, own = stored+sources[i].Stored, own+sources[i].Own
	}
	if p.samplers == nil || len(p.samplers) > 2*len(sources) {
		p.samplers = map[uint32]*Sampler{}
	}
	if p.seen == nil {
		p.seen = map[Key]bool{}
	}
	n := min(float64(min(max(wanted*s.each(), minSample), maxSample))*float64(stored)/float64(max(own, 1)), maxPassed)
	for i := range sources {
		from := &sources[i]
		part, least := n*float64(from.Stored)/float64(max(stored, 1)), min(n/maxSeeks, float64(from.Stored))
		if from.Own == 0 || part < least && s.Random.Float64()*least >= part {
			continue
		}
		part = math.Ceil(max(part, least))
		before := p.passed
		if err := p.sample(s, from, int(part), int(maxPassedBytes*min(part/n, 1))); err != nil {
			from.Failed(err)
		}
		if p.passed == before { // its count is too high, or its store is damaged
			p.passed += int64(part)
		}
	}
	if int64(len(p.next)) < min(fewest, own) && p.passed < stored {
		return false
	}
	slices.SortFunc(p.next, coldestFirst)
	p.candidates, p.size, p.used, p.ranks = p.next, len(p.next), 0, nil
	p.next, p.seen, p.passed = nil, nil, 0
	for i, n := 0, min(p.size, MaxRanks); i < n && s.Order != Random; i++ {
		p.ranks = append(p.ranks, p.candidates[(2*i+1)*p.size/(2*n)].rank)
	}
	return true
}

// each returns the number of keys that are sampled for each one that is evicted.
func (s *Search) each() int {
	if s.Order == Random {
		return 2 // so that keys with one tag do not all go together
	}
	return max(s.Samples, 1)
}

// sample adds those to the next sample that the limit covers, of about n keys or size bytes of a tablet.
func (p *Pool) sample(s *Search, from *Source, n, size int) error {
	if s.Order != Soonest || from.Soonest == nil {
		return p.sampleEvenly(s, from, n, size, false)
	}
	first := len(p.next)
	p.passed += from.Stored
	err := from.Soonest(n, size/2, func(db record.Database, slot uint16, key []byte) { p.add(s, from, db, slot, key, 0) }) // rank reads them again
	if err = p.rankFrom(first, s, from, err); err != nil {
		return err
	}
	// An early entry does not tell when its key expires, and the keys that expire first may lie behind any number of such entries.
	all := len(p.next)
	exact := slices.DeleteFunc(p.next[first:], func(c Candidate) bool {
		if c.early {
			delete(p.seen, c.id)
		}
		return c.early
	})
	if p.next = p.next[:first+len(exact)]; len(p.next) == all {
		return nil
	}
	return p.sampleEvenly(s, from, n, size, true)
}

// sampleEvenly is like sample, with the same chance for each key. With byRecord, the order Soonest ranks the keys by their records, unless
// those may have to come from the disk.
func (p *Pool) sampleEvenly(s *Search, from *Source, n, size int, byRecord bool) error {
	if p.samplers[from.Tablet] == nil {
		p.samplers[from.Tablet] = new(Sampler)
	}
	keys := from.Keys
	if keys.Area = record.Head; s.Volatile {
		keys.Area = record.Expiry
	}
	byRecord = byRecord && kv.ColdFetcher(keys.Store) == nil
	first := len(p.next)
	var bad error
	err := p.samplers[from.Tablet].Sample(keys, n, size, s.Random, func(stored []byte) {
		db, key, due, err := parse(stored)
		if byRecord {
			due = 0
		}
		if p.passed, bad = p.passed+1, cmp.Or(bad, err); err == nil {
			p.add(s, from, db, record.SlotOf(stored), key, due)
		}
	})
	return p.rankFrom(first, s, from, cmp.Or(err, bad))
}

// add adds a key to the next sample, if the limit covers it. due is the time of its entry in the index of expiries, or 0.
func (p *Pool) add(s *Search, from *Source, db record.Database, slot uint16, key []byte, due int64) {
	if from.Covers != nil && !from.Covers(db, key) {
		return
	}
	c := Candidate{Tablet: from.Tablet, Database: db, Slot: slot, Key: key, id: KeyOf(db, key), sampled: from.Now, due: due}
	if p.seen[c.id] {
		return
	}
	p.seen[c.id], c.Key = true, bytes.Clone(key)
	if s.Order == Random {
		c.rank = Rank(s.Random.Uint64())
	}
	p.next = append(p.next, c)
}

// rankFrom ranks the candidates of the next sample from the index first on. It drops them if bad is not nil, or if one cannot be read.
func (p *Pool) rankFrom(first int, s *Search, from *Source, bad error) error {
	for i := first; i < len(p.next) && bad == nil; i++ {
		p.next[i].rank, bad = s.rank(from, &p.next[i])
	}
	if bad != nil {
		p.next = p.next[:first]
	}
	return bad
}

// rank returns the rank of a candidate.
func (s *Search) rank(from *Source, c *Candidate) (Rank, error) {
	switch s.Order {
	case LeastRecent, LeastFrequent:
		return s.Accesses.rank(c.id, s.Order, from.Now), nil
	case Soonest:
		var err error
		if c.due == 0 {
			if c.due, _, err = c.read(from.Keys.Store); c.due == 0 && c.Damage == nil { // it is gone, or has lost its expiry
				return 0, err
			}
		}
		return c.rankByDue(), err
	}
	return c.rank, nil
}

func (c *Candidate) rankByDue() Rank { return Rank(math.MaxInt64 - max(c.due-c.sampled, 0)) }

func coldestFirst(a, b Candidate) int {
	return cmp.Or(cmp.Compare(b.rank, a.rank), cmp.Compare(a.id, b.id))
}

// Ranks returns those of the sample's Profile. A random choice has none.
func (p *Pool) Ranks() []Rank { return p.ranks }

// Spent reports whether the candidates in the coldest part of the sample, from 0 to 1, have had their turn. No more than one of
// Settings.Samples gets one.
func (p *Pool) Spent(s *Search, part float64) bool {
	return len(p.candidates) == 0 || float64(p.used) >= float64(p.size)*min(part, 1/float64(s.each()))
}

// Upcoming calls visit with the stored key of each candidate that will have its turn before the pool is Spent.
func (p *Pool) Upcoming(s *Search, part float64, visit func(stored []byte)) {
	var stored []byte
	for rest := *p; !rest.Spent(s, part); rest.candidates, rest.used = rest.candidates[1:], rest.used+1 {
		c := &rest.candidates[0]
		stored = record.AppendKey(stored[:0], c.Database, c.Slot, c.Key)
		visit(stored)
	}
}

// Take offers the coldest candidates that may still be evicted, until accept returns false, the pool is Spent, or it has read
// maxPassedBytes of keys that stay. source returns the tablet with a number as it is now, or nil if it has no keys to evict any more.
func (p *Pool) Take(s *Search, part float64, source func(tablet uint32) *Source, accept func(Candidate) (more bool)) {
	for more, passed := true, 0; more && passed < maxPassedBytes && !p.Spent(s, part); {
		c := p.candidates[0]
		p.candidates, p.used = p.candidates[1:], p.used+1
		from := source(c.Tablet)
		if from == nil || !from.Keys.Slots.Contains(c.Slot) || from.Covers != nil && !from.Covers(c.Database, c.Key) {
			continue
		}
		if s.Order.NeedsAccesses() && s.Accesses.Use(c.id, from.Now).Idle < from.Now-c.sampled {
			continue // it has been used since
		}
		switch expireAt, found, err := c.read(from.Keys.Store); {
		case err != nil:
			from.Failed(err)
		case !found:
		case s.Volatile && expireAt == 0 && c.Damage == nil: // it has lost its expiry, or is a hash of which only fields expire
			p.used, passed = p.used-1, passed+c.length // or many of these would keep all others from their turn
		case s.Order == Soonest && expireAt > c.due: // it was ranked by a field, or has got more time
			c.due = expireAt
			c.rank = c.rankByDue()
			at, _ := slices.BinarySearchFunc(p.candidates, c, coldestFirst)
			p.candidates, p.used, passed = slices.Insert(p.candidates, at, c), p.used-1, passed+max(c.length, rankedAgainBytes)
		default:
			more = accept(c)
		}
	}
	if len(p.candidates) == 0 {
		p.candidates = nil
	}
}

// read reads the record of the candidate, and sets Bytes or Damage.
func (c *Candidate) read(store kv.Reader) (expireAt int64, found bool, err error) {
	stored := record.AppendKey(nil, c.Database, c.Slot, c.Key)
	b, err := store.Get(stored)
	var r record.Record
	if err == nil {
		r, err = record.Decode(stored, b)
	}
	c.Bytes, c.length, c.Damage = int64(len(stored)+len(b)), len(b), nil
	switch {
	case errors.Is(err, kv.ErrNotFound):
		return 0, false, nil
	case errors.Is(err, kv.ErrCorrupt):
		c.Damage = err
		return 0, true, nil
	case err != nil:
		return 0, false, err
	}
	c.Bytes, c.early = int64(len(stored)+r.Size())+collection.ElementBytes(&r), r.Indexed != 0
	return r.ExpireAt, true, nil
}

// parse returns the database and the name in a stored key, which it aliases, and the time in that of an expiry.
func parse(stored []byte) (db record.Database, key []byte, due int64, err error) {
	area, db, _ := record.AreaOf(stored)
	if area == record.Expiry {
		due, key, err = record.ParseExpiry(stored)
	} else {
		_, _, key, err = record.ParseKey(stored)
	}
	return db, key, due, err
}
