package main

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/gen"
	"github.com/quorddb/quord/internal/redis/request"
)

var (
	member   = regexp.MustCompile(`^e\d+$`)
	binary80 = strings.Repeat("\xfe\x99\x00\xff", 20)
)

// generated records the sequences of package gen: on small collections, on large ones, and with long binary members.
func (r *recorder) generated(group string) {
	for _, v := range []struct {
		name           string
		rounds, length int
		suffix         string
	}{{"small", 8, 0, ""}, {"large", 4, 400, ""}, {"binary", 3, 140, binary80}} {
		r.chapter(cmp.Or(group, "string") + " " + v.name)
		r.maxValue = 64 << 10
		r.write(parsef("_function load %q", gen.Library))
		for round := range v.rounds * map[bool]int{true: 2, false: 1}[group == "" || group == "stream" || group == "sorted-set"] {
			for key := 2; key < 5 && v.length > 0; key++ {
				r.fill(cmp.Or(group, "string"), string(gen.Key("", key)), v.length+r.rand.IntN(v.length), v.suffix)
			}
			r.sequence(newSequence(sequenceConfig{
				Seed: r.rand.Uint64(), Now: r.now, MaxValue: int(r.maxValue), Valkey: true, Databases: round%4 == 3, Group: group, Keys: 5,
			}), v.suffix)
		}
	}
}

// sequence records 120 commands, a few in each entry. At times the clock jumps, so that keys expire.
func (r *recorder) sequence(s *gen.Sequence, suffix string) {
	var batch []request.Command
	var database uint8
	for left := 120; left > 0; left-- {
		args := s.Next()
		for i := range args {
			if member.Match(args[i]) {
				args[i] = append(args[i], suffix...)
			}
		}
		c := request.NewCommand(args...)
		if c.Spec != nil && c.Spec.Name == "select" && len(args) == 2 {
			if db, problem := command.ParseDatabase(args[1]); problem == "" {
				database = db
			}
		}
		c.Database = database
		batch = append(batch, r.anyWay(c))
		if left > 1 && !r.oneIn(5) {
			continue
		}
		r.write(batch...)
		batch = nil
		r.now += choose[int64](r, 0, 0, 0, 0, 0, 1, 1000, 400_000)
		if r.oneIn(8) {
			r.expire()
		}
	}
}

// options records every command with arguments that follow its syntax in the command table, so that each option occurs.
func (r *recorder) options() {
	for _, length := range []int{6, 300} {
		r.chapter(fmt.Sprintf("options on %d elements", length))
		r.maxValue = 64 << 10
		for _, s := range specs() {
			if s.Eval == nil && s.Inside == nil || s.Group == "scripting" {
				continue
			}
			group := cmp.Or(map[string]string{"bitmap": "string", "module": "string", "generic": "sort", "search": "hash"}[s.Group], s.Group)
			if group != "connection" && group != "server" && group != "pubsub" {
				r.fill(group, "a", length, "")
				r.fill(group, "b", 4, "")
			}
			if group == "stream" {
				r.do("xgroup create a g 0", "xreadgroup group g c count 4 streams a >")
			}
			var batch []request.Command
			for i := range 4 + 2*countArguments(s.Arguments) {
				args := words(strings.ReplaceAll(s.FullName(), "|", " "))
				batch = append(batch, r.anyWay(request.NewCommand(r.arguments(args, s.Arguments)...)))
				if i%4 == 3 {
					r.write(batch...)
					batch = nil
					r.now += choose[int64](r, 0, 1, 1000)
				}
			}
			if len(batch) > 0 {
				r.write(batch...)
			}
		}
	}
}

func countArguments(all []argument) (n int) {
	for _, a := range all {
		n += 1 + countArguments(a.Arguments)
	}
	return n
}

// arguments appends random arguments. One that may repeat occurs twice, and the counts of such arguments are 2.
func (r *recorder) arguments(args [][]byte, all []argument) [][]byte {
	for _, a := range all {
		if a.Optional && r.oneIn(2) {
			continue
		}
		for i := 0; i == 0 || i == 1 && a.Multiple; i++ {
			if a.Token != "" && (i == 0 || a.RepeatToken) {
				args = append(args, []byte(a.Token))
			}
			switch a.Type {
			case "pure-token":
			case "oneof":
				args = r.arguments(args, []argument{choose(r, a.Arguments...)})
			case "block":
				args = r.arguments(args, a.Arguments)
			default:
				args = append(args, []byte(r.value(a)))
			}
		}
	}
	return args
}

func (r *recorder) value(a argument) string {
	name := strings.ToLower(a.Name)
	switch {
	case a.Type == "key":
		return choose(r, "a", "a", "a", "b", "c")
	case strings.HasPrefix(name, "num"):
		return "2"
	case name == "cursor":
		return "0"
	case a.Type == "unix-time" && strings.Contains(name, "milli"):
		return strconv.FormatInt(r.now+choose[int64](r, -1, 0, 1, 2000, 90_000), 10)
	case a.Type == "unix-time":
		return strconv.FormatInt(r.now/1000+choose[int64](r, 0, 1, 90), 10)
	case name == "longitude":
		return choose(r, "13.5", "15.25")
	case name == "latitude":
		return choose(r, "38.5", "40")
	case a.Type == "integer":
		return choose(r, "0", "1", "1", "2", "3", "5", "100", "-1", "-3")
	case a.Type == "double":
		return choose(r, "0", "0.1", "1.75", "3", "20", "150", "-2.5")
	case a.Type == "pattern":
		return choose(r, "*", "e?", "e[1-3]*", "#")
	case strings.HasPrefix(name, "group"):
		return "g"
	case strings.HasPrefix(name, "consumer"):
		return choose(r, "c", "d")
	case name == "encoding":
		return choose(r, "u8", "i5")
	case name == "min":
		return choose(r, "-", "[e1", "(e2", "1")
	case name == "max":
		return choose(r, "+", "[e3", "(e5", "9")
	case strings.Contains(name, "id") || name == "start" || name == "end" || name == "stop" || name == "threshold":
		return choose(r, "0", "1", "2", "3-0", "5", "9000", "-", "+", ">")
	}
	return "e" + strconv.Itoa(r.rand.IntN(8))
}

