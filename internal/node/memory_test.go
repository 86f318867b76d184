package node

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/front/httpd"
	"github.com/quorddb/quord/internal/node/config"
)

// The log of a node on tmpfs warns of it, and so does the status at each node. The cluster is healthy all the same.
func TestDirectoryInMemory(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("/dev/shm", "quord-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	first, second := newMachine(t), newMachine(t)
	second.dir = dir
	first.start("--init")
	second.start("--join", first.peer)
	first.healthy(2)
	if log := second.log.String(); !strings.Contains(log, "the directory is in memory") || !strings.Contains(log, "on=tmpfs") {
		t.Error("the log does not warn")
	}
	for _, m := range []*machine{first, second} {
		s, err := (&backend{node: m.node}).Status(t.Context())
		if err != nil || !strings.Contains(strings.Join(s.Warnings, "\n"), "("+second.addr+") is in memory") {
			t.Errorf("the status at %s warns of %q, %v", m.addr, s.Warnings, err)
		}
	}
}

// A script that would take all memory of a container ends with an error long before.
func TestTheMachineLimitsAScript(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	cfg := m.config("--init")
	cfg.Machine = 256 * config.MiB
	var err error
	if m.node, err = Open(t.Context(), cfg, httpd.Build{}, slog.New(slog.NewTextHandler(m.log, nil))); err != nil {
		t.Fatal(err)
	}
	m.healthy(1)
	eventually(t, "the limit holds", func() error {
		if s, err := (&backend{node: m.node}).Status(t.Context()); err != nil || s.CommandMemory != 32<<20 {
			return fmt.Errorf("a command may take %d bytes: %v", s.CommandMemory, err)
		}
		return nil
	})
	reply, err := m.client().do("EVAL", "local t = {} for i = 1, 1e9 do t[i] = string.rep('x', 1000000 + i) end", "1", "k")
	if got := fmt.Sprint(reply, err); !strings.Contains(got, "it allocates more than 32 MiB") {
		t.Errorf("the script ends with %.200q", got)
	}
}

// Clients together would get more memory than a small machine has, or a large machine would be held to the bounds of a small one.
func TestTheRoomForClientsFollowsTheMachine(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		machine, memory, caches config.Size
		want                    clientRoom
	}{
		{128 * mib, 64 * mib, 32 * mib, clientRoom{32 * mib, 8 * mib, 128 * mib / 6}},
		{1024 * mib, 256 * mib, 256 * mib, clientRoom{64 * mib, 39 * mib, 1024 * mib / 6}},
		{16384 * mib, 4096 * mib, 4096 * mib, clientRoom{512 * mib, 512 * mib, 16384 * mib / 6}},
		{0, 64 * mib, 64 * mib, clientRoom{64 * mib, 64 * mib, 0}},
	} {
		cfg := &config.Serve{Machine: c.machine, Memory: c.memory, MaxValue: 32 * mib}
		if got, caches := clientRoomOf(cfg), cacheMemory(cfg); got != c.want || caches != c.caches {
			t.Errorf("a machine of %d MiB has %+v and caches for %d, want %+v and %d", c.machine/mib, got, caches, c.want, c.caches)
		}
	}
}

// With halved checkpoints, a node in the smallest container would spend much of its time on compactions.
func TestTheCheckpointsOfASmallMachine(t *testing.T) {
	for machine, want := range map[config.Size]int64{128 * config.MiB: 6 << 20, 152 * config.MiB: 7 << 20, 256 * config.MiB: 8 << 20} {
		cfg := &config.Serve{Machine: machine, Memory: config.MinMemory}
		if got := sharesOf(cacheMemory(cfg)).changes; got != want {
			t.Errorf("on a machine of %d bytes, a checkpoint is due after %d bytes of changes, want %d", machine, got, want)
		}
	}
}

// Two compactions cannot keep up with the writes of a large machine, and many would exceed the memory of a small node.
func TestCompactionsGrowWithTheMachine(t *testing.T) {
	for _, c := range []struct {
		processors int
		memory     config.Size
		want       int
	}{{1, 16 << 30, 2}, {32, 16 << 30, 16}, {32, 1 << 30, 4}, {32, 64 << 20, 2}} {
		if got := compactionsFor(c.processors, c.memory); got != c.want {
			t.Errorf("%d processors and %d MiB: %d compactions, want %d", c.processors, c.memory>>20, got, c.want)
		}
	}
}
