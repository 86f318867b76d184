package main

import (
	"fmt"
	"io"
	"time"
)

// The group slow measures on a disk whose syncs are delayed, as in a cloud.

const slowSync = time.Millisecond

var slowLoads = []load{{"SET", 1}, {"SET", 16}}

func slowSystems(o options) []system { return besideValkey(o, slowLoads, slowSync, redisBenchmark{}) }

func writeSlow(out io.Writer, o options, r *results) {
	fmt.Fprintf(out, "%s. Each sync of both takes %s more. `redis-benchmark -r %d -d %d -c %d`, median of %d alternating rounds.\n\n",
		machine(), slowSync, o.keys, o.size, o.connections, o.rounds)
	writeShares(out, r, quordOne, valkeySync, slowLoads)
}
