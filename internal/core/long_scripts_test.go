package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/command"
)

// A leader that runs no turn keeps its tablet as long as it announces that it is busy, and no longer.
func TestABusyLeaderStays(t *testing.T) {
	w := newRing(t, 350, 3)
	busy, follower := w.Leader(0), w.Follower(0)
	w.must(busy, "SET", key(0), "first")
	term := follower.Core().Replica(0).Term()
	busy.Ask("SET", key(0), "second")
	busy.Occupy()
	const every = 250 * time.Millisecond
	for lasted := every; lasted < 10*time.Second; lasted += every {
		w.run(every)
		busy.Core().AnnounceBusy(lasted, func(to ident.NodeID, frame []byte) {
			frame = slices.Clone(frame)
			for _, m := range w.nodes {
				if m.Node() == to {
					m.Do(func(c *core.Core) { w.receive(c, busy.Node(), frame) })
				}
			}
		})
	}
	if now := follower.Core().Replica(0).Term(); now != term {
		t.Fatalf("the term has changed from %d to %d", term, now)
	}
	w.until(5*time.Second, "a new term", func() bool { return follower.Core().Replica(0).Term() > term })
	busy.Kill()
	busy.Start()
	w.settled(time.Minute)
}

func TestTheLimitOfScriptsIsASetting(t *testing.T) {
	w := newRing(t, 351, 3)
	w.change(w.nodes[0], registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{command.ScriptTimeLimit: "15"}}})
	w.run(2 * time.Second)
	for _, name := range []string{"EVAL", "EVAL_RO"} {
		c := w.Follower(0).Ask(name, "while true do end", "1", key(0))
		w.answered(5*time.Second, c)
		if !strings.Contains(c.Reply(), "more than the work of 15 ms (CONFIG SET script-time-limit)") {
			t.Errorf("%s replies %q", name, c.Reply())
		}
	}
	w.settled(time.Minute)
}
