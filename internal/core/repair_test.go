package core_test

import (
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

var damageSeeds = flag.Int("damage-seeds", 2, "how many worlds TestDamageAtRandom runs")

func storedKey(key string) []byte {
	return record.AppendKey(nil, record.Database(sim.DatabaseOf(key)), slot.Of([]byte(key)), []byte(key))
}

// flip damages the value that a node stores under a key.
func (w *world) flip(n *sim.Machine, key []byte, bit int) {
	w.t.Helper()
	if !n.FlipBit(key, bit) {
		w.t.Fatalf("%s stores no value under %q", n.Name(), key)
	}
}

func head(t uint32) []byte { return binary.BigEndian.AppendUint32([]byte{'m'}, t) }

// A damaged record must never reach a client, whatever command reads it, and it must be repaired.
func TestDamagedRecordIsMended(t *testing.T) {
	for name, c := range map[string]struct {
		leads bool
		touch []string // command that reads the damaged record
		want  string   // the reply to GET afterwards
	}{
		"read at the leader":     {true, []string{"GET", ""}, "value"},
		"changed at the leader":  {true, []string{"APPEND", "", "more"}, "valuemore"},
		"changed at a follower":  {false, []string{"APPEND", "", "more"}, "valuemore"},
		"replaced at a follower": {false, []string{"SET", "", "other"}, "other"},
		"replaced at the leader": {true, []string{"SET", "", "other"}, "other"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newRing(t, 1, 3)
			const tab = 5 * tabletSlots
			k := key(tab)
			w.must(w.nodes[0], "SET", k, "value")
			w.must(w.nodes[0], "SET", k+"{"+k+"}", "neighbour")
			w.run(time.Second)
			n := w.Leader(tab)
			if !c.leads {
				n = w.Follower(tab)
			}
			w.flip(n, storedKey(k), 77)
			args := append([]string{}, c.touch...)
			args[1] = k
			if reply := w.must(w.nodes[1], args...); strings.HasPrefix(reply, "-") {
				t.Fatalf("%q: %q", args, reply)
			}
			for _, o := range w.nodes {
				if got, want := w.must(o, "GET", k), fmt.Sprintf("$%d\r\n%s\r\n", len(c.want), c.want); got != want {
					t.Fatalf("%s returned %q, want %q", o.Name(), got, want)
				}
			}
			w.repaired(30 * time.Second)
			if f := n.Core().Metrics(); f.CorruptFound == 0 || f.Repaired != 1 || f.Corrupt != 0 {
				t.Errorf("metrics: found %d, mended %d, hurt %d", f.CorruptFound, f.Repaired, f.Corrupt)
			}
			w.settled(30 * time.Second)
		})
	}
}

// Two replicas with different damaged records cannot repair each other while the third is away. They continue to serve
// their intact records, and do not pass leadership back and forth.
func TestTwoDamagedReplicasGoOn(t *testing.T) {
	w := newRing(t, 1, 3)
	const tab = 5 * tabletSlots
	k := key(tab)
	for _, name := range []string{"", "one", "other"} {
		w.must(w.nodes[0], "SET", name+"{"+k+"}", "value")
	}
	w.run(time.Second)
	l, f := w.Leader(tab), w.Follower(tab)
	var third *sim.Machine
	for _, n := range w.nodes {
		if n != l && n != f {
			third = n
		}
	}
	third.Kill()
	w.run(time.Second)
	w.flip(l, storedKey("one{"+k+"}"), 77)
	w.flip(f, storedKey("other{"+k+"}"), 77)
	w.until(2*time.Minute, "the detection of the damage", func() bool {
		return l.Core().Replica(tab).Corruption() != nil && f.Core().Replica(tab).Corruption() != nil
	})
	w.run(5 * time.Second)
	term := l.Core().Replica(tab).Term()
	for range 20 {
		w.run(time.Second)
		if got := w.must(f, "SET", "{"+k+"}", "new"); got != "+OK\r\n" {
			t.Fatalf("%q", got)
		}
	}
	if n := l.Core().Replica(tab).Term() - term; n > 2 {
		t.Errorf("%d elections in 20 s", n)
	}
	third.Start()
	w.repaired(time.Minute)
}

