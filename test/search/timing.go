package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// Documents are written on so many connections, with so many in a pipeline.
const writers, pipeline = 8, 16

// cost is that of one operation, in microseconds. cpu is the time of all processes of a server.
type cost struct{ wall, cpu float64 }

// perSecond returns the rate of the operations, or 0 if there were none.
func (c cost) perSecond() float64 {
	if c.wall == 0 {
		return 0
	}
	return 1e6 / c.wall
}

// median returns the median of each of the two times.
func median(all []cost) cost {
	middle := func(of func(cost) float64) float64 {
		return of(slices.SortedFunc(slices.Values(all), func(a, b cost) int { return cmp.Compare(of(a), of(b)) })[len(all)/2])
	}
	return cost{middle(func(c cost) float64 { return c.wall }), middle(func(c cost) float64 { return c.cpu })}
}

// measure returns the cost of the operations that work executes and counts.
func (s *server) measure(work func() (operations int, err error)) (cost, error) {
	before, err1 := s.cpu()
	begun := time.Now()
	n, err2 := work()
	took := time.Since(begun)
	after, err3 := s.cpu()
	each := func(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) / float64(n) }
	return cost{each(took), each(after - before)}, errors.Join(err1, err2, err3)
}

// load writes n documents. If index is not empty, the time ends when a search has seen them all. Redis indexes before it replies.
func (s *server) load(ctx context.Context, n int, index string, command func(i int) []any) (cost, error) {
	c, err := s.measure(func() (int, error) {
		var all sync.WaitGroup
		errs := make([]error, writers)
		for w := range writers {
			all.Go(func() {
				for first := w * pipeline; first < n && errs[w] == nil; first += writers * pipeline {
					batch := s.client.Pipeline()
					for i := first; i < min(first+pipeline, n); i++ {
						batch.Do(ctx, command(i)...)
					}
					_, errs[w] = batch.Exec(ctx)
				}
			})
		}
		all.Wait()
		if err := cmp.Or(errs...); err != nil || index == "" {
			return n, err
		}
		return n, s.sees(ctx, index, n)
	})
	if err != nil {
		return c, fmt.Errorf("%s: %w", command(0)[0], err)
	}
	return c, s.settle(ctx)
}

// series is the commands that one client sends to a server, each after the reply to the one before.
type series struct {
	to       *server
	commands [][]any
}

// alternate returns the median cost of a command in each series. A turn sends its whole series, as often as the duration needs.
func (o options) alternate(ctx context.Context, all ...series) (medians []cost, _ error) {
	turns := make([][]cost, len(all))
	for range o.rounds {
		for i, s := range all {
			c, err := s.to.measure(func() (n int, _ error) {
				for begun := time.Now(); n == 0 || time.Since(begun) < o.duration; n += len(s.commands) {
					for _, command := range s.commands {
						if err := s.to.do(ctx, command...); err != nil {
							return n, err
						}
					}
				}
				return n, nil
			})
			if err != nil {
				return nil, err
			}
			turns[i] = append(turns[i], c)
		}
	}
	for _, costs := range turns {
		medians = append(medians, median(costs))
	}
	return medians, nil
}
