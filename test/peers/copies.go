package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
	"github.com/quorddb/quord/test/workload"
)

// The group copies measures how long a server needs for its first replica: from the start of that process until it has caught up.

// dataSet is the data of a copy.
type dataSet struct {
	load
	hash    bool // the values are the fields of one hash
	value   int  // bytes
	each    int  // there is one value for so many bytes of -copy
	clients bool // other requests go on meanwhile
}

var (
	quietValues = dataSet{load: load{"values of 1,000 B, no clients", 1}, value: 1000, each: 1000}
	busyValues  = dataSet{load: load{"values of 1,000 B", 1}, value: 1000, each: 1000, clients: true}
	smallKeys   = dataSet{load: load{"keys of 16 B", 1}, value: 16, each: 300, clients: true}
	oneHash     = dataSet{load: load{"fields of 16 B in one hash", 1}, hash: true, value: 16, each: 300, clients: true}
	dataSets    = []dataSet{quietValues, busyValues, smallKeys, oneHash}
)

const (
	valkeyCopy = "Valkey, synced log"
	// otherRate is the number of other requests in a second. Half of them are writes.
	otherRate = 2000
)

// copyTimes is the result of a copy.
type copyTimes struct {
	took                  time.Duration // follows from the rate of the measurement
	cpu                   time.Duration
	before, during, after time.Duration // the p99 of the other requests
}

func (d dataSet) count(o options) int { return max(o.copied*1_000_000/d.each, 1) }

// in returns the name of a system that has this data.
func (d dataSet) in(name string) string { return name + ", " + d.verb }

func copySystems(o options) (all []system) {
	for _, d := range dataSets {
		q := &quord{resp: resp{name: d.in(quordOne), loads: []load{d.load}}, nodes: 1}
		v := &redisServer{resp: resp{name: d.in(valkeyCopy), loads: []load{d.load}}, work: o.work, installed: valkeyProgram, flags: syncedLog}
		all = append(all, driven{q, &q.resp, copier{d, q.PIDs, q.addReplica}}, driven{v, &v.resp, copier{d, v.PIDs, v.addReplica}})
	}
	return all
}

// addReplica starts another node, and waits until it has all data.
func (q *quord) addReplica(ctx context.Context) error {
	n, err := q.c.Grow()
	if err != nil {
		return err
	}
	return n.WaitReady(ctx)
}

// addReplica starts a replica of Valkey, and waits until it has all data. It would not keep the copy through a restart without its log.
func (r *redisServer) addReplica(ctx context.Context) error {
	addr, err := r.startOne(ctx)
	if err != nil {
		return err
	}
	client := workload.NewClient(addr, 1)
	defer client.Close()
	for {
		info, err := client.Info(ctx, "replication").Result()
		if err == nil && strings.Contains(info, "master_link_status:up") {
			return nil
		}
		if err := workload.Sleep(ctx, 50*time.Millisecond); err != nil {
			return fmt.Errorf("the replica has not caught up: %w; at last: %s", err, info)
		}
	}
}

// copier is the driver of the group.
type copier struct {
	dataSet
	pids       func() []int
	addReplica func(context.Context) error
}

func (c copier) fill(ctx context.Context, o options, server *resp) error {
	command := []any{"MSET"}
	if c.hash {
		command = []any{"HSET", "hash"}
	}
	return fillRandomly(ctx, server, c.count(o), "data:%011d", c.value, command...)
}

// fillRandomly stores random values of a size under numbered names. Each command has the given words, and then many names and values.
func fillRandomly(ctx context.Context, server *resp, count int, names string, size int, words ...any) error {
	const together = 500
	client, noise := workload.NewClient(server.addrs[0], 1), rand.NewChaCha8([32]byte{})
	defer client.Close()
	for first := 0; first < count; first += together {
		command := slices.Clone(words)
		for i := first; i < min(first+together, count); i++ {
			value := make([]byte, size)
			_, _ = noise.Read(value) // never fails
			command = append(command, fmt.Sprintf(names, i), value)
		}
		if err := client.Do(ctx, command...).Err(); err != nil {
			return err
		}
	}
	return nil
}

func (c copier) prepare(ctx context.Context, o options, server *resp, _ load) error {
	o.keys = otherRate
	return server.Fill(ctx, o)
}

