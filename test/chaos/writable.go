package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/workload"
)

// send sends a command until it succeeds, for at most healWithin.
func (r *round) send(ctx context.Context, args ...any) error {
	return r.repeat(ctx, func(ctx context.Context) error {
		if err := r.all.Random().Do(ctx, args...).Err(); err != nil {
			return fmt.Errorf("%s %s: %w", args[0], args[1], err)
		}
		return nil
	})
}

func (r *round) repeat(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, healWithin)
	defer cancel()
	for {
		err := try(ctx)
		if err == nil || workload.Sleep(ctx, 200*time.Millisecond) != nil {
			return err
		}
	}
}

// writeAll writes every key, and a new one in each tablet, through all nodes in turn. The faults have ended, and only nodes that had
// stopped were started again. It changes the keys' expiry, so it follows the other checks.
func (r *round) writeAll(ctx context.Context) error {
	var keys []string
	if err := r.repeat(ctx, func(ctx context.Context) (err error) {
		scan := r.all.Random().Scan(ctx, 0, "", 1000).Iterator()
		keys = slices.Collect(scan.Vals(ctx))
		return scan.Err()
	}); err != nil {
		return fmt.Errorf("list all keys in the end: %w", err)
	}
	slots, err := r.slots(ctx)
	if err != nil {
		return err
	}
	reached := map[uint32]bool{}
	for i := 0; len(reached) < slots.Len(); i++ {
		key := fmt.Sprintf("w:%d", i)
		if t := slots.TabletOf(0, []byte(key)); !reached[t] {
			reached[t] = true
			if err := r.send(ctx, "SET", key, "x"); err != nil {
				return fmt.Errorf("tablet %d takes no write in the end: %w", t, err)
			}
		}
	}
	turn := 0
	for some := range slices.Chunk(keys, 200) {
		client, addr := r.all.At(turn)
		turn++
		if err := r.repeat(ctx, func(ctx context.Context) error {
			_, err := client.Pipelined(ctx, func(p redis.Pipeliner) error {
				for _, key := range some {
					p.Expire(ctx, key, 24*time.Hour)
				}
				return nil
			})
			return err
		}); err != nil {
			return fmt.Errorf("keys cannot be written through %s in the end: %w", addr, err)
		}
	}
	r.say("all %d keys and all %d tablets take writes", len(keys), len(reached))
	return nil
}
