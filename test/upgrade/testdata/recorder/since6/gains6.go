package main

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
)

// This file has the chapters on the features of format 6.

// draw returns one of the lines. Each # becomes a number below one of the bounds, and each @ one of six keys.
func (r *recorder) draw(bounds []int, lines ...string) request.Command {
	line := choose(r, lines...)
	for strings.Contains(line, "#") {
		line = strings.Replace(line, "#", strconv.Itoa(r.rand.IntN(choose(r, bounds...))), 1)
	}
	for strings.Contains(line, "@") {
		line = strings.Replace(line, "@", fmt.Sprint("k", r.rand.IntN(6)), 1)
	}
	return parse(line)
}

// commandsOfFormat6 records the commands of Redis 8.10, and the new options of indexes.
func (r *recorder) commandsOfFormat6() {
	for _, group := range []string{"list", "set", "stream"} {
		r.chapter(group + " commands of format 6")
		for round := range 6 {
			r.sequence(newSequence(sequenceConfig{Seed: r.rand.Uint64(), Now: r.now, Commands6: true, Group: group, Keys: 4, Large: round%2 == 1}), "")
		}
	}
	r.chapter("indexes of format 6")
	for _, line := range []string{
		`ft.create a filter "@n > 1 && exists(@t)" schema n numeric t text`, "ft.create b score_field s language_field l schema t text",
		"ft.create c on json score_field $.s language_field $.l schema $.t as t text", "ft.create d filter ( schema n numeric", "ft.create d filter @absent schema n numeric",
		"ft.create d score_field", "ft.alter a schema add u tag", "ft.aliasadd alias a", "ft.aliaslist a",
	} {
		r.write(multi(nil, parse(line)), multi(nil, parse("quord.indexes")))
	}
}

// sketchChunks records the ways to copy a sketch: by chunks, as a payload, and in the parts of a backup.
func (r *recorder) sketchChunks() {
	const byChunks = "eval `local at = 0 repeat local c = redis.call(ARGV[1] .. '.scandump', KEYS[1], at) at = c[1] " +
		"if at ~= 0 then redis.call(ARGV[1] .. '.loadchunk', KEYS[2], at, c[2]) end until at == 0` 2 %s loaded-%[1]s %[1]s"
	r.begin("chunks of sketches", false)
	r.raise()
	r.do("cf.reserve cf 200000", "cms.initbydim cms 20000 4", "topk.reserve topk 5 9000 3 0.9")
	for i := range 40 {
		r.write(parsef("cf.add cf e%d", i), parsef("cms.incrby cms e%d %[1]d", i), parsef("topk.incrby topk e%d %d", i%9, i+1))
	}
	for _, kind := range []string{"cf", "cms", "topk"} {
		r.write(parsef(byChunks, kind), parsef("copy %s copied-%[1]s", kind), multi(nil, parse("memory usage "+kind)),
			parsef("eval `return redis.call('restore', KEYS[2], 0, redis.call('dump', KEYS[1]))` 2 %s restored-%[1]s", kind))
	}
	r.restoreAll("restored sketches")
}

// restoreAll begins a chapter that stores the keys of the current one from a backup. It sends some parts twice.
func (r *recorder) restoreAll(name string) {
	items := r.items()
	r.chapter(name)
	for _, item := range items {
		if k, err := item.Key(); item.Kind == parts.KeyItem && err == nil {
			c := parsef("quord.store %q 0", k.Name)
			c.Args = append(c.Args, k.Part[:1], k.Part[1:])
			r.write(repeat(choose(r, 1, 1, 2), c)...)
		}
	}
}

