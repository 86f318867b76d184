package statemachine

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"pgregory.net/rapid"
)

// fill writes a value, with an expiry unless life is 0.
func (p *part) fill(database uint8, key string, life int) {
	p.t.Helper()
	c := words("SET", key, "value")
	if life > 0 {
		c = words("SET", key, "value", "PX", fmt.Sprint(life))
	}
	c.Database = database
	p.apply(Entry{Kind: Write, ID: RequestID{Number: p.index}, Time: someTime, Commands: []request.Command{c}})
}

func policy(name string) eviction.Settings {
	return eviction.SettingsOf(map[string]string{"maxmemory-policy": name})
}

// find returns keys to evict.
func (p *part) find(soonest bool, limit int) KeyList {
	p.t.Helper()
	p.flush()
	r := ReadContext{State: p.store, Time: someTime, Seed: p.index, Databases: p.state.Databases, Sizes: &p.state.Sizes}
	if !soonest {
		return p.sample(&r, "allkeys-random", limit)
	}
	keys, err := p.applier.FindSoonest(&r, limit, 1<<30)
	if err != nil {
		p.t.Fatal(err)
	}
	return keys
}

func (p *part) sample(r *ReadContext, by string, limit int) KeyList {
	return sampleKeys(p.t, &p.pool, r, by, limit)
}

// sampleKeys returns keys to evict from a tablet with all slots, by a random policy.
func sampleKeys(t rapid.TB, pool *eviction.Pool, r *ReadContext, by string, limit int) (keys KeyList) {
	s := eviction.Search{Settings: policy(by), Random: rand.New(rand.NewPCG(r.Seed, 0))}
	from := eviction.Source{
		Keys: eviction.Keys{Store: r.State, Databases: []record.Database{0, 1, 2}, Slots: slot.All}, Stored: r.Sizes.Keys.Total(), Own: r.Sizes.Keys.Total(),
		Failed: func(err error) { t.Fatal(err) },
	}
	for pool.Spent(&s, 1) && !pool.Fill(&s, []eviction.Source{from}, limit) {
	}
	pool.Take(&s, 1, func(uint32) *eviction.Source { return &from }, func(c eviction.Candidate) bool {
		keys.add(c.Database, c.Key)
		return keys.Len() < limit
	})
	return keys
}

// Keys that expire go before others that expire later, and keys without an expiry never go.
func TestTheKeysThatExpireSoonestAreEvicted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p, lives, left := newPart(t), map[string]int{}, 0
		for i := range rapid.IntRange(1, 60).Draw(t, "keys") {
			key, life := fmt.Sprint(i), rapid.IntRange(0, 50).Draw(t, "life")
			p.fill(uint8(i%3), key, life)
			if life > 0 {
				lives[key] = life
			} else {
				left++
			}
		}
		if rapid.Bool().Draw(t, "new leader") {
			p.applier.Expiries().Forget()
		}
		for calls := 0; len(lives) > 0; calls++ {
			if calls > 200 {
				t.Fatalf("%d keys are not found", len(lives))
			}
			p.sweep(t, someTime) // a new leader learns when keys expire
			soonest := 1 << 20
			for _, life := range lives {
				soonest = min(soonest, life)
			}
			limit := rapid.IntRange(1, 5).Draw(t, "limit")
			keys, early := p.find(true, limit), false
			for _, c := range keys {
				for _, k := range c.Args {
					life, expires := lives[string(k)]
					if !expires {
						t.Fatalf("%q has no expiry, and is to go", k)
					}
					early = early || life == soonest
					delete(lives, string(k))
				}
			}
			n := p.apply(Entry{Kind: Eviction, Time: someTime, Commands: EvictionCommands(keys, p.index)}).Evicted
			if n != keys.Len() || n > limit || n > 0 && !early {
				t.Fatalf("%d of %d keys went, the first one among them: %t", n, keys.Len(), early)
			}
		}
		p.flush()
		if n := p.state.Keys.Total(); n != int64(left) {
			t.Fatalf("%d keys are left, want %d", n, left)
		}
	})
}

// A random eviction can hit any key of any database, and frees what the state counts.
func TestAnyKeyCanBeEvicted(t *testing.T) {
	p, hits := newPart(t), map[string]int{}
	for i := range 60 {
		p.fill(uint8(i%3), fmt.Sprint(i), i%2*1000)
	}
	for range 3000 {
		for _, c := range p.find(false, 1) {
			hits[string(c.Args[0])]++
		}
		p.index++ // the seed
	}
	if len(hits) != 60 {
		t.Errorf("%d of 60 keys were chosen", len(hits))
	}
	for calls := 0; p.state.Keys.Total() > 0 && calls < 100; calls++ {
		keys, before := p.find(false, 50), p.state.Bytes.Total()
		r := p.apply(Entry{Kind: Eviction, Time: someTime, Commands: EvictionCommands(keys, p.index)})
		if r.Freed != before-p.state.Bytes.Total() || r.Evicted == 0 {
			t.Fatalf("%d keys went and freed %d bytes; the state shrank by %d", r.Evicted, r.Freed, before-p.state.Bytes.Total())
		}
	}
	p.flush()
	if s := &p.state.Sizes; *s != (Sizes{}) {
		t.Errorf("an empty tablet has the sizes %v", s)
	}
	// Only the notes on deletions stay.
	if err := p.store.Scan([]byte{byte(record.Head)}, []byte{byte(record.Deletion)}, func(k, _ []byte) bool { t.Errorf("%q is left", k); return true }); err != nil {
		t.Fatal(err)
	}
}

// A client may have made a key permanent, or have given it a new value, since the leader chose it.
func TestAKeyThatWasWrittenSinceStays(t *testing.T) {
	p := newPart(t)
	p.fill(0, "old", 10)
	p.fill(0, "new", 10)
	p.sweep(nil, someTime)
	keys, chosen := p.find(true, 10), p.index
	c := words("PERSIST", "new")
	p.apply(Entry{Kind: Write, ID: RequestID{Number: p.index}, Time: someTime, Commands: []request.Command{c}})
	n := p.apply(Entry{Kind: Eviction, Time: someTime, Commands: EvictionCommands(keys, chosen)}).Evicted
	if keys.Len() != 2 || n != 1 || p.state.Keys.Total() != 1 || p.state.Expiring.Total() != 0 {
		t.Errorf("%d of %d keys went, %d are left", n, keys.Len(), p.state.Keys.Total())
	}
}

// The worker waits for the search, which reads the record of each key.
func TestTheSearchForTheSoonestKeysEndsAtItsSize(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := newPart(t)
		for i := range 20 {
			p.fill(0, fmt.Sprint(i), 100+i)
		}
		p.sweep(t, someTime) // the leader learns when keys expire
		all := p.find(true, 20)
		r := ReadContext{State: p.store, Time: someTime, Databases: p.state.Databases, Sizes: &p.state.Sizes}
		size := rapid.IntRange(1, 50).Draw(t, "size")
		keys, err := p.applier.FindSoonest(&r, 20, size)
		if n := keys.Len(); err != nil || n == 0 || n > size/len("value")+1 || all.Len() <= n {
			t.Fatalf("within %d bytes it finds %d of %d keys: %v", size, n, all.Len(), err)
		}
	})
}
