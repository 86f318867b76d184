package valuecache

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// checkSlab checks that the cells, the counts and the chains of a slab agree.
func checkSlab(t *testing.T, s *slab) {
	t.Helper()
	chained := map[spot]bool{}
	for _, chains := range s.chains {
		for i := 0; chains != nil && i < len(chains); i++ {
			for where := chains[i]; s.holds(where); where = s.at(where).previous() {
				chained[where] = true
			}
		}
	}
	pairs, live := 0, 0
	for i, c := range s.cells {
		if c.tag == 0 {
			continue
		}
		p := s.at(c.spot)
		if s.find(p.key(), memkey.Hash(p.key())) != i || !chained[c.spot] {
			t.Fatalf("%q is not found in its cell or its chain", p.key())
		}
		pairs, live = pairs+1, live+p.size()
	}
	if pairs != s.len || live != s.live {
		t.Fatalf("the slab has %d pairs of %d bytes, and counts %d of %d", pairs, live, s.len, s.live)
	}
}

// The cache returns only current values, and never changes one that a reader holds. The numbers of chunks wrap around meanwhile.
func TestCacheAgreesWithAModel(t *testing.T) {
	for _, size := range []int64{3000, 20_000, minShardBytes} {
		c, random := New(size), rand.New(rand.NewPCG(1, uint64(size)))
		c.shards[0].short.first = 1<<16 - 50
		model, held := map[string]string{}, map[string][]byte{}
		draw := func() string {
			return string([]byte{"ab\xff"[random.IntN(3)], "\x00\x01\xff"[random.IntN(3)], byte(random.IntN(16) * 17), 'x'})[:1+random.IntN(4)]
		}
		hits := 0
		for step := range short.Choose(200_000, 30_000) {
			key := draw()
			switch n := random.IntN(200); {
			case n == 0:
				upper := draw()
				c.write(rangeOp(key, upper))
				for k := range model {
					if key <= k && k < upper {
						delete(model, k)
					}
				}
				checkSlab(t, &c.shards[0].short)
			case n < 10:
				c.write(delOp(key))
				delete(model, key)
			case n < 100:
				model[key] = fmt.Sprint(step, strings.Repeat("v", random.IntN(1<<random.IntN(12))))
				c.write(setOp(key, model[key]))
			default:
				want, exists := model[key]
				if got, ticket, ok := c.Get([]byte(key)); ok && (!exists || string(got) != want) {
					t.Fatalf("%d bytes, step %d: %q is %.20q, want %.20q", size, step, key, got, want)
				} else if ok {
					hits, held[want] = hits+1, got
				} else if exists {
					c.Insert(ticket, []byte(key), []byte(want))
				}
			}
			if m := c.Metrics(); m.Bytes > m.LimitBytes {
				t.Fatalf("%d bytes, step %d: the cache takes %d", size, step, m.Bytes)
			}
		}
		for want, got := range held {
			if string(got) != want {
				t.Fatalf("%d bytes: the value %.20q of a reader has become %.20q", size, want, got)
			}
		}
		if hits < 100 {
			t.Errorf("%d bytes: only %d hits", size, hits)
		}
	}
}

// Overwrites leave garbage, and deletions leave nothing else. Neither may keep the memory of a cache that is far from full.
func TestTheSlabFreesItsGarbage(t *testing.T) {
	c := New(64 << 20)
	var ops []kv.Op
	for i := range 50_000 {
		ops = append(ops, kv.Op{Kind: kv.Set, Key: fmt.Appendf(nil, "key%d", i), Value: make([]byte, 200)})
	}
	c.write(ops...)
	first := c.Metrics().Bytes
	for range 4 {
		c.write(ops...)
	}
	if m := c.Metrics(); m.Entries != len(ops) || m.Bytes > 2*first {
		t.Errorf("%d pairs take %d bytes, at first %d", m.Entries, m.Bytes, first)
	}
	c.write(rangeOp("k", "l"))
	if m := c.Metrics(); m.Entries != 0 || m.Bytes != 0 {
		t.Errorf("after the deletion, %d pairs take %d bytes", m.Entries, m.Bytes)
	}
}

// To delete one collection must not take the time for millions of other keys.
func TestADeletedRangeFollowsOnlyItsChains(t *testing.T) {
	s := slab{chunkBytes: maxChunkBytes}
	for slot := range 16384 {
		for _, kind := range []byte("er") {
			key := []byte{kind, byte(slot >> 8), byte(slot), 'x'}
			s.add(memkey.Hash(key), key, nil)
		}
	}
	looked, deleted := 0, []byte("e\x01\x02x")
	s.removeIf(chainsOf([][]memkey.Range{{{Lower: "e\x01\x02a", Upper: "e\x01\x02z"}}}), func(key []byte) bool { return bytes.Equal(key, deleted) }, func() { looked++ })
	if looked != 16384/256 || s.find(deleted, memkey.Hash(deleted)) >= 0 || s.len != 2*16384-1 {
		t.Errorf("the deletion looks at %d pairs, and leaves %d", looked, s.len)
	}
}

// When the work turns from long values to short ones, or back, the old ones leave the cache.
func TestColdValuesYieldToThoseOfAnotherLength(t *testing.T) {
	c := New(minShardBytes)
	for phase, length := range []int{2000, 100, 2000} {
		keys, hits := minShardBytes*7/10/(length+EntryCost/4), 0
		for range 12 {
			hits = 0
			for i := range keys {
				key := fmt.Appendf(nil, "%d:%d", phase, i)
				if _, ticket, ok := c.Get(key); ok {
					hits++
				} else {
					c.Insert(ticket, key, make([]byte, length))
				}
			}
		}
		if hits < keys*9/10 {
			t.Errorf("values of %d bytes: %d of %d keys are cached", length, hits, keys)
		}
	}
}
