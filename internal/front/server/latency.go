package server

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

// spikeHistory is the number of samples that LATENCY keeps for each event, as in Redis.
const spikeHistory = 160

// spikes holds the moments at which this node's clients waited long, for LATENCY. There is at most one sample a second
// for each event, the worst one.
type spikes struct {
	mu     sync.Mutex
	events map[string]*spikeSeries
}

type spikeSeries struct {
	samples []spike // oldest first
	worst   time.Duration
}

type spike struct {
	second int64 // since 1970
	took   time.Duration
}

// spikeOf returns the event to which a batch belongs: "fast-command" if all its commands take constant or logarithmic
// time, otherwise "command".
func spikeOf(b *batch) string {
	if slices.ContainsFunc(b.calls, func(k call) bool { return k.entry.spec.Flags&eval.Fast == 0 }) {
		return "command"
	}
	return "fast-command"
}

func (s *spikes) add(event string, at time.Time, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	series := s.events[event]
	if series == nil {
		series = &spikeSeries{}
		if s.events == nil {
			s.events = map[string]*spikeSeries{}
		}
		s.events[event] = series
	}
	series.worst = max(series.worst, took)
	if n := len(series.samples); n > 0 && series.samples[n-1].second == at.Unix() {
		last := &series.samples[n-1]
		last.took = max(last.took, took)
		return
	}
	if len(series.samples) == spikeHistory {
		series.samples = slices.Delete(series.samples, 0, 1)
	}
	series.samples = append(series.samples, spike{at.Unix(), took})
}

// latencyLatest implements LATENCY LATEST: for each event its latest sample and its worst one, in milliseconds.
func (c *session) latencyLatest(_ [][]byte, out []byte) []byte {
	s := &c.srv.spikes
	s.mu.Lock()
	defer s.mu.Unlock()
	out = resp.AppendArray(out, len(s.events))
	for _, name := range slices.Sorted(maps.Keys(s.events)) {
		series := s.events[name]
		last := series.samples[len(series.samples)-1]
		out = resp.AppendArray(out, 4)
		out = resp.AppendBulk(out, name)
		out = resp.AppendInt(out, last.second)
		out = resp.AppendInt(out, last.took.Milliseconds())
		out = resp.AppendInt(out, series.worst.Milliseconds())
	}
	return out
}

// history returns the samples of an event, oldest first.
func (s *spikes) history(event []byte) []spike {
	s.mu.Lock()
	defer s.mu.Unlock()
	if series := s.events[string(event)]; series != nil {
		return slices.Clone(series.samples)
	}
	return nil
}

func (c *session) latencyHistory(args [][]byte, out []byte) []byte {
	samples := c.srv.spikes.history(args[2])
	out = resp.AppendArray(out, len(samples))
	for _, s := range samples {
		out = resp.AppendArray(out, 2)
		out = resp.AppendInt(out, s.second)
		out = resp.AppendInt(out, s.took.Milliseconds())
	}
	return out
}

// latencyGraph implements LATENCY GRAPH: a line for each sample, with a bar in proportion to the longest one.
func (c *session) latencyGraph(args [][]byte, out []byte) []byte {
	samples := c.srv.spikes.history(args[2])
	if len(samples) == 0 {
		return resp.AppendError(out, fmt.Sprintf("ERR No samples available for event '%.128s'", args[2]))
	}
	const width = 60
	by := func(a, b spike) int { return cmp.Compare(a.took, b.took) }
	high, low := slices.MaxFunc(samples, by).took, slices.MinFunc(samples, by).took
	var text strings.Builder
	fmt.Fprintf(&text, "%.128s - high %d ms, low %d ms\n", args[2], high.Milliseconds(), low.Milliseconds())
	now := c.srv.cfg.Now().Unix()
	for _, s := range samples {
		bar := strings.Repeat("#", max(1, int(width*s.took/max(high, 1))))
		fmt.Fprintf(&text, "%8ds ago %8d ms %s\n", now-s.second, s.took.Milliseconds(), bar)
	}
	return resp.AppendVerbatim(out, text.String())
}

