package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/core"
)

// A node whose sync hangs announces that, and closes its connections. The others name it, and take over its idle tablets, too.
func TestStalledNodeIsNamedAndReplacedAsLeader(t *testing.T) {
	w := newRing(t, 340, 3)
	w.run(5 * time.Second) // the groups become quiescent
	stalled := w.Leader(0)
	other := w.nodes[(slices.Index(w.nodes, stalled)+1)%3]
	named := func() bool {
		return strings.Contains(strings.Join(other.Core().StatusInfo().Why, "\n"), "the disk of node "+stalled.Node().Short())
	}
	release := stalled.HoldSyncs()
	write := stalled.Ask("SET", key(0), "first")
	w.run(4 * time.Second)
	if !stalled.Syncing() || named() {
		t.Fatalf("the node waits for its disk: %t; it is named: %t", stalled.Syncing(), named())
	}
	var frame []byte
	stalled.Do(func(c *core.Core) {
		c.AnnounceStall(func(to ident.NodeID, f []byte) {
			if to == other.Node() {
				frame = slices.Clone(f)
			}
		})
	})
	w.Split(stalled) // first, so that no earlier status arrives after the announcement
	w.run(10 * time.Millisecond)
	other.Do(func(c *core.Core) { w.receive(c, stalled.Node(), frame) })
	w.until(5*time.Second, "new leaders", func() bool {
		return !slices.ContainsFunc(slices.Collect(slots.Tablets()), func(t uint32) bool {
			leader, ok := other.Core().Replica(t).Leader()
			return !ok || leader == stalled.Node()
		})
	})
	w.answered(time.Second, write)
	if !named() {
		t.Errorf("the status does not name the node: %q", other.Core().StatusInfo().Why)
	}
	w.setAll(other, "meanwhile")

	stalled.Kill()
	release()
	w.Heal()
	stalled.Start()
	w.settled(time.Minute)
	if named() {
		t.Error("the status names the node after its return")
	}
}
