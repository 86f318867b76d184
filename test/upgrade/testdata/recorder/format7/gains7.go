package main

import (
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// This file has the chapters on the features of format 7. Those on expiries and BITOP are in since6.

// newHeaders records filters that take the header of a grown copy, of themselves, and of a smaller one.
func (r *recorder) newHeaders() {
	const takeHeader = "eval `return redis.pcall(ARGV[1] .. '.loadchunk', KEYS[2], -1, redis.call(ARGV[1] .. '.scandump', KEYS[1], 0)[2])` 2 %s %s %s"
	r.begin("new headers", false)
	r.raise()
	r.do("bf.reserve bf 0.01 20", "cf.reserve cf 20 expansion 2")
	for _, kind := range []string{"bf", "cf"} {
		r.write(parsef("copy %s old-%[1]s", kind), parsef("copy %s small-%[1]s", kind))
		for i := range 100 {
			r.write(parsef("%s.add %[1]s e%d", kind, i))
		}
		for _, keys := range [][2]string{{kind, "old-" + kind}, {kind, kind}, {"small-" + kind, kind}, {kind, "absent"}} {
			r.write(parsef(takeHeader, keys[0], keys[1], kind), multi(nil, parsef("%s.info %s", kind, keys[1])))
		}
	}
}

// tails records batches in which the last changes of a tablet travel with the Commit and the Finish.
func (r *recorder) tails() {
	r.begin("tails", false)
	r.raise()
	r.split()
	for serial := range uint64(100) {
		id, from, first := txn.ID{Serial: serial + 1}, &source{r: r, checks: map[txn.Key]txn.Check{}}, r.tablets[0].state
		draft := r.newDraft(from, statemachine.DraftConfig{Store: r.store, Slots: first.Slots(), Layout: first.Layout(), MaxValue: int(r.maxValue)})
		for range 6 {
			c := r.draw([]int{9, 900}, "set @ #", "set @ # px 1#", "del @", "sadd s@ # #", "rename @ @")
			draft.Evaluate(&c, statemachine.Circumstances{Time: r.now, Seed: serial, Writer: id.Serial})
		}
		all, err := draft.Changes()
		check(err)
		commit := statemachine.Commit{Batch: id, Tablets: []uint32{0, upperTablet}, Carrier: choose[uint32](r, 0, upperTablet)}
		for _, tablet := range commit.Tablets {
			r.at = r.tablets[tablet]
			p, changes := from.prepare(id, r.withHistory(all, draft))
			if p.Changes = changes; tablet == commit.Carrier {
				p.Changes, commit.Tail = changes[:len(changes)/2], changes[len(changes)/2:]
			}
			r.write(txn.Commands(txn.PrepareCommand, p.Append(nil))...)
		}
		r.at = r.tablets[0]
		r.write(txn.Commands(txn.CommitCommand, commit.Append(nil))...)
		for _, tablet := range commit.Tablets {
			finish := txn.Finish{Batch: id, Committed: true}
			if r.at = r.tablets[tablet]; tablet == commit.Carrier {
				finish.Tail = commit.Tail
			}
			r.write(txn.Commands(txn.FinishCommand, finish.Append(nil))...)
			r.expire()
		}
		r.now += 100
	}
}

// clocksOfScripts records TIME, which is equal for all scripts and transactions of an entry.
func (r *recorder) clocksOfScripts() {
	r.chapter("TIME")
	stamp := []request.Command{lua("local t = redis.call('time') redis.call('rpush', 'times', t[1] .. '.' .. t[2]) return t"), multi(nil, parse("time"), parse("incr n"))}
	for range 20 {
		r.write(stamp[0], stamp[1], stamp[0])
		r.now += choose[int64](r, 0, 1, 1000)
	}
}
