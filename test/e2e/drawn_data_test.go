package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/test/cluster"
)

// This file fills the clusters of TestDrawnCopies. The source gets about 2 MiB at first, and as much again as its changes.

// The roomy limit also has room for the sketches of over 100 MiB that generated commands may create.
const roomyLimit, tightSourceLimit, tightTargetLimit = "8gb", "3mb", "1500kb"

// dataLimit is the maxmemory of a cluster, or of its keyspace cache:. The zero value is none.
type dataLimit struct {
	policy     string
	ofKeyspace bool
	tight      bool // the data does not fit
}

func drawLimit(r *rand.Rand) dataLimit {
	if r.IntN(4) == 0 {
		return dataLimit{}
	}
	return dataLimit{oneOf(r, "noeviction", "allkeys-lru", "volatile-lru"), r.IntN(2) == 0, r.IntN(3) > 0}
}

func (l dataLimit) evicts() bool { return l.tight && l.policy != "noeviction" }

// set sets the limit, to a size if it is tight.
func (l dataLimit) set(ctx context.Context, t *testing.T, db *redis.Client, size string) {
	t.Helper()
	if !l.tight {
		size = roomyLimit
	}
	switch {
	case l.ofKeyspace:
		must(t, db.Do(ctx, "QUORD.KEYSPACE", "SET", "PREFIX", "cache:", "MAXMEMORY", size, "MAXMEMORY-POLICY", l.policy).Err())
	case l.policy != "":
		must(t, db.Do(ctx, "CONFIG", "SET", "maxmemory", size, "maxmemory-policy", l.policy).Err())
	}
}

func (c *drawnCopy) startSource(ctx context.Context) {
	from := newCluster(c.t, cluster.Config{Nodes: 1, Tablets: 4})
	c.from, c.source = from.Nodes[0], client(c.t, from.Nodes[0])
	if c.kept {
		expect(ctx, c.t, c.from, 0, "", "keyspace", "set", "jobs:", "--together")
	}
	if c.users {
		must(c.t, c.source.Do(ctx, "ACL", "SETUSER", "reader", "on", ">secret", "~jobs:*", "+@read").Err())
	}
	const library = "#!lua name=l\nredis.register_function{function_name='f', callback=function() return 'called' end, flags={'no-writes'}}"
	must(c.t, c.source.FunctionLoad(ctx, library).Err())
	c.write(ctx, 0)
	if c.learned {
		until(ctx, c.t, func() bool {
			for i := range 8 {
				const script = "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])"
				must(c.t, c.source.Eval(ctx, script, []string{"family:all", fmt.Sprint("family:", i)}).Err())
			}
			return strings.Contains(fmt.Sprint(c.source.Do(ctx, "QUORD.KEYSPACE", "LIST").Val()), "family:")
		}, func() string { return "the source learns no family" })
	}
	c.sourceLimit.set(ctx, c.t, c.source, tightSourceLimit)
}

func (c *drawnCopy) startTarget(ctx context.Context) {
	c.to = newCluster(c.t, cluster.Config{Nodes: c.nodes, Tablets: c.tablets})
	c.target = client(c.t, c.to.Nodes[0])
	if c.used { // keys of its own, and those of the source with other types, elements and expiries
		for _, command := range [][]any{
			{"MSET", "own", 1, "jobs:own", 2, "jobs:queue", 3, "large:set", 4},
			{"HSET", "jobs:state", "surplus", 1, "0-7", "old"},
			{"EXPIRE", "jobs:state", 5000},
		} {
			must(c.t, c.target.Do(ctx, command...).Err())
		}
	}
	c.earlier = allValues(ctx, c.t, c.target)
	c.targetLimit.set(ctx, c.t, c.target, tightTargetLimit)
}

// changeSource writes for the last time, and waits until the archive has that.
func (c *drawnCopy) changeSource(ctx context.Context) {
	c.write(ctx, 1)
	c.final = allValues(ctx, c.t, c.source)
	if c.replays { // a full cluster takes a flush
		c.send(ctx, [][]any{{"SELECT", 15}, {"FLUSHDB"}})
		awaitChange(ctx, c.t, c.place, "--command", "flushdb")
	}
}

// write sends generated commands of all types, changes collections of several parts, and adds to the cache.
func (c *drawnCopy) write(ctx context.Context, round uint64) {
	for i, group := range gen.Groups() {
		s := gen.New(gen.Config{
			Seed: 2*c.seed + round, Keys: 5, Tag: group, Group: group, Now: time.Now().UnixMilli(), MaxValue: 2000,
			UpTo: map[string]gen.Limit{"rdb": 2}[c.format], Without: []string{"flushall", "flushdb", "swapdb"}, // an RDB file has older streams
		})
		commands := [][]any{{"SELECT", i % 3}}
		for range 40 {
			var command []any
			for _, word := range s.Next() {
				command = append(command, word)
			}
			commands = append(commands, command)
		}
		c.send(ctx, commands)
	}
	list, set, hash := []any{"RPUSH", "jobs:queue"}, []any{"SADD", "large:set"}, []any{"HSET", "jobs:state"}
	for i := range 1200 {
		element := fmt.Sprint(round, "-", i)
		list, set, hash = append(list, element), append(set, element), append(hash, element, i)
	}
	c.send(ctx, [][]any{
		list, set, hash,
		{"LPOP", "jobs:queue", 10},
		{"LSET", "jobs:queue", 600, round},
		{"HDEL", "jobs:state", fmt.Sprint("0-", round)},
		{"SET", fmt.Sprint("jobs:lock:", round), 1},
		{"DEL", fmt.Sprint("jobs:lock:", 1-round)},
		{"JSON.SET", "jobs:document", "$", fmt.Sprintf(`{"round":[%d,0.25]}`, round)},
		{"BF.ADD", "jobs:seen", round},
	})
	for i := range 64 {
		c.send(ctx, [][]any{{"SET", fmt.Sprint("cache:blob:", round, ":", i), strings.Repeat(fmt.Sprintf("%4d", i), 8<<10), "EX", 5000}})
	}
}

// send sends commands to the source. It may refuse them, because they are generated or it is full.
func (c *drawnCopy) send(ctx context.Context, commands [][]any) {
	// In RESP3, go-redis gives up at a reply of INCREX that exceeds a float64.
	db := redis.NewClient(&redis.Options{Addr: c.from.Addr, Protocol: 2, ReadTimeout: 20 * time.Second, WriteTimeout: 20 * time.Second})
	defer db.Close()
	p := db.Pipeline()
	for _, command := range commands {
		p.Do(ctx, command...)
	}
	if _, err := p.Exec(ctx); !errors.As(err, new(redis.Error)) {
		must(c.t, err)
	}
}
