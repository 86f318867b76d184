package core_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/recovery"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

// planRecovery reads the disks of stopped nodes, and marks them as being recovered.
func (w *world) planRecovery(cluster byte, survivors ...*sim.Machine) ([]recovery.Directory, *recovery.Plan) {
	w.t.Helper()
	w.Forget()
	var dirs []recovery.Directory
	for _, n := range survivors {
		d, err := recovery.ReadDirectory(n.Name(), n.Node(), n.Disk(), core.System)
		if err != nil {
			w.t.Fatal(err)
		}
		dirs = append(dirs, d)
	}
	plan, err := recovery.Make(dirs, core.System, ident.ClusterID{cluster})
	if err != nil {
		w.t.Fatal(err)
	}
	for _, n := range survivors {
		w.write(n, recovery.BeginRecovery(dirs))
	}
	return dirs, plan
}

// recover creates a new cluster from stopped nodes.
func (w *world) recover(cluster byte, survivors ...*sim.Machine) *recovery.Plan {
	w.t.Helper()
	dirs, plan := w.planRecovery(cluster, survivors...)
	var stores []kv.Store
	for _, n := range survivors {
		stores = append(stores, n.Disk())
	}
	plan, err := recovery.Recover(plan, dirs, stores, core.SystemMachine(), func(int) bool { return true })
	if err != nil {
		w.t.Fatal(err)
	}
	return plan
}

// writeKeys writes new keys to all tablets through each node in turn, with a pause after each round. It records the
// calls by key.
func (w *world) writeKeys(d, pause time.Duration, into map[string]*sim.Call, nodes ...*sim.Machine) {
	for end := w.Now() + d; w.Now() < end; w.run(pause) {
		for t := range slots.Tablets() {
			i := len(into)
			if n := nodes[i%len(nodes)]; n.Running() {
				k := fmt.Sprintf("{%s}%d", key(t), i)
				into[k] = n.Ask("SET", k, "x")
			}
		}
	}
}

// acknowledged returns the keys of the successful writes.
func acknowledged(calls map[string]*sim.Call) (keys []string) {
	for k, c := range calls {
		if c.OK() {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	return keys
}

// survivingKeys returns the keys of acknowledged writes that are in the state or the log of at least one of the nodes.
func (w *world) survivingKeys(calls map[string]*sim.Call, nodes ...*sim.Machine) (keys []string) {
	w.t.Helper()
	there := map[string]bool{}
	for _, n := range nodes {
		d, err := recovery.ReadDirectory("", n.Node(), n.Disk(), core.System)
		if err != nil {
			w.t.Fatal(err)
		}
		for t := range slots.Tablets() {
			c := d.Copies[t]
			err := c.Unapplied(n.Disk(), t, func(_ int64, commands []request.Command) {
				for _, cmd := range commands {
					there[string(cmd.Args[1])] = true
				}
			})
			if err != nil {
				w.t.Fatal(err)
			}
		}
		for k := range calls {
			if _, err := n.Disk().Get(record.AppendKey(nil, 0, slot.Of([]byte(k)), []byte(k))); err == nil {
				there[k] = true
			}
		}
	}
	acked := acknowledged(calls)
	keys = slices.DeleteFunc(slices.Clone(acked), func(k string) bool { return !there[k] })
	if len(keys) < len(acked)/2 {
		w.t.Errorf("the survivors hold %d of %d acknowledged writes: the test proves little", len(keys), len(acked))
	}
	return keys
}

// checkKeys fails the test unless a node returns all keys.
func (w *world) checkKeys(n *sim.Machine, keys []string) {
	w.t.Helper()
	for _, k := range keys {
		if got := w.must(n, "GET", k); got != "$1\r\nx\r\n" {
			w.t.Errorf("%s returned %q for %s: an acknowledged write is lost", n.Name(), got, k)
		}
	}
}

// Two of three disks are lost for good during writes. The third node becomes a new cluster with every write in its
// logs, applied or not. New nodes can join it. A lost node that returns after all is refused.
func TestRecoverTheLastSurvivor(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newRing(t, 400+seed, 3)
		lost := w.nodes[0].Core().Membership().Cluster()
		calls := map[string]*sim.Call{}
		w.writeKeys(200*time.Millisecond, 5*time.Millisecond, calls, w.nodes...)
		survivor, back := w.nodes[seed%3], w.nodes[(seed+1)%3]
		for _, n := range w.nodes {
			n.Cut()
		}
		want := w.survivingKeys(calls, survivor)
		plan := w.recover(7, survivor)
		if n := plan.CountLoss(recovery.NewestWrites); n != worldTablets {
			t.Errorf("the newest writes of %d tablets may be missing, want all", n)
		}
		survivor.Start()
		w.settled(time.Minute)
		w.checkKeys(survivor, want)
		err := survivor.Core().Membership().CheckPeer(back.Node(), lost, membership.Process{Boot: 99 << membership.BootBits})
		if err == nil || !strings.Contains(err.Error(), "recovered from") {
			t.Errorf("a returning lost node is not refused with the reason: %v", err)
		}
		for range 2 {
			w.join()
		}
		w.settled(2 * time.Minute)
		survivor.Kill()
		w.checkKeys(w.nodes[3], want)
	}
}

// All nodes are restored from backups that were taken one after the other. The nodes with later backups refuse those
// with earlier ones. A recovery creates a cluster with all writes that any backup contains.
func TestRecoverRestoredCopies(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newRing(t, 420+seed, 3)
		calls := map[string]*sim.Call{}
		var restore []func()
		for _, n := range w.nodes {
			w.writeKeys(1500*time.Millisecond, 50*time.Millisecond, calls, w.nodes...)
			restore = append(restore, n.Backup())
		}
		w.writeKeys(200*time.Millisecond, 50*time.Millisecond, calls, w.nodes...)
		for i, n := range w.nodes {
			n.Kill()
			restore[i]()
		}
		want := w.survivingKeys(calls, w.nodes...)
		plan := w.recover(7, w.nodes...)
		if len(plan.Restored) == 0 {
			t.Error("the plan names no outdated directory")
		}
		for _, n := range w.nodes {
			n.Start()
		}
		w.settled(time.Minute)
		w.checkKeys(w.nodes[0], want)
	}
}

