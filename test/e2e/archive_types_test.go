package e2e

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/test/cluster"
)

// allValues describes the keys of all databases, without the idle times of consumers.
func allValues(ctx context.Context, t *testing.T, node *redis.Client) map[string]string {
	t.Helper()
	db, all := node.Conn(), map[string]string{}
	defer db.Close()
	for database := 15; database >= 0; database-- {
		must(t, db.Select(ctx, database).Err())
		keys, err := db.Keys(ctx, "*").Result()
		must(t, err)
		for _, key := range slices.DeleteFunc(keys, func(key string) bool { return strings.HasPrefix(key, "quord:imported:") }) {
			value := []any{db.Type(ctx, key).Val(), db.PExpireTime(ctx, key).Val()}
			switch value[0] {
			case "set":
				value = append(value, slices.Sorted(slices.Values(db.SMembers(ctx, key).Val())))
			case "hash":
				fields := db.HGetAll(ctx, key).Val()
				value = append(value, fields, db.HPExpireTime(ctx, key, slices.Sorted(maps.Keys(fields))...).Val())
			case "zset":
				value = append(value, db.ZRangeWithScores(ctx, key, 0, -1).Val())
			case "stream":
				value = append(value, db.Do(ctx, "XRANGE", key, "-", "+").Val())
				for _, g := range db.XInfoGroups(ctx, key).Val() {
					value = append(value, g, db.Do(ctx, "XPENDING", key, g.Name).Val())
				}
			case "list":
				value = append(value, db.LRange(ctx, key, 0, -1).Val())
			default:
				value = append(value, db.Dump(ctx, key).Val())
			}
			all[fmt.Sprintf("%d %q", database, key)] = fmt.Sprintf("%#v", value)
		}
	}
	return all
}

// Generated commands of all types, before a backup and after it, give the same keys in a restore and in a standby.
func TestEveryTypeIsReplayed(t *testing.T) {
	t.Parallel()
	var nodes [3]*cluster.Node
	for i := range nodes {
		nodes[i] = newCluster(t, cluster.Config{Nodes: 1, Tablets: 2}).Nodes[0]
	}
	ctx, dest, db := within(t, 8*time.Minute, "the replay"), t.TempDir(), client(t, nodes[0])
	run := func(seed uint64) {
		one := db.Conn()
		defer one.Close()
		for i, group := range gen.Groups() {
			must(t, one.Select(ctx, i).Err())
			s := gen.New(gen.Config{
				Seed: seed, Keys: 8, Group: group, Now: time.Now().UnixMilli(), MaxValue: 10_000,
				Without: []string{"flushall", "flushdb", "swapdb"},
			})
			for range 150 {
				var command []any
				for _, word := range s.Next() {
					command = append(command, word)
				}
				if err := one.Do(ctx, command...).Err(); !errors.As(err, new(redis.Error)) {
					must(t, err)
				}
			}
		}
		must(t, one.Select(ctx, 0).Err())
	}
	expect(ctx, t, nodes[0], 0, "", "set", "history", "1h")
	run(1)
	startFollowing(ctx, t, "backup", dest, "--addr", nodes[0].Addr).await(ctx, " as of ", 1)
	run(2)
	standby := startFollowing(ctx, t, "restore", dest, "--addr", nodes[1].Addr)
	standby.await(ctx, "are copied", 1)
	run(3)
	mark(ctx, t, db, dest, "end")
	standby.interrupt()
	expect(ctx, t, nodes[2], 0, "restored", "restore", dest, "--at", "latest")
	for i, n := range nodes[1:] {
		difference, other := "?", client(t, n)
		for try := 0; try < 3 && difference != ""; try++ { // a key may expire between the two looks
			want, got := allValues(ctx, t, db), allValues(ctx, t, other)
			if difference = ""; len(got) != len(want) || len(want) < 20 {
				difference = fmt.Sprintf("it has %d of %d keys\n", len(got), len(want))
			}
			for key := range want {
				if got[key] != want[key] {
					difference += fmt.Sprintf("%s is\n%.600s, want\n%.600s\n", key, got[key], want[key])
				}
			}
		}
		if difference != "" {
			t.Errorf("the %s differs:\n%.4000s", []string{"standby", "restore"}[i], difference)
		}
	}
}
