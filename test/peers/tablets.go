package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
	"github.com/quorddb/quord/test/cluster"
)

// The group tablets measures work on the keys of several tablets, beside the same work on one tablet.

const (
	quordSixteen = "Quord, 3 nodes, 16 tablets"
	quordWhole   = "Quord, 3 nodes, 1 tablet"
)

var (
	jobQueue    = load{"BullMQ, 50 jobs under way", 1}
	hotKeys     = load{"MULTI of two hot keys", 1}
	hotKeysOnce = load{"MULTI of two hot keys, one connection", 1}
	writeTen    = load{"MSET and DEL of ten keys", 1}
	readTen     = load{"MGET of ten keys", 1}

	tabletLoads = []load{jobQueue, hotKeys, hotKeysOnce, writeTen, readTen}
)

func tabletSystems(options) []system {
	now := &quord{resp: resp{name: quordSixteen, loads: tabletLoads}, nodes: 3, flags: []string{"--tablets", "16"}}
	whole := &quord{resp: resp{name: quordWhole, loads: tabletLoads}, nodes: 3, flags: []string{"--tablets", "1"}}
	return []system{driven{now, &now.resp, acrossTablets{}}, driven{whole, &whole.resp, acrossTablets{}}}
}

func writeTablets(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s. Values of %d B, %d keys, %d connections, %s a measurement, median of %d.\n\n", machine(), o.size, o.keys, o.connections, o.duration, o.rounds)
	writeShares(out, r, quordSixteen, quordWhole, tabletLoads)
}

// acrossTablets is the driver of the group.
type acrossTablets struct{}

func (acrossTablets) fill(context.Context, options, *resp) error { return nil }

func (acrossTablets) prepare(ctx context.Context, o options, server *resp, l load) error {
	switch l {
	case jobQueue:
		if server.name == quordSixteen { // otherwise a long measurement would move the queue into one slot
			if err := patiently(ctx, server, "CONFIG", "SET", "together", "manual"); err != nil {
				return err
			}
		}
		return installPrograms(ctx)
	case readTen: // 19 of 20 keys exist
		return server.fill(ctx, o, "SET read:__rand_int__ __data__", uint64(o.keys), 64, 3*int64(o.keys))
	}
	return nil
}

func (acrossTablets) run(ctx context.Context, o options, server *resp, l load) (measurement, error) {
	c := bench.Config{Addrs: server.addrs, Clients: o.connections, Duration: o.duration, MinSize: o.size, MaxSize: o.size, Keys: uint64(o.keys)}
	switch l {
	case jobQueue:
		return runJobs(ctx, o.duration, append([]string{"job_rate.js", fmt.Sprint(o.duration.Milliseconds())}, server.addrs...)...)
	case hotKeys:
		return runHotKeys(ctx, server.addrs, o.connections, o.duration)
	case hotKeysOnce:
		return runHotKeys(ctx, server.addrs, 1, o.duration)
	case readTen:
		c.Command = strings.Fields("MGET" + strings.Repeat(" read:__rand_int__", 10))
		report, err := server.run(ctx, c)
		return measurementOf(&report), err
	}
	// DEL has the seed of MSET, so it removes the keys that this has written.
	var sum measurement
	c.Duration /= 2
	for _, command := range []string{"MSET" + strings.Repeat(" write:__rand_int__ v", 10), "DEL" + strings.Repeat(" write:__rand_int__", 10)} {
		c.Command = strings.Fields(command)
		report, err := server.run(ctx, c)
		if err != nil {
			return sum, err
		}
		sum.operations, sum.perSecond = sum.operations+report.Operations, sum.perSecond+report.PerSecond/2
	}
	return sum, nil
}

// runHotKeys increments two keys, whose slots are far apart, in one transaction after the other on each connection.
func runHotKeys(ctx context.Context, addrs []string, connections int, duration time.Duration) (measurement, error) {
	var done atomic.Int64
	var all sync.WaitGroup
	errs, begun := make([]error, connections), time.Now()
	for i := range connections {
		all.Go(func() { errs[i] = incrementBoth(ctx, addrs[i%len(addrs)], begun.Add(duration), &done) })
	}
	all.Wait()
	return measurement{operations: done.Load(), perSecond: float64(done.Load()) / time.Since(begun).Seconds()}, errors.Join(errs...)
}

func incrementBoth(ctx context.Context, addr string, until time.Time, done *atomic.Int64) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(until.Add(time.Minute)); err != nil {
		return err
	}
	const transaction = "*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nINCR\r\n$1\r\na\r\n*2\r\n$4\r\nINCR\r\n$1\r\nb\r\n*1\r\n$4\r\nEXEC\r\n"
	replies := bufio.NewReader(conn)
	for first := true; first || time.Now().Before(until) && ctx.Err() == nil; first = false {
		if _, err := io.WriteString(conn, transaction); err != nil {
			return err
		}
		for _, kind := range []byte("+++*::") {
			line, err := replies.ReadSlice('\n')
			if err != nil {
				return err
			}
			if line[0] != kind {
				return fmt.Errorf("a transaction has the reply %q", line)
			}
		}
		done.Add(1)
	}
	return nil
}

// inPrograms returns a command that runs in the directory of the tests' programs.
func inPrograms(ctx context.Context, name string, args ...string) (*exec.Cmd, error) {
	root, err := cluster.Root()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Stderr = filepath.Join(root, "test", "e2e", "programs"), os.Stderr
	return cmd, err
}

// installPrograms installs BullMQ, unless the tests have done so.
func installPrograms(ctx context.Context) error {
	cmd, err := inPrograms(ctx, "npm", "ci", "--no-audit", "--no-fund")
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(cmd.Dir, "node_modules", "bullmq")); err == nil {
		return nil
	}
	return cmd.Run()
}

// runJobs runs a program of BullMQ, which prints the number of its jobs and their rate.
func runJobs(ctx context.Context, duration time.Duration, command ...string) (m measurement, err error) {
	ctx, cancel := context.WithTimeout(ctx, duration+2*time.Minute)
	defer cancel()
	cmd, err := inPrograms(ctx, "node", command...)
	if err != nil {
		return m, err
	}
	out, err := cmd.Output()
	if err != nil {
		return m, fmt.Errorf("%s: %w", command[0], err)
	}
	_, err = fmt.Sscan(string(out), &m.operations, &m.perSecond)
	return m, err
}
