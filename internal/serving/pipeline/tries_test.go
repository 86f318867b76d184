package pipeline

import (
	"math/rand/v2"
	"testing"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
)

// try makes a try of some commands, and returns how many fit.
func (c *cluster) try(lines ...string) int {
	c.rules = Rules{Coordinator: true, Enclose: true, Tries: true}
	c.plan.Clear(nil)
	c.plan.Begin(c.slots, &c.conn)
	for i, line := range lines {
		cmd := parse(line)
		if !c.plan.Fits(&cmd, len(line), Options{}) {
			return i
		}
		if c.plan.Add(&cmd, len(line), Options{}); cmd.Waits() {
			c.plan.Try()
		}
	}
	return len(lines)
}

func TestATryHasOnlyPlainWritesOfOneTablet(t *testing.T) {
	c := newCluster(2)
	a, b := c.key("a", 0), c.key("b", 1)
	for _, last := range []string{"GET " + a, "GETEX " + a + " EX 9", "SET " + a + " v GET", "INCR " + b, "LMPOP 0 " + a + " LEFT", "BLPOP " + a + " " + b + " 0", "EVAL return~1 1 " + a, "INCR " + a + " & INCR " + a} {
		if n := c.try("RPUSH "+a+" x", "BLPOP "+a+" 0", "INCR "+a, last); n != 3 {
			t.Errorf("with %s at the end, %d commands fit, want 3", last, n)
		}
	}
	if n := c.try("BLPOP "+a+" 0", "GETDEL "+a); n != 2 { // the tablet keeps its reply
		t.Errorf("with GETDEL, %d commands fit, want 2", n)
	}
}

// A second run would be executed although the try has given up its commands, and so twice.
func TestWhatFitsATryJoinsItsRun(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	c := newCluster(2)
	words := []string{c.key("a", 0), c.key("a", 0), c.key("b", 1), "0", "1", "2", "-1", "LEFT", "STORE", "STREAMS", "DB"}
	fit := 0
	for _, spec := range command.List() {
		for range 100 {
			line := spec.Name
			for range r.IntN(7) {
				line += " " + words[r.IntN(len(words))]
			}
			if s, _ := command.Check(parse(line).Args, nil); s == nil || c.try("BLPOP "+words[0]+" 0", line) < 2 {
				continue
			}
			if fit++; c.plan.used != 1 {
				t.Errorf("%s has a run of its own", line)
			}
		}
	}
	if fit < 100 {
		t.Errorf("only %d commands fit", fit)
	}
}

func TestATryGivesUpWhatWasNotExecuted(t *testing.T) {
	failure := func(o request.Outcome) *request.Failure { return &request.Failure{Outcome: o, Message: "no"} }
	for name, row := range map[string]struct {
		replies []string
		failure *request.Failure
		late    bool
		left    int
	}{
		"all find data":            {replies: []string{"_\r\n", "+x\r\n", ":1\r\n"}, left: 3},
		"no data":                  {replies: []string{"+OK\r\n", "*-1\r\n"}, left: 1},
		"the entry is full":        {replies: []string{"_\r\n"}, left: 1},
		"others have waited":       {failure: failure(request.Busy)},
		"a split":                  {failure: failure(request.Moved)},
		"no leader":                {failure: request.NoLeader},
		"no memory":                {failure: failure(request.OutOfMemory)},
		"busy until the timeout":   {failure: failure(request.Busy), late: true, left: 3},
		"it may have been applied": {failure: failure(request.Unknown), left: 3},
	} {
		c := newCluster(1)
		c.try("SET k v NX", "BLPOP q 0", "INCR n")
		runs := c.plan.Next()
		q := runs[0].Request()
		if len(runs) != 1 || len(q.Commands) != 3 || !q.Yields {
			t.Fatalf("%d requests, and the first is %+v", len(runs), q)
		}
		q.Failure, q.Deadline = row.failure, timeout
		for _, reply := range row.replies {
			q.Replies = append(q.Replies, []byte(reply))
		}
		if row.late {
			c.now = timeout
		}
		c.plan.Ended(runs[0])
		if failed := row.failure != nil && row.left > 0; c.plan.Len() != row.left || len(c.plan.Next()) > 0 || c.conn.Failed() != failed {
			t.Errorf("%s: %d commands are left, want %d; the pipeline has failed: %v", name, c.plan.Len(), row.left, c.conn.Failed())
		}
	}
}
