package server

import (
	"bytes"
	"context"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Malformed input gets the error of Redis and ends the connection, after the replies to earlier commands.
func TestProtocolErrors(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 16))
	for _, step := range []struct{ in, want string }{
		{"SET a 1\r\n*1\r\n:1\r\n", "+OK\r\n-ERR Protocol error: expected '$', got ':'\r\n"},
		{"GET a\r\n*x\r\nGET a\r\n", "$1\r\n1\r\n-ERR Protocol error: invalid multibulk length\r\n"},
		{"*1\r\n$-5\r\n", "-ERR Protocol error: invalid bulk length\r\n"},
		{"SET \"a\r\n", "-ERR Protocol error: unbalanced quotes in request\r\n"},
		{strings.Repeat("x", 70_000), "-ERR Protocol error: too big inline request\r\n"},
		{"POST / HTTP/1.1\r\nHost: localhost\r\n", "-ERR unknown command 'POST', with args beginning with: '/' 'HTTP/1.1' \r\n"},
		{"pOsT / HTTP/1.1\r\nHost: localhost\r\n", "-ERR unknown command 'pOsT', with args beginning with: '/' 'HTTP/1.1' \r\n"},
		{"hOST:localhost\r\nSET a 2\r\n", "-ERR unknown command 'hOST:localhost', with args beginning with: \r\n"},
	} {
		c := s.dial()
		c.send([]byte(step.in))
		got, err := io.ReadAll(c.conn)
		if err != nil || string(got) != step.want {
			t.Errorf("%.40q: got %q, %v; want %q", step.in, got, err, step.want)
		}
	}
}

// Oversized keys and values get an error that names the limit, and the connection stays open.
func TestOversize(t *testing.T) {
	s := newTestServer(t, Config{MaxValue: 1 << 20, MaxKey: 100}, newFakeNode(t, 16))
	c := s.dial()
	c.wantPrefix("(error) ERR an argument of 1048577 bytes is over the limit of 1048576 bytes for a value", "SET", "k", strings.Repeat("x", 1<<20+1))
	c.want("(nil)", "GET", "k")
	c.want("(error) ERR a key of 101 bytes is over the limit of 100 bytes", "SET", strings.Repeat("k", 101), "v")
	c.want("(error) ERR a key of 101 bytes is over the limit of 100 bytes", "DEL", "a", strings.Repeat("k", 101))
	c.want(`"OK"`, "SET", "k", strings.Repeat("x", 1<<20))
	c.want("(integer) 1048576", "STRLEN", "k")
	if n := s.Metrics().Oversize; n != 1 {
		t.Errorf("%d counted", n)
	}
}

// Rspamd passes the tokens of a mail as one element of KEYS.
func TestAScriptTakesLongKeys(t *testing.T) {
	c := newTestServer(t, Config{MaxKey: 100}, newFakeNode(t, 1)).dial()
	script := []string{"EVAL", "return #KEYS[2]", "2", "k", strings.Repeat("t", 101)}
	c.want("(integer) 101", script...)
	c.want(`"OK"`, "MULTI")
	c.want(`"QUEUED"`, script...)
	c.want("[(integer) 101]", "EXEC")
}

// Large values are stored and returned unchanged, even if the replies of a pipeline together exceed MaxOutput.
func TestLargeValues(t *testing.T) {
	node := newFakeNode(t, 16)
	node.remote = func(t uint32) bool { return t%2 == 1 }
	s := newTestServer(t, Config{MaxOutput: 1 << 20}, node)
	c := s.dial()
	value := bytes.Repeat([]byte("0123456789abcde\n"), 1<<16) // 1 MiB
	var stream []byte
	const n = 24
	for i := range n {
		stream = resp.AppendCommand(stream, []byte("SET"), []byte{'k', byte(i)}, value)
	}
	go c.conn.Write(stream)
	for range n {
		if got := c.reply(); got != `"OK"` {
			t.Fatal(got)
		}
	}
	stream = nil
	for i := range n {
		stream = resp.AppendCommand(stream, []byte("GET"), []byte{'k', byte(i)})
		stream = resp.AppendCommand(stream, []byte("APPEND"), []byte{'k', byte(i)}, []byte("x"))
		stream = resp.AppendCommand(stream, []byte("STRLEN"), []byte{'k', byte(i)})
	}
	c.send(stream)
	for i := range n {
		v, err := c.in.Read()
		if err != nil || !bytes.Equal(v.Text, value) {
			t.Fatalf("value %d: %d bytes, %v", i, len(v.Text), err)
		}
		if a, b := c.reply(), c.reply(); a != "(integer) 1048577" || b != a {
			t.Fatalf("value %d: APPEND %s, STRLEN %s", i, a, b)
		}
	}
	// After long replies, a session takes fewer commands at a time.
	for i := range n {
		stream = resp.AppendCommand(stream[:0:0], []byte("GET"), []byte{'k', byte(i)})
		c.send(stream)
		if v, err := c.in.Read(); err != nil || len(v.Text) != len(value)+1 {
			t.Fatal(len(v.Text), err)
		}
	}
}

