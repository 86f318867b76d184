package pipeline

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

// down lets the requests of the tablets at some positions end at their deadline.
func (c *cluster) down(o request.Outcome, positions ...int) {
	c.before = func(q *request.Request) *request.Failure {
		if i, _ := c.slots.Index(q.Tablet); !slices.Contains(positions, i) {
			return nil
		}
		c.now = q.Deadline
		return &request.Failure{Outcome: o, Message: "down"}
	}
}

// words returns the first word of each reply.
func words(replies []string) []string {
	for i, reply := range replies {
		replies[i], _, _ = strings.Cut(reply, " ")
	}
	return replies
}

// go-redis repeats a whole pipeline after 5 s, so all waves together must end earlier. Healthy tablets still answer.
func TestWavesShareOneTimeout(t *testing.T) {
	c := newCluster(8)
	c.down(request.NoMajority, 0, 2, 3, 4)
	down, up := c.key("d", 0), c.key("u", 1)
	got := c.run("INCR "+down, "GET "+down, "INCR "+down, "INCR "+up, "GET "+up, "INCR "+up)
	want(t, "replies", words(got), "-UNCERTAIN", "-UNCERTAIN", "-UNCERTAIN", ":1", "$1", ":2")
	if c.now != timeout {
		t.Errorf("three waves take %v, want %v", c.now, timeout)
	}

	c.now, c.more, c.backlog = 0, true, true
	for _, position := range []int{0, 2, 3, 4} { // a plan for each tablet that is down
		c.run("GET " + c.key("d", position))
	}
	if c.now != timeout+Grace {
		t.Errorf("four plans without a reply take %v, want %v", c.now, timeout+Grace)
	}
}

// A pipeline that makes progress has no time limit.
func TestProgressRenewsTheTimeout(t *testing.T) {
	c := newCluster(1)
	c.before = func(q *request.Request) *request.Failure {
		if c.now += 3 * time.Second; c.now > q.Deadline {
			return &request.Failure{Outcome: request.Busy}
		}
		return nil
	}
	want(t, "replies", c.run("INCR k", "GET k", "INCR k"), ":1", "$1 1", ":2")
}

// Neither a split nor the supply of a script gives a pipeline more time.
func TestDetoursRenewNoTimeout(t *testing.T) {
	for name, line := range map[string]string{"split": "INCR k", "supply": fmt.Sprintf("EVALSHA %s 1 k", digest(incrKey))} {
		c := newCluster(1)
		c.before = func(q *request.Request) *request.Failure {
			if c.now > 0 {
				c.now = q.Deadline
				return &request.Failure{Outcome: request.NoMajority, Message: "down"}
			}
			c.now += 3 * time.Second
			if name == "split" {
				c.slots = c.slots.Split(0)
				return &request.Failure{Outcome: request.Moved}
			}
			return nil
		}
		want(t, name, words(c.run(line)), "-CLUSTERDOWN")
		if c.now != timeout {
			t.Errorf("a command with a %s takes %v, want %v", name, c.now, timeout)
		}
	}
}

// A failure asks for a retry only if the client may repeat the whole pipeline.
func TestFailureIsUncertainBesideAWrite(t *testing.T) {
	keys := newCluster(2)
	down, up := keys.key("d", 0), keys.key("u", 1)
	for _, test := range []struct {
		lines, replies []string
		following      string
	}{
		{[]string{"INCR " + down}, []string{"-CLUSTERDOWN"}, "PING"},
		{[]string{"INCR " + down, "GET " + up}, []string{"-CLUSTERDOWN", "_"}, "PING"},
		{[]string{"INCR " + down, "INCR " + up}, []string{"-UNCERTAIN", ":1"}, "PING"},
		{[]string{"GET " + down, "INCR " + up}, []string{"-UNCERTAIN", ":1"}, "PING"},
		{[]string{"MGET " + down + " " + up, "INCR " + up}, []string{"-UNCERTAIN", ":1"}, "PING"},
		{[]string{"INCR " + down}, []string{"-UNCERTAIN"}, "INCR " + up},
		{[]string{"INCR " + down}, []string{"-CLUSTERDOWN"}, "INCR " + down},
		{[]string{"INCR " + down}, []string{"-CLUSTERDOWN"}, "GET " + up},
		// One of these scripts has its home in the healthy tablet. Storing it there is no write of the client.
		{[]string{"EVAL return~1 1 " + down, "EVAL return~2 1 " + down, "EVAL return~3 1 " + down}, slices.Repeat([]string{"-CLUSTERDOWN"}, 3), "PING"},
	} {
		c := newCluster(2)
		c.down(request.NoMajority, 0)
		c.more, c.following = true, []request.Command{parse(test.following)}
		want(t, fmt.Sprint(test.lines, test.following), words(c.run(test.lines...)), test.replies...)
	}
}

