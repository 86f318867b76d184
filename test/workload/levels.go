package workload

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/redis/go-redis/v9"
)

// staleAge is the age of stale reads, and staleTolerance how much more it may be, because clocks differ.
const (
	staleAge       = time.Second
	staleTolerance = staleAge / 10
)

const (
	leaderLevel  = "leader"
	quorumLevel  = "quorum"
	sessionLevel = "session"
)

// AllLevels are the levels of reads of Quord, for Counters.Levels. Those that are listed twice are chosen twice as often.
var AllLevels = []string{leaderLevel, leaderLevel, quorumLevel, sessionLevel, sessionLevel, "stale=" + staleAge.String()}

// promises holds the lowest values that reads of a counter may return.
type promises struct {
	byNode map[string]int64 // the highest reply of each node: for session reads
	acked  []ackedValue     // recent ones, in the order of both fields: for stale reads
}

type ackedValue struct {
	at    time.Time
	value int64
}

// note records a reply of a node.
func (p *promises) note(node string, v int64, written bool) {
	if p.byNode == nil {
		p.byNode = map[string]int64{}
	}
	p.byNode[node] = max(p.byNode[node], v)
	if n := len(p.acked); written && (n == 0 || p.acked[n-1].value < v) {
		p.acked = append(p.acked, ackedValue{time.Now(), v})
		if n > 4096 {
			p.acked = append(p.acked[:0], p.acked[n/2:]...)
		}
	}
}

// least returns the lowest value that a read through a node may return if it begins now. floor is that of a linearizable read.
func (p *promises) least(level, node string, floor int64) (least int64) {
	switch level {
	case leaderLevel, quorumLevel:
		return floor
	case sessionLevel:
		return p.byNode[node]
	}
	before := time.Now().Add(-staleAge - staleTolerance)
	for i := len(p.acked) - 1; i >= 0; i-- {
		if p.acked[i].at.Before(before) {
			return p.acked[i].value
		}
	}
	return 0
}

// read reads a counter at some level.
func (c *Counters) read(ctx context.Context, client *redis.Client, one *counter) error {
	level, node := leaderLevel, client.Options().Addr
	if len(c.Levels) > 0 {
		level = c.Levels[seed.Rand.IntN(len(c.Levels))]
	}
	one.mu.Lock()
	least := one.promises.least(level, node, one.floor)
	one.mu.Unlock()
	reply, err := getAt(ctx, client, level, one.key)
	if err != nil && !errors.Is(err, redis.Nil) {
		return err
	}
	var v int64 // of a missing key
	if err == nil {
		v, err = reply.Int64()
		if err != nil {
			return err
		}
	}
	c.addError(one.answered(level, node, v, least))
	return nil
}

// getAt reads a key at a level.
func getAt(ctx context.Context, client *redis.Client, level, key string) (*redis.StringCmd, error) {
	if level == leaderLevel {
		reply := client.Get(ctx, key)
		return reply, reply.Err()
	}
	var reply *redis.StringCmd
	_, err := client.Pipelined(ctx, func(p redis.Pipeliner) error { // on one connection
		p.Do(ctx, "QUORD.LEVEL", level)
		reply = p.Get(ctx, key)
		p.Do(ctx, "QUORD.LEVEL", "default")
		return nil
	})
	if reply.Err() != nil {
		return reply, reply.Err()
	}
	return reply, err
}

// answered checks and records the reply to a read.
func (c *counter) answered(level, node string, v, least int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reads++
	if v < least {
		return fmt.Errorf("GET %s at the level %s through %s answered %d, and has to answer at least %d", c.key, level, node, v, least)
	}
	c.promises.note(node, v, false)
	if level == leaderLevel || level == quorumLevel {
		c.floor = max(c.floor, v)
	}
	return nil
}