// A client beyond MaxClients gets the error that libraries know, and can connect after another one has left.
func TestMaxClients(t *testing.T) {
	s := newTestServer(t, Config{MaxClients: 2}, newFakeNode(t, 16))
	a, b := s.dial(), s.dial()
	a.want(`"PONG"`, "PING")
	b.want(`"PONG"`, "PING")
	c := s.dial()
	c.want("(error) ERR max number of clients reached", "PING")
	c.closed()
	a.want(`"OK"`, "QUIT")
	a.closed()
	deadline := time.Now().Add(eventTimeout)
	for s.Metrics().Connections >= 2 && time.Now().Before(deadline) {
		time.Sleep(time.Millisecond)
	}
	s.dial().want(`"PONG"`, "PING")
	if n := s.Metrics().Rejected; n != 1 {
		t.Errorf("%d rejected", n)
	}
}

// A node that stops answers all received commands first, and does not wait forever for a request without a reply.
func TestCloseFinishesWhatIsInFlight(t *testing.T) {
	node := newFakeNode(t, 16)
	node.hold = make(chan struct{})
	s := newTestServer(t, Config{}, node)
	busy, idle := s.dial(), s.dial()
	idle.want(`"PONG"`, "PING")
	busy.send(resp.AppendCommand(resp.AppendCommand(nil, "SET", "a", "1"), "PING"))
	waitFor(t, func() bool { node.mu.Lock(); defer node.mu.Unlock(); return node.requests == 1 })

	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := s.Close(ctx); err == nil || !strings.Contains(err.Error(), "sessions were still at work") {
		t.Errorf("Close out of patience: %v", err)
	}
	idle.closed()
	close(node.hold)

	node = newFakeNode(t, 16)
	node.hold = make(chan struct{})
	s = newTestServer(t, Config{}, node)
	busy = s.dial()
	busy.send(resp.AppendCommand(resp.AppendCommand(nil, "SET", "a", "1"), "PING"))
	waitFor(t, func() bool { node.mu.Lock(); defer node.mu.Unlock(); return node.requests == 1 })
	closed := make(chan error)
	go func() { closed <- s.Close(context.Background()) }()
	waitFor(t, s.isClosing)
	close(node.hold)
	if a, b := busy.reply(), busy.reply(); a != `"OK"` || b != `"PONG"` {
		t.Errorf("in flight: %s, %s", a, b)
	}
	busy.closed()
	if err := <-closed; err != nil {
		t.Error(err)
	}
	if _, err := net.DialTimeout("tcp", s.addr, time.Second); err == nil {
		t.Error("a closed server accepts connections")
	}
}

// Commands that ask other nodes end with a timeout if there is no answer.
func TestAdminTimeout(t *testing.T) {
	node := newFakeNode(t, 16)
	node.hold = make(chan struct{})
	s := newTestServer(t, Config{AdminTimeout: 20 * time.Millisecond}, node)
	s.dial().wantPrefix("(error) TRYAGAIN no answer within 20ms: ask for the status", "QUORD.STATUS")
	close(node.hold)
}