// longBitmaps records commands on bitmaps of up to 2³² bits, which store few pieces.
func (r *recorder) longBitmaps() {
	r.begin("long bitmaps", true)
	r.raise()
	for range 400 {
		c := r.draw([]int{9, 90_000, 1 << 29, 1 << 32}, "setbit @ # 1", "setbit @ # 1", "setbit @ # 0", "bitfield @ incrby u13 # 77 get i9 #", "setrange @ # x", "getbit @ #",
			"bitcount @", "bitcount @ # -1 bit", "bitpos @ 1 #", "bitpos @ 0", "strlen @", "append @ x", "getrange @ -9 -1", "copy @ @ replace", "rename @ @", "del @",
			"memory usage @", "pexpire @ #", "eval `local at = redis.call('bitpos', KEYS[1], 1) return at < 0 or redis.call('setbit', KEYS[1], at, 0)` 1 @")
		if !c.Spec.IsScript() {
			c = r.anyWay(c)
		}
		r.write(c)
	}
	r.do("del k0", "setbit k0 4294967295 1")
	for _, line := range []string{"get k0", "mget k0", "getex k0", "getrange k0 0 -1", "dump k0", "set k0 1 get", "getdel k0", "incr k0", "pfcount k0", "lcs k0 k0", "digest k0"} {
		r.write(multi(nil, parse(line)), scripted(parse(line)), parse("setbit k0 4294967295 1"))
	}

	r.begin("bitmaps for a backup", false)
	r.raise()
	r.do("setbit one 4294967295 1", "setbit zeros 900000 0", "setbit expires 500000000 1", "pexpire expires 90000",
		"eval `for i = 1, 300 do redis.call('setbit', 'many', i * 9999991, 1) end` 0")
	r.restoreAll("restored bitmaps")
}

// leadersKnowledge records scripts whose entries carry the settings and the receivers of their leader.
func (r *recorder) leadersKnowledge() {
	r.chapter("settings and receivers in entries")
	counted := statemachine.Receivers{statemachine.ChannelHash([]byte("ch"), false): 3, statemachine.ChannelHash([]byte("shard"), true): 300}
	for _, info := range []*command.InfoSettings{nil, {Version: "8.0.0"}, {MaxMemory: 1 << 30, Policy: "allkeys-lru"}} {
		for _, receivers := range []statemachine.Receivers{nil, counted} {
			r.amend = func(e *statemachine.Entry) { e.Info, e.Publishing.Receivers = info, receivers }
			for _, line := range []string{"info", "info memory SERVER", "info none", "publish ch m", "publish shard m", "spublish shard m", "sync", "replconf"} {
				r.write(scripted(parse(line)), multi(nil, parse("incr n"), scripted(parse(line))))
			}
		}
	}
}

// shares records batches whose Prepares the tablets have evaluated themselves. Their commits carry messages.
func (r *recorder) shares() {
	r.begin("shares", false)
	r.apply(r.entry(statemachine.SetFormat, statemachine.FormatCommands(releaseFormat)...))
	r.split()
	for serial := range uint64(150) {
		id, shares := txn.ID{Serial: serial + 1}, map[uint32][]byte{}
		for range 6 {
			c := r.draw([]int{9, 900}, "set @ #", "set @ # px 1#", "incr @", "pexpire @ #", "del @", "sadd @ # #", "spop @", "hsetex @ px 1# fields 1 f# 1", "hincrby @ f# 1")
			to := (&source{r: r}).tabletOf(txn.Key{Name: string(c.Args[1])}).id
			shares[to] = txn.AppendShared(shares[to], txn.Origin{Spans: r.oneIn(2)}, 0, c.Args[0], c.Args[1:])
		}
		commit := statemachine.Commit{Batch: id, Tablets: slices.Sorted(maps.Keys(shares))}
		for _, tablet := range commit.Tablets {
			r.at = r.tablets[tablet]
			share := txn.Share{Format: releaseFormat, MaxValue: int(r.maxValue), Time: r.now - 3, Seed: serial, MaxBytes: 1 << 20, Commands: shares[tablet]}
			commands, err := share.Decode()
			check(err)
			p, _, err := r.at.applier.EvaluateShare(r.reading(), &share, commands)
			check(err)
			p.Batch = id
			r.write(txn.Commands(txn.PrepareCommand, p.Append(nil))...)
		}
		r.at = r.tablets[0]
		e := r.entry(statemachine.Write, txn.Commands(txn.CommitCommand, commit.Append(nil))...)
		e.Publishing.Messages = []byte(choose(r, "", "messages"))
		r.apply(e)
		r.now += 100
		for _, tablet := range commit.Tablets {
			r.at = r.tablets[tablet]
			r.write(txn.Commands(txn.FinishCommand, txn.Finish{Batch: id, Committed: true}.Append(nil))...)
			r.expire()
		}
	}
}
