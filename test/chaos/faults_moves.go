package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// movedPrefixes are those of the history, the ledger, the counters with the queues, and the transactions.
var movedPrefixes = []string{"h:", "l:", "c:", "t"}

// movePause is the longest time for which moved keys stay together.
const movePause = 3 * time.Second

// relocate moves the keys of one load together, and apart again. Half of the time it does not wait for the first move, and so may cancel it.
func relocate(ctx context.Context, r *round, rng *rand.Rand) error {
	ctx, cancel := within(ctx, "moving keys")
	defer cancel()
	asked, release, err := r.claim(rng, 1)
	if err != nil {
		return err
	}
	defer release()
	prefix := movedPrefixes[rng.IntN(len(movedPrefixes))]
	together, apart := []string{"keyspace", "set", prefix, "--together"}, []string{"keyspace", "delete", prefix}
	if rng.IntN(2) == 0 {
		var first sync.WaitGroup
		first.Go(func() { _ = r.verb(ctx, asked[0], together...) }) // it fails if it is cancelled
		err := workload.Sleep(ctx, between(rng, 0, movePause/10))
		cancelled := err == nil && r.verb(ctx, asked[0], apart...) == nil // it fails if the move has not begun
		first.Wait()
		r.say("           the keys of %s begin to move together; cancelled: %t", prefix, cancelled)
	}
	if err := r.insist(ctx, asked[0], together); err != nil {
		return err
	}
	r.say("           the keys of %s are together", prefix)
	if err := workload.Sleep(ctx, between(rng, 0, movePause)); err != nil {
		return err
	}
	return r.insist(ctx, asked[0], []string{"keyspace", "set", prefix, "--together=false"})
}

// insist repeats a verb until it succeeds. The count before a move fails if a tablet does not answer.
func (r *round) insist(ctx context.Context, n *cluster.Node, args []string) error {
	for {
		err := r.verb(ctx, n, args...)
		if err == nil {
			return nil
		}
		if ended := workload.Sleep(ctx, time.Second); ended != nil {
			return fmt.Errorf("%w: %w", ended, err)
		}
	}
}
