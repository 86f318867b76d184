package web

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/front/server"
)

const (
	sampleEvery = 5 * time.Second
	maxSamples  = int(time.Hour / sampleEvery)
)

// Record collects the figures of the last hour and the events, also while no page is open. It returns when ctx ends.
func (c *Console) Record(ctx context.Context) {
	ticker := time.NewTicker(sampleEvery)
	defer ticker.Stop()
	for {
		if s := c.cfg.Server(); s != nil {
			c.history.add(totalsOf(time.Now(), s.Metrics()))
			c.feeds[0].current(ctx)
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// sample describes the commands of this node's clients since the previous sample.
type sample struct {
	Time   int64   `json:"time_s"`
	Ops    float64 `json:"ops"`
	Errors float64 `json:"errors"`
	// Millis holds p50, p99 and p99.9; nil without commands.
	Millis []float64 `json:"ms"`
}

// totals are the counters of the server at one time.
type totals struct {
	at               time.Time
	commands, errors uint64
	buckets          [server.Buckets]uint64
}

// waiting lists the commands that may wait on purpose. Their times are no latency.
var waiting = []string{"blmove", "blmpop", "blpop", "brpop", "brpoplpush", "bzmpop", "bzpopmax", "bzpopmin", "wait", "waitaof", "xread", "xreadgroup"}

func totalsOf(at time.Time, m server.Metrics) totals {
	t := totals{at: at}
	for _, c := range m.ByCommand {
		t.commands += c.OK.Calls + c.Failed.Calls + c.Rejected
		t.errors += c.Failed.Calls + c.Rejected
		if slices.Contains(waiting, c.Name) {
			continue
		}
		for i := range t.buckets {
			t.buckets[i] += c.OK.Buckets[i] + c.Failed.Buckets[i]
		}
	}
	return t
}

// since returns the sample for the time since earlier totals.
func (t totals) since(before totals) sample {
	// A counter that has shrunk was reset by CONFIG RESETSTAT.
	growth := func(now, then uint64) float64 {
		if now < then {
			return float64(now)
		}
		return float64(now - then)
	}
	seconds := t.at.Sub(before.at).Seconds()
	s := sample{Time: t.at.Unix(), Ops: growth(t.commands, before.commands) / seconds, Errors: growth(t.errors, before.errors) / seconds}
	var counts [server.Buckets]float64
	all := 0.0
	for i := range counts {
		counts[i] = growth(t.buckets[i], before.buckets[i])
		all += counts[i]
	}
	if all > 0 {
		s.Millis = []float64{timeOfRank(counts, 0.5*all), timeOfRank(counts, 0.99*all), timeOfRank(counts, 0.999*all)}
	}
	return s
}

// timeOfRank returns the milliseconds that rank commands did not exceed. It assumes an even distribution within a bucket.
func timeOfRank(counts [server.Buckets]float64, rank float64) float64 {
	lower := 0.0
	for i, n := range counts {
		upper := server.BucketBound(i).Seconds() * 1000
		if rank <= n {
			return lower + (upper-lower)*rank/n
		}
		rank, lower = rank-n, upper
	}
	return lower
}

// history holds the samples of the last hour.
type history struct {
	mu      sync.Mutex
	latest  totals   // guarded by mu
	samples []sample // guarded by mu: only appended to, so readers may keep parts
	taken   int      // guarded by mu: the number of samples since the start
}

func (h *history) add(t totals) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.latest.at.IsZero() && t.at.After(h.latest.at) {
		h.samples = keepLast(append(h.samples, t.since(h.latest)), maxSamples)
		h.taken++
	}
	h.latest = t
}

// after returns the samples after the first n, and the n for the next call.
func (h *history) after(n int) (samples []sample, next int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return keepLast(h.samples, h.taken-n), h.taken
}
