package main

import (
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// This file has the chapters on the features of format 4.

func (r *recorder) readToken(database uint8, key string) watchedKey {
	c := parsef("_watch %s", key)
	c.Database = database
	replies, _ := r.at.state.MachineFor(meter{}).Read(r.reading(), []request.Command{c}, nil)
	v, _, err := resp.Parse(replies[0])
	check(err)
	return watchedKey{Key: []byte(key), Database: database, Token: v.Elems[0].Text}
}

// deletions records transactions that depend on the deletions which a tablet remembers.
func (r *recorder) deletions() {
	near := "{k}" // shares the version of k
	for i := 0; record.HashOf([]byte(near))>>56 != record.HashOf([]byte("k"))>>56; i++ {
		near = fmt.Sprint("{k}", i)
	}
	const many = "eval `for i = 0, 1024 do redis.call('set', i, i) end` 0" // more than a flush lists
	exec := func(watched []watchedKey) request.Command { return multi(watched, parse("incr ran")) }

	r.begin("deletions", true)
	r.apply(r.entry(statemachine.SetFormat, statemachine.FormatCommands(3)...))
	watched := r.watch(0, "k")
	r.do("set k 1", "del k")
	r.raise()
	r.write(exec(watched))
	for _, steps := range []string{
		"set NEAR 1; del NEAR", "set k 1; del k; set NEAR 1; del NEAR", "set k 1; rename k other", "set k 1; move k 1", "set NEAR 1; _clear",
		"set k 1; _clear", "set k 1; MANY; _clear", "set k 1; del k; MANY; _clear", "set k 1; MANY; _swap 0 1", "set NEAR 1; _swap 0 1; _clearall",
	} {
		commands := strings.Split(strings.NewReplacer("NEAR", near, "MANY", many).Replace(steps), "; ")
		watched = r.watch(0, "k")
		r.do(commands...)
		r.write(exec(watched))

		r.do("_clearall")
		var entry []request.Command
		for _, line := range commands {
			entry = append(entry, parse(line))
		}
		r.write(append(entry, exec(r.watch(0, "k")))...)
		r.do("_clearall")
	}
	r.do("hset k a b", "hsetex k px 5 fields 1 f v", "hpexpire k 500 fields 1 f")
	for range 2 { // the field expires only in the second round
		watched = r.watch(0, "k")
		r.now += 300
		r.expire()
		r.write(exec(watched))
	}
	r.do("del k")
	watched = r.watch(0, "k")
	r.do("set "+near+" 1", "del "+near)
	r.split()
	r.write(exec(watched))
}

// enclosedReads records reads between the writes of a pipeline. Some are too long, and are skipped with the commands behind them.
func (r *recorder) enclosedReads() {
	r.chapter("reads among writes")
	r.populate()
	r.do(`set long "l"*2100`, `set middle "m"*2000`)
	for range 150 {
		entry := []request.Command{parse("incr n")}
		for range 1 + r.rand.IntN(4) {
			entry = append(entry, parse(choose(r, "get n", "get absent", "get middle", "get long", "hget hash e7", "hgetall hash", "lrange list 0 9", "lpos list none",
				"srandmember set 3", "srandmember k3 -900", "zrange sorted-set 0 2 withscores", "xlen stream", "pttl k2", "llen n", "exists n k0 k2")))
		}
		entry = append(entry, parse("incr n"))
		for i := 1; i < len(entry)-1; i++ {
			entry[i].Enclosed = uint8(len(entry) - i)
		}
		r.write(append(entry, parse("incr other"))...)
		r.now += 10
	}
}

// largeCreations records commands that create a large collection at once, and the other corrections of format 4.
func (r *recorder) largeCreations() {
	r.chapter("large creations")
	for _, n := range []int{100, 129, 513, 1500} {
		var single, pairs, scored strings.Builder
		for range n {
			e := r.rand.IntN(4 * n)
			fmt.Fprintf(&single, " e%d", e)
			fmt.Fprintf(&pairs, " e%d v", e)
			fmt.Fprintf(&scored, " %d e%d", e%17, e)
		}
		r.do("del h s z l p", "hset h"+pairs.String(), "sadd s"+single.String(), "zadd z"+scored.String(), "rpush l"+single.String(), "pfadd p"+single.String(),
			"sunionstore t s s", "zunionstore t 2 z s", "sort l alpha store t")
	}
	r.do("json.set j $ 1", "bf.add f a")
	r.write(scripted(parse("scan 0 count 99 type ReJSON-RL")), multi(nil, parse("scan 0 count 99 type MBbloom--")))

	r.amend = func(e *statemachine.Entry) { e.Memory = 8 }
	for _, n := range []int{2, 20} {
		r.write(parsef("_function load replace %q", fmt.Sprintf(
			"#!lua name=l\nlocal t, s = {}, 'x' for i = 1, 20 do s = s .. s end for i = 1, %d do t[i] = s .. i end redis.register_function('f', function() end)", n)))
	}
}

// indexes records the changes of definitions: in one tablet, and by batches in two. Whether a definition is valid is part of the format.
func (r *recorder) indexes() {
	r.chapter("indexes")
	for _, line := range lines("indexes.txt") {
		r.write(multi(nil, parse(line)), multi(nil, parse("quord.indexes")), multi(nil, parse("ft._list")))
	}
	r.do("_dropindexes")
	for _, line := range lines("indexes.txt") {
		r.do("_index " + line)
	}
	other := multi(nil, parse("ft.create other schema t tag"))
	other.Database = 1
	r.write(other, scripted(parse("ft.create other schema t tag")))
	adopted, err := catalog.Empty.Change("ft.create", strings.Fields("adopted schema t tag"))
	check(err)
	r.write(parsef("_adoptindexes 0 0 %q", adopted.Append(nil)), parse("_adoptindexes 0 0 damaged"))

	r.begin("indexes in two tablets", false)
	r.raise()
	r.write(parsef("_adoptindexes %d %d %q", catalog.Empty.Version, catalog.Empty.Digest, adopted.Append(nil)))
	r.split()
	for i, line := range []string{"_index ft.create i prefix 1 p: schema t text", "_index ft.aliasadd a i", "_index ft.dropindex adopted", "_dropindexes"} {
		r.batch(txn.ID{Serial: uint64(i + 1)}, []request.Command{parse(line)})
	}
}
