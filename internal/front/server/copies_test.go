package server

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
)

// Each write waits for the replicas that it names, also in a pipeline. A transaction is one write, so it waits for the largest
// number that one of its commands names. Reads wait for nothing.
func TestWritesNameTheirReplicas(t *testing.T) {
	t.Parallel()
	node := newFakeNode(t, 1)
	type sent struct {
		copies   uint8
		commands int
	}
	var requests []sent
	node.fail = func(r *request.Request) *request.Failure {
		requests = append(requests, sent{r.Copies, len(r.Commands)})
		return nil
	}
	c := newTestServer(t, Config{}, node).dial()
	c.raw("SET a 1\r\nQUORD.PUT a 2\r\nQUORD.PUT a 3 W 3\r\nQUORD.DEL a W 3\r\nQUORD.DEL a w 2\r\nGET a\r\nSET a 4\r\n"+
		"MULTI\r\nQUORD.PUT a 5 W 2\r\nQUORD.DEL b W 3\r\nSET a 6\r\nEXEC\r\n"+
		"MULTI\r\nPING\r\nQUORD.PUT a 7 W 2\r\nEXEC\r\nDEL a\r\nQUORD.PUT a 8 W 0\r\n",
		"+OK\r\n+OK\r\n:3\r\n:1\r\n:0\r\n$-1\r\n+OK\r\n"+
			"+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n:2\r\n:0\r\n+OK\r\n"+
			"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+PONG\r\n:2\r\n:1\r\n-ERR value is not an integer or out of range\r\n")
	if want := []sent{{0, 2}, {3, 2}, {2, 1}, {0, 1}, {3, 1}, {2, 1}, {0, 2}}; !slices.Equal(requests, want) {
		t.Errorf("the requests have these copies and commands: %v, want %v", requests, want)
	}
}

// Writes to a keyspace with a number of copies wait for them, unless the command names another number. Some commands concern several
// keyspaces.
func TestCopiesOfKeyspaces(t *testing.T) {
	t.Parallel()
	node := newFakeNode(t, 1)
	var copies []uint8
	node.fail = func(r *request.Request) *request.Failure {
		copies = append(copies, r.Copies)
		return nil
	}
	c := newTestServer(t, Config{}, node).dial()
	c.do("QUORD.KEYSPACE", "SET", "PREFIX", "c:", "W", "3")
	c.do("QUORD.KEYSPACE", "SET", "DB", "1", "W", "2")
	for _, step := range []struct {
		commands string
		copies   uint8
	}{
		{"SET a 1", 0},
		{"SET c:1 1", 3},
		{"QUORD.PUT c:1 2 W 2", 2},
		{"MSET a 1 c:1 1", 3},
		{"COPY a c:2", 3},
		{"EVAL return(1) 1 a", 0},
		{"EVAL return(1) 0", 3},
		{"MULTI; SET a 1; SET c:1 1; EXEC", 3},
		{"MULTI; SELECT 1; SET a 1; EXEC", 2},
		{"SET a 1", 2},
		{"LPUSH c:l 1", 3},
		{"BLPOP c:l 0", 3},
	} {
		copies = nil
		for _, words := range strings.Split(step.commands, "; ") {
			if reply := c.do(strings.Fields(words)...); strings.HasPrefix(reply, "(error)") {
				t.Errorf("%s: %s", words, reply)
			}
		}
		if len(copies) == 0 || slices.Max(copies) != step.copies {
			t.Errorf("%s: the requests have these copies: %v, want %d", step.commands, copies, step.copies)
		}
	}
}
