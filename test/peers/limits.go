package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// limit is a measured value with the highest acceptable one. most is 0 if there is none.
type limit struct {
	what        string
	value, most float64
	unit        string
}

func (l *limit) String() string {
	show := func(v float64) string {
		if v >= 10 {
			return fmt.Sprintf("%.0f %s", v, l.unit)
		}
		return fmt.Sprintf("%.2g %s", v, l.unit)
	}
	if l.most == 0 {
		return fmt.Sprintf("| %s | %s | | |", l.what, show(l.value))
	}
	return fmt.Sprintf("| %s | %s | %s | %s |", l.what, show(l.value), show(l.most), verdict(l.value <= l.most))
}

// milliseconds returns a limit of a duration.
func milliseconds(what string, value, most time.Duration) limit {
	return limit{what, value.Seconds() * 1000, most.Seconds() * 1000, "ms"}
}

// latencyLimits returns the limits of the open loop.
func latencyLimits(r *results) []limit {
	m, ok := r.median(quordThree, load{halfSpeed, 1})
	if !ok {
		return nil
	}
	return []limit{
		milliseconds(halfSpeed+", 3 nodes: p50", m.p50, 1500*time.Microsecond), milliseconds("the same: p99", m.p99, 6*time.Millisecond),
	}
}

// measureStart returns the time from the start of `quord dev` until each node has answered a write.
func measureStart(ctx context.Context) (took time.Duration, err error) {
	binary, err := cluster.Binary()
	if err != nil {
		return 0, err
	}
	dir, err := os.MkdirTemp("", "quord-dev-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	port, err := freeport.Take(nil, 1, 2, 1000, 1001, 1002, 2000, 2001, 2002, 3000, 3001, 3002, 4000, 4001, 4002, 10000, 10001, 10002)
	if err != nil {
		return 0, err
	}
	addr := func(i int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port+i)) }
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	begun := time.Now()
	s, err := cluster.StartServer(ctx, addr(0), filepath.Join(dir, "log"), binary, "dev", "--port", strconv.Itoa(port), "--dir", filepath.Join(dir, "ring"))
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, s.Terminate()) }() // the nodes write to dir until then
	for i := range 3 {
		client := workload.NewClient(addr(i), 1)
		defer client.Close()
		for client.Set(ctx, "ready", "", 0).Err() != nil {
			if err := workload.Sleep(ctx, 10*time.Millisecond); err != nil {
				return 0, err
			}
		}
	}
	return time.Since(begun), nil
}
