package server

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

// coordinatedServer is a server with 16 tablets and a coordinator. The keys a, b, c and q lie in different tablets.
type coordinatedServer struct {
	*testServer
	requests []string // the names of the commands in each request to the coordinator; guarded by node.mu
}

func newCoordinatedServer(t *testing.T) *coordinatedServer {
	s, n := &coordinatedServer{}, newFakeNode(t, 16)
	n.rules.Coordinator = true
	n.fail = func(r *request.Request) *request.Failure {
		if r.Coordinated {
			s.requests = append(s.requests, r.Commands[0].Spec.Name)
		}
		return nil
	}
	s.testServer = newTestServer(t, Config{}, n)
	return s
}

// wantCoordinated compares the requests to the coordinator since the last call.
func (s *coordinatedServer) wantCoordinated(names ...string) {
	s.t.Helper()
	s.node.mu.Lock()
	defer s.node.mu.Unlock()
	if !slices.Equal(s.requests, names) {
		s.t.Errorf("the coordinator got %q, want %q", s.requests, names)
	}
	s.requests = nil
}

// waitForParked returns when n conditions wait in the node.
func (s *coordinatedServer) waitForParked(n int) {
	s.t.Helper()
	parked := func() int {
		s.node.mu.Lock()
		defer s.node.mu.Unlock()
		return len(s.node.parked)
	}
	for end := time.Now().Add(eventTimeout); parked() != n; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatalf("%d conditions wait, want %d", parked(), n)
		}
	}
}

func TestCommandsForTheCoordinator(t *testing.T) {
	s := newCoordinatedServer(t)
	c := s.dial()
	c.want(`"OK"`, "MSET", "a", "1", "b", "2")
	c.want(`"OK"`, "RENAME", "a", "c")
	s.wantCoordinated("mset", "rename")
	c.raw("WATCH b c\r\nMULTI\r\nINCR b\r\nPING\r\nGET c\r\nEXEC\r\n", "+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n:3\r\n+PONG\r\n$1\r\n1\r\n")
	c.raw("MULTI\r\nDBSIZE\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n*1\r\n:2\r\n")
	s.wantCoordinated("_exec", "_execread")
	c.raw("MGET b c\r\n", "*2\r\n$1\r\n3\r\n$1\r\n1\r\n")
	s.wantCoordinated()
	c.raw("SWAPDB 0 1\r\nFLUSHDB\r\nFLUSHALL\r\nFUNCTION FLUSH\r\n", strings.Repeat("+OK\r\n", 4))
	s.wantCoordinated("_swap", "_clear", "_clearall", "_function")
}

