package pipeline

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

func newEnclosing(tablets int) *cluster {
	c := newCluster(tablets)
	c.rules = Rules{Coordinator: true, Enclose: true}
	return c
}

// A pipeline of reads and writes waits for one sync on each tablet, but a write still waits for the earlier commands on other tablets.
func TestReadsJoinTheWritesAroundThem(t *testing.T) {
	c := newEnclosing(1)
	want(t, "replies", c.run("GET a", "INCR a", "GET a", "TTL a", "INCR a", "GET a", "INCR a", "GET a"), "_", ":1", "$1 1", ":-1", ":2", "$1 2", ":3", "$1 3")
	want(t, "requests", c.sent, "0: get", "0: incr get ttl incr get incr", "0: get")

	c = newEnclosing(2)
	a, b := c.key("a", 0), c.key("b", 1)
	c.run("INCR "+a, "INCR "+b, "GET "+a, "GET "+b, "INCR "+a, "INCR "+b)
	want(t, "plain stores", c.sent, "0: incr get incr, 1: incr get incr")
	c.run("INCR "+a, "GET "+a, "GET "+b, "DEL "+a)
	want(t, "a write that waits", c.sent, "0: incr, 1: get", "0: get", "0: del")
}

// These reads would have another reply in a log entry, or cost all replicas too much.
func TestReadsThatStayApart(t *testing.T) {
	for _, reads := range [][]string{
		{"QUORD.GET a"},
		{"OBJECT IDLETIME a"},
		{"GET a", "EVAL_RO " + getKey + " 1 a"},
		{"SORT_RO a"},
		{"GET a & GET b"},
		{"GET " + strings.Repeat("a", maxEnclosedBytes)},
		slices.Repeat([]string{"GET a"}, maxEnclosed+1),
	} {
		c := newEnclosing(1)
		c.run(slices.Concat([]string{"INCR a"}, reads, []string{"INCR a"})...)
		if len(c.sent) < 3 {
			t.Errorf("%.40q: the requests are %q", reads, c.sent)
		}
	}
	for _, options := range [][3]Options{{1: {Level: request.Level{Kind: request.Session}}}, {{Copies: 3}, {}, {Copies: 3}}, {2: {Copies: 3}}} {
		c := newEnclosing(1)
		c.plan.Begin(c.slots, &c.conn)
		for i, line := range []string{"INCR a", "GET a", "INCR a"} {
			cmd := parse(line)
			c.plan.Add(&cmd, 0, options[i])
		}
		if n := len(c.plan.Next()[0].Request().Commands); n != 1 {
			t.Errorf("%v: the first request has %d commands", options, n)
		}
	}
}

// A long read is repeated outside of the log, and the connection does not try again at once.
func TestASkippedReadIsRepeated(t *testing.T) {
	c := newEnclosing(1)
	want(t, "replies", c.run("INCR long", "GET long", "INCR long"), ":1", "$1 1", ":2")
	want(t, "requests", c.sent, "0: incr get incr", "0: get", "0: incr")
	for range apartPipelines - 1 {
		c.run("INCR a", "GET a", "INCR a")
		want(t, "soon afterwards", c.sent, "0: incr", "0: get", "0: incr")
	}
	c.run("INCR a", "GET a", "INCR a")
	want(t, "later", c.sent, "0: incr get incr")
}

// If a tablet refuses writes, each command has the reply that it has without enclosed reads: reads work, and so does DEL after OOM.
func TestRefusedWritesLeaveReadsAlone(t *testing.T) {
	for _, o := range []request.Outcome{request.OutOfMemory, request.DiskFull, request.Invalid, request.Busy, request.NoMajority} {
		lines := []string{"SET b 1", "GET a", "DEL a", "GET a", "QUORD.GET b", "SET b 1", "GET b", "SET b 2"}
		if isAnswer(o) {
			lines = append([]string{"DEL c", "GET a"}, lines...)
		}
		var replies [2][]string
		for i := range replies {
			c := newEnclosing(1)
			c.rules.Enclose = i == 0
			c.run("SET a 7")
			c.before = func(q *request.Request) *request.Failure {
				if slices.ContainsFunc(q.Commands, func(cmd request.Command) bool { return cmd.Growth() == eval.DataGrowth }) {
					return &request.Failure{Outcome: o, Message: "refused"}
				}
				return nil
			}
			replies[i] = c.run(lines...)
		}
		want(t, o.String(), replies[0], replies[1]...)
		want(t, o.String(), replies[0][1:2], "$1 7")
	}
}

