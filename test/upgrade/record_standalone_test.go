//go:build record

package upgrade

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

func TestRecordFormat4RedisServer(t *testing.T) { recordStandalones(t, release4) }

func TestRecordFormat5RedisServer(t *testing.T) { recordStandalones(t, release5) }

func TestRecordFormat6RedisServer(t *testing.T) { recordStandalones(t, release6) }

func TestRecordFormat7RedisServer(t *testing.T) { recordStandalones(t, release7) }

func recordStandalones(t *testing.T, r release) {
	for _, s := range standalones {
		if s.release == r {
			t.Run(s.name(), s.record)
		}
	}
}

func (s standalone) record(t *testing.T) {
	binary, err := cluster.Release(s.commit)
	must(t, err)
	c := prepare(t, cluster.Config{Nodes: 1})
	n := c.Nodes[0]
	must(t, os.Mkdir(n.Dir, 0o755))
	s.runRedis(t, n, "mset imported 1 changed old deleted 1", "rpush list a b c", "hset hash f 1", "xadd stream 1-1 f v")

	server := s.start(t, binary, n)
	w := writer{t, n, 0}
	for _, line := range []string{"set changed new", "del deleted", "lpop list"} {
		w.line(line)
	}
	if s.saved {
		w.line("save")
	}
	w.allTypes("later:", 150)
	writer{t, n, 3}.newTypes("", 3)
	lines := contents(t, n, "*")
	must(t, server.Kill())
	if s.newer {
		s.runRedis(t, n, "rename changed renamed", "set by-redis 1")
	}
	pack(t, c, s.archive())
	must(t, os.WriteFile(s.listing(), []byte(strings.Join(lines, "\n")+"\n"), 0o644))
}

// runRedis lets Redis run some commands and SAVE in the directory of a node.
func (s standalone) runRedis(t *testing.T, n *cluster.Node, lines ...string) {
	redis, err := cluster.StartRedis(step(t, "starting Redis"), n.Addr, n.Dir, append(s.settings(), "--logfile", "/dev/null")...)
	must(t, err)
	defer func() { must(t, redis.Kill()) }()
	for _, line := range append(lines, "save") {
		writer{t, n, 0}.line(line)
	}
	logs, err := filepath.Glob(filepath.Join(n.Dir, "*.log"))
	must(t, err)
	must(t, os.Remove(logs[0]))
}
