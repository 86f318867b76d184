package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// The group release shows whether a node has become worse than the last release.

const (
	lastRelease = cluster.LastRelease

	megabyte        = 1 << 20
	idleConnections = 10_000
	// readsBesideWriters is the rate of the GETs beside writers, in a second.
	readsBesideWriters = 2000
)

var (
	nothing       = load{"nothing", 1}
	besideWriters = load{"GET beside writers", 1}
	leaderKilled  = load{"SET while the leader is killed", 1}

	plainLoads = []load{{"GET", 1}, {"GET", 16}, {"SET", 1}, {"SET", 16}}
)

// setting is a way to run Quord, with the figures that are compared.
type setting struct {
	name    string
	system  func(o options, q *quord) system
	figures []figure
}

// figure is a number that a load gives.
type figure struct {
	load load
	unit string
	of   func(measurement) float64
}

func rates(loads ...load) (all []figure) {
	for _, l := range loads {
		all = append(all, figure{l, "requests/s", func(m measurement) float64 { return m.perSecond }})
	}
	return all
}

var settings = []setting{
	{
		"idle", func(_ options, q *quord) system { return idleNode{q} },
		[]figure{{nothing, "us of CPU a second", func(m measurement) float64 { return m.idleCPU }}},
	},
	{"warm data", func(_ options, q *quord) system { return q }, rates(plainLoads...)},
	{"three nodes", func(_ options, q *quord) system { q.nodes = 3; return q }, rates(plainLoads...)},
	{"BullMQ", func(_ options, q *quord) system { return driven{q, &q.resp, bullMQ{}} }, rates(jobLoads...)},
	{
		"syncs of 2 ms", func(_ options, q *quord) system { q.syncDelay = 2 * time.Millisecond; return writtenNode{q} },
		[]figure{{besideWriters, "p99 in us", func(m measurement) float64 { return float64(m.p99.Microseconds()) }}},
	},
	{
		"data beyond memory", func(o options, q *quord) system {
			q.flags = []string{"--memory", fmt.Sprint(o.memory, "MiB")}
			return outgrownNode{q}
		},
		append(rates(plainLoads...), figure{plainLoads[len(plainLoads)-1], "MB of memory at the peak", func(m measurement) float64 { return m.memory }}),
	},
	{"TLS", func(_ options, q *quord) system { return tlsNode{q} }, rates(plainLoads...)},
	{
		"10,000 idle connections", func(o options, q *quord) system {
			q.flags = []string{"--max-clients", fmt.Sprint(idleConnections + 4*o.connections)}
			return &crowdedNode{quord: q}
		},
		append(rates(load{"GET", 1}, load{"SET", 1}), figure{load{"GET", 1}, "MB of memory", func(m measurement) float64 { return m.memory }}),
	},
	{
		"one of three", func(_ options, q *quord) system { q.nodes = 3; return killedNode{q} },
		[]figure{{leaderKilled, "pause in ms", func(m measurement) float64 { return float64(m.gap.longest.Milliseconds()) }}},
	},
}

// nameOf returns the name of the system that runs a release, or today's code if that is empty.
func (s *setting) nameOf(release string) string {
	return strings.TrimSpace("Quord "+release) + ", " + s.name
}

func releaseSystems(o options) (all []system) {
	for _, s := range settings {
		var loads []load
		for _, f := range s.figures {
			if !slices.Contains(loads, f.load) {
				loads = append(loads, f.load)
			}
		}
		for _, release := range []string{"", lastRelease} {
			all = append(all, s.system(o, &quord{resp: resp{name: s.nameOf(release), loads: loads}, nodes: 1, release: release}))
		}
	}
	return all
}

// median returns the median of the figure over the rounds of a system.
func (f *figure) median(r *results, system string) (value float64, ok bool) {
	var all []float64
	for _, m := range r.of[system][f.load] {
		all = append(all, f.of(m))
	}
	if all == nil {
		return 0, false
	}
	slices.Sort(all)
	return all[len(all)/2], true
}

func writeRelease(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s. One node unless a row names three, %d connections, %s a measurement, median of %d.\n\n", machine(), o.connections, o.duration, o.rounds)
	fmt.Fprintf(out, "| node | work | figure | today | %s | ratio |\n|---|---|---|--:|--:|--:|\n", lastRelease)
	for _, s := range settings {
		for _, f := range s.figures {
			today, ok1 := f.median(r, s.nameOf(""))
			before, ok2 := f.median(r, s.nameOf(lastRelease))
			if !ok1 || !ok2 {
				continue
			}
			fmt.Fprintf(out, "| %s | %s | %s | %.0f | %.0f | %.2f |\n", s.name, f.load, f.unit, today, before, today/before)
		}
	}
}