// The list never has a later element without an earlier one. The next pipeline may write again.
func TestWritesAreRefusedUntilTheInputHasDrained(t *testing.T) {
	c := newCluster(1)
	c.down(request.NoMajority, 0)
	c.more = true
	want(t, "the first", words(c.run("RPUSH l 1")), "-CLUSTERDOWN")
	c.before = nil
	want(t, "the second", words(c.run("RPUSH l 2")), "-CLUSTERDOWN")
	c.more = false
	want(t, "the third", words(c.run("RPUSH l 3")), "-CLUSTERDOWN")
	want(t, "the next pipeline", c.run("RPUSH l 1", "LRANGE l 0 -1"), ":1", "*1 $1 1")
}

// The input of a connection that many callers share may never pause. Its writes work again when the host has caught up.
func TestRefusalEndsOnABusyConnection(t *testing.T) {
	c := newCluster(1)
	c.down(request.NoMajority, 0)
	c.more, c.backlog = true, true
	c.run("INCR k")
	c.before = nil
	c.now += time.Minute
	want(t, "within a long pipeline", words(c.run("INCR k")), "-CLUSTERDOWN")
	c.backlog = false
	want(t, "at its end", words(c.run("INCR k")), "-CLUSTERDOWN")
	want(t, "after it", c.run("INCR k"), ":1")
}

// OOM is an answer, as in Redis, and the following DEL makes room.
func TestOutOfMemoryRefusesNothing(t *testing.T) {
	c := newCluster(1)
	c.before = func(q *request.Request) *request.Failure {
		if q.Commands[0].Spec.Name == "set" {
			return &request.Failure{Outcome: request.OutOfMemory, Message: "full"}
		}
		return nil
	}
	want(t, "replies", words(c.run("SET k 1", "GET k", "DEL k")), "-OOM", "_", ":0")
}

// Commands outside of plans obey the same rules.
func TestCommandsOfTheSession(t *testing.T) {
	c := newCluster(2)
	c.more = true
	c.conn.NoteFailure(slot.All, true, c.now) // FLUSHALL
	if c.conn.Refusal(slot.All, false, c.now) == nil {
		t.Error("DBSIZE may wait for a whole timeout after FLUSHALL has done so")
	}
	if f := c.conn.Refusal(slot.Range{}, true, c.now); f != nil {
		t.Errorf("PUBLISH is refused although no reply has asked for a retry: %v", f)
	}
	want(t, "a write after it", words(c.run("INCR k")), "-TRYAGAIN")
	if c.conn.Refusal(slot.Range{}, true, c.now) == nil {
		t.Error("PUBLISH is executed although a reply has asked for a retry")
	}
}

// Under any failures and however a pipeline is cut into plans, a retry of the whole pipeline is safe if any reply asks for
// it, and each list gets a prefix of its elements.
func TestRandomFailures(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 1))
		c := newCluster(1 << r.IntN(3))
		c.chance, c.backlog = r, true
		c.before = func(q *request.Request) *request.Failure {
			if r.IntN(5) > 0 {
				return nil
			}
			if r.IntN(2) == 0 {
				c.now = q.Deadline
			}
			return &request.Failure{Outcome: []request.Outcome{request.Busy, request.NotLeader, request.NoMajority}[r.IntN(3)], Message: "no"}
		}
		applied, retry, failed := false, false, map[string]bool{}
		for left := r.IntN(4); left >= 0; left-- {
			c.more, c.following = left > 0, []request.Command{parse(fmt.Sprint("DEL l", r.IntN(4)))} // a wrong guess
			lines := make([]string, 1+r.IntN(5))
			for i := range lines {
				lines[i] = fmt.Sprintf([]string{"RPUSH l%d x", "LLEN l%d"}[r.IntN(2)], r.IntN(4))
			}
			for i, reply := range c.run(lines...) {
				retry = retry || Repeatable([]byte(reply))
				switch {
				case !strings.HasPrefix(lines[i], "RPUSH"):
				case reply[0] == '-':
					failed[lines[i]] = true
				case failed[lines[i]]:
					t.Fatalf("seed %d: %s is applied after an earlier one has failed", seed, lines[i])
				default:
					applied = true
				}
			}
		}
		if applied && retry {
			t.Fatalf("seed %d: a pipeline with an applied write asks for a retry", seed)
		}
	}
}
