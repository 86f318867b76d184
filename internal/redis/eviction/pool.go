package eviction

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/quorddb/quord/internal/redis/record"
)

// Pool holds the coldest keys of a tablet's latest sample. One sample serves many small evictions, because each costs several
// seeks in the store. The zero value is empty.
type Pool struct {
	sampler    Sampler
	policy     Policy
	sampled    int64       // the time of the sample
	candidates []Candidate // the coldest first
}

// Candidate is a key that may be evicted. It may have been changed or deleted since it was sampled.
type Candidate struct {
	Database record.Database
	Slot     uint16
	Key      []byte

	id       Key
	coldness uint64
}

// Search is a request for keys to evict, by any order but Soonest.
type Search struct {
	Settings
	// Keys are those of the tablet. Take sets their Area.
	Keys Keys
	// Accesses is nil for the order Random.
	Accesses *Accesses
	Now      int64
	Random   *rand.Rand
}

// The bounds of the number of keys in a sample.
const (
	minSample = 10 * strides
	maxSample = 8192
)

// Take offers candidates, the coldest first, until accept has taken limit of them or the pool is empty. So it may find none
// although there are some; another call then goes on with other keys.
func (p *Pool) Take(s *Search, limit int, accept func(Candidate) (bool, error)) error {
	if len(p.candidates) < limit || p.policy != s.Policy {
		if err := p.fill(s, limit); err != nil {
			return err
		}
	}
	for limit > 0 && len(p.candidates) > 0 {
		c := p.candidates[0]
		p.candidates = p.candidates[1:]
		if s.Accesses != nil && s.Accesses.Use(c.id, s.Now).Idle < s.Now-p.sampled {
			continue // it has been used since
		}
		taken, err := accept(c)
		if err != nil {
			return err
		}
		if taken {
			limit--
		}
	}
	if len(p.candidates) == 0 {
		p.candidates = nil
	}
	return nil
}

// fill replaces the candidates by the coldest keys of a new sample: one of every Settings.Samples.
func (p *Pool) fill(s *Search, wanted int) error {
	samples := max(s.Samples, 1)
	if s.Order == Random {
		samples = 2 // so that keys with one tag do not all go together
	}
	s.Keys.Area = record.Head
	if s.Volatile {
		s.Keys.Area = record.Expiry
	}
	var sample []Candidate
	var bad error
	seen := map[Key]bool{}
	err := p.sampler.Sample(s.Keys, min(max(wanted*samples, minSample), maxSample), s.Random, func(stored []byte) {
		c, err := parse(stored)
		if bad = cmp.Or(bad, err); err != nil || seen[c.id] {
			return
		}
		seen[c.id], c.Key, c.coldness = true, bytes.Clone(c.Key), s.coldness(c.id)
		sample = append(sample, c)
	})
	if err = cmp.Or(err, bad); err != nil {
		return err
	}
	slices.SortFunc(sample, func(a, b Candidate) int { return cmp.Or(cmp.Compare(b.coldness, a.coldness), cmp.Compare(a.id, b.id)) })
	p.policy, p.sampled, p.candidates = s.Policy, s.Now, slices.Clone(sample[:(len(sample)+samples-1)/samples])
	return nil
}

func (s *Search) coldness(k Key) uint64 {
	if s.Accesses == nil {
		return s.Random.Uint64()
	}
	return s.Accesses.coldness(s.Accesses.Use(k, s.Now))
}

// parse returns the candidate with a stored key. Its Key aliases stored.
func parse(stored []byte) (c Candidate, err error) {
	area, db, _ := record.AreaOf(stored)
	if area == record.Expiry {
		_, c.Key, err = record.ParseExpiry(stored)
	} else {
		_, _, c.Key, err = record.ParseKey(stored)
	}
	if err != nil {
		return c, err
	}
	c.Database, c.Slot, c.id = db, record.SlotOf(stored), KeyOf(db, c.Key)
	return c, nil
}