// idleNode is a node without clients.
type idleNode struct{ *quord }

// Fill lets the node finish its start.
func (idleNode) Fill(ctx context.Context, o options) error { return workload.Sleep(ctx, o.duration) }

func (n idleNode) Run(ctx context.Context, o options, _ load) (measurement, error) {
	idle := 3 * o.duration
	before, err1 := threadTime(n.PIDs()[0])
	err2 := workload.Sleep(ctx, idle)
	after, err3 := threadTime(n.PIDs()[0])
	return measurement{operations: 1, idleCPU: float64((after - before).Microseconds()) / idle.Seconds()}, errors.Join(err1, err2, err3)
}

// threadTime returns the processor time of a process's threads. Unlike cluster.ProcessCPU, it counts nanoseconds (proc(5): schedstat).
func threadTime(pid int) (sum time.Duration, err error) {
	paths, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid)) // the pattern is valid
	if paths == nil {
		return 0, fmt.Errorf("process %d has no schedstat", pid)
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

// writtenNode is a node whose keys are read at a fixed rate, while the usual connections write them.
type writtenNode struct{ *quord }

func (n writtenNode) Run(ctx context.Context, o options, _ load) (measurement, error) {
	written := make(chan error, 1)
	go func() {
		_, err := n.quord.Run(ctx, o, load{"SET", 1})
		written <- err
	}()
	report, err := n.run(ctx, bench.Config{Addrs: n.addrs, Clients: 10, Duration: o.duration, Keys: uint64(o.keys), Gets: 1, Rate: readsBesideWriters})
	return measurementOf(&report), errors.Join(err, <-written)
}

// tlsNode is a node with clients that use TLS.
type tlsNode struct{ *quord }

func (n tlsNode) Run(ctx context.Context, o options, l load) (measurement, error) {
	dialer := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}} // the verification costs the node nothing
	c := n.config(o, l)
	c.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", addr) }
	report, err := n.run(ctx, c)
	return measurementOf(&report), err
}

// outgrownNode is a node with four times as much data as it may cache. Its measurements have the most memory that it has used so far.
type outgrownNode struct{ *quord }

func (outgrownNode) sized(o options) options {
	o.size = 400
	o.keys = 4 * o.memory << 20 / o.size
	return o
}

func (n outgrownNode) Fill(ctx context.Context, o options) error {
	o = n.sized(o)
	return n.fillRandomly(ctx, o.keys, "key:%012d", o.size) // the names of package bench
}

func (n outgrownNode) Run(ctx context.Context, o options, l load) (measurement, error) {
	m, err1 := n.quord.Run(ctx, n.sized(o), l)
	kb, err2 := cluster.ProcessField(fmt.Sprintf("/proc/%d/status", n.PIDs()[0]), "VmHWM:")
	m.memory = float64(kb<<10) / megabyte
	return m, errors.Join(err1, err2)
}

// crowdedNode is a node with idleConnections, each of which has sent one command.
type crowdedNode struct {
	*quord
	idle []net.Conn
}

func (n *crowdedNode) Fill(ctx context.Context, o options) error {
	for range idleConnections {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", n.addrs[0])
		if err != nil {
			return err
		}
		n.idle = append(n.idle, conn)
		if _, err := io.WriteString(conn, "PING\r\n"); err != nil {
			return err
		}
	}
	const pong = "+PONG\r\n"
	reply, deadline := make([]byte, len(pong)), time.Now().Add(time.Minute)
	for _, conn := range n.idle {
		if err := conn.SetDeadline(deadline); err != nil {
			return err
		}
		if _, err := io.ReadFull(conn, reply); err != nil || string(reply) != pong {
			return errors.Join(fmt.Errorf("the reply to PING begins with %q", reply), err)
		}
	}
	return n.quord.Fill(ctx, o)
}

func (n *crowdedNode) Run(ctx context.Context, o options, l load) (measurement, error) {
	m, err1 := n.quord.Run(ctx, o, l)
	memory, err2 := n.c.Nodes[0].Memory()
	m.memory = float64(memory) / megabyte
	return m, errors.Join(err1, err2)
}

func (n *crowdedNode) Stop() error {
	errs := []error{n.quord.Stop()}
	for _, conn := range n.idle {
		errs = append(errs, conn.Close())
	}
	return errors.Join(errs...)
}