// A client of Redis Cluster sends these commands to every master.
func TestRepeatedFunctionsOnTheClusterAddress(t *testing.T) {
	s := newCoordinatedServer(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go s.ServeCluster(l) // ends with the server
	plain := s.dial()
	s.connect = func() (net.Conn, error) { return net.Dial("tcp", l.Addr().String()) }
	c := s.dial()
	const library = "#!lua name=lib\nredis.register_function('f', function() return 1 end)"
	c.want(`"lib"`, "FUNCTION", "LOAD", library)
	c.want(`"lib"`, "FUNCTION", "LOAD", library)
	c.wantPrefix("(error) ERR Library 'lib' already exists", "FUNCTION", "LOAD", library+" ")
	plain.wantPrefix("(error) ERR Library 'lib' already exists", "FUNCTION", "LOAD", library)
	c.send([]byte("FUNCTION DUMP\r\n"))
	dump, err := c.in.Read()
	if err != nil {
		t.Fatal(err)
	}
	c.want(`"OK"`, "FUNCTION", "RESTORE", string(dump.Text))
	c.want(`"OK"`, "FUNCTION", "DELETE", "lib")
	c.want(`"OK"`, "FUNCTION", "DELETE", "lib")
	plain.wantPrefix("(error) ERR Library not found", "FUNCTION", "DELETE", "lib")
}

func TestWaitingForSeveralTablets(t *testing.T) {
	for _, c := range []struct {
		wait, add, reply, coordinated string
	}{
		{"BRPOP q a b 0", "RPUSH q x", `["q" "x"]`, ""},
		{"BRPOP a b q 0", "RPUSH q x", `["q" "x"]`, "brpop"},
		{"BRPOP a b q 0", "EVAL redis.call('rpush','q','x')redis.call('rpush','b','y') 2 q b", `["b" "y"]`, "eval brpop"},
		{"BLMOVE q a LEFT LEFT 0", "RPUSH q x", `"x"`, "blmove"},
		{"BZMPOP 0 2 a q MIN", "ZADD q 1 x", `["q" [["x" "1"]]]`, "bzmpop"},
		{"XREAD BLOCK 0 STREAMS a q $ $", "XADD q 1-1 f v", `[["q" [["1-1" ["f" "v"]]]]]`, "_lastids xread"},
	} {
		t.Run(c.wait, func(t *testing.T) {
			s := newCoordinatedServer(t)
			waiting := s.dial()
			waiting.send([]byte(c.wait + "\r\n"))
			s.waitForBlocked(1)
			s.dial().do(strings.Fields(c.add)...)
			if got := waiting.reply(); got != c.reply {
				t.Errorf("got %s, want %s", got, c.reply)
			}
			s.wantCoordinated(strings.Fields(c.coordinated)...)
			waiting.raw("BLPOP x y z 0.01\r\n", "*-1\r\n")
		})
	}
}

// A worker's queues are separated while it waits. It gets its job, and withdraws the questions about the other queues.
func TestASplitWhileAClientWaits(t *testing.T) {
	s := newCoordinatedServer(t)
	n := s.node
	n.mu.Lock()
	n.slots, n.splitting = slot.Uniform(1), func() {}
	n.mu.Unlock()
	waiting, other := s.dial(), s.dial()
	waiting.send([]byte("BRPOP a b q 0\r\n"))
	s.waitForParked(1)
	n.mu.Lock()
	n.slots = slot.Uniform(16)
	n.mu.Unlock()
	other.do("SET", "c", "1") // the fake looks at its conditions after each write
	s.waitForParked(3)
	other.do("RPUSH", "q", "x")
	if got, want := waiting.reply(), `["q" "x"]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.withdrawn) != 2 {
		t.Errorf("the session has withdrawn the questions %q, want 2", n.withdrawn)
	}
}

// Only the attempt in the command lets the coordinator refuse a late change. BEGIN waits for the batch that it may have under way.
func TestTheCoordinatorGetsTheAttempt(t *testing.T) {
	s := newCoordinatedServer(t)
	s.node.fail = func(r *request.Request) *request.Failure {
		if c := r.Commands[0]; r.Coordinated {
			s.requests = append(s.requests, fmt.Sprint(c.Spec.Name, " ", c.Attempt))
		}
		return nil
	}
	c := s.dial()
	c.raw("QUORD.ATTEMPT JOIN 7\r\nFUNCTION FLUSH\r\nFLUSHALL\r\nSWAPDB 0 1\r\n", ":7\r\n"+strings.Repeat("+OK\r\n", 3))
	s.wantCoordinated("_function 7", "_clearall 7", "_swap 7")
	c.want(`"leader"`, "QUORD.LEVEL") // whatever level a keyspace has
	c.pipeline("QUORD.ATTEMPT BEGIN job")
	s.wantCoordinated("_attempt 0")
}

// A connection of `quord restore --follow` may be older than the format in which the tablets can refuse it.
func TestAFollowerIsFencedFromTheRaiseOfTheFormatOn(t *testing.T) {
	s, n := &coordinatedServer{}, newFakeNode(t, 1)
	n.format, n.fail = format.StandbyRole.Since-1, func(r *request.Request) *request.Failure {
		s.requests = append(s.requests, fmt.Sprint(r.Commands[0].Attempt))
		return nil
	}
	s.testServer = newTestServer(t, Config{}, n)
	c := s.dial()
	c.raw("QUORD.FOLLOW\r\nSET k 1\r\n", ":0\r\n+OK\r\n")
	n.raised.Store(true)
	c.raw("SET k 2\r\n", "+OK\r\n")
	c.raw("RESET\r\nSET k 3\r\n", "+RESET\r\n+OK\r\n")
	s.wantCoordinated("0", fmt.Sprint(role.Role(0).Mark()), "0")
}

// A transaction that only reads needs no coordinator, also with commands of the session in it. Its reply has the bound of MGET.
func TestTransactionsThatOnlyReadAreDivided(t *testing.T) {
	n := newFakeNode(t, 16)
	n.rules.Coordinator, n.rules.OneLook = true, true
	n.fail = func(r *request.Request) *request.Failure {
		if r.Coordinated {
			t.Errorf("the coordinator gets %s", r.Commands[0].Spec.Name)
		}
		return nil
	}
	c := newTestServer(t, Config{MaxOutput: 1 << 20}, n).dial()
	c.raw("SET a 1\r\nHSET b f v\r\n", "+OK\r\n:1\r\n")
	queued := func(commands int) string { return "+OK\r\n" + strings.Repeat("+QUEUED\r\n", commands) }
	c.raw("MULTI\r\nGET a\r\nHGETALL b\r\nXREAD STREAMS q 0\r\nEXEC\r\n", queued(3)+"*3\r\n$1\r\n1\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n*-1\r\n")
	c.raw("MULTI\r\nHLEN b\r\nPING\r\nGET a\r\nSELECT 1\r\nGET a\r\nEXEC\r\n", queued(5)+"*5\r\n:1\r\n+PONG\r\n$1\r\n1\r\n+OK\r\n$-1\r\n")

	var gets string
	for i := range 20 {
		c.want(`"OK"`, "SET", fmt.Sprint("key:", i), strings.Repeat("x", 1<<20))
		gets += fmt.Sprint("GET key:", i, "\r\n")
	}
	const tooLong = "-ERR the values take more than 16777216 bytes (CONFIG SET command-memory-limit); ask for fewer keys at a time\r\n"
	c.raw("MULTI\r\n"+gets+"EXEC\r\n", queued(20)+tooLong)
	c.raw("MULTI\r\nPING\r\n"+gets+"EXEC\r\nPING\r\n", queued(21)+tooLong+"+PONG\r\n")
}
