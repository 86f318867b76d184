package server

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
)

// published returns a message as of a channel.
func published(text string) *message {
	out := append([]byte(nil), ">2\r\n"...)
	return newMessage(resp.AppendBulk(resp.AppendBulk(out, "message"), text))
}

// session returns the session of the latest client.
func (s *testServer) session() *session {
	s.t.Helper()
	synctest.Wait()
	all := s.all()
	return all[len(all)-1]
}

// next reads one reply or message and returns it with its kind.
func (c *client) next() string {
	c.t.Helper()
	v, err := c.in.Read()
	if err != nil {
		c.t.Fatalf("read a reply: %v", err)
	}
	return string(v.Kind) + v.String()
}

// A message arrives at once while the server waits for the client, and while the client waits for a reply. It has the
// form that the client's version of the protocol demands.
func TestMessagesArriveAtAnyTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := newFakeNode(t, 16)
		s := newPipedServer(t, Config{}, node)
		c := s.patient()
		to := s.session()
		to.push(published("a"))
		if got := c.next(); got != `*["message" "a"]` {
			t.Errorf("RESP2: %s", got)
		}
		c.wantPrefix(`["server"`, "HELLO", "3")
		to.push(published("b"))
		if got := c.next(); got != `>["message" "b"]` {
			t.Errorf("RESP3: %s", got)
		}

		node.hold = make(chan struct{})
		c.send([]byte("PING\r\nSET a 1\r\nPING\r\n"))
		synctest.Wait()
		to.push(published("c"))
		if got := c.next(); got != `>["message" "c"]` {
			t.Errorf("while the client waits for a reply: %s", got)
		}
		close(node.hold)
		for _, want := range []string{`+"PONG"`, `+"OK"`, `+"PONG"`} {
			if got := c.next(); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	})
}

// Messages lie between the replies of a long pipeline, never within one, and both keep their order.
func TestMessagesLieBetweenReplies(t *testing.T) {
	for _, lend := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			node := newFakeNode(t, 16)
			node.lend = lend
			node.remote = func(tablet uint32) bool { return tablet%3 == 0 }
			node.async = true
			s := newPipedServer(t, Config{MaxOutput: 1 << 20}, node)
			c := s.patient()
			long := strings.Repeat("x", 300_000)
			c.want(`"OK"`, "SET", "long", long)
			c.want(`"OK"`, "SET", "short", "y")
			c.wantPrefix(`["server"`, "HELLO", "3")
			to := s.session()

			const rounds, pushers, messages = 40, 4, 200
			var all sync.WaitGroup
			defer all.Wait()
			for i := range pushers {
				all.Go(func() {
					for k := range messages {
						to.push(published(fmt.Sprintf("%d:%d %s", i, k, long[:k%7*3000])))
						if k%10 == 0 {
							time.Sleep(time.Millisecond)
						}
					}
				})
			}
			all.Go(func() {
				for range rounds {
					_, _ = c.conn.Write([]byte("GET long\r\nGET short\r\nMGET long short\r\nHELLO 3\r\nGET short\r\n"))
					time.Sleep(time.Millisecond)
				}
			})
			replies, latest := 0, make([]int, pushers)
			for replies < 5*rounds || latest[0]+latest[1]+latest[2]+latest[3] < pushers*messages {
				v, err := c.in.Read()
				if err != nil {
					t.Fatal(err)
				}
				if v.Kind == '>' {
					var from, number int
					if _, err := fmt.Sscanf(string(v.Elems[1].Text), "%d:%d", &from, &number); err != nil || number != latest[from] {
						t.Fatalf("message %.40s is out of order: %v", v.Elems[1].Text, err)
					}
					latest[from]++
					continue
				}
				right := false
				switch replies % 5 {
				case 0:
					right = len(v.Text) == len(long)
				case 1, 4:
					right = string(v.Text) == "y"
				case 2:
					right = len(v.Elems) == 2 && len(v.Elems[0].Text) == len(long)
				case 3:
					right = v.Kind == '%'
				}
				if !right {
					t.Fatalf("reply %d is %.100s", replies, v)
				}
				replies++
			}
		})
	}
}

// A client that changes its protocol gets each message in the version that it expects at this point of the stream.
func TestMessagesChangeTheirProtocolWithTheReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{}, newFakeNode(t, 16))
		c := s.patient()
		to := s.session()
		for i := range 5 {
			to.push(published(fmt.Sprint(i)))
		}
		c.send([]byte("PING\r\nHELLO 3\r\nPING\r\n"))
		synctest.Wait()
		to.push(published("late"))
		proto := "*"
		for range 9 {
			got := c.next()
			switch {
			case strings.HasPrefix(got, "%"):
				proto = ">"
			case strings.Contains(got, "message") && !strings.HasPrefix(got, proto):
				t.Errorf("got %s, want %s", got, proto)
			}
		}
		if proto != ">" {
			t.Error("no reply to HELLO")
		}
	})
}

// Many clients that do not read their messages lose their connection at the bound. Together they need hardly
// more memory than one, because they share the messages, and a client that reads is not affected.
func TestClientsBehindWithMessagesAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{MaxPushed: 4 << 20, MaxReplies: 16 << 20}, newFakeNode(t, 16))
		for range 50 {
			s.patient()
		}
		reader := s.patient()
		synctest.Wait()
		sessions := s.all()
		text := strings.Repeat("x", 100_000)
		for i := range 60 {
			if m := s.Metrics(); i == 40 && (m.Connections != 51 || m.ReplyBytes > 9<<20) {
				t.Errorf("%d connections, their messages take %d bytes", m.Connections, m.ReplyBytes)
			}
			m := published(fmt.Sprint(i, text))
			for _, c := range sessions {
				c.push(m)
			}
			if got := reader.reply(); !strings.HasPrefix(got, fmt.Sprintf(`["message" "%dx`, i)) {
				t.Fatalf("message %d is %.40s", i, got)
			}
		}
		synctest.Wait()
		if m := s.Metrics(); m.Connections != 1 || m.Dropped["slow"] != 50 || m.ReplyBytes != 0 {
			t.Errorf("%d connections, %d dropped, %d bytes in use", m.Connections, m.Dropped["slow"], m.ReplyBytes)
		}
		reader.want(`"PONG"`, "PING")
	})
}

