package hot

import (
	"iter"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/redis/record"
)

const (
	// SampleEvery is the mean number of commands for each sample.
	SampleEvery = 32
	// MaxKey is the length in bytes of the longest key that the sketch counts.
	MaxKey = 4 << 10

	// period is the unit of counting. Rates cover the current period and the one before.
	period     = 5 * time.Second
	hotSamples = 8
	// A key needs a lead of leastLead votes within a period to enter the table.
	ballots   = 2048
	leastLead = 3
	// The table has sets of a few places each. The hash of a key selects its set.
	sets, places = 64, 4
)

// Sampler picks the commands of one session that the sketch counts. Each has the same chance, so neither short connections nor
// repeated patterns escape. The value is the state of a linear congruential generator.
type Sampler uint64

// NewSampler returns the sampler of a session.
func NewSampler(session int64) Sampler { return Sampler(uint64(session) * 0x9e3779b97f4a7c15) }

// Picks reports whether the next command is a sample.
func (s *Sampler) Picks() bool {
	*s = *s*6364136223846793005 + 1442695040888963407
	return *s < 1<<64/SampleEvery
}

// sketch counts the samples of the most frequent keys in fixed memory.
type sketch struct {
	// A ballot holds the leader's tag in the upper 48 bits, and its lead in the others. The tag consists of bits of the key's hash
	// and of the period.
	ballots [ballots]atomic.Uint64
	table   [sets][places]atomic.Pointer[entry]
}

// entry is a key in the table.
type entry struct {
	hash     uint64
	database uint8
	name     string
	since    time.Duration // when the key entered the table
	lead     uint64        // with which it did

	reads, writes counter

	// busy is set while the value is being fetched, and for good when the entry has left the table.
	busy   atomic.Bool
	value  atomic.Pointer[value] // nil without a copy
	demand atomic.Int64          // reads at the level stale since the latest fetch began, up to the number that the next one needs
}

func hashOf(database uint8, key []byte) uint64 {
	return record.HashOf(key) ^ uint64(database)*0x9e3779b97f4a7c15
}

// find returns the entry of a key, or nil.
func (s *sketch) find(hash uint64, database uint8, key []byte) *entry {
	set := &s.table[hash%sets]
	for i := range set {
		if e := set[i].Load(); e != nil && e.hash == hash && e.database == database && e.name == string(key) {
			return e
		}
	}
	return nil
}

// add counts a sample.
func (s *sketch) add(now time.Duration, database uint8, key []byte, write bool) {
	if len(key) > MaxKey {
		return
	}
	hash := hashOf(database, key)
	e := s.find(hash, database, key)
	if e == nil {
		e = s.vote(now, hash, database, key)
	}
	switch {
	case e == nil:
	case write:
		e.writes.add(now)
	default:
		e.reads.add(now)
	}
}

// vote counts a sample of a key that is not in the table. It returns the key's entry if the key has entered it.
func (s *sketch) vote(now time.Duration, hash uint64, database uint8, key []byte) *entry {
	const leadBits, periodBits = 1<<16 - 1, 1<<32 - 1<<16
	ballot := &s.ballots[hash/sets%ballots]
	old, tag := ballot.Load(), hash>>32<<32|periodOf(now)<<16&periodBits
	next := tag | 1
	switch lead := old & leadBits; {
	case old-lead == tag:
		next = tag | min(lead+1, leadBits)
	case lead > 0 && old&periodBits == tag&periodBits:
		ballot.CompareAndSwap(old, old-1)
		return nil
	}
	lead := next & leadBits
	if !ballot.CompareAndSwap(old, next) || lead < leastLead {
		return nil
	}
	place, colder := s.coldest(now, hash)
	if colder != nil && (colder.weight(now) >= lead || !colder.busy.CompareAndSwap(false, true)) {
		return nil
	}
	e := &entry{hash: hash, database: database, name: string(key), since: now, lead: lead}
	if !place.CompareAndSwap(colder, e) {
		return nil
	}
	ballot.Store(0)
	return e
}

// coldest returns a free place in the set of a hash, or else the place with the coldest entry.
func (s *sketch) coldest(now time.Duration, hash uint64) (place *atomic.Pointer[entry], coldest *entry) {
	set := &s.table[hash%sets]
	for i := range set {
		e := set[i].Load()
		if e == nil {
			return &set[i], nil
		}
		if coldest == nil || e.weight(now) < coldest.weight(now) {
			place, coldest = &set[i], e
		}
	}
	return place, coldest
}

// entries yields all entries of the table.
func (s *sketch) entries() iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		for set := range sets {
			for i := range places {
				if e := s.table[set][i].Load(); e != nil && !yield(e) {
					return
				}
			}
		}
	}
}

func (e *entry) samples(now time.Duration) uint64 { return e.reads.recent(now) + e.writes.recent(now) }

func (e *entry) isHot(now time.Duration) bool { return e.samples(now) >= hotSamples }

// weight returns the lead that another key must exceed to take the entry's place. A new entry keeps its own lead for a while.
// Otherwise equally frequent keys would replace each other all the time.
func (e *entry) weight(now time.Duration) uint64 {
	if periodOf(now) <= periodOf(e.since)+1 {
		return e.samples(now) + e.lead
	}
	return e.samples(now)
}

// rate returns the commands a second that a counter of the entry stands for.
func (e *entry) rate(c *counter, now time.Duration) float64 {
	counted := min(now-e.since, period+now%period)
	return float64(c.recent(now)*SampleEvery) / max(counted, time.Second).Seconds()
}

func periodOf(now time.Duration) uint64 { return uint64(now / period) }

// counter counts in the even and the odd period. Each word holds its period in the upper 32 bits, and the count in the others.
type counter [2]atomic.Uint64

func (c *counter) add(now time.Duration) {
	p := periodOf(now)
	word := &c[p%2]
	if old := word.Load(); old>>32 < p {
		word.CompareAndSwap(old, p<<32)
	}
	word.Add(1)
}

// recent returns the count of the current period and the one before.
func (c *counter) recent(now time.Duration) (n uint64) {
	for i := range c {
		if word := c[i].Load(); word>>32+1 >= periodOf(now) {
			n += word & (1<<32 - 1)
		}
	}
	return n
}
