package core_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/serving/cut"
	"github.com/quorddb/quord/internal/sim"
)

type endedRequest bool

func (e *endedRequest) Ended(*request.Request) { *e = true }

// askForCut asks for the cut of a backup once. Both results are nil while it is under way.
func (w *world) askForCut(n *sim.Machine, backup uint64) (*admin.Cut, error) {
	w.t.Helper()
	var ended endedRequest
	r := &request.Request{Layout: request.AnyLayout, Commands: []request.Command{cut.Begin(backup)}, Owner: &ended}
	n.Do(func(c *core.Core) {
		r.TabletEnd = c.Slots().At(0).End
		c.Submit([]*request.Request{r})
	})
	w.until(10*time.Second, "an answer about the cut", func() bool { return bool(ended) })
	switch {
	case r.Failure != nil:
		return nil, r.Failure
	case r.Replies[0][0] == '-':
		return nil, errors.New(string(r.Replies[0]))
	case r.Replies[0][0] == '_':
		return nil, nil
	}
	c := new(admin.Cut)
	encoded, _, _ := resp.BulkAt(r.Replies[0])
	return c, json.Unmarshal(encoded, c)
}

// tryCut makes the cut of a backup through a node.
func (w *world) tryCut(n *sim.Machine, backup uint64) (*admin.Cut, error) {
	w.t.Helper()
	for {
		if c, err := w.askForCut(n, backup); c != nil || err != nil {
			return c, err
		}
		w.run(5 * time.Millisecond)
	}
}

func (w *world) mustCut(n *sim.Machine, backup uint64) *admin.Cut {
	w.t.Helper()
	c, err := w.tryCut(n, backup)
	if err != nil {
		w.t.Fatalf("the cut has failed: %v", err)
	}
	return c
}

func (w *world) announce(n *sim.Machine, backup uint64, s wire.BackupState) {
	n.Do(func(c *core.Core) { c.Backups().Announce(&wire.BackupNotice{Backup: backup, State: s}) })
	w.run(50 * time.Millisecond)
}

// stringsAt returns the strings in the snapshot of a tablet at a node, which it reads through another one. They must fit into a page.
func (w *world) stringsAt(via *sim.Machine, node string, backup uint64, t admin.CutTablet) (values map[string]string, problem string) {
	w.t.Helper()
	at := w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return n.Node().String() == node })]
	var page *wire.BackupPage
	via.Do(func(c *core.Core) {
		q := wire.BackupRead{Backup: backup, Tablet: uint32(t.Slots[0]), Index: uint64(t.Index)}
		c.Backups().Read(at.Node(), q, func(p *wire.BackupPage) { page = p })
	})
	w.until(2*cut.ReadTimeout, "a page", func() bool { return page != nil })
	values = map[string]string{}
	for items := page.Items; len(items) > 0; {
		item, rest, err := parts.Cut(items)
		k, err2 := item.Key()
		p, err3 := parts.Parse(k.Part)
		if err := errors.Join(err, err2, err3); err != nil {
			w.t.Fatal(err)
		}
		items, values[string(k.Name)] = rest, string(p.Texts[0])
	}
	return values, page.Problem
}

// copyCut returns the strings of a cut. It reads all replicas, which must agree, and returns how many have no snapshot.
func (w *world) copyCut(via *sim.Machine, backup uint64, c *admin.Cut) (all map[string]string, lacking int) {
	w.t.Helper()
	all = map[string]string{}
	for _, t := range c.Tablets {
		var first map[string]string
		var problems []string
		// Followers apply the cut when they learn that it is committed, after the leader's death from the next one. So `quord backup` asks
		// all replicas up to five times.
		for i, node := range slices.Repeat(t.Nodes, 5) {
			if i > 0 && i%len(t.Nodes) == 0 {
				if first != nil {
					break
				}
				w.run(200 * time.Millisecond)
			}
			switch values, problem := w.stringsAt(via, node, backup, t); {
			case problem != "":
				lacking++
				problems = append(problems, node[:8]+": "+problem)
			case first == nil:
				first = values
			case !maps.Equal(first, values):
				w.t.Fatalf("the snapshots of tablet %d show different moments: %v and %v", t.Slots[0], first, values)
			}
		}
		if first == nil {
			w.t.Fatalf("no replica has a snapshot of tablet %d: %q\n%s\n%s", t.Slots[0], problems, w.Recent(20), w.Standing())
		}
		maps.Copy(all, first)
	}
	return all, lacking
}

