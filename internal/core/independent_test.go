package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/script"
	"github.com/quorddb/quord/internal/sim"
)

// The status advises independent pipelines from format 3 on. With them, the calls of a script take one round, also at a node that has
// never seen its text.
func TestIndependentPipelines(t *testing.T) {
	const text = "return redis.call('INCR', KEYS[1])"
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 16, Format: 2, Quiet: true}, 3)
	run := func(n *sim.Machine, commands ...[]string) *sim.Pipeline {
		q := n.Plan(commands)
		q.Send()
		w.until(6*time.Second, "the end of a pipeline", q.Over)
		return q
	}
	run(w.nodes[0], []string{"SCRIPT", "LOAD", text})
	var calls [][]string
	for i := range uint32(8) {
		calls = append(calls, []string{"EVALSHA", script.DigestOf(text).String(), "1", key(i * tabletSlots)})
	}
	n, no, done := w.nodes[1], false, 0
	// limit executes the calls for some seconds, and returns the rounds of the last pipeline.
	limit := func(seconds int) (rounds int) {
		for range seconds {
			q := run(n, calls...)
			if done++; slices.ContainsFunc(q.Replies, func(r string) bool { return r != fmt.Sprintf(":%d\r\n", done) }) {
				t.Fatalf("pipeline %d has the replies %q", done, q.Replies)
			}
			rounds = q.Rounds
			w.run(time.Second)
		}
		return rounds
	}
	set := registry.Command{ChangeSettings: &registry.ChangeSettings{OrderedPipelines: &no, IndependentPipelines: true}}
	var refusal error
	n.Do(func(c *core.Core) { c.Change(set, func(err error) { refusal = err }) })
	w.until(10*time.Second, "the refusal of the setting in format 2", func() bool { return refusal != nil })
	limit(12)
	if s := n.Core().StatusInfo().Transactions; s.CommandsPerSecond == 0 || s.IndependentPerSecond > 0 {
		t.Errorf("format 2: %+v", s)
	}
	w.raiseFormat(n, 3)
	limit(12)
	if s := n.Core().StatusInfo().Transactions; s.CommandsPerSecond == 0 || s.IndependentPerSecond != s.CommandsPerSecond {
		t.Errorf("format 3: %+v", s)
	}
	w.change(n, set)
	rounds := limit(12)
	if s := n.Core().StatusInfo().Transactions; rounds != 1 || s.CommandsPerSecond > 0 {
		t.Errorf("independent calls take %d rounds: %+v", rounds, s)
	}
}