// latencyReset implements LATENCY RESET [event ...]. It returns the number of events that had samples.
func (c *session) latencyReset(args [][]byte, out []byte) []byte {
	s := &c.srv.spikes
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.events)
	if len(args) == 2 {
		clear(s.events)
	}
	for _, event := range args[2:] {
		delete(s.events, string(event))
	}
	return resp.AppendInt(out, int64(n-len(s.events)))
}

// latencyDoctor implements LATENCY DOCTOR.
func (c *session) latencyDoctor(_ [][]byte, out []byte) []byte {
	if c.srv.params.Load().latencyThreshold == 0 {
		return resp.AppendVerbatim(out, "Nothing is recorded: CONFIG SET latency-monitor-threshold says from how many milliseconds on.\n")
	}
	s := &c.srv.spikes
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.events) == 0 {
		return resp.AppendVerbatim(out, "No command of this node's clients took longer than the threshold.\n")
	}
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(s.events)) {
		series := s.events[name]
		fmt.Fprintf(&text, "%s: slow in %d of the last seconds with samples, at worst %d ms.\n", name, len(series.samples), series.worst.Milliseconds())
	}
	text.WriteString("SLOWLOG GET shows the commands. `quord status` tells whether nodes are down, and /metrics how long their disks take to sync.\n")
	return resp.AppendVerbatim(out, text.String())
}

// latencyHistogram implements LATENCY HISTOGRAM [command ...]: for each command the number of calls, and how many took
// at most a number of microseconds.
func (c *session) latencyHistogram(args [][]byte, out []byte) []byte {
	list := c.srv.trackedCommands(args[2:])
	out = resp.AppendMap(out, len(list))
	for _, m := range list {
		total, buckets := m.total(), 0
		for _, n := range total.Buckets {
			if n > 0 {
				buckets++
			}
		}
		out = resp.AppendBulk(out, m.Name)
		out = resp.AppendMap(out, 2)
		out = resp.AppendInt(resp.AppendBulk(out, "calls"), int64(total.Calls))
		out = resp.AppendMap(resp.AppendBulk(out, "histogram_usec"), buckets)
		var sum uint64
		for i, n := range total.Buckets {
			if n > 0 {
				sum += n
				out = resp.AppendInt(resp.AppendInt(out, BucketBound(i).Microseconds()), int64(sum))
			}
		}
	}
	return out
}

// trackedCommands returns the metrics of the named commands that were called, or of all commands. A container stands for
// its subcommands. There are none if latency-tracking is off.
func (s *Server) trackedCommands(names [][]byte) []CommandMetrics {
	if !s.params.Load().tracking {
		return nil
	}
	return slices.DeleteFunc(s.Metrics().ByCommand, func(m CommandMetrics) bool {
		container, _, _ := strings.Cut(m.Name, "|")
		named := len(names) == 0 || slices.ContainsFunc(names, func(name []byte) bool { return is(name, m.Name) || is(name, container) })
		return !named || m.OK.Calls+m.Failed.Calls == 0 || m.Name == "unknown"
	})
}

// total returns the executions of a command with any outcome.
func (m *CommandMetrics) total() Tally {
	t := m.OK
	t.Calls += m.Failed.Calls
	t.Micros += m.Failed.Micros
	for i := range t.Buckets {
		t.Buckets[i] += m.Failed.Buckets[i]
	}
	return t
}

// percentile returns a duration within which the given percentage of the calls ended: the bound of a bucket.
func (t *Tally) percentile(percent float64) time.Duration {
	wanted := uint64(math.Ceil(float64(t.Calls) * percent / 100))
	var sum uint64
	for i, n := range t.Buckets {
		if sum += n; sum >= max(wanted, 1) {
			return BucketBound(i)
		}
	}
	return BucketBound(Buckets - 1)
}

// writeLatency shows the percentiles of the durations of each command.
func (p *infoText) writeLatency() {
	percentiles := p.srv.params.Load().percentiles
	for _, m := range p.srv.trackedCommands(nil) {
		total := m.total()
		var parts []string
		for _, percent := range percentiles {
			parts = append(parts, fmt.Sprintf("p%s=%.3f", strconv.FormatFloat(percent, 'f', -1, 64),
				float64(total.percentile(percent).Nanoseconds())/1000))
		}
		p.line("latency_percentiles_usec_"+m.Name, strings.Join(parts, ","))
	}
}