// chain is a client that increments some keys in turn, each after the one before is acknowledged.
type chain struct {
	keys  []string
	acked int
}

// chains starts clients at a node. Together they have keys in all tablets.
func (w *world) chains(n *sim.Machine) (all []*chain) {
	for i := range uint32(worldTablets) {
		c := &chain{}
		for _, t := range []uint32{i, (i + 5) % worldTablets} {
			c.keys = append(c.keys, fmt.Sprintf("{%s}%d", key(t*tabletSlots), i))
		}
		var next func(*sim.Call)
		next = func(before *sim.Call) {
			if before != nil && before.OK() {
				c.acked++
			}
			if n.Running() { // SET, because a write that has failed may have been applied
				n.AskAll(next, [][]string{{"SET", c.keys[c.acked%2], strconv.Itoa(c.acked/2 + 1)}})
			}
		}
		next(nil)
		all = append(all, c)
	}
	return all
}

// checkedCut makes a cut, and checks that it is one moment of the chains, not before the call. It returns nil if the cut has failed.
func (w *world) checkedCut(via *sim.Machine, backup uint64, chains []*chain, meanwhile func()) (c *admin.Cut, lacking int) {
	w.t.Helper()
	var acked []int
	for _, c := range chains {
		acked = append(acked, c.acked)
	}
	defer w.announce(via, backup, wire.BackupEnded)
	c, err := w.tryCut(via, backup)
	meanwhile()
	if err != nil {
		w.t.Log(err)
		return nil, 0
	}
	values, lacking := w.copyCut(via, backup, c)
	for i, chain := range chains {
		a, _ := strconv.Atoi(values[chain.keys[0]])
		b, _ := strconv.Atoi(values[chain.keys[1]])
		if b > a || a > b+1 {
			w.t.Fatalf("the backup shows no single moment: a client has written %d, and then %d in another tablet", a, b)
		}
		if a+b < acked[i] {
			w.t.Fatalf("the backup has %d writes of a client, and %d were acknowledged before it began", a+b, acked[i])
		}
	}
	return c, lacking
}

// In a healthy cluster the first attempt succeeds, every replica has the snapshot, and writes hardly wait.
func TestACutUnderLoad(t *testing.T) {
	w := newRing(t, 2900, 5)
	chains := w.chains(w.nodes[1])
	w.nodes[4].SlowDisk(15 * time.Millisecond) // so that its replicas apply several entries at once
	for backup := range uint64(3) {
		w.run(30 * time.Millisecond)
		c, lacking := w.checkedCut(w.nodes[2], backup+1, chains, func() { w.run(200 * time.Millisecond) })
		if c == nil || c.Attempts != 1 || lacking > 0 {
			t.Fatalf("the cut is not made at once on all replicas: %d lack a snapshot of %+v", lacking, c)
		}
	}
	for _, n := range w.nodes {
		if open := n.Core().Backups().Snapshots(); open > 0 {
			t.Errorf("%s has %d snapshots after the end", n.Name(), open)
		}
	}
}

// A replica that has slept through a cut gets it together with later entries. Its snapshot must not have these.
func TestALateReplicaHasTheMomentOfTheCut(t *testing.T) {
	for _, lanes := range []int{1, 4} { // several lanes have another reason to stop after the cut
		w := newCluster(t, sim.Config{Seed: 2903, Tablets: 2, Lanes: lanes}, 3)
		late := slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return n != w.Leader(0) && n != w.Leader(slot.Count/2) })
		via := w.nodes[(late+1)%3]
		chains := w.chains(via)
		w.run(30 * time.Millisecond)
		resume := w.nodes[late].Pause()
		c, lacking := w.checkedCut(via, 1, chains, func() {
			w.run(30 * time.Millisecond)
			resume()
			w.run(200 * time.Millisecond)
		})
		if c == nil || lacking > 0 {
			t.Fatalf("%d lanes: %d replicas lack a snapshot of %+v", lanes, lacking, c)
		}
	}
}

