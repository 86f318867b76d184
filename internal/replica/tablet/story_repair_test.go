package tablet

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// stage receives a whole snapshot in chunks of about size bytes. A snapshot with a single chunk is not staged; stage
// then returns the Write that installs it.
func (n *node) stage(src *OutgoingSnapshot, sink *IncomingSnapshot, size int) *kv.Write {
	for chunk := (Chunk{}); !chunk.Last; {
		var err error
		chunk, err = src.Read(chunk.End, size)
		n.must(err)
		w, whole, err := sink.Receive(bytes.Clone(chunk.Data), n.group)
		n.must(err)
		if whole {
			return w
		}
		n.write(w)
	}
	return nil
}

// A damaged replica has acknowledged entries after the position of the snapshot that repairs it. The entry at that
// position is unreadable, but not needed for anything else. The replica must keep the acknowledged entries, because
// they may have been committed with its help.
func TestAMendKeepsWhatWasAcknowledged(t *testing.T) {
	for name, size := range map[string]int{"one chunk": 1 << 20, "many chunks": 500} {
		t.Run(name, func(t *testing.T) {
			w := grown(t, 1, 3, 3)
			c := w.newClient(0)
			for i := range 50 {
				c.expect("+OK\r\n", "SET", key(strconv.Itoa(i)), "before")
			}
			w.until("all have applied it", w.replicasEqual)
			leader, n := w.nodes[0], w.nodes[1]
			g := n.group
			g.NoteCorruption(kv.ErrCorrupt)
			g.corruption.stuck = true
			src, err := leader.group.Snapshot()
			n.must(err)
			for i := range 50 {
				c.expect("+OK\r\n", "SET", key(strconv.Itoa(i)), "after")
			}
			w.until("the hurt one has it all in its log", func() bool { return g.log.last == leader.group.log.last })
			if !g.NeedsSnapshot(src.Position) || !n.store.FlipEntry(theTablet, src.Position.Index) {
				t.Fatal("the snapshot is not wanted, or its place is not in the log: the test checks nothing")
			}
			sink, err := NewIncomingSnapshot(theTablet, n.id, g.cfg.Machine, n.store, src.Head)
			n.must(err)
			end := n.stage(src, sink, size)
			if end == nil { // as after a crash while the snapshot is moved into place
				sink, err = StagedSnapshot(theTablet, n.id, g.cfg.Machine, n.store)
				n.must(err)
				var last bool
				end, last, err = sink.Move(g.Log())
				n.must(err)
				if !last {
					t.Fatal("the move takes more than one Write")
				}
			}
			left, err := LogAfter(end, g.Log())
			n.must(err)
			if left.Start != src.Position || left.Last != g.log.last {
				t.Fatalf("of a log from %d to %d, of which all after %d was acknowledged, %d to %d is left",
					g.log.start.Index, g.log.last, src.Position.Index, left.Start.Index, left.Last)
			}
			n.must(src.Close())
		})
	}
}

// A replica with a damaged head does not know what it had applied. If the entry at the snapshot's position is
// unreadable too, it would lose the entries after it. It needs a later snapshot that contains them.
func TestALostReplicaKeepsWhatWasAcknowledged(t *testing.T) {
	w := grown(t, 2, 3, 3)
	c := w.newClient(0)
	for i := range 20 {
		c.expect("+OK\r\n", "SET", key(strconv.Itoa(i)), "value")
	}
	w.until("all have applied it", w.replicasEqual)
	n := w.nodes[1]
	stored := n.group.Log()
	lost := NewCorruptReplica(errHead, n.store, stored)
	at := func(i uint64) kv.Position { return kv.Position{Index: i, Term: stored.Hard.Term} }
	if held, err := lost.HasEntry(at(stored.Last - 1)); !held || err != nil || !lost.RepairedBy(at(stored.Last-1)) {
		t.Fatalf("held %t, %v; makes up %t", held, err, lost.RepairedBy(at(stored.Last-1)))
	}
	n.store.FlipEntry(theTablet, stored.Last-1)
	if held, err := lost.HasEntry(at(stored.Last - 1)); !errors.Is(err, kv.ErrCorrupt) || lost.RepairedBy(at(stored.Last-1)) {
		t.Fatalf("held %t, %v; makes up %t", held, err, lost.RepairedBy(at(stored.Last-1)))
	}
	if held, err := lost.HasEntry(at(stored.Last)); !held || err != nil || !lost.RepairedBy(at(stored.Last)) {
		t.Fatalf("held %t, %v; makes up %t", held, err, lost.RepairedBy(at(stored.Last)))
	}
}

// While a snapshot is moved into place, the state is neither the old nor the new one. If the rest of the snapshot is
// lost then, the replica must not open.
func TestAHalfMovedReplicaIsNone(t *testing.T) {
	w := grown(t, 3, 3, 3)
	c := w.newClient(0)
	for i := range 50 {
		c.expect("+OK\r\n", "SET", key(strconv.Itoa(i)), "value")
	}
	w.until("all have applied it", w.replicasEqual)
	n := w.nodes[1]
	src, err := w.nodes[0].group.Snapshot()
	n.must(err)
	sink, err := NewIncomingSnapshot(theTablet, n.id, n.group.cfg.Machine, n.store, src.Head)
	n.must(err)
	n.stage(src, sink, 500)
	n.must(src.Close())
	log := n.group.Log()
	n.group.Abandon()
	n.group = nil
	sink.moveSize = 200
	wr, last, err := sink.Move(log)
	n.must(err)
	if last {
		t.Fatal("the move is over: the test checks nothing")
	}
	n.write(wr)
	lower, upper := StageRange(theTablet)
	n.write(&kv.Write{State: []kv.Op{{Kind: kv.DeleteRange, Key: lower, Value: upper}}})
	if _, err := Open(n.config(), log, n.mono()); !errors.Is(err, kv.ErrCorrupt) {
		t.Fatalf("it opens: %v", err)
	}
}

