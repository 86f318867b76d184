package tablet

import (
	"bytes"
	"errors"
	"strconv"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

// goingBack returns a world with a damaged replica that has applied more entries than the snapshot that will repair it
// contains, and has kept its log from there on. It also returns both sides of that snapshot, the outgoing and the
// incoming one.
func goingBack(t *testing.T) (w *world, n *node, src *OutgoingSnapshot, sink *IncomingSnapshot) {
	t.Helper()
	w = grown(t, 1, 3, 3)
	c := w.newClient(0)
	for i := range 50 {
		c.expect("+OK\r\n", "SET", key(strconv.Itoa(i)), "before")
	}
	w.until("all have applied it", w.replicasEqual)
	n = w.nodes[1]
	src, err := w.nodes[0].group.Snapshot()
	n.must(err)
	n.group.NoteCorruption(errHead)
	n.group.AwaitRepair(src.Position)
	for i := range 4 * truncateThreshold {
		c.expect("+OK\r\n", "SET", key(strconv.Itoa(i%50)), strconv.Itoa(i))
	}
	w.until("all have applied that", w.replicasEqual)
	if g := n.group; !g.NeedsSnapshot(src.Position) || g.Applied() < src.Position.Index+3*truncateThreshold {
		t.Fatalf("wanted %t, the snapshot is at %d, applied %d", g.NeedsSnapshot(src.Position), src.Position.Index, g.Applied())
	}
	sink, err = NewIncomingSnapshot(theTablet, n.id, n.group.cfg.Machine, n.store, src.Head)
	n.must(err)
	return w, n, src, sink
}

// A repaired replica applies the entries after the snapshot again, with the same result. Until then it must remember
// that they are committed, even after a crash during the installation: another replica may have been removed in
// reliance on that.
func TestAMendGoesBack(t *testing.T) {
	w, n, src, sink := goingBack(t)
	applied := n.group.Applied()
	n.stage(src, sink, 500)
	n.must(src.Close())
	n.noReplay = true
	n.crash()
	n.restart()
	g := n.group
	if g == nil || g.log.start != src.Position || w.moved == 0 {
		t.Fatalf("after the crash: %s", n)
	}
	if g.log.hard.Commit < applied {
		t.Errorf("it had applied entry %d, and knows of %d that it is decided", applied, g.log.hard.Commit)
	}
	w.until("it has applied all again", w.replicasEqual)
	w.mustAgree()
}

// If an entry that would have to be applied again is unreadable, the replica refuses the snapshot. It can still
// accept a later one.
func TestAMendThatCannotGoBack(t *testing.T) {
	_, n, src, sink := goingBack(t)
	if !n.store.FlipEntry(theTablet, src.Position.Index+truncateThreshold) {
		t.Fatal("nothing was damaged")
	}
	for chunk := (Chunk{}); !chunk.Last; {
		var err error
		chunk, err = src.Read(chunk.End, 500)
		n.must(err)
		w, _, err := sink.Receive(bytes.Clone(chunk.Data), n.group)
		switch {
		case chunk.Last && !errors.Is(err, kv.ErrCorrupt):
			t.Fatalf("it is taken: %v", err)
		case !chunk.Last:
			n.must(err)
			n.write(w)
		}
	}
	n.must(src.Close())
}
