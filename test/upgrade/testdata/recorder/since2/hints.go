package main

import (
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

var alwaysWritable = slot.Layout{Writable: []slot.Writable{{Keyspace: slot.Keyspace{Prefix: "w:"}, Phase: slot.Open}}}

// hintable returns a random write to an always-writable key. Most can be hints.
func (r *recorder) hintable() request.Command {
	c := parse(strings.ReplaceAll(choose(r,
		"set K 5", "set K x px 900", "set K 7 keepttl", "setex K 3 8", "del K", "incr K", "decrby K 4", "pexpire K 700", "hset K f 1 g 2", "hincrby K f 3",
		"hdel K f", "sadd K a b", "srem K a", "unlink K", "rpush K x", "persist K", "set other 1",
	), "K", choose(r, "w:a", "w:b", "w:c", "w:d")))
	c.Database = choose[uint8](r, 0, 0, 0, 1)
	return c
}

// hints records merges between other writes, rejections, and the removal of stamps. A meter would hide a merge from the machine.
func (r *recorder) hints() {
	r.begin("hints", false)
	r.raise()
	r.setLayout(alwaysWritable)
	var numbers [3]uint64
	merge := func(age int64) {
		origin := r.rand.IntN(len(numbers))
		m := hint.Merge{Slots: r.at.state.Slots(), Run: hint.Run{Stream: hint.Stream{Origin: [16]byte{byte(origin + 1)}, Boot: 1, Serial: 1}}}
		if r.oneIn(5) { // the other holder sends some hints again
			numbers[origin] -= min(numbers[origin], 2)
		}
		for range r.rand.IntN(6) {
			numbers[origin]++
			m.Add(hint.Hint{Number: numbers[origin], Command: r.hintable(), Time: choose(r, r.now-age, r.now-age/2, r.now-age/3, r.now+50, 0)})
		}
		r.write(m.Request(0).Commands...)
	}
	for i := range 300 {
		r.now += r.rand.Int64N(300)
		r.write(r.anyWay(r.hintable()), choose(r, r.hintable(), r.hintable(), parse("rename w:a w:b"), scripted(parse("keys *"))))
		r.full = r.oneIn(20)
		merge(r.rand.Int64N(2000))
		r.full = false
		switch {
		case i%70 == 30:
			r.do(choose(r, "_clear", "_swap 0 1"), "_droprejected 9")
		case i == 250:
			r.split()
		case r.oneIn(10):
			r.expire()
		}
	}
	const day = 24 * 60 * 60 * 1000
	for range 3 {
		r.now += 8 * day
		r.apply(r.entry(statemachine.RemoveStamps))
		for range 5 {
			merge(30 * day)
		}
	}
	r.do("_droprejected 100000", "_merge damaged")

	r.chapter("stamps")
	r.setLayout(alwaysWritable)
	for range 100 {
		r.now += 10
		r.write(r.anyWay(r.hintable()))
	}
}
