package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/sim/mirror"
	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

const feedPause = 100 * time.Millisecond

// feed replays QUORD.CHANGES, which it reads through random nodes. One goroutine uses it at a time.
type feed struct {
	nodes        *workload.Nodes
	cursor       string
	replay       *mirror.Tablet
	transactions int
	ended        error // a GAP, or a wrong reply
}

// newFeed switches history on. The cluster must have no keys yet.
func (r *round) newFeed(ctx context.Context) (*feed, error) {
	f := &feed{nodes: r.all, cursor: "$", replay: mirror.New(slot.All)}
	ctx, cancel := within(ctx, "switching history on")
	defer cancel()
	err := r.verb(ctx, r.members[0], "set", "history", "1h")
	if err == nil {
		err = f.retry(ctx, f.read)
	}
	return f, err
}

// read replays one reply.
func (f *feed) read(ctx context.Context) error {
	value, err := f.nodes.Random().Do(ctx, "QUORD.CHANGES", f.cursor).Result()
	if err != nil {
		if history.IsGap(err.Error()) {
			f.ended = err
		}
		return err
	}
	reply, err := history.ParseReply(value)
	for i := 0; i < len(reply.Transactions) && err == nil; i++ {
		err = f.replay.Replay(&reply.Transactions[i])
	}
	f.cursor, f.transactions, f.ended = reply.Cursor, f.transactions+len(reply.Transactions), err
	return err
}

// retry calls fn until it succeeds, or the feed or ctx ends.
func (f *feed) retry(ctx context.Context, fn func(context.Context) error) error {
	for f.ended == nil {
		if err := fn(context.WithoutCancel(ctx)); err == nil || workload.Sleep(ctx, feedPause) != nil {
			return err
		}
	}
	return f.ended
}

// follow reads until the feed or ctx ends.
func (f *feed) follow(ctx context.Context) {
	for f.ended == nil && workload.Sleep(ctx, feedPause) == nil {
		_ = f.read(ctx) // faults make it fail, and judgeFeed sees what matters
	}
}

// compare reads to the end, and compares the replay with a copy of all keys. They differ while the feed lags, or keys expire.
func (f *feed) compare(ctx context.Context) error {
	for before := -1; before != f.transactions; {
		before = f.transactions
		if err := f.read(ctx); err != nil {
			return err
		}
	}
	client, copied := f.nodes.Random(), mirror.New(slot.All)
	keys, err := client.Keys(ctx, "*").Result()
	if err != nil {
		return err
	}
	for some := range slices.Chunk(keys, 100) {
		pipe, restores := client.Pipeline(), history.Transaction{}
		for _, key := range some {
			pipe.Do(ctx, "PEXPIRETIME", key)
			pipe.Do(ctx, "DUMP", key)
		}
		replies, err := pipe.Exec(ctx)
		if err != nil {
			return err
		}
		for i, key := range some {
			at, _ := replies[2*i].(*redis.Cmd).Int64() // a wrong reply makes the keys differ
			value, _ := replies[2*i+1].(*redis.Cmd).Text()
			args := [][]byte{[]byte("RESTORE"), []byte(key), strconv.AppendInt(nil, max(at, 0), 10), []byte(value), []byte("ABSTTL")}
			restores.Commands = append(restores.Commands, history.Command{Args: args})
		}
		if err := copied.Replay(&restores); err != nil {
			return err
		}
	}
	return f.replay.Compare(copied)
}

// judgeFeed waits until the replay equals the keys of the cluster, which no client writes any more.
func (r *round) judgeFeed(ctx context.Context, f *feed) error {
	ctx, cancel := context.WithTimeout(ctx, healWithin)
	defer cancel()
	switch err := f.retry(ctx, f.compare); {
	case err == nil:
		r.say("judged: the replay of %d transactions of the feed gives equal keys", f.transactions)
	case history.IsGap(err.Error()) && r.trimmed.Load():
		r.say("not judged: the feed has ended after %d transactions: %v", f.transactions, err)
	default:
		return fmt.Errorf("the replay of %d transactions of the feed: %w", f.transactions, err)
	}
	return nil
}
