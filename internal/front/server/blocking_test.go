package server

import (
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// waitForBlocked returns when n clients wait for data.
func (s *testServer) waitForBlocked(n int64) {
	s.t.Helper()
	for end := time.Now().Add(eventTimeout); s.blocked.Load() != n; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatalf("%d clients wait for data, want %d", s.blocked.Load(), n)
		}
	}
}

// Job queues wait for their next job with these commands. Each gets it when another client adds it, and null after the timeout.
func TestCommandsThatWait(t *testing.T) {
	for _, c := range []struct{ wait, add, reply string }{
		{"BLPOP none q 5", "RPUSH q a b", `["q" "a"]`},
		{"BRPOP none q 5", "RPUSH q a b", `["q" "b"]`},
		{"BLMOVE q r LEFT RIGHT 5", "RPUSH q a b", `"a"`},
		{"BLMOVEM q r LEFT LEFT 5 EXACTLY 2 OBO", "RPUSH q a b c", `["b" "a"]`},
		{"XREAD MAXCOUNT 1 MAXSIZE 1 BLOCK 5000 STREAMS q q $ $", "XADD q 1-1 f v", `[["q" [["1-1" ["f" "v"]]]]]`},
		{"BRPOPLPUSH q r 5", "RPUSH q a b", `"b"`},
		{"BLMPOP 5 2 none q LEFT COUNT 3", "RPUSH q a b", `["q" ["a" "b"]]`},
		{"BZPOPMIN none q 5", "ZADD q 1 a 2 b", `["q" "a" "1"]`},
		{"BZPOPMAX none q 5", "ZADD q 1 a 2 b", `["q" "b" "2"]`},
		{"BZMPOP 5 1 q MIN", "ZADD q 1 a 2 b", `["q" [["a" "1"]]]`},
		{"XREAD BLOCK 5000 STREAMS q none 0 0", "XADD q 1-1 f v", `[["q" [["1-1" ["f" "v"]]]]]`},
		{"XREAD BLOCK 5000 STREAMS q $", "XADD q 1-1 f v", `[["q" [["1-1" ["f" "v"]]]]]`},
		{"XREADGROUP GROUP g c BLOCK 5000 STREAMS s >", "XADD s 2-1 f v", `[["s" [["2-1" ["f" "v"]]]]]`},
	} {
		t.Run(c.wait, func(t *testing.T) {
			s := newTestServer(t, Config{}, newFakeNode(t, 1))
			waiting, other := s.dial(), s.dial()
			other.do("XADD", "s", "1-1", "f", "v")
			other.do("XGROUP", "CREATE", "s", "g", "$")
			waiting.send([]byte(c.wait + "\r\nPING\r\n"))
			s.waitForBlocked(1)
			other.do(strings.Fields(c.add)...)
			if got := waiting.reply(); got != c.reply {
				t.Errorf("got %s, want %s", got, c.reply)
			}
			if got := waiting.reply(); got != `"PONG"` {
				t.Errorf("the next command of the pipeline got %s", got)
			}
			other.do("DEL", "q")
			waiting.raw("BLPOP none 0.01\r\nXREAD BLOCK 1 STREAMS none 0\r\nPING\r\n", "*-1\r\n*-1\r\n+PONG\r\n")
		})
	}
}

// A mistake is reported at once, and not only when there is data.
func TestAWrongCommandDoesNotWait(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 1))
	for _, line := range []string{
		"BLMPOP 0.01 1 q LEFT COUNT 0", "BLMPOP 0.01 1 q UP", "BZMPOP 0.01 1 q MIN COUNT x", "BZMPOP 0.01 1 q LEFT", "BLMOVE q r UP LEFT 0.01",
		"BLPOP q soon", "XREAD BLOCK 10 COUNT x STREAMS q 0", "XREAD BLOCK 10 STREAMS q x",
	} {
		if got := s.dial().do(strings.Fields(line)...); !strings.Contains(got, "ERR") {
			t.Errorf("%s answers %s", line, got)
		}
	}
}

// In a transaction nothing can be added while it runs, so the commands do not wait.
func TestTransactionsDoNotWait(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	c.raw("MULTI\r\nBLPOP none 0\r\nXREAD BLOCK 0 STREAMS none 0\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n*-1\r\n*-1\r\n")
}

