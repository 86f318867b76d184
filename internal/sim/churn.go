package sim

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

// Churn configures an experiment in which nodes come and go all the time, as in Scatter's evaluation (SOSP 2011,
// figures 13 and 14): each node runs for a session, loses its power, and returns with its disk a while later.
type Churn struct {
	// Config is the cluster's. Defaults here: 64 tablets of 7 replicas, a grace period of 10s.
	Config
	// Nodes is the number of machines; some of them are always down. Default 60.
	Nodes int
	// Median is the median length of a session. Default 100s.
	Median time.Duration
	// Pareto draws the sessions' lengths from a Pareto distribution of shape 1.1 instead of an exponential one.
	Pareto bool
	// Away is the time that a departed node stays away. Default 1m.
	Away time.Duration
	// Length is the time during which nodes come and go. Default 5m.
	Length time.Duration
	// Clients is the number of clients, Think the mean pause of each between two commands. Default 40, 200ms.
	Clients int
	Think   time.Duration
	// Progress and Log are as in Options.
	Progress func(Progress)
	Log      func(line string)
}

const (
	// paretoShape is Scatter's alpha.
	paretoShape = 1.1
	// tooLate is the time after which an answer counts as missing, as in Scatter.
	tooLate = 3 * time.Second
	// churnKeys is the number of keys in use at a time: several for each tablet.
	churnKeys = 320
)

func (c Churn) withDefaults() Churn {
	set(&c.Tablets, 64)
	set(&c.Replicas, 7)
	set(&c.ReplaceAfter, 10*time.Second)
	set(&c.Nodes, 60)
	set(&c.Median, 100*time.Second)
	set(&c.Away, time.Minute)
	set(&c.Length, 5*time.Minute)
	set(&c.Clients, 40)
	set(&c.Think, 200*time.Millisecond)
	return c
}

// ChurnResult is the outcome of an experiment.
type ChurnResult struct {
	Result
	Departures int
	// Living is the mean number of running nodes during the churn.
	Living float64
	// Asked counts the clients' operations during the churn; Failed counts the failed ones by cause.
	Asked  int
	Failed Failures
	// Reads and Writes are the latencies of the answered operations, sorted.
	Reads, Writes []time.Duration
	// Replaced holds the times from the departure of a voter's node to the voter's replacement, sorted.
	Replaced []time.Duration
	// Missed counts the keys with a lost update in their history.
	Missed int
	// Changes counts the new descriptors of all tablets.
	Changes int
	// Tablets and System report how long tablets, and the system group, had no majority or no leader.
	Tablets, System Downtime
}

// Failures counts failed operations by cause.
type Failures struct {
	Refused   int `json:"refused"`   // certainly not applied: TRYAGAIN, CLUSTERDOWN
	Uncertain int `json:"uncertain"` // perhaps applied
	Broken    int `json:"broken"`    // the node departed before it answered
	Late      int `json:"late"`      // answered after more than 3 s
}

// Sum is the number of all failed operations.
func (f Failures) Sum() int { return f.Refused + f.Uncertain + f.Broken + f.Late }

// churn is a running experiment.
type churn struct {
	*run
	cfg      Churn
	until    time.Duration // the end of the churn
	res      ChurnResult
	majority majorities
	lived    time.Duration // the sum over all nodes
}

// RunChurn lets nodes come and go under the clients' load, then lets all return, and checks the cluster as Run does. It
// ends early, with an error, when ctx is cancelled.
func RunChurn(ctx context.Context, cfg Churn) (*ChurnResult, error) {
	cfg = cfg.withDefaults()
	opts := Options{
		Config: cfg.Config, Nodes: cfg.Nodes, Length: cfg.Length, Clients: cfg.Clients, Think: cfg.Think,
		Progress: cfg.Progress, Log: cfg.Log,
	}.withDefaults()
	r := prepare(opts)
	c := &churn{run: r, cfg: cfg}
	c.majority.init(r.w)
	var settled time.Duration
	err := c.live(ctx, &settled)
	if err == nil && !c.broken() {
		c.writeAll()
	}
	c.res.Result = *r.result(nil, settled)
	c.res.Missed = c.missed()
	return &c.res, err
}

