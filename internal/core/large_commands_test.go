package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// A write's reply may be longer than a frame, and than a stored result. Its client gets it at any node.
func TestALongReplyArrives(t *testing.T) {
	w := newRing(t, 360, 3)
	const text = "redis.call('incr', KEYS[1]) return ('1234567'):rep(9 * 2^20)"
	if got := w.plain(w.Follower(0), "EVAL", text, "1", key(0)); got != bulk(strings.Repeat("1234567", 9<<20)) {
		t.Fatalf("a reply of %d bytes: %.100q", len(got), got)
	}
	w.want("its effect", w.plain(w.nodes[0], "GET", key(0)), bulk("1"))
}

// A transaction that replaces or deletes long values does not send them to the coordinator. One that reads them gets them.
func TestTheCoordinatorFetchesOnlyNeededValues(t *testing.T) {
	w := newRing(t, 361, 3)
	n, value := w.Leader(0), strings.Repeat("x", 50_000)
	var lines []string
	for i := range 64 {
		w.plain(n, "SET", fmt.Sprint("page", i), value)
		lines = append(lines, fmt.Sprintf("MSET page%d short", i))
	}
	w.want("a read", w.reply(n.Coordinate(multi(nil, "APPEND page0 y", "GETRANGE page0 -2 -1", "STRLEN page1"))), "*3\r\n:50001\r\n"+bulk("xy")+":50000\r\n")
	w.run(time.Second)
	before := n.Received()
	w.want("the writes", w.reply(n.Coordinate(multi(nil, lines...))), "*64\r\n"+strings.Repeat("+OK\r\n", 64))
	if got := n.Received() - before; got > 2*uint64(len(value)) {
		t.Errorf("the coordinator has received %d bytes", got)
	}
	w.want("their effect", w.coordinated(n, "MGET", "page0", "page63"), "*2\r\n"+bulk("short")+bulk("short"))
}
