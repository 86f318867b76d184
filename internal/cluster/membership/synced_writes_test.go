package membership

import (
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

// The frame with an acknowledgement counts the write that it acknowledges. Otherwise the leader would accept a disk that
// has forgotten this write.
func TestFramesCountEverySyncedWrite(t *testing.T) {
	n := newWorld(t, 1).nodes[0]
	for range 3 {
		n.Write(&kv.Write{}, true)
		n.BeginSync()
		n.Persisted()
		if got, want := n.out.SyncedWrites, n.state.sequence; got != want {
			t.Fatalf("frames count %d synced writes, but the disk has %d", got, want)
		}
	}
}

// Frames do not count a Write that came during the sync. Otherwise the others would take the disk for an old copy after a power cut.
func TestFramesCountNoWriteBeforeItsSync(t *testing.T) {
	n := newWorld(t, 1).nodes[0]
	n.Write(&kv.Write{}, true)
	n.BeginSync()
	want, saved := n.state.sequence, false
	n.saveSynced(func() { saved = true })
	n.Write(&kv.Write{}, false)
	if n.Persisted(); n.out.SyncedWrites != want || saved {
		t.Fatalf("a Write counts before its sync: %d, want %d; saved: %t", n.out.SyncedWrites, want, saved)
	}
	n.BeginSync()
	if n.Persisted(); n.out.SyncedWrites != want+1 || !saved {
		t.Errorf("after the next sync, frames count %d Writes, want %d; saved: %t", n.out.SyncedWrites, want+1, saved)
	}
}
