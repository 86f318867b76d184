package server

import (
	"container/list"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/front/auth"
	"github.com/quorddb/quord/internal/front/budget"
	"github.com/quorddb/quord/internal/front/cursors"
	"github.com/quorddb/quord/internal/front/input"
	"github.com/quorddb/quord/internal/front/latency"
	"github.com/quorddb/quord/internal/front/operator"
	"github.com/quorddb/quord/internal/front/process"
	"github.com/quorddb/quord/internal/front/report"
	"github.com/quorddb/quord/internal/front/traffic"
	"github.com/quorddb/quord/internal/front/usage"
	"github.com/quorddb/quord/internal/front/users"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/blocking"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/gather"
	"github.com/quorddb/quord/internal/serving/hot"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Server serves clients on any number of listeners.
type Server struct {
	cfg       Config
	backend   Backend
	operator  *operator.Operator
	reports   *report.Reports
	usage     *usage.Meter
	table     map[*eval.Spec]*entry
	unknown   *entry // counts commands that are not in the table
	batches   sync.Pool
	started   time.Time
	consumers blocking.Consumers
	runID     string // random for each start, so that monitoring notices a restart

	users  *users.Directory
	params atomic.Pointer[parameters]
	pause  atomic.Pointer[pause] // nil without one

	// ctx is cancelled at the end of Close, and ends commands that still wait for other nodes.
	ctx    context.Context
	cancel context.CancelFunc
	// stopping is cancelled at the start of Close, and ends commands that may take hours.
	stopping context.Context
	stop     context.CancelFunc

	idBase, members atomic.Int64   // see SetMember
	pipelines       *resp.Pool     // memory of input buffers, within the free part of each connection
	seats           *input.Seats   // for the sessions whose buffers grow for a pipeline
	input           *budget.Budget // memory of input buffers, without the free part of each connection
	ahead           *budget.Budget // of pipelines that are read ahead; it may be input
	replies         *budget.Budget // memory of unsent replies, without the free part of each connection
	counted         counters
	atReset         atomic.Pointer[NodeMetrics] // at the last CONFIG RESETSTAT, or nil
	errors          errorCounts
	keys            keyCountCache
	resident        process.Sample[residentSize] // for INFO
	indexes         gather.Known
	queries         *budget.Budget // of large searches
	cursors         *cursors.Table
	topologyCache   topologyCache
	readers         readers
	hot             *hot.Keys
	othersHotKeys   othersHotKeys
	syncTurn        chan struct{} // holds a value while no SYNC makes a file
	loginThrottle   auth.Throttle
	monitors        monitors
	purges          purges
	scripts         sentScripts
	floors          pipeline.Floors
	verdicts        pipeline.Verdicts
	slowlog         slowlog
	latency         latency.Recorder
	spikes          spikes
	rates           traffic.Rates
	couriers        couriers
	topics          *topics
	subscribed      atomic.Int64 // memory of all subscriptions, in bytes
	subscribers     atomic.Int64 // clients with a subscription
	watching        atomic.Int64 // number of sessions with watched keys
	blocked         atomic.Int64 // number of sessions that wait for data or replicas

	mu              sync.Mutex
	closing         bool                      // guarded by mu
	admitted        chan struct{}             // guarded by mu: not nil while the clients are dismissed
	standing        Standing                  // guarded by mu
	listeners       map[net.Listener]struct{} // guarded by mu
	sessions        map[int64]*session        // guarded by mu
	spares          []*session                // guarded by mu: the sessions without a place; see places.go
	placesOf        map[*users.Account]int    // guarded by mu: the connections of each user
	lastCount       uint32                    // see newID
	unauthenticated list.List                 // guarded by mu: unauthenticated sessions, oldest first
	// evictionLogged is the time of the latest log message about replacing such sessions; guarded by mu.
	evictionLogged time.Time
	running        sync.WaitGroup // sessions and the goroutine that counts keys; Add only under mu while not closing
}

// New returns a Server for backend, whose tablets must be known. It starts no goroutine.
func New(cfg Config, backend Backend) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	pipelines := resp.NewPool(cfg.MaxPipelines)
	s := &Server{
		cfg: cfg, backend: backend, started: cfg.Now(),
		users:     users.New(users.Config{Password: cfg.Password, Replaced: cfg.Replaced, RedisRules: cfg.Standalone != nil, Store: backend, Log: cfg.Log}),
		pipelines: pipelines, seats: input.NewSeats(pipelines.Pipelines()), input: budget.New(cfg.MaxInput), replies: budget.New(cfg.MaxReplies),
		listeners: map[net.Listener]struct{}{}, sessions: map[int64]*session{}, placesOf: map[*users.Account]int{},
		monitors: monitors{sessions: map[*session]struct{}{}}, topics: newTopics(), syncTurn: make(chan struct{}, 1),
	}
	s.syncTurn <- struct{}{}
	s.couriers.passed.L = &s.couriers.mu
	s.hot = hot.New(hot.Config{MaxBytes: cfg.MaxCopies, MaxValue: cfg.MaxValue}, backend)
	s.runID, s.cursors = newRunID(), cursors.New(int(cfg.MaxReplies))
	s.queries = budget.New(cfg.MaxReplies / 4)
	if s.ahead = s.input; cfg.MaxAhead > cfg.MaxInput {
		s.ahead = budget.New(cfg.MaxAhead)
	}
	s.Configure(nil)
	var err error
	s.table, s.unknown, err = newTable()
	if err != nil {
		return nil, err
	}
	if cfg.Standalone != nil {
		refuseSaving(s.table)
	}
	for spec, e := range s.table {
		if report.MayChange(e.name) {
			e.handle = noted(spec, e.handle)
		}
		if cfg.Audit != nil && e.handle != nil && mayAdminister(spec) {
			e.handle, e.barrier = audited(spec, e.handle), true // the lines keep the order of the commands
		}
	}
	s.batches.New = func() any { return newBatch(s) }
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.stopping, s.stop = context.WithCancel(s.ctx)
	s.operator = operator.New(operator.Config{
		Node: backend, NewHost: func() fanout.Host { return s.newHost() }, NodeID: func() string { return backend.Identity().NodeID },
		Timeout: cfg.AdminTimeout, Stopping: s.stopping,
	})
	s.reports, s.usage = newReports(s), usage.New(backend, cfg.MaxSampled)
	return s, nil
}

