package server

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// failOnce lets the next request of a node end with CLUSTERDOWN.
func failOnce(node *fakeNode) {
	node.mu.Lock()
	defer node.mu.Unlock()
	node.fail = func(*request.Request) *request.Failure {
		node.fail = nil
		return &request.Failure{Outcome: request.NoMajority, Message: "no majority"}
	}
}

// wantReplies compares the first words of the next replies.
func (c *client) wantReplies(prefixes ...string) {
	c.t.Helper()
	for i, prefix := range prefixes {
		if got := c.reply(); !strings.HasPrefix(strings.TrimPrefix(got, "(error) "), prefix) {
			c.t.Errorf("reply %d is %.200s, want %s", i+1, got, prefix)
		}
	}
}

// The commands that a client has sent before it could know of a failure change nothing, in whichever batch they arrive. A
// command that follows the replies at once is served.
func TestPipelineStopsWritingAfterAFailure(t *testing.T) {
	for _, rest := range []string{"RPUSH l 2", "PUBLISH c m", "FLUSHALL", "BLPOP kept 0", "EVAL return 0"} {
		synctest.Test(t, func(t *testing.T) {
			node := newFakeNode(t, 1)
			c := newPipedServer(t, Config{}, node).patient()
			c.want("(integer) 1", "RPUSH", "kept", "x")
			failOnce(node)
			go func() {
				for _, line := range []string{"RPUSH l 1", rest, "RPUSH l 3"} {
					_, _ = io.WriteString(c.conn, line+"\r\n") // a missing reply shows an error
					time.Sleep(pipelinePause / 2)
				}
			}()
			refusal := "CLUSTERDOWN an earlier command"
			if rest == "PUBLISH c m" { // it needs no tablet
				refusal = "TRYAGAIN an earlier command"
			}
			c.wantReplies("CLUSTERDOWN no majority", refusal, "CLUSTERDOWN an earlier command")
			c.want("(integer) 1", "RPUSH", "l", "1")
			c.want("(integer) 1", "LLEN", "kept")
		})
	}
}

// No reply asks for a retry if another command of the pipeline has had an effect.
func TestFailuresOfTheSessionAreUncertainAfterAWrite(t *testing.T) {
	node := newFakeNode(t, 1)
	node.remote = func(uint32) bool { return true }
	c := newTestServer(t, Config{}, node).dial()
	for _, failing := range []string{"DBSIZE", "WATCH k", "GET k", "FLUSHALL", "SCRIPT LOAD return"} {
		failOnce(node)
		c.send([]byte("PUBLISH c m\r\n" + failing + "\r\n"))
		c.wantReplies("(integer) 0", "UNCERTAIN other commands of the pipeline may take effect, but not this one: CLUSTERDOWN")
		failOnce(node)
		c.send([]byte(failing + "\r\n"))
		c.wantReplies("CLUSTERDOWN")
	}
}

// A client may write a whole pipeline before it reads, and may take its time.
func TestPipelineThatIsWrittenWhole(t *testing.T) {
	const n = 20_000
	value := strings.Repeat("v", 1000)
	exchange := func(t *testing.T, s *testServer, pause time.Duration) {
		c := s.dial()
		c.want(`"OK"`, "SET", value, value)
		c.send(bytes.Repeat(resp.AppendCommand(nil, "GET", value), n)) // more than the buffers of sockets hold
		time.Sleep(pause)
		want := bytes.Repeat(resp.AppendBulk(nil, value), n)
		got := make([]byte, len(want))
		if _, err := io.ReadFull(c.conn, got); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("the replies are wrong or missing: %v", err)
		}
		c.want(`"PONG"`, "PING")
		c.want(`"PONG"`, "PING")
		if held := s.Metrics().InputBytes; held != 0 {
			t.Errorf("the connection still holds %d bytes of input", held)
		}
	}
	exchange(t, newTestServer(t, Config{}, newFakeNode(t, 16)), 0)
	synctest.Test(t, func(t *testing.T) {
		exchange(t, newPipedServer(t, Config{IdleTimeout: time.Minute}, newFakeNode(t, 16)), time.Hour)
	})
}

