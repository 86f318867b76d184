package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/backup"
	"github.com/quorddb/quord/internal/cli/bucket"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/test/workload"
)

// backUp takes a backup, which must have no key twice, and all earlier keys of the counters and the ledger. No client deletes these.
func backUp(ctx context.Context, r *round, rng *rand.Rand) error {
	ctx, cancel := within(ctx, "taking a backup")
	defer cancel()
	asked, release, err := r.claim(rng, 1)
	if err != nil {
		return err
	}
	defer release()
	client := workload.NewClient(asked[0].Addr, 1)
	defer client.Close()
	lasting, err := client.Keys(ctx, "[cl]:*").Result()
	for err != nil && workload.Sleep(ctx, time.Second) == nil {
		lasting, err = client.Keys(ctx, "[cl]:*").Result()
	}
	if err != nil {
		return fmt.Errorf("KEYS before a backup: %w", err)
	}
	lasting = slices.DeleteFunc(lasting, func(key string) bool { return strings.HasPrefix(key, queuePrefix) }) // the last pop deletes a queue
	dir, err := os.MkdirTemp(r.cluster.Dir, "backup")
	if err != nil {
		return err
	}
	if err := r.insist(ctx, asked[0], []string{"backup", dir}); err != nil {
		return err
	}
	keys, err := keysOfBackup(ctx, dir)
	if err != nil {
		return fmt.Errorf("the backup in %s: %w", dir, err)
	}
	for _, key := range lasting {
		if !keys[key] {
			return fmt.Errorf("the backup in %s lacks the key %q", dir, key)
		}
	}
	r.say("           the backup has %d keys once, with all %d earlier ones of the counters and the ledger", len(keys), len(lasting))
	return os.RemoveAll(dir)
}

func keysOfBackup(ctx context.Context, dir string) (map[string]bool, error) {
	files, err := bucket.Open(dir, os.Getenv)
	if err != nil {
		return nil, err
	}
	b, err := backup.Open(ctx, files, nil, io.Discard)
	if err != nil {
		return nil, err
	}
	keys := map[string]bool{}
	return keys, b.Each(ctx, backup.Progress{Log: io.Discard, Show: func(string) {}}, func(item parts.Item) error {
		if item.Kind != parts.KeyItem {
			return nil
		}
		key, err := item.Key()
		if err != nil {
			return err
		}
		if part, err := parts.Parse(key.Part); err != nil || !part.Last {
			return err
		}
		if keys[string(key.Name)] {
			return fmt.Errorf("it has the key %q twice", key.Name)
		}
		keys[string(key.Name)] = true
		return nil
	})
}
