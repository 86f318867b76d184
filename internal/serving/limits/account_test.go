package limits

import (
	"reflect"
	"testing"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/quota"
)

func holds(bytes int64, slots slot.Range) holding {
	return holding{quota.Size{Bytes: bytes}, int64(slots.End - slots.First), fingerprintOf(slots)}
}

// While leaders change, the reports have some tablets twice and others not at all. The total follows only the writes.
func TestATabletCountsOnceWhileItsLeaderChanges(t *testing.T) {
	lower, upper := slot.All.Halves()
	var a account
	want := func(when string, bytes int64, counted int) {
		t.Helper()
		if a.total.Bytes != bytes || a.counted() != counted {
			t.Errorf("%s, the total is %d bytes of %d %%, want %d of %d %%", when, a.total.Bytes, a.counted(), bytes, counted)
		}
	}
	a.changeOwn(holding{}, holds(10, lower), quota.Size{})
	want("before any report", 10, 50)
	first := &part{holding: holds(1000, upper)}
	a.changeOther(nil, first)
	want("with all tablets", 1010, 100)
	a.changeOwn(holding{}, holds(1000, upper), quota.Size{})
	want("with one twice", 1010, 100)
	a.changeOwn(holds(10, lower), holding{}, quota.Size{})
	want("with one twice, and the other missing", 1010, 100)
	a.changeOwn(holds(1000, upper), holds(1005, upper), quota.Size{Bytes: 5})
	second := &part{holding: first.holding, growth: quota.Size{Bytes: 2}}
	a.changeOther(first, second)
	want("after writes at both nodes", 1017, 100)
	a.changeOther(second, nil)
	want("without the other node", 1017, 100)
	a.changeOther(nil, &part{holding: holds(13, lower)})
	want("with all tablets again", 1018, 100)
}

// A key counts for its most specific keyspace, and is subtracted once from the next one.
func TestInnerPrefixes(t *testing.T) {
	all := []slot.Keyspace{{Prefix: "abc"}, {Prefix: "ab"}, {Prefix: "ax"}, {Prefix: "a"}, {Prefix: "b"}}
	for k, want := range map[slot.Keyspace][]slot.Keyspace{all[0]: nil, all[1]: all[:1], all[3]: all[1:3], {Database: 2}: all[3:]} {
		if got := innerPrefixes(k, all); !reflect.DeepEqual(got, want) {
			t.Errorf("%s has the inner prefixes %v, want %v", k, got, want)
		}
	}
}

// Speed comes first for a cluster without limits.
func TestNoLimitsCostNothing(t *testing.T) {
	accesses := new(eviction.Tracker)
	k := New(Config{Accesses: accesses}) // it has nothing else to call
	k.Adopt(Settings{Members: 3}, 0)
	allocations := testing.AllocsPerRun(10, func() {
		k.Measure(0, nil)
		k.Hear([16]byte{1}, nil)
		k.Tick()
		if k.Report() != nil || k.Full() != nil || k.Delays(nil) || accesses.Accesses() != nil {
			t.Error("there is a report, a mark or a table")
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func FuzzReport(f *testing.F) {
	p := part{holding: holds(5, slot.All), ranks: []eviction.Rank{9, 7, 7}, growth: quota.Size{Keys: -1}, hits: 1, misses: 2, evictions: 3}
	r := report{names: 7, cluster: part{ranks: p.ranks}, keyspaces: []part{p}}
	if got, ok := decodeReport(r.append(nil)); !ok || !reflect.DeepEqual(got, r) {
		f.Fatalf("%+v became %+v", r, got)
	}
	f.Add(r.append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, ok := decodeReport(b); ok {
			if again, ok := decodeReport(r.append(nil)); !ok || !reflect.DeepEqual(again, r) {
				t.Errorf("%+v became %+v", r, again)
			}
		}
	})
}
