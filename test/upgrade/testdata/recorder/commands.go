package main

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/redis/request"
)

// words splits a line at spaces. A word may be a quoted string of Go, and "ab"*3 stands for ababab.
func words(line string) (args [][]byte) {
	for line = strings.TrimSpace(line); line != ""; line = strings.TrimSpace(line) {
		if line[0] != '"' && line[0] != '`' {
			var word string
			word, line, _ = strings.Cut(line, " ")
			args = append(args, []byte(word))
			continue
		}
		quoted, err := strconv.QuotedPrefix(line)
		if err != nil {
			check(fmt.Errorf("%s: %w", line, err))
		}
		word, err := strconv.Unquote(quoted)
		check(err)
		var rest string
		rest, line, _ = strings.Cut(line[len(quoted):], " ")
		times := 1
		if rest != "" {
			times, err = strconv.Atoi(strings.TrimPrefix(rest, "*"))
			check(err)
		}
		args = append(args, bytes.Repeat([]byte(word), times))
	}
	return args
}

func parse(line string) request.Command { return request.NewCommand(words(line)...) }

func parsef(format string, a ...any) request.Command { return parse(fmt.Sprintf(format, a...)) }

func repeat(n int, c request.Command) (all []request.Command) {
	for range n {
		all = append(all, c)
	}
	return all
}

// multi returns the transaction with these commands.
func multi(watched []watchedKey, commands ...request.Command) request.Command {
	t := transaction{Watched: watched}
	for _, c := range commands {
		t.Commands = append(t.Commands, queuedCommand{Args: c.Args, Database: c.Database})
	}
	exec := request.NewCommand(t.Encode(true)...)
	exec.Database, exec.RESP3 = commands[0].Database, commands[0].RESP3
	return exec
}

// scripted returns a script that calls c.
func scripted(c request.Command) request.Command {
	text := "return redis.pcall(unpack(ARGV))"
	if c.RESP3 {
		text = "redis.setresp(3) return redis.call(unpack(ARGV))"
	}
	eval := request.NewCommand(append([][]byte{[]byte("eval"), []byte(text), []byte("0")}, c.Args...)...)
	eval.Database, eval.RESP3 = c.Database, c.RESP3
	return eval
}

func lua(text string) request.Command {
	return request.NewCommand([]byte("eval"), []byte(text), []byte("0"))
}

// anyWay returns c in one of the forms in which it enters a log. A read does so only in a transaction or a script.
func (r *recorder) anyWay(c request.Command) request.Command {
	c.RESP3 = r.oneIn(3)
	switch {
	case r.oneIn(6):
		return scripted(c)
	case r.oneIn(10) || c.Spec == nil || !c.Spec.IsWrite() || c.Spec.Eval == nil:
		return multi(nil, c)
	}
	return c
}

// fill gives a key n elements. A member is e, its number and the suffix.
func (r *recorder) fill(group, key string, n int, suffix string) {
	call := map[string]string{
		"hash": "'hset', k, e, i", "list": "'rpush', k, e", "set": "'sadd', k, e", "sorted-set": "'zadd', k, i * 7 % 101 / 4, e",
		"stream": "'xadd', k, (i + 1) .. '-0', e, i", "geo": "'geoadd', k, 13 + i % 37 / 9, 38 + i % 23 / 7, e",
		"hyperloglog": "'pfadd', k, e", "sort": "'rpush', k, i * 7 % 101", "string": "'append', k, e",
		"bf": "'bf.add', k, e", "bloom": "'bf.add', k, e", "json": "'json.merge', k, '$', cjson.encode{['e' .. i] = {i, 'text', {a = true}}}",
		"cf": "'cf.add', k, e", "sketches": "'cf.add', k, e", "cms": "'cms.incrby', k, e, i", "topk": "'topk.add', k, e",
	}[group]
	create := map[string]string{"cms": "redis.call('cms.initbydim', k, 200, 4) ", "topk": "redis.call('topk.reserve', k, 5) "}[group]
	text := "local k = KEYS[1] redis.call('del', k) " + create + "for i = 0, ARGV[1] - 1 do local e = 'e' .. i .. ARGV[2] redis.call(" + call + ") end"
	reply := r.write(parsef("eval %q 1 %q %d %q", text, key, n, suffix))[0]
	if reply[0] == '-' {
		check(fmt.Errorf("fill %s %q: %s", group, key, reply))
	}
}
