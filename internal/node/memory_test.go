package node

import (
	"os"
	"strings"
	"testing"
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