// churn lets collections grow and shrink, with random commands, so that their trees split and merge.
func (r *recorder) churn() {
	add := func(call string) string {
		return fmt.Sprintf("eval %q 0 # #", "for i = 1, ARGV[1] do local e = 'e' .. math.random(3000) .. string.rep('\\254', i % 9 == 0 and 70 or 0) redis.call("+call+") end")
	}
	for _, kind := range []struct {
		name  string
		lines []string
	}{
		{"sorted-set", []string{
			add("'zadd', 'k', math.random(900) / 10, e"), add("'zincrby', 'k', 0.1, e"), add("'zadd', 'k', 0, e"), add("'zrem', 'k', e"),
			"zpopmin k #", "zpopmax k #", "zpopmax k", "zremrangebyrank k # #", "zremrangebyscore k # #", "zrandmember k #", "zrandmember k -#",
			"zrange k # # withscores", "zrank k e#", "zscan k 0 count #", "zrangestore l k # #", "zunionstore k 2 k l", "zdiffstore m 2 k l",
			"zinterstore m 2 l k", "zrange k [e# [e# bylex", "zrange k +inf # byscore rev limit # #",
		}},
		{"set", []string{
			add("'sadd', 'k', e"), add("'sadd', 'k', math.random(900)"), add("'sadd', 'l', math.random(900)"), add("'srem', 'k', e"),
			"spop k", "spop k #", "spop l #", "srandmember k", "srandmember k #", "srandmember l -#", "sscan k 0 count #", "smove k l #",
			"sinterstore m k l", "sdiffstore m k l", "sunionstore m k l", "sintercard 2 k l", "sort l limit # # store m",
		}},
		{"hash", []string{
			add("'hset', 'k', e, i"), add("'hsetex', 'k', 'px', i * 9, 'fields', 1, e, i"), add("'hpexpire', 'k', i, 'fields', 1, e"), add("'hdel', 'k', e"),
			add("'hpersist', 'k', 'fields', 1, e"), "hrandfield k", "hrandfield k # withvalues", "hrandfield k -#", "hscan k 0 count #", "hlen k", "hgetall k",
		}},
		{"list", []string{
			add("'lpush', 'k', e"), add("'rpush', 'k', e"), add("'lset', 'k', i, e"), add("'lmove', 'k', 'k', 'left', 'right'"), "lpop k #", "rpop k #",
			"ltrim k 9 -#", "lrem k 0 e#", "lrem k -1 e#", "linsert k before e# x", "linsert k after e# x", "lrange k # #", "lindex k -#", "lpos k e# rank -1",
		}},
		{"stream", []string{
			add("'xadd', 'k', '*', e, i"), add("'xadd', 'k', 'maxlen', '~', 900, '*', e, i"), "xgroup create k g 0", "xreadgroup group g c count # streams k >",
			"xreadgroup group g d count # streams k 0", "xautoclaim k g d # 0 count #", "xpending k g", "xpending k g idle # - + #", "xtrim k maxlen 3#",
			"xinfo stream k full count #", "xinfo groups k", "xrevrange k + - count #", "xgroup delconsumer k g d",
			"eval `for _, p in ipairs(redis.call('xpending', 'k', 'g', '-', '+', ARGV[1])) do redis.call('xack', 'k', 'g', p[1]) end` 0 #",
			"eval `for i, e in ipairs(redis.call('xrange', 'k', '-', '+', 'count', ARGV[1])) do if i % 3 == 0 then redis.call('xdel', 'k', e[1]) end end` 0 #",
		}},
	} {
		r.chapter(kind.name + " churn")
		lines := append(kind.lines, kind.lines[0], kind.lines[0], "copy k copied replace", "memory usage k", "object encoding k",
			"eval `local d = redis.call('dump', 'k') return d and redis.call('restore', 'restored', 0, d, 'replace')` 0")
		for range 80 {
			var batch []request.Command
			for range 4 {
				line := choose(r, lines...)
				for strings.Contains(line, "#") {
					line = strings.Replace(line, "#", strconv.Itoa(1+r.rand.IntN(choose(r, 5, 99, 400))), 1)
				}
				c := parse(line)
				if !c.Spec.IsScript() {
					c = r.anyWay(c)
				}
				batch = append(batch, c)
			}
			r.write(batch...)
			r.now += 100
			if r.oneIn(4) {
				r.expire()
			}
		}
	}
}

// arities calls every command with few and many arguments from a script, also those that a script may not call.
func (r *recorder) arities() {
	r.chapter("arities")
	for _, s := range specs() {
		name := strings.ReplaceAll(s.FullName(), "|", " ")
		batch := []request.Command{
			parsef("eval `return redis.acl_check_cmd(unpack(ARGV))` 0 %s", name),
			multi(nil, parsef("eval_ro `return redis.pcall(unpack(ARGV))` 0 %s%s", name, strings.Repeat(" 1", max(0, max(s.Arity, -s.Arity)-len(words(name)))))),
		}
		for n := range 7 {
			batch = append(batch, scripted(parse(name+strings.Repeat(" 1", n))))
		}
		r.write(batch...)
		r.full = true
		r.write(batch[2:]...)
		r.full = false
	}
}
