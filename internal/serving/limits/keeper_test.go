package limits

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/quota"
)

// newKeeper returns a Keeper that leads no tablet.
func newKeeper() *Keeper {
	return New(Config{
		Accesses: new(eviction.Tracker), ReportWithin: func(time.Duration) {},
		Stored: func() (quota.Size, bool) { return quota.Size{}, true },
	})
}

func limited(prefix string, bytes int64, evicts string) policy.Policy {
	return policy.Policy{Keyspace: slot.Keyspace{Prefix: prefix}, Limit: policy.Limit{MaxMemory: bytes, Eviction: evicts}}
}

// A keyspace has 10,000 bytes, of which a new one takes 9,000. While these are counted, it is not beyond its limit of 2,000.
func TestATotalEndsWhenANewKeyspaceTakesKeysFromIt(t *testing.T) {
	lower, _ := slot.All.Halves()
	for _, prefix := range []string{"", "app:"} {
		k, outer, jobs := newKeeper(), limited(prefix, 2000, "allkeys-lru"), limited("app:jobs:", 0, "noeviction")
		adopt := func(all ...policy.Policy) { k.Adopt(Settings{Keyspaces: all, Members: 2}, 0) }
		hear := func(all ...holding) {
			r := report{names: k.namesHash}
			for _, h := range all {
				r.keyspaces = append(r.keyspaces, part{holding: h})
			}
			k.Hear([16]byte{1}, r.append(nil))
		}
		want := func(when string, bytes int64, counted int) {
			t.Helper()
			if use := k.Describe(outer.Keyspace); use.Bytes != bytes || use.Counted != counted || k.Behind() != nil {
				t.Errorf("%s, %s has %+v, want %d bytes of %d %%; writes wait: %v", when, outer.Keyspace, use, bytes, counted, k.Behind() != nil)
			}
		}
		adopt(limited(prefix, 0, "noeviction"))
		hear(holds(10_000, slot.All))
		adopt(jobs, outer)
		want("before the count", 0, 0)
		hear(holds(4500, lower), holds(500, lower))
		want("during the count", 500, 50)
		hear(holds(9000, slot.All), holds(1000, slot.All))
		want("after the count", 1000, 100)
		adopt(limited("app:jobs:done:", 0, "noeviction"), jobs, outer)
		want("with a keyspace that takes none of its keys", 1000, 100)
	}
}

// However many limits want a sample, a call takes one, and each gets its turn.
func TestLimitsTakeTurnsToSample(t *testing.T) {
	for name, call := range map[string]func(*Keeper){"a report": func(k *Keeper) { k.Report() }, "a tick": (*Keeper).Tick} {
		k, by := newKeeper(), eviction.SettingsOf(nil)
		k.Adopt(Settings{Eviction: by, Members: 1, Keyspaces: policy.Policies{
			limited("a", 100, "allkeys-lru"), limited("b", 100, "allkeys-lru"), limited("c", 100, "volatile-ttl"),
		}}, 0)
		all := holds(110, slot.All)
		all.size.Keys, all.size.Expiring = 1, 1
		for _, ks := range k.keyspaces {
			ks.changeOwn(holding{}, all, quota.Size{})
		}
		for turn := range 6 {
			now := time.Duration(turn+1) * sampleLasts
			k.At(now)
			call(k)
			for i, ks := range k.keyspaces {
				if sampled := ks.evictor.sampledAt == now; sampled != (i == turn%3) {
					t.Errorf("in turn %d, has %s sampled %s? %v", turn, name, ks.name, sampled)
				}
				ks.total.Bytes++
			}
		}
	}
}

// Until a tablet has counted a keyspace, the writes to it stand for its size. They must not include those to another one.
func TestWritesToAnInnerPrefixAreNoLowerBound(t *testing.T) {
	both := []slot.Keyspace{{Prefix: "app:jobs:"}, {Prefix: "app:"}}
	k := keyspace{name: both[1], inner: both[:1]}
	with := func(tally *quota.Tally, index uint64, prefixes []slot.Keyspace) *quota.Tally {
		return tally.With(&quota.Order{Prefixes: prefixes}, index, false)
	}
	together, lacking, later := with(nil, 5, both), with(nil, 5, both[1:]), with(with(nil, 5, both[1:]), 9, both)
	if !k.bounded(together) || k.bounded(lacking) || k.bounded(later) {
		t.Errorf("with the inner prefix from the start: %v, without it: %v, with it later: %v", k.bounded(together), k.bounded(lacking), k.bounded(later))
	}
}

func TestOnlyTheKeyspacesOfARestoreMayExceedTheirLimits(t *testing.T) {
	restore := &admin.Restore{Name: admin.SomeKeys, KeyspaceExcess: 1000, ExcessOnlyIn: admin.KeyspaceDigest(slot.Keyspace{Prefix: "a"})}
	k := newKeeper()
	k.Adopt(Settings{Members: 1, Leeway: admin.Backups{Restore: restore}.Leeway(), Keyspaces: policy.Policies{
		limited("a", 100, "noeviction"), limited("b", 100, "noeviction"),
	}}, 0)
	for _, ks := range k.keyspaces {
		ks.total.Bytes = 200
		if full, _ := ks.room(); full != (ks.name.Prefix == "b") {
			t.Errorf("is %s full? %v", ks.name, full)
		}
	}
}
