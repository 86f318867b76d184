package node

import (
	"context"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// All nodes start together with the same command line and form one cluster. If one of them loses its disk, the same
// command line makes it join the others. It must never create an empty cluster of its own and report that it is ready.
func TestOneCommandLine(t *testing.T) {
	short.Skip(t, short.RealTime)
	t.Parallel()
	ms := []*machine{newMachine(t), newMachine(t), newMachine(t)}
	for _, m := range ms {
		m.peer = strings.Replace(m.peer, "127.0.0.1", "localhost", 1) // the address that others are told has no name
	}
	flags := []string{"--init", "--join", ms[0].peer + "," + ms[1].peer + "," + ms[2].peer}
	ctx, cancel := context.WithTimeout(context.Background(), eventTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, m := range ms {
		wg.Go(func() {
			n, err := m.open(ctx, flags...)
			if err != nil {
				t.Errorf("start %s: %v", m.addr, err)
				return
			}
			m.node = n
		})
	}
	wg.Wait()
	if t.Failed() {
		return
	}
	ms[0].healthy(3)
	c := ms[1].client()
	c.must("+OK", "SET", "k", "v")

	// A node that is added later has the same command line, although the list does not name it.
	later := newMachine(t)
	later.start(flags...)
	later.client().must("v", "GET", "k")

	ms[0].stop()
	if err := os.RemoveAll(ms[0].dir); err != nil {
		t.Fatal(err)
	}
	ms[0].start(flags...)
	ms[0].client().must("v", "GET", "k")
	cluster := func(m *machine) string { _, id, _ := strings.Cut(m.node.Banner(), "cluster "); return id }
	if a, b := cluster(ms[0]), cluster(ms[1]); a != b {
		t.Errorf("the node without its disk is in cluster %s, the others in %s", a, b)
	}
}
