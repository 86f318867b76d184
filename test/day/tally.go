package day

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// excuse tells which bounds do not hold during a step. Nothing excuses a wrong value.
type excuse struct{ waits, failures bool }

// tally holds the results of the requests that have begun during a step.
type tally struct {
	waits  []time.Duration
	failed int
	// failure is the first error, and wrong the first one about a value.
	failure, wrong error
	// slowAt is the beginning of the first request that has waited too long. It helps to find the cause in the logs.
	slowAt time.Time
}

func (t *tally) add(begun time.Time, wait time.Duration, err error) {
	t.waits = append(t.waits, wait)
	if wait >= longestWait && t.slowAt.IsZero() {
		t.slowAt = begun
	}
	switch {
	case errors.Is(err, errWrong):
		t.wrong = cmp.Or(t.wrong, err)
	case err != nil:
		t.failed++
		t.failure = cmp.Or(t.failure, err)
	}
}

func (t *tally) percentile(percent int) time.Duration {
	if len(t.waits) == 0 {
		return 0
	}
	slices.Sort(t.waits)
	return t.waits[(len(t.waits)-1)*percent/100]
}

// misses describes the bounds that the requests have missed.
func (t *tally) misses(e excuse) (all []string) {
	if t.wrong != nil {
		all = append(all, t.wrong.Error())
	}
	if t.failure != nil && !e.failures {
		all = append(all, fmt.Sprintf("requests failed, the first with %q", t.failure))
	}
	if !t.slowAt.IsZero() && !e.waits {
		all = append(all, fmt.Sprintf("requests waited %v or more, the first from %s on", longestWait, t.slowAt.Format("15:04:05.000")))
	}
	return all
}
