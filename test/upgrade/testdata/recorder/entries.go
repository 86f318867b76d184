package main

import (
	"encoding/binary"
	"fmt"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// retries records writes that are sent again, and more writes than a tablet remembers.
func (r *recorder) retries() {
	r.chapter("retries")
	send := func(node uint16, boot, number, low uint64, line string) {
		e := r.entry(statemachine.Write, parse(line))
		e.ID = statemachine.RequestID{Node: [16]byte{2, byte(node >> 8), byte(node)}, Boot: boot, Number: number, Low: low}
		r.apply(e)
	}
	r.do(`set middle "m"*600`, `set long "l"*5000`)
	lines := []string{"incr n", "getex middle", "getex long", "append long x", "set long x nx get"}
	for i := range uint64(300) {
		number := i/4 + uint64(r.rand.IntN(6))
		send(uint16(r.rand.IntN(2)), 1+(i+uint64(r.rand.IntN(9)))/100, number, number-min(number, uint64(2+r.rand.IntN(9))), lines[number%5])
	}
	r.do(`set middle "m"*490`)
	for i := range uint64(1030) {
		send(3, 1, i, 0, "getex middle")
	}
	send(3, 1, 2, 0, "incr n")
	send(3, 1, 900, 0, "incr n")
	for node := range uint16(260) {
		send(10+node, 1, 1, 0, "incr n")
	}
	send(10, 1, 1, 0, "incr n")
	send(200, 1, 1, 0, "incr n")
}

// populate writes keys of all types into two databases. Some are large, and some expire.
func (r *recorder) populate() {
	for i := range 40 {
		c := parsef(choose(r, "set k%d 1", "set k%d 1 px 500", "set k%d 1 px 90000", "sadd k%d 1", "hsetex k%d px 500 fields 1 f 1", "set p:%d 1"), i)
		c.Database = uint8(i % 2)
		r.write(c)
	}
	for _, group := range []string{"hash", "list", "set", "sorted-set", "stream"} {
		r.fill(group, group, 300, "")
		r.fill(group, "short "+group, 200, "")
		r.do(fmt.Sprintf(`pexpire "short %s" 500`, group))
	}
	r.do("hpexpire hash 500 fields 2 e1 e2")
}

// expiries records the entries that delete keys or set the time.
func (r *recorder) expiries() {
	r.chapter("expiry, eviction and time")
	r.populate()
	r.do("_swap 0 3")
	r.now += 1000
	r.apply(r.entry(statemachine.Expiry, parse("absent hash k0 k2 k4")))
	for r.expire() {
	}
	for i := range 6 {
		keys, err := r.findEvictable(i < 2, 4)
		check(err)
		chosen := r.at.index
		for _, c := range keys[:min(1, len(keys))] {
			written := parsef("pexpire %q 80000", c.Args[0])
			written.Database = choose[uint8](r, 1, 3)
			r.write(written)
		}
		r.apply(r.entry(statemachine.Eviction, statemachine.EvictionCommands(keys, chosen)...))
	}
	r.apply(r.entry(statemachine.CrossSlot))
	r.apply(r.entry(statemachine.Dismissal, request.NewCommand(binary.BigEndian.AppendUint64(nil, 1))))

	look := multi(nil, parse("set t 1 px 1000 nx"), parse("pttl t"), parse("time"), parse("xadd x * f v"))
	r.now -= 5000 // the time of a tablet does not go back
	r.write(look)
	late := r.entry(statemachine.Write, look)
	late.Time += 1_000_000
	r.apply(r.entry(statemachine.SetTime, parse("_settime 5000")))
	r.apply(late)
	r.do("_settime", "_settime x")
	r.now += 200_000
	r.apply(r.entry(statemachine.SetTime, parse("_settime 0"), look))
	for r.expire() {
	}
}

// splits records changes of the layout, moves of elements, and splits with writes to both halves.
func (r *recorder) splits() {
	r.chapter("layout and splits")
	setLayout := func(l slot.Layout) { r.apply(r.entry(statemachine.SetLayout, statemachine.LayoutCommands(&l)...)) }
	kept := []slot.Keyspace{{Prefix: "p:"}, {Database: 4}}
	setLayout(slot.Layout{Version: 1, Next: kept, Changing: true})
	r.write(scripted(parse("set p:1 1")))
	late := r.entry(statemachine.Write, parse("set late 1"))
	setLayout(slot.Layout{Version: 2, Kept: kept})
	setLayout(slot.Layout{Version: 1})
	r.apply(late)
	r.populate()
	r.do("_function load `#!lua name=l\nredis.register_function('f', function(k) return redis.call('incr', k[1]) end)`", `set long "l"*900`)
	r.do("mset p:a 1 p:b 2", "sunionstore p:c set", "move set 4", "copy list list db 4")

	for _, group := range []string{"hash", "list", "set", "sorted-set", "stream"} {
		r.fill(group, "stray", 900, binary80)
		r.do("rename stray renamed-" + group)
	}
	r.split()
	for i := 0; ; i++ {
		strays, err := statemachine.HasStrays(r.store, r.at.state.Slots())
		check(err)
		if !strays {
			break
		}
		r.apply(r.entry(statemachine.MoveElements))
		r.write(multi(nil, parse("hincrby renamed-hash n 1"), parse("hgetall renamed-hash"), parse("lpop renamed-list 30"), parse("rpush renamed-list x"),
			parse("spop renamed-set 30"), parse("zpopmax renamed-sorted-set 30"), parse("zrange renamed-sorted-set 0 -1"),
			parsef("xtrim renamed-stream maxlen %d", 800-i), parse("xrevrange renamed-stream + -")))
	}
	r.split()
	r.at = r.tablets[8192]
	r.split()
	r.now += 1000
	for _, id := range []uint32{0, 8192, 12288} {
		r.at = r.tablets[id]
		for i := range 8 {
			r.write(parsef("fcall f 1 n%d", i))
			r.write(parsef("mset n%d 1 p:%[1]d 1", i))
			r.write(scripted(parsef("get k%d", i)), parse("del behind"))
			r.write(multi(nil, parsef("sort p:c by nosort get k%d* limit 0 2", i), parse("sort p:c by p:* limit 0 2")))
		}
		r.write(scripted(parse("dbsize")), scripted(parse("flushall")), parse("_clear"))
		r.apply(r.entry(statemachine.Expiry, parse("k0 k1 k2 k3 k4 k5")))
		for r.expire() {
		}
	}
}

// split counts the upper half of the current tablet, writes in the meantime, and proposes the split twice.
func (r *recorder) split() {
	_, upper := r.at.state.Slots().Halves()
	r.apply(r.entry(statemachine.CountSplit, statemachine.CountSplitCommands(upper.First)...))
	view, err := r.store.Snapshot()
	check(err)
	count := r.at.state.CountUpperHalf(r.at.state.MachineFor(meter{}), view)
	_, err = count.Next(1<<30, 1<<30)
	check(err)
	check(count.Close())
	for i := range 6 {
		r.write(parsef("set during%d %d ex 100", i, r.at.index))
	}
	flush := parse("_clear")
	flush.Database = 1
	r.write(flush)
	retried := r.entry(statemachine.Write, parse("getex long"))
	r.apply(retried)
	order := count.Order()
	r.apply(r.entry(statemachine.Split, order.Commands()...))
	r.apply(r.entry(statemachine.Split, order.Commands()...))
	r.apply(retried)
}