// Messages that nobody reads must not take the memory for replies from other clients.
func TestMessagesLeaveMemoryForReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLongValues(t, 2, func(*fakeNode) {})
		for range 20 {
			s.patient()
		}
		synctest.Wait()
		for i, c := range s.all() {
			for k := range 30 {
				c.push(published(strings.Repeat(fmt.Sprint(i, k), 10_000)))
			}
		}
		if m := s.Metrics(); m.ReplyBytes > m.MaxReplyBytes+1<<20 {
			t.Errorf("messages take %d bytes", m.ReplyBytes)
		}
		begun := time.Now()
		if got := s.patient().do("GET", "long:1"); len(got) != 1<<20+2 || time.Since(begun) > 2*time.Second {
			t.Errorf("got %.100s after %v", got, time.Since(begun))
		}
	})
}

// A client that receives nothing for WriteTimeout is dropped, even if it is less behind.
func TestAClientThatReadsNoMessageIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{WriteTimeout: 8 * time.Second}, newFakeNode(t, 16))
		s.patient()
		s.session().push(published("a"))
		time.Sleep(7 * time.Second)
		if m := s.Metrics(); m.Connections != 1 {
			t.Error("it was dropped too early")
		}
		time.Sleep(4 * time.Second)
		if m := s.Metrics(); m.Connections != 0 || m.Dropped["slow"] != 1 {
			t.Errorf("%d connections, %d dropped", m.Connections, m.Dropped["slow"])
		}
	})
}

// A node that stops sends the messages that it has accepted, but does not wait for a client that does not read.
func TestCloseSendsMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newPipedServer(t, Config{}, newFakeNode(t, 16))
		c := s.patient()
		to := s.session()
		s.patient()
		stuck := s.session()
		for i := range 100 {
			to.push(published(fmt.Sprint(i)))
			stuck.push(published(fmt.Sprint(i)))
		}
		begun := time.Now()
		closed := make(chan error)
		go func() { closed <- s.Close(context.Background()) }()
		synctest.Wait()
		to.push(published("too late, or not"))
		for i := range 100 {
			if got := c.next(); got != fmt.Sprintf(`*["message" "%d"]`, i) {
				t.Fatalf("message %d is %s", i, got)
			}
		}
		if _, err := io.Copy(io.Discard, c.conn); err != nil {
			t.Error(err)
		}
		if err := <-closed; err != nil || time.Since(begun) > 2*s.cfg.CloseTimeout {
			t.Errorf("%v after %v", err, time.Since(begun))
		}
		to.push(published("after the end"))
		if n := s.Metrics().ReplyBytes; n != 0 {
			t.Errorf("%d bytes in use", n)
		}
	})
}

// An operator sees with MONITOR what the clients of a node do, but no passwords.
func TestMonitor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Unix(1700000000, 42000)
		s := newPipedServer(t, Config{Password: "secret", Now: func() time.Time { return now }}, newFakeNode(t, 16))
		c, m := s.patient(), s.patient()
		m.wantPrefix("(error) NOAUTH", "MONITOR")
		m.want(`"OK"`, "AUTH", "secret")
		m.want(`"OK"`, "MONITOR")
		c.want(`"OK"`, "AUTH", "secret")
		c.send([]byte("GET a b\r\nCONFIG GET x\r\nHELLO 2 AUTH default secret\r\n"))
		for range 3 {
			c.reply()
		}
		go c.send(resp.AppendCommand(resp.AppendCommand(resp.AppendCommand(nil,
			"set", "a", "\x00\"\r\n\a\\"), "SET", "long", strings.Repeat("x", maxShown+1)), "DBSIZE"))
		for _, want := range []string{
			`"set" "a" "\x00\"\r\n\a\\"`, `"SET" "long" "` + strings.Repeat("x", maxShown) + `"... (1 more bytes)`, `"DBSIZE"`,
		} {
			v, err := m.in.Read()
			if line := "1700000000.000042 [0 pipe] " + want; err != nil || string(v.Text) != line {
				t.Errorf("got %.200s, %v; want %.200s", v.Text, err, line)
			}
			c.reply()
		}
		long := []string{"MSET"}
		for range 6 {
			long = append(long, "k", strings.Repeat("x", maxShown))
		}
		go c.send(resp.AppendCommand(nil, long...))
		if v, err := m.in.Read(); err != nil || !strings.HasSuffix(string(v.Text), `x" ... (4 more arguments)`) {
			t.Errorf("a long command: %d bytes, %v", len(v.Text), err)
		}
		c.reply()
		if list := c.do("CLIENT", "LIST"); !strings.Contains(list, "flags=O") || !strings.Contains(list, "flags=N") {
			t.Error(list)
		}
		m.want(`"RESET"`, "RESET")
		c.want(`(nil)`, "GET", "b")
		m.want(`"OK"`, "AUTH", "secret")
		m.want(`"OK"`, "MONITOR")
		m.conn.Close()
		synctest.Wait()
		if s.monitors.any.Load() {
			t.Error("a closed connection still watches")
		}
	})
}
