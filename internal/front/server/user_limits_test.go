package server

import (
	"bytes"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/front/quota"
	"github.com/quorddb/quord/internal/front/report"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/worklog"
)

const (
	heldBack = "TRYAGAIN the user has used up its share"
	noPlace  = "(error) " + errFull
)

func (c *client) limit(user, words string) {
	c.t.Helper()
	c.wantPrefix("[", append([]string{"QUORD.USERS", "LIMIT", user}, strings.Fields(words)...)...)
}

// withLimits runs a test in virtual time, with the user u that has some limits.
func withLimits(t *testing.T, limits string, test func(s *testServer, admin *client, login func() *client)) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{}, newFakeNode(t, 1))
		admin := s.patient()
		admin.set("u", "on nopass ~* &* +@all -@dangerous")
		admin.limit("u", limits)
		test(s, admin, func() *client {
			c := s.patient()
			c.want(`"OK"`, "AUTH", "u", "")
			return c
		})
	})
}

// overdraw makes a user with 0.01% wait for some seconds. A byte counts like a nanosecond of work, so SET becomes a costly command.
func (c *client) overdraw(seconds int) {
	c.t.Helper()
	c.want(`"OK"`, "SET", "large", strings.Repeat("x", (seconds+1)*100_000))
}

func (c *client) sendAll(commands ...string) {
	var pipeline []byte
	for _, command := range commands {
		pipeline = resp.AppendCommand(pipeline, strings.Fields(command)...)
	}
	c.send(pipeline)
}

func (s *testServer) figuresOf(user string) report.User {
	synctest.Wait()
	for _, u := range s.Users() {
		if u.Name == user {
			return u
		}
	}
	return report.User{}
}

// Beyond its work a user waits, and learns before its client gives up that nothing was executed. Other users notice nothing.
func TestWorkBeyondTheLimitWaits(t *testing.T) {
	withLimits(t, "maxwork 0.01%", func(s *testServer, admin *client, login func() *client) {
		u := login()
		u.overdraw(3)
		begun := time.Now()
		u.want(`"PONG"`, "PING")
		u.wantPrefix("[", "HELLO", "2")
		login().wantPrefix(`["subscribe"`, "SUBSCRIBE", "news")
		admin.want(`"OK"`, "SET", "other", "1")
		if waited := time.Since(begun); waited != 0 {
			t.Errorf("commands that are never held back have waited %v", waited)
		}
		u.sendAll("SET n 5", "PING", "GET n", "PUBLISH news 1", "MULTI", "INCR n", "EXEC")
		u.wantReplies(heldBack, `"PONG"`, heldBack, heldBack, `"OK"`, `"QUEUED"`, heldBack)
		if waited := time.Since(begun); waited < maxTurnWait || waited >= time.Second {
			t.Errorf("the pipeline has waited %v", waited)
		}
		if got := s.figuresOf("u"); got.Connections != 2 || got.Total.Refused != 4 || got.Total.Held.Round(time.Millisecond) != maxTurnWait || got.Total.Bytes < 400_000 {
			t.Errorf("the figures are %+v", got)
		}
		u.want("(integer) 1", "INCR", "n") // a cheap command runs at the end of its wait
		if waited := time.Since(begun); waited < 2*maxTurnWait {
			t.Errorf("two pipelines have waited %v", waited)
		}
		time.Sleep(time.Second)

		u.overdraw(60)
		u.sendAll("INCR n")
		synctest.Wait()
		admin.limit("u", "maxwork 0")
		u.wantReplies("(integer) 2")
	})
}

// The commands with which workers keep their jobs are plain, and those that may be costly are not.
func TestWhichPipelinesArePlain(t *testing.T) {
	for commands, want := range map[string]bool{
		"SETEX k 100 v":                 true,
		"HGET h f":                      true,
		"ZREM z job;HDEL h job;EXEC":    true,
		"SMEMBERS s":                    false,
		"SUNIONSTORE a b c":             false,
		"EVAL return 0":                 false,
		"ZREM z job;EVAL return 0;EXEC": false,
	} {
		var c session
		for line := range strings.SplitSeq(commands, ";") {
			args := bytes.Fields([]byte(line))
			spec := command.Lookup(args[0])
			c.transaction.queue = append(c.transaction.queue, queuedCommand{entry: &entry{name: spec.Name, spec: spec}, args: args})
		}
		last := len(c.transaction.queue) - 1
		call := c.transaction.queue[last]
		c.transaction.queue = c.transaction.queue[:last]
		if got := c.kindOf(call.entry, call.args)&quota.Plain != 0; got != want {
			t.Errorf("%s is plain: %v", commands, got)
		}
	}
}

