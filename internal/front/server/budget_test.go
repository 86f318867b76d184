package server

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/resp"
)

// half is a SET with a value of 1 MiB that lacks its last byte.
var half = []byte("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1048576\r\n" + strings.Repeat("x", 1<<20-1))

// A client that stops in the middle of a command loses its connection, so that its memory is freed. An idle client
// stays.
func TestHalfACommandIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{}, newFakeNode(t, 16))
		idle, stuck := s.patient(), s.patient()
		idle.send([]byte("PI"))
		time.Sleep(20 * time.Second)
		idle.send([]byte("NG\r\n"))
		if got := idle.reply(); got != `"PONG"` {
			t.Error(got)
		}
		begun := time.Now()
		stuck.send(half)
		stuck.closed()
		if took := time.Since(begun); took < 30*time.Second || took > 34*time.Second {
			t.Errorf("closed after %v", took)
		}
		if m := s.Metrics(); m.Dropped["slow_command"] != 1 || m.InputBytes != 0 {
			t.Errorf("%d dropped, %d bytes in use", m.Dropped["slow_command"], m.InputBytes)
		}
		time.Sleep(time.Hour)
		idle.want(`"PONG"`, "PING")
	})
}

// Many clients that each send half of a large value must not exhaust the node's memory or block other clients.
func TestHalfCommandsDoNotStopOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{MaxValue: 1 << 20, MaxInput: 3 << 20}, newFakeNode(t, 16))
		for range 20 {
			c := s.patient()
			go c.conn.Write(half) // fails when the connection is closed
		}
		synctest.Wait()
		if m := s.Metrics(); m.InputBytes > m.MaxInputBytes+1<<20 { // one command may exceed the limit
			t.Errorf("%d bytes are in use", m.InputBytes)
		}
		begun := time.Now()
		c := s.patient()
		c.want(`"OK"`, "SET", "small", "v")
		if took := time.Since(begun); took != 0 {
			t.Errorf("a short command waited %v", took)
		}
		c.want(`"OK"`, "SET", "large", strings.Repeat("x", 1<<20))
		if took := time.Since(begun); took > 20*time.Second {
			t.Errorf("a long command waited %v", took)
		}
		if n := s.Metrics().Dropped["no_memory"]; n != 0 {
			t.Errorf("%d got an OOM error", n)
		}
	})
}

// A client that waits for data with a long command must not stop one that exceeds the budget. Nor may such clients pile up beyond it.
func TestALongCommandBesideABlockedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{MaxValue: 1 << 20, MaxInput: 1 << 20}, newFakeNode(t, 1))
		xread := func(streams int) []byte {
			keys := strings.Repeat(strings.Repeat("k", 1000)+" ", streams)
			return resp.AppendCommand(nil, strings.Fields("XREAD BLOCK 0 STREAMS "+keys+strings.Repeat("0 ", streams))...)
		}
		s.patient().send(xread(100))
		synctest.Wait()
		if s.blocked.Load() != 1 || s.Metrics().InputBytes == 0 {
			t.Fatalf("%d clients are blocked with %d bytes", s.blocked.Load(), s.Metrics().InputBytes)
		}
		c := s.patient()
		c.want(`"OK"`, "MULTI")
		c.want(`"QUEUED"`, "SET", "k", strings.Repeat("x", 1<<20))
		c.want(`["OK"]`, "EXEC")
		c.conn.Close()
		for range 10 {
			go s.patient().conn.Write(xread(400)) // fails when the connection is closed
			synctest.Wait()
		}
		if m := s.Metrics(); m.InputBytes > m.MaxInputBytes+1<<20 || m.Waiting == 0 {
			t.Errorf("%d bytes are in use, and %d clients wait for memory", m.InputBytes, m.Waiting)
		}
	})
}

// newLongValues returns a server with 4 MiB for replies and n values of 1 MiB.
func newLongValues(t *testing.T, n int, set func(*fakeNode)) *testServer {
	node := newFakeNode(t, 16)
	set(node)
	s := newPipedServer(t, Config{MaxReplies: 4 << 20}, node)
	c := s.patient()
	for i := range n {
		c.want(`"OK"`, "SET", fmt.Sprint("long:", i), strings.Repeat("x", 1<<20))
	}
	return s
}

