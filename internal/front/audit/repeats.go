package audit

import (
	"net"
	"slices"
	"strings"
	"time"
)

const (
	// countFor is how long refusals are counted before a line states their number.
	countFor = 10 * time.Second
	// maxListed bounds the different refusals that are listed within that time. One more line counts all others.
	maxListed = 256
)

// repeats counts the refusals that have been listed a moment ago.
type repeats struct {
	since  time.Time
	index  map[refusalKey]int
	listed []Event // Count is the number of repetitions
	others uint64
}

// refusalKey leaves out the client's port, which changes with each connection.
type refusalKey struct{ kind, user, host, command, keys, outcome string }

// first reports whether a refusal is to be listed. Otherwise it counts it.
func (r *repeats) first(e Event, now time.Time) bool {
	if host, _, err := net.SplitHostPort(e.Address); err == nil {
		e.Address = host
	}
	key := refusalKey{e.Kind, e.User, e.Address, e.Command, strings.Join(e.Keys, " "), e.Outcome}
	i, repeated := r.index[key]
	switch {
	case repeated:
		r.listed[i].Count++
		return false
	case len(r.listed) == maxListed:
		r.others++
		return false
	case len(r.listed) == 0:
		r.since, r.index = now, map[refusalKey]int{}
	}
	r.index[key], r.listed = len(r.listed), append(r.listed, e)
	return true
}

// due returns the events with the counts and begins anew, if countFor has passed or all is set.
func (r *repeats) due(now time.Time, all bool) []Event {
	if !all && now.Sub(r.since) < countFor {
		return nil
	}
	counts := slices.DeleteFunc(r.listed, func(e Event) bool { return e.Count == 0 })
	if r.others > 0 {
		counts = append(counts, Event{Kind: Refusal, Count: r.others})
	}
	*r = repeats{}
	return counts
}
