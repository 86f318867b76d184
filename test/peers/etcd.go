package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/cluster"
)

// etcd runs three processes of Debian's etcd-server with default settings: puts are on disk on a majority, gets are
// linearizable.
type etcd struct {
	work    string
	servers []*cluster.Server
	addrs   []string
}

func (e *etcd) Name() string  { return etcdThree }
func (e *etcd) Cases() []load { return []load{{"GET", 1}, {"SET", 1}} }
func (e *etcd) Stop() error   { return killAll(e.servers) }

func (e *etcd) Prepare(context.Context, options, load) error { return nil }

func (e *etcd) PIDs() []int { return pidsOf(e.servers) }

func (e *etcd) Start(ctx context.Context, round int) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	e.servers, e.addrs = nil, nil
	var peers, members []string
	for i := range 3 {
		client, err := freeport.Addr()
		if err != nil {
			return err
		}
		peer, err := freeport.Addr()
		if err != nil {
			return err
		}
		e.addrs, peers = append(e.addrs, client), append(peers, peer)
		members = append(members, fmt.Sprintf("e%d=http://%s", i, peer))
	}
	// A server accepts connections only when a majority runs, so all are started before any is waited for.
	started := make(chan error, len(e.addrs))
	var mu sync.Mutex
	for i, addr := range e.addrs {
		go func() {
			name := fmt.Sprintf("e%d", i)
			dir := filepath.Join(e.work, fmt.Sprintf("etcd-%d-%s", round, name))
			s, err := cluster.StartServer(ctx, addr, dir+".log", "etcd", "--name", name, "--data-dir", dir,
				"--listen-client-urls", "http://"+addr, "--advertise-client-urls", "http://"+addr,
				"--listen-peer-urls", "http://"+peers[i], "--initial-advertise-peer-urls", "http://"+peers[i],
				"--initial-cluster", strings.Join(members, ","), "--log-level", "error")
			if err == nil {
				mu.Lock()
				e.servers = append(e.servers, s)
				mu.Unlock()
			}
			started <- err
		}()
	}
	var errs []error
	for range e.addrs {
		errs = append(errs, <-started)
	}
	if err := errors.Join(errs...); err != nil {
		return errors.Join(err, killAll(e.servers))
	}
	return nil
}

func (e *etcd) Fill(ctx context.Context, o options) error {
	value := strings.Repeat("x", o.size)
	_, err := e.each(ctx, o, o.keys/o.connections, 0, func(c *clientv3.Client, worker, i int) error {
		_, err := c.Put(ctx, etcdKey(worker*(o.keys/o.connections)+i), value)
		return err
	})
	return err
}

func (e *etcd) Run(ctx context.Context, o options, l load) (measurement, error) {
	value := strings.Repeat("y", o.size)
	return e.each(ctx, o, 0, o.duration, func(c *clientv3.Client, _, _ int) (err error) {
		key := etcdKey(rand.IntN(o.keys))
		if l.verb == "SET" {
			_, err = c.Put(ctx, key, value)
		} else {
			_, err = c.Get(ctx, key)
		}
		return err
	})
}

func etcdKey(i int) string { return fmt.Sprintf("key:%012d", i) }

// each calls do on every connection, operations times or for the duration d, and records the times.
func (e *etcd) each(ctx context.Context, o options, operations int, d time.Duration,
	do func(c *clientv3.Client, worker, i int) error,
) (measurement, error) {
	var clients []*clientv3.Client
	defer func() {
		for _, c := range clients {
			_ = c.Close() // the only possible error is the end of the context
		}
	}()
	for i := range o.connections {
		c, err := clientv3.New(clientv3.Config{
			Endpoints: []string{e.addrs[i%len(e.addrs)]}, DialTimeout: 5 * time.Second, Context: ctx,
		})
		if err != nil {
			return measurement{}, err
		}
		clients = append(clients, c)
	}
	histograms, errs := make([]*hdrhistogram.Histogram, len(clients)), make([]error, len(clients))
	begun := time.Now()
	var wg sync.WaitGroup
	for worker, c := range clients {
		wg.Go(func() {
			h := newHistogram()
			histograms[worker] = h
			for i := 0; operations == 0 && time.Since(begun) < d || i < operations; i++ {
				sent := time.Now()
				errs[worker] = do(c, worker, i)
				if errs[worker] != nil {
					return
				}
				errs[worker] = h.RecordValue(time.Since(sent).Microseconds())
			}
		})
	}
	wg.Wait()
	elapsed, all := time.Since(begun), newHistogram()
	for _, h := range histograms {
		all.Merge(h)
	}
	return result(all, elapsed), errors.Join(errs...)
}

// result returns the measurement for operations with these times, in microseconds.
func result(all *hdrhistogram.Histogram, elapsed time.Duration) measurement {
	us := func(q float64) time.Duration { return time.Duration(all.ValueAtQuantile(q)) * time.Microsecond }
	return measurement{
		operations: all.TotalCount(), perSecond: float64(all.TotalCount()) / elapsed.Seconds(),
		p50: us(50), p99: us(99), p999: us(99.9),
	}
}

// newHistogram returns a histogram of microseconds, up to a minute, with three significant digits.
func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, 60_000_000, 3) }
