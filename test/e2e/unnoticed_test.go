package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// unchangingCommands have the same replies as long as no client changes database 0. Its keys all begin with arq:.
var unchangingCommands = []string{
	"DBSIZE", "MGET arq:1 arq:2 arq:none", "EXISTS arq:3 arq:4", "KEYS arq:10", "SET arq:5 other NX", "MSETNX arq:6 other arq:none other",
	"PEXPIRETIME arq:hash", "HPEXPIRETIME arq:hash FIELDS 1 f", "HSCAN arq:hash 0", "OBJECT ENCODING arq:list", "DUMP arq:list", "RENAMENX arq:7 arq:8",
	"SORT arq:list BY arq:* GET arq:*", "BLMOVE arq:list arq:list LEFT LEFT 10", "XRANGE arq:stream - +", "XREAD BLOCK 10000 STREAMS arq:stream 0",
	"EVAL return(redis.call('get','arq:9')) 0", "EVAL return(#redis.call('keys','arq:1?')) 0",
}

// No reply shows that keys move, tablets are split or a backup is made. In particular, arq loses no job.
func TestClientsDoNotNoticeTheWorkOfTheCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 5*time.Minute, "moves, a split and a backup")
	connect := func(node, database int) *redis.Client {
		db := redis.NewClient(&redis.Options{Addr: c.Nodes[node%3].Addr, DB: database, MaxRetries: -1, ReadTimeout: time.Minute})
		t.Cleanup(func() { db.Close() })
		return db
	}
	db := connect(0, 0)
	must(t, db.Eval(ctx, `for i = 1, 2000 do redis.call('set', 'arq:' .. i, i) end
		redis.call('hsetex', 'arq:hash', 'ex', 9000, 'fields', 1, 'f', 'v') redis.call('expire', 'arq:hash', 9999)
		redis.call('rpush', 'arq:list', 3, 1, 2) return redis.call('xadd', 'arq:stream', '1-1', 'f', 'v')`, nil).Err())

	var jobs atomic.Int64
	steps := []func() error{
		func() error { return db.RandomKey(ctx).Err() },
		sameReplies(ctx, t, connect(1, 0), unchangingCommands[:1]),
		sameReplies(ctx, t, connect(2, 0), unchangingCommands),
	}
	for node := range 6 {
		queue := connect(node, 1)
		steps = append(steps, func() error { return enqueueLikeArq(ctx, queue, fmt.Sprint("arq:job:", jobs.Add(1))) })
	}
	var stopped atomic.Bool
	var clients sync.WaitGroup
	defer func() { stopped.Store(true); clients.Wait() }()
	for i, step := range steps {
		clients.Go(func() {
			for !stopped.Load() {
				if err := step(); err != nil {
					t.Errorf("client %d: %v", i, err)
					return
				}
			}
		})
	}
	for _, verb := range [][]string{
		{"keyspace", "set", "arq:", "--together"}, {"split", "0"}, {"backup", filepath.Join(t.TempDir(), "backup")}, {"keyspace", "delete", "arq:"},
	} {
		expect(ctx, t, c.Nodes[0], 0, "", verb...)
		t.Logf("%d jobs after %s", jobs.Load(), verb[:2])
	}
}

// sameReplies returns a function that sends commands, and fails unless they have the replies that they have now.
func sameReplies(ctx context.Context, t *testing.T, db *redis.Client, commands []string) func() error {
	reply := func(line string) string {
		var args []any
		for word := range strings.FieldsSeq(line) {
			args = append(args, word)
		}
		return fmt.Sprint(db.Do(ctx, args...).Result())
	}
	want := map[string]string{}
	for _, line := range commands {
		want[line] = reply(line)
		if strings.Contains(want[line], "ERR") {
			t.Fatalf("%s: %s", line, want[line])
		}
	}
	return func() error {
		for _, line := range commands {
			if got := reply(line); got != want[line] {
				return fmt.Errorf("%s answers %q, want %q", line, got, want[line])
			}
		}
		return nil
	}
}

// enqueueLikeArq stores a job under a new key that it watches, and deletes it like a worker. arq takes a null from EXEC for "already queued".
func enqueueLikeArq(ctx context.Context, db *redis.Client, key string) error {
	err := db.Watch(ctx, func(tx *redis.Tx) error {
		if err := tx.Exists(ctx, key).Err(); err != nil {
			return err
		}
		_, err := tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
			p.Set(ctx, key, "job", time.Hour)
			return p.ZAdd(ctx, "arq:queue", redis.Z{Member: key}).Err()
		})
		return err
	}, key)
	if err != nil {
		return fmt.Errorf("%s is lost: %w", key, err)
	}
	return db.Del(ctx, key).Err()
}
