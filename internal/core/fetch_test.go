package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// coldStore is a sim.ColdStore whose fetches do not end while hangs is set. hanging holds their ends.
type coldStore struct {
	sim.ColdStore
	hangs   bool
	hanging []func()
}

// coldWorld is a cluster whose nodes have a coldStore.
type coldWorld struct {
	*world
	stores map[*sim.Machine]*coldStore
}

func newColdWorld(t *testing.T, nodes int) *coldWorld {
	w := &coldWorld{stores: map[*sim.Machine]*coldStore{}}
	w.world = newCluster(t, sim.Config{Seed: 1, Adjust: func(m *sim.Machine, cfg *core.Config) {
		s, background := &coldStore{ColdStore: sim.ColdStore{Store: cfg.Store}}, cfg.Background
		w.stores[m], cfg.Store, cfg.PageBytes = s, s, 1
		cfg.Background = func(read func(time.Duration), done func()) {
			background(func(now time.Duration) { s.Fetched = false; read(now) }, func() {
				if s.Fetched && s.hangs {
					s.hanging = append(s.hanging, done)
					return
				}
				done()
			})
		}
	}}, nodes)
	w.run(15 * time.Second) // until a single node is on the fast path
	return w
}

// forget lets all replicas apply their logs, and then drops all data from memory.
func (w *coldWorld) forget() {
	w.run(time.Second)
	for _, s := range w.stores {
		s.Forget()
	}
}

func (w *coldWorld) mustNotHaveWaited(what string) {
	w.t.Helper()
	w.run(time.Second)
	for _, n := range w.nodes {
		if waited := w.stores[n].Waited; len(waited) > 0 {
			w.t.Errorf("%s: the worker of %s has waited for the disk at %d keys, such as %q", what, n.Name(), len(waited), waited[0])
		}
	}
}

// No worker reads a cold key or page itself, as a leader or as a follower. Otherwise a tablet does what one thread can read, and all
// other tablets of the node wait meanwhile.
func TestTheWorkerReadsNoColdKey(t *testing.T) {
	w := newColdWorld(t, 3)
	tag, other, n := "{"+key(0)+"}", key(tabletSlots), w.Follower(0)
	fields := []string{"HSET", tag + "hash"}
	for i := range 600 {
		fields = append(fields, fmt.Sprint("field", i), strings.Repeat("v", 100))
	}
	w.must(n, fields...)
	w.must(n, "SET", tag+"long", strings.Repeat("v", 100<<10))
	w.must(n, "MSET", tag+"a", "1", tag+"b", "2")
	w.must(n, "SET", other, "3")
	for _, args := range [][]string{
		{"SET", tag + "a", "2"},
		{"EXPIRE", tag + "a", "1000"},
		{"GET", tag + "a"},
		{"MGET", tag + "a", tag + "b"},
		{"EVAL", "return redis.call('INCR', KEYS[2])", "2", tag + "a", tag + "b"},
		{"HSET", tag + "hash", "field7", "x", "field500", "y"},
		{"HGET", tag + "hash", "field300"},
		{"SETRANGE", tag + "long", "50000", "x"},
	} {
		w.forget()
		w.must(n, args...)
		w.mustNotHaveWaited(args[0])
	}
	w.forget()
	w.must(n, fields...)
	if w.mustNotHaveWaited("a long HSET"); w.stores[n].Widest < 64 {
		t.Errorf("the pages for 600 fields are read by %d jobs", w.stores[n].Widest)
	}
	w.forget()
	across := n.Coordinate(multi(nil, "INCR "+tag+"b", "INCR "+other))
	if w.answered(time.Second, across); !across.OK() {
		t.Fatal(across.Reply())
	}
	w.mustNotHaveWaited("a transaction across tablets")
}

// Expiry and eviction fetch their keys too.
func TestTheWorkerDeletesNoColdKeyUnfetched(t *testing.T) {
	w := newColdWorld(t, 3)
	w.load("fleeting", 100, "PX", "3000")
	w.load("lasting", 300, "EX", "3000")
	fields := []string{"HSET", sim.Largest}
	for i := range 600 {
		fields = append(fields, fmt.Sprint("field", i), strings.Repeat("v", 100))
	}
	w.must(w.nodes[0], fields...)
	w.must(w.nodes[0], "HPEXPIRE", sim.Largest, "3000", "FIELDS", "3", "field7", "field300", "field500")
	w.forget()
	if w.run(4 * time.Second); w.keys() != 301 {
		t.Fatalf("%d keys are left after the expiry, want 301", w.keys())
	}
	w.mustNotHaveWaited("expiry")
	w.must(w.nodes[0], "DEL", sim.Largest)
	for i, policy := range []string{"allkeys-lru", "volatile-ttl"} {
		before := w.keys()
		w.forget()
		if w.limit(dataLimit>>i, policy); w.keys() >= before {
			t.Fatalf("%s has evicted nothing", policy)
		}
		w.mustNotHaveWaited(policy)
	}
}

func (w *coldWorld) keys() int {
	keys, _ := w.data()
	return keys
}

// While an entry waits for its fetch, its leader goes on with other tablets and with reads, and later entries keep their order. A fetch
// that hangs ends the wait after a second.
func TestAnEntryWaitsForItsFetch(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		for _, ends := range []bool{true, false} {
			w := newColdWorld(t, nodes)
			n, cold, hot := w.Leader(0), key(0), "{"+key(0)+"}hot"
			w.must(n, "SET", cold, "1")
			w.forget()
			s, term := w.stores[n], n.Core().Replica(0).Term()
			s.hangs = true
			first := n.Ask("INCR", cold)
			w.run(100 * time.Millisecond)
			second := n.Ask("SET", hot, "new")
			w.must(n, "SET", key(tabletSlots), "elsewhere")
			if got := w.must(n, "EXISTS", hot); got != ":0\r\n" && got != "0" {
				t.Errorf("%d nodes: a read sees an entry behind one that waits: %q", nodes, got)
			}
			if w.run(600 * time.Millisecond); first.Over() || second.Over() || !n.Core().Replica(0).AwaitsDisk() {
				t.Fatalf("%d nodes: entries were applied before the end of the fetch", nodes)
			}
			if slices.ContainsFunc(w.nodes, func(m *sim.Machine) bool { return m.Core().Replica(0).Applied() > n.Core().Replica(0).Applied() }) {
				t.Errorf("%d nodes: a follower is ahead of the leader", nodes)
			}
			limit := time.Second
			if s.hangs = false; ends {
				limit = 50 * time.Millisecond
				n.Do(func(*core.Core) { s.hanging[0]() })
			}
			if w.answered(limit, first, second); !first.OK() || !second.OK() || n.Core().Replica(0).Term() != term {
				t.Errorf("%d nodes: the writes end with %q and %q", nodes, first.Reply(), second.Reply())
			}
		}
	}
}

// Every node's status names a disk that limits a tablet, and only as long as it does.
func TestTheStatusNamesADiskThatLimitsWrites(t *testing.T) {
	w := newColdWorld(t, 3)
	n := w.Leader(0)
	warns := func() bool {
		return slices.ContainsFunc(w.Follower(0).Core().StatusInfo().Warnings, func(s string) bool { return strings.Contains(s, "limits the writes of 1 tablet") })
	}
	for _, slow := range []bool{false, true, false} {
		w.stores[n].hangs = slow
		for range 16 {
			w.stores[n].Forget()
			w.must(n, "INCR", key(0))
			if !slow {
				w.run(time.Second)
			}
		}
		if warns() != slow {
			t.Errorf("the disk is slow: %v; the status warns: %v", slow, !slow)
		}
	}
}
