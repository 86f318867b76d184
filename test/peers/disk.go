package main

import (
	"context"
	"fmt"
	"io"
	"strconv"
)

// The group disk measures one node and Kvrocks with four times as much data as they may cache.

const (
	kvrocksSync = "Kvrocks, synced log"
	// diskValue is the size of a value in bytes.
	diskValue = 400
)

var diskLoads = []load{{"GET", 1}, {"GET", 16}, {"SET", 1}, {"SET", 16}}

func diskSystems(o options) []system {
	q := &quord{resp: resp{name: quordOne, loads: diskLoads}, nodes: 1, flags: []string{"--memory", fmt.Sprint(o.memory, "MiB")}}
	k := &redisServer{resp: resp{name: kvrocksSync, loads: diskLoads}, work: o.work, installed: kvrocksProgram, flags: []string{
		"--rocksdb.write_options.sync", "yes", "--rocksdb.block_cache_size", strconv.Itoa(o.memory),
	}}
	return []system{driven{q, &q.resp, beyondMemory{}}, driven{k, &k.resp, beyondMemory{}}}
}

// beyondMemory is the usual driver with more data.
type beyondMemory struct{}

func (beyondMemory) sized(o options) options {
	o.keys, o.size = 4*o.memory<<20/diskValue, diskValue
	return o
}

// fill stores all keys of package bench with MSET, because Kvrocks syncs each command of a pipeline.
func (b beyondMemory) fill(ctx context.Context, o options, server *resp) error {
	return fillRandomly(ctx, server, b.sized(o).keys, "key:%012d", diskValue, "MSET")
}

func (beyondMemory) prepare(context.Context, options, *resp, load) error { return nil }

func (b beyondMemory) run(ctx context.Context, o options, server *resp, l load) (measurement, error) {
	return server.Run(ctx, b.sized(o), l)
}

func writeDisk(out io.Writer, o options, r *results) {
	o = beyondMemory{}.sized(o)
	fmt.Fprintf(out, "%s. %d values of %d B; `--memory` and Kvrocks' block cache are %d MiB. %d connections, %s a measurement, median of %d.\n\n",
		machine(), o.keys, o.size, o.memory, o.connections, o.duration, o.rounds)
	writeShares(out, r, quordOne, kvrocksSync, diskLoads, func(load) float64 { return 1 })
}
