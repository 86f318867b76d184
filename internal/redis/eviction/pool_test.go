package eviction

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/kv"
)

// sortedKeys is a store of keys without values.
type sortedKeys struct {
	kv.Reader
	keys []string
}

func (s *sortedKeys) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	i, _ := slices.BinarySearch(s.keys, string(lower))
	for ; i < len(s.keys) && s.keys[i] < string(upper) && fn([]byte(s.keys[i]), nil); i++ {
	}
	return nil
}

func (s *sortedKeys) Get(key []byte) ([]byte, error) {
	if _, found := slices.BinarySearch(s.keys, string(key)); !found {
		return nil, kv.ErrNotFound
	}
	r := record.Record{Kind: record.String}
	return r.Append(nil, key), nil
}

func stored(db record.Database, key string) string {
	return string(record.AppendKey(nil, db, slot.Of([]byte(key)), []byte(key)))
}

// cache is a tablet from which keys are evicted.
type cache struct {
	sortedKeys
	pool   Pool
	search Search
	source Source
}

func newCache(policy string, seed uint64) *cache {
	c := new(cache)
	c.search = Search{Settings: settings(policy), Accesses: newAccesses(policy, 0), Random: rand.New(rand.NewPCG(seed, 0))}
	c.source = Source{
		Keys: Keys{Store: &c.sortedKeys, Databases: []record.Database{0, 3}, Slots: slot.Range{End: slot.Count}}, Now: start,
		Failed: func(err error) { panic(err) },
	}
	return c
}

// add adds n keys, a millisecond after the previous ones.
func (c *cache) add(db record.Database, prefix string, n int) {
	c.source.Now++
	for i := range n {
		key := fmt.Sprint(prefix, i)
		c.keys = append(c.keys, stored(db, key))
		if a := c.search.Accesses; a != nil {
			a.Add(KeyOf(db, []byte(key)), c.source.Now)
		}
	}
	slices.Sort(c.keys)
}

func (c *cache) evict(t *testing.T, limit int) (keys []string) {
	t.Helper()
	c.source.Stored, c.source.Own = int64(len(c.keys)), int64(len(c.keys))
	for c.pool.Spent(&c.search, 1) && !c.pool.Fill(&c.search, []Source{c.source}, limit) {
	}
	c.pool.Take(&c.search, 1, func(uint32) *Source { return &c.source }, func(victim Candidate) bool {
		i, found := slices.BinarySearch(c.keys, stored(victim.Database, string(victim.Key)))
		if !found {
			t.Fatalf("%s is offered twice", victim.Key)
		}
		c.keys, keys = slices.Delete(c.keys, i, i+1), append(keys, string(victim.Key))
		return len(keys) < limit
	})
	return keys
}

// Keys with one tag, and those of one database, are neighbours in the store.
func TestColdKeysGoFirstWhereverTheyLie(t *testing.T) {
	for _, where := range []struct {
		cold, hot     string
		coldDB, hotDB record.Database
		percent       int // of the evicted keys may be hot; with five random keys for each, 2 would be
	}{
		{"cold", "hot", 0, 0, 2},
		{"cold", "hot{tag}", 0, 0, 2},
		{"cold", "hot", 3, 0, 2},
		{"cold{tag}", "hot", 0, 0, 25}, // until the first hands arrive at the slot
	} {
		hot, all := 0, 0
		for seed := range uint64(4) {
			c := newCache("allkeys-lru", seed)
			c.add(where.coldDB, where.cold, 4000)
			c.add(where.hotDB, where.hot, 2000)
			for len(c.keys) > 4500 {
				for _, key := range c.evict(t, 10) {
					all++
					if strings.HasPrefix(key, "hot") {
						hot++
					}
				}
			}
		}
		if hot*100 > all*where.percent {
			t.Errorf("%+v: %d of %d evicted keys were hot", where, hot, all)
		}
	}
}

func TestRandomEvictionsAreFairToKeysWithOneTag(t *testing.T) {
	c, tagged := newCache("allkeys-random", 1), 0
	c.add(0, "{tag}", 3000)
	c.add(0, "key", 3000)
	for len(c.keys) > 3000 {
		tagged += strings.Count(strings.Join(c.evict(t, 10), ""), "{tag}")
	}
	if tagged < 1100 || tagged > 1900 {
		t.Errorf("%d of 3000 evicted keys had the tag, want about half", tagged)
	}
}

func TestACandidateThatIsUsedAgainStays(t *testing.T) {
	c := newCache("allkeys-lru", 1)
	c.add(0, "old", 10)
	c.add(0, "new", 40)
	gone := c.evict(t, 1)[0]
	c.source.Now++
	for i := range 10 {
		c.search.Accesses.Touch(KeyOf(0, fmt.Append(nil, "old", i)), c.source.Now, 0)
	}
	if next := slices.Concat(c.evict(t, 1), c.evict(t, 1)); !strings.HasPrefix(gone, "old") || len(next) != 1 || !strings.HasPrefix(next[0], "new") {
		t.Errorf("%s went first, and then %v", gone, next)
	}
}

func TestEveryKeyOfATabletCanGoAndNoOther(t *testing.T) {
	c := newCache("allkeys-lfu", 1)
	c.add(0, "a", 500)
	c.add(3, "b", 500)
	c.evict(t, 1)
	c.pool.candidates = nil
	half := slot.Range{First: 4096, End: 8192} // after splits
	c.source.Keys.Slots = half
	inside := func(stored string) bool { return half.Contains(record.SlotOf([]byte(stored))) }
	others := slices.DeleteFunc(slices.Clone(c.keys), inside)
	for len(c.evict(t, 100)) > 0 {
	}
	if !slices.Equal(c.keys, others) {
		t.Errorf("%d keys are left, want the %d of other tablets", len(c.keys), len(others))
	}
}

// expiringKeys is a store with an index of expiries. It counts the records that are read.
type expiringKeys struct {
	sortedKeys
	expireAt map[string]int64 // by stored key
	reads    int
}

func (s *expiringKeys) Get(key []byte) ([]byte, error) {
	s.reads++
	r := record.Record{Kind: record.String, ExpireAt: s.expireAt[string(key)]}
	return r.Append(nil, key), nil
}

// Values may be large. Only the record tells that the index has the time of a field, or that the key has got more time.
func TestASampleByExpiryReadsNoValues(t *testing.T) {
	c, store := newCache("volatile-ttl", 1), &expiringKeys{expireAt: map[string]int64{}}
	for i := range int64(30) {
		key := fmt.Append(nil, i)
		store.keys = append(store.keys, string(record.AppendExpiry(nil, 0, slot.Of(key), start+100+i, key)))
		store.expireAt[stored(0, string(key))] = start + 100 + i
	}
	slices.Sort(store.keys)
	store.expireAt[stored(0, "0")], store.expireAt[stored(0, "1")] = 0, start+1000
	c.source.Keys.Store, c.source.Stored, c.source.Own = store, 30, 30
	if complete := c.pool.Fill(&c.search, []Source{c.source}, 2); !complete || store.reads > 0 {
		t.Fatalf("the sample has read %d records; complete: %v", store.reads, complete)
	}
	var keys []string
	c.pool.Take(&c.search, 1, func(uint32) *Source { return &c.source }, func(victim Candidate) bool {
		keys = append(keys, string(victim.Key))
		return len(keys) < 2
	})
	if !slices.Equal(keys, []string{"2", "3"}) || store.reads != 4 {
		t.Errorf("%q are offered after %d reads, want 2 and 3 after 4", keys, store.reads)
	}
}
