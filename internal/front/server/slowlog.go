package server

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/front/report"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/worklog"
)

const (
	// MaxSlowlog bounds slowlog-max-len. An entry takes at most about 5 KB.
	MaxSlowlog = 10_000
	// An entry shows at most slowArgs arguments, and slowArgBytes of each, as in Redis.
	slowArgs, slowArgBytes = 32, report.ShownBytes
)

// slowlog holds the latest slow commands of this node's clients, for SLOWLOG. The time of a command begins when it was
// read, and ends when its reply is ready; so it includes the time for which the log was written on a majority.
//
// One command with much work makes all others slow. So a full log drops the oldest entry that has only waited. Old culprits keep at most
// three quarters of it, so that a slow disk still shows.
type slowlog struct {
	mu      sync.Mutex
	entries []slowEntry // newest last
	next    int64       // number of the next entry
}

type slowEntry struct {
	id           int64
	at           time.Time
	took         time.Duration
	args         [][]byte
	client, name string
	// SLOWLOG lacks the rest. database may be report.AnyDatabase.
	user                string
	database, pipelined int
	omits               bool // some arguments are left out
	work                time.Duration
	culprit             bool // the entry has not only waited
}

// add records a command, and removes one if there are more than limit.
func (l *slowlog) add(e slowEntry, limit int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.id = l.next
	l.next++
	l.entries = append(l.entries, e)
	l.cut(limit)
}

func (l *slowlog) cut(limit int) {
	if limit == 0 {
		l.entries = nil
	}
	for len(l.entries) > limit {
		oldest := max(slices.IndexFunc(l.entries[:limit*3/4+1], func(e slowEntry) bool { return !e.culprit }), 0)
		copy(l.entries[1:], l.entries[:oldest]) // only culprits, which are few
		l.entries[0], l.entries = slowEntry{}, l.entries[1:]
	}
}

// trim removes the entries beyond limit.
func (l *slowlog) trim(limit int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut(limit)
}

// noteSlow records the batch in SLOWLOG and LATENCY if it took long. The commands of a pipeline run together, so the one with the most
// work stands for all, or else the first one.
func (c *session) noteSlow(b *batch, took, work time.Duration) {
	p := c.srv.params.Load()
	if p.latencyThreshold > 0 && took >= p.latencyThreshold {
		c.srv.spikes.add(spikeOf(b), c.srv.cfg.Now(), took)
	}
	if p.slowerThan < 0 || took < p.slowerThan || p.slowlogLen == 0 {
		return
	}
	i := -1
	for j := range b.calls {
		if (i < 0 || b.calls[j].work > b.calls[i].work) && mayShow(&b.calls[j]) {
			i = j
		}
	}
	if i < 0 {
		return
	}
	c.mu.Lock()
	name := c.name
	c.mu.Unlock()
	args := slowestOf(&b.calls[i], b.worked)
	c.srv.slowlog.add(slowEntry{
		at: c.srv.cfg.Now(), took: took, args: shownArgs(args, len(b.calls)-1), client: c.addr, name: name,
		user: c.rights.name(), database: databaseOf(c, b.calls[i:]), pipelined: len(b.calls) - 1, omits: len(args) > slowArgs,
		work: work, culprit: work > 0 && work >= p.slowerThan/2, // half, because work is an estimate
	}, p.slowlogLen)
}

// mayShow reports whether the slow log may show a call.
func mayShow(k *call) bool {
	if k.queue == nil && k.entry.spec.Flags&eval.SkipSlowlog != 0 { // EXEC stands for its commands
		return false
	}
	return k.args != nil && !k.rejected && !secret(k.entry.spec) && (len(k.queue) == 0 || !secret(k.queue[0].entry.spec))
}

// slowestOf returns the arguments of a call, or those of the command with the most work if it is a transaction.
func slowestOf(k *call, worked worklog.Entries) [][]byte {
	args, most := k.args, int64(0)
	for i := 0; k.work > 0 && i < len(k.queue); i++ {
		q := &k.queue[i]
		work := worked.Work(worklog.HashOf(q.args))
		if q.entry.spec.IsScript() {
			work = max(work, 1) // the tablet may have got other arguments, with the user's rights
		}
		if work > most && !secret(q.entry.spec) {
			args, most = q.args, work
		}
	}
	return args
}