func (c *churn) live(ctx context.Context, settled *time.Duration) error {
	w := c.w
	if err := c.createCluster(ctx); err != nil || c.broken() {
		return err
	}
	c.phase, c.began = "churn", w.now
	c.until = w.now + c.cfg.Length
	before := c.descriptors()
	for _, m := range w.machines {
		c.session(m, w.generator("sessions of machine %d", m.index))
	}
	c.load = w.newLoad(c.opts.Clients, c.opts.Think, churnKeys, 0)
	c.load.noted = c.noted
	c.majority.watch(c.until)
	c.count()
	err := c.pass(ctx, c.cfg.Length)
	c.until = w.now
	c.res.Living = c.lived.Seconds() / (c.until - c.began).Seconds()
	c.res.Changes = c.descriptors() - before
	c.res.Tablets, c.res.System = c.majority.result(c.until)
	if err != nil || c.broken() {
		return err
	}
	return c.conclude(ctx, settled)
}

// session runs a machine's node for a random time, cuts its power, and restarts it later for another session.
func (c *churn) session(m *Machine, chance *rand.Rand) {
	w := c.w
	w.after(c.draw(chance), func() {
		if w.now >= c.until {
			return
		}
		c.res.Departures++
		c.majority.departed[m] = w.now
		m.Cut()
		w.after(c.cfg.Away, func() {
			if w.now < c.until {
				delete(c.majority.departed, m)
				m.Start()
				c.session(m, chance)
			}
		})
	})
}

// draw returns the length of a session.
func (c *churn) draw(chance *rand.Rand) time.Duration {
	median := c.cfg.Median.Seconds()
	u := 1 - chance.Float64() // in (0, 1]
	s := median / math.Ln2 * -math.Log(u)
	if c.cfg.Pareto {
		s = median * math.Pow(2*u, -1/paretoShape)
	}
	return time.Duration(min(s, 1e6) * float64(time.Second))
}

// count adds up the nodes' uptime.
func (c *churn) count() {
	for _, m := range c.w.machines {
		if m.proc != nil {
			c.lived += majorityEvery
		}
	}
	if next := c.w.now + majorityEvery; next < c.until {
		c.w.queue.add(next, c.count)
	}
}

// noted counts the outcome of an operation.
func (c *churn) noted(o *op, q *Call) {
	if o.call >= c.until {
		return
	}
	c.res.Asked++
	f := &c.res.Failed
	switch {
	case q == nil:
		f.Late++
	case q.gone:
		f.Broken++
	case q.Outcome().Uncertain():
		f.Uncertain++
	case !q.OK():
		f.Refused++
	default:
		if q.Took > tooLate {
			f.Late++
		}
		if o.verb == get {
			c.res.Reads = append(c.res.Reads, q.Took)
		} else {
			c.res.Writes = append(c.res.Writes, q.Took)
		}
	}
}

// descriptors counts all descriptors so far, of all tablets.
func (c *churn) descriptors() (n int) {
	for i := range c.w.watch.groups[:c.cfg.Tablets] {
		n += len(c.w.watch.groups[i].descriptors)
	}
	return n
}

// missed counts the keys with a wrong history, if any violation concerns a key.
func (c *churn) missed() (n int) {
	slices.Sort(c.res.Reads)
	slices.Sort(c.res.Writes)
	c.res.Replaced = slices.Sorted(slices.Values(c.majority.replaced))
	for _, v := range c.w.violations {
		if v.Key == "" {
			continue
		}
		for _, k := range c.load.histories {
			if why, _ := k.check(); why != "" {
				n++
			}
		}
		break
	}
	return n
}
