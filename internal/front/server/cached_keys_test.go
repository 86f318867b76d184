package server

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Every client that has read a key is told of its change, whichever clients have disconnected meanwhile. Disconnected clients must
// not use up the memory.
func TestReadersOfCachedKeys(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	var k cachedKeys
	live := map[uint32]bool{}
	want := map[string]map[uint32]bool{}
	isGone := func(client uint32) bool { return !live[client] }
	for client := range uint32(3000) {
		live[client] = true
		for range 20 {
			name := fmt.Sprint("key", rnd.IntN(10))
			if want[name] == nil {
				want[name] = map[uint32]bool{}
			}
			reader := client - min(client, rnd.Uint32N(40))
			if live[reader] {
				k.add([]byte(name), reader, isGone)
				want[name][reader] = true
			}
		}
		if client >= 40 {
			delete(live, client-40)
		}
		if client%100 == 0 {
			name, got := k.takeAny()
			got = slices.DeleteFunc(got, isGone)
			expected := slices.DeleteFunc(slices.Sorted(maps.Keys(want[name])), isGone)
			if !slices.Equal(got, expected) {
				t.Fatalf("%s was read by %d, want %d", name, got, expected)
			}
			delete(want, name)
		}
		if limit := int64(10 * (cachedKeyCost + 4 + 4*150)); k.bytes > limit {
			t.Fatalf("10 keys with 40 readers each take %d bytes", k.bytes)
		}
	}
	for len(k.readers) > 0 {
		k.takeAny()
	}
	if k.bytes != 0 || k.items != 0 {
		t.Errorf("no keys take %d bytes and have %d readers", k.bytes, k.items)
	}
}

// A client that reads long keys without end must not exhaust the memory. It is told of each key, when the node forgets the key or when
// the key changes.
func TestMemoryOfCachedKeysIsBounded(t *testing.T) {
	s := newTestServer(t, Config{MaxCached: 10_000}, newFakeNode(t, 4))
	c := s.dial()
	c.do("HELLO", "3")
	c.want(`"OK"`, "CLIENT", "TRACKING", "ON")
	var keys []string
	var gets []byte
	for i := range 20 {
		keys = append(keys, strings.Repeat(string(rune('a'+i)), 1000))
		gets = resp.AppendCommand(gets, "GET", keys[i])
	}
	c.send(resp.AppendCommand(gets, "PING"))
	told := map[string]bool{}
	for got := ""; got != `"PONG"`; told[got] = true {
		got = c.reply()
	}
	s.readers.mu.Lock()
	if size, n := s.readers.keys.bytes, len(s.readers.keys.readers); size > 10_000 || n < 8 {
		t.Errorf("%d keys take %d bytes", n, size)
	}
	s.readers.mu.Unlock()
	s.changed(1, keys...)
	for len(told) < len(keys)+2 { // also (nil) and PONG
		told[c.reply()] = true
	}
	for _, key := range keys {
		if !told[`["invalidate" ["`+key+`"]]`] {
			t.Errorf("the client was not told of %.3s...", key)
		}
	}
}

// Clients with caches wait while another one disconnects. A deployment closes hundreds of connections that have read the same keys.
func TestClientsWithManyCachedKeysDisconnectQuickly(t *testing.T) {
	short.Skip(t, short.RealTime)
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	r := &s.readers
	var clients []*session
	var numbers []uint32
	r.mu.Lock()
	for range 100 {
		c := &session{srv: s.Server}
		c.caching = &caching{session: c}
		r.start(c.caching)
		clients, numbers = append(clients, c), append(numbers, c.caching.number)
	}
	r.keys.readers = map[string][]uint32{}
	for i := range 20_000 {
		r.keys.readers[fmt.Sprint("key", i)] = slices.Clone(numbers)
	}
	r.mu.Unlock()
	if err := s.node.Subscribe(slices.Repeat([]pubsub.Topic{pubsub.CacheTopic}, len(clients))); err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	for _, c := range clients {
		c.stopCaching()
	}
	if took := time.Since(start); took > time.Second {
		t.Errorf("%d clients disconnected in %v", len(clients), took)
	}
}