// A read among uncertain writes says that it has had no effect, and is not repeated: it would see the write behind it.
func TestAReadAmongUncertainWrites(t *testing.T) {
	c := newEnclosing(1)
	c.before = func(*request.Request) *request.Failure {
		return &request.Failure{Outcome: request.Unknown, Message: "lost"}
	}
	want(t, "replies", c.run("INCR a", "GET a", "INCR a"),
		"-UNCERTAIN lost", "-UNCERTAIN other commands of the pipeline may take effect, but not this one: "+errEnclosed.Error(), "-UNCERTAIN lost")
	want(t, "requests", c.sent, "0: incr get incr")
}

func newEdging(tablets int) *cluster {
	c := newEnclosing(tablets)
	c.rules.Edges = true
	return c
}

// GET and EXPIRE, or INCR and TTL, take one request. A read still waits for a script on another tablet.
func TestReadsJoinAtTheEdges(t *testing.T) {
	c := newEdging(1)
	want(t, "replies", c.run("GET a", "INCR a", "GET a", "INCR a", "TTL a", "GET a"), "_", ":1", "$1 1", ":2", ":-1", "$1 2")
	want(t, "requests", c.sent, "0: get incr get incr ttl get")
	c.run("GET a", "TTL a")
	want(t, "only reads", c.sent, "0: get ttl")
	c.run("QUORD.GET a", "INCR a", "GET a", "SORT_RO l")
	want(t, "reads that stay apart", c.sent, "0: quord.get", "0: incr", "0: get sort_ro")
	want(t, "a long read", c.run("GET long", "INCR long"), "_", ":1")
	want(t, "its requests", c.sent, "0: get incr", "0: get", "0: incr")

	c = newEdging(2)
	a, b := c.key("a", 0), c.key("b", 1)
	c.run("GET "+a, "GET "+b, "DEL "+a)
	want(t, "a write that waits", c.sent, "0: get, 1: get", "0: del")
	c.run("INCR "+a, "EVAL_RO "+getKey+" 1 "+b, "GET "+a)
	if last := c.sent[len(c.sent)-1]; last != "0: get" {
		t.Errorf("a read behind a script: %q", c.sent)
	}
}

// The read before a refused write has its reply, also if the refusals have taken the whole timeout. The write keeps its own error.
func TestAReadBeforeARefusedWrite(t *testing.T) {
	for _, o := range []request.Outcome{request.OutOfMemory, request.DiskFull, request.Invalid, request.Busy} {
		c := newEdging(1)
		c.run("SET a 7")
		c.before = func(q *request.Request) *request.Failure {
			if !q.Write {
				return nil
			}
			if o == request.Busy {
				c.now = q.Deadline
			}
			return &request.Failure{Outcome: o, Message: "refused"}
		}
		want(t, o.String(), c.run("GET a", "SET b 1", "GET a"), "$1 7", "-"+o.Word()+" refused", "$1 7")
	}
}

// In an outage, the first reply names the cause, also if it is that of a read.
func TestAReadBeforeAWriteWithoutAMajority(t *testing.T) {
	c := newEdging(1)
	c.before = func(q *request.Request) *request.Failure {
		c.now = q.Deadline
		return &request.Failure{Outcome: request.NoMajority, Message: "down"}
	}
	want(t, "replies", c.run("GET a", "SET b 1"), "-CLUSTERDOWN down", "-CLUSTERDOWN down")
}
