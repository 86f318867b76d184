package store_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/residence"
	"github.com/quorddb/quord/internal/storage/store"
)

// recordsAreResident gives the kinds of MixedResidence only to the first bytes of modelKey, so that heads are not resident.
func recordsAreResident(first byte) residence.Kind {
	if first < 0x80 {
		return residence.None
	}
	return store.MixedResidence(first)
}

// slotOwner is a group that owns the keys with its number as their second byte. Its head holds the number of its steps.
type slotOwner struct {
	id     uint32
	states []map[string]string // after each step; the first one is empty
	// durable is the last step that a crash must not take back.
	durable int
}

func (g *slotOwner) head() []byte { return fmt.Append(nil, "head", g.id) }

// key returns one of the group's keys. Some are of a kind that is never resident.
func (g *slotOwner) key(random *rand.Rand) string {
	k := random.IntN(30)
	key := []byte(modelKey(k))
	if key[1] = byte(g.id); k%5 == 0 {
		key[0] = 0x7f
	}
	return string(key)
}

// step adds some changes and the head to w. If they are not derived, there may be only the head.
func (g *slotOwner) step(w *kv.Write, random *rand.Rand, derived bool) {
	from, state := len(w.State), maps.Clone(g.states[len(g.states)-1])
	for range random.IntN(2) * random.IntN(12) {
		key, other := g.key(random), g.key(random)
		switch n := random.IntN(40); {
		case n == 0 && key[0] == other[0]:
			w.State = append(w.State, kv.Op{Kind: kv.DeleteRange, Key: []byte(key), Value: []byte(other)})
			maps.DeleteFunc(state, func(k, _ string) bool { return k >= key && k < other })
		case n < 20:
			w.State = append(w.State, kv.Op{Kind: kv.Delete, Key: []byte(key)})
			delete(state, key)
		default:
			_, exists := state[key]
			state[key] = strings.Repeat(fmt.Sprint(len(g.states), " "), []int{0, 1, 1, 400}[n%4]) // the longest go to the memtable
			w.State = append(w.State, kv.Op{Kind: kv.Set, New: !exists, Key: []byte(key), Value: []byte(state[key])})
		}
	}
	w.State = append(w.State, kv.Op{Kind: kv.Set, Key: g.head(), Value: fmt.Append(nil, len(g.states))})
	if derived {
		w.Derived = append(w.Derived, kv.Derived{Group: g.id, From: from, To: len(w.State)})
	} else {
		g.durable = len(g.states)
	}
	g.states = append(g.states, state)
}

// load compares the group's keys with the state that its head names, and continues from there.
func (g *slotOwner) load(t *testing.T, s *store.Store) {
	t.Helper()
	head, _ := s.Get(g.head()) // without one, the state is the first one
	step, _ := strconv.Atoi(string(head))
	found := map[string]string{}
	err := s.Scan([]byte{0x7f}, nil, func(key, value []byte) bool {
		if key[1] == byte(g.id) {
			found[string(key)] = string(value)
		}
		return true
	})
	if err != nil || step < g.durable || !maps.Equal(found, g.states[step]) {
		t.Fatalf("the state does not fit the head: group %d is at step %d, %d was durable; it has %.9q, want %.9q; %v", g.id, step, g.durable, found, g.states[step], err)
	}
	g.states, g.durable = g.states[:step+1], step
}

// After a crash, the keys of each group are exactly those of its head. No deleted key returns, and no group gets ahead of its head because
// another one has needed its own changes on disk.
func TestWithheldResidentsAgreeWithAModel(t *testing.T) {
	h := newHarness(t, store.Config{Residence: recordsAreResident})
	defer h.Close()
	random := rand.New(rand.NewPCG(seed.Rand.Uint64(), 0))
	var groups []*slotOwner
	for id := range uint32(3) {
		groups = append(groups, &slotOwner{id: id + 1, states: []map[string]string{{}}})
	}
	write := func(most int) {
		for range random.IntN(most) {
			var w kv.Write
			for _, g := range groups {
				g.step(&w, random, random.IntN(20) > 0)
			}
			h.sync(t, &w)
		}
	}
	for range short.Choose(200, 50) {
		for range random.IntN(3) {
			write(10)
			if err := h.store.Checkpoint(); err != nil {
				t.Fatal(err)
			}
		}
		if write(20); random.IntN(2) == 0 {
			h.store.BeginCheckpoint()
		}
		write(20)
		h.Crash(t)
		for _, g := range groups {
			g.load(t, h.store)
		}
	}
}

// deriveSets applies a derived part of group 1 that sets some keys which may be resident.
func (h *harness) deriveSets(t *testing.T, from, to int, value string) {
	t.Helper()
	ops := append(hashedSets(from, to, value, false), kv.Op{Kind: kv.Set, Key: []byte("head")})
	h.sync(t, &kv.Write{State: ops, Derived: []kv.Derived{{Group: 1, To: len(ops)}}})
}

// The notes of short-lived keys would be a third of a node's memory. A change of the members makes them long only until the next checkpoint.
func TestResidentsNeedNoLongNotes(t *testing.T) {
	const keys = 5000
	h := newHarness(t, store.Config{Residence: recordsAreResident})
	defer h.Close()
	for range 2 {
		if h.deriveSets(t, 0, keys, "value"); h.store.NoteBytes() > keys/10 {
			t.Errorf("the notes of %d residents take %d bytes", keys, h.store.NoteBytes())
		}
		applyAndWait(t, h.store, true, kv.Op{Kind: kv.Set, Key: []byte("head")})
		if err := h.store.Checkpoint(); err != nil {
			t.Fatal(err)
		}
	}
}

// All clients wait while the journal gets withheld changes. It gets each value once: also if several notes have its key, and after a crash.
func TestAWithheldResidentIsJournaledOnce(t *testing.T) {
	const keys, size = 200, 500
	h := newHarness(t, store.Config{Residence: recordsAreResident})
	defer h.Close()
	value := strings.Repeat("v", size)
	h.deriveSets(t, 0, keys, value)
	h.store.BeginCheckpoint()
	h.deriveSets(t, 0, keys, value)
	applyAndWait(t, h.store, true, kv.Op{Kind: kv.Set, Key: []byte("\x81\xff of no group")})
	h.deriveSets(t, 0, keys, value)
	for range 3 {
		applyAndWait(t, h.store, true, kv.Op{Kind: kv.Set, Key: []byte("head")})
		h.Crash(t)
		h.deriveSets(t, 0, 4, value) // the other keys lie between these
	}
	if n := h.store.Backlog(); n < keys*size || n > keys*size*5/4 {
		t.Errorf("the journal has %d bytes for values of %d", n, keys*size)
	}
}
