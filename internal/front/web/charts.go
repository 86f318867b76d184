package web

import (
	"context"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/front/server"
)

// chartLag is the age at which a step enters the charts. By then every node has read its counters after the end of the step.
const chartLag = step + time.Second

// A question goes to all nodes, and makes this node ping the distant ones for a while. So a large cluster is asked less often, and
// for a part of the hour at a time.
const (
	// nodesForAStep sets the pause between two questions: one step, and one more for each so many nodes.
	nodesForAStep = 25
	// stepsInAnswers bounds the steps of a question times the number of nodes. A question may always cover the last pause.
	stepsInAnswers = 100 * maxSteps
)

// fetchEvery is the interval at which a node with an open page asks the others for the changes that it has missed.
const fetchEvery = time.Minute

// Watch notes the events of the cluster. While a page is open, it extends the charts and fetches changes. It returns when ctx ends.
func (c *Console) Watch(ctx context.Context) {
	ticker := time.NewTicker(step)
	defer ticker.Stop()
	var fetched time.Time
	for {
		select {
		case <-ticker.C:
			s := c.cfg.Server()
			if s != nil {
				c.feeds[0].current(ctx)
			}
			if s != nil && len(c.streams) > 0 && time.Since(fetched) >= fetchEvery {
				s.Reports().Changes.Fetch()
				fetched = time.Now()
			}
		case <-c.charts.wanted:
			if members := int(c.members.Load()); members > 0 {
				c.extendCharts(ctx, time.Now(), members)
			}
		case <-ctx.Done():
			return
		}
	}
}

// extendCharts asks all nodes for the steps that the charts lack. A node that does not answer is left out of these steps.
func (c *Console) extendCharts(ctx context.Context, now time.Time, members int) {
	missing := c.charts.missing(now, members)
	if missing.Steps == 0 {
		return
	}
	total := make(sums, missing.Steps)
	total.add(c.history.during(now, missing))
	answers, _ := c.cfg.Node.Ask(ctx, "", question{Counts: &missing}.encode(), 0) // fails only while the node stops
	for _, text := range answers {
		if a, err := decodeAnswer(text); err == nil && len(a.Counts) == missing.Steps {
			total.add(a.Counts)
		}
	}
	c.charts.add(now, missing, total)
}

// sums holds the counts of several nodes for each step of a span. Percentiles cannot be added, but buckets can.
type sums []struct {
	nodes  int
	counts counts
}

func (s sums) add(steps []*counts) {
	for i, counted := range steps {
		if counted == nil {
			continue
		}
		s[i].nodes++
		for k, n := range counted {
			s[i].counts[k] += n
		}
	}
}

// sample describes the commands of all clients in one step.
type sample struct {
	Time int64 `json:"time_s"`
	// Nodes is the number of nodes whose clients are counted.
	Nodes  int     `json:"nodes"`
	Ops    float64 `json:"ops"`
	Errors float64 `json:"errors"`
	// Millis holds p50, p99 and p99.9; nil without commands.
	Millis []float64 `json:"ms"`
}

func newSample(at time.Time, nodes int, n counts) sample {
	s := sample{Time: at.Unix(), Nodes: nodes, Ops: float64(n[allCommands]) / step.Seconds(), Errors: float64(n[failedCommands]) / step.Seconds()}
	buckets, all := n[firstBucket:], 0.0
	for _, count := range buckets {
		all += float64(count)
	}
	if all > 0 {
		s.Millis = []float64{timeOfRank(buckets, 0.5*all), timeOfRank(buckets, 0.99*all), timeOfRank(buckets, 0.999*all)}
	}
	return s
}

// timeOfRank returns the milliseconds that rank commands did not exceed. It assumes an even distribution within a bucket.
func timeOfRank(buckets []uint64, rank float64) float64 {
	lower := 0.0
	for i, count := range buckets {
		n, upper := float64(count), server.BucketBound(i).Seconds()*1000
		if rank <= n {
			return lower + (upper-lower)*rank/n
		}
		rank, lower = rank-n, upper
	}
	return lower
}

// charts holds the samples of the whole cluster for an hour.
type charts struct {
	wanted chan struct{} // has an element if a page has read the samples since Watch has extended them
	until  time.Time     // the end of the latest step; only Watch uses it

	mu      sync.Mutex
	samples []sample // guarded by mu: only appended to, so readers may keep parts
	taken   int      // guarded by mu: the number of samples since the start
}

// missing returns the oldest steps that are due within the last hour, or none during the pause between two questions.
func (c *charts) missing(now time.Time, members int) span {
	due := now.Sub(c.until) - chartLag
	if c.until.IsZero() || due > time.Hour {
		due = time.Hour
	}
	steps, pause := int(due/step), 1+members/nodesForAStep
	if steps < pause {
		return span{}
	}
	steps = min(steps, max(pause, stepsInAnswers/members))
	return span{Steps: steps, Age: chartLag + due - time.Duration(steps)*step}
}

// add appends a sample for each step that a node has counted.
func (c *charts) add(now time.Time, s span, total sums) {
	var samples []sample
	for i, sum := range total {
		if sum.nodes > 0 {
			samples = append(samples, newSample(s.end(now, i), sum.nodes, sum.counts))
		}
	}
	c.until = s.end(now, s.Steps-1)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.samples, c.taken = keepLast(append(c.samples, samples...), maxSteps), c.taken+len(samples)
}

// after returns the samples after the first n, and the n for the next call. It also lets Watch ask for newer ones.
func (c *charts) after(n int) (samples []sample, next int) {
	select {
	case c.wanted <- struct{}{}:
	default:
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return keepLast(c.samples, c.taken-n), c.taken
}
