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
const quord, valkey, redis = "Quord", "Valkey", "Redis"

// server is a running process.
type server struct {
	addr   string
	pid    int
	stop   func() error // also removes the data
	forks  bool         // to rewrite its append-only file; it leads a process group
	filled bool
	turns  uint64
	serial atomic.Int64 // the latest value of <new>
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
	if name == quord {
		s, err = startQuord(ctx)
	} else {
		s, err = startPeer(ctx, strings.ToLower(name))
	}
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	all[name] = s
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

func startQuord(ctx context.Context) (*server, error) {
	if _, err := cluster.Binary(); err != nil { // a build may take longer than a start
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Config{Nodes: 1})
	if err != nil {
		return nil, err
	}
	return &server{addr: c.Addresses()[0], pid: c.Nodes[0].PID(), stop: c.Remove}, nil
}

// startPeer starts a server that `make valkey` has installed.
func startPeer(ctx context.Context, name string) (*server, error) {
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
	s, err := cluster.StartServer(ctx, addr, filepath.Join(dir, "log"), filepath.Join(root, "bin", "tools", name, "bin", name+"-server"),
		"--bind", host, "--port", port, "--dir", dir, "--save", "", "--appendonly", "yes", "--appendfsync", "always")
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return &server{addr: addr, pid: s.PID(), forks: true, stop: func() error { return errors.Join(s.Kill(), os.RemoveAll(dir)) }}, nil
}

// processorTime returns the time for which the server's threads have run. cluster.ProcessCPU counts in steps of 10 ms, which is too
// coarse for the walk.
func (s *server) processorTime() (sum time.Duration, err error) {
	pattern := fmt.Sprintf("/proc/%d/task/*/schedstat", s.pid)
	paths, _ := filepath.Glob(pattern) // the pattern is valid
	if paths == nil {
		return 0, fmt.Errorf("read the processor time: there is no %s", pattern)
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
