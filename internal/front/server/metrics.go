package server

import (
	"cmp"
	"math/bits"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/front/auth"
	"github.com/quorddb/quord/internal/front/cursors"
	"github.com/quorddb/quord/internal/front/latency"
	"github.com/quorddb/quord/internal/front/process"
	"github.com/quorddb/quord/internal/serving/hot"
)

// counters count events since the start of the server or the last CONFIG RESETSTAT.
type counters struct {
	accepted, rejected                 atomic.Uint64
	killed, slow, protocol, authFailed atomic.Uint64
	authTimeouts, noMemory, oversize   atomic.Uint64
	evicted, slowCommands              atomic.Uint64
	bytesIn, bytesOut                  atomic.Uint64
	batches, commands, splits          atomic.Uint64
	reads                              readCounts
}

// Buckets is the number of buckets of a latency histogram. Bucket i counts latencies below BucketBound(i); the last
// bucket has no upper bound.
const Buckets = 24

// BucketBound returns the upper bound of bucket i: 4.096 us for the first one, doubled with each further one.
func BucketBound(i int) time.Duration { return time.Duration(4096 << i) }

// tally counts the executions of one command with one outcome.
type tally struct {
	calls, micros atomic.Uint64
	buckets       [Buckets]atomic.Uint64
}

func (t *tally) add(n uint64, took time.Duration) {
	t.calls.Add(n)
	whole, rest := uint64(took/time.Microsecond), uint64(took%time.Microsecond)
	t.micros.Add(n*whole + (n*rest+500)/1000)
	t.buckets[min(bits.Len64(uint64(took)>>12), Buckets-1)].Add(n)
}

// callCount counts the calls of a batch. Consecutive calls of one command with the same outcome are added together.
type callCount struct {
	srv  *Server
	took time.Duration
	last *tally
	n    uint64
}

func (c *callCount) add(e *entry, reply []byte) {
	t := &e.ok
	if isError(reply) {
		c.srv.errors.add(reply)
		t = &e.failed
	}
	if t != c.last {
		c.end()
		c.last = t
	}
	c.n++
}

func (c *callCount) end() {
	if c.n > 0 {
		c.last.add(c.n, c.took)
		c.n = 0
	}
}

func (t *tally) reset() {
	t.calls.Store(0)
	t.micros.Store(0)
	for i := range t.buckets {
		t.buckets[i].Store(0)
	}
}

func (t *tally) load() Tally {
	out := Tally{Calls: t.calls.Load(), Micros: t.micros.Load()}
	for i := range t.buckets {
		out.Buckets[i] = t.buckets[i].Load()
	}
	return out
}

// Tally counts the executions of one command with one outcome, and measures the time from reading the command until its
// reply is ready. All commands of a batch count with the time of the batch.
type Tally struct {
	Calls uint64
	// Micros is the sum of the times. A time.Duration would overflow after 107 days with 1,000 clients that wait in BLPOP.
	Micros  uint64
	Buckets [Buckets]uint64
}

// CommandMetrics are the metrics of one command.
type CommandMetrics struct {
	// Name is the name as in COMMAND: "get", "client|list". Unknown commands count as "unknown".
	Name string
	// OK and Failed count executed commands. Rejected counts commands that were refused before execution (wrong
	// arguments, NOAUTH, CROSSSLOT).
	OK, Failed Tally
	Rejected   uint64
}

// Metrics are the metrics of a Server. Counters start at zero with the server; each gauge is followed by its limit.
type Metrics struct {
	Connections, MaxConnections         int
	Unauthenticated, MaxUnauthenticated int   // connections without authentication
	ThrottledAddrs, MaxThrottledAddrs   int   // addresses with recent wrong passwords
	InputBytes, MaxInputBytes           int64 // size of input buffers, without the first 64 KiB of each connection
	ReplyBytes, MaxReplyBytes           int64 // size of unsent replies, without the first 16 KiB of each connection
	SubscriptionBytes                   int64 // memory of subscriptions
	MaxSubscriptionBytes                int64
	Waiting                             int // connections waiting for memory

	Accepted, Rejected uint64
	// Dropped counts connections closed by the server, by reason: killed (CLIENT KILL), slow, protocol_error,
	// auth_timeout, no_memory, slow_command, no_password (closed in favour of a new connection).
	Dropped           map[string]uint64
	AuthFailed        uint64
	Oversize          uint64 // commands refused because of a too long argument
	BytesIn, BytesOut uint64
	Batches, Commands uint64
	SplitUps          uint64

	// Timed counts the reads and the writes of admin.Latency, by latency.Kind. CONFIG RESETSTAT leaves them.
	Timed     [2]latency.Count
	Objective time.Duration

	Hot       hot.Metrics
	Cursors   cursors.Usage
	Reads     []ReadMetrics     // only sources with at least one read
	ByCommand []CommandMetrics  // commands that were called at least once, ordered by name
	Errors    map[string]uint64 // error replies by error code
}

// Metrics returns the current metrics.
func (s *Server) Metrics() Metrics {
	m := s.totals()
	m.ByCommand = s.commandMetrics()
	return m
}