// CLIENT UNBLOCK ends the wait of a client, and CLIENT LIST shows the waiting clients.
func TestClientUnblock(t *testing.T) {
	node := newFakeNode(t, 1)
	node.stored = func(_, out []byte) []byte { return resp.AppendInt(resp.AppendInt(resp.AppendArray(out, 2), 700), 2) }
	s := newTestServer(t, Config{}, node)
	waiting, other := s.dial(), s.dial()
	const unblocked = "(error) UNBLOCKED client unblocked via CLIENT UNBLOCK"
	for _, c := range []struct{ command, reason, reply string }{
		{"BLPOP none 0", "", "(nil)"},
		{"BLPOP none 0", "TIMEOUT", "(nil)"},
		{"BLPOP none 0", "ERROR", unblocked},
		{"WAIT 3 0", "", "(integer) 2"},
		{"WAIT 3 0", "ERROR", unblocked},
	} {
		waiting.send([]byte(c.command + "\r\n"))
		s.waitForBlocked(1)
		if list := other.do("CLIENT", "LIST", "ID", "1"); !strings.Contains(list, " flags=b ") {
			t.Errorf("CLIENT LIST does not show that the client waits: %s", list)
		}
		other.want("(integer) 1", strings.Fields("CLIENT UNBLOCK 1 "+c.reason)...)
		if got := waiting.reply(); got != c.reply {
			t.Errorf("%s, %s: got %s", c.command, c.reason, got)
		}
		s.waitForBlocked(0)
	}
	other.want("(integer) 0", "CLIENT", "UNBLOCK", "1")
	other.want("(integer) 0", "CLIENT", "UNBLOCK", "77")
	other.want("(error) ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR", "CLIENT", "UNBLOCK", "1", "now")
	other.want("(error) ERR value is not an integer or out of range", "CLIENT", "UNBLOCK", "x")
}

// A client that disconnects while it waits must not keep its session, nor take an element that arrives later, even if it has sent
// more commands, as libraries do to keep connections alive. It gets no reply: BullMQ would report an error whenever a worker stops.
func TestClientsThatLeaveWhileTheyWait(t *testing.T) {
	node := newFakeNode(t, 1)
	node.record = true
	s := newTestServer(t, Config{}, node)
	for i, more := range []string{"", "PING\r\n"} {
		waiting, other := s.dial(), s.dial()
		waiting.send([]byte("BLPOP q 0\r\n"))
		s.waitForBlocked(1)
		waiting.send([]byte(more))
		if err := waiting.conn.(impatient).Conn.(*net.TCPConn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		// The system resets a connection that is closed with unread input.
		if rest, err := io.ReadAll(waiting.conn); err != nil && !errors.Is(err, syscall.ECONNRESET) || len(rest) != 0 {
			t.Errorf("the client that has left gets %q, %v", rest, err)
		}
		s.waitForBlocked(0)
		other.want("(integer) 1", "RPUSH", "q", "a")
		other.want(`["a"]`, "LRANGE", "q", "0", "-1")
		declined := func() int {
			node.mu.Lock()
			defer node.mu.Unlock()
			return strings.Count(strings.Join(node.seen, ""), `["_elements" "-1"`)
		}
		for end := time.Now().Add(eventTimeout); declined() != i+1; time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("the leader does not learn that the client has left, so the next one waits in vain")
			}
		}
		other.do("DEL", "q")
	}
}

// There is data, but the leader's answer takes longer than the client's timeout.
func TestAShortTimeoutFindsData(t *testing.T) {
	node := newFakeNode(t, 1)
	s := newTestServer(t, Config{}, node)
	waiting := s.dial()
	waiting.want("(integer) 1", "RPUSH", "q", "a")
	hold := make(chan struct{})
	node.mu.Lock()
	node.hold = hold
	node.mu.Unlock()
	waiting.send([]byte("BLPOP q 0.001\r\n"))
	s.waitForBlocked(1)
	time.Sleep(5 * time.Millisecond) // until the timeout has passed
	close(hold)
	if got := waiting.reply(); got != `["q" "a"]` {
		t.Errorf("got %s", got)
	}
}

// The leader's answer is only a hint. A command that finds nothing after its timeout does not ask again.
func TestAWrongHintProlongsNoTimeout(t *testing.T) {
	var hints atomic.Int64
	node := newFakeNode(t, 1)
	node.clock = func() time.Duration { return time.Duration(hints.Load()) * 30 * time.Millisecond }
	node.fail = func(r *request.Request) *request.Failure {
		if !isCondition(r) {
			return nil
		}
		hints.Add(1)
		return &request.Failure{Outcome: request.Busy} // the session then tries its command
	}
	s := newTestServer(t, Config{}, node)
	s.dial().raw("XREAD BLOCK 50 STREAMS s 0\r\n", "*-1\r\n")
	if n := hints.Load(); n != 2 {
		t.Errorf("the session asked %d times in 50 ms, though each answer took 30 ms", n)
	}
}

// A key of another type is an error, however long the node takes before it asks the leader.
func TestASlowNodeReportsTheWrongType(t *testing.T) {
	var calls atomic.Int64
	node := newFakeNode(t, 1)
	node.clock = func() time.Duration { return time.Duration(calls.Add(1)) * 2 * time.Millisecond }
	c := newTestServer(t, Config{}, node).dial()
	c.do("SET", "q", "text")
	c.wantPrefix("(error) WRONGTYPE", "BLPOP", "q", "0.1")
}

// A leader's queue may still hold the commands of an attempt that has timed out, although the command goes on and succeeds.
func TestAFailedAttemptKeepsTheInputBuffer(t *testing.T) {
	s := &waitingSession{c: new(session), batch: new(batch)}
	for i, step := range []struct {
		failure *request.Failure
		kept    bool
	}{{nil, false}, {&request.Failure{Outcome: request.NotLeader}, true}, {nil, true}} {
		s.AfterAttempt(&request.Request{Failure: step.failure})
		if s.batch.failed != step.kept {
			t.Errorf("after attempt %d, the buffer is kept: %t", i, s.batch.failed)
		}
	}
}
