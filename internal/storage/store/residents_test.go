package store_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
	"github.com/quorddb/quord/internal/storage/store/valuecache"
)

// hashedKey returns a key in one of four slots. Half of the keys share the first one, and each two of those share a hash.
func hashedKey(k int) string {
	slot := byte(k % 2 * (k%3 + 1))
	return string(binary.BigEndian.AppendUint32([]byte{0x80, 0, slot}, uint32(k/4)*2654435761)) + fmt.Sprint(k)
}

// modelKey returns a kept, a passing or a timed key. Most of the timed ones share a slot, and fill its leaf if checkpoints are rare.
func modelKey(k int) string {
	switch k % 5 {
	case 3:
		return "\x81" + hashedKey(k)[1:]
	case 4:
		return string(binary.BigEndian.AppendUint64([]byte{0x82, 0, byte(k / 5 % 8 / 7)}, 1_800_000_000_000+uint64(k)*7919%50_000)) + fmt.Sprint(k)
	}
	return hashedKey(k)
}

// residentModel is a store with residents, beside a map with its state.
type residentModel struct {
	*harness
	t      *testing.T
	random *rand.Rand
	state  map[string]string
	// acknowledged holds the latest Write that has set or deleted each key.
	acknowledged []atomic.Int64
	// deleted holds the latest Write, ended or not, that leaves each key absent, and cleared the latest that deletes a range.
	deleted [4000]atomic.Int64
	cleared atomic.Int64
}

// No read, scan, snapshot or checkpoint shows a wrong value while residents are overwritten, deleted, split and evicted.
func TestResidentsAgreeWithAModel(t *testing.T) {
	for i, cache := range short.First(2, []int64{512 << 10, 8 << 20, 64 << 10}) {
		t.Run(fmt.Sprint(cache), func(t *testing.T) {
			m := &residentModel{
				harness: newHarness(t, store.Config{ValueCacheBytes: cache, CheckpointBytes: max(300<<10, cache/8), Residence: store.MixedResidence}), t: t,
				random: rand.New(rand.NewPCG(seed.Rand.Uint64(), uint64(i))), state: map[string]string{}, acknowledged: make([]atomic.Int64, 4000),
			}
			defer m.Close()
			m.run(short.Choose(3000, 600))
			m.Crash(t)
			m.check(m.store, m.state, "", "")
		})
	}
}

func (m *residentModel) run(writes int) {
	var stop atomic.Bool
	var reader sync.WaitGroup
	defer reader.Wait()
	defer stop.Store(true)
	reader.Go(func() {
		for k := 0; !stop.Load(); k = (k + 1) % len(m.acknowledged) {
			m.readBeside(k)
			m.readBeside(k % 20)
		}
	})
	type moment struct {
		kv.Snapshot
		state map[string]string
	}
	var open []moment
	for write := 1; write <= writes && !m.t.Failed(); write++ {
		m.write(int64(write), write == writes)
		switch n := m.random.IntN(100); {
		case n < 2:
			m.check(m.store, m.state, m.bound(), m.bound())
		case n < 3:
			m.check(&kv.View{Store: m.store, Version: m.store.Version()}, m.state, m.bound(), m.bound())
		case n < 6 && len(open) < 3:
			snap, err := m.store.Snapshot()
			if err != nil {
				m.t.Fatal(err)
			}
			open = append(open, moment{snap, maps.Clone(m.state)})
		case n < 10 && len(open) > 0:
			i := m.random.IntN(len(open))
			if m.check(open[i].Snapshot, open[i].state, m.bound(), m.bound()); n == 9 {
				m.check(open[i].Snapshot, open[i].state, "", "")
				_ = open[i].Close()
				open = slices.Delete(open, i, i+1)
			}
		}
	}
}

// readBeside reads a key during the Writes.
func (m *residentModel) readBeside(k int) {
	before := m.acknowledged[k].Load()
	for _, reader := range []kv.Reader{m.store, &kv.View{Store: m.store, Version: m.store.Version()}} {
		value, err := reader.Get([]byte(modelKey(k)))
		mayBeAbsent := max(m.deleted[k].Load(), m.cleared.Load()) >= before
		if errors.Is(err, kv.ErrStaleVersion) || errors.Is(err, kv.ErrNotFound) && mayBeAbsent {
			continue
		}
		var write int64
		if _, bad := fmt.Sscanf(string(value), fmt.Sprint(k, " final %d"), &write); bad != nil || write < before {
			m.t.Errorf("key %d has the value %.30q after Write %d; error %v", k, value, before, err)
		}
	}
}

// bound returns a key, or the beginning of a slot.
func (m *residentModel) bound() string {
	key := modelKey(m.random.IntN(len(m.acknowledged)))
	return key[:[]int{3, len(key)}[m.random.IntN(2)]]
}

