package main

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// This file has the chapters on the behaviour of format 5 that format 6 changes.

// divisibleBatches records batches whose commands need no data of another tablet, with the history and without it.
func (r *recorder) divisibleBatches() {
	draw := func(lines ...string) request.Command {
		line := choose(r, lines...)
		for strings.Contains(line, "K") {
			line = strings.Replace(line, "K", fmt.Sprint("k", r.rand.IntN(8)), 1)
		}
		c := parse(line)
		c.Database = choose[uint8](r, 0, 0, 0, 1)
		return c
	}
	single := func() request.Command {
		return draw("set K 1", "set K 2 px 300", "incr K", "get K", "pttl K", "pexpire K 200", "del K", "sadd K a b c", "spop K", "zadd K 1 a", "xadd K * f v")
	}
	for _, history := range []string{"with", "without"} {
		r.begin("divisible batches "+history+" history", false)
		r.raise()
		if history == "without" {
			r.setHistory(backlog.Settings{Revision: 2})
		}
		r.split()
		for serial := range uint64(100) {
			commands := []request.Command{multi(nil, single(), single(), single()), draw("mset K 1 K 2 K 3", "del K K K", "unlink K K"), single()}
			if serial%50 == 49 { // more keys than a tablet locks one by one
				var mset strings.Builder
				for i := range 2200 {
					fmt.Fprintf(&mset, " m%d 1", i)
				}
				commands = append(commands, parse("mset"+mset.String()))
			}
			r.batch(txn.ID{Serial: serial + 1}, commands)
			r.now += 100
			r.expire()
		}
	}
}

// receivers records scripts that store the reply to PUBLISH, which is 0 wherever the channel comes from.
func (r *recorder) receivers() {
	r.chapter("receivers")
	for _, name := range []string{"publish", "spublish"} {
		for _, channel := range []string{"KEYS[2]", "ARGV[1]", "'literal'", "'computed' .. ARGV[1]"} {
			c := parsef("eval `return redis.call('rpush', KEYS[1], redis.call('%s', %s, 'm'))` 2 k key argument", name, channel)
			e := r.entry(statemachine.Write, c, multi(nil, c, parse(name+" queued m"), parse("lrange k -2 -1")))
			r.apply(e)
			r.apply(e)
		}
	}
}

// waitingConsumers records what a read that finds nothing stores about its consumer.
func (r *recorder) waitingConsumers() {
	r.chapter("waiting consumers")
	r.do("xgroup create s g $ mkstream")
	for range 80 {
		if r.oneIn(4) {
			r.do(choose(r, "xadd s * f v", "xgroup delconsumer s g c0"))
		}
		r.write(r.anyWay(parsef("xreadgroup group g c%d %s streams s >", r.rand.IntN(3), choose(r, "block 0", "block 500 noack", "count 1"))))
		r.now += choose[int64](r, 1, 900, 6000)
		r.write(multi(nil, parse("xinfo consumers s g")), scripted(parse("xinfo stream s full")))
	}
}
