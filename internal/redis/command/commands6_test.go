package command_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/command/memview"
)

// Programs get the results that the documentation of Redis 8.10 gives. Each line has commands, and the words of the last reply.
func TestCommandsOfRedis810(t *testing.T) {
	const data = "rpush l a b c; pexpire l 500; rpush m x; sadd p 1 2 3; sadd q 3 4; xadd s 1 f v; xadd s 2 f v; xadd t 3 f v; xadd t 4 f v; " +
		"xgroup create s g 0; xgroup create t g 0; "
	const read, readAll = "xreadgroup group g c ", "xreadgroup group g c streams s t > >; "
	for commands, want := range map[string]string{
		"lmovem l m right left":                               "c",
		"lmovem l m left left count 2 obo":                    "b a",
		"lmovem l m right right count 9 bulk; lrange m 0 -1":  "x a b c",
		"lmovem l m right right count 9 bulk; exists l":       ":0",
		"lmovem l m left left exactly 4 bulk; llen l":         ":3",
		"lmovem l l left left exactly 2 obo; lrange l 0 -1":   "b a c",
		"lmovem l l left right count 3 obo; pttl l":           ":500",
		"blmovem l m left left 0 count 2 bulk; lrange m 0 -1": "a b x",

		"sunioncard 3 p none q":           ":4",
		"sunioncard 2 p q limit 3 approx": ":3",
		"sdiffcard 2 p q limit 0":         ":2",
		"sdiffcard 2 none p":              ":0",

		"xread maxcount 3 streams s t 0 0":             "s 1-0 2-0 t 3-0",
		"xread count 1 maxcount 2 streams s t s 0 0 0": "s 1-0 t 3-0",
		"xread maxsize 1 streams none s t 0 0 0":       "s 1-0",
		"xread maxsize 42 streams s t 0 0":             "s 1-0", // the name of the stream takes 11 bytes, and an entry 31
		"xread maxsize 43 streams s t 0 0":             "s 1-0 2-0",

		read + "maxcount 3 streams s t > >; " + read + "streams s t > >":         "t 4-0",
		read + "maxsize 1 streams s t > >; " + read + "streams s t 0 0":          "s 1-0 t",
		readAll + read + "maxcount 2 streams s t 0 0":                            "s 1-0 2-0",
		readAll + read + "maxsize 1 streams s t 9 0":                             "s t 3-0",
		readAll + "xdel s 1; " + read + "maxcount 1 streams s t 0 0":             "s 1-0",
		readAll + "xadd s 5 f v; " + read + "claim 0 maxcount 2 streams s t > >": "s 1-0 :0 :1 2-0 :0 :1",
	} {
		got := lines(t, &memview.View{Time: 1_000_000}, strings.Split(data+commands, "; ")...)
		if got = strings.ReplaceAll(got, " f v", ""); got != want {
			t.Errorf("%s: %s, want %s", commands, got, want)
		}
	}
	view := &memview.View{Time: 1_000_000}
	lines(t, view, strings.Split(data+"llen l", "; ")...)
	for line, want := range map[string]string{
		"lmovem none p left left": "*-1", "lmovem l p left left": "-WRONGTYPE", "lmovem p l left left": "-WRONGTYPE", "sdiffcard 2 none l": "-WRONGTYPE",
		"lmovem l m up left": "-ERR syntax", "lmovem l m left left count 1": "-ERR syntax", "lmovem l m left left count 1 all": "-ERR syntax",
		"lmovem l m left left exactly 0 obo": "-ERR count should", "blmovem l m left left -1": "-ERR timeout is negative",
		"sdiffcard 1 p approx": "-ERR syntax", "sintercard 1 p approx": "-ERR syntax", "sunioncard 1 p approx limit": "-ERR syntax",
		"xread maxsize 0 streams s 0": "-ERR MAXSIZE must be a positive", "xread maxcount x streams s 0": "-ERR value is not",
		"xread maxcount 1 count 2 streams s 0": "-ERR MAXCOUNT must be greater",
	} {
		changes := view.Changes
		if got := run(view, words(line)); !strings.HasPrefix(got, want) || view.Changes != changes {
			t.Errorf("%s: %q after %d changes, want %s", line, got, view.Changes-changes, want)
		}
	}
}

// LMOVEM with OBO leaves two lists as that many LMOVEs do, whether they are small or large.
func TestMovingOneByOneIsLikeLMove(t *testing.T) {
	for _, ends := range []string{"left left", "left right", "right left", "right right"} {
		for _, n := range []int{2, 400} {
			view := new(memview.View)
			for i := range n + 3 {
				lines(t, view, fmt.Sprintf("rpush a %030d", i))
			}
			lines(t, view, "copy a c", "rpush b x", "rpush d x", fmt.Sprintf("lmovem a b %s exactly %d obo", ends, n))
			for range n {
				lines(t, view, "lmove c d "+ends)
			}
			if lines(t, view, "lrange a 0 -1") != lines(t, view, "lrange c 0 -1") || lines(t, view, "lrange b 0 -1") != lines(t, view, "lrange d 0 -1") {
				t.Errorf("the lists differ after %d moves with %s", n, ends)
			}
		}
	}
}

// A replica that took the later options in format 5 would diverge from those of that release.
func TestFormat5RefusesTheLimitsOfStreamReads(t *testing.T) {
	for _, line := range []string{"xread maxcount 1 streams s +", "xreadgroup group g c claim 0 maxsize 1 streams s >"} {
		args := words(line)
		got, needs := run(&memview.View{Rules: format.Commands6.Since - 1}, args), command.Resolve(args).Needs(args)
		if got != "-ERR syntax error\r\n" || needs != format.Commands6.Since {
			t.Errorf("%s answers %q, and needs format %d", line, got, needs)
		}
	}
}
