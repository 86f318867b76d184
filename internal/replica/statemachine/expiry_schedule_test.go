package statemachine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/due"
	"github.com/quorddb/quord/internal/storage/kv"
	"pgregory.net/rapid"
)

// mustKnowAllEntries fails unless the invariant of ExpirySchedule holds. It returns the number of entries that no search would find.
func (p *part) mustKnowAllEntries(t rapid.TB) (held int) {
	p.flush()
	s, known := p.applier.Expiries(), map[string]bool{}
	s.queue.Peek(due.Never, func(e due.Entry) bool { known[string(indexKey(e))] = true; return true })
	for _, e := range s.taken {
		known[string(indexKey(e))] = true
	}
	next, _ := s.Next()
	err := p.store.Scan([]byte{byte(record.Expiry)}, []byte{byte(record.Deletion)}, func(k, _ []byte) bool {
		at, key, _ := record.ParseExpiry(k)
		searched := s.times == nil || at >= s.times[record.SlotOf(k)-s.first] && at >= s.next
		if !searched && !known[string(k)] || at < next {
			t.Fatalf("the schedule has lost %q, which is due at %d", key, at)
		}
		held += int(one(!searched))
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	return held
}

// A leader never loses sight of a key that expires, whatever becomes of its sweeps and however little memory it has. A follower, which has
// no queue, stores the same.
func TestTheScheduleKnowsEveryEntry(t *testing.T) {
	short.AllCases(t)
	forms := []string{
		"SET KEY v PX LIFE", "SET KEY v PX LIFE", "SET KEY v PX LIFE", "SET KEY v", "PEXPIRE KEY LIFE", "DEL KEY", "RENAME KEY OTHER", "MOVE KEY 1",
		"_swap 0 1", "HSETEX KEY PX LIFE FIELDS 1 OTHER v", "HPEXPIRE KEY LIFE FIELDS 1 OTHER",
	}
	held := 0
	rapid.Check(t, func(t *rapid.T) {
		leader, follower, now := newPart(t), newPart(t), int64(someTime)
		leader.dueKeys.Bytes = rapid.SampledFrom([]int64{1 << 20, 1 << 20, 400}).Draw(t, "budget")
		leader.sweep(t, now)
		s, key := leader.applier.Expiries(), rapid.SampledFrom([]string{"a", "b", "{a}c", "{a}d", "e"})
		both := func(e Entry) {
			e.ID.Number, e.Time, e.TimeSets = leader.index, now, leader.state.TimeSets
			leader.apply(e)
			follower.apply(e)
		}
		var proposed KeyList
		for range 60 {
			now += int64(rapid.IntRange(0, 3).Draw(t, "passes"))
			r := ReadContext{State: leader.store, Time: now, Databases: leader.state.Databases, Sizes: &leader.state.Sizes}
			life := fmt.Sprint(rapid.SampledFrom([]int{1, 2, 5, 10, 30, queueHorizon + 10}).Draw(t, "life"))
			c := words(strings.Fields(strings.NewReplacer("KEY", key.Draw(t, "key"), "OTHER", key.Draw(t, "other"), "LIFE", life).
				Replace(rapid.SampledFrom(forms).Draw(t, "form")))...)
			var err error
			switch step := rapid.IntRange(0, 59).Draw(t, "step"); {
			case step < 30:
				both(Entry{Kind: Write, Commands: []request.Command{c}})
			case step < 42: // an earlier proposal is lost
				proposed, err = leader.applier.FindExpired(&r, rapid.IntRange(1, 4).Draw(t, "limit"))
			case step < 50:
				both(Entry{Kind: Expiry, Commands: proposed})
			case step < 53: // the entry leaves keys
				both(Entry{Kind: Expiry, Commands: proposed[:len(proposed)/2]})
			case step < 56: // the replica drops its changes, as it does for a write that is postponed
				sizes := leader.state.Sizes
				leader.apply(Entry{Kind: Write, ID: RequestID{Number: leader.index}, Time: now, TimeSets: leader.state.TimeSets, Commands: []request.Command{words("DEL", "a", "b", "e")}})
				_, err = leader.applier.Flush(nil)
				leader.state.Sizes = sizes
				follower.apply(Entry{Kind: Expiry, Time: now, TimeSets: leader.state.TimeSets})
			case step == 56:
				_, err = leader.applier.FindSoonest(&r, 2, 1<<20)
			case step == 57:
				now += queueHorizon
			case step == 58:
				s.Forget()
			default:
				now -= 20
				if both(Entry{Kind: SetTime, Commands: []request.Command{words("_settime", "20")}}); leader.dueKeys.Used() != 0 {
					t.Fatal("the queue outlasts a setting of the time")
				}
			}
			if err != nil {
				t.Fatal(err)
			}
			follower.flush()
			if got, want := leader.indexed(), follower.indexed(); !slices.Equal(got, want) {
				t.Fatalf("the leader stores %q, and a follower %q", got, want)
			}
			held += leader.mustKnowAllEntries(t)
		}
		leader.sweep(t, now+3*queueHorizon)
		if left := leader.indexed(); slices.ContainsFunc(left, func(k string) bool { return k[0] >= byte(record.Expiry) }) || leader.dueKeys.Used() != 0 {
			t.Fatalf("%q and %d bytes of the queue are left", left, leader.dueKeys.Used())
		}
	})
	if held < 500 {
		t.Errorf("%d entries were in a queue: the test checks too little", held)
	}
}

// indexed returns the stored keys of the records and of the expiry index.
func (p *part) indexed() (keys []string) {
	p.flush()
	err := p.store.Scan([]byte{byte(record.Head)}, []byte{byte(record.Deletion)}, func(k, _ []byte) bool {
		keys = append(keys, string(k))
		return true
	})
	if err != nil {
		p.t.Fatal(err)
	}
	return keys
}

// countedReads counts the reads of a store.
type countedReads struct {
	kv.Reader
	gets, scans int
	slots       int // that the scans have passed
}

func (c *countedReads) Get(key []byte) ([]byte, error) {
	c.gets++
	return c.Reader.Get(key)
}

func (c *countedReads) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	c.scans++
	end := slot.Count
	if upper[0] == lower[0] {
		end = int(record.SlotOf(upper))
	}
	defer func() { c.slots += end - int(record.SlotOf(lower)) }()
	return c.Reader.Scan(lower, upper, func(key, value []byte) bool {
		end = int(record.SlotOf(key)) + 1
		return fn(key, value)
	})
}

// A new leader passes each slot of the index only a few times, because the store takes time for each deleted entry there. It needs few range
// reads for slots without entries.
func TestWhatANewLeaderReads(t *testing.T) {
	for _, keys := range []int{0, 10, 2000} {
		p := newPart(t)
		for i := range keys {
			p.at(someTime, fmt.Sprint("SET k", i, " v PX 1000"))
		}
		p.at(someTime, "SET lasting v")
		p.at(someTime, "MOVE lasting 1") // this database has no entries
		p.flush()
		state := &countedReads{Reader: p.store}
		for s := p.applier.Expiries(); s.Untaken() <= someTime; {
			if _, err := p.applier.FindExpired(&ReadContext{State: state, Time: someTime, Sizes: &p.state.Sizes}, 10); err != nil {
				t.Fatal(err)
			}
		}
		if p.mustKnowAllEntries(t); state.scans == 0 || state.scans > 20+20*keys || state.slots > 8*slot.Count {
			t.Errorf("%d keys: %d range reads pass %d slots", keys, state.scans, state.slots)
		}
	}
}

// Range reads were most of the cost of a key that expires. A lock that is taken and released costs almost nothing.
func TestWhatSweepsRead(t *testing.T) {
	const keys = 200
	for name, c := range map[string]struct {
		commands    string // N is the number of the key, and LATE a time beyond the horizon
		gets, scans int    // at most
	}{
		"short lives":              {"SET kN v PX 1N", 2 * keys, 0},
		"long lives in one slot":   {"SET {k}N v PX LATE", 2 * keys, keys/readAhead + 1},
		"a lock that is released":  {"SET k v PX 1N,DEL k", 1, 1},
		"released among many more": {"SET {k}N v PX LATE,SET k v PX 1N,DEL k", 3 * keys, keys/readAhead + 2},
	} {
		p := newPart(t)
		p.dueKeys.Bytes = 1 << 20
		p.sweep(t, someTime)
		for i := range keys {
			for command := range strings.SplitSeq(c.commands, ",") {
				p.at(someTime, strings.NewReplacer("N", fmt.Sprintf("%03d", i), "LATE", fmt.Sprint(2*queueHorizon+i)).Replace(command))
			}
		}
		state := &countedReads{Reader: p.store}
		for calls := 0; ; calls++ {
			p.flush()
			s := p.applier.Expiries()
			if _, ok := s.Next(); !ok || calls > 10*keys {
				break
			}
			r := ReadContext{State: state, Time: min(s.Untaken(), someTime+3*queueHorizon), Sizes: &p.state.Sizes}
			found, err := p.applier.FindExpired(&r, 10)
			if err != nil {
				t.Fatal(err)
			}
			p.apply(Entry{Kind: Expiry, Time: r.Time, Commands: found})
		}
		if left := p.state.Keys.Total(); state.gets > c.gets || state.scans > c.scans || left > 0 {
			t.Errorf("%s: the sweeps read %d records and %d ranges, want at most %d and %d; %d keys are left", name, state.gets, state.scans, c.gets, c.scans, left)
		}
	}
}

// An eviction by volatile-ttl, and a write that waits for room, know the keys in the queue.
func TestQueuedKeysMakeRoom(t *testing.T) {
	p := newPart(t)
	p.sweep(t, someTime)
	p.fill(0, "soon", 10)
	p.fill(0, "late", 2*queueHorizon)
	if s := p.applier.Expiries(); p.mustKnowAllEntries(t) != 1 || s.MayHaveExpired(someTime+9) || !s.MayHaveExpired(someTime+10) {
		t.Error("the time of a queued key is unknown")
	}
	if keys := p.find(true, 1); keys.Len() != 1 || string(keys[0].Args[0]) != "soon" {
		t.Errorf("the eviction passes a queued key, and finds %v", keys)
	}
}

// A long queue is suspended without a look at each entry. The later ones must expire all the same.
func TestALongQueueIsSuspendedWhole(t *testing.T) {
	p := newPart(t)
	p.dueKeys.Bytes = 16 << 20
	p.sweep(t, someTime)
	s := p.applier.Expiries()
	for range maxSuspended {
		s.noteNew(due.Entry{At: someTime + 1, Key: []byte("deleted")}, someTime)
	}
	p.fill(0, "first", 10)
	p.fill(0, "second", 20)
	held := p.mustKnowAllEntries(t)
	s.SuspendQueue(someTime)
	if left := p.mustKnowAllEntries(t); held != 2 || left != 0 || p.dueKeys.Used() != 0 {
		t.Errorf("the queue keeps %d of %d keys, and %d bytes", left, held, p.dueKeys.Used())
	}
}

// allCold is a store that has no key in memory.
type allCold struct{ kv.Fetcher }

func (allCold) Cached([]byte) ([]byte, bool) { return nil, false }

// Cold keys that are late go in their order on disk, so that they share the reads of blocks. Keys that are on time need no search.
func TestLateColdKeysGoSlotBySlot(t *testing.T) {
	const keys, life = 100, 10
	for late, wantOrder := range map[int64]bool{maxQueueDelay - 1: false, maxQueueDelay: true} {
		p := newPart(t)
		p.dueKeys.Bytes = 1 << 20
		p.sweep(t, someTime)
		for i := range keys {
			p.fill(0, fmt.Sprint(i), life)
		}
		p.flush()
		r, s := ReadContext{State: p.store, Time: someTime + life + late, Sizes: &p.state.Sizes}, p.applier.Expiries()
		(&ColdKeys{store: allCold{}}).AddExpired(&r, s, keys)
		found, err := p.applier.FindExpired(&r, keys)
		ordered := slices.IsSortedFunc(s.taken, func(a, b due.Entry) int { return cmp.Compare(a.Slot, b.Slot) })
		if err != nil || found.Len() != keys || ordered != wantOrder {
			t.Errorf("%d ms late: %d keys are found, in the order of their slots: %t; %v", late, found.Len(), ordered, err)
		}
	}
}
