package statemachine

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"pgregory.net/rapid"
)

var limitedPrefixes = []slot.Keyspace{{Prefix: "ab"}, {Prefix: "a"}, {Prefix: "b"}}

// newLimitedPart returns a tablet with all slots.
func newLimitedPart(t rapid.TB) *part {
	p := newPart(t)
	p.state.slots = slot.All
	return p
}

func (p *part) order(o quota.Order) {
	p.apply(Entry{Kind: CountKeyspaces, Commands: []request.Command{request.NewCommand(o.Append(nil))}})
}

// census counts the prefixes that the tally has not counted yet.
func (p *part) census() quota.Found {
	p.t.Helper()
	p.flush()
	view, err := p.store.Snapshot()
	if err != nil {
		p.t.Fatal(err)
	}
	c := p.state.CountPrefixes(p.machine, view)
	for done := false; !done; {
		if done, err = c.Next(3, 1<<20); err != nil {
			p.t.Fatal(err)
		}
	}
	return c.Order().Prefixes
}

// mustTally fails unless each complete prefix has the sizes of the stored keys, also after a restart. It returns their number.
func (p *part) mustTally() (complete int) {
	p.t.Helper()
	p.flush()
	var decoded State
	r := codec.NewReader(p.state.AppendPartition(nil))
	if decoded.DecodePartition(&r); !r.Done() {
		p.t.Fatal("the state cannot be decoded")
	}
	for _, prefix := range limitedPrefixes {
		got, _, counted := decoded.Tally().Of(prefix)
		if !counted {
			continue
		}
		var want quota.Sizes
		for db := range record.Database(2) {
			lower, upper := record.Range(record.Head, db, p.state.slots.First, p.state.slots.Last())
			err := p.store.Scan(lower, upper, func(stored, value []byte) bool {
				if _, _, key, _ := record.ParseKey(stored); prefix.Holds(0, key) {
					r, _ := record.Decode(stored, value)
					want[db] = want[db].Plus(quota.Size{Keys: 1, Expiring: one(r.ExpireAt != 0), Bytes: sizeOf(stored, &r)}, 1)
				}
				return true
			})
			if err != nil {
				p.t.Fatal(err)
			}
		}
		if complete++; *got != want {
			p.t.Fatalf("tablet %d counts %v for %s, and has %v", p.tablet, got[:2], prefix, want[:2])
		}
	}
	return complete
}

// A wrong size would evict keys for nothing, or let a keyspace grow without a bound. Counts are late, and other entries come in between.
func TestATallyHasTheSizesOfItsPrefixes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := newLimitedPart(t)
		var limited []slot.Keyspace
		var found quota.Found
		var split SplitOrder
		key := func() string { return rapid.StringMatching("[abc]{1,2}[01]").Draw(t, "key") }
		write := func(t *rapid.T) {
			k := key()
			c := words(rapid.SampledFrom([][]string{
				{"SET", k, "value"},
				{"SET", k, "v", "EX", "100"},
				{"DEL", k},
				{"PERSIST", k},
				{"RENAME", k, key()},
				{"MOVE", k, "1"},
				{"RPUSH", k, strings.Repeat("v", 3000), strings.Repeat("w", 3000)},
				{"_clear"},
				{"_swap", "0", "1"},
				{"EVAL", "redis.call('DEL', KEYS[1]) redis.call('SET', KEYS[2], 1) redis.call('SET', 'full', 1)", "2", k, key()},
			}).Draw(t, "command")...)
			c.Database = uint8(rapid.IntRange(0, 1).Draw(t, "database"))
			p.apply(Entry{Kind: Write, ID: RequestID{Number: p.index}, Time: someTime, Keyspaces: quota.Mark([]slot.Keyspace{{Prefix: "full"}}, 1), Commands: []request.Command{c}})
		}
		t.Repeat(map[string]func(*rapid.T){
			"write": write, "write again": write, "write more": write,
			"set prefixes": func(t *rapid.T) {
				limited = nil
				for _, prefix := range limitedPrefixes {
					if rapid.IntRange(0, 3).Draw(t, "limited") > 0 {
						limited = append(limited, prefix)
					}
				}
				p.order(quota.Order{Prefixes: limited})
			},
			"count":         func(*rapid.T) { found = p.census() },
			"complete":      func(*rapid.T) { p.order(quota.Order{Prefixes: limited, Found: found}) },
			"prepare split": func(*rapid.T) { p.prepare() },
			"count half": func(*rapid.T) {
				if p.state.upper.begun > 0 {
					split = p.count()
				}
			},
			"split": func(*rapid.T) {
				if upper := p.split(split); upper != nil {
					upper.mustTally()
				}
			},
			"": func(*rapid.T) { p.mustTally() },
		})
		if p.order(quota.Order{Prefixes: limited, Found: p.census()}); p.mustTally() != len(limited) {
			t.Fatalf("a count leaves some of %v incomplete", limited)
		}
	})
}

// The keys of an eviction are stored ones. SWAPDB may have made them those of another database since the leader chose them.
func TestAnEvictionStaysWithinItsKeyspace(t *testing.T) {
	p := newLimitedPart(t)
	all := []slot.Keyspace{{Prefix: "job:"}, {Database: 0}}
	var keys KeyList
	for _, key := range []string{"cached", "job:1"} {
		p.fill(0, key, 0)
		p.fill(1, key, 0)
		keys.add(0, []byte(key))
	}
	evict := Entry{Kind: Eviction, Time: someTime, Keyspaces: quota.Mark(all, 2), Commands: EvictionCommands(keys, p.index)}
	for i, want := range []int{0, 1} {
		p.apply(Entry{Kind: Write, ID: RequestID{Number: p.index}, Time: someTime, Commands: []request.Command{words("_swap", "0", "1")}})
		if n := p.apply(evict).Evicted; n != want {
			t.Fatalf("keys of another keyspace are evicted: %d go after %d exchanges, want %d", n, i+1, want)
		}
	}
}

// Entries and heads without limits have the bytes of format 2, and a tablet of that format counts nothing.
func TestKeyspacesAreStoredOnlyIfThereAreAny(t *testing.T) {
	plain := Entry{Kind: Write, Commands: []request.Command{words("SET", "a", "v")}}
	marked := plain
	marked.Keyspaces = quota.Mark(limitedPrefixes, 2)
	got, err := DecodeEntry(marked.Encode(), new(CommandBuffer))
	if err != nil || !bytes.HasSuffix(marked.Encode(), plain.Encode()) || !IsOrdinary(marked.Encode()) || fmt.Sprint(got.Keyspaces) != fmt.Sprint(marked.Keyspaces) {
		t.Errorf("the keyspaces %v became %v: %v", marked.Keyspaces, got.Keyspaces, err)
	}
	marked.Kind = Split
	if _, err := DecodeEntry(marked.Encode(), new(CommandBuffer)); err == nil {
		t.Error("a split with keyspaces is decoded")
	}
	p := newLimitedPart(t)
	before := p.state.AppendPartition(nil)
	p.order(quota.Order{Prefixes: limitedPrefixes})
	if p.mustTally() != len(limitedPrefixes) {
		t.Error("an empty tablet needs a count")
	}
	if p.order(quota.Order{}); !bytes.Equal(p.state.AppendPartition(nil), before) {
		t.Error("the head keeps bytes of limits that have ended")
	}
	p.state.raised = format.KeyspaceLimits.Since - 1
	if p.order(quota.Order{Prefixes: limitedPrefixes}); p.state.Tally() != nil {
		t.Error("a tablet of an older format has a tally")
	}
}
