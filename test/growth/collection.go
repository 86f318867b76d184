package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

const (
	// fieldsAtOnce is the number of fields in one HSET, and elementWriters the number of clients that write them.
	fieldsAtOnce   = 100
	elementWriters = 4
	// settles is the time for which the effects of a deletion are measured.
	settles = 20 * time.Second
)

// measureCollection creates one large hash and a smaller one, reads the first one in pieces, moves it to a new node and deletes it.
// The smaller one expires. For each phase, it shows the latency of other clients.
func measureCollection(ctx context.Context, c *cluster.Cluster, load *load, elements int) error {
	client := workload.NewClient(c.Nodes[1].Addr, elementWriters)
	defer client.Close()
	fmt.Println("| a hash of", elements, "fields | took | other clients: operations/s | p50 | p99 | longest | failed |\n|---|--:|--:|--:|--:|--:|--:|")
	phase := func(name string, fn func() error) error {
		begun := time.Now()
		if err := fn(); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		end := time.Now()
		fmt.Printf("| %s | %.0f s | %s |\n", name, end.Sub(begun).Seconds(), load.latency(begun, end))
		return nil
	}
	create := func(key string, elements int) error {
		errs := make([]error, elementWriters)
		var wg sync.WaitGroup
		for w := range elementWriters {
			wg.Go(func() {
				for at := w * fieldsAtOnce; at < elements && errs[w] == nil; at += elementWriters * fieldsAtOnce {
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
	return errors.Join(
		phase("nothing", func() error { return workload.Sleep(ctx, before) }),
		phase("created", func() error { return create("large", elements) }),
		phase("read in pieces of 1000", func() error {
			seen, cursor := 0, uint64(0)
			for {
				fields, next, err := client.HScan(ctx, "large", cursor, "", 1000).Result()
				if err != nil {
					return err
				}
				seen, cursor = seen+len(fields)/2, next
				if cursor == 0 {
					break
				}
			}
			if seen < elements {
				return fmt.Errorf("HSCAN has returned %d fields of %d", seen, elements)
			}
			return nil
		}),
		phase("moved to a new node", func() error {
			n, err := c.Add()
			if err == nil {
				err = n.Start()
			}
			if err == nil {
				err = c.WaitJoined(ctx, n)
			}
			if err == nil {
				_, err = c.WaitStatus(ctx, n, func(s admin.Status) bool { return s.Healthy && s.Nodes.Up == len(c.Nodes) })
			}
			return err
		}),
		phase("deleted", func() error {
			return errors.Join(client.Del(ctx, "large").Err(), workload.Sleep(ctx, settles))
		}),
		phase("a tenth of it created", func() error { return create("small", elements/10) }),
		phase("the tenth expired", func() error {
			return errors.Join(client.Expire(ctx, "small", time.Second).Err(), workload.Sleep(ctx, settles))
		}),
	)
}