func TestACutHardlyDelaysWrites(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 2901, Tablets: 64}, 5)
	load := w.Load()
	w.run(time.Second)
	for backup := range uint64(5) {
		w.mustCut(w.nodes[backup], backup+1)
		w.announce(w.nodes[0], backup+1, wire.BackupEnded)
	}
	load.Stop()
	load.Check()
	t.Logf("the longest request took %v", load.Longest)
	if load.Refused+load.Uncertain > 0 || load.Longest > 50*time.Millisecond {
		t.Errorf("%d requests were refused, %d uncertain; the longest took %v", load.Refused, load.Uncertain, load.Longest)
	}
}

// A leader that learns of the cut late makes the holds of the others end. That attempt must not count.
func TestALateTabletRepeatsTheCut(t *testing.T) {
	w := newRing(t, 2902, 5)
	maker := w.Leader(0)
	late := w.nodes[(slices.Index(w.nodes, maker)+1)%5]
	chains := w.chains(w.nodes[(slices.Index(w.nodes, maker)+2)%5])
	repeated := 0
	for backup := range uint64(40) { // the link fails at another step each time
		if _, err := w.askForCut(maker, backup+1); err != nil {
			t.Fatal(err)
		}
		w.run(time.Duration(1+backup%8) * 250 * time.Microsecond)
		w.Sever(maker, late)
		w.run(400 * time.Millisecond)
		w.Heal()
		c := w.mustCut(maker, backup+1)
		w.until(time.Minute, "the link", func() bool { return maker.Core().Membership().Live(late.Node()) })
		values, _ := w.copyCut(maker, backup+1, c)
		for _, chain := range chains {
			a, _ := strconv.Atoi(values[chain.keys[0]])
			if b, _ := strconv.Atoi(values[chain.keys[1]]); b > a || a > b+1 {
				t.Fatalf("the backup shows no single moment: a client has written %d, and then %d in another tablet", a, b)
			}
		}
		if c.Attempts > 1 {
			repeated++
		}
		w.announce(maker, backup+1, wire.BackupEnded)
		if maker = w.Leader(0); repeated == 2 {
			return
		}
	}
	t.Errorf("%d cuts were repeated: the test checks too little", repeated)
}

// Cuts stay moments while tablets are split, a node joins and another one dies. Their snapshots survive all that.
func TestCutsWhileTheClusterChanges(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newRing(t, 2910+seed, 5)
		via := w.nodes[0]
		chains := w.chains(via)
		split := func(t uint32) func() {
			return func() { via.Do(func(c *core.Core) { c.Split(t, false, func(admin.Split, error) {}) }) }
		}
		changes := []func(){split(0), func() { w.join() }, split(4 * tabletSlots), w.nodes[3].Kill, split(0), w.nodes[3].Start}
		made := 0
		for i, change := range changes {
			// The change begins between a cut and its copy, and the next cut meets it.
			if c, _ := w.checkedCut(via, uint64(2*i+1), chains, func() { w.run(50 * time.Millisecond); change() }); c != nil {
				made++
			}
			if c, _ := w.checkedCut(via, uint64(2*i+2), chains, func() {}); c != nil {
				made++
			}
		}
		if made < 2*len(changes)-2 {
			t.Errorf("seed %d: only %d cuts were made", seed, made)
		}
	}
}

