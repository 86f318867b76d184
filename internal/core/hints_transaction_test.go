package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/sim"
)

// The client has its reply before the tablets apply a transaction. The partition begins in between, so they apply it after the hints were taken.
// Meanwhile the keys are locked, also at leaders that have lost their majority.
func TestALateTransactionSupersedesNoLaterHint(t *testing.T) {
	w := newCarts(t, sim.Config{Seed: 15}, 3)
	n := w.Leader(0)
	write, read := []string{"MSET"}, []string{"MGET"}
	for i := range 16 {
		write, read = append(write, fmt.Sprint("cart:", i), "1"), append(read, fmt.Sprint("cart:", i))
	}
	send := func(command []string) string {
		q := n.Plan([][]string{command})
		q.Send()
		w.until(20*time.Second, "the reply", q.Over)
		return q.Replies[0]
	}
	w.want("MSET", send(write), "+OK\r\n")
	for i, a := range w.nodes {
		for _, b := range w.nodes[:i] {
			w.Sever(a, b)
			w.Disconnect(a, b)
		}
	}
	w.run(10 * time.Second)
	for _, key := range read[1:] {
		if got := w.plain(n, "INCR", key); got[0] != ':' {
			t.Fatalf("INCR %s: %q", key, got)
		}
	}
	w.merged()
	w.want("MGET", send(read), "*16\r\n"+strings.Repeat(bulk("2"), 16))
}
