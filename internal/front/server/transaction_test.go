package server

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/format"
)

// Programs written for Redis rely on its replies around transactions: which commands are queued, which errors discard the
// transaction, and when EXEC returns null.
func TestTransactionsAnswerAsRedis(t *testing.T) {
	const discarded = "(error) EXECABORT Transaction discarded because of previous errors."
	for name, story := range map[string][][2]string{
		"none is open":    {{"EXEC", "(error) ERR EXEC without MULTI"}, {"DISCARD", "(error) ERR DISCARD without MULTI"}, {"UNWATCH", `"OK"`}},
		"nothing queued":  {{"MULTI", `"OK"`}, {"EXEC", "[]"}, {"EXEC", "(error) ERR EXEC without MULTI"}},
		"queued":          {{"MULTI", `"OK"`}, {"SET a 1", `"QUEUED"`}, {"INCR a", `"QUEUED"`}, {"EXEC", `["OK" (integer) 2]`}, {"GET a", `"2"`}},
		"nested":          {{"MULTI", `"OK"`}, {"MULTI", "(error) ERR MULTI calls can not be nested"}, {"GET a", `"QUEUED"`}, {"EXEC", "[(nil)]"}},
		"discarded":       {{"MULTI", `"OK"`}, {"SET a 1", `"QUEUED"`}, {"DISCARD", `"OK"`}, {"GET a", "(nil)"}},
		"unknown command": {{"MULTI", `"OK"`}, {"NOSUCH", "(error) ERR unknown command 'NOSUCH', with args beginning with: "}, {"SET a 1", `"QUEUED"`}, {"EXEC", discarded}, {"GET a", "(nil)"}},
		"wrong arity":     {{"MULTI", `"OK"`}, {"SET a 1", `"QUEUED"`}, {"GET", "(error) ERR wrong number of arguments for 'get' command"}, {"EXEC", discarded}, {"GET a", "(nil)"}},
		"EXEC too early": {
			{"WATCH a", `"OK"`},
			{"EXEC", "(error) ERR EXEC without MULTI"},
			{"SET a 1", `"OK"`},
			{"MULTI", `"OK"`},
			{"SET a 2", `"QUEUED"`},
			{"EXEC", "(nil)"}, // a is still watched
		},
		"EXEC with arguments": {
			{"MULTI", `"OK"`},
			{"EXEC now", "(error) EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command"},
			{"GET a", "(nil)"},
		},
		"not allowed":       {{"MULTI", `"OK"`}, {"MONITOR", "(error) ERR Command not allowed inside a transaction"}, {"EXEC", discarded}},
		"an error in place": {{"SET a x", `"OK"`}, {"MULTI", `"OK"`}, {"INCR a", `"QUEUED"`}, {"SET b 1", `"QUEUED"`}, {"EXEC", `[(error) ERR value is not an integer or out of range "OK"]`}},
		"own commands":      {{"MULTI", `"OK"`}, {"PING", `"QUEUED"`}, {"SET a 1", `"QUEUED"`}, {"UNWATCH", `"QUEUED"`}, {"ECHO x", `"QUEUED"`}, {"GET a", `"QUEUED"`}, {"EXEC", `["PONG" "OK" "OK" "x" "1"]`}},
		"the whole keyspace": {
			{"MSET a 1 b 2", `"OK"`},
			{"MULTI", `"OK"`},
			{"DBSIZE", `"QUEUED"`},
			{"KEYS a*", `"QUEUED"`},
			{"SCAN 0", `"QUEUED"`},
			{"FLUSHALL", `"QUEUED"`},
			{"RANDOMKEY", `"QUEUED"`},
			{"SET c 3", `"QUEUED"`},
			{"DBSIZE", `"QUEUED"`},
			{"RANDOMKEY", `"QUEUED"`},
			{"FLUSHDB now", `"QUEUED"`},
			{"SCAN x", `"QUEUED"`},
			{"EXEC", `[(integer) 2 ["a"] ["0" ["b" "a"]] "OK" (nil) "OK" (integer) 1 "c" (error) ERR syntax error (error) ERR invalid cursor]`},
			{"DBSIZE", "(integer) 1"},
		},
		"databases": {
			{"SET a 0", `"OK"`},
			{"SELECT 1", `"OK"`},
			{"WATCH a", `"OK"`},
			{"SELECT 0", `"OK"`},
			{"SET a 0", `"OK"`},
			{"MULTI", `"OK"`},
			{"SELECT 1", `"QUEUED"`},
			{"SET a 1", `"QUEUED"`},
			{"SELECT x", `"QUEUED"`},
			{"GET a", `"QUEUED"`},
			{"SWAPDB 0 1", `"QUEUED"`},
			{"GET a", `"QUEUED"`},
			{"EXEC", `["OK" "OK" (error) ERR value is not an integer or out of range "1" "OK" "0"]`},
			{"GET a", `"0"`},
			{"SELECT 0", `"OK"`},
			{"GET a", `"1"`},
		},
		"SELECT without effect": {
			{"WATCH a", `"OK"`}, {"SET a 0", `"OK"`}, {"MULTI", `"OK"`}, {"SELECT 1", `"QUEUED"`}, {"EXEC", "(nil)"}, {"GET a", `"0"`},
		},
		"RESET":             {{"WATCH a", `"OK"`}, {"MULTI", `"OK"`}, {"SET a 1", `"QUEUED"`}, {"RESET", `"RESET"`}, {"EXEC", "(error) ERR EXEC without MULTI"}},
		"QUIT":              {{"MULTI", `"OK"`}, {"SET a 1", `"QUEUED"`}, {"QUIT", `"OK"`}},
		"unchanged":         {{"SET a 1", `"OK"`}, {"WATCH a b", `"OK"`}, {"MULTI", `"OK"`}, {"SET a 2", `"QUEUED"`}, {"EXEC", `["OK"]`}},
		"changed":           {{"SET a 1", `"OK"`}, {"WATCH a", `"OK"`}, {"SET a 1", `"OK"`}, {"MULTI", `"OK"`}, {"SET a 2", `"QUEUED"`}, {"PING", `"QUEUED"`}, {"EXEC", "(nil)"}, {"GET a", `"1"`}},
		"created":           {{"WATCH a", `"OK"`}, {"WATCH a b", `"OK"`}, {"SET b 1", `"OK"`}, {"MULTI", `"OK"`}, {"EXEC", "(nil)"}, {"MULTI", `"OK"`}, {"EXEC", "[]"}},
		"unwatched":         {{"WATCH a", `"OK"`}, {"SET a 1", `"OK"`}, {"UNWATCH", `"OK"`}, {"MULTI", `"OK"`}, {"GET a", `"QUEUED"`}, {"EXEC", `["1"]`}},
		"removed":           {{"SET a 1", `"OK"`}, {"WATCH a", `"OK"`}, {"FLUSHALL", `"OK"`}, {"MULTI", `"OK"`}, {"GET a", `"QUEUED"`}, {"EXEC", "(nil)"}},
		"WATCH after MULTI": {{"MULTI", `"OK"`}, {"WATCH a", "(error) ERR WATCH inside MULTI is not allowed"}, {"GET a", `"QUEUED"`}, {"EXEC", "[(nil)]"}},
		"long key":          {{"MULTI", `"OK"`}, {"SET " + strings.Repeat("k", 1001) + " 1", "(error) ERR a key of 1001 bytes is over the limit of 1000 bytes"}, {"EXEC", discarded}},
		"long value":        {{"MULTI", `"OK"`}, {"SET a " + strings.Repeat("v", 70_000), "(error) ERR an argument of 70000 bytes is over the limit of 65536 bytes for a value (--max-value)"}, {"EXEC", discarded}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestServer(t, Config{MaxKey: 1000, MaxValue: 64 << 10}, newFakeNode(t, 1)).dial()
			for _, step := range story {
				c.want(step[1], strings.Fields(step[0])...)
			}
		})
	}
}

