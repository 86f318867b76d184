package valuecache

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

func setOp(key, value string) kv.Op {
	return kv.Op{Kind: kv.Set, Key: []byte(key), Value: []byte(value)}
}

func delOp(key string) kv.Op { return kv.Op{Kind: kv.Delete, Key: []byte(key)} }

func rangeOp(lower, upper string) kv.Op {
	return kv.Op{Kind: kv.DeleteRange, Key: []byte(lower), Value: []byte(upper)}
}

func miss(t *testing.T, c *Cache, key string) Ticket {
	t.Helper()
	v, ticket, ok := c.Get([]byte(key))
	if ok {
		t.Fatalf("%q is cached as %q", key, v)
	}
	return ticket
}

func hit(t *testing.T, c *Cache, key, want string) {
	t.Helper()
	if v, _, ok := c.Get([]byte(key)); !ok || string(v) != want {
		t.Fatalf("%q is cached as %q, %v; want %q", key, v, ok, want)
	}
}

func (c *Cache) write(ops ...kv.Op) {
	c.begin(ops...)
	c.End()
}

// begin does with the cache what a checkpoint does before its commit.
func (c *Cache) begin(ops ...kv.Op) {
	for i := range ops {
		if op := &ops[i]; op.Kind == kv.DeleteRange {
			c.HideRanges([]memkey.Range{{Lower: string(op.Key), Upper: string(op.Value)}})
		} else {
			c.Update(string(op.Key), op.Value, true)
		}
	}
}

// evictShort evicts all short pairs.
func (c *Cache) evictShort() {
	for i := range c.shards {
		for s := &c.shards[i].short; len(s.chunks) > 0; {
			s.dropOldest(noPairs)
		}
	}
}

// A slow reader may return with a value from before a Write. If it inserted that value into the cache, all later
// readers would get an old value. There is one case for each possible order of the reader and the Write.
func TestSlowReaderInsertsNothingStale(t *testing.T) {
	for name, ops := range map[string][]kv.Op{
		"set": {setOp("key", "new")}, "delete": {delOp("key")}, "range": {rangeOp("k", "l")},
		"set after a range": {rangeOp("k", "l"), setOp("key", "new")},
	} {
		t.Run(name, func(t *testing.T) {
			stale := func(t *testing.T, c *Cache, tk Ticket) {
				t.Helper()
				c.Insert(tk, []byte("key"), []byte("old"))
				if v, _, ok := c.Get([]byte("key")); ok && string(v) == "old" {
					t.Fatal("a stale value is cached")
				}
			}
			t.Run("a Write between miss and insertion", func(t *testing.T) {
				c := New(1 << 20)
				tk := miss(t, c, "key")
				c.write(ops...)
				stale(t, c, tk)
			})
			t.Run("a Write that began between", func(t *testing.T) {
				c := New(1 << 20)
				tk := miss(t, c, "key")
				c.begin(ops...)
				stale(t, c, tk)
				c.End()
				stale(t, c, tk)
			})
			t.Run("a Write that ended between", func(t *testing.T) {
				c := New(1 << 20)
				c.begin(ops...)
				c.evictShort()
				tk := miss(t, c, "key")
				c.End()
				stale(t, c, tk)
			})
			t.Run("within a Write", func(t *testing.T) {
				c := New(1 << 20)
				c.begin(ops...)
				c.evictShort()
				stale(t, c, miss(t, c, "key"))
				c.End()
				if v, _, ok := c.Get([]byte("key")); ok && string(v) == "old" {
					t.Fatal("a stale value is cached")
				}
			})
		})
	}
}

// Between the commit in Pebble and its end in the cache, a read from Pebble returns the new value. So the cache must
// not return the old one.
func TestWriteUnderWayHidesTheOldValue(t *testing.T) {
	for name, op := range map[string]kv.Op{
		"set": setOp("key", "new"), "delete": delOp("key"), "range": rangeOp("key", "kez"),
		"too large": {Kind: kv.Set, Key: []byte("key"), Value: make([]byte, maxCachedValue+1)},
	} {
		c := New(1 << 20)
		c.write(setOp("key", "old"))
		hit(t, c, "key", "old")
		c.begin(op)
		for range 2 { // before and after the end
			if name == "set" {
				hit(t, c, "key", "new")
			} else {
				miss(t, c, "key")
			}
			c.End()
		}
	}
}

