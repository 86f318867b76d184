//go:build record

package upgrade

import (
	"os"
	"strings"
	"testing"

	"github.com/quorddb/quord/test/cluster"
)

// addGainsOfFormat5 stores the zones of the leaders, and strings that the store's files mark as plain.
func addGainsOfFormat5(t *testing.T, c *cluster.Cluster) {
	quord(t, c, c.Nodes[0], "set", "leader-zones", recordedZone)
	w := writer{t, c.Nodes[0], 0}
	w.do("mset", "plain:short", strings.Repeat("s", 2000), "plain:long", strings.Repeat("l", 60_000))
	w.do("set", "plain:expires", strings.Repeat("e", 2000), "pxat", farAway)
}

func TestRecordFormat5Standby(t *testing.T) { recordStandby(t, release5) }

func TestRecordFormat6Standby(t *testing.T) { recordStandby(t, release6) }

func TestRecordFormat7Standby(t *testing.T) { recordStandby(t, release7) }

func recordStandby(t *testing.T, r release) {
	binary, err := cluster.Release(r.commit)
	must(t, err)
	home, away := startSingle(t, r.commit), startRecording(t, cluster.Config{Nodes: 1, Tablets: 4, Release: r.commit})
	source, spare := home.Nodes[0], away.Nodes[0]
	list := func(n *cluster.Node, listing string) {
		must(t, os.WriteFile(listing, []byte(strings.Join(contents(t, n, standbyKeys), "\n")+"\n"), 0o644))
	}
	r.run(t, "set", "history", "1h", "--addr", source.Addr)
	r.run(t, "keyspace", "set", "copied:kept:", "--together", "--addr", source.Addr)
	w := writer{t, source, 0}
	w.line("acl setuser reader on >secret ~* +@read")
	w.line("ft.create copied prefix 1 copied: schema e1 numeric")
	w.allTypes("copied:", 150)
	writer{t, source, 3}.newTypes("copied:kept:", 3)

	must(t, os.RemoveAll(r.standbyFile("source.backup")))
	archiveDuring(t, home, binary, r.standbyFile("source.backup"), func() {
		follower := startProgram(t, binary, "standby", "follow", r.standbyFile("source.backup"), "--users", "--keyspaces", "--addr", spare.Addr)
		follower.await(t, "changes are followed")
		w.line("mset copied:a 1 copied:b 2 copied:c 3")
		awaitSameKeys(t, spare, source)
		list(spare, r.standbyFile("standby.txt"))
		must(t, follower.Process.Kill())
		away.Stop()
		pack(t, away, r.standbyFile("standby.tar.zst"))

		for _, line := range []string{"del copied:a copied:set:150", "mset copied:b 4 copied:d 5", "lmove copied:list:150 copied:moved left right"} {
			w.line(line)
		}
		list(source, r.standbyFile("source.txt"))
	})

	resume(t, away)
	r.run(t, "standby", "promote", r.standbyFile("source.backup"), "--addr", spare.Addr)
	w = writer{t, spare, 0}
	w.line("mset copied:b new copied:e new")
	w.line("del copied:hash:150")
	list(spare, r.standbyFile("promoted.txt"))
	away.Stop()
	pack(t, away, r.standbyFile("promoted.tar.zst"))
}
