package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
	"github.com/redis/go-redis/v9"
)

// tenPatterns are the rules of a user whose last pattern matches the keys of the load.
const tenPatterns = "on nopass +@all -@dangerous ~cart:* ~user:* ~job:* ~lock:* ~rate:* ~page:* ~feed:* ~geo:* ~kept:* ~key:*"

// asUser ends the verb of a load that comes from this user.
const asUser = " with ten patterns"

var userLoads = []load{{"GET", 16}, {"SET", 16}, {"GET", 1}}

// userSystems returns one node that gets each load from the default user, and right afterwards from the other one.
func userSystems(options) []system {
	q := &quord{resp: resp{name: quordOne}, nodes: 1}
	for _, l := range userLoads {
		q.loads = append(q.loads, l, load{l.verb + asUser, l.pipeline})
	}
	return []system{restricting{q}}
}

// restricting is a node with the user of tenPatterns.
type restricting struct{ *quord }

func (r restricting) Fill(ctx context.Context, o options) error {
	operator := redis.NewClient(&redis.Options{Addr: r.addrs[0], ReadTimeout: time.Minute})
	defer operator.Close()
	return errors.Join(r.quord.Fill(ctx, o), operator.ACLSetUser(ctx, "app", strings.Fields(tenPatterns)...).Err())
}

func (r restricting) Run(ctx context.Context, o options, l load) (measurement, error) {
	c := bench.Config{
		Addrs: r.addrs, Clients: o.connections, Pipeline: l.pipeline, Duration: o.duration, MinSize: o.size, MaxSize: o.size, Keys: uint64(o.keys), Gets: 1,
	}
	verb, restricted := strings.CutSuffix(l.verb, asUser)
	if verb == "SET" {
		c.Gets, c.Sets = 0, 1
	}
	if restricted {
		c.User = "app"
	}
	report, err := r.run(ctx, c)
	return measurementOf(&report), err
}

// writeUsers writes the processor times. Each round gives one ratio, so a machine whose speed changes distorts little.
func writeUsers(out io.Writer, o options, r *results) {
	const wanted = 5 // per cent
	fmt.Fprintf(out, "%s. One node, values of %d B, %d connections, %s a measurement, median of %d.\n\n", machine(), o.size, o.connections, o.duration, o.rounds)
	fmt.Fprint(out, "| server CPU us/op | default user | ten key patterns | more | wanted | |\n|---|--:|--:|--:|--:|---|\n")
	middle := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
	for _, l := range userLoads {
		var plain, restricted, more []float64
		for round, m := range r.of[quordOne][load{l.verb + asUser, l.pipeline}] {
			plain, restricted = append(plain, r.of[quordOne][l][round].cpu), append(restricted, m.cpu)
			more = append(more, 100*(m.cpu/plain[round]-1))
		}
		if more != nil {
			fmt.Fprintf(out, "| %s | %.2f | %.2f | %.1f %% | %d %% | %s |\n", l, middle(plain), middle(restricted), middle(more), wanted, verdict(middle(more) <= wanted))
		}
	}
}