// A node installs a snapshot with many short records in small steps: all other tablets of the node wait for each of them.
func TestASnapshotIsMovedInSmallSteps(t *testing.T) {
	w := grown(t, 3, 3, 3)
	c := w.newClient(0)
	for i := range 10 {
		pairs := []string{"MSET"}
		for f := range 1000 {
			pairs = append(pairs, key(strconv.Itoa(i*1000+f)), "v")
		}
		c.expect("+OK\r\n", pairs...)
	}
	w.until("all have applied it", w.replicasEqual)
	n := w.nodes[1]
	src, err := w.nodes[0].group.Snapshot()
	n.must(err)
	sink, err := NewIncomingSnapshot(theTablet, n.id, n.group.cfg.Machine, n.store, src.Head)
	n.must(err)
	n.stage(src, sink, 64<<10)
	n.must(src.Close())
	log := n.group.Log()
	n.group.Abandon()
	n.group = nil
	moved := 0
	for last := false; !last; {
		var wr *kv.Write
		wr, last, err = sink.Move(log)
		n.must(err)
		if moved += len(wr.State); len(wr.State) > 4000 {
			t.Errorf("one step moves %d records", len(wr.State))
		}
		n.write(wr)
	}
	if moved < 10_000 {
		t.Errorf("%d records were moved: the test checks nothing", moved)
	}
}

// The only voter of a tablet has a former voter beside it, which is about to be dismissed. It answers commands that
// need a damaged record with an error and continues: no replica can repair it, and the dismissal comes after that
// entry in its log.
func TestTheLastVoterIsAloneBesideAFormerOne(t *testing.T) {
	w := grown(t, 1, 2, 2)
	c := w.newClient(0)
	c.expect("+OK\r\n", "SET", key("a"), "b")
	w.targets = []int{0}
	l := w.nodes[0]
	w.until("the other one is former", func() bool { return l.group.Descriptor().HasFormer() })
	if !l.group.OnlyReplica() || l.group.fastPath.on {
		t.Fatalf("alone %t, without the library %t", l.group.OnlyReplica(), l.group.fastPath.on)
	}
	w.until("it is dismissed", w.settled)
}

// A key with a damaged record expires normally on the only replica, because its record need not be read. The tablet
// used to stop for ever, because the entry in its log needed the record.
func TestADamagedRecordExpiresAtTheOnlyReplica(t *testing.T) {
	w := grown(t, 1, 1, 1)
	c := w.newClient(0)
	n := w.nodes[0]
	c.expect("+OK\r\n", "SET", key("a"), "value", "PX", "1000")
	c.expect("+OK\r\n", "SET", key("b"), "other")
	if !n.store.FlipBit(stored(key("a")), 99) {
		t.Fatal("nothing was damaged")
	}
	w.until("it has expired", func() bool { return n.group.Keys() == 1 })
	c.expect("$5\r\nother\r\n", "GET", key("b"))
	c.expect("_\r\n", "GET", key("a"))
	w.until("it rests", w.quiescent)
}

// A damaged record was replaced without being read, so its old expiry is unknown. The stale entry in the expiry index
// must not cause any further work.
func TestAReplacedRecordLeavesNothingToExpire(t *testing.T) {
	w := grown(t, 1, 1, 1)
	c := w.newClient(0)
	n := w.nodes[0]
	c.expect("+OK\r\n", "SET", key("a"), "value", "PX", "1000")
	c.expect("+OK\r\n", "SET", key("c"), "value", "PX", "5000")
	if !n.store.FlipBit(stored(key("a")), 99) {
		t.Fatal("nothing was damaged")
	}
	c.expect("+OK\r\n", "SET", key("a"), "new")
	w.pass(3 * time.Second)
	w.until("it rests", w.quiescent)
	at := n.group.Applied()
	w.pass(time.Second)
	if now := n.group.Applied(); now != at {
		t.Fatalf("%d entries in a second in which nothing was asked for", now-at)
	}
	c.expect("$3\r\nnew\r\n", "GET", key("a"))
	w.until("the other one has expired", func() bool { return n.group.Keys() == 1 })
}

// A write is retried on the only replica, but its stored reply is damaged. The client learns that the outcome is
// unknown, and the tablet continues to serve.
func TestADamagedResultAtTheOnlyReplica(t *testing.T) {
	w := grown(t, 1, 1, 1)
	c := w.newClient(0)
	n := w.nodes[0]
	c.expect("+OK\r\n", "SET", key("a"), strings.Repeat("x", 1000))
	o := statemachine.RequestID{Node: nodeID(99), Boot: 1, Number: 1, Low: 1}
	first, again := &countingWaiter{}, &countingWaiter{}
	ask := func(t *countingWaiter) {
		n.do(func() {
			if r := n.group.Write(n.mono(), writeOf(o, []request.Command{words("GETDEL", key("a"))}, t), Fullness{}); r != request.Accepted {
				w.fatalf("refused: %d", r)
			}
		})
	}
	ask(first)
	w.until("it is answered", func() bool { return first.done == 1 })
	if !n.store.FlipBit(n.longResults()[0], 99) {
		t.Fatal("nothing was damaged")
	}
	ask(again)
	w.until("it is answered", func() bool { return again.spent+again.done+again.lost == 1 })
	if again.spent != 1 {
		t.Fatalf("%+v", *again)
	}
	c.expect("+OK\r\n", "SET", key("b"), "other")
}
