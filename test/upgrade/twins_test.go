package upgrade

import (
	"slices"
	"strconv"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// twins are counters in several tablets, which each transaction increments together. They differ if a transaction is applied by half.
type twins struct {
	// Of the transactions:
	acked, failed int
}

const twinPrefix = "twin:"

var twinKeys = []string{twinPrefix + "a", twinPrefix + "b", twinPrefix + "c", twinPrefix + "d"}

// verify checks that the counters are equal, and count every acknowledged transaction.
func (w *twins) verify(t *testing.T, n *cluster.Node) {
	t.Helper()
	r := reader{t, step(t, "reading the twins"), connect(t, n, 0), twinPrefix + "*"}
	values := got(r, r.c.MGet(r.ctx, twinKeys...))
	text, _ := values[0].(string)
	count, _ := strconv.Atoi(text)
	if len(slices.Compact(slices.Clone(values))) != 1 || w.acked == 0 || count < w.acked || count > w.acked+w.failed {
		t.Fatalf("the twins are %v through %s, after %d acknowledged and %d failed transactions", values, n.Name, w.acked, w.failed)
	}
}
