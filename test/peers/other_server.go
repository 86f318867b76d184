package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/cluster"
)

// otherServer runs a server that tools/conda.sh has installed, and that takes --bind, --port and --dir like Redis.
type otherServer struct {
	resp
	work          string
	tool, program string // the directory in bin/tools, and the program in it
	flags         []string

	dir    string
	server *cluster.Server
}

func (s *otherServer) Start(ctx context.Context, _ int) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	program, err := installed(s.tool, s.program)
	if err != nil {
		return err
	}
	addr, err := freeport.Addr()
	if err != nil {
		return err
	}
	if s.dir, err = os.MkdirTemp(s.work, s.tool); err != nil {
		return err
	}
	host, port, _ := net.SplitHostPort(addr)
	args := append([]string{"--bind", host, "--port", port, "--dir", s.dir}, s.flags...)
	s.addrs = []string{addr}
	s.server, err = cluster.StartServer(ctx, addr, s.dir+".log", program, args...)
	return err
}

// installed returns the path of a program that tools/conda.sh has installed.
func installed(tool, program string) (string, error) {
	root, err := cluster.Root()
	if err != nil {
		return "", err
	}
	path := filepath.Join(root, "bin", "tools", tool, "bin", program)
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("%w; make bench installs it with micromamba", err)
	}
	return path, nil
}

func (s *otherServer) Stop() error { return errors.Join(s.server.Kill(), os.RemoveAll(s.dir)) }

func (s *otherServer) PIDs() []int { return []int{s.server.PID()} }
