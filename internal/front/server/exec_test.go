package server

import (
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