// Clients tell an EXEC without effect from an empty one by the kind of null that their protocol has for arrays.
func TestExecWithoutEffectIsNull(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	c.raw("WATCH a\r\nSET a 1\r\nMULTI\r\nEXEC\r\n", "+OK\r\n+OK\r\n+OK\r\n*-1\r\n")
	c.raw("MULTI\r\nLPOP none 1\r\nLPOP none\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n*-1\r\n$-1\r\n")
	c.do("HELLO", "3")
	c.raw("MULTI\r\nLPOP none 1\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n*1\r\n_\r\n")
	c.raw("WATCH a\r\nSET a 1\r\nMULTI\r\nPING\r\nEXEC\r\n", "+OK\r\n+OK\r\n+OK\r\n+QUEUED\r\n_\r\n")
}

// A transaction on keys of several tablets would not be atomic, so it is refused as a whole.
func TestTransactionsKeepToOneTablet(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 16)).dial()
	for _, story := range []string{"MULTI|SET a 1|SET b 1", "WATCH a|MULTI|SET b 1", "MULTI|MSET a 1 b 1"} {
		for line := range strings.SplitSeq(story, "|") {
			c.do(strings.Fields(line)...)
		}
		c.want("(error) CROSSSLOT Keys in request don't hash to the same slot", "EXEC")
		c.want("[(nil) (nil)]", "MGET", "a", "b")
	}
	c.raw("MULTI\r\nSET {a}1 1\r\nSET {a}2 2\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n")
}

