package breadth

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// The names of the servers.
const quord, valkey, redis, kvrocks = "Quord", "Valkey", "Redis", "Kvrocks"

// quordRing is the name of the leader of three nodes.
const quordRing = "Quord, 3 nodes"

// server is a running process.
type server struct {
	addr  string
	pid   int
	ring  []int        // the processes of the other nodes
	dir   string       // of a peer
	watch string       // tells a person where to look at the server
	stop  func() error // also removes the data
	// restart kills Quord, and returns how long it takes to be ready again. It is nil for a peer.
	restart func(context.Context) (time.Duration, error)
	forks   bool // to rewrite its append-only file; it leads a process group
	filled  bool
	turns   uint64
	serial  atomic.Int64 // the latest value of <new>
}

// signal sends a signal to the server and its children.
func (s *server) signal(signal syscall.Signal) error {
	if s.forks {
		return syscall.Kill(-s.pid, signal)
	}
	return syscall.Kill(s.pid, signal)
}

// servers holds the servers of one data set by their names.
type servers map[string]*server

// use starts or resumes a server, and suspends the others.
func (all servers) use(ctx context.Context, name string) (s *server, err error) {
	for other, s := range all {
		signal := syscall.SIGSTOP
		if other == name {
			signal = syscall.SIGCONT
		}
		if err := s.signal(signal); err != nil {
			return nil, fmt.Errorf("signal %s: %w", other, err)
		}
	}
	if s = all[name]; s != nil {
		return s, nil
	}
	if s, err = start(ctx, name, 0); err == nil {
		all[name] = s
	}
	return s, err
}

// start starts a server. memory is the size of its caches in MiB, or 0 for its default.
func start(ctx context.Context, name string, memory int) (s *server, err error) {
	switch name {
	case quord:
		s, err = startQuord(ctx, 1, memory)
	case quordRing:
		s, err = startQuord(ctx, 3, memory)
	default:
		s, err = startPeer(ctx, name, memory)
	}
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	return s, nil
}

func (all servers) stop() (err error) {
	for _, s := range all {
		err = errors.Join(err, s.signal(syscall.SIGCONT), s.stop())
	}
	return err
}

// peerFor returns the name of the first peer that has all of some commands, or "" if there is none.
func (all servers) peerFor(ctx context.Context, commands []string) (string, error) {
	query := []any{"COMMAND", "INFO", "ping"} // without a name, the reply would list all commands
	for _, name := range commands {
		query = append(query, name)
	}
	for _, name := range []string{valkey, redis} {
		s, err := all.use(ctx, name)
		if err != nil {
			return "", err
		}
		client := workload.NewClient(s.addr, 1)
		info, err := client.Do(ctx, query...).Slice()
		if err := errors.Join(err, client.Close()); err != nil || !slices.Contains(info, nil) {
			return name, err
		}
	}
	return "", nil
}

// patience bounds the start of a server, and its replies to a pipeline.
const patience = time.Minute

func startQuord(ctx context.Context, nodes, memory int) (*server, error) {
	if _, err := cluster.Binary(); err != nil { // a build may take longer than a start
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	cfg := cluster.Config{Nodes: nodes}
	if memory > 0 {
		cfg.Flags = []string{"--memory", fmt.Sprint(memory, "MiB")}
	}
	c, err := cluster.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	n, ring := c.Nodes[0], []int(nil)
	if nodes > 1 {
		if n, _, err = c.Leader(ctx, "key"); err != nil {
			return nil, errors.Join(err, c.Remove())
		}
	}
	for _, other := range c.Nodes {
		if other != n {
			ring = append(ring, other.PID())
		}
	}
	restart := func(ctx context.Context) (time.Duration, error) {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		err := n.Kill()
		begun := time.Now()
		err = errors.Join(err, n.Start(), n.WaitReady(ctx))
		return time.Since(begun), err
	}
	return &server{addr: c.Addresses()[slices.Index(c.Nodes, n)], pid: n.PID(), ring: ring, watch: "http://" + n.HTTPAddr + "/debug/pprof/profile", stop: c.Remove, restart: restart}, nil
}

// startPeer starts a server that `make bench` has installed.
func startPeer(ctx context.Context, name string, memory int) (*server, error) {
	root, err1 := cluster.Root()
	addr, err2 := freeport.Addr()
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "quord-breadth-")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	host, port, _ := net.SplitHostPort(addr)
	tool := strings.ToLower(name)
	program, args := tool+"-server", []string{"--save", "", "--appendonly", "yes", "--appendfsync", "always"}
	if name == kvrocks {
		program, args = tool, []string{"--rocksdb.write_options.sync", "yes", "--rocksdb.block_cache_size", fmt.Sprint(memory)}
	}
	s, err := cluster.StartServer(ctx, addr, filepath.Join(dir, "log"), filepath.Join(root, "bin", "tools", tool, "bin", program),
		append([]string{"--bind", host, "--port", port, "--dir", dir}, args...)...)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return &server{addr: addr, pid: s.PID(), dir: dir, watch: dir, forks: true, stop: func() error { return errors.Join(s.Kill(), os.RemoveAll(dir)) }}, nil
}

// processorTime returns the time for which the server's threads have run. cluster.ProcessCPU counts in steps of 10 ms, which is too
// coarse for the walk.
func (s *server) processorTime() (sum time.Duration, err error) {
	var paths []string
	for _, pid := range append([]int{s.pid}, s.ring...) {
		pattern := fmt.Sprintf("/proc/%d/task/*/schedstat", pid)
		threads, _ := filepath.Glob(pattern) // the pattern is valid
		if threads == nil {
			return 0, fmt.Errorf("read the processor time: there is no %s", pattern)
		}
		paths = append(paths, threads...)
	}
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err != nil {
			return 0, err
		}
		var ran time.Duration
		if _, err := fmt.Sscan(string(b), &ran); err != nil {
			return 0, fmt.Errorf("read %s: %w", path, err)
		}
		sum += ran
	}
	return sum, nil
}

// awaitIdle waits until the server has finished the work that filling it has left, but for three seconds at most.
func (s *server) awaitIdle(ctx context.Context) error {
	const interval = 50 * time.Millisecond
	for range 3 * time.Second / interval {
		before, err1 := s.processorTime()
		err2 := workload.Sleep(ctx, interval)
		after, err3 := s.processorTime()
		if err := errors.Join(err1, err2, err3); err != nil || after-before < interval/10 {
			return err
		}
	}
	return nil
}
