package server

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/front/latency"
	"github.com/quorddb/quord/internal/front/report"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/worklog"
	"github.com/quorddb/quord/internal/serving/hot"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// timing says how a command counts in the latency. A batch has the highest timing of its commands.
type timing uint8

const (
	untimed timing = iota
	timedRead
	timedWrite
)

// timingOf returns the timing of a command. Only those on data count, and not the work of an operator.
func timingOf(spec *eval.Spec) timing {
	switch {
	case spec.Flags&eval.Admin != 0, spec.Where != eval.Tablet && (spec.Where != eval.Cluster || strings.HasPrefix(spec.Name, "quord.")):
		return untimed
	case spec.IsWrite():
		return timedWrite
	case spec.Where == eval.Tablet || spec.Flags&eval.ReadOnly != 0:
		return timedRead
	}
	return untimed
}

// noteLatency counts a batch in the latency of the status.
func (s *Server) noteLatency(t timing, took time.Duration) {
	if t != untimed {
		s.latency.Add(latency.Kind(t-timedRead), took, s.params.Load().objective)
	}
}

// maxAsked bounds askedCommands.
const maxAsked = 256

// askedCommands holds the commands that a session has sent through its host since its last replies, such as the parts of KEYS. Any
// goroutine may add to it.
type askedCommands struct {
	any atomic.Bool

	mu     sync.Mutex
	hashes []worklog.Hash
}

func (a *askedCommands) add(r *request.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := 0; i < len(r.Commands) && len(a.hashes) < maxAsked; i++ {
		a.hashes = append(a.hashes, worklog.HashOf(r.Commands[i].Args))
	}
	a.any.Store(true)
}

// take returns the work of the commands, and forgets them.
func (a *askedCommands) take(entries worklog.Entries) (work int64) {
	if !a.any.Load() {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, hash := range a.hashes {
		work += entries.Work(hash)
	}
	a.hashes = a.hashes[:0]
	a.any.Store(false)
	return work
}

// findWork sets the work of the calls that the batch has executed, and returns the sum. Work is an estimate, so neither exceeds took.
func (c *session) findWork(b *batch, took time.Duration) (sum time.Duration) {
	b.worked, b.late = c.srv.cfg.Work.AppendSince(b.worked[:0], b.workBefore), 0
	asked := c.asked.take(b.worked)
	if len(b.worked) == 0 {
		return 0
	}
	var whole int64
	for i := range b.calls {
		k, work := &b.calls[i], asked // a command that uses the host has waited for all before it, so it is the first
		if k.kind == plannedCall {
			b.plan.EachSent(k.planned, func(cmd *request.Command) { work += b.worked.Find(cmd, nil) })
		}
		k.work, asked = min(time.Duration(work), took), 0
		sum, whole = min(sum+k.work, took), whole+work
	}
	c.work.Add(min(whole, max(int64(sum), time.Now().UnixNano()-c.active.Load()))) // took lacks a command such as KEYS if another follows it
	return sum
}

// finishLate is batch.finish after findWork.
func (b *batch) finishLate(c pipeline.Call) {
	start := time.Now()
	b.finish(c)
	b.worked, b.late = b.srv.cfg.Work.AppendSince(b.worked[:0], b.workBefore), b.late+time.Since(start)
}

// findLateWork sets the work of a call that finishLate may have executed. The sum does not exceed the time that this took.
func (c *session) findLateWork(b *batch, k *call) {
	if k.work > 0 || k.kind != plannedCall || len(b.worked) == 0 {
		return
	}
	b.plan.EachSent(k.planned, func(cmd *request.Command) { k.work += time.Duration(b.worked.Find(cmd, nil)) })
	k.work = min(k.work, b.late)
	b.late -= k.work
	c.work.Add(int64(k.work))
}

// countCost counts a call that the sampler of costs has picked for the hot keys.
func (c *session) countCost(k *call, bytes int) {
	var uses []hot.Use
	switch {
	case k.rejected:
	case k.queue == nil:
		uses = []hot.Use{{Database: k.database, Spec: k.entry.spec, Args: k.args}}
	default:
		eachQueued(&origin{database: k.database}, k.queue, func(i int, o *origin) {
			uses = append(uses, hot.Use{Database: o.database, Spec: k.queue[i].entry.spec, Args: k.queue[i].args})
		})
	}
	c.srv.hot.CountCost(&c.costs, int64(bytes), int64(k.work), uses...)
}

// counts returns the totals of a session since its beginning.
func (c *session) counts() report.Counts {
	return report.Counts{
		Commands: c.commands.Load(), Bytes: c.in.Load() + c.out.Load(), Work: time.Duration(c.work.Load()),
		Held: time.Duration(c.held.Load()), Refused: c.refusals.Load(),
	}
}

// keepLoad lets the load of an ended session count for its group. Programs such as PHP connect for each request.
func (c *session) keepLoad() {
	c.countForUser()
	c.mu.Lock()
	counts := [2]report.Counts{c.periods[1].Since(c.periods[0]), c.counts().Since(c.periods[1])}
	names := c.names()
	c.mu.Unlock()
	if c.authenticated {
		c.srv.reports.Loads.AddClosed(&names, counts)
	}
}

// Measure begins the periods of the latency and of the clients' loads, and notes the pauses of the process, until ctx ends. Without it,
// the periods cover all time.
func (s *Server) Measure(ctx context.Context) {
	ticker, wake := time.NewTicker(latency.Period), time.NewTicker(latency.WakeEvery)
	defer ticker.Stop()
	defer wake.Stop()
	for woke := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-wake.C:
			s.latency.Woke(time.Since(woke))
			woke = time.Now()
		case <-ticker.C:
			s.beginPeriod(s.cfg.Now())
		}
	}
}

func (s *Server) beginPeriod(now time.Time) {
	s.latency.Tick()
	s.reports.Loads.BeginPeriod(now)
	for _, c := range s.all() {
		c.mu.Lock()
		c.periods = [2]report.Counts{c.periods[1], c.counts()}
		c.mu.Unlock()
		c.countForUser()
	}
	s.reports.Totals.BeginPeriod(func(user string) bool { return s.users.Find(user) != nil })
}