// Metrics count connections, commands and errors.
func TestMetrics(t *testing.T) {
	s := newTestServer(t, Config{}, newFakeNode(t, 16))
	c := s.dial()
	c.want(`"OK"`, "SET", "a", "x")
	c.wantPrefix("(error) ERR value is not an integer", "INCR", "a")
	c.wantPrefix("(error) ERR wrong number", "GET")
	c.wantPrefix("(error) ERR unknown", "NONSENSE")
	c.wantPrefix("[", "MGET", "a", "b", "c")
	m := s.Metrics()
	find := func(name string) CommandMetrics {
		i := slices.IndexFunc(m.ByCommand, func(c CommandMetrics) bool { return c.Name == name })
		if i < 0 {
			return CommandMetrics{}
		}
		return m.ByCommand[i]
	}
	if x := find("set"); x.OK.Calls != 1 || x.Failed.Calls != 0 {
		t.Errorf("set: %+v", x)
	}
	if x := find("incr"); x.OK.Calls != 0 || x.Failed.Calls != 1 || x.Failed.Micros == 0 {
		t.Errorf("incr: %+v", x)
	}
	if x := find("get"); x.Rejected != 1 {
		t.Errorf("get: %+v", x)
	}
	if x := find("unknown"); x.Rejected != 1 {
		t.Errorf("unknown: %+v", x)
	}
	if m.Errors["ERR"] != 3 || m.SplitUps != 1 || m.Connections != 1 || m.Accepted != 1 || m.BytesIn == 0 || m.BytesOut == 0 || m.Commands != 5 {
		t.Errorf("metrics are %+v", m)
	}
}

// An invalid configuration is refused with a reason.
func TestConfigValidate(t *testing.T) {
	for want, cfg := range map[string]Config{
		"server: MaxClients is -1, it must not be negative":                     {MaxClients: -1},
		"server: MaxValue is 1073741824, the protocol allows 536870912 at most": {MaxValue: 1 << 30},
	} {
		if _, err := New(cfg, newFakeNode(t, 1)); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func waitFor(t *testing.T, what func() bool) {
	t.Helper()
	for deadline := time.Now().Add(eventTimeout); !what(); time.Sleep(100 * time.Microsecond) {
		if time.Now().After(deadline) {
			t.Fatal("it did not happen")
		}
	}
}

// The memory for replies is bounded even if all of them arrive from other nodes at once and the client receives none.
func TestRepliesOfAWaveAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n, size = 512, 32 << 10
		node := newFakeNode(t, 1024)
		node.remote = func(uint32) bool { return true }
		s := newPipedServer(t, Config{MaxOutput: 2 << 20}, node)
		c := s.patient()
		var stream []byte
		mget := []string{"MGET"}
		for i := range n {
			key := "key:" + strconv.Itoa(i)
			c.want(`"OK"`, "SET", key, strings.Repeat("x", size))
			stream = resp.AppendCommand(stream, "GET", key)
			mget = append(mget, key)
		}
		before := node.requests
		c.send(stream)
		synctest.Wait()
		if asked := node.requests - before; asked > firstRequests+1 {
			t.Errorf("%d replies of %d bytes were asked for, and none has been taken", asked, size)
		}
		for range n {
			if got := c.reply(); len(got) != size+2 {
				t.Fatalf("got %.100s", got)
			}
		}
		c.send(resp.AppendCommand(nil, mget...))
		if v, err := c.in.Read(); err != nil || len(v.Elems) != n || len(v.Elems[n-1].Text) != size {
			t.Fatalf("MGET: %d values, %v", len(v.Elems), err)
		}
	})
}

// A short command must not make a node build a reply that exceeds its memory.
func TestLongAnswersAreRefused(t *testing.T) {
	short.Skip(t, short.Size)
	s := newTestServer(t, Config{MaxOutput: 1 << 20}, newFakeNode(t, 16))
	c := s.dial()
	var keys []string
	for i := range 17 {
		keys = append(keys, "key:"+strconv.Itoa(i))
		c.want(`"OK"`, "SET", keys[i], strings.Repeat("x", 1<<20))
	}
	if got := c.do(append([]string{"MGET"}, keys[:15]...)...); len(got) < 15<<20 {
		t.Errorf("15 MiB: %.200s", got)
	}
	c.want("(error) ERR the values take more than 16777216 bytes (CONFIG SET command-memory-limit); ask for fewer keys at a time", append([]string{"MGET"}, keys...)...)
	c.want("(error) ERR the values take more than 53477376 bytes in one tablet; ask for fewer keys at a time",
		append([]string{"MGET"}, slices.Repeat(keys[:1], 52)...)...)
	c.want("(error) ERR at most 1024 commands are described at a time", append([]string{"COMMAND", "DOCS"}, slices.Repeat([]string{"set"}, 1025)...)...)
	c.want(`"OK"`, "CONFIG", "SET", "command-memory-limit", "18mb")
	if got := c.do(append([]string{"MGET"}, keys...)...); len(got) < 17<<20 {
		t.Errorf("with more memory: %.200s", got)
	}
}

