package pipeline

import (
	"fmt"
	"strings"
	"testing"
)

// independent returns a cluster of four tablets that all know two scripts. In commands, CONFINED and OTHER stand for their calls.
func independent() (*cluster, func(string) []string) {
	c, run := coordinated(4)
	for range 3 {
		for i := range 4 {
			run(fmt.Sprintf("EVAL %s 1 @%d; EVAL %s 1 @%[2]d @%[2]d", incrKey, i, incrBoth))
		}
	}
	run("DEL @0 @1 @2 @3")
	c.rules.Independent = true
	names := strings.NewReplacer("CONFINED", "EVAL "+incrKey, "OTHER", "EVAL "+incrBoth, "SHA1", "EVALSHA "+digest(incrKey).String())
	return c, func(commands string) []string { return run(names.Replace(commands)) }
}

func TestIndependentCalls(t *testing.T) {
	const four = "CONFINED 1 @0; CONFINED 1 @1; CONFINED 1 @2; CONFINED 1 @3"
	for _, test := range []struct{ name, commands, sent string }{
		{"side by side", four + "; CONFINED 1 @0", "0: evalsha evalsha, 1: evalsha, 2: evalsha, 3: evalsha"},
		{"they wait and are awaited", "SET @0 1; CONFINED 1 @1; CONFINED 1 @2; SET @3 1", "0: set | 1: evalsha, 2: evalsha | 3: set"},
		{"a command between", "CONFINED 1 @0; GET @0; CONFINED 1 @1", "0: evalsha | 0: get | 1: evalsha"},
		{"a script with an undeclared key", "OTHER 1 @0 @0; OTHER 1 @1 @1", "0: evalsha | 1: evalsha"},
		{"two scripts", "OTHER 1 @0 @0; CONFINED 1 @1", "0: evalsha | 1: evalsha"},
		{"keys of two slots", "CONFINED 2 @0 SECOND; CONFINED 1 @1", "0: evalsha | 1: evalsha"},
		{"keys of one slot", "CONFINED 2 @0 {@0}x; CONFINED 1 @1", "0: evalsha, 1: evalsha"},
	} {
		c, run := independent()
		run(strings.ReplaceAll(test.commands, "SECOND", c.key("second", 0)))
		want(t, test.name, c.sent, strings.Split(test.sent, " | ")...)
	}
	c, run := independent()
	c.rules.Ordered = true
	run("SET @0 1; SET @1 1; " + four)
	want(t, "only the scripts of an ordered pipeline", c.sent, "0: set", "1: set evalsha", "0: evalsha, 2: evalsha, 3: evalsha")
	c, run = independent()
	c.rules.Independent = false
	run(four)
	want(t, "the default", c.sent, "C: evalsha evalsha evalsha evalsha")
}

// Unordered pipelines need no coordinator for their order, but a script that may use any key keeps its place.
func TestUnorderedPipelines(t *testing.T) {
	for _, test := range []struct{ name, commands, sent string }{
		{"mixed writes", "DEL @0; SADD @1 a; ZADD @2 1 a; DEL @3; RPUSH @0 a", "0: del rpush, 1: sadd, 2: zadd, 3: del"},
		{"a confined script", "DEL @0; CONFINED 1 @1; DEL @2", "0: del, 1: evalsha, 2: del"},
		{"a script with an undeclared key", "CONFINED 1 @0; OTHER 1 @1 @1; DEL @2", "0: evalsha | 1: evalsha | 2: del"},
		{"a write on two tablets", "DEL @0; MSET @0 1 @1 1; DEL @1", "0: del | C: mset | 1: del"},
	} {
		c, run := independent()
		c.rules.Independent, c.rules.Unordered = false, true
		run(test.commands)
		want(t, test.name, c.sent, strings.Split(test.sent, " | ")...)
	}
}

// A node that has never seen the text of a script asks for it once, and the calls keep their order until it has come.
func TestIndependentCallsBySHA1(t *testing.T) {
	const calls = "SHA1 1 @0; SHA1 1 @1; SHA1 1 @2"
	c, run := independent()
	want(t, "replies", run(calls), ":1", ":1", ":1")
	want(t, "requests", c.sent, "0: evalsha", "1: evalsha", "2: evalsha")
	if len(c.started) != 1 {
		t.Fatalf("%d questions for the text", len(c.started))
	}
	q := c.started[0]
	q.Deadline = c.now + timeout
	c.serve(q)
	q.Owner.Ended(q)
	want(t, "replies", run(calls), ":2", ":2", ":2")
	want(t, "requests after the answer", c.sent, "0: evalsha, 1: evalsha, 2: evalsha")
}
