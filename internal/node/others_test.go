package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

// unready waits until the node reports that it is not ready for this reason.
func (m *machine) unready(because string) {
	m.t.Helper()
	eventually(m.t, m.addr+" is not ready", func() error {
		if err := m.node.Ready(); err == nil || !strings.Contains(err.Error(), because) {
			return fmt.Errorf("it says %v, want %q", err, because)
		}
		return nil
	})
}

// With --init alone in its command line, a node that has lost its disk creates a second cluster. It must not report
// that it is ready, because clients would find an empty database. The other nodes continue.
func TestSecondClusterIsNotReady(t *testing.T) {
	t.Parallel()
	ms := []*machine{newMachine(t), newMachine(t)}
	ms[0].start("--init")
	ms[1].start("--join", ms[0].peer)
	ms[0].healthy(2)
	ms[0].stop()
	if err := os.RemoveAll(ms[0].dir); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), eventTimeout)
	defer cancel()
	var err error
	if ms[0].node, err = ms[0].open(ctx, "--init"); err != nil {
		t.Fatal(err)
	}
	ms[0].unready("move its data directory away, and start it with --join")
	if s, err := (&backend{node: ms[0].node}).Status(ctx); err != nil || s.Healthy {
		t.Errorf("its status is %+v, %v; want it not to be healthy", s, err)
	}
	eventually(t, "the log says so", func() error {
		if !strings.Contains(ms[0].log.String(), "its address belongs to another cluster") {
			return errors.New("not yet")
		}
		return nil
	})
	c := ms[0].client()
	for _, line := range []string{"GET k", "SET k v", "MGET a b", "DBSIZE", "SCAN 0", "KEYS *", "BLPOP k 0", "FLUSHALL"} {
		got, err := c.do(strings.Fields(line)...)
		if err != nil || !strings.HasPrefix(got, "-CLUSTERDOWN ") || !strings.Contains(got, "move its data directory away, and start it with --join") {
			t.Errorf("%s: %q, %v; want a refusal with the advice", line, got, err)
		}
	}
	c.must("+PONG", "PING")
}