// The only copy of a record is damaged and cannot be repaired. Requests for that record fail with an error, and all
// others succeed.
func TestOnlyCopyIsDamaged(t *testing.T) {
	w := newWorld(t, sim.Config{Seed: 1})
	n := w.nodes[0]
	w.settled(time.Minute)
	const tab = 3 * tabletSlots
	k := key(tab)
	other := "other{" + k + "}"
	w.must(n, "SET", k, "value")
	w.must(n, "SET", other, "fine")
	w.flip(n, storedKey(k), 99)
	for _, args := range [][]string{{"GET", k}, {"APPEND", k, "more"}, {"DEL", k}} {
		if reply := w.must(n, args...); !strings.HasPrefix(reply, "-ERR a stored record is damaged") {
			t.Fatalf("%q: %q", args, reply)
		}
	}
	if got := w.must(n, "GET", other); got != "$4\r\nfine\r\n" {
		t.Fatalf("another key: %q", got)
	}
	// Other nodes join, but cannot receive the damaged record.
	w.join()
	w.join()
	w.run(30 * time.Second)
	if got := w.must(w.nodes[2], "GET", other); got != "$4\r\nfine\r\n" {
		t.Fatalf("another key, while nodes join: %q", got)
	}
	if reply := w.must(n, "GET", k); !strings.HasPrefix(reply, "-ERR a stored record is damaged") {
		t.Fatalf("while nodes join: %q", reply)
	}
	w.until(time.Minute, "a successful write of the damaged record", func() bool {
		c := n.Ask("SET", k, "new")
		w.until(6*time.Second, "an answer", c.Over)
		return c.Reply() == "+OK\r\n"
	})
	w.settled(5 * time.Minute)
	w.repaired(time.Minute)
	if got := w.must(w.nodes[2], "GET", k); got != "$3\r\nnew\r\n" {
		t.Fatalf("after it was replaced: %q", got)
	}
}

// After a crash, the only replica applies its log again. An acknowledged write that now meets damage is lost, but not silently.
func TestAWriteThatIsLostAtTheStartIsReported(t *testing.T) {
	w := newWorld(t, sim.Config{Seed: 1})
	n, k := w.nodes[0], key(3*tabletSlots)
	w.settled(time.Minute)
	w.must(n, "SET", k, "value")
	n.Memory().Checkpoint()
	w.must(n, "APPEND", k, "more")
	w.must(n, "SET", "later{"+k+"}", "makes the commit index durable")
	n.Kill()
	w.flip(n, storedKey(k), 99)
	n.Start()
	w.run(time.Second)
	if warnings := n.Core().StatusInfo().Warnings; !strings.Contains(strings.Join(warnings, "\n"), "has lost 1 write at its start") {
		t.Errorf("the status has the warnings %q", warnings)
	}
	w.must(n, "SET", k, "new")
}

// A client keeps writing to the damaged record of an only copy while other nodes join. The new nodes may hold an intact
// record one day, so the entry cannot be refused once it is in the log. It must not be proposed before they can help,
// or the tablet would be blocked forever.
func TestOnlyCopyIsChangedWhileOthersJoin(t *testing.T) {
	w := newWorld(t, sim.Config{Seed: 1})
	n := w.nodes[0]
	w.settled(time.Minute)
	const tab = 3 * tabletSlots
	k := key(tab)
	other := "other{" + k + "}"
	w.must(n, "SET", k, "value")
	w.must(n, "SET", other, "fine")
	w.flip(n, storedKey(k), 99)
	w.join()
	w.join()
	for end := w.Now() + 40*time.Second; w.Now() < end; w.run(5 * time.Millisecond) {
		c := n.Ask("APPEND", k, "more")
		w.until(6*time.Second, "an answer", c.Over)
	}
	if n.Core().Replica(tab).Descriptor().NextID == 2 {
		t.Fatal("no replica was added: the test proves nothing")
	}
	if got := w.must(n, "GET", other); got != "$4\r\nfine\r\n" {
		t.Fatalf("another key: %q", got)
	}
	w.until(time.Minute, "a successful write of the damaged record", func() bool {
		c := n.Ask("SET", k, "new")
		w.until(6*time.Second, "an answer", c.Over)
		return c.Reply() == "+OK\r\n"
	})
	w.settled(5 * time.Minute)
	w.repaired(time.Minute)
}

// A node starts even if one of its replicas cannot be opened, and repairs that replica.
func TestDamagedHeadIsMended(t *testing.T) {
	w := newRing(t, 3, 3)
	for tab := range slots.Tablets() {
		w.must(w.nodes[0], "SET", key(tab), "value")
	}
	for _, tab := range []uint32{7 * tabletSlots, core.System} {
		n := w.Leader(tab)
		n.Kill()
		w.flip(n, head(tab), 50)
		w.run(3 * time.Second)
		n.Start()
		w.run(time.Second)
		w.must(n, "SET", key(7*tabletSlots), "other")
		w.repaired(time.Minute)
		w.settled(time.Minute)
		if n.Core().Metrics().Repaired != 1 {
			t.Errorf("%d replicas were repaired", n.Core().Metrics().Repaired)
		}
	}
}