// Values stay in the cache after they were written or read.
func TestCacheKeeps(t *testing.T) {
	c := New(1 << 20)
	c.Insert(miss(t, c, "read"), []byte("read"), []byte("1"))
	hit(t, c, "read", "1")
	c.write(setOp("written", "2"), setOp("gone", "3"), delOp("gone"), delOp("back"), setOp("back", "4"))
	hit(t, c, "written", "2")
	miss(t, c, "gone")
	hit(t, c, "back", "4")
	c.write(rangeOp("written", "written\x00"))
	miss(t, c, "written")
	hit(t, c, "back", "4")
	c.Insert(miss(t, c, "written"), []byte("written"), []byte("5"))
	hit(t, c, "written", "5")
	var none *Cache
	none.write(setOp("a", "1"))
	miss(t, none, "a")
}

// The cache stays within its bound and keeps hot values.
func TestCacheIsBounded(t *testing.T) {
	for _, bytes := range []int64{1, 5000, 1 << 20, 40 << 20} {
		c := New(bytes)
		random := rand.New(rand.NewPCG(1, uint64(bytes)))
		hot := []byte("hot")
		c.write(setOp("hot", "value"))
		_, _, kept := c.Get(hot)
		for i := range 30_000 {
			key := fmt.Appendf(nil, "key%d", random.IntN(20_000))
			value := make([]byte, random.IntN(200))
			if i%100 == 0 {
				value = make([]byte, random.IntN(2*maxCachedValue))
			}
			if i%2 == 0 {
				c.write(kv.Op{Kind: kv.Set, Key: key, Value: value})
			} else if _, tk, ok := c.Get(key); !ok {
				c.Insert(tk, key, value)
			}
			if _, _, ok := c.Get(hot); ok != kept {
				t.Fatalf("%d bytes: a hot value was evicted", bytes)
			}
		}
		m := c.Metrics()
		if m.Bytes > m.LimitBytes || m.LimitBytes > bytes {
			t.Errorf("%d bytes: %d are used, the limit is said to be %d", bytes, m.Bytes, m.LimitBytes)
		}
		var sum int64
		entries := 0
		for i := range c.shards {
			s := &c.shards[i]
			listed := 0
			for id, e := range s.buckets {
				for ; e != nil; e = e.next {
					listed++
					if memkey.Bucket(e.key) != id || e.next != nil && e.next.previous != e {
						t.Errorf("entry %q is in the wrong place of its bucket", e.key)
					}
				}
			}
			if s.entries.Len() != len(s.clock) || listed != len(s.clock) {
				t.Errorf("a shard has %d entries, %d in its clock, %d in buckets", s.entries.Len(), len(s.clock), listed)
			}
			for place, e := range s.clock {
				if e.clockIndex != place || s.find([]byte(e.key), memkey.Hash([]byte(e.key))) != e {
					t.Errorf("entry %q does not know its place", e.key)
				}
				sum += e.cost()
			}
			checkSlab(t, &s.short)
			sum, entries = sum+s.short.bytes(), entries+len(s.clock)+s.short.len
		}
		if sum != m.Bytes || entries != m.Entries {
			t.Errorf("%d bytes in %d entries, metrics say %d in %d", sum, entries, m.Bytes, m.Entries)
		}
	}
}

