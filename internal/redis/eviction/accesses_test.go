package eviction

import (
	"fmt"
	"testing"
)

// start is the beginning of a minute in 2026.
const start = 29_500_000 * minute

func settings(policy string) Settings {
	return SettingsOf(map[string]string{"maxmemory-policy": policy})
}

func newAccesses(policy string, bytes int) *Accesses {
	t := Tracker{Bytes: bytes}
	t.Configure(settings(policy), start)
	return t.Accesses()
}

func key(i int) Key { return KeyOf(0, fmt.Append(nil, i)) }

// The manual of Redis gives 10, 18, 142 and 255 for these numbers of accesses. The expected values are 9.9, 19, 146 and 255.
func TestCountsGrowAsInRedis(t *testing.T) {
	a, touched := newAccesses("allkeys-lfu", 0), 0
	const keys = 8
	for _, c := range []struct{ accesses, least, most int }{{0, 5, 5}, {1, 6, 6}, {100, 9, 11}, {1000, 17, 22}, {100_000, 138, 154}, {500_000, 255, 255}} {
		for ; touched < c.accesses; touched++ {
			for i := range keys {
				a.Touch(key(i), start, uint64(touched))
			}
		}
		sum := 0
		for i := range keys {
			sum += int(a.Use(key(i), start).Count)
		}
		if sum < c.least*keys || sum > c.most*keys {
			t.Errorf("after %d accesses the mean count is %.1f, want %d to %d", c.accesses, float64(sum)/keys, c.least, c.most)
		}
	}
}

func TestUseOverTime(t *testing.T) {
	a := newAccesses("allkeys-lfu", 0)
	a.Add(key(1), start+1000)
	a.Touch(key(1), start+2000, 0)
	for _, c := range []struct {
		name string
		key  Key
		now  int64
		want Use
	}{
		{"soon", key(1), start + 2500, Use{500, 6}},
		{"a simultaneous access", key(1), start + 1999, Use{0, 6}},
		{"the count falls each minute", key(1), start + 2*minute, Use{2*minute - 2000, 4}},
		{"and ends at 0", key(1), start + 300*minute, Use{300*minute - 2000, 0}},
		{"the time was set back", key(1), start - 60*minute, Use{1<<timeBits - 60*minute - 2000, 0}},
		{"an unknown key", key(2), start + minute, Use{minute, 4}},
		{"another database", KeyOf(1, []byte("1")), start + 2500, Use{2500, 5}},
	} {
		if got := a.Use(c.key, c.now); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
	if a.Add(key(1), start+3000); a.Use(key(1), start+3000) != (Use{0, 5}) {
		t.Errorf("a key that is created again has %+v", a.Use(key(1), start+3000))
	}
}

// The data is on disk, so there may be many more keys than entries.
func TestAFullTableKeepsTheHotKeys(t *testing.T) {
	for _, policy := range []string{"allkeys-lru", "allkeys-lfu"} {
		a, now := newAccesses(policy, 1024*BytesPerKey), int64(start)
		const hot = 50
		for i := range 50_000 {
			now++
			a.Touch(key(i%hot), now, uint64(i))
			a.Add(key(hot+i), now)
		}
		for i := range hot {
			if u := a.Use(key(i), now); u.Idle >= hot || u.Count < 10 {
				t.Errorf("%s: hot key %d has %+v", policy, i, u)
			}
		}
	}
}

func TestOnlyLRUAndLFUHaveATable(t *testing.T) {
	var tracker Tracker
	tracker.Configure(settings("allkeys-lru"), start)
	tracker.Accesses().Touch(key(1), start, 0)
	tracker.Configure(settings("volatile-lfu"), start)
	if a := tracker.Accesses(); a.OrderOf(0, nil) != LeastFrequent || a.Use(key(1), start).Count != 6 {
		t.Errorf("after a change of the policy, the order is %d and the key has %+v", a.OrderOf(0, nil), a.Use(key(1), start))
	}
	if tracker.Configure(settings("allkeys-random"), start); tracker.Accesses() != nil {
		t.Error("allkeys-random has a table")
	}
}