// Clients that request long values and do not receive them must not exhaust the node's memory or block other clients.
func TestSlowReadersAreBounded(t *testing.T) {
	for name, set := range map[string]func(*fakeNode){
		"copied": func(*fakeNode) {},
		"lent":   func(n *fakeNode) { n.lend = true },
		"remote": func(n *fakeNode) {
			n.remote = func(uint32) bool { return true }
			n.hold = make(chan struct{}) // several sessions may query one tablet
			close(n.hold)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newLongValues(t, 20, set)
				for i := range 20 {
					s.patient().send([]byte(fmt.Sprintf("GET long:%d\r\nGET long:%d\r\n", i, (i+1)%20)))
				}
				synctest.Wait()
				if m := s.Metrics(); m.ReplyBytes > m.MaxReplyBytes || m.ReplyBytes < m.MaxReplyBytes/2 || m.Waiting == 0 {
					t.Errorf("replies take %d of %d bytes, %d connections wait", m.ReplyBytes, m.MaxReplyBytes, m.Waiting)
				}
				begun := time.Now()
				c := s.patient()
				c.want(`"OK"`, "SET", "short", "v")
				c.want(`"v"`, "GET", "short")
				if took := time.Since(begun); took != 0 {
					t.Errorf("a short reply waited %v", took)
				}
				if got := c.do("GET", "long:3"); len(got) != 1<<20+2 {
					t.Errorf("a client that reads got %.100s after %v", got, time.Since(begun))
				}
				if m := s.Metrics(); m.Dropped["slow"] == 0 && name != "lent" { // lent values are in memory already
					t.Error("no slow reader was dropped")
				}
			})
		})
	}
}

// All clients that wait for the same value continue as soon as one of them holds it.
func TestReadersOfOneValueWaitTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLongValues(t, 6, func(n *fakeNode) { n.lend = true })
		for i := range 60 {
			s.patient().send([]byte(fmt.Sprintf("GET long:%d\r\n", i%6)))
		}
		synctest.Wait()
		begun := time.Now()
		if got := s.patient().do("GET", "long:5"); len(got) != 1<<20+2 || time.Since(begun) > 2*time.Second {
			t.Errorf("got %.100s after %v", got, time.Since(begun))
		}
	})
}

// A client waits for at most one slow reader of another address, not for all of them.
func TestOneAddressDoesNotTakeAllTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLongValues(t, 20, func(*fakeNode) {})
		for i := range 100 {
			s.dialFrom(t, "10.0.0.1").send([]byte(fmt.Sprintf("GET long:%d\r\n", i%20)))
		}
		synctest.Wait()
		begun := time.Now()
		if got := s.dialFrom(t, "10.0.0.2").do("GET", "long:3"); len(got) != 1<<20+2 || time.Since(begun) > 2*time.Second {
			t.Errorf("got %.100s after %v", got, time.Since(begun))
		}
	})
}

// Any number of clients may read the same value: it is in memory only once.
func TestAValueIsNotCopiedForEachReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLongValues(t, 1, func(n *fakeNode) { n.lend = true })
		var readers []*client
		for range short.Choose(50, 8) {
			c := s.patient()
			c.send([]byte("GET long:0\r\nPING\r\n"))
			readers = append(readers, c)
		}
		synctest.Wait()
		if m := s.Metrics(); m.ReplyBytes > 3<<20 || m.Waiting > 0 {
			t.Errorf("50 replies of one value take %d bytes, %d connections wait", m.ReplyBytes, m.Waiting)
		}
		for _, c := range readers {
			if a, b := c.reply(), c.reply(); len(a) != 1<<20+2 || b != `"PONG"` {
				t.Errorf("got %.100s and %s", a, b)
			}
		}
		if n := s.Metrics().ReplyBytes; n != 0 {
			t.Errorf("%d bytes were never given back", n)
		}
	})
}