// A transaction runs wholly or not at all, wherever the budget ends.
func TestATransactionWaitsAtExec(t *testing.T) {
	withLimits(t, "maxwork 0.01%", func(_ *testServer, admin *client, login func() *client) {
		u := login()
		u.want(`"OK"`, "WATCH", "a")
		u.want(`"OK"`, "MULTI")
		u.want(`"QUEUED"`, "SET", "a", "1")
		other := login()
		other.sendAll("MULTI", "SET large "+strings.Repeat("x", 200_000), "EXEC")
		other.wantReplies(`"OK"`, `"QUEUED"`, `["OK"]`)
		u.want(`"QUEUED"`, "INCR", "b")
		u.wantPrefix("(error) "+heldBack, "EXEC")
		u.wantPrefix("(error) ERR EXEC without MULTI", "EXEC")
		u.sendAll("MULTI", "INCR a", "INCR b", "EXEC")
		u.wantReplies(`"OK"`, `"QUEUED"`, `"QUEUED"`, "[(integer) 1 (integer) 1]")

		time.Sleep(time.Minute)
		u.overdraw(1)
		u.sendAll("SET b 2", "WATCH a", "MULTI", "INCR a", "EXEC") // the budget returns soon after the SET has failed
		u.wantReplies(heldBack, heldBack, `"OK"`, `"QUEUED"`, heldBack)
		admin.want(`"1"`, "GET", "a")
	})
}

// A worker gets no error from its blocking command, takes no job before its timeout while its user is beyond the limit, and pays nothing for its wait.
func TestBlockingCommandsWaitWithoutAnError(t *testing.T) {
	withLimits(t, "maxwork 0.01%", func(_ *testServer, admin *client, login func() *client) {
		u := login()
		for range 10 {
			login().sendAll("BLPOP nothing 0")
		}
		u.want(`"OK"`, "SET", "a", "1")
		admin.want("(integer) 1", "RPUSH", "jobs", "first")
		admin.want("(integer) 2", "RPUSH", "jobs", "second")
		u.overdraw(10)
		begun := time.Now()
		u.want(`["jobs" "first"]`, "BLPOP", "jobs", "2")
		if waited := time.Since(begun); waited.Round(100*time.Millisecond) != 2*time.Second {
			t.Errorf("with a timeout of 2 s, the job was taken after %v", waited)
		}
		u.want(`["jobs" "second"]`, "BLPOP", "jobs", "0")
		if waited := time.Since(begun); waited < 9*time.Second {
			t.Errorf("the job was taken after %v", waited)
		}
		time.Sleep(time.Minute)
		u.overdraw(2)
		begun = time.Now()
		u.wantPrefix("(nil", "BLPOP", "jobs", "5")
		if waited := time.Since(begun); waited.Round(100*time.Millisecond) != 5*time.Second {
			t.Errorf("a timeout of 5 s has taken %v", waited)
		}
	})
}

