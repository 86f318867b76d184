package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
	"github.com/redis/go-redis/v9"
)

// tenPatterns are the rules of a user whose last pattern matches the keys of the load.
const tenPatterns = "on nopass +@all -@dangerous ~cart:* ~user:* ~job:* ~lock:* ~rate:* ~page:* ~feed:* ~geo:* ~kept:* ~key:*"

// measureRights prints the processor time of one node for a user with ten key patterns, and for the default user. They take turns.
func measureRights(ctx context.Context, o options) (err error) {
	q := &quord{nodes: 1}
	if err := q.Start(ctx, 0); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, q.Stop()) }()
	operator := redis.NewClient(&redis.Options{Addr: q.addrs[0], ReadTimeout: time.Minute})
	defer operator.Close()
	if err := errors.Join(q.Fill(ctx, o), operator.ACLSetUser(ctx, "app", strings.Fields(tenPatterns)...).Err()); err != nil {
		return err
	}
	fmt.Printf("%s; medians of %d turns of %v\n\n| load | default user, us CPU/op | ten key patterns | more |\n|---|---|---|---|\n", machine(), o.rounds, o.duration)
	for _, l := range []load{{"GET", 1}, {"GET", 16}, {"SET", 16}} {
		var cpu [2][]float64
		var ratios []float64
		for round := range o.rounds {
			for _, i := range []int{round % 2, 1 - round%2} {
				m, err := measure(ctx, o, asUser{q, []string{"", "app"}[i]}, l)
				if err != nil {
					return fmt.Errorf("%s: %w", l, err)
				}
				cpu[i] = append(cpu[i], m.cpu)
			}
			ratios = append(ratios, cpu[1][round]/cpu[0][round])
		}
		middle := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
		fmt.Printf("| %s | %.2f | %.2f | %+.1f %% |\n", l, middle(cpu[0]), middle(cpu[1]), 100*(middle(ratios)-1))
	}
	return nil
}

// asUser is a node whose GETs and SETs come from one user.
type asUser struct {
	*quord
	user string
}

func (a asUser) Run(ctx context.Context, o options, l load) (measurement, error) {
	c := bench.Config{
		Addrs: a.addrs, User: a.user, Clients: o.connections, Pipeline: l.pipeline, Duration: o.duration, MinSize: o.size, MaxSize: o.size,
		Keys: uint64(o.keys), Gets: 1,
	}
	if l.verb == "SET" {
		c.Gets, c.Sets = 0, 1
	}
	report, err := a.run(ctx, c)
	return measurementOf(&report), err
}
