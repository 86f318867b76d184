package main

import (
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// This file has the chapters on the behaviour of format 6 that format 7 changes.

// postponedExpiries records each way to change an expiry, by entries and by batches. Each one moves the key in the index of expiries.
func (r *recorder) postponedExpiries() {
	change := func() request.Command {
		return r.draw([]int{99, 999, 99_999}, "set @ v px 1#", "set @ v px 1#", "set @ v keepttl", "pexpire @ 1#", "pexpire @ 1# gt", "getex @ px 1#", "persist @",
			"del @", "rename @ @", "copy @ @ replace", "move @ 1", "hsetex h@ px 1# fields 1 f 1", "hpexpire h@ 1# fields 1 f", "hset h@ g #", "pexpire h@ 1#")
	}
	r.begin("postponed expiries", false)
	r.raise()
	for range 400 {
		r.write(r.anyWay(change()), r.anyWay(change()))
		r.now += choose[int64](r, 0, 30, 300)
		switch r.rand.IntN(20) {
		case 0:
			keys, err := r.findEvictable(true, 4)
			check(err)
			r.apply(r.entry(statemachine.Eviction, statemachine.EvictionCommands(keys, r.at.index)...))
		case 1:
			r.apply(r.entry(statemachine.Expiry, parse("k0 k1 k2 hk0 hk1"))) // most of them have not expired
		case 2, 3, 4, 5:
			r.expire()
		}
	}
	r.split()
	for serial := range uint64(100) {
		r.batch(txn.ID{Serial: serial + 1}, []request.Command{change(), change()})
		r.now += 100
		r.at = r.tablets[choose[uint32](r, 0, upperTablet)]
		r.expire()
	}
}

// bitOps records BITOP on sparse bitmaps, which costs their length and is refused by it.
func (r *recorder) bitOps() {
	r.chapter("BITOP of sparse bitmaps")
	for range 150 {
		r.write(r.anyWay(r.draw([]int{9, 90_000, 4_000_000}, "setbit @ # 1", "setbit @ # 1", "setbit @ # 1", "del @", "bitop and @ @ @", "bitop or @ @ @ @", "bitop xor @ @ @",
			"bitop not other @", "bitop diff @ @ @ @", "bitop diff1 @ @ @", "bitop andor @ @ @", "bitop one @ @ @ @")))
	}
	r.do("setbit a 500000000 1", "setbit b 100000000 1", "setbit c 4294967295 1", "bitop or d a b", "bitop or d a a a a a", "bitop and d b c", "bitop not d a")
}