// The death of the node that makes a cut leaves no tablet held.
func TestAHoldEndsByItself(t *testing.T) {
	w := newRing(t, 2903, 5)
	maker := w.Leader(0)
	other := uint32(tabletSlots)
	for w.Leader(other) == maker {
		other += tabletSlots
	}
	leader := w.Leader(other)
	if _, err := w.askForCut(maker, 1); err != nil {
		t.Fatal(err)
	}
	w.until(time.Second, "the Cut in another tablet", func() bool {
		g := leader.Core().Replica(other)
		return g.LastCut(g.Applied()) != nil
	})
	maker.Cut()
	read, write := leader.Ask("GET", key(other)), leader.Ask("SET", key(other), "v")
	w.answered(time.Second, read, write)
	if !read.OK() || !write.OK() || read.Took > 50*time.Millisecond || write.Took < 100*time.Millisecond || write.Took > 400*time.Millisecond {
		t.Errorf("a read: %s after %v; a write: %s after %v", read.Reply(), read.Took, write.Reply(), write.Took)
	}
}

func TestATabletWithoutAMajorityFailsTheCut(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 2904, Replicas: 1}, 2)
	via := w.Leader(0)
	w.nodes[1-slices.Index(w.nodes, via)].Kill()
	if _, err := w.tryCut(via, 1); err == nil || !strings.Contains(err.Error(), "no backup is possible") || !strings.Contains(err.Error(), "tablet") {
		t.Errorf("got %v", err)
	}
	if open := via.Core().Backups().Snapshots(); open > 0 {
		t.Errorf("%d tablets were held", open)
	}
}

// A node that was cut off at the end of a backup learns of it from the others.
func TestAMissedEndRefusesNoBackup(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 2906, Tablets: 1}, 3)
	leader, other := w.Leader(0), w.Follower(0)
	w.mustCut(other, 1)
	w.Disconnect(other, leader)
	w.announce(other, 1, wire.BackupEnded)
	w.run(5 * time.Second)
	if w.Leader(0) != leader || leader.Core().Backups().Snapshots() != 1 {
		t.Fatal("the leader of tablet 0 has not missed the end")
	}
	w.mustCut(other, 2)
}

// One backup runs at a time. Its snapshots stay as long as it gives signs of life, and the disk has room.
func TestSnapshotsAreClosed(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 2905, Tablets: 2, Adjust: func(_ *sim.Machine, c *core.Config) { c.MinFree = 1 << 20 }}, 3)
	open := func(want ...int) {
		t.Helper()
		for i, n := range w.nodes {
			if got := n.Core().Backups().Snapshots(); got != want[i] {
				t.Fatalf("%s has %d snapshots, want %d", n.Name(), got, want[i])
			}
		}
	}
	w.mustCut(w.nodes[0], 1)
	for range 3 {
		w.run(cut.Silence / 2)
		w.announce(w.nodes[1], 1, wire.BackupRuns)
	}
	if _, err := w.tryCut(w.nodes[2], 2); err == nil || !strings.Contains(err.Error(), "another backup is running") {
		t.Errorf("a second backup: %v", err)
	}
	w.announce(w.nodes[2], 2, wire.BackupEnded)
	open(2, 2, 2)
	w.announce(w.nodes[1], 1, wire.TabletCopied)
	open(1, 1, 1)
	w.nodes[2].Do(func(c *core.Core) { c.SetDiskFree(1 << 19) })
	w.run(5 * time.Second)
	open(1, 1, 0)
	w.run(cut.Silence)
	open(0, 0, 0)
	w.mustCut(w.nodes[0], 3)
	w.run(5 * time.Second)
	open(2, 2, 0)
}

// transfers starts clients that move money between the accounts of different tablets. moved counts their successes.
func (w *world) transfers(n *sim.Machine) (moved *int, step func()) {
	moved = new(int)
	calls := make([]*sim.Call, 8)
	return moved, func() {
		for i, c := range calls {
			if c != nil && !c.Over() {
				continue
			}
			if c != nil && c.OK() {
				*moved++
			}
			from, to, amount := w.rng.Uint32N(worldTablets), w.rng.Uint32N(worldTablets), 1+w.rng.IntN(1000)
			calls[i] = n.Coordinate(multi(nil, fmt.Sprint("DECRBY ", key(from*tabletSlots), " ", amount), fmt.Sprint("INCRBY ", key(to*tabletSlots), " ", amount)))
		}
	}
}