// newRunID returns 40 random hexadecimal digits, like the run_id of Redis.
func newRunID() string {
	var b [20]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// Serve accepts connections until the listener fails or Close is called; then it returns ErrClosed. It closes l.
func (s *Server) Serve(l net.Listener) error { return s.accept(l, plainAddress) }

// ServeCluster is like Serve for cluster-aware clients.
func (s *Server) ServeCluster(l net.Listener) error { return s.accept(l, clusterAddress) }

func (s *Server) accept(l net.Listener, at addressKind) error {
	defer l.Close()
	if !s.track(l, true) {
		return ErrClosed
	}
	defer s.track(l, false)
	var pause time.Duration
	for {
		conn, err := l.Accept()
		switch {
		case err == nil:
			pause = 0
			s.admit(conn, at)
			continue
		case s.isClosing():
			return ErrClosed
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept clients: %w", err)
		}
		// Most likely the process has no free file descriptors. Retry, because closing connections frees some.
		pause = min(max(2*pause, 5*time.Millisecond), time.Second)
		s.cfg.Log.Warn("cannot accept a client", "error", err, "retry_in", pause)
		select {
		case <-time.After(pause):
		case <-s.ctx.Done():
			return ErrClosed
		}
	}
}

// track adds or removes a listener. It returns false if the server is closing.
func (s *Server) track(l net.Listener, add bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !add {
		delete(s.listeners, l)
		return true
	}
	if s.closing {
		return false
	}
	s.listeners[l] = struct{}{}
	return true
}

func (s *Server) isClosing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closing
}

// admit starts a session for conn, or refuses the connection.
func (s *Server) admit(conn net.Conn, at addressKind) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		// Errors mean that the connection is closed. The session notices that with its first read.
		_ = tcp.SetNoDelay(true)
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{
			Enable: true, Idle: time.Minute, Interval: 20 * time.Second, Count: 3,
		})
	}
	if s.cfg.Standalone.needsPassword(conn) && s.users.Open() {
		s.turnAway(conn, errProtected)
		return
	}
	conn = s.cfg.Loops.Next().Adopt(conn)
	s.counted.accepted.Add(1)
	s.mu.Lock()
	s.awaitAdmission(conn)
	if s.closing || at == failoverAddress && !s.standing.Serving {
		s.mu.Unlock()
		conn.Close()
		return
	}
	c, evicted, displaced := s.addSession(conn)
	c.clusterAware, c.viaSentinel = at == clusterAddress, at == failoverAddress
	s.running.Add(1)
	s.mu.Unlock()
	if evicted != nil {
		evicted.evict()
	}
	displaced.displace()
	c.task.Repeat(func() bool {
		if !c.serve() {
			return false
		}
		c.keepLoad()
		s.mu.Lock()
		s.removeSession(c)
		c.leavePlace()
		s.mu.Unlock()
		s.running.Done()
		return true
	})
}

// turnAway closes a new connection after an error reply.
func (s *Server) turnAway(conn net.Conn, problem string) {
	s.counted.rejected.Add(1)
	// A new socket has room for one line, so the write does not block. The deadline is a safeguard.
	_ = conn.SetWriteDeadline(time.Now().Add(time.Second)) // fails only on a closed connection
	_, _ = conn.Write(resp.AppendError(nil, problem))
	conn.Close()
}

// Close stops accepting connections, lets every session finish and answer its current batch, and closes the
// connections. Clients have CloseTimeout to receive their replies. A waiting QUORD.LEAVE ends. If ctx ends first,
// Close cuts the remaining connections and returns an error; sessions that wait for the Backend end when it answers.
func (s *Server) Close(ctx context.Context) error {
	s.mu.Lock()
	s.closing = true
	for l := range s.listeners {
		l.Close()
	}
	s.stop() // only now, because the client of a SHUTDOWN may start another server at this port
	for _, c := range s.sessions {
		c.drain()
	}
	s.mu.Unlock()

	done := make(chan struct{})
	go func() {
		s.running.Wait()
		close(done)
	}()
	defer s.cancel()
	defer s.cursors.Close()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}
	s.cancel()
	s.mu.Lock()
	n := len(s.sessions)
	for _, c := range s.sessions {
		c.disconnect()
	}
	s.mu.Unlock()
	return fmt.Errorf("close server: %d sessions were still at work: %w", n, context.Cause(ctx))
}

// sessionOf returns the session with an id, or nil.
func (s *Server) sessionOf(id int64) *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sessions[id]
}

// all returns the sessions, ordered by id.
func (s *Server) all() []*session {
	s.mu.Lock()
	list := make([]*session, 0, len(s.sessions))
	for _, c := range s.sessions {
		list = append(list, c)
	}
	s.mu.Unlock()
	sortSessions(list)
	return list
}