func (m *residentModel) write(number int64, sync bool) {
	var ops []kv.Op
	last := map[int]int{} // the index of the latest operation on each key
	for range 1 + m.random.IntN(30) {
		k := m.random.IntN([]int{len(m.acknowledged), 20}[m.random.IntN(8)/7])
		key := modelKey(k)
		_, exists := m.state[key]
		if i, again := last[k]; again && ops[i].Kind == kv.Set {
			ops[i].Value = []byte("no reader may see this")
		}
		switch n := m.random.IntN(3000); {
		case n < 400 || k < 20 && n < 1500: // the frequent keys are short-lived
			ops = append(ops, kv.Op{Kind: kv.Delete, Key: []byte(key)})
			delete(m.state, key)
		default:
			m.state[key] = fmt.Sprint(k, " final ", number, strings.Repeat(".", []int{300, 300, m.random.IntN(700), m.random.IntN(1200)}[m.random.IntN(4)]))
			ops = append(ops, kv.Op{Kind: kv.Set, New: !exists, Key: []byte(key), Value: []byte(m.state[key])})
		}
		if last[k] = len(ops) - 1; m.random.IntN(2000) == 0 {
			lower, upper := m.bound(), m.bound()
			ops = append(ops, kv.Op{Kind: kv.DeleteRange, Key: []byte(lower), Value: []byte(upper)})
			maps.DeleteFunc(m.state, func(k, _ string) bool { return k >= lower && k < upper })
			m.cleared.Store(number)
		}
	}
	for k := range last {
		if _, exists := m.state[modelKey(k)]; !exists {
			m.deleted[k].Store(number)
		}
	}
	applyAndWait(m.t, m.store, sync, ops...)
	for k := range last {
		m.acknowledged[k].Store(number)
	}
}

func applyAndWait(t *testing.T, s *store.Store, sync bool, ops ...kv.Op) {
	t.Helper()
	pending, err := s.Apply(&kv.Write{State: ops}, sync)
	if err == nil {
		err = pending.Wait()
	}
	if err != nil {
		t.Fatal(err)
	}
}

// check compares some keys and a range with a state.
func (m *residentModel) check(reader kv.Reader, state map[string]string, lower, upper string) {
	m.t.Helper()
	for range 200 {
		key := modelKey(m.random.IntN(len(m.acknowledged)))
		value, err := reader.Get([]byte(key))
		if want, ok := state[key]; string(value) != want || ok == errors.Is(err, kv.ErrNotFound) {
			m.t.Fatalf("a read differs from the model: key %q has %.30q, %v; want %.30q", key, value, err, want)
		}
	}
	want := slices.DeleteFunc(slices.Sorted(maps.Keys(state)), func(k string) bool { return k < lower || upper != "" && k >= upper })
	scan := reader.Scan
	if m.random.IntN(2) == 0 {
		scan = reader.Descend
		slices.Reverse(want)
	}
	n := 0
	err := scan([]byte(lower), []byte(upper), func(k, v []byte) bool {
		if n >= len(want) || string(k) != want[n] || string(v) != state[want[n]] {
			m.t.Fatalf("a read differs from the model: pair %d of a scan is %q with %.30q", n, k, v)
		}
		n++
		return true
	})
	if err != nil || n != len(want) {
		m.t.Fatalf("a read differs from the model: a scan has %d pairs, %v; want %d", n, err, len(want))
	}
}

func setHashed(t *testing.T, s *store.Store, from, to int, value string) {
	t.Helper()
	applyAndWait(t, s, true, hashedSets(from, to, value, false)...)
}

func hashedSets(from, to int, value string, isNew bool) (ops []kv.Op) {
	for k := from; k < to; k++ {
		ops = append(ops, kv.Op{Kind: kv.Set, New: isNew, Key: []byte(hashedKey(k)), Value: []byte(value)})
	}
	return ops
}

// missesOf reads some keys, and returns how many were not in memory.
func missesOf(t *testing.T, s *store.Store, from, to int) uint64 {
	t.Helper()
	before := valueMetrics(t, s).Misses
	for k := from; k < to; k++ {
		if _, err := s.Get([]byte(hashedKey(k))); err != nil {
			t.Fatalf("key %d: %v", k, err)
		}
	}
	return valueMetrics(t, s).Misses - before
}

func valueMetrics(t *testing.T, s *store.Store) valuecache.Metrics {
	t.Helper()
	m, err := s.Metrics()
	if err != nil {
		t.Fatal(err)
	}
	return m.Values
}

// Written and read keys together stay within the memory for values. A flood of writes spares the keys that are in use, keys that are only
// read get the room of unused ones, and a flush returns the memory.
func TestResidentsShareTheMemoryOfTheCache(t *testing.T) {
	const hot = 500
	t.Run("new keys", func(t *testing.T) { residentsShareTheMemory(t, true, hot, 0) })
	// An overwritten key counts as used, so the first sweep cannot tell it from the keys in use, and evicts some of those. They move to the
	// cache of values. There a shard may lose them once more, in any round that leaves it no spare room. So the bound is for all rounds.
	t.Run("overwrites", func(t *testing.T) { residentsShareTheMemory(t, false, hot, hot/2) })
}