// beside runs the other requests until fn returns, and returns their p99.
func (c copier) beside(ctx context.Context, o options, server *resp, fn func() error) (time.Duration, error) {
	if !c.clients {
		return 0, fn()
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { defer cancel(); ended <- fn() }()
	report, err := server.run(ctx, bench.Config{
		Addrs: server.addrs, Clients: o.connections, Duration: time.Hour, Rate: otherRate, Keys: otherRate, MinSize: o.size, MaxSize: o.size,
	})
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return measurementOf(&report).p99, errors.Join(err, <-ended)
}

// atRest returns the lowest p99 of three measurements. A disk that still writes the data would make the copy look harmless.
func (c copier) atRest(ctx context.Context, o options, server *resp) (time.Duration, error) {
	syscall.Sync()
	var p99 [3]time.Duration
	var err error
	for i := 0; i < len(p99) && err == nil; i++ {
		p99[i], err = c.beside(ctx, o, server, func() error { return workload.Sleep(ctx, o.duration) })
	}
	return slices.Min(p99[:]), err
}

func (c copier) run(ctx context.Context, o options, server *resp, _ load) (m measurement, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	t := &m.copy
	m.operations = int64(c.count(o))
	if t.before, err = c.atRest(ctx, o, server); err != nil {
		return m, err
	}
	t.during, err = c.beside(ctx, o, server, func() error {
		before, err := processorTime(c.pids())
		begun := time.Now()
		err = errors.Join(err, c.addReplica(ctx))
		m.perSecond = float64(m.operations) / time.Since(begun).Seconds()
		after, unknown := processorTime(c.pids())
		t.cpu = after - before
		return errors.Join(err, unknown)
	})
	if err == nil {
		t.after, err = c.atRest(ctx, o, server)
	}
	return m, err
}

func writeCopies(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s. Random values. The other requests are %d a second, GET and SET, on %d connections.\n\n", machine(), otherRate, o.connections)
	fmt.Fprintf(out, "| data | %s | %s | multiple | Quord's p99 before; during; after | Valkey's | wanted |\n|---|--:|--:|--:|--:|--:|---|\n", quordOne, valkeyCopy)
	of := func(name string, d dataSet) copyTimes {
		m, ok := r.median(d.in(name), d.load)
		if ok {
			m.copy.took = time.Duration(float64(d.count(o)) / m.perSecond * float64(time.Second))
		}
		return m.copy
	}
	for _, d := range dataSets {
		ours, theirs := of(quordOne, d), of(valkeyCopy, d)
		var multiple string
		var wanted []string
		if ours.took > 0 && theirs.took > 0 {
			multiple = fmt.Sprintf("%.1f", ours.took.Seconds()/theirs.took.Seconds())
			if d.value == quietValues.value {
				wanted = append(wanted, "1.5 times: "+verdict(2*ours.took <= 3*theirs.took))
			}
		}
		if keys := of(quordOne, smallKeys); d.hash && ours.took > 0 && keys.took > 0 {
			wanted = append(wanted, "twice the time of the keys: "+verdict(ours.took <= 2*keys.took))
		}
		if ours.during > 0 {
			wanted = append(wanted, "twice the p99 before: "+verdict(ours.during <= 2*ours.before))
		}
		fmt.Fprintf(out, "| %d %s | %s | %s | %s | %s | %s | %s |\n", d.count(o), d.verb, ours.time(true), theirs.time(false), multiple, ours.delays(), theirs.delays(),
			strings.Join(wanted, "; "))
	}
}

// time describes the time of a copy. Valkey's processor time is unknown, because a child process does much of its work.
func (t copyTimes) time(withCPU bool) string {
	switch {
	case t.took == 0:
		return ""
	case !withCPU:
		return fmt.Sprintf("%.1f s", t.took.Seconds())
	}
	return fmt.Sprintf("%.1f s (CPU %.1f s)", t.took.Seconds(), t.cpu.Seconds())
}

func (t copyTimes) delays() string {
	if t.during == 0 {
		return ""
	}
	ms := func(d time.Duration) float64 { return d.Seconds() * 1000 }
	return fmt.Sprintf("%.1f; %.1f; %.1f ms", ms(t.before), ms(t.during), ms(t.after))
}
