package core_test

import (
	"bytes"
	"crypto/ed25519"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/ledger"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/sim"
)

var (
	invoices = slot.Ledger{Prefix: "invoice:", ID: slot.LedgerID{7}}
	bob      = ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, ed25519.SeedSize))
)

// addLedger begins to add the ledger invoices, and waits until the change has ended.
func (w *world) addLedger() {
	w.t.Helper()
	n := w.nodes[0]
	version := n.Core().Slots().Layout().Number()
	w.change(n, registry.Command{BeginLayout: &registry.BeginLayout{Version: version, Kept: []slot.Keyspace{invoices.Keyspace()}, Ledger: &invoices}})
	w.until(10*time.Second, "the end of the change", func() bool { return n.Core().Slots().Layout().Number() == version+2 })
	w.run(2 * time.Second)
}

// newLedger returns a world in which bob may write invoices. The signature of a node is its name.
func newLedger(t *testing.T, seed uint64) *world {
	t.Helper()
	w := newCluster(t, sim.Config{Seed: seed, Tablets: 4, Adjust: func(m *sim.Machine, cfg *core.Config) {
		cfg.Sign = func([]byte) []byte { return []byte(m.Name()) }
	}}, 3)
	w.addLedger()
	w.want("QUORD.WRITER", w.plain(w.nodes[0], "QUORD.WRITER", invoices.Prefix, "ALLOW", string(bob[ed25519.SeedSize:])), ":1\r\n")
	return w
}

// sign writes the first version of a key.
func (w *world) sign(n *sim.Machine, key, value string) string {
	w.t.Helper()
	signature := ledger.Sign(bob, invoices.ID, []byte(key), []byte(value), ledger.Hash{})
	return w.plain(n, "QUORD.APPEND", key, value, string(bob[ed25519.SeedSize:]), "", string(signature))
}

// Only signed writes change a ledger, in its tablet and across tablets. It survives a split and the repair of a replica.
func TestNothingElseReachesALedger(t *testing.T) {
	w := newLedger(t, 1)
	n := w.nodes[1]
	w.want("QUORD.APPEND", w.sign(n, "invoice:7", "bill"), ":1\r\n")
	w.plain(n, "SET", "{invoice:}plain", "v")
	for _, args := range [][]string{
		{"SET", "invoice:7", "x"},
		{"SET", "invoice:8", "x"},
		{"DEL", "invoice:7"},
		{"APPEND", "invoice:7", "x"},
		{"EXPIRE", "invoice:7", "1"},
		{"RENAME", "invoice:7", "{invoice:}other"},
		{"RENAME", "{invoice:}plain", "invoice:7"},
		{"RPUSH", "invoice:8", "x"},
		{"MOVE", "invoice:7", "1"},
		{"EVAL", "redis.call('del', KEYS[1]) return redis.pcall('set', 'invoice:7', 'x')", "1", "{invoice:}plain"},
	} {
		for _, got := range []string{w.plain(n, args...), w.coordinated(n, args...)} {
			if !strings.Contains(got, "takes only signed writes") && !(args[0] == "MOVE" && got == ":0\r\n") {
				t.Errorf("%q: %q", args, got)
			}
		}
	}
	w.want("the other key of a refused script", w.plain(n, "EXISTS", "{invoice:}plain"), ":1\r\n")
	w.want("a copy across tablets", w.coordinated(n, "COPY", "invoice:7", "copy"), ":1\r\n")
	w.want("the copy", w.plain(n, "GET", "copy"), bulk("bill"))
	w.coordinated(n, "SWAPDB", "0", "1")
	w.coordinated(n, "FLUSHDB")
	w.coordinated(n, "FLUSHALL")
	w.split(n, n.Core().Slots().TabletOf(0, []byte("invoice:")))
	w.limit(1, "allkeys-random")
	fresh := w.join()
	w.settled(time.Minute)
	w.repaired(time.Minute)
	w.want("the version after flushes", w.reply(direct(fresh, request.Level{}, line("GET", "invoice:7"))), bulk("bill"))
}

func TestALedgerNeedsAnEmptyPrefix(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 2, Tablets: 4}, 1)
	n := w.nodes[0]
	w.plain(n, "SET", "invoice:{invoice:}", "in the slot of the ledger")
	w.addLedger()
	if l := n.Core().Slots().Layout(); len(l.Ledgers)+len(l.Kept) > 0 {
		t.Errorf("the layout is %+v", l)
	}
	w.want("the key", w.plain(n, "DEL", "invoice:{invoice:}"), ":1\r\n")
}

// A replica signs neither a root that it has not applied, nor another one than its own.
func TestAReplicaSignsOnlyItsOwnRoot(t *testing.T) {
	w := newLedger(t, 3)
	leader, others := w.nodesOf(w.nodes[0].Core().Slots().TabletOf(0, []byte("invoice:")))
	w.run(time.Second)
	signers := func(q wire.RootRequest, at *sim.Machine) (names string) {
		ended := false
		at.Do(func(c *core.Core) {
			core.CollectSignatures(c, q, false, func(list []wire.RootSignature) {
				for _, s := range list {
					names += string(s.Signature)
				}
				ended = true
			})
		})
		w.until(time.Second, "the signatures", func() bool { return ended })
		return names
	}
	w.Split(others[0])
	w.sign(leader, "invoice:7", "bill")
	w.run(time.Second)
	signed, _, _ := resp.BulkAt([]byte(w.plain(leader, "_root", "invoice:7", "2")))
	q := wire.RootRequest{Size: 2, Signed: signed, Key: []byte("invoice:7")}
	w.want("the signers that have the root", signers(q, leader), leader.Name()+others[1].Name())
	w.want("the signers that lack the root", signers(q, others[0]), "")
	q.Signed[len(q.Signed)-1] ^= 1
	w.want("the signers of another root", signers(q, leader), "")
}

// WATCH and the coordinator compare versions. That of SWAPDB must not hide the one of a leaf.
func TestALeafChangesTheVersionOfItsKeyAfterSwapDB(t *testing.T) {
	w := newLedger(t, 4)
	n := w.nodes[0]
	w.want("SWAPDB", w.coordinated(n, "SWAPDB", "0", "1"), "+OK\r\n")
	before := w.plain(n, "_versions", "invoice:7")
	w.want("QUORD.APPEND", w.sign(n, "invoice:7", "bill"), ":1\r\n")
	if after := w.plain(n, "_versions", "invoice:7"); after == before {
		t.Errorf("the version is still %q", after)
	}
}
