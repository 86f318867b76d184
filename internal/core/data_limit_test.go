package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// dataLimit is the limit of most tests here in bytes. It has room for about 250 keys of load.
const dataLimit = 256 << 10

// newLimited returns a settled cluster with a limit for its data.
func newLimited(t *testing.T, seed uint64, policy string) *world {
	t.Helper()
	w := newRing(t, seed, 3)
	w.limit(dataLimit, policy)
	return w
}

func (w *world) limit(bytes int, policy string) {
	w.t.Helper()
	w.change(w.nodes[0], registry.Command{SetParameters: &registry.SetParameters{
		Values: map[string]string{"maxmemory": fmt.Sprint(bytes), "maxmemory-policy": policy},
	}})
	w.run(time.Second) // all nodes learn of it
}

// load writes n keys of 1 KiB through all nodes and returns the calls.
func (w *world) load(prefix string, n int, options ...string) (calls []*sim.Call) {
	w.t.Helper()
	for i := range n {
		args := append([]string{"SET", fmt.Sprint(prefix, i), strings.Repeat("v", 1<<10)}, options...)
		calls = append(calls, w.nodes[i%len(w.nodes)].Ask(args...))
		if i%8 == 7 {
			w.run(10 * time.Millisecond)
		}
	}
	w.answered(20*time.Second, calls...)
	return calls
}

// data returns the number of keys and the size of the data, once the nodes agree on them.
func (w *world) data() (keys, bytes int) {
	w.t.Helper()
	w.run(2 * time.Second)
	for _, n := range w.nodes {
		keys += int(n.Core().Metrics().Keys)
	}
	return keys, int(w.nodes[0].Core().Metrics().DataBytes)
}

// A cache goes on taking writes, and keeps about as much as it may.
func TestKeysMakeRoomForOthers(t *testing.T) {
	policies := slices.DeleteFunc(eviction.PolicyNames(), func(name string) bool { return name == "noeviction" })
	for _, policy := range short.First(1, policies) {
		t.Run(policy, func(t *testing.T) {
			w := newLimited(t, 1, policy)
			w.load("permanent", 50)
			for i, c := range w.load("key", 1000, "EX", "1000") {
				if !c.OK() {
					t.Fatalf("write %d: %s", i, c.Reply())
				}
			}
			keys, bytes := w.data()
			if bytes > dataLimit || bytes < dataLimit*3/4 {
				t.Errorf("%d keys are left, with %d bytes; the limit is %d", keys, bytes, dataLimit)
			}
			evicted := 0
			for _, n := range w.nodes {
				evicted += int(n.Core().Metrics().Evicted)
			}
			if evicted != 1050-keys {
				t.Errorf("%d keys were evicted, %d have gone", evicted, 1050-keys)
			}
			for i := 0; strings.HasPrefix(policy, "volatile-") && i < 50; i++ {
				if got := w.must(w.nodes[0], "EXISTS", fmt.Sprint("permanent", i)); got != ":1\r\n" {
					t.Fatalf("permanent key %d has gone", i)
				}
			}
			w.limit(dataLimit/4, policy) // also tablets without writes give up keys
			if keys, bytes := w.data(); bytes > dataLimit/4 {
				t.Errorf("%d keys are left, with %d bytes; the limit is %d", keys, bytes, dataLimit/4)
			}
		})
	}
}

// Without eviction, writes that need space are refused, and reads and deletions work.
func TestAFullClusterRefusesWrites(t *testing.T) {
	for policy, options := range map[string][]string{"noeviction": {"EX", "1000"}, "volatile-ttl": nil, "volatile-lru": nil} {
		t.Run(policy, func(t *testing.T) {
			w := newLimited(t, 2, policy)
			full := 0
			for _, c := range w.load("key", 500, options...) {
				if c.Outcome() == request.OutOfMemory {
					full++
				} else if !c.OK() {
					t.Fatalf("a write: %s", c.Reply())
				}
			}
			keys, bytes := w.data()
			if keys != 500-full || bytes < dataLimit || bytes > dataLimit*3/2 {
				t.Errorf("%d writes were refused, %d keys are left with %d bytes; the limit is %d", full, keys, bytes, dataLimit)
			}
			c := w.nodes[0].Ask("SET", "key1", "v")
			w.answered(time.Second, c)
			if want := "OOM command not allowed when used memory > 'maxmemory'."; !strings.Contains(c.Reply(), want) {
				t.Errorf("a write is refused with %q, want %q", c.Reply(), want)
			}
			script := w.nodes[0].Ask("EVAL", "return {redis.call('DEL', KEYS[1]), redis.call('SET', KEYS[1], 'v')}", "1", "key2")
			refused := w.nodes[0].Ask("EVAL", "return redis.call('SET', KEYS[1], 'v')", "1", "key2")
			w.answered(time.Second, script, refused)
			if !script.OK() || !strings.Contains(refused.Reply(), "OOM command not allowed") {
				t.Errorf("a script that deletes a key first replies %q, another one %q", script.Reply(), refused.Reply())
			}
			for i := range 300 {
				w.must(w.nodes[i%3], "DEL", fmt.Sprint("key", i))
			}
			w.data()
			w.must(w.nodes[0], "SET", "key1", "v")
		})
	}
}

// When a tablet has a new leader, the data of the tablet must not count twice for a while. Keys would go for nothing.
func TestNewLeadersEvictNothing(t *testing.T) {
	newLeadersEvictNothing(t, 3)
	newLeadersEvictNothing(t, 3+615135675<<32) // a third node gets the status of the new leader first
}

func newLeadersEvictNothing(t *testing.T, seed uint64) {
	w := newLimited(t, seed, "allkeys-random")
	w.load("key", 200)
	before, _ := w.data()
	for _, n := range w.nodes {
		n.Do(func(c *core.Core) { c.HandOver() })
		w.run(5 * time.Second)
		n.Kill()
		n.Start()
		w.settled(time.Minute)
	}
	if keys, bytes := w.data(); keys != before || keys != 200 {
		t.Errorf("%d of %d keys are left, with %d bytes", keys, before, bytes)
	}
}
