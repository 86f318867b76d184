package server

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
)

// A connection sets the level of its later reads, also within a pipeline. With a cache or with watched keys, it reads at the leader.
func TestLevelsOfReads(t *testing.T) {
	t.Parallel()
	node := newFakeNode(t, 4)
	var levels []request.Kind
	node.onRead = func(r *request.Request) { levels = append(levels, r.Level.Kind) }
	c := newTestServer(t, Config{}, node).dial()
	c.want(`"default"`, "QUORD.LEVEL")
	c.wantPrefix("(error) ERR the level \"any\" does not exist: want leader, ", "QUORD.LEVEL", "any")
	c.raw("GET a\r\nREADONLY\r\nGET a\r\nSET a 1\r\nGET a\r\nREADWRITE\r\nGET a\r\nQUORD.LEVEL Session\r\nGET a\r\n",
		"$-1\r\n+OK\r\n$-1\r\n+OK\r\n$1\r\n1\r\n+OK\r\n$1\r\n1\r\n+OK\r\n$1\r\n1\r\n")
	c.want(`"session"`, "QUORD.LEVEL")
	if want := []request.Kind{request.Leader, request.Session, request.Session, request.Leader, request.Session}; !slices.Equal(levels, want) {
		t.Errorf("levels %v, want %v", levels, want)
	}
	levels = nil
	c.want(`"OK"`, "WATCH", "a")
	c.want(`"1"`, "GET", "a")
	c.want(`"OK"`, "UNWATCH")
	c.want(`"1"`, "GET", "a")
	if want := []request.Kind{request.Leader, request.Leader, request.Session}; !slices.Equal(levels, want) {
		t.Errorf("with and without a watched key: levels %v, want %v", levels, want)
	}
	levels = nil
	c.do("HELLO", "3")
	c.want(`"OK"`, "CLIENT", "TRACKING", "ON")
	c.want(`"1"`, "GET", "a")
	if want := []request.Kind{request.Leader}; !slices.Equal(levels, want) {
		t.Errorf("levels %v, want %v", levels, want)
	}
}

// The most specific choice decides at which level a command reads: that of the connection, then that of its keys' keyspace. The leader
// answers whatever needs one state of keys with different levels.
func TestLevelsOfKeyspaces(t *testing.T) {
	t.Parallel()
	node := newFakeNode(t, 4)
	var levels []string
	node.onRead = func(r *request.Request) { levels = append(levels, r.Level.String()) }
	c := newTestServer(t, Config{}, node).dial()
	c.do("QUORD.KEYSPACE", "SET", "PREFIX", "{s}", "READ", "session")
	c.do("QUORD.KEYSPACE", "SET", "PREFIX", "{s}old", "READ", "stale=5s")
	c.do("QUORD.KEYSPACE", "SET", "DB", "1", "READ", "quorum")
	for _, step := range []struct {
		command string
		levels  []string
	}{
		{"GET a", []string{"leader"}},
		{"GET {s}1", []string{"session"}},
		{"HGET {s}old f", []string{"stale=5s"}},
		{"MGET {s}1 {s}2", []string{"session"}},
		{"MGET {s}1 {s}old", []string{"leader"}},
		{"MGET {s}1 a", []string{"leader", "leader"}}, // in two tablets
		{"EVAL_RO return\\x201 1 {s}1", []string{"leader"}},
		{"READONLY", nil},
		{"GET {s}old", []string{"session"}},
		{"EVAL_RO return\\x201 1 a", []string{"session"}},
		{"QUORD.LEVEL leader", nil},
		{"GET {s}1", []string{"leader"}},
		{"QUORD.GET {s}1 R 2", []string{"quorum=2"}},
		{"QUORD.GET {s}1", []string{"leader"}},
		{"READWRITE", nil},
		{"GET {s}1", []string{"session"}},
		{"SELECT 1", nil},
		{"GET a", []string{"quorum"}},
		{"GET {s}1", []string{"session"}},
		{"MULTI", nil},
		{"GET {s}1", nil},
		{"EXEC", []string{"leader"}},
		{"READONLY", nil},
		{"MULTI", nil},
		{"GET {s}1", nil},
		{"EXEC", []string{"leader"}},
	} {
		levels = nil
		words := strings.Fields(step.command)
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], `\x20`, " ")
		}
		if reply := c.do(words...); strings.HasPrefix(reply, "(error)") {
			t.Errorf("%s: %s", step.command, reply)
		}
		if !slices.Equal(levels, step.levels) {
			t.Errorf("%s is read at %v, want %v", step.command, levels, step.levels)
		}
	}
}

// A token covers the commands that a client has sent before it in the same pipeline.
func TestSessionToken(t *testing.T) {
	t.Parallel()
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	c.raw("SET a 1\r\nQUORD.SESSION\r\n", "+OK\r\n$1\r\n1\r\n")
	c.want(`"OK"`, "QUORD.SESSION", "token")
	c.want("(error) ERR the token is damaged", "QUORD.SESSION", "bad")
	c.wantPrefix("(error) ERR syntax error", "QUORD.SESSION", "a", "b")
}

// More replicas than there are can never answer, or have a write. Every write is on a majority. Nothing is written after such an
// error, also in a transaction.
func TestImpossibleNumbersOfReplicas(t *testing.T) {
	t.Parallel()
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	c.want("(error) ERR a read cannot ask 4 of 3 replicas: want 1 to 3", "QUORD.GET", "a", "R", "4")
	c.want("(error) ERR a read cannot ask 4 of 3 replicas: want 1 to 3", "QUORD.LEVEL", "quorum=4")
	c.want("(error) ERR value is not an integer or out of range", "QUORD.GET", "a", "R", "0")
	for _, w := range []string{"1", "4"} {
		problem := "(error) ERR a write cannot wait for " + w + " of 3 replicas: want 2 to 3"
		c.want(problem, "QUORD.PUT", "a", "b", "W", w)
		c.do("MULTI")
		c.do("SET", "a", "c")
		c.want(problem, "QUORD.DEL", "a", "W", w)
		c.wantPrefix("(error) EXECABORT", "EXEC")
	}
	c.want("(nil)", "QUORD.GET", "a", "R", "3")
}

// The node learns whether a connection reads its followers, so that they are kept up to date for as long as that lasts.
func TestTheNodeKnowsOfReadsAtReplicas(t *testing.T) {
	t.Parallel()
	node := newFakeNode(t, 1)
	c := newTestServer(t, Config{}, node).dial()
	for _, step := range []struct {
		command string
		want    bool
	}{{"QUORD.LEVEL quorum", false}, {"READONLY", true}, {"READWRITE", false}, {"QUORD.LEVEL stale=1s", true}, {"RESET", false}} {
		c.do(strings.Fields(step.command)...)
		if lasts := node.replicaReads.Load(); (lasts != nil && (*lasts)()) != step.want {
			t.Errorf("after %s: want reads at replicas %t", step.command, step.want)
		}
	}
}