// Readers of the same long value share one copy. Separate copies could exceed the memory of the machine.
func TestALongValueIsSharedByItsReaders(t *testing.T) {
	c := New(1 << 20)
	long := make([]byte, maxCachedValue+1)
	key := []byte("k")
	_, ticket, ok := c.Get(key)
	if ok || c.MaybeLong(ticket) {
		t.Fatal("an empty cache knows the key")
	}
	c.Insert(ticket, key, long)
	got, again, ok := c.Get(key)
	if !ok || !c.MaybeLong(again) || len(got) != len(long) || &got[0] != &long[0] {
		t.Fatalf("a second reader got %d bytes of its own, %v", len(got), ok)
	}
	if m := c.Metrics(); m.Bytes > 1000 {
		t.Errorf("the value counts %d bytes although the cache does not keep it", m.Bytes)
	}
	c.begin(kv.Op{Kind: kv.Set, Key: key, Value: []byte("short")})
	if got, _, _ := c.Get(key); len(got) == len(long) {
		t.Error("a value is served while it is being replaced")
	}
	c.End()
	if got, _, ok := c.Get(key); !ok || string(got) != "short" {
		t.Errorf("after it was replaced: %.10q, %v", got, ok)
	}
	runtime.KeepAlive(long)

	// Without readers, the value is freed, and the next reader loads it again.
	key = []byte("l")
	_, ticket, _ = c.Get(key)
	c.Insert(ticket, key, make([]byte, maxCachedValue+1))
	runtime.GC()
	_, ticket, ok = c.Get(key)
	if ok {
		t.Error("the cache keeps a long value alive")
	}
	long = make([]byte, maxCachedValue+2)
	c.Insert(ticket, key, long)
	if got, _, ok := c.Get(key); !ok || len(got) != len(long) {
		t.Errorf("after it was read again: %d bytes, %v", len(got), ok)
	}
	runtime.KeepAlive(long)
}

// A client that writes many new keys does not evict the values that others read. But the next read of such a key caches it.
func TestNewKeysEvictNothing(t *testing.T) {
	c := New(1 << 20)
	const read = 500
	written := strings.Repeat("2", 100)
	for i := range read {
		key := fmt.Sprintf("read%d", i)
		c.Insert(miss(t, c, key), []byte(key), []byte("1"))
	}
	for i := range 100 {
		var ops []kv.Op
		for j := range 200 {
			ops = append(ops, setOp(fmt.Sprintf("written%d", i*200+j), written))
		}
		c.write(ops...)
	}
	for i := range read {
		hit(t, c, fmt.Sprintf("read%d", i), "1")
	}
	c.write(setOp("read7", "3"))
	hit(t, c, "read7", "3")
	c.Insert(miss(t, c, "written19999"), []byte("written19999"), []byte("2"))
	hit(t, c, "written19999", "2")
}

// A value that enters a full cache stays until the hand of the clock has gone round, whatever room it needs.
func TestAFullCacheKeepsWhatWasReadLast(t *testing.T) {
	c := New(minShardBytes) // one shard, so the hash plays no part
	key := func(i int) string { return fmt.Sprintf("key%d", i) }
	for i := range 5000 {
		c.Insert(miss(t, c, key(i)), []byte(key(i)), make([]byte, i%300*(1+i/2500*5)))
		for back := range min(i, 3) {
			if k, s := []byte(key(i-back)), &c.shards[0]; s.find(k, memkey.Hash(k)) == nil && s.short.find(k, memkey.Hash(k)) < 0 {
				t.Fatalf("key %d was evicted for key %d", i-back, i)
			}
		}
	}
}

// A deleted collection may have more entries in the cache than are removed at once.
func TestALargeRangeIsRemoved(t *testing.T) {
	c := New(2*minShardBytes - 1)
	var ops []kv.Op
	for i := range 3 * maxLocked {
		ops = append(ops, setOp(fmt.Sprintf("a%03d", i), strings.Repeat("1", 1+i%2*maxSlabPair)))
	}
	c.write(append(ops, setOp("b", "2"))...)
	hit(t, c, "a000", "1")
	c.HideRanges([]memkey.Range{{Lower: "a1", Upper: "a2"}, {Lower: "a3", Upper: "b"}}, []memkey.Range{{Lower: "a", Upper: "a3"}})
	c.End()
	for i := range ops {
		miss(t, c, string(ops[i].Key))
	}
	hit(t, c, "b", "2")
}