// Clients that receive their replies wait for each other, and all get them in order and with the right values.
func TestClientsThatReadAreServed(t *testing.T) {
	for _, lend := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newLongValues(t, 10, func(n *fakeNode) {
				n.lend = lend
				n.hold = make(chan struct{}) // several sessions may write to one tablet
				close(n.hold)
			})
			var all sync.WaitGroup
			for i := range short.Choose(10, 3) {
				c := s.patient()
				all.Go(func() {
					var stream []byte
					own := fmt.Sprint("own:", i)
					for k := range 5 {
						stream = resp.AppendCommand(stream, "GET", fmt.Sprint("long:", (i+k)%10))
						stream = resp.AppendCommand(stream, "SET", own, fmt.Sprint(k))
						stream = resp.AppendCommand(stream, "GET", own)
						stream = resp.AppendCommand(stream, "MGET", "long:1", "long:2")
					}
					c.send(stream)
					for k := range 5 {
						long, set, get := c.value(), c.reply(), c.reply()
						if len(long.Text) != 1<<20 || set != `"OK"` || get != fmt.Sprintf("%q", fmt.Sprint(k)) {
							t.Errorf("round %d: %.80s, %s, %s", k, long, set, get)
						}
						if both := c.value(); len(both.Elems) != 2 || len(both.Elems[0].Text) != 1<<20 || len(both.Elems[1].Text) != 1<<20 {
							t.Errorf("round %d: MGET: %d values, %.80s", k, len(both.Elems), both)
						}
					}
				})
			}
			all.Wait()
			synctest.Wait() // a session gives the bytes back after its client has read them
			if m := s.Metrics(); m.ReplyBytes != 0 || m.Dropped["slow"] != 0 {
				t.Errorf("%d bytes were never given back, %d clients were dropped", m.ReplyBytes, m.Dropped["slow"])
			}
		})
	}
}

// A node that stops does not wait for connections that wait for memory.
func TestCloseWhileOthersWaitForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLongValues(t, 20, func(*fakeNode) {})
		for i := range 20 {
			c := s.patient()
			c.send([]byte(fmt.Sprintf("GET long:%d\r\n", i)))
			defer io.Copy(io.Discard, c.conn)
		}
		synctest.Wait()
		begun := time.Now()
		if err := s.Close(t.Context()); err != nil || time.Since(begun) > s.cfg.CloseTimeout {
			t.Errorf("%v after %v", err, time.Since(begun))
		}
	})
}

// A long pipeline is read in larger parts while there is memory. It must not wait for it, or cost others their
// connection.
func TestAPipelineDoesNotWaitForLargerParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := New(Config{MaxValue: 1 << 19, MaxInput: 1 << 20}, newFakeNode(t, 16))
		if err != nil {
			t.Fatal(err)
		}
		slow := newSession(s, &scriptConn{}, 1)
		slow.reserve(1 << 20)
		slow.receiving.StayPassive()
		conn := &scriptConn{script: []byte(strings.Repeat("PING\r\n", 50_000)), left: 1}
		c := newSession(s, conn, 2)
		c.rd.Waiting = func() int { return len(conn.script) - conn.at }
		begun := time.Now()
		c.serve()
		if took := time.Since(begun); took != 0 || slow.killed.Load() || c.commands.Load() != 50_000 {
			t.Errorf("%d commands took %v; the slow client was dropped: %t", c.commands.Load(), took, slow.killed.Load())
		}
	})
}

// A connection that is closed while it waits for memory ends at once.
func TestAClosedConnectionDoesNotWaitForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLongValues(t, 20, func(*fakeNode) {})
		for i := range 20 {
			s.patient().send([]byte(fmt.Sprintf("GET long:%d\r\n", i)))
		}
		synctest.Wait()
		waiting := s.Metrics().Waiting
		for _, c := range s.all() {
			if !c.writing { // the others hold the memory
				c.sending.Drop(0)
			}
		}
		synctest.Wait()
		if m := s.Metrics(); waiting == 0 || m.Waiting != 0 {
			t.Errorf("%d of %d connections wait", m.Waiting, waiting)
		}
	})
}

// After RESET, the deadline for the password counts, whatever the client sent before.
func TestResetBringsTheDeadlineForThePasswordBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{Password: "secret"}, newFakeNode(t, 16))
		c := s.patient()
		c.want(`"OK"`, "AUTH", "secret")
		c.send([]byte("PI"))
		synctest.Wait()
		c.send([]byte("NG\r\nRESET\r\n"))
		if a, b := c.reply(), c.reply(); a != `"PONG"` || b != `"RESET"` {
			t.Fatal(a, b)
		}
		begun := time.Now()
		c.closed()
		if took := time.Since(begun); took > s.cfg.AuthTimeout+time.Second {
			t.Errorf("closed after %v", took)
		}
	})
}
