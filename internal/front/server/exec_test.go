package server

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/resp"
)

// A transaction of a few kilobytes must not make the node collect gigabytes. Its short replies and its effects stay.
func TestTheRepliesOfASessionInATransactionAreBounded(t *testing.T) {
	c := newTestServer(t, Config{MaxOutput: 64 << 10}, newFakeNode(t, 4)).dial()
	c.do("MULTI")
	const calls = 50
	for range calls {
		c.do("COMMAND")
	}
	c.do("INCR", "k")
	c.do("PING")
	c.send(resp.AppendCommand(nil, "EXEC"))
	replies := c.value().Elems
	if err := replies[0].Err(); err != nil {
		t.Errorf("the first reply: %v", err)
	}
	for i, want := range []string{errLongReplies, "1", "PONG"} {
		if got := replies[calls-1+i]; string(got.Text) != want {
			t.Errorf("got %.100s, want %s", got, want)
		}
	}
}

// Redisson sends CLIENT REPLY OFF within an atomic batch without results. The bytes are those of Redis 8.8.
func TestClientReplyInATransaction(t *testing.T) {
	c := newTestServer(t, Config{}, newFakeNode(t, 1)).dial()
	for _, step := range [][2]string{
		{"MULTI,SET a 1,CLIENT REPLY OFF,EXEC,PING,CLIENT REPLY ON", "+OK,+QUEUED,+QUEUED,*2,+OK,+OK"},
		{"MULTI,CLIENT REPLY OFF,GET a,CLIENT REPLY ON,GET b,EXEC", "+OK,+QUEUED,+QUEUED,+QUEUED,+QUEUED,*4,+OK,$-1"},
		{"MULTI,CLIENT REPLY SKIP,GET a,EXEC,ECHO skipped", "+OK,+QUEUED,+QUEUED,*2,$1,1"},
		{"CLIENT REPLY OFF,MULTI,GET b,CLIENT REPLY ON,GET a,EXEC", "+OK,$1,1"},
		{"CLIENT REPLY OFF,MULTI,INCR a,CLIENT REPLY OFF,EXEC,CLIENT REPLY ON,GET a", "+OK,$1,2"},
		{"MULTI,CLIENT REPLY ON,CLIENT REPLY x,EXEC", "+OK,+QUEUED,+QUEUED,*2,+OK,-ERR syntax error"},
		{"WATCH a,DEL a,MULTI,CLIENT REPLY OFF,EXEC", "+OK,:1,+OK,+QUEUED,*-1"},
	} {
		c.raw(strings.ReplaceAll(step[0]+",PING,", ",", "\r\n"), strings.ReplaceAll(step[1]+",+PONG,", ",", "\r\n"))
	}
}

// Redisson ends such a batch after its first read. If that has only QUEUED, the batch times out although it was executed.
func TestQueuedLeavesWithTheReplyToExec(t *testing.T) {
	c := newPipedServer(t, Config{}, newFakeNode(t, 1)).dial() // a read of a pipe returns one write
	c.do("MULTI")
	c.do("INCR", "k")
	c.send([]byte("CLIENT REPLY OFF\r\nEXEC\r\nCLIENT REPLY ON\r\n"))
	got := make([]byte, 64)
	n, err := c.conn.Read(got)
	if want := "+QUEUED\r\n*2\r\n:1\r\n+OK\r\n"; err != nil || string(got[:n]) != want {
		t.Errorf("the first read has %q, %v, want %q", got[:n], err, want)
	}
}
