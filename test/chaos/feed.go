package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/sim/mirror"
	"github.com/quorddb/quord/test/workload"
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

// compare reads on, and compares the replay with a copy of all keys. They differ while the feed lags, or keys expire.
func (f *feed) compare(ctx context.Context) error {
	if err := f.read(ctx); err != nil {
		return err
	}
	client, copied := f.nodes.Random(), mirror.New(slot.All)
	keys := client.Scan(ctx, 0, "*", 1000).Iterator()
	for keys.Next(ctx) {
		value, err := client.Dump(ctx, keys.Val()).Result()
		at, err2 := client.Do(ctx, "PEXPIRETIME", keys.Val()).Int64()
		if err = errors.Join(err, err2); err != nil {
			return err
		}
		var restore history.Command
		for _, word := range []string{"RESTORE", keys.Val(), strconv.FormatInt(max(at, 0), 10), value, "ABSTTL", "REPLACE"} {
			restore.Args = append(restore.Args, []byte(word))
		}
		if err := copied.Replay(&history.Transaction{Commands: []history.Command{restore}}); err != nil {
			return err
		}
	}
	return errors.Join(keys.Err(), f.replay.Compare(copied))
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
