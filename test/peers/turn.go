package main

import (
	"context"
	"errors"
	"fmt"
	"syscall"
)

// turn starts systems with empty directories, fills them, measures every case and stops them. They have the same cases, and alternate
// after each.
func turn(ctx context.Context, o options, systems []system, round int, results *results) (err error) {
	for _, s := range systems {
		if err := s.Start(ctx, round); err != nil {
			return fmt.Errorf("%s: %w", s.Name(), err)
		}
		defer func() { err = errors.Join(err, s.Stop()) }()
		if err := s.Fill(ctx, o); err != nil {
			return fmt.Errorf("%s: fill: %w", s.Name(), err)
		}
	}
	for _, c := range systems[0].Cases() {
		for _, s := range systems {
			frozen := signalOthers(systems, s, syscall.SIGSTOP) // their checkpoints must not run in the time of s
			m, err := measurePasses(ctx, o, s, c)
			if err := errors.Join(frozen, err, signalOthers(systems, s, syscall.SIGCONT)); err != nil {
				return fmt.Errorf("%s: %w", s.Name(), err)
			}
			results.add(s.Name(), c, m)
			fmt.Printf(" %-28s %-12s %9.0f/s %6.1f us CPU/op", s.Name(), c, m.perSecond, m.cpu)
			if m.p50 > 0 { // not every generator measures latencies
				fmt.Printf(" p50 %7s p99 %8s p99.9 %8s", m.p50, m.p99, m.p999)
			}
			fmt.Println()
		}
	}
	return nil
}

func signalOthers(systems []system, but system, signal syscall.Signal) (err error) {
	for _, s := range systems {
		if s.Name() == but.Name() {
			continue
		}
		for _, pid := range s.PIDs() {
			err = errors.Join(err, syscall.Kill(pid, signal))
		}
	}
	return err
}
