// Package aging checks that a node is as fast after a long time as at first. Clients use queues, sliding windows and sessions that
// expire, at a constant rate and with a constant amount of live data. The CPU time for each command, the memory and the disk must
// stay flat.
//
// It owns the process that it starts and its directory, and writes a table with a row for each twentieth of the run.
package aging

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// rows is the number of samples.
const rows = 20

// Bind defines the flags of the measurement, and returns it.
func Bind(flags *flag.FlagSet) func(ctx context.Context, out io.Writer) error {
	duration := flags.Duration("duration", 20*time.Minute, "length of the run")
	return func(ctx context.Context, out io.Writer) error { return run(ctx, out, *duration) }
}

func run(ctx context.Context, out io.Writer, duration time.Duration) (err error) {
	if duration < rows*time.Second {
		return fmt.Errorf("the duration must be at least %d seconds", rows)
	}
	ctx, cancel := context.WithTimeout(ctx, duration+10*time.Minute)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Config{Nodes: 1, Flags: []string{"--memory", fmt.Sprint(nodeMemory>>20, "MiB")}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Remove()) }()
	node := c.Nodes[0]
	l := newLoad(node.Addr)
	defer l.client.Close()
	if err := l.prepare(ctx); err != nil {
		return err
	}
	fmt.Fprint(out, "One node.\n\n| time | commands | CPU us/command | memory MiB | disk MiB |\n|--:|--:|--:|--:|--:|\n")
	var samples []sample
	for row := range rows {
		s, err := measure(ctx, node, l, duration/rows)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "| %v | %d | %.1f | %d | %d |\n", duration/rows*time.Duration(row+1), s.commands, s.cpu, s.memory>>20, s.disk>>20)
		samples = append(samples, s)
	}
	return judge(samples)
}

// measure runs the load for some time.
func measure(ctx context.Context, node *cluster.Node, l *load, duration time.Duration) (s sample, err error) {
	before, err := node.CPU()
	if err != nil {
		return s, err
	}
	if s.commands, err = l.run(ctx, duration); err != nil {
		return s, err
	}
	after, err := node.CPU()
	if err != nil {
		return s, err
	}
	s.cpu = float64((after - before).Microseconds()) / float64(s.commands)
	if s.memory, err = node.Memory(); err != nil {
		return s, err
	}
	s.disk, err = diskUsage(node.Dir)
	return s, err
}

// diskUsage returns the size of the files in a directory, without the space that a node reserves for a full disk.
func diskUsage(dir string) (size int64, err error) {
	err = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = e.Info()
		}
		if errors.Is(err, fs.ErrNotExist) { // the node has just removed it
			return nil
		}
		if err == nil && e.Name() != "BALLAST" {
			size += info.Size()
		}
		return err
	})
	return size, err
}
