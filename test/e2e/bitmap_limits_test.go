package e2e

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
)

// wantDialogue executes lines of the form "command => pattern". The pattern must match the whole reply or error.
func wantDialogue(ctx context.Context, t *testing.T, addr, lines string) {
	t.Helper()
	db := redis.NewClient(&redis.Options{Addr: addr, Protocol: 2, PoolSize: 1, MaxRetries: -1, ReadTimeout: time.Minute})
	defer db.Close()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		command, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		var words []any
		for word := range strings.FieldsSeq(command) {
			words = append(words, word)
		}
		got, err := db.Do(ctx, words...).Result()
		if err != nil {
			got = err
		}
		if !regexp.MustCompile("^" + want + "$").MatchString(fmt.Sprint(got)) {
			t.Fatalf("%s: got %.300s, want %s", command, fmt.Sprint(got), want)
		}
	}
}

// Only the stored pieces of a long bitmap count for the limits. A refusal names its limit, and leaves all keys as they were.
func TestLongBitmapsAtTheLimits(t *testing.T) {
	t.Parallel()
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 4, Flags: []string{"--request-timeout", "1m"}}).Nodes[0]
	ctx, s := within(t, 3*time.Minute, "the commands"), site{Node: n, db: client(t, n)}
	s.do(ctx, t, "SETBIT p:a 4294967295 0", "EXPIRE p:a 86400", "SETBIT p:sparse 4294967295 1", "SET a old")
	for i := range 33 {
		must(t, s.db.SetRange(ctx, "p:a", int64(i)<<23, strings.Repeat("\x01", 1<<20)).Err())
	}
	expect(ctx, t, n, 1, "only values up to 32 MiB can move. Nothing has changed", "keyspace", "set", "p:", "--together")
	// The keys p:a, a and c are in different tablets.
	wantDialogue(ctx, t, n.Addr, `
		CONFIG SET command-memory-limit 8mb => OK
		RENAME p:a a => ERR the command has no effect, because its keys are in several tablets .*command-memory-limit.*
		COPY p:a a REPLACE => ERR .*command-memory-limit.*
		MULTI => OK
		SET c half => QUEUED
		RENAME p:a a => QUEUED
		EXEC => ERR the command has no effect.*
		MGET a c => \[old <nil>\]
		COPY p:sparse c => 1
		RENAME c a => OK
		CONFIG SET maxmemory 16mb => OK`)

	awaitReply(ctx, t, s.db, "OOM", "SETBIT", "p:a", 0, 0)
	wantDialogue(ctx, t, n.Addr, `
		SETBIT p:a 4000000000 1 => OOM .*
		BITFIELD p:a SET u8 4000000000 1 => OOM .*
		BITCOUNT p:a => 34603008
		CONFIG SET maxmemory-policy volatile-lru => OK`)
	awaitReply(ctx, t, s.db, 0, "EXISTS", "p:a")
	awaitReply(ctx, t, s.db, 0, "SETBIT", "p:a", "4294967295", 0)

	expect(ctx, t, n, 0, "are kept together", "keyspace", "set", "p:", "--together")
	wantDialogue(ctx, t, n.Addr, `
		BITCOUNT p:a => 0
		BITPOS a 1 => 4294967295
		ACL SETUSER u on >secret %R~p:* ~c +@all => OK
		AUTH u secret => OK
		SETBIT p:sparse 4000000000 1 => NOPERM .*
		RENAME p:sparse c => NOPERM .*
		BITCOUNT a => NOPERM .*
		BITPOS p:sparse 1 => 4294967295`)
}
