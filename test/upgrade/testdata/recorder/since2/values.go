package main

import (
	"cmp"
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"hash/crc64"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/ledger"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// conversions records commands on large values that were written in format 1.
func (r *recorder) conversions() {
	for _, group := range append([]string{""}, plainGroups()...) {
		r.begin(cmp.Or(group, "string")+" of format 1", true)
		r.maxValue = 256 << 10
		r.write(parsef("_function load %q", gen.Library))
		for key := range 5 {
			r.fill(cmp.Or(group, "string"), string(gen.Key("", key)), 100+r.rand.IntN(200), strings.Repeat(binary80, key%2))
		}
		if group == "" {
			r.write(parsef(`set %q "long"*20000`, gen.Key("", 1)))
		}
		r.raise()
		for range 2 {
			r.sequence(newSequence(sequenceConfig{Seed: r.rand.Uint64(), Now: r.now, MaxValue: int(r.maxValue), Valkey: true, Group: group, Keys: 5}), "")
		}
	}
}

// longStrings records commands on parts of strings that have pieces.
func (r *recorder) longStrings() {
	r.chapter("long strings")
	for range 400 {
		line := choose(r, "set k VALUE", "set k VALUE get keepttl", "append k VALUE", "setrange k # VALUE", "setrange k # x", "setbit k #0 1", "getbit k #",
			"getrange k # #", "bitcount k # #", "bitpos k 1 #", "bitfield k incrby u13 # 77", "bitop xor l k l", "bitop not k l", "strlen k", "get k",
			"pexpire k #", "copy k l replace", "rename l k", "getdel l", "dump k", "memory usage k", "incr k", "mget k l")
		line = strings.Replace(line, "VALUE", fmt.Sprintf(`"v%d"*#`, r.rand.IntN(10)), 1)
		for strings.Contains(line, "#") {
			line = strings.Replace(line, "#", strconv.Itoa(1+r.rand.IntN(choose(r, 9, 9000, 90_000))), 1)
		}
		r.write(r.anyWay(parse(line)))
		r.now += 500
	}
}

// gained records the options and corrections of format 2, and the edges at which it differs from Redis.
func (r *recorder) gained() {
	r.chapter("commands of format 2")
	for _, line := range lines("format2.txt") {
		alone, queued, called := parse(line), parse(line), parse(line)
		queued.Database, called.Database = 1, 2
		r.write(alone, multi(nil, queued), scripted(called))
	}
	for version := range uint16(18) {
		payload := binary.LittleEndian.AppendUint16([]byte("\x00\x01v"), version)
		payload = binary.LittleEndian.AppendUint64(payload, ^crc64.Update(^uint64(0), crc64.MakeTable(0x95ac9329ac4bc9b5), payload))
		r.write(parsef("restore dumped 0 %q replace", payload))
	}

	r.chapter("approximate trimming")
	for _, trim := range []string{"xtrim s maxlen ~ 0", "xtrim s minid ~ 90", "xtrim s maxlen ~ 5 limit 20", "xadd s maxlen ~ 5 * f v"} {
		for _, n := range []int{99, 100, 250} {
			r.fill("stream", "s", n, strings.Repeat("x", n%2*2000))
			r.write(parse(trim), multi(nil, parse("xlen s")))
		}
	}

	r.chapter("watch beside other changes")
	r.do("xadd x 1-0 f v", "xadd x 2-0 f v", "xgroup create x g 0")
	for _, line := range []string{
		"xreadgroup group g c count 1 streams x >", "xreadgroup group g d streams x 0", "xclaim x g d 0 1-0", "xautoclaim x g c 0 0", "xack x g 1-0",
		"xgroup setid x g 0", "xgroup createconsumer x g e", "xgroup delconsumer x g e", "xgroup create x h 0", "xgroup destroy x h", "xsetid x 9-0", "_clear",
	} {
		present, absent, c := r.watch(0, "x"), r.watch(0, "absent"), parse(line)
		if line == "_clear" {
			other := parse("set other 1")
			other.Database, c.Database = 1, 1
			r.write(other)
		}
		r.write(c)
		r.write(multi(present, parse("incr ran")), multi(absent, parse("incr ran")))
	}

	r.chapter("limits of format 2")
	for _, limit := range []uint64{10, 50, 0} {
		r.scriptLimit = limit
		r.write(lua("for i = 1, 1e9 do redis.call('set', 'n', i) if i == 20000 then return i end end"),
			lua("local s = string.rep('x', 1e6) while true do s:find('y', 1, true) end"))
	}
	r.write(lua("local t = {} for i = 1, 1e9 do t[i] = string.rep('x', 1000000 + i) end"))
	for round := range 5 {
		r.write(parsef("eval `local v = string.rep('x', 50000) for i = 1, 500 do redis.call('set', 'page:%d:' .. i, v) end` 0", round))
	}
	r.write(lua("return #redis.call('keys', 'page:*')"), lua("return #redis.call('scan', 0, 'count', 5000)[2]"), parse("_clear"))
}

// restrictedScripts records scripts that carry the rights of their user.
func (r *recorder) restrictedScripts() {
	r.chapter("restricted scripts")
	const call = "return redis.pcall(unpack(ARGV))"
	r.write(parsef("_loadscript %q", call),
		parse("_function load `#!lua name=l\nredis.register_function('f', function(_, a) return redis.pcall(unpack(a)) end)`"))
	for _, rights := range []string{
		"~* &* +@all", "~a* resetchannels +@read +set", "%R~* %W~a -@all +@string +object|encoding", "~* +@all -@dangerous -incr", "~a +get (~b +set)",
		"~* +@all -xnack", "~* +@all -delex", "~* +@all -@json", "damaged",
	} {
		caller := "user " + rights
		for _, line := range []string{"set a 1", "set b 1", "get a", "get b", "incr a", "object encoding a", "keys *", "publish c m", "sort a by b*", "copy a b"} {
			r.write(parsef("_eval %q %q 0 %s", call, caller, line), parsef("_evalsha %s %q 0 %s", script.DigestOf([]byte(call)), caller, line),
				parsef("_fcall f %q 0 %s", caller, line), multi(nil, parsef("_eval_ro `return redis.acl_check_cmd(unpack(ARGV))` %q 0 %s", caller, line)))
		}
	}
}

// items returns the content of the current tablet for a backup.
func (r *recorder) items() (all []parts.Item) {
	r.apply(r.entry(statemachine.Cut, statemachine.CutCommands(1)...))
	frozen := r.at.applier.Freeze()
	for at := (parts.Cursor{}); at.Section != parts.End; {
		page, next, err := frozen.Page(r.store, at, nil)
		check(err)
		for at = next; len(page) > 0; {
			var item parts.Item
			item, page, err = parts.Cut(page)
			check(err)
			all = append(all, item)
		}
	}
	return all
}

// restores records the parts of keys from a backup: in their order, repeated, and late.
func (r *recorder) restores() {
	r.begin("keys for a backup", false)
	r.raise()
	r.populate()
	r.do("xgroup create stream g 0", "xreadgroup group g c count 9 streams stream >", `set long "l"*2500000`)
	for _, group := range []string{"hash", "list", "set", "sorted-set", "stream"} {
		r.fill(group, "large "+group, 60, strings.Repeat("x", 25_000))
	}
	items := r.items()

	r.chapter("restore")
	store := func(k parts.Key, since int64) {
		c := parsef("quord.store %q %d", k.Name, since)
		c.Args, c.Database = append(c.Args, k.Part[:1], k.Part[1:]), k.Database
		r.write(c)
	}
	r.now += 600
	var before parts.Key
	for _, item := range items {
		k, err := item.Key()
		if item.Kind != parts.KeyItem || err != nil {
			continue
		}
		store(k, choose[int64](r, 0, startTime))
		if string(k.Name) == "large list" && string(before.Name) == "large list" {
			store(k, 0)
			store(before, 0)
			r.write(multi(nil, parse(`llen "large list"`)))
			store(k, 0)
		}
		before = k
	}
	r.do("quord.store k 0 damaged", "quord.store k x damaged")
}

func (r *recorder) setLayout(l slot.Layout) {
	l.Version = r.at.state.Layout().Number() + 1
	r.apply(r.entry(statemachine.SetLayout, statemachine.LayoutCommands(&l)...))
}

// ledgers records signed writes, their refusals, and the leaves from a backup.
func (r *recorder) ledgers() {
	l := slot.Ledger{Prefix: "l:", ID: slot.LedgerID{7}}
	layout := slot.Layout{Kept: []slot.Keyspace{l.Keyspace()}, Ledgers: []slot.Ledger{l}}
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	writer := []byte(private[ed25519.SeedSize:])
	sign := func(key, value string, previous ledger.Hash) {
		signature := ledger.Sign(private, l.ID, []byte(key), []byte(value), previous)
		r.write(parsef("quord.append %s %q %q %q %q", key, value, writer, previous[:], signature))
	}
	leaves := func() (all []parts.Leaf) {
		for _, item := range r.items() {
			if leaf, err := item.Leaf(); item.Kind == parts.LeafItem && err == nil && len(leaf.Leaf) > 0 {
				all = append(all, leaf)
			}
		}
		return all
	}
	r.begin("ledger", false)
	r.raise()
	r.setLayout(layout)
	sign("l:0", "too early", ledger.Hash{})
	r.write(parsef("quord.writer l: allow %q", writer), parsef("quord.writer l: allow %q", writer), parse("quord.writer l: allow short"))
	latest := map[string]ledger.Hash{}
	for i := range 20 {
		key, value := fmt.Sprint("l:", i%3), strings.Repeat("v", i*i)
		sign(key, value, latest[key])
		sign(key, value, latest[key])
		sign(key, "conflict", latest[key])
		all := leaves()
		leaf, err := ledger.DecodeLeaf(all[len(all)-1].Leaf)
		check(err)
		latest[key] = leaf.Hash()
		r.now += 7
	}
	r.write(parsef("quord.writer l: revoke %q", writer))
	sign("l:0", "too late", latest["l:0"])
	all := leaves()

	r.chapter("restored ledger")
	r.setLayout(layout)
	for _, i := range []int{1, 0, 0, 2} {
		r.write(parsef("quord.leaf l: %q %q", all[i].Leaf, all[i].Value))
	}
	for _, leaf := range all[:len(all)-1] {
		r.write(parsef("quord.leaf l: %q %q", leaf.Leaf, leaf.Value))
	}
	sign("l:0", "after the restore", latest["l:0"])
	for _, line := range []string{"get l:0", "set l:0 1", "del l:1", "rename l:1 other", "copy l:1 other", "expire l:2 5", "exists l:2 l:9", "flushall", "strlen l:2"} {
		r.write(multi(nil, parse(line)), scripted(parse(line)))
	}
	r.write(parse("quord.history l:0 count 3 withvalues"))
}
