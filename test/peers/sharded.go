package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	protocol "github.com/quorddb/quord/internal/redis/resp"
)

// The group sharded measures pipelined SET on the 16 tablets that 100 GB have, beside a Valkey Cluster with as many copies. The program is
// the same for both. For Valkey it divides each pipeline between the primaries, as a cluster client does, and ends each part with WAIT 1.

const (
	valkeyShards  = "Valkey Cluster, 3 primaries, 6 synced replicas, WAIT 1"
	quordParallel = quordSixteen + ", pipelines parallel"
)

var (
	// A pipeline whose keys have one tag stays whole, which is the best case for Valkey.
	anyKeys, oneTag = load{"SET", 16}, load{"SET with one tag in a pipeline", 16}

	shardedLoads = []load{anyKeys, oneTag}
)

func shardedSystems(o options) []system {
	q := &quord{resp: resp{name: quordSixteen, loads: shardedLoads}, nodes: 3, flags: []string{"--tablets", "16"}}
	p := &quord{resp: resp{name: quordParallel, loads: []load{anyKeys}}, nodes: 3, flags: q.flags, pipelines: "parallel"}
	v := &valkeyCluster{redisServer{resp: resp{name: valkeyShards, loads: shardedLoads}, work: o.work}}
	return []system{driven{q, &q.resp, shardedSets{}}, driven{p, &p.resp, shardedSets{}}, driven{v, &v.resp, shardedSets{divides: true}}}
}

func writeSharded(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s. Values of %d B, %d keys, %d clients, %s a measurement, median of %d.\n\n", machine(), o.size, o.keys, o.connections, o.duration, o.rounds)
	writeShares(out, r, quordSixteen, valkeyShards, shardedLoads)
	fmt.Fprintln(out)
	writeShares(out, r, quordParallel, valkeyShards, []load{anyKeys})
}

// shardedSets is the driver of the group. Unless it divides pipelines, each client uses one node.
type shardedSets struct{ divides bool }

func (shardedSets) fill(context.Context, options, *resp) error { return nil }

// prepare runs the load for a while, so that most keys exist and all replicas follow.
func (s shardedSets) prepare(ctx context.Context, o options, server *resp, l load) error {
	o.duration /= 2
	_, err := s.run(ctx, o, server, l)
	return err
}

func (s shardedSets) run(ctx context.Context, o options, server *resp, l load) (measurement, error) {
	var done atomic.Int64
	var all sync.WaitGroup
	errs, begun := make([]error, o.connections), time.Now()
	for i := range o.connections {
		addrs := server.addrs
		if !s.divides {
			addrs = addrs[i%len(addrs):][:1]
		}
		all.Go(func() {
			errs[i] = s.client(ctx, o, l, addrs, rand.New(rand.NewPCG(uint64(i), uint64(o.duration))), &done)
		})
	}
	all.Wait()
	return measurement{operations: done.Load(), perSecond: float64(done.Load()) / time.Since(begun).Seconds()}, cmp.Or(errs...)
}

// client sends one pipeline after the other, and counts their commands in done.
func (s shardedSets) client(ctx context.Context, o options, l load, addrs []string, random *rand.Rand, done *atomic.Int64) error {
	until := time.Now().Add(o.duration)
	var parts []*pipelinePart
	for _, addr := range addrs {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return err
		}
		defer conn.Close()
		if err := conn.SetDeadline(until.Add(time.Minute)); err != nil {
			return err
		}
		parts = append(parts, &pipelinePart{conn: conn, replies: bufio.NewReader(conn), waits: s.divides})
	}
	var key []byte
	value := make([]byte, o.size)
	for i := range value {
		value[i] = byte(random.Uint32())
	}
	for time.Now().Before(until) && ctx.Err() == nil {
		var tag int64
		for i := range l.pipeline {
			if i == 0 || l == anyKeys {
				tag = random.Int64N(int64(max(o.keys/l.pipeline, 1)))
			}
			key = append(strconv.AppendInt(append(key[:0], "key:{"...), tag, 10), '}', byte('a'+i))
			parts[int(slot.Of(key))/shardSlots%len(parts)].add(key, value)
		}
		if err := exchangeParts(parts); err != nil {
			return err
		}
		done.Add(int64(l.pipeline))
	}
	return ctx.Err()
}

// pipelinePart holds the commands of a pipeline that go to one server.
type pipelinePart struct {
	conn     net.Conn
	replies  *bufio.Reader
	waits    bool // WAIT 1 follows the commands
	commands []byte
	count    int
}

func (p *pipelinePart) add(key, value []byte) {
	p.commands = protocol.AppendBulk(protocol.AppendBulk(append(p.commands, "*3\r\n$3\r\nSET\r\n"...), key), value)
	p.count++
}

// exchangeParts sends all parts, and then checks their replies.
func exchangeParts(parts []*pipelinePart) error {
	for _, p := range parts {
		if p.count == 0 {
			continue
		}
		if p.waits {
			p.commands, p.count = append(p.commands, "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n"...), p.count+1
		}
		if _, err := p.conn.Write(p.commands); err != nil {
			return err
		}
	}
	for _, p := range parts {
		for p.commands = p.commands[:0]; p.count > 0; p.count-- {
			line, err := p.replies.ReadSlice('\n')
			if err != nil {
				return err
			}
			if reply := string(line); reply != "+OK\r\n" && reply != ":1\r\n" && reply != ":2\r\n" {
				return fmt.Errorf("a pipeline has the reply %q", line)
			}
		}
	}
	return nil
}
