package core_test

import (
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// A node without a replica hears of no election. Its lookup must not name the leader that it has last used.
func TestLookupAsksTheReplicasForTheLeader(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 961, Tablets: 1}, 4)
	n := w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return n.Core().Replica(0) == nil })]
	old := w.Leader(0)
	old.Kill()
	w.until(5*time.Second, "an election", func() bool { return w.Leader(0) != nil })
	w.must(n, "SET", "k", "v")
	old.Start()
	w.settled(time.Minute) // the first leader leads again
	var found *admin.Lookup
	n.Do(func(c *core.Core) {
		c.Locator().Lookup(0, []byte("k"), ring.Iterative, func(l admin.Lookup, _ error) { found = &l })
	})
	w.until(5*time.Second, "a lookup", func() bool { return found != nil })
	if want := w.Leader(0).Node().String(); found.Leader == nil || found.Leader.ID != want {
		t.Errorf("the lookup names the leader %v, want %s", found.Leader, want)
	}
}
