package tablet

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	pb "go.etcd.io/raft/v3/raftpb"
)

// An expired key stays expired: after one leader has reported it as expired, no later leader shows it again, whatever
// its clock says.
func TestExpiredStaysExpired(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		w := grown(t, seed, 3, 3)
		w.targets = nil
		for _, n := range w.nodes {
			n.wall = time.Duration(w.rng.IntN(600)-300) * time.Millisecond
		}
		c := w.newClient(0)
		c.expect("+OK\r\n", "SET", key("a"), "1", "PX", "700")
		gone := false
		for i := 0; i < 200 && w.now < 30*time.Second; i++ {
			switch o := c.do("GET", key("a")); {
			case o.failed != "":
			case o.reply == "_\r\n":
				gone = true
			case gone:
				w.fatalf("the key came back: %q", o.reply)
			}
			if i%10 == 9 {
				if l := w.leader(); l != nil {
					l.crash()
					w.after(300*time.Millisecond, l.restart)
				}
			}
			w.pass(20 * time.Millisecond)
		}
		if !gone {
			w.fatalf("the key never expired")
		}
		w.pass(5 * time.Second)
		if l := w.leader(); l.group.Keys() != 0 {
			w.fatalf("%d expired keys are left: no leader swept", l.group.Keys())
		}
		w.mustAgree()
	}
}

// A write that found a key expired binds all later leaders, even though it does not delete the key.
func TestAWriteThatSawAKeyExpiredBindsLaterReads(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		w := grown(t, seed, 3, 3)
		w.targets = nil
		c := w.newClient(0)
		c.expect("+OK\r\n", "SET", key("a"), "1", "PX", "450")
		w.pass(449 * time.Millisecond)
		sawNothing := false
		for !sawNothing {
			got := w.ask(w.nodes[0], statemachine.RequestID{Node: nodeID(60), Boot: uint64(w.now), Number: 1}, "SET", key("a"), "2", "XX", "KEEPTTL")
			sawNothing = got.reply == "_\r\n"
		}
		w.nodes[0].crash()
		c.expect("_\r\n", "GET", key("a"))
		w.nodes[0].restart()
		w.mustAgree()
	}
}

// A read of a hash with more expired fields than one log entry deletes waits for one entry only. Otherwise it would read the
// whole hash again for each of many entries.
func TestAReadOfExpiredFieldsWaitsForOneEntry(t *testing.T) {
	w := grown(t, 1, 3, 3)
	w.targets = nil
	c := w.newClient(0)
	const fields = 5000
	hash := []string{"HSETEX", key("h"), "PX", "1000", "FIELDS", fmt.Sprint(fields)}
	for i := range fields {
		hash = append(hash, fmt.Sprint(i), "v")
	}
	c.expect(":1\r\n", hash...)
	w.pass(time.Second)
	c.expect("%0\r\n", "HGETALL", key("h"))
	if left := c.do("HLEN", key("h")).reply; left == ":0\r\n" {
		t.Error("the read has waited until all fields were deleted")
	}
	// The log has now recorded that all of them have expired.
	l, read := w.leader(), &replyWaiter{}
	last := l.group.lastIndex()
	if o := l.group.Read(l.mono(), readOf([]request.Command{words("HGET", key("h"), fmt.Sprint(fields-1))}, read)); o != request.Accepted || read.reply != "_\r\n" {
		t.Errorf("HGET of an expired field is not answered at once, but %d %q", o, read.reply)
	}
	if l.group.lastIndex() > last {
		t.Error("each read of an expired field deletes others first")
	}
	w.mustAgree()
}

// If the replicas need long to delete expired data, they have time for other work before the next sweep. That also holds if the leader's node
// is idle, because the followers may have clients.
func TestSlowSweepsRest(t *testing.T) {
	t.Run("at ticks", func(t *testing.T) { slowSweepsRest(t, (*Group).Sweep) })
	t.Run("catching up", func(t *testing.T) { slowSweepsRest(t, (*Group).CatchUp) })
}

func slowSweepsRest(t *testing.T, begin func(*Group, time.Duration) (bool, error)) {
	for _, took := range []time.Duration{quickSweep, 100 * time.Millisecond, time.Minute} {
		w := grown(t, 1, 1, 1)
		c, l := w.newClient(0), w.nodes[0]
		l.tickAt = l.mono() + time.Hour // the test calls Sweep itself
		for i := range 2 * sweepLimit {
			c.expect("+OK\r\n", "SET", key(fmt.Sprint(i)), "v", "PX", "1000")
		}
		w.pass(3 * time.Second)
		now := l.mono()
		sweep := func() (proposed bool) {
			before := l.group.lastIndex()
			l.do(func() {
				if more, err := begin(l.group, now); !more || err != nil {
					t.Errorf("more is %t, %v", more, err)
				}
			})
			w.pass(10 * time.Millisecond)
			return l.group.lastIndex() > before
		}
		if !sweep() {
			t.Fatal("the sweep proposes nothing")
		}
		now += took
		pause := time.Duration(0)
		for ; !sweep(); pause += SweepAgain {
			if !l.group.Overdue() || l.group.MayCatchUp(now) {
				t.Fatal("an idle node would spin during the rest, or the tablet is not overdue")
			}
			now += SweepAgain
		}
		if want := min(sweepRest*(took-quickSweep), maxSweepRest); pause < want || pause > want+SweepAgain {
			t.Errorf("after a sweep of %v, the next one begins %v later, want %v", took, pause, want)
		}
	}
}