// A node may report that a damaged replica is not in the group because its own descriptor is older than the replica.
// The replica's acknowledged entries must be kept until a node with at least the same log position reports the removal.
func TestADamagedReplicaIsForgottenByWhoKnows(t *testing.T) {
	w := newRing(t, 3, 3)
	const tab = 7 * tabletSlots
	k := key(tab)
	w.must(w.nodes[0], "SET", k, "value")
	w.run(time.Second)
	n := w.Follower(tab)
	id := n.Core().Replica(tab).Replica()
	n.Kill()
	w.flip(n, head(tab), 50)
	n.Start()
	var others []tablet.Replica
	for _, o := range w.nodes {
		if o != n {
			others = append(others, tablet.Replica{ID: uint64(1 + len(others)), Node: o.Node(), Role: tablet.Voter})
		}
	}
	stale := tablet.Descriptor{Epoch: 1, NextID: 3, Replicas: others}
	start, _, _ := n.Core().Corrupt(tab)
	w.tell(n, others[0].Node, &wire.DescriptorResponse{Tablet: tab, Applied: start - 1, Descriptor: stale.Append(nil)})
	if _, _, there := n.Core().Corrupt(tab); !there {
		t.Fatal("the damaged replica was deleted")
	}
	w.repaired(time.Minute)
	if g := n.Core().Replica(tab); g == nil || g.Replica() != id || g.Applied() < start {
		t.Fatal("the replica has changed")
	}
	w.must(n, "SET", k, "other")
}

// A node hears that its damaged replica was removed while it is writing the snapshot that repairs it. It must not
// delete the replica right after opening it: the replica would vote with a log that is no longer on disk.
func TestADamagedReplicaIsNotForgottenWhileItIsMended(t *testing.T) {
	w := newRing(t, 3, 3)
	const tab = 7 * tabletSlots
	k := key(tab)
	w.must(w.nodes[0], "SET", k, "value")
	w.run(time.Second)
	n := w.Follower(tab)
	n.Kill()
	w.flip(n, head(tab), 50)
	n.Start()
	d := w.Leader(tab).Core().Replica(tab).Descriptor().Clone()
	d.Epoch++
	d.Replicas = slices.DeleteFunc(d.Replicas, func(r tablet.Replica) bool { return r.Node == n.Node() })
	w.until(time.Minute, "a sync of the snapshot", func() bool {
		_, installing, _ := n.Core().Corrupt(tab)
		return installing && n.Syncing()
	})
	w.tell(n, w.Leader(tab).Node(), &wire.DescriptorResponse{Tablet: tab, Applied: 1 << 40, Descriptor: d.Append(nil)})
	w.repaired(time.Minute)
	w.must(n, "SET", k, "other")
	w.run(time.Second)
	if _, err := n.Disk().Get(head(tab)); err != nil || n.Core().Replica(tab) == nil {
		t.Errorf("the replica is gone: %v", err)
	}
}

// One node is dead and another has a damaged replica, so the tablet has no majority and no leader. The third replica
// must still be able to repair the damaged one.
func TestDamagedHeadIsMendedWithoutALeader(t *testing.T) {
	w := newRing(t, 4, 3)
	k := key(9 * tabletSlots)
	w.must(w.nodes[0], "SET", k, "value")
	w.run(time.Second)
	w.nodes[2].Kill()
	n := w.nodes[1]
	n.Kill()
	w.flip(n, head(9*tabletSlots), 50)
	n.Start()
	if got := w.must(w.nodes[0], "GET", k); got != "$5\r\nvalue\r\n" {
		t.Fatalf("reads %q", got)
	}
	w.must(w.nodes[0], "SET", k, "other")
	w.nodes[2].Start()
	w.repaired(time.Minute)
}

// A node with an unreadable registry must neither lose its cluster nor act as a new node.
func TestDamagedRegistry(t *testing.T) {
	w := newRing(t, 5, 3)
	for _, k := range core.RegistryKeys {
		n := w.nodes[1]
		n.Kill()
		w.flip(n, k, 200)
		n.Start()
		w.settled(time.Minute)
		w.repaired(time.Minute)
	}
	n := w.nodes[0] // the only one that was started without the address of another node
	n.Kill()
	n.MayEnd()
	for _, k := range core.RegistryKeys {
		w.flip(n, k, 200)
	}
	n.Start()
	if n.Running() || !strings.Contains(n.Ended().Error(), "no longer knows its cluster") {
		t.Fatalf("without any registry: %v", n.Ended())
	}
	// Without the record of the store's owner, the node asks no other node. The error must not suggest --join if it was
	// given.
	w.write(n, &kv.Write{State: []kv.Op{{Kind: kv.Delete, Key: core.OwnerKey}}})
	n.Join(w.nodes[1:]...)
	if n.Running() || !strings.Contains(n.Ended().Error(), "nor can others be asked") || strings.Contains(n.Ended().Error(), "--join") {
		t.Fatalf("without an owner: %v", n.Ended())
	}
}

