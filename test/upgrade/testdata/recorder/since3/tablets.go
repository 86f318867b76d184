package main

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// upperTablet is the tablet that the first split creates.
const upperTablet = slot.Count / 2

var usualHistory = backlog.Settings{ID: 7, Millis: 3_600_000, Bytes: 1 << 20, Revision: 1}

func (r *recorder) setHistory(s backlog.Settings) {
	r.apply(r.entry(statemachine.SetHistory, request.NewCommand(s.Append(nil))))
}

// histories records changes of the history's settings, and its trimming by age and by size.
func (r *recorder) histories() {
	r.chapter("history")
	for _, s := range []backlog.Settings{
		{ID: 7, Millis: 5000, Bytes: 1 << 20, Revision: 2},
		{ID: 7, Millis: 3_600_000, Bytes: 20_000, Revision: 4},
		{Revision: 3}, // of a leader with an old registry
		{ID: 8, Millis: 5000, Bytes: 20_000, Revision: 5},
		{Revision: 6},
		{ID: 9, Millis: 60_000, Bytes: 1 << 20, Revision: 7},
	} {
		r.setHistory(s)
		for i := range 30 {
			r.write(parsef(`set k%d "v"*%d px 3000`, i%7, r.rand.IntN(9000)))
			r.now += r.rand.Int64N(1500)
		}
		r.expire()
		r.now += 20_000
		r.setHistory(s)
	}
}

// attempts records a restore of the types of format 3, of which one attempt is superseded.
func (r *recorder) attempts() {
	r.begin("documents and filters for a backup", false)
	r.raise()
	for _, n := range []int{3, 500} {
		r.fill("json", fmt.Sprint("json", n), n, "")
		r.fill("bloom", fmt.Sprint("bloom", n), n, "")
	}
	r.do("bf.insert wide capacity 2000000 items a b c", "xadd s idmp p 1 * f v", "xgroup create s g 0", "xreadgroup group g c streams s >")
	items := r.items()

	r.chapter("attempts")
	r.do("_attempt", "_attempt job 1", "_attempt other 2", "_attempt job 3", "_attempt job x")
	for _, item := range items {
		k, err := item.Key()
		if item.Kind != parts.KeyItem || err != nil {
			continue
		}
		c := parsef("quord.store %q 0 %q", k.Name, k.Part)
		for _, c.Attempt = range []uint32{1, 3} {
			r.write(c)
		}
	}
	late := parse("incr n")
	late.Attempt = 2
	for i := range 260 { // more jobs than a tablet remembers
		r.write(parsef("_attempt job%d %d", i, 10+i), late)
	}
}

// keyspaces records the counts of prefixes with limits, writes to full keyspaces, and evictions from them.
func (r *recorder) keyspaces() {
	r.begin("keyspaces with limits", false)
	r.raise()
	r.populate()
	all := []slot.Keyspace{{Prefix: "p:1"}, {Prefix: "p:"}, {Database: 1}}
	order := func(o quota.Order) { r.apply(r.entry(statemachine.CountKeyspaces, request.NewCommand(o.Append(nil)))) }
	r.amend = func(e *statemachine.Entry) { e.Keyspaces = quota.Mark(all, choose[quota.Set](r, 0, 0, 1, 2, 4, 7)) }
	writes := func() {
		for range 100 {
			line := choose(r, "set K value", "set K v px 900", "del K", "rename K K", "copy K K", "move K 1", `rpush K "v"*3000`, "lmove K K left left",
				"json.set K $ [1]", "eval `redis.call('del', ARGV[1]) return redis.call('set', ARGV[2], 1)` 0 K K")
			for strings.Contains(line, "K") {
				line = strings.Replace(line, "K", fmt.Sprint(choose(r, "p:", "p:1", "k"), r.rand.IntN(4)), 1)
			}
			c := parse(line)
			c.Database = choose[uint8](r, 0, 0, 1)
			r.write(r.anyWay(c))
			r.now += 20
		}
		keys, err := r.findEvictable(false, 12)
		check(err)
		eviction := r.entry(statemachine.Eviction, statemachine.EvictionCommands(keys, r.at.index)...)
		eviction.Keyspaces = quota.Mark(all, 6)
		r.apply(eviction)
		r.expire()
	}
	order(quota.Order{Prefixes: all[:2]})
	snapshot, err := r.store.Snapshot()
	check(err)
	count := r.at.state.CountPrefixes(statemachine.NewData(slot.All), snapshot)
	_, err = count.Next(1<<30, 1<<30)
	check(err)
	check(count.Close())
	writes()
	order(quota.Order{Prefixes: all[:2], Found: count.Order().Prefixes})
	r.do("_swap 0 1")
	writes()
	r.split()
	writes()
	order(quota.Order{})
}

// moves records keys that move between two tablets while they are written and watched. One move turns, and one leaves keys stranded.
func (r *recorder) moves() {
	r.begin("moves", false)
	r.raise()
	var keys []string
	for _, group := range []string{"string", "hash", "list", "set", "sorted-set", "stream", "json", "bloom"} {
		keys = append(keys, "job:"+group, "p:"+group)
		r.fill(group, "job:"+group, 300, "")
		r.fill(group, "p:"+group, 3, "")
	}
	r.do("hpexpire job:hash 1500 fields 1 e1", "pexpire p:set 1500")
	r.split()

	var layout *slot.Layout
	adopt := func(l *slot.Layout, err error) {
		check(err)
		watched := map[string][]watchedKey{}
		names := []string{"job:list", "job:absent", "p:absent", "elsewhere"}
		owner := func(key string) *tablet {
			return r.tablets[uint32(layout.Slot(0, []byte(key))/upperTablet*upperTablet)]
		}
		for _, key := range names {
			if r.at = owner(key); !layout.HasTwoPlaces(0, []byte(key)) {
				watched[key] = r.watch(0, key)
				watched[key][0].Mark = layout.Mark(0, []byte(key))
			}
		}
		layout = l
		for _, id := range []uint32{upperTablet, 0} {
			r.at = r.tablets[id]
			r.apply(r.entry(statemachine.SetLayout, statemachine.LayoutCommands(l)...))
			r.write(scripted(parse("type job:list")), scripted(parse("keys job:*")))
			r.expire()
		}
		for _, key := range names {
			r.at = owner(key)
			r.write(multi(watched[key], parse("pexpire "+key+" 900000")))
		}
	}
	serial := uint64(0)
	batch := func(commands ...request.Command) {
		serial++
		r.batch(txn.ID{Serial: serial}, commands)
		r.now += 100
	}
	move := func(keys []string) {
		for _, key := range keys {
			batch(parse("_move "+key), parse(choose(r, "rpush job:list x", "hincrby job:hash n 1", "append p:string x", "del p:list", "copy job:list p:list")))
		}
	}
	families, err := slot.NewFamilies([]string{"job:"})
	check(err)
	kept := []slot.Keyspace{{Prefix: "p:"}}
	adopt(layout.Move(kept, families))
	move(keys[:6])
	adopt(layout.Turned(), nil)
	move(keys)
	adopt(layout.Arrived(), nil)
	adopt(layout.Move(kept, families))
	move(keys[4:])
	adopt(layout.Arrived(), nil)
	batch(parse("set p:string newer"))
	for _, key := range keys[:4] {
		batch(parsef("_rescue %s %d", key, slot.Of([]byte(key))))
	}
	r.at = r.tablets[0]
	r.split()
}
