package core_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/store/powercut"
)

// newKeptList returns three replicas that keep the pages of a list. It lies in the upper half of their tablet.
func newKeptList(t *testing.T) (w *world, leader, follower *sim.Machine, list string) {
	t.Helper()
	w, leader, followers := oneTablet(t, 3)
	return w, leader, followers[0], w.keepList(leader)
}

// keepList writes a list of several pages, and changes its element 500 to "kept".
func (w *world) keepList(leader *sim.Machine) (list string) {
	w.t.Helper()
	list = key(8192)
	push := []string{"RPUSH", list}
	for i := range 1000 {
		push = append(push, fmt.Sprint("element", i))
	}
	w.must(leader, push...)
	for _, value := range []string{"written", "kept"} {
		w.must(leader, "LSET", list, "500", value)
		w.run(time.Second)
	}
	return list
}

func (w *world) snapshotsSent() (sum uint64) {
	for _, n := range w.nodes {
		sum += n.Core().SnapshotsSent()
	}
	return sum
}

// agreeAfter lets time pass, and requires that the replicas are then equal without a repair.
func (w *world) agreeAfter(what string) {
	w.t.Helper()
	sent := w.snapshotsSent()
	w.Run(5 * time.Second)
	if why, repairs := w.Disagreement(), w.snapshotsSent()-sent; why != "" || repairs > 0 || len(w.Violations()) > 0 {
		w.t.Fatalf("after %s, the replicas differ: %q, %d repairs, %v", what, why, repairs, w.Violations())
	}
}

// A replica that has got a snapshot must not go on with the pages that it had before: it would undo the changes in between.
func TestASnapshotDiscardsKeptPages(t *testing.T) {
	w, leader, follower, list := newKeptList(t)
	sent := w.snapshotsSent()
	w.Split(follower)
	w.must(leader, "LSET", list, "500", "missed")
	for range 20 { // the leader truncates its log
		w.must(leader, "SET", "k", strings.Repeat("v", 1<<20))
	}
	w.Disconnect(leader, follower) // or the entries would still arrive
	w.Heal()
	w.run(5 * time.Second)
	w.repaired(time.Minute)
	if w.snapshotsSent() == sent {
		t.Fatal("the follower has got no snapshot: the test checks nothing")
	}
	leader.Ask("LSET", list, "501", "next")
	w.agreeAfter("a snapshot")
	w.script(leader, "LRANGE "+list+" 500 501 -> *2 $6 missed $4 next")
}

// A list changes before, during and after a split. The new tablet gets all changed pages, and the old one changes none afterwards.
func TestASplitHandsOverChangedPages(t *testing.T) {
	w, leader, follower, list := newKeptList(t)
	resume := follower.Pause() // so it applies changes and the split in one turn
	ended := false
	leader.Do(func(c *core.Core) {
		c.Split(0, false, func(_ admin.Split, err error) {
			if ended = true; err != nil {
				t.Error(err)
			}
		})
	})
	var calls []*sim.Call
	for after := 0; after < 100 && len(calls) < 5000; {
		calls = append(calls, leader.Ask("RPUSH", list, fmt.Sprint("pushed", len(calls))))
		if w.Run(200 * time.Microsecond); ended {
			after++
		}
	}
	resume()
	w.agreeAfter("a split")
	if tablets := leader.Core().RingInfo().Tablets; !ended || tablets != 2 {
		t.Fatalf("%d tablets after %d writes", tablets, len(calls))
	}
	for i, c := range calls {
		if !c.OK() {
			t.Fatalf("write %d got %q", i, c.Reply())
		}
	}
	if got := strings.Count(w.must(leader, "LRANGE", list, "0", "-1"), "pushed"); got != len(calls) {
		t.Errorf("after a split, the list has %d of %d new elements", got, len(calls))
	}
}

// A node that gets a replica again must not go on with the pages of the one that it has dropped.
func TestADroppedReplicaLeavesNoKeptPages(t *testing.T) {
	w, n, _, list := newKeptList(t)
	keep := func(replicas int) {
		w.change(n, registry.Command{ChangeSettings: &registry.ChangeSettings{Replicas: &replicas}})
		w.until(time.Minute, "the new number of replicas", func() bool {
			return len(slices.DeleteFunc(slices.Clone(w.nodes), func(m *sim.Machine) bool { return m.Core().Replica(0) == nil })) == replicas
		})
	}
	keep(2)
	w.must(n, "LSET", list, "500", "missed")
	keep(3)
	w.settled(time.Minute)
	n.Ask("LSET", list, "501", "next")
	w.agreeAfter("the return of a replica")
	w.script(n, "LRANGE "+list+" 500 501 -> *2 $6 missed $4 next")
}