// Several transactions and commands in one pipeline need one round of replication, not one each.
func TestTransactionsOfAPipelineAreOneRequest(t *testing.T) {
	node := newFakeNode(t, 1)
	c := newTestServer(t, Config{}, node).dial()
	c.raw("SET a 1\r\nMULTI\r\nINCR a\r\nINCR a\r\nEXEC\r\nINCR a\r\nMULTI\r\nINCR a\r\nEXEC\r\n",
		"+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:2\r\n:3\r\n:4\r\n+OK\r\n+QUEUED\r\n*1\r\n:5\r\n")
	node.mu.Lock()
	defer node.mu.Unlock()
	if node.requests != 1 {
		t.Errorf("the pipeline took %d requests", node.requests)
	}
}

// A message in a transaction is sent once, after the transaction has been executed, and not at all if it has no effect. In this format, the
// session sends them all.
func TestMessagesOfATransaction(t *testing.T) {
	node := newFakeNode(t, 1)
	node.format = format.OrderedMessages.Since - 1
	s := newTestServer(t, Config{}, node)
	c, subscriber := s.dial(), s.dial()
	subscriber.do("SUBSCRIBE", "news")
	c.raw("WATCH a\r\nSET a 1\r\nMULTI\r\nPUBLISH news no\r\nEXEC\r\n", "+OK\r\n+OK\r\n+OK\r\n+QUEUED\r\n*-1\r\n")
	c.raw("MULTI\r\nPUBLISH news 1\r\nSET a 2\r\nPUBLISH other 2\r\nPUBLISH news 3\r\nEXEC\r\nPUBLISH news 4\r\n",
		"+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*4\r\n:1\r\n+OK\r\n:0\r\n:1\r\n:1\r\n")
	c.raw("MULTI\r\nPUBLISH news 5\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n")
	for _, want := range []string{"1", "3", "4", "5"} {
		if got := subscriber.reply(); got != `["message" "news" "`+want+`"]` {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	c.do("MULTI")
	c.want("(error) ERR Command not allowed inside a transaction", "SUBSCRIBE", "news")
}

// A client that queues commands for ever must not use up the memory of the node.
func TestQueuedCommandsAreBounded(t *testing.T) {
	s := newTestServer(t, Config{MaxValue: 64 << 10, MaxBatchBytes: 64 << 10}, newFakeNode(t, 1)) // 192 KiB for a command
	c := s.dial()
	c.do("MULTI")
	value := strings.Repeat("v", 60_000)
	for range 3 {
		c.want(`"QUEUED"`, "SET", "a", value)
	}
	c.want(`"QUEUED"`, "GET", "a") // the session has waited for this command, and has taken the memory before
	if used, _ := s.input.Usage(); used < 160_000 {
		t.Errorf("180,000 bytes are queued, and %d count", used)
	}
	c.want("(error) ERR the transaction takes more than 196608 bytes", "SET", "a", value)
	c.want(`"QUEUED"`, "SET", "a", value)
	c.want("(error) EXECABORT Transaction discarded because of previous errors.", "EXEC")
	c.do("PING") // the session has waited for this command, and has returned the memory before
	if used, _ := s.input.Usage(); used != 0 {
		t.Errorf("%d bytes are still in use after the transaction", used)
	}
	c.want(`"OK"`, append([]string{"WATCH"}, slices.Repeat([]string{"a"}, 1000)...)...)
	c.do("UNWATCH")
	c.do("PING")
	if used, _ := s.input.Usage(); used != 0 {
		t.Errorf("%d bytes are still in use after UNWATCH", used)
	}
}

// Operators see in CLIENT LIST who has a transaction open, and in the statistics what it has executed.
func TestTransactionsAreCounted(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	c, other := s.dial(), s.dial()
	for _, line := range []string{"WATCH b", "MULTI", "SET a x", "INCR a", "GET a"} {
		c.do(strings.Fields(line)...)
	}
	for _, want := range []string{" flags=x ", " multi=3 "} {
		if list := other.do("CLIENT", "LIST", "ID", "1"); !strings.Contains(list, want) {
			t.Errorf("CLIENT LIST has no%s: %s", want, list)
		}
	}
	if info := other.do("INFO", "clients"); !strings.Contains(info, `watching_clients:1\r`) {
		t.Errorf("one client watches keys: %s", info)
	}
	c.do("EXEC")
	calls := map[string][2]uint64{}
	for _, m := range s.Metrics().ByCommand {
		calls[m.Name] = [2]uint64{m.OK.Calls, m.Failed.Calls}
	}
	for name, want := range map[string][2]uint64{"set": {1, 0}, "incr": {0, 1}, "get": {1, 0}, "exec": {1, 0}} {
		if calls[name] != want {
			t.Errorf("%s: %d calls and failures, want %d", name, calls[name], want)
		}
	}
}
