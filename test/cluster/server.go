package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/quorddb/quord/test/child"
)

// Server is a process of another database on loopback, for comparisons.
type Server struct {
	Addr string
	Name string
	cmd  *exec.Cmd
	done chan struct{}
}

// StartServer runs a command with its output in log, and waits until it accepts connections at addr.
func StartServer(ctx context.Context, addr, log, name string, args ...string) (*Server, error) {
	out, err := os.Create(log)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	s := &Server{Addr: addr, Name: name, cmd: exec.Command(name, args...), done: make(chan struct{})}
	s.cmd.Env, s.cmd.Stdout, s.cmd.Stderr = environ(), out, out
	s.cmd.SysProcAttr = child.GroupAttr()
	if err := s.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	go func() {
		defer close(s.done)
		_ = s.cmd.Wait() // always an error, because the process is killed
	}()
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		conn, err := net.DialTimeout("tcp", addr, time.Second)
		if err == nil {
			return s, conn.Close()
		}
		select {
		case <-tick.C:
		case <-s.done:
			return nil, fmt.Errorf("%s has ended: see %s", name, log)
		case <-ctx.Done():
			return nil, errors.Join(fmt.Errorf("%s does not listen on %s: %w", name, addr, context.Cause(ctx)), s.Kill())
		}
	}
}

// PID returns the id of the process.
func (s *Server) PID() int { return s.cmd.Process.Pid }

// Kill ends the process with SIGKILL and waits for its end.
func (s *Server) Kill() error {
	if err := s.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-s.done
	return nil
}

// Terminate ends the process with SIGTERM and waits for its end, and so for that of the processes which it has started and stops itself.
func (s *Server) Terminate() error {
	if err := s.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-s.done
	return nil
}

// StartRedis runs Debian's redis-server on addr in an existing directory. args are additional arguments.
func StartRedis(ctx context.Context, addr, dir string, args ...string) (*Server, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	args = append([]string{"--bind", host, "--port", port, "--dir", dir, "--save", "", "--daemonize", "no"}, args...)
	return StartServer(ctx, addr, filepath.Join(dir, "redis-"+port+".log"), "redis-server", args...)
}
