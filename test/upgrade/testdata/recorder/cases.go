package main

import (
	"embed"
	"fmt"
	"strings"

	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
)

//go:embed cases
var cases embed.FS

// lines returns the lines of a file in cases/, without comments.
func lines(name string) (all []string) {
	b, err := cases.ReadFile("cases/" + name)
	check(err)
	for line := range strings.Lines(string(b)) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			all = append(all, line)
		}
	}
	return all
}

// cases records each line of some files three times, in three databases: alone, in a transaction, and in a script.
func (r *recorder) cases() {
	for _, name := range []string{"later", "wrong", "rare"} {
		r.chapter(name + " commands")
		for _, line := range lines(name + ".txt") {
			alone, queued, called := parse(line), parse(line), parse(line)
			queued.Database, called.Database = 1, 2
			r.write(alone, multi(nil, queued), scripted(called), parse("eval `return redis.acl_check_cmd(unpack(ARGV))` 0 "+line))
		}
	}
}

func (r *recorder) scripts() {
	r.chapter("lua")
	for _, line := range lines("lua.txt") {
		resp3 := lua(line)
		resp3.RESP3 = true
		r.write(lua(line), resp3)
	}

	r.chapter("stored scripts")
	digest := script.DigestOf([]byte("return 7"))
	r.write(parsef("evalsha %s 0", digest), parse("set behind 1"))
	r.do("_loadscript `return 7`", "_loadscript `return 8` once", "_loadscript `return (`", "evalsha short 0")
	r.write(parsef("evalsha %s 0", digest), multi(nil, parsef("evalsha_ro %s 0", digest)))
	for i := range 14 { // more than a tablet keeps
		var batch []request.Command
		for j := range 90 {
			batch = append(batch, parsef(choose(r, "eval `return %d` 0", "eval `return %d` 0", "_loadscript `return %d`"), i*90+j))
		}
		r.write(batch...)
	}
	r.do("_flushscripts")
	r.write(parsef("evalsha %s 0", digest))

	r.chapter("functions")
	for _, line := range lines("functions.txt") {
		c := parse(line)
		if c.Spec.Eval == nil || !c.Spec.IsWrite() {
			c = multi(nil, c)
		}
		r.write(c)
	}
	payload := rdb.AppendLibraries(nil, [][]byte{[]byte("#!lua name=restored\nredis.register_function('r', function() return 1 end)")})
	for _, policy := range []string{"", "append", "replace", "flush", "other"} {
		r.write(parsef("_function restore %q %s", payload, policy), multi(nil, parsef("function restore %q %s", payload, policy)), multi(nil, parse("function list")))
	}
	r.write(parsef("_setlibraries 1 %q", payload), parsef("_setlibraries 1000 %q", payload), parse("_setlibraries 2000 x"), parse("fcall r 0"))
}

// watch returns a key with its present version, as WATCH finds it.
func (r *recorder) watch(database uint8, key string) []watchedKey {
	if r.token != nil {
		return []watchedKey{r.token(database, key)}
	}
	c := parsef("_versions %s", key)
	c.Database = database
	replies, _ := r.at.state.MachineFor(meter{}).Read(r.reading(), []request.Command{c}, nil)
	w := watchedKey{Key: []byte(key), Database: database}
	_, err := fmt.Sscanf(string(replies[0]), "*1\r\n:%d\r\n", &w.Version)
	check(err)
	return []watchedKey{w}
}

func (r *recorder) transactions() {
	r.chapter("watch")
	both := func(line string) []request.Command {
		other := parse(line)
		other.Database = 1
		return []request.Command{parse(line), other}
	}
	for _, before := range []string{"del k", "set k 1", "set k 1 px 50", "sadd k 1", "hsetex k px 50 fields 1 f 1"} {
		for _, between := range []string{
			"get k", "set k 1", "del k", "del other", "sadd k 1", "srem k 2", "persist k", "pexpire k 9000", "rename k other", "rename other k",
			"move k 1", "_swap 0 1", "_swap 2 3", "swapdb 0 0", "_clear", "_clearall", "flushdb", "flushall async", "wait", "expire",
		} {
			r.write(append(both("del k"), append(both("set other 1"), both(before)...)...)...) // both keys get the same version
			watched := r.watch(0, "k")
			switch between {
			case "wait":
				r.now += 100
			case "expire":
				r.now += 100
				r.expire()
			default:
				r.write(multi(nil, parse(between)))
			}
			r.write(multi(watched, parse("incr ran"), parse("type k")))
		}
	}
	r.do("_swap 0 5", "_swap 0 16", "_swap x 0", "_exec damaged", "_exec \"\\x01\\x00\\x10\" k")
	r.write(multi(nil, multi(nil, parse("get k"))), multi(nil, parse("get"), parse("mset a 1 b"), parse("incr ran"), parse("lpush ran 1"), parse("blpop none 0")))
}
