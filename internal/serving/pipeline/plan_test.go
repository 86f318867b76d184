package pipeline

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/script"
)

// Scripts for parse.
const (
	incrKey  = "return~redis.call('INCR',KEYS[1])"
	getKey   = "return~redis.call('GET',KEYS[1])"
	incrLast = "return~redis.call('INCR',ARGV[#ARGV])"
)

func digest(text string) script.Digest {
	return script.DigestOf([]byte(strings.ReplaceAll(text, "~", " ")))
}

// Tablets work in parallel, and each one in the order of its commands.
func TestWaves(t *testing.T) {
	c := newCluster(2)
	a, b := c.key("a", 0), c.key("b", 1)
	got := c.run("SET "+a+" 1", "GET "+b, "INCR "+a, "MGET "+b+" "+a, "DEL "+a+" "+b, "RENAME "+a+" "+b)
	want(t, "replies", got, "+OK", "_", ":2", "*2 _ $1 2", ":1", "-"+CrossSlot)
	want(t, "requests", c.sent, "0: set incr, 1: get mget", "0: mget, 1: del", "0: del")
}

// A script without declared keys may use any key, so no other command runs beside it.
func TestScriptWithoutKeysRunsAlone(t *testing.T) {
	c := newCluster(2)
	a, b := c.key("a", 0), c.key("b", 1)
	got := c.run("INCR "+b, "EVAL "+incrLast+" 0 "+a+" "+b, "INCR "+b)
	want(t, "replies", got, ":1", ":2", ":3")
	want(t, "requests", c.sent, "1: incr", "0: eval", "1: eval", "1: incr")

	got = c.run("EVAL redis.call('GET',ARGV[1])~redis.call('GET',ARGV[2]) 0 " + a + " " + b)
	if !strings.HasPrefix(got[0], "-CROSSSLOT the script needs the key") {
		t.Errorf("a script with keys of two tablets answers %q", got)
	}
}

// A tablet that lacks a script gets it from the script's home.
func TestSupply(t *testing.T) {
	for _, test := range []struct {
		text, name, reply string
		steps             []string
	}{
		{incrKey, "EVALSHA", ":1", []string{"T: evalsha", "H: _script", "T: eval"}},
		{getKey, "EVALSHA_RO", "_", []string{"T: evalsha_ro", "H: _script", "T: _loadscript", "T: eval_ro"}},
	} {
		c := newCluster(2)
		d := digest(test.text)
		home, _ := c.slots.Index(Home(c.slots, d))
		line := fmt.Sprintf("%s %s 1 %s", test.name, d, c.key("k", 1-home))
		if got := c.run(line); !strings.HasPrefix(got[0], "-NOSCRIPT") {
			t.Errorf("an unknown script answers %q", got)
		}
		c.scripts[Home(c.slots, d)] = map[script.Digest][]byte{d: parse("ECHO " + test.text).Args[1]}
		want(t, "replies", c.run(line), test.reply)
		names := strings.NewReplacer("T", fmt.Sprint(1-home), "H", fmt.Sprint(home))
		want(t, "requests", c.sent, strings.Split(names.Replace(strings.Join(test.steps, "|")), "|")...)
		c.run(line)
		want(t, "requests of the second call", c.sent, names.Replace(test.steps[0]))
	}
}

// A text that EVAL sends to its home or to another tablet must not count as loaded, or it could push out those of SCRIPT LOAD.
func TestTextsOfEvalAreNotLoaded(t *testing.T) {
	c := newCluster(2)
	c.rules.LoadedScripts = true
	var uses []string
	c.after = func(cmd request.Command) {
		if cmd.Spec == specLoad {
			uses = append(uses, string(cmd.Args[len(cmd.Args)-1]))
		}
	}
	home, _ := c.slots.Index(Home(c.slots, digest(getKey)))
	k := c.key("k", 1-home)
	c.run("EVAL_RO "+getKey+" 1 "+k, "EVAL_RO "+getKey+" 1 "+k)
	c.run(fmt.Sprintf("EVALSHA_RO %s 1 %s", digest(getKey), k))
	want(t, "uses", uses, "once", "again", "again")
}

// The effects of a script are executed once, and the client does not see them.
func TestEffects(t *testing.T) {
	c := newCluster(2)
	want(t, "replies", c.run("EVAL redis.call('PUBLISH','c','m')~return~7 1 k"), ":7")
	want(t, "effects", c.effects, "[PUBLISH c m]")
}

// Splits, partial replies, lost scripts and a shortage of memory change no reply: each equals that of a single tablet.
func TestSplitsChangeNoReply(t *testing.T) {
	for seed := range uint64(150) {
		r := rand.New(rand.NewPCG(seed, 0))
		whole, c := newCluster(1), newCluster(1<<r.IntN(5))
		c.chance, c.rules.Enclose, c.rules.Edges = r, seed%2 == 0, seed%4 == 0
		splits := c.splitAndLoseScripts(r)
		key := func() string { return fmt.Sprint("k", r.IntN(12)) }
		for range 4 {
			lines := make([]string, 1+r.IntN(30))
			for i := range lines {
				lines[i] = []string{
					"INCR " + key(), "GET " + key(), "MGET " + key() + " " + key() + " " + key() + " " + key(),
					fmt.Sprintf("MSET %s 1 %s 2 %s 3", key(), key(), key()), "DEL " + key() + " " + key(),
					"EVAL " + incrKey + " 1 " + key(), "EVAL_RO " + getKey + " 1 " + key(), "EVAL " + incrLast + " 0 x " + key(),
				}[r.IntN(8)]
			}
			*splits = 0
			if got, wanted := c.run(lines...), whole.run(lines...); !slices.Equal(got, wanted) {
				t.Fatalf("seed %d: %q\nanswer %q\nwant   %q\nsent %q", seed, lines, got, wanted, c.sent)
			}
		}
	}
}

// A command on several tablets is uncertain if it has changed some of them. It is not if all parts stand, even if one of
// them has too few replicas.
func TestErrorsOfParts(t *testing.T) {
	const short = "-NOQUORUM 2 of 3 replicas have the write; it stands\r\n"
	for _, c := range []struct{ first, second, want string }{
		{":1\r\n", short, short},
		{short, ":1\r\n", short},
		{short, "-ERR x\r\n", "-UNCERTAIN the keys lie in 2 tablets, of which 1 have been written; the first of the others answered: ERR x\r\n"},
	} {
		d := divided{cmd: parse("DEL a b")}
		for _, reply := range []string{c.first, c.second} {
			d.parts = append(d.parts, part{place: place{run: &Run{answers: [][]byte{[]byte(reply)}}}})
		}
		if got := "-" + d.problem() + "\r\n"; got != c.want {
			t.Errorf("%q and %q: %q, want %q", c.first, c.second, got, c.want)
		}
	}
}

// If a node returns the wrong number of replies, the run fails, and no client gets the reply to another command.
func TestRepliesThatDoNotFit(t *testing.T) {
	for _, n := range []int{0, 3} {
		c := newCluster(1)
		p := c.plan
		p.Begin(c.slots, &c.conn)
		incr := parse("INCR a")
		first, _ := p.Add(&incr, 0, Options{})
		p.Add(&incr, 0, Options{})
		r := p.Next()[0]
		r.Request().Replies = slices.Repeat([][]byte{[]byte(":1\r\n")}, n)
		p.Ended(r)
		if got := p.AppendReply(nil, first); !strings.HasPrefix(string(got), "-UNCERTAIN") {
			t.Errorf("%d replies to 2 commands: the first answers %q", n, got)
		}
	}
}
