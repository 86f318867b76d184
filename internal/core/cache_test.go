package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/sim"
)

// Keys that clients read outlive those that were written later, although the reads are not in the log.
func TestKeysThatAreReadStay(t *testing.T) {
	for _, policy := range []string{"allkeys-lru", "allkeys-lfu", "volatile-lru", "volatile-lfu"} {
		t.Run(policy, func(t *testing.T) {
			w := newLimited(t, 4, policy)
			const hot = 20
			w.load("hot", hot, "EX", "1000")
			for round := range 25 {
				var reads []*sim.Call
				for i := range hot {
					reads = append(reads, w.nodes[(i+round)%3].Ask("STRLEN", fmt.Sprint("hot", i)))
				}
				w.answered(time.Second, reads...)
				for i, c := range reads {
					if c.Reply() != ":1024\r\n" {
						t.Fatalf("after %d new keys, hot%d has the length %q", round*30, i, c.Reply())
					}
				}
				w.load(fmt.Sprint("cold", round, ":"), 30, "EX", "1000")
			}
			if keys, _ := w.data(); keys > 260 {
				t.Errorf("%d keys are left", keys)
			}
		})
	}
}

func TestObjectTellsOfAccesses(t *testing.T) {
	w := newLimited(t, 5, "allkeys-lru")
	want := func(reply string, args ...string) {
		t.Helper()
		c := w.nodes[1].Ask(args...)
		w.answered(5*time.Second, c)
		if !strings.HasPrefix(c.Reply(), reply) {
			t.Fatalf("%v: got %q, want %q", args, c.Reply(), reply)
		}
	}
	const inEntry = "redis.call('SET', KEYS[2], 1) return redis.pcall('OBJECT', ARGV[1], KEYS[1])"
	want("+OK", "SET", "k", "v")
	w.run(10*time.Second + 100*time.Millisecond)
	for _, question := range []string{"EXISTS k", "TYPE k", "TTL k", "PEXPIRETIME k", "OBJECT ENCODING k", "MEMORY USAGE k"} {
		w.must(w.nodes[0], strings.Fields(question)...)
	}
	want(":10\r\n", "OBJECT", "IDLETIME", "k")
	want(":0\r\n", "EVAL", inEntry, "2", "k", "{k}other", "IDLETIME")
	want("-ERR An LFU maxmemory policy is not selected", "OBJECT", "FREQ", "k")
	want(":1\r\n", "TOUCH", "k")
	want(":0\r\n", "OBJECT", "IDLETIME", "k")

	w.limit(dataLimit, "allkeys-lfu")
	want(":1\r\n", "HSET", "h", "f", "v")
	want(":5\r\n", "OBJECT", "FREQ", "h")
	want("$1\r\n", "HGET", "h", "f")
	want(":6\r\n", "OBJECT", "FREQ", "h")
	want("_\r\n", "OBJECT", "FREQ", "none")
	want("-ERR An LFU maxmemory policy is selected", "OBJECT", "IDLETIME", "h")
	want("-ERR An LFU maxmemory policy is not selected", "EVAL", inEntry, "2", "h", "{h}other", "FREQ")

	w.limit(dataLimit, "noeviction")
	w.run(5 * time.Second)
	want(":0\r\n", "OBJECT", "IDLETIME", "k")
}

// The coordinator evaluates such a command elsewhere, so the leaders note the keys that it fetches.
func TestCommandsOnSeveralTabletsAreAccesses(t *testing.T) {
	w := newLimited(t, 6, "allkeys-lfu")
	keys := []string{"a", "b", "c", "d"}
	for _, key := range keys {
		w.must(w.nodes[0], "SADD", key, "member")
	}
	union := w.nodes[0].Coordinate(line(append([]string{"SUNION"}, keys...)...))
	w.answered(5*time.Second, union)
	for _, key := range keys {
		if got := w.must(w.nodes[0], "OBJECT", "FREQ", key); !union.OK() || got != ":6\r\n" {
			t.Errorf("after a union with the reply %q, %s has the count %q, want 6", union.Reply(), key, got)
		}
	}
}