// A search of cold slots finds few keys at a time, and their deletion takes long. The next sweep must not wait for a tick all the same.
func TestSweepsOfFetchedKeysFollowEachOther(t *testing.T) {
	w := grown(t, 1, 1, 1)
	c, l := w.newClient(0), w.nodes[0]
	l.tickAt = l.mono() + time.Hour // the test calls Sweep itself
	for i := range 2 * busySweep {
		c.expect("+OK\r\n", "SET", key(fmt.Sprint(i)), "v", "PX", fmt.Sprint(1000+i%2*500))
	}
	firstHalf := l.group.clock.Now(l.mono()) + 1000
	w.pass(2 * time.Second)
	const took = 100 * time.Millisecond
	begun, s := l.mono(), &l.group.clock.sweep
	s.fetchedAt = firstHalf
	l.do(func() { _, _ = l.group.Sweep(begun) })
	w.pass(10 * time.Millisecond)
	l.do(func() {
		if more, err := l.group.Sweep(begun + took); !more || err != nil || s.restedAt > begun+2*took {
			t.Errorf("more is %t, %v; the rest ends after %v", more, err, s.restedAt-begun)
		}
	})
}

// A search ends long before sweepLimit if each slot has few keys, also in memory. The next sweep must not wait for a tick.
func TestASweepOfScatteredKeysCountsAsFull(t *testing.T) {
	w := grown(t, 1, 1, 1)
	c, l := w.newClient(0), w.nodes[0]
	l.tickAt = l.mono() + time.Hour // the test calls Sweep itself
	for i := range busySweep {
		c.expect("+OK\r\n", "SET", key(fmt.Sprint(i)), "v", "PX", "1000")
	}
	w.pass(2 * time.Second)
	l.do(func() {
		if _, err := l.group.Sweep(l.mono()); err != nil || !l.group.clock.sweep.full {
			t.Errorf("the sweep is the last one before the next tick: %v", err)
		}
	})
}

// A cluster with a few large tablets deletes expired keys as fast as one with many small ones.
func TestALargeTabletSweepsMore(t *testing.T) {
	const keys = (2 + maxSweepScale) * sweepLimit
	for size, want := range map[int64]int64{0: sweepLimit, 5 << 29: 3 * sweepLimit, 100 << 30: maxSweepScale * sweepLimit} {
		w := grown(t, 1, 1, 1)
		l := w.nodes[0]
		l.tickAt = l.mono() + time.Hour // the test calls Sweep itself
		set := []string{"MSETEX", fmt.Sprint(keys)}
		for i := range keys {
			set = append(set, key(fmt.Sprint(i)), "v")
		}
		w.newClient(0).expect(":1\r\n", append(set, "PX", "1000")...)
		w.pass(2 * time.Second)
		l.group.head.state.Sizes.Bytes[0] += size
		for _, want := range []int64{sweepLimit, want} {
			before := l.group.Keys()
			l.do(func() {
				_, err := l.group.Sweep(l.mono())
				l.must(err)
			})
			if w.pass(SweepAgain); before-l.group.Keys() != want {
				t.Errorf("a tablet of %d bytes has deleted %d keys, want %d", size, before-l.group.Keys(), want)
			}
		}
	}
}

// The fields of one hash are deleted as fast as they expire, even if these are tens of thousands a second.
func TestManyFieldsOfOneHashExpire(t *testing.T) {
	w := grown(t, 1, 3, 3)
	w.targets = nil
	c := w.newClient(0)
	const fields = 10 * 4096
	hash := []string{"HSETEX", key("h"), "PX", "1000", "FIELDS", fmt.Sprint(fields)}
	for i := range fields {
		hash = append(hash, fmt.Sprint(i), "v")
	}
	c.expect(":1\r\n", hash...)
	w.pass(3 * time.Second)
	if got := c.do("HLEN", key("h")).reply; got != ":0\r\n" {
		t.Errorf("two seconds after %d fields have expired, HLEN replies %q", fields, got)
	}
	w.mustAgree()
}

