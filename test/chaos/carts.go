package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/sim/carts"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

const (
	cartClients = 4
	cartPause   = 30 * time.Millisecond
)

// newCarts makes the keyspace of the carts always writable.
func (r *round) newCarts(ctx context.Context) (*workload.Carts, error) {
	w := workload.NewCarts(r.all)
	w.Pause = cartPause
	return w, r.verb(ctx, r.members[0], "keyspace", "set", carts.Prefix, "--writable", "always")
}

// judgeCarts waits until no node holds hints, and checks the carts.
func (r *round) judgeCarts(ctx context.Context) error {
	taken := 0
	for _, n := range r.others(nil) {
		for {
			counts, err := hintCounts(ctx, n)
			if err == nil && counts["waiting"]+counts["copies"] == 0 {
				taken += counts["taken_total"]
				break
			}
			if workload.Sleep(ctx, 100*time.Millisecond) != nil {
				return errors.Join(fmt.Errorf("%s still holds hints: %v", n.Name, counts), err)
			}
		}
	}
	err := r.carts.Check(ctx)
	r.say("judged: %s; the running processes have taken %d hints", r.carts, taken)
	return err
}

var hintMetric = regexp.MustCompile(`(?m)^quord_hints_(waiting|copies|taken_total) (\S+)$`)

// hintCounts returns some metrics of a node, by the end of their names.
func hintCounts(ctx context.Context, n *cluster.Node) (map[string]int, error) {
	page, _, err := n.HTTP(ctx, "/metrics")
	counts := map[string]int{}
	for _, m := range hintMetric.FindAllSubmatch(page, -1) {
		value, bad := strconv.ParseFloat(string(m[2]), 64)
		counts[string(m[1])], err = int(value), errors.Join(err, bad)
	}
	if len(counts) != 3 {
		err = errors.Join(err, errors.New("the metrics of hints are missing"))
	}
	return counts, err
}