// A program that needs all names at once is told the setting that permits it.
func TestTheBoundOfKeysHasASetting(t *testing.T) {
	short.Skip(t, short.Size)
	const keys, length = 1100, 60 << 10
	c := newTestServer(t, Config{}, newFakeNode(t, 16)).dial()
	for i := range keys + 50 {
		c.want(`"OK"`, "SET", strconv.Itoa(i)+strings.Repeat("k", length), "v")
	}
	c.wantPrefix("(error) ERR KEYS would answer more than 67108864 bytes (CONFIG SET command-memory-limit)", "KEYS", "*")
	c.want(`"OK"`, "CONFIG", "SET", "command-memory-limit", "80mb")
	c.send([]byte("KEYS *\r\n"))
	if v, err := c.in.Read(); err != nil || len(v.Elems) != keys+50 {
		t.Errorf("with more memory: %d keys, %v", len(v.Elems), err)
	}
}

// What DUMP returns, RESTORE takes, although the payload is longer than any value.
func TestAPayloadMayExceedMaxValue(t *testing.T) {
	c := newTestServer(t, Config{MaxValue: 1 << 10, MaxBatchBytes: 1 << 10}, newFakeNode(t, 16)).dial()
	for i := range 100 {
		c.do("RPUSH", "l", strconv.Itoa(i)+strings.Repeat("x", 1000))
	}
	c.send([]byte("DUMP l\r\n"))
	payload, err := c.in.Read()
	if err != nil || len(payload.Text) < 100_000 {
		t.Fatalf("a payload of %d bytes: %v", len(payload.Text), err)
	}
	c.want(`"OK"`, "restore", "copy", "0", string(payload.Text), "REPLACE")
	c.want("(integer) 100", "LLEN", "copy")
	c.wantPrefix("(error) ERR an argument of 1025 bytes is over the limit of 1024", "RESTORE", "k", "0", "x", strings.Repeat("x", 1025))
	c.wantPrefix("(error) ERR an argument of 1025 bytes is over the limit of 1024", "RPUSH", "k", "0", strings.Repeat("x", 1025))
	c.wantPrefix("(error) ERR a payload of 50200577 bytes is over the limit of 50200576", "RESTORE", "k", "0", strings.Repeat("x", maxPayload+1))
}

// Many short commands with long replies must not exceed the memory for replies.
func TestAnswersOfASessionAreBounded(t *testing.T) {
	s := newTestServer(t, Config{MaxBatchBytes: 64 << 10}, newFakeNode(t, 16))
	c := s.dial()
	n := short.Choose(100, 10)
	var stream []byte
	for range n {
		stream = resp.AppendCommand(stream, "COMMAND")
	}
	go c.conn.Write(stream)
	taken := 0
	for range n {
		taken += len(c.reply())
	}
	if lots := s.Metrics().Batches; int(lots) < taken/(128<<10) {
		t.Errorf("%d bytes of answers were gathered in %d lots", taken, lots)
	}
}

// A long array is written without a copy only if it is the same in RESP2. A client of RESP2 cannot read the null of RESP3.
func TestLongArraysInRESP2(t *testing.T) {
	c, value := newTestServer(t, Config{}, newFakeNode(t, 1)).dial(), strings.Repeat("x", chunk)
	c.want(`"OK"`, "SET", "long", value)
	bulk := "$" + strconv.Itoa(len(value)) + "\r\n" + value + "\r\n"
	for key, last := range map[string]string{"long": bulk, "absent": "$-1\r\n"} {
		c.raw("MGET long "+key+"\r\n", "*2\r\n"+bulk+last)
	}
}
