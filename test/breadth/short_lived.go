package breadth

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/test/workload"
)

// shortLived returns the trials of keys that are written once and then go.
func shortLived(keys int) []trial {
	once := func(name, operation string) trial {
		return trial{name: "short-lived keys", peer: valkey, keys: keys, pipeline: 16, phases: []phase{
			{name: name, operation: operation, operations: keys, inOrder: true, last: true},
		}}
	}
	expiring, deleted := once("SET with EX 2", "SET key:<k> <100B> EX 2"), once("SET, then DEL", "SET key:<k> <100B> ; DEL key:<k>")
	deleted.name, deleted.pipeline = "deleted keys", 8
	locks := func(ctx context.Context, s *server, g *generator) (time.Duration, error) {
		return delayOfEvents(ctx, s, g, 5*time.Second, 20_000, "SET lock:<k> owner NX EX 5 ; DEL lock:<k>", "")
	}
	renewed := func(ctx context.Context, s *server, g *generator) (time.Duration, error) {
		return delayOfEvents(ctx, s, g, 20*time.Second, keys/10, "SET key:<k> <100B> EX 20", "EXPIRE key:<k> 86400")
	}
	return []trial{
		expiring, deleted,
		{name: "expiry after a burst", peer: valkey, keys: keys, delay: delayOfBurst, delayOf: "the last key with EX 30 is gone"},
		{name: "expiry behind released locks", peer: valkey, keys: keys, delay: locks, delayOf: "the last event"},
		{name: "expiry behind renewed keys", keys: keys, delay: renewed, delayOf: "the last event"}, // Valkey takes minutes to find so few keys
	}
}

// longestDelay bounds the wait for the removal of expired keys.
const longestDelay = 10 * time.Minute

// delayOfBurst writes each key once, and returns how long after the last expiry all are gone.
func delayOfBurst(ctx context.Context, s *server, g *generator) (time.Duration, error) {
	if err := g.repeat(ctx, "SET key:<k> <100B> EX 30", g.keys, 16, true); err != nil {
		return 0, err
	}
	due, client := time.Now().Add(30*time.Second), workload.NewClient(s.addr, 1)
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, longestDelay)
	defer cancel()
	for {
		left, err := client.DBSize(ctx).Result()
		if err != nil || left == 0 {
			return time.Since(due), err
		}
		if err := workload.Sleep(ctx, 200*time.Millisecond); err != nil {
			return 0, fmt.Errorf("%d keys are left: %w", left, err)
		}
	}
}

// delayOfEvents returns how late the last event of some keys comes that fall due just after many others would have. write gives those others
// the same time to live, and either it or renew keeps them from expiring.
func delayOfEvents(ctx context.Context, s *server, g *generator, ttl time.Duration, others int, write, renew string) (time.Duration, error) {
	const watched = 50
	ctx, cancel := context.WithTimeout(ctx, longestDelay)
	defer cancel()
	client := workload.NewClient(s.addr, 1)
	defer client.Close()
	events := client.Subscribe(ctx, "__keyevent@0__:expired")
	context.AfterFunc(ctx, func() { events.Close() }) // a wait for a message does not end with its context
	err := client.ConfigSet(ctx, "notify-keyspace-events", "Ex").Err()
	if err == nil {
		err = g.repeat(ctx, write, others, 16, true)
	}
	if err == nil {
		err = g.repeat(ctx, fmt.Sprint("SET watched:<k> 1 PX ", ttl.Milliseconds()), watched, 1, true)
	}
	due := time.Now().Add(ttl)
	if err == nil && renew != "" {
		err = g.repeat(ctx, renew, others, 16, true)
	}
	if err != nil {
		return 0, err
	}
	for left := watched; left > 0; {
		m, err := events.ReceiveMessage(ctx)
		if err != nil {
			return 0, fmt.Errorf("%d events are missing: %w", left, err)
		}
		if strings.HasPrefix(m.Payload, "watched:") {
			left--
		}
	}
	return max(time.Since(due), time.Millisecond), nil
}
