package web

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/front/server"
	"github.com/quorddb/quord/internal/redis/command"
)

const (
	// step is the interval at which a node reads its counters, and the distance between the samples of a chart.
	step     = 5 * time.Second
	maxSteps = int(time.Hour / step)
)

// Record keeps the counters of this node's clients for the last hour. A node without pages runs it too, for the charts of the
// others. It returns when ctx ends.
func (c *Console) Record(ctx context.Context) {
	ticker := time.NewTicker(step)
	defer ticker.Stop()
	for {
		var counters counts
		if s := c.cfg.Server(); s != nil {
			counters = countsOf(s.Metrics())
		}
		c.history.add(time.Now(), counters)
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// counts holds numbers of commands: all, the failed ones, and those in each bucket of latency.
type counts [firstBucket + server.Buckets]uint64

// The indexes of counts.
const (
	allCommands = iota
	failedCommands
	firstBucket
)

// waits reports whether a command may wait on purpose, or for the long work of an operator. Its times are no latency.
// The dashboard in deploy/monitoring leaves out the same commands.
func waits(name string) bool {
	s := command.Lookup([]byte(name))
	return s != nil && s.Blocking != nil || slices.Contains(longWork, name)
}

// longWork lists the commands that wait for replicas, or for the work of an operator.
var longWork = []string{
	"wait", "waitaof", "save", "sync",
	"quord.attempt", "quord.backup", "quord.changes", "quord.keyspace", "quord.leave", "quord.recover",
	"quord.remove", "quord.replace", "quord.setting", "quord.split", "quord.usage",
}

func countsOf(m server.Metrics) (n counts) {
	for _, c := range m.ByCommand {
		n[allCommands] += c.OK.Calls + c.Failed.Calls + c.Rejected
		n[failedCommands] += c.Failed.Calls + c.Rejected
		if waits(c.Name) {
			continue
		}
		for i := range server.Buckets {
			n[firstBucket+i] += c.OK.Buckets[i] + c.Failed.Buckets[i]
		}
	}
	return n
}

// span is a series of steps. It has an age instead of a time, so the clocks of the nodes need not agree.
type span struct {
	Steps int `json:"steps"`
	// Age is the time since the end of the last step.
	Age time.Duration `json:"age_ns"`
}

// end returns the end of step i. The step -1 ends where the span begins.
func (s span) end(now time.Time, i int) time.Time {
	return now.Add(-s.Age - time.Duration(s.Steps-1-i)*step)
}

// history holds the readings of this node's counters in the last hour.
type history struct {
	mu       sync.Mutex
	counters counts    // guarded by mu: as the server has reported them last
	readings []reading // guarded by mu: only appended to, so readers may keep the slice
}

// reading holds the commands since the node's start. Unlike the server's counters, it never shrinks.
type reading struct {
	at    time.Time
	total counts
}

func (h *history) add(at time.Time, counters counts) {
	h.mu.Lock()
	defer h.mu.Unlock()
	next := reading{at: at}
	if len(h.readings) > 0 {
		next.total = h.readings[len(h.readings)-1].total
	}
	for i, n := range counters {
		if n >= h.counters[i] { // otherwise CONFIG RESETSTAT has reset it
			n -= h.counters[i]
		}
		next.total[i] += n
	}
	h.counters, h.readings = counters, keepLast(append(h.readings, next), maxSteps+int(chartLag/step)+2)
}

// during returns the commands in each step of a span; nil for a step outside the history.
func (h *history) during(now time.Time, s span) []*counts {
	h.mu.Lock()
	readings := h.readings
	h.mu.Unlock()
	steps := make([]*counts, s.Steps)
	for i := range steps {
		from, to := s.end(now, i-1), s.end(now, i)
		if len(readings) == 0 || !to.After(readings[0].at) || !from.Before(readings[len(readings)-1].at) {
			continue
		}
		n := totalAt(readings, to)
		for k, earlier := range totalAt(readings, from) {
			n[k] -= earlier
		}
		steps[i] = &n
	}
	return steps
}

// totalAt returns the commands up to a time. It assumes an even rate between two readings. There must be at least one.
func totalAt(readings []reading, t time.Time) counts {
	i, _ := slices.BinarySearchFunc(readings, t, func(r reading, t time.Time) int { return r.at.Compare(t) })
	if i == 0 || i == len(readings) {
		return readings[max(i-1, 0)].total
	}
	before, after := readings[i-1], readings[i]
	part := float64(t.Sub(before.at)) / float64(after.at.Sub(before.at))
	for k, n := range before.total {
		before.total[k] += uint64(part * float64(after.total[k]-n))
	}
	return before.total
}
