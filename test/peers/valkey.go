package main

import (
	"bytes"
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/test/workload"
)

// The group valkey measures one node and Valkey with redis-benchmark, as most people do.

const valkeySync = "Valkey, appendfsync always"

// benchmarkTests are the tests of redis-benchmark, in an order in which each removal follows the test that fills its collection.
var benchmarkTests = []string{"SET", "GET", "INCR", "LPUSH", "RPOP", "SADD", "HSET", "SPOP", "ZADD", "ZPOPMIN"}

var (
	lrange100 = load{"LRANGE_100", 1}
	oneClient = load{"SET of one client", 1}
)

func benchmarkLoads() (loads []load) {
	for _, pipeline := range []int{1, 16} {
		for _, test := range benchmarkTests {
			loads = append(loads, load{test, pipeline})
		}
	}
	return append(loads, lrange100, oneClient)
}

func valkeySystems(o options) []system { return besideValkey(o, benchmarkLoads(), 0, redisBenchmark{}) }

// besideValkey returns one node and Valkey, with the same delay of their syncs.
func besideValkey(o options, loads []load, syncDelay time.Duration, d driver) []system {
	q := &quord{resp: resp{name: quordOne, loads: loads}, nodes: 1, syncDelay: syncDelay}
	v := &redisServer{resp: resp{name: valkeySync, loads: loads}, work: o.work, flags: syncedLog, syncDelay: syncDelay}
	return []system{driven{q, &q.resp, d}, driven{v, &v.resp, d}}
}

// redisBenchmark is the driver for redis-benchmark.
type redisBenchmark struct{}

func (redisBenchmark) fill(context.Context, options, *resp) error { return nil }

// memberAdded holds the loads that empty a collection of all possible members, with the command that adds members to it. Removing nothing
// would cost nothing.
var memberAdded = map[string][]any{"SPOP": {"SADD", "myset"}, "ZPOPMIN": {"ZADD", "myzset"}}

func (redisBenchmark) prepare(ctx context.Context, o options, server *resp, l load) error {
	if l == lrange100 {
		return server.fill(ctx, o, "LPUSH mylist"+strings.Repeat(" __data__", 100), 1, 1, 1)
	}
	add, empties := memberAdded[l.verb]
	if !empties {
		return nil
	}
	client := workload.NewClient(server.addrs[0], 1)
	defer client.Close()
	const together = 1000
	for first := 0; first < o.keys; first += together {
		words := slices.Clone(add)
		for i := first; i < min(first+together, o.keys); i++ {
			if l.verb == "ZPOPMIN" {
				words = append(words, i*7919%o.keys) // scores in another order than the members
			}
			words = append(words, fmt.Sprintf("element:%012d", i)) // as redis-benchmark names them
		}
		if err := client.Do(ctx, words...).Err(); err != nil {
			return err
		}
	}
	return nil
}

// requests returns the number of requests for a load, and the number of passes that they need, with a new collection for each.
// redis-benchmark takes no duration, and all systems must do the same work, so the number is that for a high rate.
func requests(o options, l load) (n int64, passes int) {
	perSecond := 60_000.0
	switch {
	case l == oneClient:
		perSecond = 6000
	case l.pipeline > 1:
		perSecond = 400_000
	}
	if l.verb == "GET" {
		perSecond *= 2
	}
	batch := int64(l.pipeline)
	n, passes = max(int64(perSecond*o.duration.Seconds()), 4*batch*int64(o.connections)), 1
	if _, empties := memberAdded[l.verb]; empties {
		passes = int((n-1)/int64(o.keys) + 1)
		n /= int64(passes)
	}
	return max(n/batch, 1) * batch, passes
}

func (redisBenchmark) run(ctx context.Context, o options, server *resp, l load) (measurement, error) {
	n, passes := requests(o, l)
	if l == oneClient {
		l.verb, o.connections = "SET", 1
	}
	host, port, _ := net.SplitHostPort(server.addrs[0])
	args := strings.Fields(fmt.Sprintf("-h %s -p %s --csv -n %d -c %d -P %d -r %d -d %d", host, port, n, o.connections, l.pipeline, o.keys, o.size))
	if l == lrange100 {
		args = append(args, "LRANGE", "mylist", "0", "99") // the test of this name would also measure LPUSH
	} else {
		args = append(args, "-t", l.verb)
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "redis-benchmark", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return measurement{}, fmt.Errorf("redis-benchmark: %w: %s", err, &stderr)
	}
	rate, err := benchmarkRate(out)
	return measurement{operations: n, perSecond: rate, passes: passes}, err
}

// benchmarkRate returns the requests a second in the output of redis-benchmark --csv for one test.
func benchmarkRate(out []byte) (float64, error) {
	rows, err := csv.NewReader(bytes.NewReader(out)).ReadAll()
	if err != nil || len(rows) != 2 || len(rows[0]) < 2 || rows[0][1] != "rps" {
		return 0, fmt.Errorf("redis-benchmark has printed %.300q instead of the result of one test", out)
	}
	return strconv.ParseFloat(rows[1][1], 64)
}

// valkeyShares returns Quord's shares in the order of benchmarkTests, or nil if one was not measured.
func valkeyShares(r *results, pipeline int) (shares []float64) {
	for _, test := range benchmarkTests {
		share, ok := r.share(quordOne, valkeySync, load{test, pipeline})
		if !ok {
			return nil
		}
		shares = append(shares, share)
	}
	return shares
}

func writeValkey(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s. `redis-benchmark -r %d -d %d -c %d`, median of %d alternating rounds.\n\n",
		machine(), o.keys, o.size, o.connections, o.rounds)
	writeShares(out, r, quordOne, valkeySync, benchmarkLoads())
}