// A snapshot has the pages as they were when it was opened, also those that the production store has only as recipes.
func TestASnapshotHasTheKeptPagesOfItsMoment(t *testing.T) {
	w := newWorld(t, sim.Config{Seed: 1, Tablets: 1, NewDisk: func() sim.Disk { return openReal(t, powercut.New(), nil) }})
	n := w.nodes[0]
	defer n.Disk().Close()
	w.settled(time.Minute)
	list := w.keepList(n)
	for i := range 20 { // until LSET gets no dry run, whose read would replace the recipe with its page
		w.must(n, "LSET", list, "501", fmt.Sprint(i))
	}
	snapshot, err := n.Core().Replica(0).Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snapshot.Close()
	read := func() []byte {
		chunk, err := snapshot.Read(tablet.Cursor{}, 1<<20)
		if err != nil || !chunk.Last {
			t.Fatalf("the snapshot lacks a page of its moment, or is not one chunk: %v", err)
		}
		return chunk.Data
	}
	before := read()
	w.must(n, "LSET", list, "500", "later")
	if !bytes.Contains(before, []byte("kept")) || !bytes.Equal(read(), before) {
		t.Error("the snapshot lacks a page of its moment")
	}
}

// A replica gets a cut in one turn with changes of a kept page. Its backup has those before the cut, and no others.
func TestACutHasTheKeptPagesOfItsMoment(t *testing.T) {
	w, leader, follower, list := newKeptList(t)
	resume := follower.Pause()
	w.must(leader, "LSET", list, "500", "earlier")
	cut := w.mustCut(leader, 1)
	w.must(leader, "LSET", list, "501", "later")
	w.must(leader, "SET", "k", "v") // tells the follower that the others are committed
	resume()
	w.Run(200 * time.Millisecond)
	for _, n := range w.nodes {
		var page *wire.BackupPage
		leader.Do(func(c *core.Core) {
			c.Backups().Read(n.Node(), wire.BackupRead{Backup: 1, Index: uint64(cut.Tablets[0].Index)}, func(p *wire.BackupPage) { page = p })
		})
		if !w.Until(time.Second, func() bool { return page != nil }) || page.Problem != "" {
			t.Fatalf("%s answers %+v", n.Name(), page)
		}
		if !bytes.Contains(page.Items, []byte("earlier")) || bytes.Contains(page.Items, []byte("later")) {
			t.Fatalf("the backup of %s lacks a page of its moment", n.Name())
		}
	}
}

// watchedDisk calls a function before each lookup.
type watchedDisk struct {
	sim.Disk
	before func()
}

func (d *watchedDisk) Get(key []byte) ([]byte, error) {
	d.before()
	return d.Disk.Get(key)
}

func (d *watchedDisk) GetAt(version uint64, key []byte) ([]byte, error) {
	d.before()
	return d.Disk.GetAt(version, key)
}

// A session reads a list beside the worker, which changes its first and its last page in one entry, before any lookup of that read.
// The session sees both changes or none.
func TestAReaderSeesAllPagesOfAnEntry(t *testing.T) {
	disk := &watchedDisk{Disk: sim.NewDisk(), before: func() {}}
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1, NewDisk: func() sim.Disk { return disk }}, 1)
	n := w.nodes[0]
	list := w.keepList(n)
	change := func(round int) {
		const script = "redis.call('LSET', KEYS[1], 0, ARGV[1]) redis.call('LSET', KEYS[1], -1, ARGV[1])"
		w.must(n, "EVAL", script, "1", list, fmt.Sprintf("round%03d", round))
	}
	change(0)
	for round := 1; ; round++ {
		w.must(n, "LLEN", list) // renews the lease
		lookups := 0
		disk.before = func() {
			if lookups++; lookups == round {
				change(round)
			}
		}
		r := &request.Request{TabletEnd: n.Core().Slots().At(0).End, Commands: []request.Command{sim.Command("LRANGE", list, "0", "-1")}}
		if !n.Core().TryRead(n.Now().Mono, r) {
			t.Fatalf("round %d: the session leaves the read to the worker", round)
		}
		disk.before = func() {}
		words := strings.Fields(string(r.Replies[0]))
		if first, last := words[2], words[len(words)-1]; first != last {
			t.Fatalf("a read shows half an entry: %s and %s", first, last)
		}
		if lookups < round {
			if lookups < 3 {
				t.Errorf("the read has %d lookups: the test checks too little", lookups)
			}
			return
		}
	}
}
