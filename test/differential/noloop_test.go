package differential

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/resp"
)

// forgetAll tells a client to forget all keys. A node sends it when it may have missed a message of another node.
const forgetAll = `["invalidate" (nil)]`

// A client with CLIENT TRACKING and NOLOOP keeps the values that it has written itself, and forgets those of other clients. It may use
// any node.
func checkNoLoop(t *testing.T, nodes []*Redis) {
	for i, node := range nodes {
		for _, mode := range []string{"NOLOOP", "NOLOOP BCAST"} {
			own, other := dialNode(t, node.conn.RemoteAddr().String()), nodes[(i+1)%len(nodes)]
			do(t, own, append([]string{"CLIENT", "TRACKING", "ON"}, strings.Fields(mode)...)...)
			checked := 0
			for round := range 30 {
				mine, theirs, both := fmt.Sprintf("{%d}mine", round), fmt.Sprintf("{%d}theirs", round), fmt.Sprintf("{%d}both", round)
				send(t, own, "GET", mine)
				send(t, own, "GET", theirs)
				send(t, own, "SET", mine, fmt.Sprint(round))
				send(t, own, "MULTI")
				send(t, own, "APPEND", mine, "x")
				send(t, own, "EXEC")
				send(t, own, "GET", mine)
				send(t, own, "MULTI") // with a command of the session
				send(t, own, "PING")
				send(t, own, "DEL", mine)
				send(t, own, "EXEC")
				send(t, own, "RPUSH", mine, "x")
				send(t, own, "LLEN", mine)
				send(t, own, "BLPOP", mine, "1")
				far := fmt.Sprintf("{far%d}mine", round) // mostly in another tablet
				send(t, own, "MGET", mine, far)
				send(t, own, "MSET", mine, "1", far, "2")
				send(t, own, "MGET", mine, far)
				send(t, own, "RENAME", far, mine)
				send(t, own, "GET", mine)
				send(t, own, "EVAL", "return redis.call('DEL', ARGV[1])", "1", far, mine)
				if round == 1 {
					for range 100 { // each write is a request of its own
						send(t, own, "INCR", mine)
						send(t, own, "GET", mine)
					}
				}
				send(t, own, "SET", both, "1")
				send(t, own, "GET", both)
				send(t, own, "PING", "written")
				told := invalidated(t, own, func(v resp.Value) bool { return v.String() == `"written"` })
				if strings.Contains(told, forgetAll) {
					continue // the node is not going to tell the client of keys that it has forgotten
				}
				do(t, other, "MSET", both, "2", fmt.Sprintf("{far%d}unread", round), "2")
				do(t, other, "GET", both) // waits until the tablet has applied the change
				do(t, other, "SET", theirs, "1")
				told += invalidated(t, own, func(v resp.Value) bool {
					return strings.Contains(v.String(), "theirs") || v.String() == forgetAll
				})
				if strings.Contains(told, "mine") {
					t.Fatalf("node %d, %s: the client is told of its own change: %s", i, mode, told)
				}
				if !strings.Contains(told, "both") && !strings.Contains(told, forgetAll) {
					t.Fatalf("node %d, %s: the client keeps an old value: %s", i, mode, told)
				}
				checked++
			}
			if checked == 0 {
				t.Fatalf("node %d, %s: the client had to forget all keys in each round", i, mode)
			}
		}
	}
}

// invalidated returns the messages about changed keys until the last reply or message.
func invalidated(t *testing.T, r *Redis, last func(resp.Value) bool) (told string) {
	t.Helper()
	if err := r.conn.SetDeadline(time.Now().Add(replyTimeout)); err != nil {
		t.Fatal(err)
	}
	for {
		b, err := readReply(r.r, nil)
		if err != nil {
			t.Fatal(err)
		}
		v, _, err := resp.Parse(b)
		if err != nil {
			t.Fatal(err)
		}
		if b[0] == '>' {
			told += v.String()
		}
		if last(v) {
			return told
		}
	}
}
