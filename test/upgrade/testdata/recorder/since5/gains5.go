package main

import (
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// This file has the chapters on the features of format 5.

// roles records each kind of writer in each role of two periods, and the steps of batches that reach a tablet in these roles.
func (r *recorder) roles() {
	r.begin("roles", false)
	r.raise()
	r.setLayout(alwaysWritable)
	r.split()
	attempt, hints := uint32(0), uint64(0)
	for now := range role.Role(5) {
		for _, id := range []uint32{upperTablet, 0} {
			r.at = r.tablets[id]
			r.write(parsef("_role %d", now), parse("_role 1"), parse("_role x"))
		}
		r.batch(txn.ID{Serial: uint64(now + 1)}, []request.Command{parse("mset a 1 b 2")})
		r.at = r.tablets[0]
		senders := []uint32{0, attempt, role.Role(0).Mark(), now.Mark()}
		for _, job := range []string{"restore", "import archive:1 into -1", "import cache:6379/-1 into -1", "other", role.Standby(1).Job("keys"), role.Standby(2).Job("keys")} {
			attempt++
			begin := parsef("_attempt %q %d", job, attempt)
			for _, begin.Attempt = range []uint32{0, now.Mark()} {
				r.write(begin)
			}
			senders = append(senders, attempt)
		}
		for _, line := range []string{
			"set b 1 px 50", "incr b", "getex b", "pfcount {b}h", "xgroup create {b}s g 0 mkstream", "xreadgroup group g c streams {b}s >", "blpop {b}l 0",
			"quord.store b 0 damaged", "eval `return redis.call('get', 'b')` 0", "eval `return redis.call('publish', 'ch', 1)` 0",
			"_loadscript `return 1`", "_flushscripts", "_function flush", "_dropindexes", "_droprejected 1", "_swap 2 3", "_clear",
		} {
			for _, sender := range senders {
				c := r.anyWay(parse(line))
				c.Attempt = sender
				r.write(c)
			}
			r.now += 30
			r.expire()
		}
		for _, id := range []uint32{upperTablet, 0} {
			r.at = r.tablets[id]
			m := hint.Merge{Slots: r.at.state.Slots(), Run: hint.Run{Stream: hint.Stream{Origin: [16]byte{1}, Boot: 1, Serial: 1}}}
			for range 12 {
				hints++
				m.Add(hint.Hint{Number: hints, Command: r.hintable(), Time: r.now, Role: choose(r, 0, 2, now)})
			}
			r.write(m.Request(0).Commands...)
		}
	}
	r.split()
}

// popsAmongWrites records entries that end at the first blocking pop without data, and their retries.
func (r *recorder) popsAmongWrites() {
	r.chapter("pops among writes")
	for range 150 {
		var commands []request.Command
		for range 2 + r.rand.IntN(4) {
			commands = append(commands, parse(choose(r, "incr n", "rpush l a b", "zadd z 1 a 2 b", "blpop l m 0", "brpop n 0", "blmove l m left right 0",
				"brpoplpush m l 0", "blmpop 0 2 m l left count 2", "bzpopmin z 0", "bzmpop 0 1 z max")))
		}
		e := r.entry(statemachine.Write, commands...)
		r.apply(e)
		r.apply(e)
	}
}

// keptResults records retries of writes whose long reply equals the value of their key, before and after that changes.
func (r *recorder) keptResults() {
	r.chapter("kept results")
	for _, size := range []int{10, 2000, 100_000} {
		set := parsef(`set k "v"*%d`, size)
		for _, line := range []string{"getdel k", "getex k px 900000", "getset k other", "set k other get"} {
			r.write(set)
			e := r.entry(statemachine.Write, parse(line), set)
			r.apply(e)
			r.apply(e)
			change := r.entry(statemachine.Write, parse("append k x"))
			change.ID.Low = e.ID.Low
			r.apply(change)
			r.apply(e)
		}
	}
}