// totals is like Metrics without ByCommand, which takes most of the time.
func (s *Server) totals() Metrics {
	s.mu.Lock()
	connections, strangers := len(s.sessions), s.unauthenticated.Len()
	s.mu.Unlock()
	input, inputWaits := s.input.Usage()
	maxInput := s.input.Limit()
	if s.ahead != s.input {
		ahead, _ := s.ahead.Usage() // no connection waits for this budget
		input, maxInput = input+ahead, maxInput+s.ahead.Limit()
	}
	replies, repliesWait := s.replies.Usage()
	c := &s.counted
	return Metrics{
		Connections: connections, MaxConnections: s.cfg.MaxClients,
		Unauthenticated: strangers, MaxUnauthenticated: s.cfg.maxUnauthenticated(),
		ThrottledAddrs: s.loginThrottle.Addresses(), MaxThrottledAddrs: auth.MaxThrottled,
		InputBytes: input, MaxInputBytes: maxInput, ReplyBytes: replies, MaxReplyBytes: s.cfg.MaxReplies,
		SubscriptionBytes: s.subscribed.Load(), MaxSubscriptionBytes: s.cfg.MaxSubscribed,
		Waiting:  inputWaits + repliesWait,
		Accepted: c.accepted.Load(), Rejected: c.rejected.Load(),
		Dropped: map[string]uint64{
			"killed": c.killed.Load(), "slow": c.slow.Load(), "protocol_error": c.protocol.Load(),
			"auth_timeout": c.authTimeouts.Load(), "no_memory": c.noMemory.Load(),
			"no_password": c.evicted.Load(), "slow_command": c.slowCommands.Load(),
		},
		AuthFailed: c.authFailed.Load(), Oversize: c.oversize.Load(),
		BytesIn: c.bytesIn.Load(), BytesOut: c.bytesOut.Load(), Batches: c.batches.Load(), Commands: c.commands.Load(),
		SplitUps: c.splits.Load(),
		Timed:    [2]latency.Count{s.latency.Total(latency.Read), s.latency.Total(latency.Write)}, Objective: s.params.Load().objective,
		Hot:     s.hot.Metrics(),
		Cursors: s.cursors.Usage(),
		Reads:   c.reads.load(),
		Errors:  s.errors.load(),
	}
}

// commandMetrics returns Metrics.ByCommand.
func (s *Server) commandMetrics() (called []CommandMetrics) {
	add := func(e *entry) {
		if rejected := e.rejected.Load(); e.ok.calls.Load()+e.failed.calls.Load()+rejected > 0 {
			called = append(called, CommandMetrics{Name: e.name, OK: e.ok.load(), Failed: e.failed.load(), Rejected: rejected})
		}
	}
	for _, e := range s.table {
		add(e)
	}
	add(s.unknown)
	slices.SortFunc(called, func(a, b CommandMetrics) int { return cmp.Compare(a.Name, b.Name) })
	return called
}

// Resident returns the process's resident set size in bytes.
func (s *Server) Resident() uint64 {
	now, _ := process.Resident()
	return now
}

// withCopies adds the keys that were read in copies to the metrics of the node.
func (s *Server) withCopies(f NodeMetrics) NodeMetrics {
	copies := s.hot.Metrics()
	f.KeysFound, f.KeysMissed = f.KeysFound+copies.Found, f.KeysMissed+copies.Missed
	return f
}

// sinceReset is like withCopies, but the counters begin at the last CONFIG RESETSTAT. That may have come after the metrics were read.
func (s *Server) sinceReset(node NodeMetrics) NodeMetrics {
	at, f := s.atReset.Load(), s.withCopies(node)
	if at != nil {
		f.KeysFound, f.KeysMissed = f.KeysFound-min(at.KeysFound, f.KeysFound), f.KeysMissed-min(at.KeysMissed, f.KeysMissed)
		f.ExpiredKeys, f.EvictedKeys = f.ExpiredKeys-min(at.ExpiredKeys, f.ExpiredKeys), f.EvictedKeys-min(at.EvictedKeys, f.EvictedKeys)
	}
	return f
}

// resetStats implements CONFIG RESETSTAT.
func (s *Server) resetStats() {
	node := s.withCopies(s.backend.Metrics())
	s.atReset.Store(&node)
	c := &s.counted
	for _, n := range []*atomic.Uint64{
		&c.accepted, &c.rejected, &c.killed, &c.slow, &c.protocol, &c.authFailed, &c.authTimeouts,
		&c.evicted, &c.slowCommands, &c.noMemory, &c.oversize, &c.bytesIn, &c.bytesOut, &c.batches, &c.commands, &c.splits,
	} {
		n.Store(0)
	}
	c.reads.reset()
	reset := func(e *entry) {
		e.ok.reset()
		e.failed.reset()
		e.rejected.Store(0)
	}
	s.dump().keepWrites(func() {
		for _, e := range s.table {
			reset(e)
		}
	})
	reset(s.unknown)
	s.errors.reset()
	s.users.Refusals.ResetCounts()
}