// The time of a new leader is not before that of any entry that it has applied, even if it was elected before it had
// applied the entries of its predecessor.
func TestTimeOfANewLeader(t *testing.T) {
	w := grown(t, 1, 3, 3)
	w.targets = nil
	// The followers have entries with a time far in the future, but do not know yet that these are committed.
	w.pass(2 * time.Second)
	for _, n := range w.nodes {
		n.wall = time.Hour
	}
	n := w.nodes[0]
	n.observe()
	w.ask(n, statemachine.RequestID{Node: nodeID(60), Boot: 1, Number: 1}, "SET", key("a"), "1")
	high := n.group.head.state.Time
	if high < worldStart+time.Hour.Milliseconds() {
		t.Fatalf("the time did not step: %d", high)
	}
	for _, n := range w.nodes {
		n.wall = 0
	}
	n.crash()
	w.until("another serves", func() bool { return w.leader() != nil })
	if now := w.leader().group.Time(w.now); now < high {
		t.Fatalf("the new leader's time is %d, an entry said %d", now, high)
	}
}

// A replica that has just started again takes over with the time of its predecessor, even if all wall clocks are wrong and no entry
// was written for a while. If it lagged, keys would expire too early as soon as the clocks are right.
func TestAHandoverKeepsTheTime(t *testing.T) {
	w := grown(t, 1, 3, 3)
	w.targets = nil
	w.newClient(0).expect("+OK\r\n", "SET", key("a"), "1")
	for i, n := range w.nodes {
		n.wall = time.Duration(i+1) * 100 * time.Hour
	}
	l, next := w.nodes[0], w.nodes[1]
	next.crash()
	w.pass(10 * time.Second)
	next.restart()
	w.pass(time.Second)
	l.observe()
	before, since := l.group.Time(l.mono()), w.now
	l.do(func() { l.group.startHandover(l.mono(), next.group.Replica()) })
	w.until("the other replica leads", next.group.Serving)
	want := before + (w.now - since).Milliseconds()
	if got := next.group.Time(next.mono()); got < want-100 || got > want+100 {
		t.Errorf("the new leader's time is %d ms ahead", got-want)
	}
}

// The tablet time never decreases from entry to entry, even if clocks jump and leaders die.
func TestTimeIsMonotone(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		w := grown(t, seed, 3, 3)
		c := w.newClient(0)
		for range 40 {
			n := w.nodes[w.rng.IntN(3)]
			n.wall = time.Duration(w.rng.IntN(7_200_000)-3_600_000) * time.Millisecond
			if w.rng.IntN(4) == 0 {
				n.crash()
				w.after(time.Duration(w.rng.IntN(1000))*time.Millisecond, n.restart)
			}
			c.do("INCR", key("n"))
			w.pass(time.Duration(w.rng.IntN(300)) * time.Millisecond)
		}
		last := int64(0)
		for _, i := range slices.Sorted(maps.Keys(w.times)) {
			if w.times[i] < last {
				w.fatalf("the time went back to %d at entry %d", w.times[i], i)
			}
			last = w.times[i]
		}
	}
}

// A follower that was away for longer than the log reaches back gets a snapshot, and then the rest from the log.
func TestCatchingUpBySnapshot(t *testing.T) {
	for _, chunk := range []int{1 << 20, 200} {
		t.Run(fmt.Sprintf("chunks of %d", chunk), func(t *testing.T) {
			w := grown(t, 1, 3, 3)
			w.chunk, w.move = chunk, 300
			w.installed = 0
			c := w.newClient(0)
			w.nodes[2].crash()
			for i := range 5 * truncateThreshold {
				c.expect("+OK\r\n", "SET", key(fmt.Sprint(i%100)), fmt.Sprint(i), "EX", "1000")
			}
			if start := w.nodes[0].group.log.start.Index; start < 4*truncateThreshold {
				t.Fatalf("the log still begins at %d", start)
			}
			w.nodes[2].restart()
			w.until("it has caught up", w.replicasEqual)
			if w.installed != 1 {
				t.Errorf("%d snapshots were installed, want 1", w.installed)
			}
			c.expect("+OK\r\n", "SET", key("a"), "after")
			w.mustAgree()
		})
	}
}

// A follower that was away while less was written than a snapshot has gets only these entries.
func TestCatchingUpWithoutASnapshot(t *testing.T) {
	w := grown(t, 1, 3, 3)
	c := w.newClient(0)
	for i := range 16 * truncateThreshold {
		c.expect("+OK\r\n", "SET", key(fmt.Sprint(i)), "before")
	}
	w.nodes[2].crash()
	w.installed = 0
	for i := range 7 * truncateThreshold {
		c.expect("+OK\r\n", "SET", key(fmt.Sprint(i)), "after")
	}
	w.nodes[2].restart()
	w.until("it has caught up", w.replicasEqual)
	if w.installed > 0 {
		t.Error("a snapshot was installed")
	}
	w.mustAgree()
}

