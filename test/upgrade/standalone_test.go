package upgrade

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// standalone is the recorded directory of a `quord redis-server` that has imported the files of Redis, has changed its keys, and was killed.
type standalone struct {
	release
	// saved is set if the node has run SAVE before its last writes.
	saved bool
	// newer is set if Redis has then loaded that save, and has written its files. So each side has writes that the other lacks.
	newer      bool
	appendOnly bool
}

var standalones = []standalone{
	{release: release4},
	{release: release5},
	{release: release6},
	{release: release6, saved: true},
	{release: release6, saved: true, appendOnly: true},
	{release: release6, saved: true, newer: true},
	{release: release6, saved: true, newer: true, appendOnly: true},
	{release: release7},
	{release: release7, saved: true},
	{release: release7, saved: true, appendOnly: true},
}

func (s standalone) name() string {
	name := fmt.Sprintf("format%d.redis-server", s.format)
	switch {
	case s.newer:
		name += "-newer"
	case s.saved:
		name += "-saved"
	}
	if s.appendOnly {
		name += "-aof"
	}
	return name
}

func (s standalone) archive() string { return "testdata/" + s.name() + ".tar.zst" }

// listing has the contents of the node.
func (s standalone) listing() string { return "testdata/" + s.name() + ".txt" }

// settings returns the arguments for both servers.
func (s standalone) settings() []string {
	if s.appendOnly {
		return []string{"--appendonly", "yes"}
	}
	return nil
}

// start runs `redis-server` of a binary with the directory, the address and the log of a node.
func (s standalone) start(t *testing.T, binary string, n *cluster.Node) *cluster.Server {
	t.Helper()
	host, port, err := net.SplitHostPort(n.Addr)
	must(t, err)
	args := append([]string{"redis-server", "--bind", host, "--port", port, "--dir", n.Dir}, s.settings()...)
	server, err := cluster.StartServer(step(t, "starting redis-server"), n.Addr, n.Log, binary, args...)
	must(t, err)
	t.Cleanup(func() { must(t, server.Kill()) })
	return server
}

// After a change of its version, `quord redis-server` serves the node's latest data, and not that of the files beside it. Each start
// warns of the files that Redis has written meanwhile.
func TestADirectoryOfRedisServerServesAllData(t *testing.T) {
	t.Parallel()
	for _, s := range standalones {
		t.Run(s.name(), s.wantServed)
	}
}

func (s standalone) wantServed(t *testing.T) {
	t.Parallel()
	c := prepare(t, cluster.Config{Nodes: 1})
	unpack(t, c, s.archive())
	today, err := cluster.Binary()
	must(t, err)
	n := c.Nodes[0]
	for _, when := range []string{"after the start", "after writes and a kill"} {
		server := s.start(t, today, n)
		awaitTablets(t, c)
		wantLines(t, when, contents(t, n, "*"), listed(t, s.listing()))
		rewrite(t, n)
		must(t, server.Kill())
		log, err := os.ReadFile(n.Log)
		must(t, err)
		if warned := strings.Contains(string(log), "quord import"); warned != s.newer {
			t.Errorf("%s: there are newer files: %t, and the log is\n%s", when, s.newer, log)
		}
		must(t, os.Remove(n.Log))
	}
}