// databaseOf returns the database of the first of the session's latest calls, or report.AnyDatabase if they may have changed it.
func databaseOf(c *session, calls []call) int {
	selects := func(q queuedCommand) bool { return q.entry.name == "select" }
	for _, k := range calls {
		if k.entry.name == "select" || k.entry.name == "reset" || slices.ContainsFunc(k.queue, selects) {
			return report.AnyDatabase
		}
	}
	return int(c.database.Load())
}

// list returns the entries for a report, the oldest first.
func (l *slowlog) list() []report.Slow {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := make([]report.Slow, len(l.entries))
	for i, e := range l.entries {
		list[i] = report.Slow{
			TimeMicros: e.at.UnixMicro(), Micros: e.took.Microseconds(), Args: e.args[:len(e.args)-min(e.pipelined, 1)], Omits: e.omits,
			Database: e.database, Pipelined: e.pipelined, User: e.user, Addr: e.client, Name: e.name,
			WorkMicros: e.work.Microseconds(), Culprit: e.culprit,
		}
	}
	return list
}

// secret reports whether the arguments of a command may hold a password.
func secret(spec *eval.Spec) bool { return spec.Flags&(eval.Admin|eval.NoAuth) != 0 }

// shownArgs returns copies of the arguments, shortened as in Redis. more is the number of further commands in the pipeline.
func shownArgs(args [][]byte, more int) [][]byte {
	n := min(len(args), slowArgs)
	shown := make([][]byte, n, n+1)
	for i, a := range args[:n] {
		switch {
		case i == slowArgs-1 && len(args) > slowArgs:
			shown[i] = fmt.Appendf(nil, "... (%d more arguments)", len(args)-slowArgs+1)
		case len(a) > slowArgBytes:
			shown[i] = fmt.Appendf(slices.Clone(a[:slowArgBytes]), "... (%d more bytes)", len(a)-slowArgBytes)
		default:
			shown[i] = slices.Clone(a)
		}
	}
	if more > 0 {
		shown = append(shown, fmt.Appendf(nil, "... (%d more commands in this pipeline)", more))
	}
	return shown
}

// slowlogGet implements SLOWLOG GET [count]; -1 means all entries.
func (c *session) slowlogGet(args [][]byte, out []byte) []byte {
	count := int64(10)
	switch {
	case len(args) > 3:
		return resp.AppendError(out, fmt.Sprintf(
			"ERR unknown subcommand or wrong number of arguments for '%s'. Try SLOWLOG HELP.", args[1]))
	case len(args) == 3:
		var ok bool
		if count, ok = resp.ParseInt(args[2]); !ok || count < -1 {
			return resp.AppendError(out, "ERR count should be greater than or equal to -1")
		}
	}
	l := &c.srv.slowlog
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(l.entries)
	if count >= 0 {
		n = int(min(count, int64(n)))
	}
	out = resp.AppendArray(out, n)
	for _, e := range slices.Backward(l.entries[len(l.entries)-n:]) {
		out = resp.AppendArray(out, 6)
		out = resp.AppendInt(out, e.id)
		out = resp.AppendInt(out, e.at.Unix())
		out = resp.AppendInt(out, e.took.Microseconds())
		out = resp.AppendArray(out, len(e.args))
		for _, a := range e.args {
			out = resp.AppendBulk(out, a)
		}
		out = resp.AppendBulk(out, e.client)
		out = resp.AppendBulk(out, e.name)
	}
	return out
}

func (c *session) slowlogLen(_ [][]byte, out []byte) []byte {
	l := &c.srv.slowlog
	l.mu.Lock()
	defer l.mu.Unlock()
	return resp.AppendInt(out, int64(len(l.entries)))
}

func (c *session) slowlogReset(_ [][]byte, out []byte) []byte {
	c.srv.slowlog.trim(0)
	return resp.AppendOK(out)
}
