package main

import (
	"context"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/test/workload"
)

// mostTablets bounds the number of tablets that a cluster gets by splits.
const mostTablets = 96

// splitPause is the longest pause between two splits.
const splitPause = 2 * time.Second

// divide splits one to three random tablets, one after the other. Their halves may move to other nodes afterwards. It claims the
// node that it asks, because a node without a connection to the others cannot split a tablet.
func divide(ctx context.Context, r *round, rng *rand.Rand) error {
	ctx, cancel := within(ctx, "splitting tablets")
	defer cancel()
	asked, release, err := r.claim(rng, 1)
	if err != nil {
		return err
	}
	defer release()
	via := asked[0]
	for range 1 + rng.IntN(3) {
		ring, err := r.cluster.Ring(ctx, via)
		if err != nil {
			return err
		}
		t := ring.TabletList[rng.IntN(len(ring.TabletList))]
		if len(ring.TabletList) >= mostTablets || t.Slots[0] == t.Slots[1] {
			return errNotNow
		}
		if err := r.verb(ctx, via, "split", strconv.Itoa(t.Tablet)); err != nil {
			return err
		}
		r.say("           tablet %d with slots %d to %d is split", t.Tablet, t.Slots[0], t.Slots[1])
		if err := workload.Sleep(ctx, between(rng, 0, splitPause)); err != nil {
			return err
		}
	}
	return nil
}

// slots returns the tablets of the cluster, which change with splits.
func (r *round) slots(ctx context.Context) (*slot.Map, error) {
	ring, err := r.cluster.Ring(ctx, r.calmOne())
	if err != nil {
		return nil, err
	}
	slots := slot.Uniform(1)
	for _, t := range ring.TabletList {
		slots = slots.With(uint16(t.Slots[0]))
	}
	return slots, nil
}
