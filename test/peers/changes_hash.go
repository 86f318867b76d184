package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

// The group hash measures what other clients notice of one large hash.

const (
	// fieldsAtOnce is the number of fields in one HSET, and fieldWriters the number of clients that write them.
	fieldsAtOnce = 100
	fieldWriters = 4
	// deletionSettles is the time for which the effects of a deletion are measured.
	deletionSettles = 20 * time.Second
)

// hashSteps has the steps of the group. The hash is large, and another one with a tenth of its fields expires.
var hashSteps = []struct {
	name string
	do   func(ctx context.Context, c *cluster.Cluster, client *redis.Client, fields int) error
}{
	{"nothing", func(ctx context.Context, _ *cluster.Cluster, _ *redis.Client, _ int) error {
		return workload.Sleep(ctx, beforeChange)
	}},
	{"created", func(ctx context.Context, _ *cluster.Cluster, client *redis.Client, fields int) error {
		return createHash(ctx, client, "large", fields)
	}},
	{"read in pieces of 1000", func(ctx context.Context, _ *cluster.Cluster, client *redis.Client, fields int) error {
		return scanHash(ctx, client, "large", fields)
	}},
	{"a fourth node joins", func(ctx context.Context, c *cluster.Cluster, _ *redis.Client, _ int) error { return joinOne(ctx, c) }},
	{"deleted", func(ctx context.Context, _ *cluster.Cluster, client *redis.Client, _ int) error {
		return errors.Join(client.Del(ctx, "large").Err(), workload.Sleep(ctx, deletionSettles))
	}},
	{"a tenth of it created", func(ctx context.Context, _ *cluster.Cluster, client *redis.Client, fields int) error {
		return createHash(ctx, client, "small", fields/10)
	}},
	{"the tenth expired", func(ctx context.Context, _ *cluster.Cluster, client *redis.Client, _ int) error {
		return errors.Join(client.Expire(ctx, "small", time.Second).Err(), workload.Sleep(ctx, deletionSettles))
	}},
}

func hashSystems(options) []system {
	var steps []load
	for _, s := range hashSteps {
		steps = append(steps, load{s.name, 1})
	}
	return []system{newChanging(steps, func(ctx context.Context, o options, c *cluster.Cluster, others *bystanders, l load) (changes, error) {
		client := workload.NewClient(c.Nodes[1].Addr, fieldWriters)
		defer client.Close()
		n, err := others.during(l.verb, func() error { return hashSteps[slices.Index(steps, l)].do(ctx, c, client, o.elements) })
		return changes{during: n}, err
	})}
}

func writeHash(out io.Writer, o options, r *results) {
	var spans []noticed
	for _, s := range hashSteps {
		m, _ := r.median(changingName, load{s.name, 1})
		spans = append(spans, m.changes.during)
	}
	fmt.Fprintf(out, "%s.\n\n", machine())
	writeNoticed(out, fmt.Sprintf("a hash of %d fields", o.elements), spans)
}

func createHash(ctx context.Context, client *redis.Client, key string, n int) error {
	errs := make([]error, fieldWriters)
	var wg sync.WaitGroup
	for w := range fieldWriters {
		wg.Go(func() {
			for at := w * fieldsAtOnce; at < n && errs[w] == nil; at += fieldWriters * fieldsAtOnce {
				var fields []any
				for i := range fieldsAtOnce {
					fields = append(fields, fmt.Sprintf("f%09d", at+i), "0123456789")
				}
				errs[w] = client.HSet(ctx, key, fields...).Err()
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// scanHash reads a hash that has n fields.
func scanHash(ctx context.Context, client *redis.Client, key string, n int) error {
	seen, cursor := 0, uint64(0)
	for {
		fields, next, err := client.HScan(ctx, key, cursor, "", 1000).Result()
		if err != nil {
			return err
		}
		if seen, cursor = seen+len(fields)/2, next; cursor == 0 {
			break
		}
	}
	if seen < n {
		return fmt.Errorf("HSCAN has returned %d fields of %d", seen, n)
	}
	return nil
}
