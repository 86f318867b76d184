package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// Commands of 50 bytes can make each replica write megabytes. A short write must not wait for all of them, only for
// those that the leader has already proposed. All of them succeed in the end.
func TestASmallWriteWaitsForFewLongOnes(t *testing.T) {
	const tab, attacks, budget = 3 * tabletSlots, 50, 32 // in MiB, as is each attack
	w := newRing(t, 310, 3)
	l := w.Leader(tab)
	w.must(l, "SETRANGE", key(tab), fmt.Sprint(1<<20-10), "x")
	for _, c := range []struct {
		at   *sim.Machine
		args []string
	}{
		{l, []string{"BITOP", "NOT", key(tab), key(tab)}},
		{w.Follower(tab), []string{"COPY", key(tab), "{" + key(tab) + "}copy", "REPLACE"}},
	} {
		ended, before := 0, 0
		var long []*sim.Call
		for range attacks {
			long = append(long, c.at.AskAll(func(*sim.Call) { ended++ }, [][]string{c.args}))
		}
		short := func(*sim.Call) { before = max(before, ended) }
		all := append([]*sim.Call{
			w.nodes[0].AskAll(short, [][]string{{"SET", key(tab) + "{}", "v"}}), w.nodes[0].AskAll(short, [][]string{{"SET", key(tab + tabletSlots), "v"}}),
		}, long...)
		w.answered(10*time.Second, all...) // also if the end of an earlier write was not noticed, as the budget is then used up
		for _, q := range long {
			if !q.OK() {
				t.Fatalf("%s at %s: %s", c.args[0], c.at.Name(), q.Reply())
			}
		}
		if before > budget+2 {
			t.Errorf("%s at %s: short writes waited for %d long ones, the limit is %d", c.args[0], c.at.Name(), before, budget+2)
		}
	}
}

// The worker evaluates only a few scans of other nodes' clients in each turn, so that writes and short reads continue.
func TestScansWaitForTheirTurn(t *testing.T) {
	const tab, scans, inATurn = 3 * tabletSlots, 20, 2
	w := newRing(t, 311, 3)
	l, f := w.Leader(tab), w.Follower(tab)
	w.must(l, "SET", key(tab), "v")
	var requests []wire.Message
	for i := range uint64(scans) {
		requests = append(requests, &wire.Request{ID: 1 + i, Tablet: tab, Known: request.Known{End: slots.Range(tab).End}, Commands: encoded("_scan", "0")})
	}
	requests = append(requests, &wire.Request{ID: 1000, Tablet: tab, Commands: encoded("GET", key(tab))})
	frame := frameOf(requests...)
	deferred := func() int { return usage(l, "deferred reads of other nodes") }
	l.Do(func(c *core.Core) {
		if err := c.Receive(f.Node(), frame); err != nil {
			t.Fatal(err)
		}
		if deferred() != scans {
			t.Errorf("%d reads are deferred, want the %d scans", deferred(), scans)
		}
		c.RunDeferred()
		if left := scans - inATurn; deferred() != left {
			t.Errorf("%d scans are deferred after a turn, want %d", deferred(), left)
		}
	})
	w.run(time.Second)
	if deferred() > 0 {
		t.Error("some scans were never evaluated")
	}
}

// A long write would kill a leader that has no memory for its copies, or would not be tried again once there is some.
func TestALongWriteWaitsForMemory(t *testing.T) {
	const tab, size = 3 * tabletSlots, 600 << 10
	room := size / 2
	w := newCluster(t, sim.Config{Seed: 313, Adjust: func(_ *sim.Machine, cfg *core.Config) {
		cfg.Fits = func(bytes int) bool { return bytes <= room }
	}}, 3)
	long := w.Leader(tab).Ask("SET", key(tab), strings.Repeat("x", size))
	w.must(w.Leader(tab), "SET", "{"+key(tab)+"}short", "v")
	if w.run(time.Second); long.OK() {
		t.Fatal("the write was applied without memory")
	}
	cmd := request.NewCommand([]byte("SET"), []byte(key(tab)), make([]byte, size))
	cmd.Attempt = 1
	imported := w.Leader(tab).Submit(&request.Request{Tablet: tab, Write: true, Commands: []request.Command{cmd}})
	if w.answered(time.Second, imported); !imported.OK() {
		t.Errorf("the write of an import ends with %s", imported.Reply())
	}
	room = size + 100
	if w.answered(3*time.Second, long); !long.OK() {
		t.Errorf("with memory, the write ends with %s", long.Reply())
	}
}

// A disk that is never done with what other clients write must not keep heavy writes away for ever.
func TestHeavyWritesGoOnWhileTheStoreIsBehind(t *testing.T) {
	const tab = 3 * tabletSlots
	w := newCluster(t, sim.Config{Seed: 312, Adjust: func(_ *sim.Machine, cfg *core.Config) {
		cfg.Behind = func() bool { return true }
	}}, 3)
	args := []string{"MSET"}
	for i := range 600 {
		args = append(args, fmt.Sprintf("{%s}%d", key(tab), i), "v")
	}
	var all []*sim.Call
	for range 4 {
		all = append(all, w.Leader(tab).Ask(args...))
	}
	w.answered(10*time.Second, all...)
	for _, c := range all {
		if !c.OK() {
			t.Errorf("MSET of 600 keys: %s", c.Reply())
		}
	}
}