// failingStore is a store that fails after a number of Writes.
type failingStore struct {
	kv.Store
	left *int
}

var errCut = errors.New("cut")

func (b failingStore) Apply(w *kv.Write, sync bool) (kv.Pending, error) {
	if *b.left == 0 {
		return nil, errCut
	}
	*b.left--
	return b.Store.Apply(w, sync)
}

// The recovery of two directories is interrupted after each of its Writes. No node starts from an incomplete directory,
// though a completed one may already serve. Repeating the recovery loses nothing.
func TestInterruptedRecovery(t *testing.T) {
	w := newRing(t, 440, 4)
	calls := map[string]*sim.Call{}
	w.writeKeys(100*time.Millisecond, 20*time.Millisecond, calls, w.nodes...)
	for _, n := range w.nodes {
		n.Cut()
		n.MayEnd()
	}
	survivors := w.nodes[:2]
	written := w.survivingKeys(calls, survivors...)
	restore := []func(){survivors[0].Backup(), survivors[1].Backup()}
	for cut := 0; ; cut++ {
		for i, n := range survivors {
			n.Kill()
			restore[i]()
		}
		want := slices.Clone(written)
		left, finished := cut, 0
		dirs, plan := w.planRecovery(7, survivors...)
		stores := []kv.Store{failingStore{survivors[0].Disk(), &left}, failingStore{survivors[1].Disk(), &left}}
		_, err := recovery.Recover(plan, dirs, stores, core.SystemMachine(), func(int) bool { finished++; return true })
		if (err == nil) != (finished == len(survivors)) {
			t.Fatalf("after %d writes: %d directories finished: %v", cut, finished, err)
		}
		for _, n := range survivors[finished:] {
			n.Start()
			if n.Running() || !strings.Contains(n.Ended().Error(), "was interrupted") {
				t.Fatalf("after %d writes: a node starts from a half recovered directory: %v", cut, n.Ended())
			}
		}
		if finished == 1 {
			survivors[0].Start()
			w.run(3 * time.Second)
			for tab := range slots.Tablets() {
				if k := fmt.Sprintf("{%s}new", key(tab)); survivors[0].Core().Replica(tab) != nil {
					w.must(survivors[0], "SET", k, "x")
					want = append(want, k)
				}
			}
			survivors[0].Kill()
		}
		if finished < len(survivors) {
			w.recover(8, survivors[1], survivors[0])
		}
		for _, n := range survivors {
			n.Start()
		}
		w.settled(time.Minute)
		w.checkKeys(survivors[0], want)
		if finished == len(survivors) {
			t.Logf("cut after each of %d writes", cut)
			return
		}
	}
}