// A client that never reads loses its connection when its commands exceed their memory. One that reads slowly only waits.
func TestPipelineBeyondItsMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{MaxValue: 1 << 19, MaxInput: 1 << 20}, newFakeNode(t, 16))
		value := strings.Repeat("v", 1000)
		commands := bytes.Repeat(resp.AppendCommand(nil, "ECHO", value), 4000)
		if n, err := s.patient().conn.Write(commands); err == nil || n < 3<<18 || n > 1<<20 {
			t.Errorf("the node has taken %d bytes, want three quarters of 1 MiB and an error: %v", n, err)
		}
		synctest.Wait()
		if m := s.Metrics(); m.Dropped["slow"] != 1 || m.InputBytes != 0 {
			t.Errorf("dropped %v, and %d bytes of input are held", m.Dropped, m.InputBytes)
		}

		c := s.patient()
		go c.conn.Write(commands)
		for range 4000 {
			time.Sleep(10 * time.Millisecond)
			c.wantReplies(`"v`)
		}
	})
}

// Clients connect again and repeat a waiting command if its connection closes. An error would reach the program.
func TestWaitingClientsGetNoErrorWhenTheNodeStops(t *testing.T) {
	for _, waiting := range []string{"BLPOP l 0", "XREAD BLOCK 0 STREAMS s $", "WAIT 9 0", "CLIENT PAUSE 100000\r\nGET k"} {
		synctest.Test(t, func(t *testing.T) {
			node := newFakeNode(t, 1)
			node.stored = func(_, out []byte) []byte { return append(out, "*2\r\n:1\r\n:0\r\n"...) }
			s := newPipedServer(t, Config{}, node)
			c := s.patient()
			c.send([]byte(waiting + "\r\nPING\r\n"))
			time.AfterFunc(time.Second, func() { _ = s.Close(t.Context()) }) // the cleanup checks the result
			if got, _ := io.ReadAll(c.conn); strings.TrimPrefix(string(got), "+OK\r\n") != "" {
				t.Errorf("%q is answered with %q", waiting, got)
			}
		})
	}
}

// A failure of one tablet does not stop the writes to others, also if these arrive later. It asks for a retry only if there
// are none.
func TestFailureBeforeFurtherInput(t *testing.T) {
	for rest, replies := range map[string][]string{
		"INCR b": {"UNCERTAIN", "(integer) 1"}, "GET b": {"CLUSTERDOWN", "(nil)"}, "INCR a": {"CLUSTERDOWN", "CLUSTERDOWN"},
	} {
		synctest.Test(t, func(t *testing.T) {
			node := newFakeNode(t, 2) // a and b lie in different halves
			c := newPipedServer(t, Config{}, node).patient()
			failOnce(node)
			c.send([]byte("INCR a\r\n"))
			c.send([]byte(rest + "\r\n"))
			c.wantReplies(replies...)
		})
	}
}

// FUNCTION LOAD asks for no retry when its library stands in one tablet: the retry would find that it exists.
func TestHalfCopiedLibraryIsUncertain(t *testing.T) {
	node := newFakeNode(t, 2)
	node.remote = func(uint32) bool { return true }
	node.fail = func(r *request.Request) *request.Failure {
		if r.Commands[0].Spec.Name == "_function" {
			return nil
		}
		return &request.Failure{Outcome: request.NotLeader, Message: "no leader"}
	}
	newTestServer(t, Config{}, node).dial().wantPrefix("(error) UNCERTAIN the libraries have been changed",
		"FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return 1 end)")
}

// CONFIG SET may wait as long as a write. If the two waits added up, the client would give up first, and send the write again.
func TestConfigSetDoesNotWaitAfterATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := newFakeNode(t, 1)
		c := newPipedServer(t, Config{}, node).patient()
		node.fail = func(q *request.Request) *request.Failure {
			time.Sleep(4 * time.Second)
			q.Deadline = 1 // has passed
			return &request.Failure{Outcome: request.NoMajority, Message: "no majority"}
		}
		c.send([]byte("INCR a\r\nCONFIG SET maxmemory 512Mi\r\n"))
		c.wantReplies("CLUSTERDOWN no majority", "CLUSTERDOWN an earlier command")
		time.Sleep(time.Minute)
		c.want(`"OK"`, "CONFIG", "SET", "maxmemory", "512Mi")
		c.want(`["maxmemory" "536870912"]`, "CONFIG", "GET", "maxmemory")
	})
}
