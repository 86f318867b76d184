package server

import (
	"testing"

	"github.com/quorddb/quord/internal/redis/resp"
)

// WAIT asks for the position once, and then until enough replicas have it. A slow tablet determines the result.
func TestWaitForReplicas(t *testing.T) {
	t.Parallel()
	node := newFakeNode(t, 2)
	asked, slow := map[string]int{}, 1
	node.stored = func(at, out []byte) []byte {
		asked[string(at)]++
		n := 2
		if asked["0"] == 1 || asked["700"] < 3 {
			n = slow
		}
		return resp.AppendInt(resp.AppendInt(resp.AppendArray(out, 2), 700), int64(n))
	}
	c := newTestServer(t, Config{}, node).dial()
	c.want("(integer) 2", "WAIT", "2", "0")
	if asked["0"] != 2 || asked["700"] < 3 || len(asked) != 2 {
		t.Errorf("the leaders were asked for these positions: %v", asked)
	}
	c.want("(integer) 2", "WAIT", "3", "5")
	c.want("[(integer) 1 (integer) 2]", "WAITAOF", "1", "2", "0")
	c.want("[(integer) 1 (integer) 2]", "WAITAOF", "0", "3", "5")
	c.wantPrefix("(error) ERR value is out of range", "WAITAOF", "2", "0", "0")
	c.wantPrefix("(error) ERR value is out of range", "WAITAOF", "0", "-1", "0")
	c.want("(error) ERR timeout is negative", "WAITAOF", "0", "0", "-1")
	c.want(`"OK"`, "MULTI")
	c.want(`"QUEUED"`, "WAIT", "9", "0")
	c.want("[(integer) 2]", "EXEC")
	node.stored = func(_, out []byte) []byte { // the tablets have one replica each
		return resp.AppendInt(resp.AppendInt(resp.AppendArray(out, 2), 700), 0)
	}
	c.want("(integer) 0", "WAIT", "0", "0")
	c.want("(integer) 0", "WAIT", "1", "5")
}