func (w *world) mustBalance(values map[string]string) {
	w.t.Helper()
	sum := 0
	for _, v := range values {
		n, _ := strconv.Atoi(v)
		sum += n
	}
	if sum != 0 {
		w.t.Fatalf("the backup has half a transaction: the accounts have %d together: %v", sum, values)
	}
}

// The coordinator is never idle, and still the cuts succeed at once, between two batches. Later ones meet a split and the coordinator's
// death.
func TestNoBackupHasHalfATransaction(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newRing(t, 2920+seed, 5)
		via := w.nodes[(slices.Index(w.nodes, w.Leader(0))+1)%5]
		moved, transfer := w.transfers(via)
		for backup := uint64(1); backup <= 10; backup++ {
			for wanted := *moved + 10 + w.rng.IntN(10); *moved < wanted; w.run(time.Millisecond) {
				transfer()
			}
			switch backup {
			case 6:
				via.Do(func(c *core.Core) { c.Split(tabletSlots, false, func(admin.Split, error) {}) })
			case 8:
				w.Leader(0).Kill()
			}
			var c *admin.Cut
			var err error
			for c == nil && (err == nil || strings.HasPrefix(err.Error(), "-TRYAGAIN")) {
				transfer()
				w.run(time.Millisecond)
				c, err = w.askForCut(via, backup)
			}
			if err != nil || backup < 6 && c.Attempts > 1 {
				t.Fatalf("seed %d: cut %d: %+v, %v", seed, backup, c, err)
			}
			values, _ := w.copyCut(via, backup, c)
			w.mustBalance(values)
			w.announce(via, backup, wire.BackupEnded)
		}
	}
}

// A batch is committed, and only one of its two tablets has finished it. The cut waits for the other one.
func TestACutWaitsForAPreparedBatch(t *testing.T) {
	w := newRing(t, 2906, 3)
	via := w.Leader(0)
	first, second := w.fetchByHand(via, tabletSlots), w.fetchByHand(via, 2*tabletSlots)
	first.mustPrepare()
	second.mustPrepare()
	commit := statemachine.Commit{Batch: first.prepare.Batch, Tablets: []uint32{first.tablet, second.tablet}}
	w.want("the commit", first.send(0, txn.CommitCommand, commit.Append(nil)), ":1\r\n")
	first.finish(true)
	values, _ := w.copyCut(via, 1, w.mustCut(via, 1))
	if values[first.key] != "new" || values[second.key] != "new" {
		t.Errorf("the backup has half a transaction: %v", values)
	}
}

// The leader proposes a Cut after a Prepare that it has not applied yet.
func TestACutAfterAPrepareHasNoEffect(t *testing.T) {
	w := newRing(t, 2907, 3)
	leader := w.Leader(tabletSlots)
	b := w.fetchByHand(leader, tabletSlots)
	prepare := leader.Submit(txn.NewRequest(b.tablet, txn.PrepareCommand, b.prepare.Append(nil), nil))
	var outcome cutOutcome
	leader.Do(func(c *core.Core) {
		if o := c.Replica(b.tablet).ProposeCut(leader.Now().Mono, 1, 1, &outcome); o != request.Accepted {
			t.Errorf("the Cut is %v", o)
		}
		c.Submit([]*request.Request{{Tablet: b.tablet, Commands: []request.Command{line("GET", b.key)}, Owner: new(endedRequest)}}) // causes a turn
	})
	w.until(time.Second, "the outcome of the Cut", func() bool { return prepare.Over() && outcome != cutOutcome(request.Accepted) })
	if o := request.Outcome(outcome); o != request.Locked || leader.Core().Backups().Snapshots() > 0 {
		t.Errorf("a Cut in a tablet with a prepared batch is %v", o)
	}
	b.finish(false) // which the hold lets through
	if leader.Core().Replica(b.tablet).Locks() != nil {
		t.Error("the batch is not finished")
	}
}

type cutOutcome request.Outcome

func (c *cutOutcome) Ended(o request.Outcome, _ [][]byte) { *c = cutOutcome(o) }
