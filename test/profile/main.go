// Command profile writes the profile that guides the compiler (make profile). It runs nodes in its own process, under the loads of
// make bench: the commands of redis-benchmark and BullMQ on one node, and SET on three.
//
// Usage: profile FILE
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"time"

	"github.com/quorddb/quord"
	"github.com/quorddb/quord/test/cluster"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: profile FILE")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "profile:", err)
		os.Exit(1)
	}
}

func write(file string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Minute)
	defer cancel()
	debug.SetGCPercent(400) // as a busy `quord serve` does
	var profile bytes.Buffer
	if err := pprof.StartCPUProfile(&profile); err != nil {
		return err
	}
	err := errors.Join(
		withNodes(ctx, 1, func(addr string) error {
			const tests = "set,get,incr,lpush,rpop,sadd,hset,spop,zadd,zpopmin"
			return errors.Join(benchmark(ctx, addr, "-n 40000 -t "+tests+",lrange_100"), benchmark(ctx, addr, "-n 300000 -P 16 -t "+tests))
		}),
		withNodes(ctx, 1, func(addr string) error { return errors.Join(jobs(ctx, addr, "add"), jobs(ctx, addr, "work")) }),
		withNodes(ctx, 3, func(addr string) error {
			return errors.Join(benchmark(ctx, addr, "-n 40000 -t set,get"), benchmark(ctx, addr, "-n 200000 -P 16 -t set"))
		}))
	pprof.StopCPUProfile()
	if err != nil {
		return err
	}
	return os.WriteFile(file, profile.Bytes(), 0o644)
}

// withNodes calls load with the address of a new cluster.
func withNodes(ctx context.Context, count int, load func(addr string) error) error {
	dir, err := os.MkdirTemp("", "quord-profile-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var addr string
	var join []string
	for i := range count {
		n, err := quord.Open(ctx, quord.Config{Dir: filepath.Join(dir, fmt.Sprint(i)), Addr: "127.0.0.1:0", PeerAddr: "127.0.0.1:0", Join: join})
		if err != nil {
			return err
		}
		defer n.Close()
		addr, join = n.Addr(), []string{n.PeerAddr()}
	}
	return load(addr)
}

func benchmark(ctx context.Context, addr, args string) error {
	host, port, _ := net.SplitHostPort(addr)
	return run(exec.CommandContext(ctx, "redis-benchmark", strings.Fields(fmt.Sprintf("-h %s -p %s -q -r 100000 -d 100 %s", host, port, args))...))
}

// jobs runs one side of BullMQ.
func jobs(ctx context.Context, addr, side string) error {
	root, err := cluster.Root()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "node", "job_backlog.js", side, "10000", addr)
	cmd.Dir = filepath.Join(root, "test", "e2e", "programs")
	return run(cmd)
}

func run(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd, err, out)
	}
	return nil
}