// A blocking command that is held back misses no data, however costly it is.
func TestAHeldReaderMissesNoEntry(t *testing.T) {
	withLimits(t, "maxwork 0.01%", func(_ *testServer, admin *client, login func() *client) {
		u := login()
		admin.want(`"OK"`, "XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
		admin.want(`"1-1"`, "XADD", "s", "1-1", "f", "old")
		u.wantPrefix(`[["s" [["1-1"`, "XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">")
		u.overdraw(10)
		u.wantPrefix(`[["s" [["1-1"`, "XREADGROUP", "GROUP", "g", "c", "BLOCK", "1000", "STREAMS", "s", "0")
		u.sendAll("XREAD BLOCK 20000 STREAMS s $")
		synctest.Wait()
		admin.want(`"2-1"`, "XADD", "s", "2-1", "f", "new")
		u.wantReplies(`[["s" [["2-1" ["f" "new"]]]]]`)

		admin.want(`"3-1"`, "XADD", "s", "3-1", "f", strings.Repeat("x", 500_000))
		u.wantPrefix(`[["s" [["3-1"`, "XREAD", "BLOCK", "1", "STREAMS", "s", "2-1")
		begun := time.Now()
		u.wantPrefix(`[["s" [["3-1"`, "XREAD", "BLOCK", "1", "STREAMS", "s", "2-1")
		if waited := time.Since(begun); waited < 3*time.Second {
			t.Errorf("a short timeout lets a costly command pass after %v", waited)
		}
	})
}

// A pipeline has all its replies before its client gives up, and sends the writes again.
func TestTheWaitsOfAPipelineShareOneBound(t *testing.T) {
	withLimits(t, "maxwork 1%", func(_ *testServer, admin *client, login func() *client) {
		const commands = 60_000
		u, applied, begun := login(), 0, time.Now()
		go u.send([]byte(strings.Repeat("INCR all\r\n", commands)))
		for range commands {
			if reply := u.value(); !strings.HasPrefix(reply.String(), "(error) UNCERTAIN") {
				applied++
			}
		}
		if waited := time.Since(begun); waited < maxTurnWait || waited >= time.Second {
			t.Errorf("the pipeline has waited %v", waited)
		}
		admin.want("(integer) "+strconv.Itoa(applied), "INCRBY", "all", "0")
	})
}

// A user pays for each costly command of a pipeline: also beyond the size of the work log, and if long replies put off its execution.
func TestAPipelinePaysForAllItsWork(t *testing.T) {
	for _, story := range []struct{ commands, value int }{{2000, 1}, {40, 30_000}} {
		synctest.Test(t, func(t *testing.T) {
			node, log := newFakeNode(t, 1), new(worklog.Log)
			node.atMost = 4
			node.onRead = func(r *request.Request) {
				for _, c := range node.first(r) {
					if string(c.Args[0]) == "GETRANGE" {
						time.Sleep(time.Millisecond)
						log.Note(&c, int(time.Millisecond))
					}
				}
			}
			s := newPipedServer(t, Config{Work: log, MaxOutput: 256 << 10}, node)
			admin, u := s.patient(), s.patient()
			admin.set("u", "on nopass ~* +@all")
			admin.limit("u", "maxwork 1000%")
			admin.want(`"OK"`, "SET", "k", strings.Repeat("x", story.value))
			u.want(`"OK"`, "AUTH", "u", "")
			var commands []string
			for i := range story.commands {
				commands = append(commands, "GETRANGE k 0 "+strconv.Itoa(story.value+i))
			}
			go u.sendAll(commands...)
			for range commands {
				u.value()
			}
			if got, want := s.figuresOf("u").Total.Work, time.Duration(story.commands)*time.Millisecond; got != want {
				t.Errorf("%+v: the work is %v, want %v", story, got, want)
			}
		})
	}
}

// A user also pays for a transaction of which the session executes a part.
func TestAMixedTransactionPaysForItsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, log := newFakeNode(t, 1), new(worklog.Log)
		node.fail = func(r *request.Request) *request.Failure {
			time.Sleep(time.Millisecond)
			log.Note(&r.Commands[0], int(time.Millisecond))
			return nil
		}
		s := newPipedServer(t, Config{Work: log}, node)
		c := s.patient()
		c.sendAll("MULTI", "INCR n", "CLIENT GETNAME", "EXEC")
		c.wantReplies(`"OK"`, `"QUEUED"`, `"QUEUED"`, "[(integer) 1 (nil)]")
		if got := s.figuresOf("default").Total.Work; got != time.Millisecond {
			t.Errorf("the work is %v", got)
		}
	})
}

// An endless pipeline does not escape the limit, and its client is never told to repeat writes that were applied.
func TestALongPipelineNeedsFurtherTurns(t *testing.T) {
	withLimits(t, "maxwork 0.01%", func(s *testServer, admin *client, login func() *client) {
		u, applied := login(), 0
		commands := 3 * s.cfg.MaxBatch
		go u.send([]byte(strings.Repeat("INCR all\r\n", commands)))
		for range commands {
			reply := u.value()
			if text := reply.String(); !strings.HasPrefix(text, "(error)") {
				applied++
			} else if !strings.HasPrefix(text, "(error) UNCERTAIN other commands") {
				t.Fatalf("after %d writes: %s", applied, text)
			}
		}
		if applied == 0 || applied == commands {
			t.Errorf("%d of %d commands were executed", applied, commands)
		}
		admin.want("(integer) "+strconv.Itoa(applied), "INCRBY", "all", "0")
	})
}

// A client that has given up repeats its command on another connection, so the first one must not run.
func TestNothingRunsForAClientThatHasGone(t *testing.T) {
	s, admin, u := withUser(t, 1, "~* +@all")
	admin.want("(integer) 1", "RPUSH", "jobs", "first")
	admin.limit("u", "maxwork 0.01%")
	u.overdraw(60)
	u.sendAll("BLPOP jobs 0", "INCR n")
	awaitThat(t, "the client waits", func() bool { return s.blocked.Load() == 1 })
	u.conn.Close()
	admin.limit("u", "maxwork 0")
	awaitThat(t, "its session has ended", func() bool { return s.Metrics().Connections == 1 })
	admin.want("(integer) 1", "LLEN", "jobs")
	admin.want("(integer) 0", "EXISTS", "n")
}