// A crash while a snapshot is received or moved into place costs time but no data.
func TestCrashDuringASnapshot(t *testing.T) {
	moves := 0
	for seed := uint64(1); seed <= 20; seed++ {
		w := grown(t, seed, 3, 3)
		w.chunk, w.move = 300, 200
		w.truncateAt(20)
		c := w.newClient(0)
		w.nodes[2].crash()
		for i := range 5 * 20 {
			c.expect("+OK\r\n", "SET", key(fmt.Sprint(i%40)), fmt.Sprint(i))
		}
		w.nodes[2].restart()
		w.until("a snapshot is on its way", func() bool { return w.nodes[2].in != nil })
		patience := 20 * time.Millisecond
		if seed%2 == 0 {
			w.until("it has arrived", func() bool { return w.nodes[2].in == nil || w.nodes[2].in.installing })
			patience = 3 * time.Millisecond // time in which the snapshot is synced and moved
		}
		w.pass(time.Duration(w.rng.Int64N(int64(patience))))
		w.nodes[2].crash()
		w.moved = 0
		w.nodes[2].restart()
		if w.moved > 0 {
			moves++
		}
		c.expect("+OK\r\n", "SET", key("a"), "after")
		w.mustAgree()
	}
	if moves == 0 {
		t.Errorf("no crash left a stage that was complete")
	}
}

// A snapshot is not installed if it arrives when the replica already has its contents. Installing it would delete
// entries that the replica has acknowledged since.
func TestALateSnapshotLosesNothing(t *testing.T) {
	w := grown(t, 1, 3, 3)
	w.targets = nil
	c := w.newClient(0)
	c.expect("+OK\r\n", "SET", key("a"), "1")
	w.mustAgree()
	n := w.nodes[2]
	// Isolate node 1, so that the following entries depend on nodes 0 and 2 alone, and node 2 does not learn of their
	// commit.
	w.isolate(1)
	src, err := w.nodes[0].group.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer src.Close()
	position := src.Position
	position.Index += 2
	w.hold = func(from, to int, m *message) time.Duration {
		// Otherwise the last entry would carry the commit index.
		early := from == 2 && m.kind == pb.MsgAppResp && m.index <= position.Index
		if early || to == 2 && m.commit >= position.Index {
			return time.Hour
		}
		return 0
	}
	commands := []request.Command{words("INCR", key("n"))}
	w.nodes[0].do(func() {
		for i := range uint64(3) {
			w.nodes[0].group.Write(w.now, writeOf(statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: i}, commands, &countingWaiter{}), Fullness{})
		}
	})
	w.until("the entries are acknowledged", func() bool { return n.group.log.last == position.Index+1 && !n.busy })
	position.Term = w.nodes[0].group.Term()
	if n.group.log.hard.Commit >= position.Index {
		t.Fatalf("the follower knows of the commit already: %s; %v", n, position)
	}
	if n.group.NeedsSnapshot(position) {
		t.Errorf("a replica that acknowledged entry %d wants a snapshot at %d", n.group.log.last, position.Index)
	}
	if !n.group.Contains(position) {
		t.Errorf("it does not know that it holds entry %d", position.Index)
	}
	if other := (kv.Position{Index: position.Index, Term: position.Term + 1}); !n.group.NeedsSnapshot(other) {
		t.Errorf("a snapshot whose entry is another one is not wanted")
	}
}

// A leader that has lost its majority proposes the expiry of the same keys only once. Otherwise it would fill its
// log, disk and memory.
func TestWhatExpiresIsProposedOnce(t *testing.T) {
	for seed := uint64(1); seed <= 5; seed++ {
		w := grown(t, seed, 3, 3)
		w.targets = nil
		c := w.newClient(0)
		c.guess = 0
		for i := range 2 * sweepLimit {
			c.expect("+OK\r\n", "SET", key(fmt.Sprint(i)), "1", "PX", "10000")
		}
		l := w.nodes[0]
		w.nodes[1].crash()
		w.nodes[2].crash()
		w.pass(15 * time.Second)
		if l.group.Keys() != 2*sweepLimit || l.group.lastIndex() == l.group.Applied() {
			w.fatalf("nothing has expired, or all is gone: the test checks nothing")
		}
		last := l.group.lastIndex()
		w.pass(30 * time.Second)
		if n := l.group.lastIndex() - last; n > 1 {
			t.Errorf("seed %d: %d entries in half a minute in which nothing was decided", seed, n)
		}
		w.nodes[1].restart()
		w.until("all of them are gone", func() bool { return w.leader() != nil && w.leader().group.Keys() == 0 })
	}
}
