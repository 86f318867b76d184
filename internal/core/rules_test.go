package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// MSET and MGET keep their speed in a cluster that is upgraded with several tablets, until an operator wants them atomic.
func TestAnUpgradedClusterKeepsDividing(t *testing.T) {
	for _, tablets := range []int{1, 4} {
		w := newCluster(t, sim.Config{Seed: 1, Tablets: tablets, Format: 1}, 1)
		n, no, yes := w.nodes[0], false, true
		var refusal error
		n.Do(func(c *core.Core) {
			c.Change(registry.Command{ChangeSettings: &registry.ChangeSettings{OrderedPipelines: &yes}}, func(err error) { refusal = err })
		})
		w.until(10*time.Second, "the refusal of a setting in format 1", func() bool { return refusal != nil })
		w.raiseFormat(n, 2)
		if got := n.Core().Rules().Divide; got != (tablets > 1) {
			t.Errorf("%d tablets: commands are divided: %t", tablets, got)
		}
		w.change(n, registry.Command{ChangeSettings: &registry.ChangeSettings{SplitMultiKey: &no, OrderedPipelines: &yes}})
		if rules := n.Core().Rules(); rules.Divide || !rules.Ordered {
			t.Errorf("%d tablets: the rules are %+v", tablets, rules)
		}
	}
}

// A client that has withdrawn its question does not stand in the way of the next one.
func TestAWithdrawnQuestionGetsNoElement(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 2, Tablets: 1}, 3)
	first := w.nodes[0].Ask("_elements", "9000#first", "5", "list", "q")
	second := w.nodes[1].Ask("_elements", "9000#second", "0", "list", "q")
	w.run(100 * time.Millisecond)
	w.must(w.nodes[0], "_elements", "-2#first", "5", "list", "q")
	w.must(w.nodes[2], "RPUSH", "q", "job")
	w.run(100 * time.Millisecond)
	if first.Reply() != ":0\r\n" || second.Reply() != ":1\r\n" {
		t.Errorf("the leader answers %q to the withdrawn question and %q to the other, want 0 and 1", first.Reply(), second.Reply())
	}
}