// Two of three nodes are gone. Every command names the cause and the remedy instead of asking the user to try again.
func TestALostMajorityIsNamed(t *testing.T) {
	w := newRing(t, 460, 3)
	n := w.nodes[0]
	if why := strings.Join(n.Core().StatusInfo().Why, "\n"); strings.Contains(why, "majority") {
		t.Errorf("a healthy node gives the advice %q", why)
	}
	for _, o := range w.nodes[1:] {
		o.Kill()
	}
	w.run(time.Second)
	told := map[string]string{"status": strings.Join(n.Core().StatusInfo().Why, "\n")}
	for _, replace := range []bool{false, true} {
		_, _, err := n.Core().Remedies().RemovalOf(w.nodes[1].Node().String(), replace)
		told[fmt.Sprintf("removal, replace %t", replace)] = fmt.Sprint(err)
	}
	c := n.Ask("SET", key(3*tabletSlots), "x")
	w.answered(10*time.Second, c)
	told["a write"] = c.Reply()
	for what, text := range told {
		hints := []string{"lost the majority", w.nodes[1].Node().Short(), w.nodes[2].Node().Short(), "quord recover --dir"}
		if what == "a write" {
			hints = []string{"CLUSTERDOWN", "majority", "quord status"}
		}
		for _, hint := range hints {
			if !strings.Contains(text, hint) {
				t.Errorf("%s does not say %q: %s", what, hint, text)
			}
		}
	}
}

// A node without a replica, which has just started, knows only the live nodes that the ring names. Its clients also learn that the
// majority is lost, instead of being asked to try again for ever.
func TestANodeWithoutAReplicaNamesALostMajority(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 9, Tablets: 8, ReplaceAfter: time.Hour}, 5)
	holders := slices.DeleteFunc(w.Running(), func(n *sim.Machine) bool { return !n.Core().HasReplica(0) })
	other := slices.DeleteFunc(w.Running(), func(n *sim.Machine) bool { return n.Core().HasReplica(0) })[0]
	for _, n := range []*sim.Machine{other, holders[1], holders[2]} {
		n.Kill()
	}
	w.run(8 * time.Second)
	other.Join(w.Running()...)
	w.run(8 * time.Second)
	for _, n := range append([]*sim.Machine{other}, w.Running()...) {
		w.script(n, "SET "+key(0)+" x -> -CLUSTERDOWN", "GET "+key(0)+" -> -CLUSTERDOWN")
	}
}

// Power fails everywhere during a split, and one disk is lost. The others may have applied the split, or have it in their
// logs, or not know of it. Every acknowledged write survives.
func TestRecoverDuringASplit(t *testing.T) {
	found := map[string]bool{}
	states := []string{"1 replicas of 1 tablets, then 1", "1 replicas of 1 tablets, then 2", "1 replicas of 2 tablets, then 2", "2 replicas of 2 tablets, then 2"}
	lacking := func(state string) bool { return !found[state] }
	least := uint64(24 * *worlds)
	for seed := uint64(0); seed < least || seed < 10*least && slices.ContainsFunc(states, lacking); seed++ {
		w := newCluster(t, sim.Config{Seed: 480 + seed, Tablets: 1}, 3)
		calls := map[string]*sim.Call{}
		w.nodes[0].Do(func(c *core.Core) { c.Split(0, false, func(admin.Split, error) {}) })
		proposed := func(n *sim.Machine) bool { return n.Core().Replica(0).Splitting() }
		for !slices.ContainsFunc(w.nodes, proposed) {
			w.writeKeys(time.Millisecond, time.Millisecond, calls, w.nodes...)
		}
		w.run(time.Duration(seed%12) * 500 * time.Microsecond)
		for _, n := range w.nodes {
			n.Cut()
		}
		lost := seed % 3
		survivors := slices.Delete(slices.Clone(w.nodes), int(lost), int(lost)+1)
		dirs, before := w.planRecovery(7, survivors...)
		plan := w.recover(7, survivors...)
		for _, d := range dirs {
			found[fmt.Sprintf("%d replicas of %d tablets, then %d", len(d.Copies)-1, len(before.Tablets), len(plan.Tablets))] = true
		}
		if n := plan.CountLoss(recovery.NoLoss); n != len(plan.Tablets) || before.CountLoss(recovery.NoLoss) != len(before.Tablets) {
			t.Errorf("seed %d: %d of %d tablets have lost nothing", seed, n, len(plan.Tablets))
		}
		for _, n := range survivors {
			n.Start()
		}
		w.settled(time.Minute)
		w.checkKeys(survivors[seed%2], acknowledged(calls))
	}
	for _, state := range states {
		if !found[state] {
			t.Errorf("no recovery found %s, but %v", state, found)
		}
	}
}
