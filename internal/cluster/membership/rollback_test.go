package membership

import (
	"errors"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/storage/kv"
)

// hear passes an account of the node itself to it, from another member.
func (n *node) hear(from *node, p Process) {
	n.Receive(from.id, &wire.ProcessReport{Node: n.id, Account: accountOf(p).append(nil)})
}

// A process learns that its directory is outdated while it waits for an fsync, as busy nodes do most of the time. It
// must still mark the directory before it ends: the nodes that know of the missing writes may be down at its next
// start.
func TestOutdatedDirectoryIsMarkedDuringASync(t *testing.T) {
	w := newWorld(t, 3)
	n := w.nodes[1]
	var before kv.Write
	n.Write(&before, true)
	n.BeginSync()
	n.hear(w.nodes[0], Process{Boot: 99 << BootBits, SyncedAtStart: 1, Synced: 1 << 40})
	n.Persisted()
	if len(n.events) > 0 {
		t.Fatalf("the process ends before the directory is marked: %v", n.events)
	}
	w.until("the end of the process", func() bool { return n.Membership == nil })
	if !errors.Is(n.ended, ErrOutdated) {
		t.Fatalf("it ended with %v", n.ended)
	}
	n.start()
	w.until("the end of the next process", func() bool { return n.Membership == nil })
	if !errors.Is(n.ended, ErrOutdated) {
		t.Errorf("the next process ended with %v", n.ended)
	}
	// Nor does it continue if its registry is damaged, and has to be fetched from another node.
	n.write(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: registry.CopyKey, Value: []byte("x")}}})
	n.start()
	w.until("the end of the process", func() bool { return n.Membership == nil })
	if !errors.Is(n.ended, ErrOutdated) {
		t.Errorf("with a damaged registry it runs again (%v)", n.ended)
	}
}

// A member that cannot reach a node hears from the others within about a second how much the node has written.
// Otherwise it would accept an older copy of the node's directory.
func TestAccountsAreToldEverySecond(t *testing.T) {
	w := newWorld(t, 5)
	for i, of := range w.nodes {
		to := w.nodes[(i+1)%5]
		of.cut[to], to.cut[of] = true, true
		of.disconnect(to)
		w.run(2 * time.Second)
		for range 6 {
			for range 10 {
				of.state.next.sync = true
				w.run(tick)
			}
			for o := range of.links {
				of.FetchChanged(o.id, 0) // a frame, like the acknowledgements of replicas
			}
			written := of.out.SyncedWrites
			w.run(1200 * time.Millisecond)
			if known := to.guard.accounts[of.id].reported(); known < written {
				t.Errorf("node %d knows of %d synced writes of node %d a second after there were %d", (i+1)%5, known, i, written)
			}
		}
		of.cut[to], to.cut[of] = false, false
		w.run(time.Second)
	}
}

// Two copies of a directory run, and the first one has a write on its way to the disk when it hears of the second. If it
// ended, the second one would be refused for lacking that write, and no process of the node would be left.
func TestAWriterGoesOnBesideANewerCopy(t *testing.T) {
	w := newWorld(t, 3)
	n := w.nodes[1]
	var write kv.Write
	n.Write(&write, true)
	n.BeginSync()
	written := n.out.SyncedWrites
	n.hear(w.nodes[0], Process{Boot: 99 << BootBits, SyncedAtStart: written, Synced: written})
	n.Persisted()
	w.run(time.Second)
	if n.Membership == nil {
		t.Errorf("it ended with %v", n.ended)
	}
}