// A user cannot take more connections than its limit, also not by way of another user, and the places come back.
func TestConnectionsOfAUser(t *testing.T) {
	withLimits(t, "maxclients 2", func(s *testServer, admin *client, login func() *client) {
		a, b := login(), login()
		a.want(`"OK"`, "AUTH", "u", "")
		for _, words := range [][]string{{"AUTH", "u", ""}, {"HELLO", "3", "AUTH", "u", ""}} {
			c := s.patient()
			c.want(`"PONG"`, "PING")
			c.wantPrefix(noPlace+": the user may have 2 ", words...)
			c.closed()
		}
		a.want(`"RESET"`, "RESET")
		b.conn.Close()
		synctest.Wait()
		login()
		login().wantPrefix("(error) NOPERM", "QUORD.USERS", "LIMIT", "u", "MAXCLIENTS", "0")

		admin.limit("default", "maxclients 1")
		operator := s.patient()
		a.wantPrefix(noPlace, "GET", "k")
		operator.limit("default", "maxclients 0")
		operator.want(`"PONG"`, "PING")
	})
}

// An operator reaches a node whose clients have taken all connections, and go on connecting.
func TestOperatorsReachAFullNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{MaxClients: 1}, newFakeNode(t, 1))
		s.patient().want(`"PONG"`, "PING")
		var operators []*client
		for range 2 {
			operator := s.patient()
			operator.wantPrefix("[", "QUORD.STATUS")
			operators = append(operators, operator)
			for range 2 * maxSpares {
				time.Sleep(time.Millisecond)
				s.patient().want(`"OK"`, "SELECT", "1")
			}
		}
		if n := s.Metrics().Connections; n != 1+maxSpares {
			t.Errorf("%d connections", n)
		}
		operators[0].want("(integer) 1", "CLIENT", "KILL", "ID", "1")
		synctest.Wait()
		operators[0].want(`"PONG"`, "PING")
		operators[1].want(noPlace, "PING")
	})
}

// The commands of a confined user do not take the spare connections from operators, not even from one that has only logged in.
func TestAConfinedUserDisplacesNoOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{MaxClients: 1}, newFakeNode(t, 1))
		admin, operator := s.patient(), s.patient()
		admin.set("u", "on nopass ~* +@all -@dangerous")
		admin.set("operator", "on nopass +@all")
		operator.want(`"OK"`, "AUTH", "operator", "")
		for range 2 * maxSpares {
			time.Sleep(time.Millisecond)
			u := s.patient()
			u.want(`"OK"`, "AUTH", "u", "")
			u.wantPrefix("(error) NOPERM", "QUORD.USERS", "DUMP")
			u.do("QUORD.STATUS")
		}
		operator.limit("u", "maxclients 1")
	})
}

// Limits outlast a change of the rules, travel in the file of a backup, and end with their user.
func TestLimitsBelongToTheirUser(t *testing.T) {
	withLimits(t, "maxclients 5 maxwork 2.5%", func(s *testServer, admin *client, _ func() *client) {
		const line = "limit u maxclients 5 maxwork 2.5%"
		has := func(want bool, when string) {
			t.Helper()
			if dump := admin.do("QUORD.USERS", "DUMP"); strings.Contains(dump, line) != want {
				t.Errorf("%s: %s", when, dump)
			}
		}
		admin.set("u", ">new")
		admin.do("QUORD.USERS", "LOAD", "user u on nopass +get")
		has(true, "after changes of the rules")
		admin.want("(integer) 1", "ACL", "DELUSER", "u")
		admin.wantPrefix("(error) ERR there is no user", "QUORD.USERS", "LIMIT", "u", "MAXCLIENTS", "1")
		admin.set("u", "on")
		has(false, "for a new user with the name")
		admin.do("QUORD.USERS", "LOAD", "user u on\n"+line)
		for _, words := range []string{"maxwork 10", "maxwork NaN%", "maxwork -1%", "maxwork 0.001%", "maxclients -1", "maxclients", "maxclients 1 fast yes"} {
			admin.wantPrefix("(error) ERR", append([]string{"QUORD.USERS", "LIMIT", "u"}, strings.Fields(words)...)...)
		}
		has(true, "after a file with limits")
		s.node.format = format.UserLimits.Since - 1
		if got := admin.do("QUORD.USERS", "LIMIT", "default", "MAXCLIENTS", "9"); !strings.Contains(got, "quord set format") {
			t.Errorf("in the older format: %s", got)
		}
	})
}
