package sentinel

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/failover"
	"github.com/quorddb/quord/internal/front/secure"
	"github.com/quorddb/quord/internal/front/traffic"
	"github.com/quorddb/quord/internal/redis/eval"
)

const (
	// masterWait is how long a question waits for a master. Then its connection is closed.
	masterWait = 3 * time.Second
	// recently is how long new subscribers are told of the loss of a master.
	recently = time.Minute
	// writeTimeout is the time in which a client must take its replies.
	writeTimeout = 10 * time.Second
	// acceptPause follows a failed accept, which mostly means that the process has no free file descriptors.
	acceptPause = 100 * time.Millisecond
)

// Config configures a Server.
type Config struct {
	// Self is this node.
	Self ident.NodeID
	// Names are the names of the master.
	Names []string
	// MaxClients is the maximum number of connections, at least 1.
	MaxClients int
	// RedisVersion returns the version for HELLO and INFO.
	RedisVersion func() string
	// Gate lets clients use TLS, or requires it. It may be nil.
	Gate *secure.Gate
	Log  *slog.Logger
}

// Server is the Sentinel of a node.
type Server struct {
	cfg      Config
	commands map[string]handler
	specs    []*eval.Spec   // of commands
	running  sync.WaitGroup // connections; Add only under mu while not closed
	started  time.Time
	counted  counters
	rates    traffic.Rates

	mu       sync.Mutex
	state    *failover.State // guarded by mu
	named    *failover.State // guarded by mu: the latest state with a master, or nil
	former   string          // guarded by mu: the address of the master before the one of named
	switched time.Time       // guarded by mu: when that one was replaced
	down     downTimes       // guarded by mu: of the nodes in named; replaced, never changed
	changed  chan struct{}   // guarded by mu: closed when state is replaced
	clients  list.List       // guarded by mu: of *client, by the time of their latest command
	channels topics          // guarded by mu
	patterns topics          // guarded by mu
	lastID   int64           // guarded by mu
	closed   bool            // guarded by mu
}

// New returns a Server that closes all connections until Update tells it that the node serves.
func New(cfg Config) *Server {
	commands := newCommands()
	return &Server{
		cfg: cfg, commands: commands, specs: specsOf(commands), started: time.Now(), state: &failover.State{}, changed: make(chan struct{}),
		channels: topics{}, patterns: topics{},
	}
}

// Update replaces the state, and has the subscribers told. It waits for no client.
func (s *Server) Update(state *failover.State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = state
	if hasMaster(state) {
		if s.named != nil && s.named.Master.Addr != state.Master.Addr {
			s.former, s.switched = s.named.Master.Addr, time.Now()
		}
		s.named, s.down = state, s.down.next(state, time.Now())
	}
	close(s.changed)
	s.changed = make(chan struct{})
	for e := s.clients.Front(); e != nil; e = e.Next() {
		switch c := e.Value.(*client); {
		case !state.Serving:
			c.socket.Close()
		case c.greeted:
			_ = c.socket.SetReadDeadline(time.Unix(1, 0)) // wakes it; fails only on a closed connection
		}
	}
}

func hasMaster(s *failover.State) bool { return s.Serving && !s.Master.ID.IsZero() }

// downTimes tells since when nodes are down.
type downTimes map[ident.NodeID]time.Time

// next returns the times for a new state.
func (d downTimes) next(state *failover.State, now time.Time) downTimes {
	next := downTimes{}
	for _, n := range state.Nodes {
		if !n.Up {
			next[n.ID] = cmp.Or(d[n.ID], now)
		}
	}
	return next
}

// latest returns the latest state with a master, or nil if there was none.
func (s *Server) latest() *failover.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.named
}

// recentlyLost returns the address of the former master if it was replaced recently, or "".
func (s *Server) recentlyLost() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.switched) > recently {
		return ""
	}
	return s.former
}

// await returns a state with a master, and since when its nodes are down. It returns nil if the node cannot serve, or after masterWait.
func (s *Server) await() (*failover.State, downTimes) {
	for timeout := time.After(masterWait); ; {
		s.mu.Lock()
		state, down, changed := s.state, s.down, s.changed
		s.mu.Unlock()
		switch {
		case hasMaster(state):
			return state, down
		case !state.Serving:
			return nil, nil
		}
		select {
		case <-changed:
		case <-timeout:
			return nil, nil
		}
	}
}

// Serve accepts connections until l is closed.
func (s *Server) Serve(l net.Listener) {
	for {
		conn, err := l.Accept()
		switch {
		case err == nil:
			s.admit(conn)
		case errors.Is(err, net.ErrClosed):
			return
		default:
			s.cfg.Log.Warn("cannot accept a client of the Sentinel", "error", err)
			time.Sleep(acceptPause)
		}
	}
}

// admit starts the goroutine of a connection, or closes it.
func (s *Server) admit(conn net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || !s.state.Serving {
		s.counted.rejected.Add(1)
		conn.Close()
		return
	}
	s.counted.accepted.Add(1)
	if s.clients.Len() >= s.cfg.MaxClients {
		s.counted.evicted.Add(1)
		s.clients.Remove(s.clients.Front()).(*client).socket.Close()
	}
	s.lastID++
	c := &client{server: s, socket: conn, id: s.lastID, since: time.Now(), protocol: 2, reported: s.named}
	c.element = s.clients.PushBack(c)
	s.running.Add(1)
	go func() {
		defer s.running.Done()
		if stream, leave, err := s.greet(conn); err == nil {
			s.mu.Lock()
			c.socket, c.greeted = stream, true
			s.mu.Unlock()
			c.serve()
			leave()
		}
		c.socket.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.clients.Remove(c.element) // no effect if a new connection has replaced it
		s.channels.count(-1, c.channels...)
		s.patterns.count(-1, c.patterns...)
	}()
}

// greet waits for the client's first byte, and returns the connection to use. The caller calls leave at its end.
func (s *Server) greet(conn net.Conn) (stream net.Conn, leave func(), err error) {
	if s.cfg.Gate == nil {
		return conn, func() {}, nil
	}
	switch handshake, err := secure.Begins(conn); {
	case err != nil:
		return nil, nil, err
	case handshake:
		stream, err = s.cfg.Gate.Handshake(context.Background(), conn)
		return stream, func() {}, err
	}
	leave, err = s.cfg.Gate.AdmitPlain(conn)
	return conn, leave, err
}

// touch records that a client has sent a command.
func (s *Server) touch(c *client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clients.MoveToBack(c.element)
}

// Clients returns the number of connections.
func (s *Server) Clients() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.clients.Len()
}

// Close closes all connections and waits for their goroutines. The caller closes the listener, and calls Update no more.
func (s *Server) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.Update(&failover.State{})
	s.running.Wait()
}
