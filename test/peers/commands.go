package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
)

// Collections have small ones, with the number of elements below, and one large one of each kind.
const (
	smallCollections = 10_000
	smallSize        = 10
	popsOfEach       = 20 // elements that are removed from each small list, on average
	largeSize        = 1_000_000
)

// commands are the loads that consist of one command. __rand_int__ and __data__ are replaced as by `quord bench --command`.
var commands = map[string]string{
	"EVAL":          `EVAL local+n=redis.call('GET',KEYS[1]);return+redis.call('SET',KEYS[1],ARGV[1]) 1 key:__rand_int__ __data__`,
	"HSET of 10":    "HSET h:__rand_int__ f5 __data__",
	"HGET of 10":    "HGET h:__rand_int__ f5",
	"LPUSH":         "LPUSH l:__rand_int__ __data__",
	"RPOP":          "RPOP l:__rand_int__",
	"SADD":          "SADD s:__rand_int__ __rand_int__",
	"ZADD":          "ZADD z:__rand_int__ 1 __rand_int__",
	"XADD":          "XADD x:__rand_int__ * f __data__",
	"HGETALL of 10": "HGETALL h:__rand_int__",
	"LRANGE of 10":  "LRANGE l10:__rand_int__ 0 -1",
	"ZRANGE of 10":  "ZRANGE z10:__rand_int__ 0 -1",
	// On a collection of a million elements.
	"HSET of 1000000":                 "HSET large:h __rand_int__ __data__",
	"HGET of 1000000":                 "HGET large:h __rand_int__",
	"LPUSH of 1000000":                "LPUSH large:l __data__",
	"RPOP of 1000000":                 "RPOP large:l",
	"SADD of 1000000":                 "SADD large:s __rand_int__",
	"ZADD of 1000000":                 "ZADD large:z __rand_int__ __rand_int__",
	"XADD of 1000000":                 "XADD large:x * f __data__",
	"ZRANK of 1000000":                "ZRANK large:z __rand_int__",
	"ZRANGE in the middle of 1000000": "ZRANGE large:z 300000 300000",
	"LINDEX in the middle of 1000000": "LINDEX large:l 500000",
}

// onLarge are the loads on one element of a large collection, with those on a small one.
var onLarge = [][2]string{
	{"HSET of 1000000", "HSET of 10"},
	{"HGET of 1000000", "HGET of 10"},
	{"LPUSH of 1000000", "LPUSH"},
	{"RPOP of 1000000", "RPOP"},
	{"SADD of 1000000", "SADD"},
	{"ZADD of 1000000", "ZADD"},
	{"XADD of 1000000", "XADD"},
}

// inLarge are the loads that have to find a place in a large collection. maxServerTime is the longest acceptable time of the server for
// each of them.
var inLarge = []string{"ZRANK of 1000000", "ZRANGE in the middle of 1000000", "LINDEX in the middle of 1000000"}

const maxServerTime = 200 * time.Microsecond

// serverTimeLimits returns the limits of inLarge.
func serverTimeLimits(r *results) (limits []limit) {
	for _, verb := range inLarge {
		if m, ok := r.median(quordOne, load{verb, 1}); ok {
			limits = append(limits, limit{verb + ": server time", m.cpu, float64(maxServerTime.Microseconds()), "us"})
		}
	}
	return limits
}

// collections returns the loads of -collections, in their order. Only Quord has the large ones.
func collections(large bool) (loads []load) {
	for _, verb := range []string{
		"GET", "SET", "EVAL", "HSET of 10", "HGET of 10", "LPUSH", "RPOP", "SADD", "ZADD", "XADD", "HGETALL of 10", "LRANGE of 10", "ZRANGE of 10",
	} {
		loads = append(loads, load{verb, 1}, load{verb, 16})
	}
	if !large {
		return loads
	}
	for _, verbs := range onLarge {
		loads = append(loads, load{verbs[0], 1}, load{verbs[0], 16})
	}
	for _, verb := range inLarge {
		loads = append(loads, load{verb, 1})
	}
	return loads
}

// fields splits a command into its arguments. A plus sign stands for a space in one of them.
func fields(command string) []string {
	words := strings.Fields(command)
	for i, w := range words {
		words[i] = strings.ReplaceAll(w, "+", " ")
	}
	return words
}

// runCommand measures a command, and the one that follows each batch.
func (r *resp) runCommand(ctx context.Context, o options, l load, command, then []string) (measurement, error) {
	keys := uint64(smallCollections)
	if strings.Contains(l.verb, "1000000") {
		keys = largeSize
	}
	c := bench.Config{
		Addrs: r.addrs, Clients: o.connections, Pipeline: l.pipeline, Duration: o.duration, MinSize: o.size, MaxSize: o.size, Keys: keys,
		Command: command, Then: then,
	}
	if l.verb == "RPOP" {
		c.Requests = popsOfEach * smallCollections
	}
	report, err := r.run(ctx, c)
	return measurementOf(&report), err
}

// fillCollections creates the collections of 10 elements and those of a million.
func (r *resp) fillCollections(ctx context.Context, o options) error {
	var hash, set strings.Builder
	hash.WriteString("HSET h:__rand_int__")
	set.WriteString("ZADD z10:__rand_int__")
	for i := range smallSize {
		fmt.Fprintf(&hash, " f%d __data__", i)
		fmt.Fprintf(&set, " %d m%d", i, i)
	}
	for _, c := range []string{hash.String(), set.String()} {
		if err := r.fill(ctx, o, c, smallCollections, 16, 5*smallCollections); err != nil {
			return err
		}
	}
	if err := r.fillLists(ctx, o, "l10", smallSize); err != nil {
		return err
	}
	if r.name != quordOne {
		return nil
	}
	const many = 100 // elements in one command
	for _, c := range []string{
		"HSET large:h" + strings.Repeat(" __rand_int__ __data__", many), "ZADD large:z" + strings.Repeat(" __rand_int__ __rand_int__", many),
		"SADD large:s" + strings.Repeat(" __rand_int__", many), "RPUSH large:l" + strings.Repeat(" __data__", many),
	} {
		if err := r.fill(ctx, o, c, largeSize, 1, largeSize/many); err != nil {
			return err
		}
	}
	return r.fill(ctx, o, "XADD large:x * f __data__", largeSize, 16, largeSize)
}

// fillLists gives nearly all small lists under a prefix a number of elements.
func (r *resp) fillLists(ctx context.Context, o options, prefix string, elements int) error {
	// A list would grow with each of several commands, so each command creates a list anew.
	command := "EVAL redis.call('DEL',KEYS[1]);return+redis.call('RPUSH',KEYS[1],unpack(ARGV)) 1 " + prefix + ":__rand_int__"
	return r.fill(ctx, o, command+strings.Repeat(" __data__", elements), smallCollections, 16, 5*smallCollections)
}

// fill executes a command with random keys.
func (r *resp) fill(ctx context.Context, o options, command string, keys uint64, pipeline int, requests int64) error {
	_, err := r.run(ctx, bench.Config{
		Addrs: r.addrs, Clients: o.connections, Pipeline: pipeline, Requests: requests, MinSize: o.size, MaxSize: o.size, Keys: keys, Command: fields(command),
	})
	return err
}