func residentsShareTheMemory(t *testing.T, isNew bool, hot int, mostMisses uint64) {
	const limit, step = 2 << 20, 2000
	h := newHarness(t, store.Config{ValueCacheBytes: limit, Residence: store.MixedResidence})
	defer h.Close()
	s, value := h.store, strings.Repeat("v", 200)
	checkpoint := func() {
		t.Helper()
		if err := s.Checkpoint(); err != nil || valueMetrics(t, s).Bytes > limit {
			t.Fatalf("the values take %d bytes, and the limit is %d; %v", valueMetrics(t, s).Bytes, limit, err)
		}
	}
	var misses uint64
	for from := 0; from < 20*step; from += step {
		applyAndWait(t, s, true, hashedSets(from, from+step, value, isNew)...)
		if misses += missesOf(t, s, 0, hot); misses > mostMisses {
			t.Fatalf("%d of the keys in use are evicted by %d others", misses, from)
		}
		checkpoint()
	}
	for range 12 {
		missesOf(t, s, step, 3*step)
		checkpoint()
	}
	if n := missesOf(t, s, step, 3*step); n > 0 {
		t.Errorf("%d keys that are read all the time have found no room", n)
	}
	applyAndWait(t, s, true, kv.Op{Kind: kv.DeleteRange, Key: []byte{0x80}, Value: []byte{0x81}})
	if checkpoint(); valueMetrics(t, s).Entries > 0 || valueMetrics(t, s).Bytes > limit/4 {
		t.Errorf("after a flush, the memory has %+v", valueMetrics(t, s))
	}
}

// Deletions, and keys that are rarely read, leave the memory after their checkpoint. The cache must not have their old values then, and
// the filter must know the new keys.
func TestShedResidentsAreReadFromPebble(t *testing.T) {
	const keys = 50
	h := newHarness(t, store.Config{Residence: store.MixedResidence})
	defer h.Close()
	for _, value := range []string{"old", "new", ""} {
		var ops []kv.Op
		for k := range keys {
			if ops = append(ops, kv.Op{Kind: kv.Set, Key: []byte(modelKey(k)), Value: []byte(value)}); value == "" {
				ops[k].Kind = kv.Delete
			}
		}
		applyAndWait(t, h.store, true, ops...)
		if err := h.store.Checkpoint(); err != nil {
			t.Fatal(err)
		}
		if n := valueMetrics(t, h.store).Entries; n > keys*3/5 || value == "" && n > 0 {
			t.Errorf("%d pairs stay in memory with the value %q", n, value)
		}
		for k := range keys {
			if got, err := h.store.Get([]byte(modelKey(k))); string(got) != value || (value == "") != errors.Is(err, kv.ErrNotFound) {
				t.Fatalf("after its checkpoint, key %d has %q, %v; want %q", k, got, err, value)
			}
		}
	}
}

// After a crash under load, the entries that are evaluated again find their keys in memory. That holds too if Open itself takes a checkpoint.
func TestALongJournalMakesOpenReadTheKeys(t *testing.T) {
	for _, checkpointBytes := range []int64{1 << 20, 500 << 10} {
		longJournalMakesOpenReadTheKeys(t, checkpointBytes)
	}
}

func longJournalMakesOpenReadTheKeys(t *testing.T, checkpointBytes int64) {
	const keys = 3000
	h := newHarness(t, store.Config{CheckpointBytes: 1 << 20, Residence: store.MixedResidence})
	defer h.Close()
	setHashed(t, h.store, 0, keys, "old")
	if err := h.store.Checkpoint(); err != nil {
		t.Fatal(err)
	}
	long := strings.Repeat("long", 150_000)
	setHashed(t, h.store, 0, 1, long)
	h.cfg.CheckpointBytes = checkpointBytes
	h.Crash(t)
	if n := missesOf(t, h.store, 1, keys); n > 0 {
		t.Errorf("%d keys are not in memory", n)
	}
	if value, _ := h.store.Get([]byte(hashedKey(0))); string(value) != long {
		t.Errorf("a key of the journal has the value %.20q", value)
	}
}

// Many residents make checkpoints rarer. If they do not fit, a start would have to look up each key of the longer journal.
func TestTheJournalGrowsWhileTheResidentsFit(t *testing.T) {
	const usual = 256 << 10
	h := newHarness(t, store.Config{CheckpointBytes: usual, ValueCacheBytes: 4 << 20, Residence: store.MixedResidence})
	defer h.Close()
	limitWith := func(keys int) int64 {
		setHashed(t, h.store, 0, keys, strings.Repeat("v", 200))
		if err := h.store.Checkpoint(); err != nil {
			t.Fatal(err)
		}
		return h.store.JournalLimit()
	}
	limitWithData := func(bytes int64) int64 { // as after a start, when only the written keys are resident
		if err := h.store.Tidy(t.Context(), bytes); err != nil {
			t.Fatal(err)
		}
		return limitWith(10_000)
	}
	few, many, notAll, all, tooMany := limitWith(1000), limitWith(10_000), limitWithData(5<<20), limitWithData(2<<20), limitWith(30_000)
	if few != usual || many < 2*usual || notAll != usual || all < 2*usual || tooMany != usual {
		t.Errorf("the journal has up to %d, %d, %d, %d and %d bytes; usual are %d", few, many, notAll, all, tooMany, usual)
	}
}