// An unreadable log entry is neither sent nor lost.
func TestDamagedLogEntries(t *testing.T) {
	w := newRing(t, 6, 3)
	const tab = 4 * tabletSlots
	k := key(tab)
	group := func(n *sim.Machine) (g kv.Group) {
		_ = n.Disk().Groups(func(s kv.Group) error {
			if s.ID == tab {
				g = s
			}
			return nil
		})
		return g
	}
	away := w.Follower(tab)
	away.Kill()
	for i := range 30 {
		w.must(w.Leader(tab), "SET", k, fmt.Sprint(i))
	}
	w.run(time.Second)
	// After the leader's restart, the entries that the follower lacks exist only on disk, and are unreadable.
	for _, n := range w.Running() {
		n.Kill()
		for i := group(n).Start.Index + 1; i <= group(n).Last; i++ {
			n.Memory().FlipEntry(tab, i)
		}
		n.Start()
		w.run(5 * time.Second)
	}
	away.Start()
	w.settled(time.Minute)
	w.repaired(time.Minute)
	if got := w.must(away, "GET", k); got != "$2\r\n29\r\n" {
		t.Fatalf("reads %q", got)
	}
}

// Random damage on one node at a time, under load and with crashes, is never visible to a client and is fully repaired.
func TestDamageAtRandom(t *testing.T) {
	for seed := range uint64(short.Choose(*damageSeeds, 1)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { damageAtRandom(t, 100+seed) })
	}
}

func damageAtRandom(t *testing.T, seed uint64) {
	w := newRing(t, seed, 3)
	rng := rand.New(rand.NewPCG(seed, 2))
	var sum [8]int // increments of each counter that were certainly applied
	for round := range 12 {
		for range 10 {
			i := rng.IntN(len(sum))
			c := w.nodes[rng.IntN(3)].Ask("INCR", fmt.Sprint("counter", i))
			w.until(6*time.Second, "an answer", c.Over)
			if !c.OK() {
				t.Fatalf("INCR: %s\n%s", c.Reply(), w.Standing())
			}
			sum[i]++
			if got, want := c.Reply(), fmt.Sprintf(":%d\r\n", sum[i]); got != want {
				t.Fatalf("counter %d: %q, want %q", i, got, want)
			}
		}
		w.repaired(2 * time.Minute)
		w.settled(2 * time.Minute)
		n := w.nodes[rng.IntN(3)]
		damaged := damageSome(n, rng, round%3 == 2)
		if round%3 > 0 {
			n.Kill()
			w.run(time.Duration(rng.IntN(4000)) * time.Millisecond)
			n.Start()
			w.run(500 * time.Millisecond)
		}
		t.Logf("round %d: %s: %s", round, n.Name(), damaged)
	}
}

// damageSome flips bits in some of a node's stored values and returns their keys. Heads are read only when a node
// starts.
func damageSome(n *sim.Machine, rng *rand.Rand, heads bool) string {
	var keys [][]byte
	_ = n.Disk().Scan(nil, nil, func(k, v []byte) bool {
		if (k[0] == byte(record.Head) || heads && k[0] == 'm') && len(v) > 0 {
			keys = append(keys, bytes.Clone(k))
		}
		return true
	})
	out := ""
	for range 1 + rng.IntN(3) {
		k := keys[rng.IntN(len(keys))]
		n.FlipBit(k, rng.IntN(1<<12))
		out += fmt.Sprintf("%q ", k)
	}
	return out
}

// A leaving node may hold only a damaged replica that still counts as a voter. The tablet cannot move it while another
// replica is away, so the node must wait.
func TestLeavingWaitsForDamagedReplicas(t *testing.T) {
	w := newRing(t, 7, 4)
	const tab = 7 * tabletSlots
	w.must(w.nodes[0], "SET", key(tab), "value")
	w.run(time.Second)
	n, leader := w.Follower(tab), w.Leader(tab)
	var away *sim.Machine
	for _, o := range w.nodes {
		if o != n && o != leader && o.Core().Replica(tab) != nil {
			away = o
		}
	}
	n.Kill()
	w.flip(n, head(tab), 50)
	n.Start()
	n.Core().HoldRepair(tab, time.Hour)
	w.until(30*time.Second, "the node up", func() bool { return n.Core().Joined() == nil })
	away.Kill()
	n.Leave(func(error) {})
	w.until(time.Minute, "the handover of all other replicas", func() bool {
		if !n.Running() {
			t.Fatal("the node has left while it is still a voter")
		}
		return n.Core().ReplicaCount() == 1
	})
	w.run(5 * time.Second)
	if !n.Running() {
		t.Fatal("the node has left while it is still a voter")
	}
	away.Start()
	w.until(3*time.Minute, "the end of the leave", func() bool { return !n.Running() })
	if got := w.must(away, "GET", key(tab)); got != "$5\r\nvalue\r\n" {
		t.Fatalf("reads %q", got)
	}
	w.settled(time.Minute)
}
